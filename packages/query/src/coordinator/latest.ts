import { PathPattern } from "@ringtide/common";
import { type ColumnBatch, columnAt, columnFromValues, DataType, valuesIn } from "@ringtide/tsfile";
import { sortRows } from "../operators/sort-rows.ts";
import { devicesBelow } from "../plan/select.ts";
import { ALL_TIMES } from "../ranges.ts";
import { plainFragment, type QueryRun } from "./reply.ts";

/** The memory per listed series, excluding its texts. */
const SERIES_BYTES = 256;
/** The series per sort batch, which bounds how long the event loop is blocked. */
const BATCH_ROWS = 1024;
/** Up to this many series are requested by name, because a search may match only a few series below its path. */
const MAX_NAMED = 1024;
/** The columns of the path and the timestamp in a replica's last points. */
const PATH = 0;
const TIME = 3;

/** Sorts series for SHOW LATEST TIMESERIES: most recent last point first, and series without points last. */
export async function* latestFirst<Row extends readonly [path: string, ...rest: unknown[]]>(
  run: QueryRun,
  path: string,
  series: AsyncIterable<readonly Row[]>,
): AsyncGenerator<readonly Row[]> {
  const held: Row[] = [];
  for await (const some of series) {
    for (const row of some) run.budget.reserve(SERIES_BYTES + 2 * (row[0].length + row.join("").length));
    held.push(...some);
  }
  const times = await lastTimes(run, path, held.length > MAX_NAMED ? undefined : held.map(([name]) => name));
  const { budget, pacer } = run;
  const keys = [{ column: 0, descending: true, nullsFirst: false }];
  for await (const sorted of sortRows(timesOf(held, times), { keys, mostRows: undefined, budget, pacer }))
    yield valuesIn(columnAt(sorted, 1)).map((place) => held[Number(place)] as Row);
}

/** Yields the last timestamp of each series, with its index in the list. */
async function* timesOf(
  series: readonly (readonly [path: string, ...rest: unknown[]])[],
  times: ReadonlyMap<string, bigint>,
): AsyncGenerator<ColumnBatch> {
  for (let from = 0; from < series.length; from += BATCH_ROWS) {
    const some = series.slice(from, from + BATCH_ROWS);
    const ends = columnFromValues(
      DataType.INT64,
      some.map(([name]) => times.get(name)),
    );
    const places = columnFromValues(
      DataType.INT32,
      some.map((_, at) => from + at),
    );
    yield { rows: some.length, times: undefined, columns: [ends, places] };
  }
}

async function lastTimes(
  run: QueryRun,
  text: string,
  named: readonly string[] | undefined,
): Promise<ReadonlyMap<string, bigint>> {
  const { path, hasFixedDepth } = new PathPattern(text);
  const patterns = named ?? (hasFixedDepth ? [path] : [path, `${path}.**`]);
  const fragment = plainFragment(run, { patterns, range: ALL_TIMES }, { kind: "last" });
  const groups = new Set(run.cluster.groupsOf(devicesBelow(path)));
  const times = new Map<string, bigint>();
  for (const reply of await run.openSelect(new Map(Array.from(groups, (group) => [group, fragment]))))
    for (let rows = await reply.nextRows(); rows !== undefined; rows = await reply.nextRows()) {
      const [names = [], ends = []] = [PATH, TIME].map((at) => valuesIn(columnAt(rows.batch, at)));
      for (const [row, name] of names.entries()) times.set(String(name), ends[row] as bigint);
    }
  return times;
}
