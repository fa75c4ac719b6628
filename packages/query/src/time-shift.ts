import { floorDivide, TICKS_PER_MS } from "@ringtide/common";
import { type AddToCalendar, type CalendarOptions, type Call, monthAdder } from "@ringtide/sql";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import { earlier, later } from "./ranges.ts";

/** Clocks change, and local days begin, at multiples of a quarter of an hour. */
const QUARTER_HOUR_MS = 900_000n;
const DAY_MS = 86_400_000n;

/**
 * Maps the times of `time_shift`. Calendar arithmetic can move several times to the same one, such as January 28 to 31
 * to February 28. Only the time that moves back to itself counts, so shifted times remain unique and ordered.
 */
export class TimeShift {
  /** The duration as written. */
  readonly text: string;
  readonly months: number;
  readonly #days: number;
  readonly #ticks: bigint;
  readonly #quarterHour: bigint;
  readonly #add: AddToCalendar;

  constructor({ parameters, shownParameters }: Call, options: CalendarOptions) {
    const perMs = TICKS_PER_MS[options.precision];
    this.text = shownParameters?.[0] ?? "";
    this.months = Number(parameters?.get("months"));
    this.#days = Number(parameters?.get("days"));
    this.#ticks = BigInt(parameters?.get("ticks") ?? 0) - BigInt(this.#days) * DAY_MS * perMs;
    this.#quarterHour = QUARTER_HOUR_MS * perMs;
    this.#add = monthAdder(options);
  }

  /** Returns the time at which a point appears, or undefined if it does not. */
  forward(time: bigint): bigint | undefined {
    const moved = this.#add(time, this.months, this.#days);
    const isValid = this.#add(moved, -this.months, -this.#days) === time && moved + this.#ticks <= MAX_TIME;
    return isValid ? moved + this.#ticks : undefined;
  }

  /** Returns the earliest time that appears at or after this one. */
  backward(time: bigint): bigint {
    if (time >= MAX_TIME || time - this.#ticks <= MIN_TIME) return time >= MAX_TIME ? MAX_TIME : MIN_TIME;
    for (let moved = time - this.#ticks; ; moved = this.nextChange(moved)) {
      const source = this.#add(moved, -this.months, -this.#days);
      if (this.#add(source, this.months, this.#days) === moved) return later(MIN_TIME, earlier(source, MAX_TIME));
    }
  }

  /** Returns the next time that may be moved by another distance than this one. */
  nextChange(time: bigint): bigint {
    return (floorDivide(time, this.#quarterHour) + 1n) * this.#quarterHour;
  }
}
