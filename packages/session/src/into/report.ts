import type { ResultSet } from "@ringtide/query";
import type { SelectStatement } from "@ringtide/sql";
import { DataType } from "@ringtide/tsfile";
import type { ListStyle } from "../dialects/dialect.ts";
import { showRows } from "../show-rows.ts";
import type { Target } from "./targets.ts";

const OWN_NAMES = ["source device", "source column", "target timeseries", "written"] as const;
const LATER_NAMES = ["SourceDevice", "SourceColumn", "TargetTimeseries", "Written"] as const;

/** Builds the result of SELECT INTO: the points written to each target or, with ALIGN BY TAGS, from each column. */
export function showWritten(targets: readonly Target[], select: SelectStatement, { isLater }: ListStyle): ResultSet {
  const [device, source, target, count] = isLater ? LATER_NAMES : OWN_NAMES;
  const counts = targets.map(({ written }) => written);
  const isNarrow = isLater && counts.every((one) => one < 2 ** 31);
  const columns = [
    [source, DataType.TEXT, targets.map(({ column }) => column.name)],
    [target, DataType.TEXT, targets.map(({ path }) => path)],
    isNarrow ? ([count, DataType.INT32, counts] as const) : ([count, DataType.INT64, counts.map(BigInt)] as const),
  ] as const;
  if (select.alignByTags !== undefined)
    return showRows(...columns, [
      isLater ? "Series" : "series",
      DataType.INT64,
      targets.map(({ series = 0 }) => BigInt(series)),
    ]);
  if (!select.alignByDevice) return showRows(...columns);
  return showRows([device, DataType.TEXT, targets.map(({ sourceDevice }) => sourceDevice)], ...columns);
}
