import { type Precision, TICKS_PER_MS } from "@ringtide/common";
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

/** The times that a run reads: from `start` on, and before `end`. */
export interface RunRange {
  readonly start: bigint;
  readonly end: bigint;
}

const DAY_MS = 86_400_000n;

/** When a continuous query runs, and what it then reads. The time of a run is its border. All times are in ticks. */
export class Schedule {
  /** The first border that has not passed when the query is created. */
  readonly first: bigint;
  readonly #timing: Timing;
  readonly #precision: Precision;
  readonly #add: AddToCalendar;
  /** The border number 0. */
  readonly #origin: bigint;

  constructor(timing: Timing, created: bigint, options: CalendarOptions) {
    this.#timing = timing;
    this.#precision = options.precision;
    this.#add = monthAdder(options);
    const boundary = fixTime(timing.boundary, created);
    this.#origin = timing.boundaryBeginsRange ? this.#moved(boundary, timing.startBefore, 1n) : boundary;
    this.first = created <= this.#origin ? this.#origin : this.after(created - 1n);
  }

  /** The first border after a time. */
  after(time: bigint): bigint {
    return this.#border(this.#numberAt(time) + 1n);
  }

  /** The last border at or before a time. */
  upTo(time: bigint): bigint {
    return this.#border(this.#numberAt(time));
  }

  /** How many runs there are from one border on, before another. */
  runsBetween(from: bigint, to: bigint): number {
    return Number(this.#numberAt(to) - this.#numberAt(from));
  }

  rangeOf(border: bigint): RunRange {
    const { startBefore, endBefore } = this.#timing;
    return { start: this.#moved(border, startBefore, -1n), end: this.#moved(border, endBefore, -1n) };
  }

  /** The first border whose range has something of a time or of later ones. */
  firstReading(time: bigint): bigint {
    return this.after(this.#moved(time, this.#timing.endBefore, 1n));
  }

  #numberAt(time: bigint): bigint {
    const guessFrom = (number: bigint) =>
      number + (time - this.#border(number)) / roughTicks(this.#timing.every, this.#precision);
    // Months are longer than in the guess, and days may be.
    let number = guessFrom(guessFrom(0n));
    while (this.#border(number) > time) number--;
    while (this.#border(number + 1n) <= time) number++;
    return number;
  }

  /** Counted from the origin, so that the 31st does not become the 28th for good. */
  #border(number: bigint): bigint {
    return this.#moved(this.#origin, this.#timing.every, number);
  }

  #moved(time: bigint, { months, days = 0, ticks }: Duration, times: bigint): bigint {
    const rest = ticks - BigInt(days) * DAY_MS * TICKS_PER_MS[this.#precision];
    return this.#add(time, months * Number(times), days * Number(times)) + rest * times;
  }
}
