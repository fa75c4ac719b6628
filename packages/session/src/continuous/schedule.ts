import { type Precision, TICKS_PER_MS } from "@ringtide/common";
import { clockWindowAt, earlier } from "@ringtide/query";
import {
  type AddToCalendar,
  type CalendarOptions,
  type CreateContinuousQueryStatement,
  type Duration,
  fixTime,
  monthAdder,
  roughTicks,
} from "@ringtide/sql";

type Timing = Pick<
  CreateContinuousQueryStatement,
  "every" | "startBefore" | "endBefore" | "boundary" | "boundaryBeginsRange" | "clock"
>;

/** The time range [start, end). */
export interface RunRange {
  readonly start: bigint;
  readonly end: bigint;
}

export type RunSchedule = Omit<Schedule, "firstStart">;

const DAY_MS = 86_400_000n;
const CLOCK_CHANGE_MS = 3_600_000n;
const NONE: Duration = { months: 0, ticks: 0n };

/**
 * When a continuous query runs, and the range of each run. `border` is a run's scheduled time. All times are
 * in ticks.
 *
 * Run times and both ends of each range come directly from BOUNDARY. If each were computed from the previous one,
 * the 31st would drift to the 28th, and 02:30 to 03:30 after a daylight saving change.
 */
export class Schedule {
  /** The first run time at or after the query's creation. */
  readonly first: bigint;
  /** The time that BOUNDARY specifies. WITH LOCAL TIME rounds it up to the start of a window. */
  readonly origin: bigint;
  /** True when the ranges are shorter than EVERY, so that no run reads the rows between them. */
  readonly leavesGaps: boolean;
  readonly #timing: Timing;
  readonly #precision: Precision;
  readonly #add: AddToCalendar;
  /** True if hours are counted on the local clock, so that runs stay at the ends of windows when it changes. */
  readonly #followsClock: boolean;

  constructor(timing: Timing, created: bigint, options: CalendarOptions) {
    this.#timing = timing;
    this.#precision = options.precision;
    this.#add = monthAdder(options);
    const { clock } = timing;
    const boundary = fixTime(timing.boundary, created);
    this.origin = clock === undefined ? boundary : clockWindowAt(clock, boundary - 1n, options)[1];
    const ticks = (span: Duration) => roughTicks(span, options.precision);
    // More frequent runs would be out of order in the skipped hour, and pause in the repeated one.
    this.#followsClock = clock !== undefined && ticks(timing.every) > CLOCK_CHANGE_MS * TICKS_PER_MS[options.precision];
    this.leavesGaps = ticks(timing.startBefore) - ticks(timing.endBefore) < ticks(timing.every);
    const zero = this.#time(0n);
    this.first = created <= zero ? zero : this.after(created - 1n);
  }

  /** The start of the range of the run at BOUNDARY. */
  get firstStart(): bigint {
    return this.#time(0n, this.#timing.startBefore);
  }

  /** The first run time after a time. */
  after(time: bigint): bigint {
    return this.#time(this.#numberAt(time) + 1n);
  }

  /** The last run time at or before a time. */
  upTo(time: bigint): bigint {
    return this.#time(this.#numberAt(time));
  }

  /** Counts the runs scheduled in [from, to). */
  runsBetween(from: bigint, to: bigint): number {
    return Number(this.#numberAt(to) - this.#numberAt(from));
  }

  rangeOf(border: bigint): RunRange {
    const { startBefore, endBefore } = this.#timing;
    const number = this.#numberAt(border);
    const start = this.#time(number, startBefore);
    // `EVERY 1d FOR 24h` must not lose an hour of a day that has 25.
    const withoutGap = this.leavesGaps ? start : earlier(start, this.#time(number - 1n, endBefore));
    return { start: withoutGap, end: this.#time(number, endBefore) };
  }

  /** Returns the first run time whose range ends after `time`. */
  firstReading(time: bigint): bigint {
    return this.#time(this.#numberAt(time, this.#timing.endBefore) + 1n);
  }

  /** Returns the number of the last run time that, moved back by `before`, is at or before `time`. */
  #numberAt(time: bigint, before = NONE): bigint {
    const guessFrom = (number: bigint) =>
      number + (time - this.#time(number, before)) / roughTicks(this.#timing.every, this.#precision);
    // The guess uses nominal lengths, but months are longer and days may be.
    let number = guessFrom(guessFrom(0n));
    while (this.#time(number, before) > time) number--;
    while (this.#time(number + 1n, before) <= time) number++;
    return number;
  }

  /** Returns the run time with that number, moved back by `before`. */
  #time(number: bigint, before = NONE): bigint {
    const { every, startBefore, boundaryBeginsRange } = this.#timing;
    const shift = boundaryBeginsRange ? startBefore : NONE;
    const sum = (part: (span: Duration) => bigint | number) =>
      BigInt(part(every)) * number + BigInt(part(shift)) - BigInt(part(before));
    const days = sum((span) => span.days ?? 0);
    const rest = sum((span) => span.ticks) - days * DAY_MS * TICKS_PER_MS[this.#precision];
    const months = Number(sum((span) => span.months));
    if (!this.#followsClock) return this.#add(this.origin, months, Number(days)) + rest;
    const perMs = TICKS_PER_MS[this.#precision];
    const time = this.#add(this.origin, months, Number(days), Number(rest / perMs)) + (rest % perMs);
    // A skipped local time moves forward, but a range must not end after its run.
    return before === NONE ? time : earlier(time, this.#time(number));
  }
}

/** The part of a schedule that alert rules have too. */
export type RunTimes = Pick<RunSchedule, "first" | "after" | "upTo" | "runsBetween">;
