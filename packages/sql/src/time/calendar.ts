import { type Precision, RingtideError, TICKS_PER_MS } from "@ringtide/common";
import { localToEpochMs, type OffsetAt, offsetsOf } from "./times.ts";

export interface CalendarOptions {
  readonly precision: Precision;
  /** IANA name, or an offset like `+08:00`. */
  readonly zone: string;
}

const DAY_MS = 86_400_000;
/** The largest distance from 1970 that a JavaScript date can have. */
const MAX_DATE_MS = 8.64e15;

/** Adds calendar months, then days and milliseconds on the local clock, to a time. */
export type AddToCalendar = (time: bigint, months: number, days?: number, clockMs?: number) => bigint;

/**
 * Returns a function for calendar arithmetic in a time zone. It preserves the time of day, and clamps the day to the
 * end of the month. Skipped and repeated local times are resolved as in `localToEpochMs`.
 */
export function monthAdder(options: CalendarOptions): AddToCalendar {
  const perMs = TICKS_PER_MS[options.precision];
  const offsetAt = cachedOffsetsOf(options.zone);
  return (time, months, days = 0, clockMs = 0) => {
    if (months === 0 && days === 0 && clockMs === 0) return time;
    const { ms, rest } = splitTicks(time, perMs);
    const wall = inDateRange(addWallMonths(ms + offsetAt(ms) * 1000, months) + days * DAY_MS + clockMs);
    return BigInt(inDateRange(localToEpochMs(wall, offsetAt))) * perMs + rest;
  };
}

/** Divides a time into milliseconds and the remaining ticks. Throws TIME_OUT_OF_RANGE if it has no date. */
export function splitTicks(time: bigint, perMs: bigint): { readonly ms: number; readonly rest: bigint } {
  const ms = time / perMs - (time % perMs < 0n ? 1n : 0n);
  return { ms: inDateRange(Number(ms)), rest: time - ms * perMs };
}

function inDateRange(ms: number): number {
  // The margin allows for truncating to a year, and for looking up the offsets around the result.
  if (Math.abs(ms) < MAX_DATE_MS - 400 * DAY_MS) return ms;
  throw new RingtideError("TIME_OUT_OF_RANGE", "calendar arithmetic is limited to 270,000 years from 1970");
}

function addWallMonths(wallMs: number, months: number): number {
  if (months === 0) return wallMs;
  const date = new Date(wallMs);
  const day = date.getUTCDate();
  date.setUTCDate(1);
  date.setUTCMonth(date.getUTCMonth() + months);
  const lastDay = new Date(Date.UTC(2000, 0, 1));
  lastDay.setUTCFullYear(date.getUTCFullYear(), date.getUTCMonth() + 1, 0);
  date.setUTCDate(Math.min(day, lastDay.getUTCDate()));
  return date.getTime();
}

/** No zone changes its offset and changes it back within a week. */
const WEEK_MS = 7 * DAY_MS;
const MAX_KEPT_WEEKS = 10_000;

/** Like `offsetsOf`, for many nearby times: it looks up the offset once per week, and searches once for each change. */
export function cachedOffsetsOf(zone: string): OffsetAt {
  const offsetAt = offsetsOf(zone);
  const atStart = cached((week) => offsetAt(week * WEEK_MS));
  const changeIn = cached((week) => {
    // Offsets change at whole seconds.
    let [before, after] = [(week * WEEK_MS) / 1000, ((week + 1) * WEEK_MS) / 1000];
    while (after - before > 1) {
      const middle = Math.floor((before + after) / 2);
      if (offsetAt(middle * 1000) === atStart(week)) before = middle;
      else after = middle;
    }
    return after * 1000;
  });
  return (utcMs) => {
    const week = Math.floor(utcMs / WEEK_MS);
    const [offset, next] = [atStart(week), atStart(week + 1)];
    return offset === next || utcMs < changeIn(week) ? offset : next;
  };
}

function cached(compute: (week: number) => number): (week: number) => number {
  const kept = new Map<number, number>();
  return (week) => {
    let value = kept.get(week);
    if (value === undefined) {
      if (kept.size === MAX_KEPT_WEEKS) kept.clear();
      value = compute(week);
      kept.set(week, value);
    }
    return value;
  };
}
