import { type Precision, TICKS_PER_MS } from "@ringtide/common";
import { ownText } from "../options.ts";
import { DAY_MS } from "../times/dates.ts";
import { RepeatedHour } from "../times/time-reader.ts";

/* What the order of the rows says about their times. A key stands for the device and measurement of a row. */

const MAX_KEYS = 100_000;

/** Finds out whether the times of each key rise strictly. */
export class RowOrder {
  readonly #last = new Map<string, bigint>();
  readonly #halfDay: bigint;
  /** False also when that is not known. */
  isAscending = true;
  /** The first line at which a time goes back by more than half a day. */
  wrapLine: number | undefined;

  constructor(precision: Precision) {
    this.#halfDay = BigInt(DAY_MS / 2) * TICKS_PER_MS[precision];
  }

  add(key: string, ticks: bigint | undefined, line: number): void {
    const last = this.#last.get(key);
    if (ticks === undefined || (last === undefined && this.#last.size === MAX_KEYS)) {
      this.isAscending = false;
      return;
    }
    if (last !== undefined && ticks <= last) {
      this.isAscending = false;
      if (last - ticks > this.#halfDay) this.wrapLine ??= line;
    }
    this.#last.set(last === undefined ? ownText(key) : key, ticks);
  }
}

/** The rows of one key in one repeated hour. */
interface Hour {
  last: bigint;
  /** The lines at which the local time does not rise, and does not fall. Two of each are enough to know. */
  readonly notRising: number[];
  readonly notFalling: number[];
}

/**
 * Decides the hour that is repeated when the clocks go back. In a file that is sorted by time, the local time jumps
 * back exactly once in it. Without that jump, or with several, its rows stay undecided.
 */
export class RepeatedHours {
  readonly #hours = new Map<string, Hour>();
  readonly #precision: Precision;
  #previous: bigint | undefined;
  /** Rising steps between rows, minus falling ones. Some files have the newest row first. */
  #trend = 0;

  constructor(precision: Precision) {
    this.#precision = precision;
  }

  /** The clocks of a zone go back once a year, and never near the new year. */
  #nameOf(key: string, { earlier }: RepeatedHour): string {
    return `${new Date(Number(earlier / TICKS_PER_MS[this.#precision])).getUTCFullYear()} ${key}`;
  }

  add(key: string, time: bigint | RepeatedHour, line: number): void {
    const ticks = time instanceof RepeatedHour ? time.earlier : time;
    if (this.#previous !== undefined && ticks !== this.#previous) this.#trend += ticks > this.#previous ? 1 : -1;
    this.#previous = ticks;
    if (!(time instanceof RepeatedHour)) return;
    const name = this.#nameOf(key, time);
    const hour = this.#hours.get(name);
    if (hour === undefined) {
      if (this.#hours.size < MAX_KEYS) this.#hours.set(ownText(name), { last: ticks, notRising: [], notFalling: [] });
      return;
    }
    if (ticks <= hour.last && hour.notRising.length < 2) hour.notRising.push(line);
    if (ticks >= hour.last && hour.notFalling.length < 2) hour.notFalling.push(line);
    hour.last = ticks;
  }

  /** The time of a row, after all rows were added. */
  decide(key: string, time: RepeatedHour, line: number): bigint | RepeatedHour {
    const isRising = this.#trend >= 0;
    const [jump, second] = this.#hours.get(this.#nameOf(key, time))?.[isRising ? "notRising" : "notFalling"] ?? [];
    if (jump === undefined || second !== undefined) return time;
    return line >= jump === isRising ? time.later : time.earlier;
  }
}
