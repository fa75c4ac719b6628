/* The queries that a repair makes beside the query's own. They select by patterns, so they serve both languages. */

import { parentOf, splitSeries } from "@ringtide/common";
import { type DialectRules, earlier, executeQuery, later, OWN_RULES, type QueryResult } from "@ringtide/query";
import { callOf, type Expression, NOWHERE, PLAIN_SELECT, type SelectStatement } from "@ringtide/sql";
import { type ColumnBatch, MAX_TIME, MIN_TIME, valueAt } from "@ringtide/tsfile";
import { partitionOptions, partitionsOf, rowsOfPartition } from "../into/partitions.ts";
import type { Pattern } from "../into/paths.ts";
import type { WorkingQuery } from "../queries.ts";
import { timeIs } from "./row-grid.ts";
import type { RunRange } from "./schedule.ts";

export const PATTERN_RULES: DialectRules = {
  ...OWN_RULES,
  fixesDepth: true,
  hasNotes: false,
  requiresSeries: false,
  mixedNumbers: "rounded",
};

/** Starts a statement of `selectOf`. */
export type Open = (select: SelectStatement, forms: Parameters<WorkingQuery["open"]>[1]) => Promise<QueryResult>;

/** Runs a statement of `selectOf` as a query of its own. */
export type Read = <T>(select: SelectStatement, read: (open: Open, query: WorkingQuery) => Promise<T>) => Promise<T>;

/** Selects every measurement of the patterns from each of their devices. Without `aggregate`, it selects rows. */
export function selectOf(
  patterns: readonly Pattern[],
  { start = MIN_TIME, end = MAX_TIME }: Partial<RunRange>,
  aggregate?: "min_time" | "max_time" | "count",
): SelectStatement {
  const names = new Set(patterns.map((nodes) => nodes.at(-1) as string));
  const items = Array.from(names.has("*") ? ["*"] : names, (text): Expression => {
    const series = { kind: "series", path: { text, place: NOWHERE } } as const;
    return aggregate === undefined ? series : callOf(aggregate, [series]);
  });
  return {
    ...PLAIN_SELECT,
    items: items.map((expression) => ({ expression, alias: undefined })),
    from: Array.from(new Set(patterns.map(parentOf)), (text) => ({ text, place: NOWHERE })),
    where: callOf("and", [timeIs(">=", start), timeIs("<", end)]),
    alignByDevice: true,
  };
}

/** Passes the rows of each device to `see`, with the measurements of their columns. */
export async function readByDevice(
  open: Open,
  select: SelectStatement,
  see: (device: string, rows: ColumnBatch, measurements: readonly string[]) => void,
  forms: Parameters<Open>[1] = {},
): Promise<void> {
  const result = await open(select, {
    ...partitionOptions(select),
    rules: PATTERN_RULES,
    keepsMissing: true,
    ...forms,
  });
  try {
    const measurements = result.sources?.().columns.map(({ series }) => series) ?? [];
    for await (const partitions of partitionsOf(result, select))
      for (const partition of partitions) see(partition.key ?? "", rowsOfPartition(partition), measurements);
  } finally {
    await result.batches[Symbol.asyncIterator]().return?.();
  }
}

/** Returns the result of an aggregate for each series that has one, by path. */
async function aggregatesOf(open: Open, select: SelectStatement): Promise<ReadonlyMap<string, bigint>> {
  const found = new Map<string, bigint>();
  await readByDevice(open, select, (device, { columns }, measurements) => {
    for (const [at, column] of columns.entries()) {
      const value = valueAt(column, 0);
      if (typeof value === "bigint") found.set(`${device}.${measurements[at]}`, value);
    }
  });
  return found;
}

export function readAggregates(read: Read, select: SelectStatement): Promise<ReadonlyMap<string, bigint>> {
  return read(select, (open) => aggregatesOf(open, select));
}

/**
 * Returns the first or last time in a range at which any series of `patterns` has a point. They may be targets, which the
 * owner need not be allowed to read, so the query runs with the privileges that `reads` needs.
 */
export function readOutermostTime(
  read: Read,
  { reads, patterns }: { readonly reads: readonly Pattern[]; readonly patterns: readonly Pattern[] },
  range: RunRange,
  aggregate: "min_time" | "max_time",
): Promise<bigint | undefined> {
  return read(selectOf(reads, range), async (_, query) => {
    const times = await aggregatesOf(openAll(query), selectOf(patterns, range, aggregate));
    return times.size === 0 ? undefined : times.values().reduce(aggregate === "min_time" ? earlier : later);
  });
}

/** Lists the series that exist, without reading a point. */
export async function listSeries(read: Read, patterns: readonly Pattern[]): Promise<readonly string[]> {
  const counts = await readAggregates(read, selectOf(patterns, { end: MIN_TIME + 1n }, "count"));
  return Array.from(counts.keys());
}

export function deviceOf(series: string): string {
  return splitSeries(series).device;
}

/** Starts statements that see all series, whoever runs the query. */
export function openAll(query: WorkingQuery): Open {
  return (select, forms) =>
    query.askLeaders((cluster) =>
      executeQuery(select, cluster, { ...query.options, wildcardTypes: undefined, ...forms }),
    );
}
