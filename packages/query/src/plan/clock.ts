import { firstWhere, floorDivide, RingtideError, TICKS_PER_MS } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import {
  type CalendarOptions,
  cachedOffsetsOf,
  callOf,
  formatTimestamp,
  type GroupByClock,
  isFixedOffset,
  localToEpochMs,
  offsetsOf,
  type PathText,
  type SelectItem,
} from "@ringtide/sql";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import { earlier, intersectRanges, isEmptyRange, later } from "../ranges.ts";
import type { PlannedWindows, WindowSteps } from "../window-spec.ts";
import { calendarReach, MAX_CALENDAR_WINDOWS, MAX_WINDOWS, RegularSteps, type WindowOptions } from "./windows.ts";

const WEEK_MS = 604_800_000n;
/** A longer range is not searched for clock changes, and its windows are listed. */
const MAX_SEARCHED_WEEKS = 100_000n;

/** The binder may answer this error by ending the windows at the last point. */
export class TooManyWindows extends RingtideError {
  constructor(message: string) {
    super("QUERY_TOO_LARGE", message);
  }
}

/** The boundaries of adjacent windows. */
interface Boundaries {
  /** Returns the start of the window that contains the time, and the start of the next. */
  around(time: bigint): readonly [bigint, bigint];
  next(boundary: bigint): bigint;
}

/** Returns the range of GROUP BY time(), given that of WHERE. Without an upper bound, it ends at `end`. */
export function clockRange(range: TimeRange, end: bigint): TimeRange {
  return range.to === MAX_TIME ? intersectRanges(range, { from: MIN_TIME, to: end }) : range;
}

/** Selects `min_time` of each distinct path, to find where a range without a lower bound starts. */
export function minTimeItems(paths: readonly PathText[]): SelectItem[] {
  const distinct = new Map(paths.filter(({ isReference }) => isReference !== true).map((path) => [path.text, path]));
  return Array.from(distinct.values(), (path) => ({
    expression: callOf("min_time", [{ kind: "series", path }]),
    alias: undefined,
  }));
}

/**
 * Plans the windows of GROUP BY time() that overlap a finite range. Each is labeled with its start. The first may start
 * before the range, so the caller must read only the points within the range. An empty range has no windows.
 */
export function clockWindows(clock: GroupByClock, range: TimeRange, options: WindowOptions): PlannedWindows {
  if (isEmptyRange(range)) return listed([0n], range);
  const zone = clock.zone ?? options.zone;
  const tooMany = (limit: number, kind: string) => {
    const [from, to] = [range.from, range.to].map((time) => formatTimestamp(time, options.precision, zone));
    return new TooManyWindows(
      `GROUP BY time() has more than ${limit} ${kind} from ${from} to ${to}: use a longer interval, or narrow the range with WHERE time >= … AND time < …`,
    );
  };
  const { months, ticks: interval } = clock.interval;
  const local = { ...options, zone };
  const boundaries = months === 0 ? new ClockBoundaries(clock, local) : monthBoundaries(clock, range, local);
  const [first, second] = boundaries.around(range.from);
  if (first < MIN_TIME) throw beyondTimes();
  if (months === 0 && (range.to - first) / interval >= MAX_WINDOWS) throw tooMany(MAX_WINDOWS, "windows");
  if (boundaries instanceof ClockBoundaries && boundaries.isRegular(first, range.to))
    return regular(first, interval, range);
  const all = [first, second];
  for (let boundary = second; boundary <= range.to; all.push(boundary)) {
    if (all.length > MAX_CALENDAR_WINDOWS) throw tooMany(MAX_CALENDAR_WINDOWS, "windows of varying length");
    boundary = boundaries.next(boundary);
  }
  return listed(all, range);
}

/** Returns the start of the window of GROUP BY time() that contains the time, and the start of the next. */
export function clockWindowAt(clock: GroupByClock, time: bigint, options: CalendarOptions): readonly [bigint, bigint] {
  if (clock.interval.months === 0) return new ClockBoundaries(clock, options).around(time);
  return monthBoundaries(clock, { from: time, to: time }, options).around(time);
}

/** Returns the last time of the window that is `count` windows before that of `time`. The interval must have no months. */
export function endOfEarlierWindow(clock: GroupByClock, time: bigint, count: number, options: CalendarOptions): bigint {
  const boundaries = new ClockBoundaries(clock, options);
  let end = time;
  for (let step = 0; step < count && end > MIN_TIME; step++) end = boundaries.around(end)[0] - 1n;
  return end;
}

function beyondTimes(): RingtideError {
  return new RingtideError(
    "TIME_OUT_OF_RANGE",
    "GROUP BY time(): a window extends beyond the supported timestamps: narrow the range in WHERE",
  );
}

function regular(first: bigint, interval: bigint, { to: last }: TimeRange): PlannedWindows {
  const count = (last - first) / interval + 1n;
  if (first + count * interval - 1n > MAX_TIME) throw beyondTimes();
  return {
    spec: { kind: "regular", first, last, interval, step: interval, count: Number(count), label: "first" },
    steps: new RegularSteps(first, interval, interval),
    label: "first",
  };
}

/** `boundaries` has the start of each window, and then the end of the last. */
function listed(boundaries: readonly bigint[], range: TimeRange): PlannedWindows {
  const firsts = boundaries.slice(0, -1);
  const lasts = boundaries.slice(1).map((next) => earlier(next - 1n, range.to));
  // Nothing outside the range is read, so the steps need not continue beyond it.
  const first = (window: bigint) => boundaries[Number(earlier(later(window, 0n), BigInt(firsts.length)))] as bigint;
  const steps: WindowSteps = {
    reach: range,
    first,
    last: (window) => first(window + 1n) - 1n,
    at: (time) => BigInt(firstWhere(0, firsts.length, (window) => (firsts[window] as bigint) > time) - 1),
  };
  return { spec: { kind: "listed", firsts, lasts, labels: firsts }, steps, label: "first" };
}

/**
 * Windows that start whenever the local clock shows a multiple of the interval. A window that contains a clock change
 * is longer or shorter by that change, unless the change is at least as long as the interval.
 */
class ClockBoundaries implements Boundaries {
  readonly #interval: bigint;
  /** The offset is applied either on the local clock (`#phase`) or as elapsed time (`#delay`). */
  readonly #phase: bigint;
  readonly #delay: bigint;
  readonly #hasOwnZone: boolean;
  readonly #isFixed: boolean;
  readonly #week: bigint;
  /** Returns local time minus UTC, in ticks. */
  readonly #zoneAt: (time: bigint) => bigint;

  constructor({ interval, offset, zone }: GroupByClock, options: CalendarOptions) {
    this.#interval = interval.ticks;
    this.#hasOwnZone = zone !== undefined;
    this.#phase = this.#hasOwnZone ? 0n : offset;
    this.#delay = this.#hasOwnZone ? offset % interval.ticks : 0n;
    this.#isFixed = isFixedOffset(options.zone);
    this.#week = WEEK_MS * TICKS_PER_MS[options.precision];
    this.#zoneAt = this.#isFixed ? fixedZoneOf(options) : changingZoneOf(options);
  }

  around(time: bigint): readonly [bigint, bigint] {
    if (this.#isFixed) {
      const first = this.#startOf(time);
      return [first, first + this.#interval];
    }
    // InfluxDB derives the first window from the start of the range alone, even just after a clock change.
    if (this.#hasOwnZone && this.#startOf(time) <= time) return [this.#startOf(time), this.next(time)];
    // Stepping from an earlier window gives the same boundaries wherever the range starts.
    let start = this.#startOf(time - 2n * this.#interval);
    for (let next = this.next(start); next <= time; next = this.next(start)) start = next;
    return [start, this.next(start)];
  }

  next(boundary: bigint): bigint {
    const start = boundary - this.#delay;
    const zone = this.#zoneAt(start);
    const end = this.#floor(start, zone) + this.#interval;
    const zoneAtEnd = this.#zoneAt(end);
    const change = zone - zoneAtEnd;
    if (change === 0n) return end + this.#delay;
    // The window extends to the first boundary on the new clock.
    if (!this.#isAbsorbed(change)) return this.#floor(end - 1n, zoneAtEnd) + this.#interval + this.#delay;
    const isSkipped = change < 0n && this.#zoneAt(end + change) !== zoneAtEnd;
    return (isSkipped ? end : end + change) + this.#delay;
  }

  /** True if all windows from the boundary `first` to the time `last` have the same length. */
  isRegular(first: bigint, last: bigint): boolean {
    if (this.#isFixed) return true;
    const [from, to] = [first - this.#delay, last - this.#delay];
    const zone = this.#zoneAt(from);
    if (this.#floor(from, zone) !== from || (to - from) / this.#week > MAX_SEARCHED_WEEKS) return false;
    const keepsGrid = (time: bigint) => (this.#zoneAt(time) - zone) % this.#interval === 0n;
    for (let time = from; time < to; time += this.#week) if (!keepsGrid(time)) return false;
    return keepsGrid(to);
  }

  #startOf(time: bigint): bigint {
    const zone = this.#zoneAt(time - this.#delay);
    const start = this.#floor(time - this.#delay, zone);
    const change = zone - this.#zoneAt(start);
    return (this.#isAbsorbed(change) ? start + change : start) + this.#delay;
  }

  #floor(time: bigint, zone: bigint): bigint {
    const shift = zone - this.#phase;
    return floorDivide(time + shift, this.#interval) * this.#interval - shift;
  }

  #isAbsorbed(change: bigint): boolean {
    return -this.#interval < change && change < this.#interval;
  }
}

function fixedZoneOf({ zone, precision }: CalendarOptions): () => bigint {
  const offset = BigInt(offsetsOf(zone)(0) * 1000) * TICKS_PER_MS[precision];
  return () => offset;
}

function changingZoneOf(options: CalendarOptions): (time: bigint) => bigint {
  const perMs = TICKS_PER_MS[options.precision];
  const offsetAt = cachedOffsetsOf(options.zone);
  const { from, to } = calendarReach(options);
  return (time) => BigInt(offsetAt(Number(floorDivide(earlier(later(time, from), to), perMs))) * 1000) * perMs;
}

/** Windows that start on the first day of a month, plus the offset. */
function monthBoundaries(clock: GroupByClock, range: TimeRange, options: CalendarOptions): Boundaries {
  const { interval, offset, offsetMonths = 0 } = clock;
  const reach = calendarReach(options);
  if (earlier(range.from, range.from - offset) < reach.from || later(range.to, range.to - offset) > reach.to)
    throw beyondTimes();
  const perMs = TICKS_PER_MS[options.precision];
  const offsetAt = cachedOffsetsOf(options.zone);
  const startOf = (window: number) => {
    const localMs = Date.UTC(1970, window * interval.months + offsetMonths) + Number(offset / perMs);
    return BigInt(localToEpochMs(localMs, offsetAt)) * perMs + (offset % perMs);
  };
  const windowAt = (time: bigint) => {
    const date = new Date(Number((time - offset) / perMs));
    const month = (date.getUTCFullYear() - 1970) * 12 + date.getUTCMonth();
    // The month in UTC differs from the local one near its ends.
    const window = Math.floor((month - offsetMonths) / interval.months);
    if (startOf(window) > time) return window - 1;
    return startOf(window + 1) <= time ? window + 1 : window;
  };
  const next = (time: bigint) => startOf(windowAt(time) + 1);
  return { around: (time) => [startOf(windowAt(time)), next(time)], next };
}
