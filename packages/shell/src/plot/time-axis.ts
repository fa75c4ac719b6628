import { localToEpochMs, offsetsOf } from "@ringtide/sql";

const SECOND = 1000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;

interface Step {
  /** Local time between two marks. Approximate for months. */
  readonly ms: number;
  readonly months?: number;
}

const decades = (ms: number): Step[] => [1, 2, 5].map((times) => ({ ms: ms * times }));
const months = (count: number): Step => ({ ms: count * 30.4 * DAY, months: count });

/** Intervals that put the tick marks at round clock or calendar values. */
const STEPS: readonly Step[] = [
  ...decades(1),
  ...decades(10),
  ...decades(100),
  ...[1, 2, 5, 10, 15, 30].map((seconds) => ({ ms: seconds * SECOND })),
  ...[1, 2, 5, 10, 15, 30].map((minutes) => ({ ms: minutes * MINUTE })),
  ...[1, 2, 3, 6, 12].map((hours) => ({ ms: hours * HOUR })),
  ...[1, 2, 7].map((days) => ({ ms: days * DAY })),
  ...[1, 3, 6].map(months),
  ...[1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000].map((years) => months(12 * years)),
];
/** 1970 began on a Thursday, and weeks begin on Mondays. */
const FIRST_MONDAY = 4 * DAY;
/** A sample time whose label has the typical length. */
const NOON = 12 * HOUR;
/** The minimum number of spaces between two labels. */
const BETWEEN = 3;

export interface Mark {
  readonly epochMs: number;
  readonly label: string;
}

/** Returns as many tick marks, at round local times, as fit in `room` characters. */
export function timeMarks(fromMs: number, toMs: number, zone: string, room: number): readonly Mark[] {
  for (const step of STEPS) {
    const needed = labelOf(NOON, step).length + BETWEEN;
    if (((toMs - fromMs) / step.ms) * needed <= room) return marksOf(fromMs, toMs, zone, step);
  }
  return [];
}

function marksOf(fromMs: number, toMs: number, zone: string, step: Step): readonly Mark[] {
  const offsetAt = offsetsOf(zone);
  const localMs = fromMs + offsetAt(fromMs) * SECOND;
  const marks: Mark[] = [];
  for (let local = firstFrom(localMs, step); ; local = next(local, step)) {
    const epochMs = localToEpochMs(local, offsetAt);
    if (epochMs > toMs || Number.isNaN(epochMs)) return marks;
    if (epochMs >= fromMs) marks.push({ epochMs, label: labelOf(local, step) });
  }
}

function firstFrom(localMs: number, { ms, months: count }: Step): number {
  if (count === undefined) {
    const begin = ms === 7 * DAY ? FIRST_MONDAY : 0;
    return Math.ceil((localMs - begin) / ms) * ms + begin;
  }
  const date = new Date(localMs);
  const month = date.getUTCFullYear() * 12 + date.getUTCMonth();
  return startOfMonth(Math.ceil(month / count) * count);
}

function next(localMs: number, { ms, months: count }: Step): number {
  if (count === undefined) return localMs + ms;
  const date = new Date(localMs);
  return startOfMonth(date.getUTCFullYear() * 12 + date.getUTCMonth() + count);
}

function startOfMonth(month: number): number {
  const date = new Date(0);
  // Date.UTC would read the years 0 to 99 as 1900 to 1999.
  date.setUTCFullYear(Math.floor(month / 12), month % 12, 1);
  return date.getTime();
}

/** Returns the part of a date that tells a mark from its neighbors, or the day or year at whose start it is. */
function labelOf(localMs: number, { ms, months: count }: Step): string {
  const [day = "", clock = ""] = new Date(localMs).toISOString().replace("Z", "").split("T");
  const [year = "", month = "", date = ""] = /^([+-]?\d+)-(\d+)-(\d+)$/.exec(day)?.slice(1) ?? [];
  if (count !== undefined) return month === "01" ? year : `${year}-${month}`;
  if (ms >= DAY || clock === "00:00:00.000") return `${month}-${date}`;
  if (ms >= MINUTE) return clock.slice(0, 5);
  return ms >= SECOND ? clock.slice(0, 8) : clock;
}
