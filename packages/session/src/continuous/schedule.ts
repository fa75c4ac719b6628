import { type Precision, TICKS_PER_MS } from "@ringtide/common";
import { earlier } from "@ringtide/query";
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
  "every" | "startBefore" | "endBefore" | "boundary" | "boundaryBeginsRange"
>;

/** The times from `start` on, and before `end`. */
export interface RunRange {
  readonly start: bigint;
  readonly end: bigint;
}

const DAY_MS = 86_400_000n;
const NONE: Duration = { months: 0, ticks: 0n };

/**
 * When a continuous query runs, and the range of each run. The time of a run is its border. All times are in ticks.
 *
 * Borders and both ends of the ranges are counted from the boundary in one step. Counted from each other, the 31st would
 * become the 28th, and 02:30 would become 03:30 after the clocks have moved on.
 */
export class Schedule {
  /** The first border that has not passed when the query is created. */
  readonly first: bigint;
  /** BOUNDARY. */
  readonly origin: bigint;
  /** True when the ranges are shorter than EVERY, so that no run reads the rows between them. */
  readonly leavesGaps: boolean;
  readonly #timing: Timing;
  readonly #precision: Precision;
  readonly #add: AddToCalendar;

  constructor(timing: Timing, created: bigint, options: CalendarOptions) {
    this.#timing = timing;
    this.#precision = options.precision;
    this.#add = monthAdder(options);
    this.origin = fixTime(timing.boundary, created);
    const ticks = (span: Duration) => roughTicks(span, options.precision);
    this.leavesGaps = ticks(timing.startBefore) - ticks(timing.endBefore) < ticks(timing.every);
    const zero = this.#time(0n);
    this.first = created <= zero ? zero : this.after(created - 1n);
  }

  /** Where the range of the run at the boundary begins. */
  get firstStart(): bigint {
    return this.#time(0n, this.#timing.startBefore);
  }

  /** The first border after a time. */
  after(time: bigint): bigint {
    return this.#time(this.#numberAt(time) + 1n);
  }

  /** The last border at or before a time. */
  upTo(time: bigint): bigint {
    return this.#time(this.#numberAt(time));
  }

  /** How many runs there are from one border on, before another. */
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

  /** The first border whose range has something of a time or of later ones. */
  firstReading(time: bigint): bigint {
    return this.#time(this.#numberAt(time, this.#timing.endBefore) + 1n);
  }

  /** The number of the last border that is at or before the time, once it is moved back by `before`. */
  #numberAt(time: bigint, before = NONE): bigint {
    const guessFrom = (number: bigint) =>
      number + (time - this.#time(number, before)) / roughTicks(this.#timing.every, this.#precision);
    // Months are longer than in the guess, and days may be.
    let number = guessFrom(guessFrom(0n));
    while (this.#time(number, before) > time) number--;
    while (this.#time(number + 1n, before) <= time) number++;
    return number;
  }

  /** The border with that number, moved back by `before`. */
  #time(number: bigint, before = NONE): bigint {
    const { every, startBefore, boundaryBeginsRange } = this.#timing;
    const shift = boundaryBeginsRange ? startBefore : NONE;
    const sum = (part: (span: Duration) => bigint | number) =>
      BigInt(part(every)) * number + BigInt(part(shift)) - BigInt(part(before));
    const days = sum((span) => span.days ?? 0);
    const rest = sum((span) => span.ticks) - days * DAY_MS * TICKS_PER_MS[this.#precision];
    return this.#add(this.origin, Number(sum((span) => span.months)), Number(days)) + rest;
  }
}
