/*
 * `consumption` spreads an outage evenly over its windows, and is 0 after the last reading. Neither was measured.
 * The rows here have the time and value of a window, then the count, first time and last time of its readings.
 */

import type { Row } from "../api/sql.ts";
import { type Clock, parseTime, type Range } from "../plot/time.ts";

/** A window is estimated if its start or end has no reading for longer than both of these. */
const MAX_UNREAD_INTERVALS = 1.5;
const MAX_UNREAD_SHARE = 0.02;

/** Drops the windows that begin at or after the last reading. */
export function withoutSilence(rows: readonly Row[], last: bigint, clock: Clock): readonly Row[] {
  return rows.filter(([time]) => (parseTime(String(time), clock) ?? 0n) < last);
}

/** Returns the starts of the estimated windows. `read` reaches from the meter's first reading to its last. */
export function estimatedWindows(rows: readonly Row[], read: Range, end: bigint, clock: Clock): Set<bigint> {
  const starts = rows.map(([time]) => parseTime(String(time), clock) ?? 0n);
  const readings = rows.map(([, , count, first, last]) =>
    Number(count) > 0 ? { count: Number(count), first: BigInt(first ?? 0), last: BigInt(last ?? 0) } : undefined,
  );
  const intervals = readings
    .flatMap((each) => (each && each.count > 1 ? Number(each.last - each.first) / (each.count - 1) : []))
    .sort((a, b) => a - b);
  const usual = intervals[(intervals.length - 1) >> 1] ?? Infinity;
  const isEstimated = (start: bigint, at: number): boolean => {
    const { first, last } = readings[at] ?? {};
    if (first === undefined || last === undefined) return true;
    const next = starts[at + 1] ?? end;
    const unread = Math.max(first > read.from ? Number(first - start) : 0, last < read.to ? Number(next - last) : 0);
    return unread > Math.max(MAX_UNREAD_INTERVALS * usual, MAX_UNREAD_SHARE * Number(next - start));
  };
  return new Set(starts.filter(isEstimated));
}
