/* Looks up the points around a range, for queries whose results depend on them. */

import { doublesOf, earlier, later, Margin } from "@ringtide/query";
import { entryOf } from "@ringtide/sql";
import { type ColumnBatch, isNumericType, seriesTypeOf } from "@ringtide/tsfile";
import type { Pattern } from "../into/paths.ts";
import type { Horizons } from "./horizons.ts";
import type { ChangedRange } from "./pending-changes.ts";
import type { RunRange } from "./schedule.ts";
import { deviceOf, listSeries, type Read, readAggregates, readByDevice, selectOf } from "./source-reads.ts";

const GROWTH = 8n;
const METER_TYPES = entryOf("consumption").takes[0]?.types;

/** Returns the time after the next point of the series that waits longest for it, or undefined if one has none. */
export async function afterNextPoints(
  read: Read,
  reads: readonly Pattern[],
  time: bigint,
): Promise<bigint | undefined> {
  const next = await readAggregates(read, selectOf(reads, { start: time }, "min_time"));
  const series = await listSeries(read, reads);
  return series.every((path) => next.has(path)) ? next.values().reduce(later, time - 1n) + 1n : undefined;
}

interface MarginSearch {
  readonly read: Read;
  readonly counters: readonly Pattern[];
  /** The search ends at the ends of this range. */
  readonly limits: RunRange;
  /** The length of the first range to read. */
  readonly ticks: bigint;
}

/** Returns from when consumption may depend on the changed readings, and when the last step before them began. */
export async function marginBefore(
  search: MarginSearch,
  { start: time, devices, how }: ChangedRange,
): Promise<{ readonly start: bigint; readonly stepStart: bigint }> {
  const { read, counters, limits } = search;
  const since =
    how === "written" ? await readAggregates(read, selectOf(counters, { start: time }, "max_time")) : undefined;
  // The margin of a silent meter lies at its last readings, however old those are.
  const mayHaveChanged = (path: string): boolean =>
    since?.has(path) !== false && devices?.has(deviceOf(path)) !== false;
  const readChanged = async (aggregate: "min_time" | "max_time"): Promise<ReadonlyMap<string, bigint>> => {
    const all = await readAggregates(read, selectOf(counters, { end: time }, aggregate));
    return new Map(all.entries().filter(([path]) => mayHaveChanged(path)));
  };
  const firsts = await readChanged("min_time");
  const margins = await readMargins(search, time, firsts, true);
  const lasts = await readChanged("max_time");
  const starts = Array.from(firsts, ([path, first]) => margins.get(path) ?? first);
  return { start: later(starts.reduce(earlier, time), limits.start), stepStart: lasts.values().reduce(earlier, time) };
}

/** Returns until when consumption may depend on readings before `time`, or undefined if there is no such end. */
export async function marginAfter(search: MarginSearch, time: bigint): Promise<bigint | undefined> {
  const { read, counters } = search;
  const lasts = await readAggregates(read, selectOf(counters, { start: time }, "max_time"));
  const series = await listSeries(read, counters);
  if (series.some((path) => !lasts.has(path))) return undefined;
  const margins = await readMargins(search, time, lasts, false);
  return margins.size < lasts.size ? undefined : margins.values().reduce(later, time - 1n) + 1n;
}

/** Reads ever further from `time`. `ends` has each series' furthest point. Returns the ends of the complete margins. */
async function readMargins(
  { read, counters, limits, ticks: firstTicks }: MarginSearch,
  time: bigint,
  ends: ReadonlyMap<string, bigint>,
  isBefore: boolean,
): Promise<ReadonlyMap<string, bigint>> {
  const open = new Map(ends.keys().map((path) => [path, new Margin(time, isBefore)]));
  const complete = new Map<string, bigint>();
  const add = (device: string, { rows, times, columns }: ColumnBatch, measurements: readonly string[]): void => {
    for (const [at, column] of columns.entries()) {
      const path = `${device}.${measurements[at]}`;
      const margin = open.get(path);
      if (margin === undefined || times === undefined || !isNumericType(seriesTypeOf(column))) continue;
      const shift = Number(times.base - time);
      margin.add({ offsets: times.offsets, shift, values: doublesOf(column), present: column.present }, 0, rows);
      if (!margin.isComplete) continue;
      complete.set(path, time + BigInt(margin.furthest));
      open.delete(path);
    }
  };
  for (let near = time, ticks = firstTicks; open.size > 0; ticks *= GROWTH) {
    const far = isBefore ? later(time - ticks, limits.start) : earlier(time + ticks, limits.end);
    const range = isBefore ? { start: far, end: near } : { start: near, end: far };
    if (range.start >= range.end && far === (isBefore ? limits.start : limits.end)) break;
    const select = { ...selectOf(counters, range), descending: isBefore };
    await read(select, (start) => readByDevice(start, select, add, { wildcardTypes: METER_TYPES }));
    for (const [path, end] of ends) if (isBefore ? end >= far : end < far) open.delete(path);
    near = far;
  }
  return complete;
}

/**
 * A window needs the last point before it, which may be among the removed rows unless one follows the horizon. Returns
 * the series that have no such point before `start`, each with the time after its first one, or else with `end`.
 */
export async function firstHeldTimes(
  read: Read,
  reads: readonly Pattern[],
  horizons: Horizons,
  { start, end }: RunRange,
): Promise<ReadonlyMap<string, bigint>> {
  const result = new Map<string, bigint>();
  if (horizons.highest === undefined) return result;
  const previous = await readAggregates(read, selectOf(reads, { end: start }, "max_time"));
  const lacking = new Map<string, bigint>();
  for (const path of await listSeries(read, reads)) {
    const horizon = horizons.of(deviceOf(path));
    if (horizon !== undefined && (previous.get(path) ?? horizon - 1n) < horizon) lacking.set(path, horizon);
  }
  // Rows before a horizon may still be stored, or have arrived since. A second search passes them.
  for (const from of [start, lacking.values().reduce(later, start)]) {
    if (lacking.size === 0) break;
    const firsts = await readAggregates(read, selectOf(reads, { start: from }, "min_time"));
    for (const [path, horizon] of lacking) {
      const first = firsts.get(path);
      if (first !== undefined && first < horizon) continue;
      result.set(path, first === undefined ? end : first + 1n);
      lacking.delete(path);
    }
  }
  return result;
}
