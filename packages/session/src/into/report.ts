import type { ResultSet } from "@ringtide/query";
import { hasKeyedTargets, type SelectStatement } from "@ringtide/sql";
import { type ColumnBatch, DataType } from "@ringtide/tsfile";
import type { ListStyle } from "../dialects/dialect.ts";
import { showRows } from "../show-rows.ts";
import type { Target } from "./targets.ts";

const OWN_NAMES = ["source device", "source column", "target timeseries", "written"] as const;
const LATER_NAMES = ["SourceDevice", "SourceColumn", "TargetTimeseries", "Written"] as const;

/** A batch of the result ends when its paths have this many characters. */
const BATCH_CHARACTERS = 256 * 1024;

/**
 * Builds the result of SELECT INTO: the points written to each target or, if rows name them, from each column. Its rows
 * are made as the client reads them.
 */
export function showWritten(
  targets: Iterable<Target>,
  maxWritten: number,
  select: SelectStatement,
  { isLater }: ListStyle,
): ResultSet {
  const show = (some: readonly Target[]) => showSome(some, select, isLater, isLater && maxWritten < 2 ** 31);
  async function* batches(): AsyncGenerator<ColumnBatch> {
    const some: Target[] = [];
    let characters = 0;
    for (const target of targets) {
      some.push(target);
      characters += target.path.length + target.column.name.length + (target.sourceDevice?.length ?? 0);
      if (characters < BATCH_CHARACTERS) continue;
      yield* show(some.splice(0)).batches;
      characters = 0;
    }
    yield* show(some).batches;
  }
  return { ...show([]), batches: batches() };
}

function showSome(targets: readonly Target[], select: SelectStatement, isLater: boolean, isNarrow: boolean): ResultSet {
  const [device, source, target, count] = isLater ? LATER_NAMES : OWN_NAMES;
  const counts = targets.map(({ written }) => written);
  const columns = [
    [source, DataType.TEXT, targets.map(({ column }) => column.name)],
    [target, DataType.TEXT, targets.map(({ path }) => path)],
    isNarrow ? ([count, DataType.INT32, counts] as const) : ([count, DataType.INT64, counts.map(BigInt)] as const),
  ] as const;
  if (hasKeyedTargets(select))
    return showRows(...columns, [
      isLater ? "Series" : "series",
      DataType.INT64,
      targets.map(({ series = 0 }) => BigInt(series)),
    ]);
  if (!select.alignByDevice) return showRows(...columns);
  return showRows([device, DataType.TEXT, targets.map(({ sourceDevice }) => sourceDevice)], ...columns);
}
