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

/** Adds calendar months, then days, to a time. */
export type AddToCalendar = (time: bigint, months: number, days?: number) => bigint;

/**
 * Returns a function for calendar arithmetic in a time zone. It preserves the time of day, and clamps the day to the
 * end of the month. Skipped and repeated local times are resolved as in `localToEpochMs`.
 */
export function monthAdder(options: CalendarOptions): AddToCalendar {
  const perMs = TICKS_PER_MS[options.precision];
  const offsetAt = keptByWeek(offsetsOf(options.zone));
  return (time, months, days = 0) => {
    if (months === 0 && days === 0) return time;
    const ms = time / perMs - (time % perMs < 0n ? 1n : 0n);
    const rest = time - ms * perMs;
    const utc = inDateRange(Number(ms));
    const wall = inDateRange(addWallMonths(utc + offsetAt(utc) * 1000, months) + days * DAY_MS);
    return BigInt(inDateRange(localToEpochMs(wall, offsetAt))) * perMs + rest;
  };
}

function inDateRange(ms: number): number {
  if (Math.abs(ms) < MAX_DATE_MS - 2 * DAY_MS) return ms;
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

/** Caches the offset per week. Only weeks with an offset change need a lookup for each time. */
function keptByWeek(offsetAt: OffsetAt): OffsetAt {
  const kept = new Map<number, number>();
  const atStart = (week: number): number => {
    let offset = kept.get(week);
    if (offset === undefined) {
      if (kept.size === MAX_KEPT_WEEKS) kept.clear();
      offset = offsetAt(week * WEEK_MS);
      kept.set(week, offset);
    }
    return offset;
  };
  return (utcMs) => {
    const week = Math.floor(utcMs / WEEK_MS);
    const offset = atStart(week);
    return offset === atStart(week + 1) ? offset : offsetAt(utcMs);
  };
}
