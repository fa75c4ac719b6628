import { PathPattern } from "@ringtide/common";
import { type ColumnBatch, columnAt, columnFromValues, DataType, valuesIn } from "@ringtide/tsfile";
import { sortRows } from "../operators/sort-rows.ts";
import { devicesBelow } from "../plan/select.ts";
import { ALL_TIMES } from "../ranges.ts";
import { plainFragment, type QueryRun } from "./reply.ts";

/** Memory of a series in a list, besides its texts. */
const SERIES_BYTES = 256;
/** Series that are put in order at once: other work waits meanwhile. */
const BATCH_ROWS = 1024;
/** Up to so many series are asked for by name: a search may have found few of those below its path. */
const MAX_NAMED = 1024;
/** The columns in which replicas send the series and the time of a last point. */
const PATH = 0;
const TIME = 3;

/** SHOW LATEST TIMESERIES: the series whose last point is the latest come first, those without points last. */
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

/** The last time of each series, and its place in the list. */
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
