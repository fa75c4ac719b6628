import { assert, floorDivide, RingtideError, TICKS_PER_MS } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import {
  type AddToCalendar,
  type CalendarOptions,
  type Duration,
  fixTime,
  type GroupByTime,
  isFixedOffset,
  monthAdder,
} from "@ringtide/sql";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { RangeWindows, SelectParameters } from "../bound-select.ts";
import { earlier, later } from "../ranges.ts";
import type { PlannedWindows, WindowSpec, WindowSteps } from "../window-spec.ts";

const DAY_MS = 86_400_000;

function ticksPerDay({ precision }: Pick<CalendarOptions, "precision">): bigint {
  return TICKS_PER_MS[precision] * BigInt(DAY_MS);
}

/** Returns the time range that calendar arithmetic supports. */
export function calendarReach({ precision }: Pick<CalendarOptions, "precision">): TimeRange {
  const most = TICKS_PER_MS[precision] * 8_000_000_000_000_000n;
  return { from: later(MIN_TIME, -most), to: earlier(MAX_TIME, most) };
}

export class RegularSteps implements WindowSteps {
  readonly reach = { from: MIN_TIME, to: MAX_TIME };
  readonly #start: bigint;
  readonly #interval: bigint;
  readonly #step: bigint;

  constructor(start: bigint, interval: bigint, step: bigint) {
    this.#start = start;
    this.#interval = interval;
    this.#step = step;
  }

  first(window: bigint): bigint {
    return this.#start + window * this.#step;
  }

  last(window: bigint): bigint {
    return this.first(window) + this.#interval - 1n;
  }

  at(time: bigint): bigint {
    return floorDivide(time - this.#start, this.#step);
  }
}

/** A duration whose days are calendar days. */
interface Span {
  readonly months: number;
  readonly days: number;
  readonly ticks: bigint;
}

/** Steps by calendar units. Every window is computed from the start, so that the 31st does not drift to the 28th. */
class CalendarSteps implements WindowSteps {
  readonly reach: TimeRange;
  readonly #plus: AddToCalendar;
  readonly #origin: bigint;
  /** 1 for a range `(s, e]`, whose windows start one tick later; otherwise 0. */
  readonly #shift: bigint;
  readonly #interval: Span;
  readonly #step: Span;
  readonly #isTiled: boolean;
  /** Average length of a step. */
  readonly #meanTicks: bigint;
  /** The number of steps from the origin to window 0. */
  readonly #skipped: bigint = 0n;

  constructor(
    [start, shift]: readonly [bigint, bigint],
    { interval, step, origin = start }: Pick<GroupByTime, "interval" | "step" | "origin">,
    calendar: CalendarOptions,
  ) {
    const day = ticksPerDay(calendar);
    const spanOf = ({ months, days = 0, ticks }: Duration): Span => ({
      months,
      days,
      ticks: ticks - BigInt(days) * day,
    });
    this.reach = calendarReach(calendar);
    this.#plus = monthAdder(calendar);
    this.#origin = origin;
    this.#shift = shift;
    this.#interval = spanOf(interval);
    this.#step = spanOf(step);
    const { months, ticks } = step;
    this.#isTiled = months === interval.months && ticks === interval.ticks && step.days === interval.days;
    // A Gregorian year has 365.2425 days on average.
    this.#meanTicks = (BigInt(months) * 3_652_425n * day) / 120_000n + ticks;
    if (origin !== start) this.#skipped = this.at(start + shift);
  }

  first(window: bigint): bigint {
    return this.#begin(window) + this.#shift;
  }

  last(window: bigint): bigint {
    const { months, days, ticks } = this.#interval;
    const end = this.#isTiled ? this.#begin(window + 1n) : this.#plus(this.#begin(window), months, days) + ticks;
    return end + this.#shift - 1n;
  }

  at(time: bigint): bigint {
    let window = floorDivide(time - this.#origin, this.#meanTicks) - this.#skipped;
    while (this.first(window) > time) window--;
    while (this.first(window + 1n) <= time) window++;
    return window;
  }

  #begin(window: bigint): bigint {
    const { months, days, ticks } = this.#step;
    const steps = window + this.#skipped;
    return this.#plus(this.#origin, months * Number(steps), days * Number(steps)) + ticks * steps;
  }
}

/** A query with more windows fails with QUERY_TOO_LARGE. */
export const MAX_WINDOWS = 10_000_000;
/** Calendar windows have a lower limit because they are sent as explicit lists. */
export const MAX_CALENDAR_WINDOWS = 100_000;

export interface WindowOptions extends CalendarOptions {
  readonly now: bigint;
}

/**
 * Plans the windows. The windows of `(s, e]` are those of `[s, e)` shifted by one tick. A window `[s, e)` is labeled s,
 * and `(s, e]` is labeled e. If windows overlap, the end of the range may clip several of them to the same e, so they
 * are labeled with their unclipped end.
 */
export function windowsOf(groupBy: GroupByTime, options: WindowOptions): PlannedWindows {
  const { interval, step } = groupBy;
  const shift = groupBy.bounds === "(]" ? 1n : 0n;
  const first = fixTime(groupBy.start, options.now) + shift;
  const last = fixTime(groupBy.end, options.now) + shift - 1n;
  if (last < first) {
    throw new RingtideError("SQL_SEMANTIC", "GROUP BY: the start of the range must be before its end");
  }
  const label = shift === 1n ? "last" : "first";
  const steps = followsCalendar(groupBy, [first, last], options)
    ? new CalendarSteps([first - shift, shift], groupBy, options)
    : new RegularSteps(first, interval.ticks, step.ticks);
  if (steps instanceof CalendarSteps) {
    // Months vary in length, so only the windows themselves show whether they overlap.
    const isSliding = interval.months === 0 && step.months === 0 ? step.ticks < interval.ticks : undefined;
    return { spec: listedWindows(steps, [first, last], label, isSliding), steps, label };
  }
  const count = (last - first) / step.ticks + 1n;
  if (count > BigInt(MAX_WINDOWS)) throw tooMany(count);
  if (first < MIN_TIME || first + (count - 1n) * step.ticks + interval.ticks - 1n > MAX_TIME) {
    throw new RingtideError("TIME_OUT_OF_RANGE", "GROUP BY: the last window ends beyond the 64-bit timestamp range");
  }
  const spec = {
    kind: "regular",
    first,
    last,
    interval: interval.ticks,
    step: step.ticks,
    count: Number(count),
    label,
  } as const;
  return { spec, steps, label };
}

/** Plans the windows of a query with GROUP BY ([start, end), …). */
export function rangeWindowsOf(
  windows: RangeWindows,
  { windowEnds }: SelectParameters,
  options: WindowOptions,
): PlannedWindows {
  assert(windowEnds !== undefined, "windows over a range have its ends");
  const start = { kind: "ticks", value: windowEnds.start } as const;
  const end = { kind: "ticks", value: windowEnds.end } as const;
  return windowsOf({ ...windows, start, end }, options);
}

function tooMany(count: bigint | number): RingtideError {
  return new RingtideError(
    "QUERY_TOO_LARGE",
    `GROUP BY: ${count} windows exceed the limit of ${MAX_WINDOWS} (${MAX_CALENDAR_WINDOWS} for calendar days and months): use a longer interval, or hours`,
  );
}

type Ends = readonly [first: bigint, last: bigint];

/**
 * True if the windows follow the calendar. Days do so only if the step is a number of days. A `1d` window that slides
 * by hours has 24 hours, because with calendar days its end would move backward at a clock change.
 */
function followsCalendar({ interval, step }: GroupByTime, [first, last]: Ends, options: WindowOptions): boolean {
  if (interval.months !== 0 || step.months !== 0) return true;
  if (isFixedOffset(options.zone)) return false;
  const { from, to } = calendarReach(options);
  return step.days !== undefined && first >= from && last + interval.ticks <= to;
}

function listedWindows(
  steps: WindowSteps,
  [first, last]: Ends,
  label: "first" | "last",
  isSliding: boolean | undefined,
): WindowSpec {
  const firsts: bigint[] = [];
  const ends: bigint[] = [];
  for (let window = 0n, begin = first; begin <= last; window++) {
    const next = steps.first(window + 1n);
    if (firsts.length === MAX_CALENDAR_WINDOWS) throw tooMany(firsts.length + 1);
    // A time zone that moves across the date line skips a day, whose window is empty.
    if (next > begin) {
      firsts.push(begin);
      // Keep the ends ascending: a month from October 31, 2:00 would end before one from October 30, 18:00.
      const end = steps.last(window);
      ends.push(later(end, ends.at(-1) ?? end));
    }
    begin = next;
  }
  const overlap = isSliding ?? firsts.some((begin, i) => i > 0 && begin <= (ends[i - 1] ?? begin));
  const lasts = ends.map((end) => (end < last ? end : last));
  return { kind: "listed", firsts, lasts, labels: label === "first" ? firsts : overlap ? ends : lasts };
}
