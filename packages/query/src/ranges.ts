import { ALL_TIMES, earlier, later, type TimeRange } from "@ringtide/engine";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";

export { ALL_TIMES, earlier, later };

export const NO_TIMES: TimeRange = { from: MAX_TIME, to: MIN_TIME };

export function isEmptyRange(range: TimeRange): boolean {
  return range.from > range.to;
}

export function intersectRanges(a: TimeRange, b: TimeRange): TimeRange {
  const range = { from: later(a.from, b.from), to: earlier(a.to, b.to) };
  return isEmptyRange(range) ? NO_TIMES : range;
}

/** Returns the smallest range that contains both ranges. */
export function hullOf(a: TimeRange, b: TimeRange): TimeRange {
  if (isEmptyRange(a)) return b;
  if (isEmptyRange(b)) return a;
  return { from: earlier(a.from, b.from), to: later(a.to, b.to) };
}
