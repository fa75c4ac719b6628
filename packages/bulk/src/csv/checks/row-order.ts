import { type Precision, TICKS_PER_MS } from "@ringtide/common";
import { ownText } from "../options.ts";
import type { CsvRecord } from "../parsing/records.ts";
import { DAY_MS } from "../times/dates.ts";
import { RepeatedHour } from "../times/time-reader.ts";
import { Extents, MAX_KEYS } from "./extents.ts";

/* Draws conclusions from the order of the rows. A key identifies a row's device and measurement. */

const MAX_PAIRS = 1_000_000;

/** Checks whether the timestamps of each key strictly increase. */
export class RowOrder {
  readonly #halfDay: bigint;
  readonly extents = new Extents();
  /** False if the timestamps do not strictly increase, or if their order is unknown. */
  isAscending = true;
  /** The first line at which the time jumps back by more than 12 hours. */
  wrapLine: number | undefined;

  constructor(precision: Precision) {
    this.#halfDay = BigInt(DAY_MS / 2) * TICKS_PER_MS[precision];
  }

  add(key: string, ticks: bigint | undefined, record: CsvRecord): void {
    const last = ticks === undefined ? undefined : this.extents.add(key, ticks, record);
    if (ticks === undefined || !this.extents.hasAllKeys) this.isAscending = false;
    if (ticks === undefined || last === undefined || ticks > last) return;
    this.isAscending = false;
    if (last - ticks > this.#halfDay) this.wrapLine ??= record.line;
  }
}

/** The rows of one key in one repeated hour. */
interface Hour {
  last: bigint;
  /** The first two lines at which the local time does not increase, and does not decrease. Two are enough to decide. */
  readonly notRising: number[];
  readonly notFalling: number[];
  /** The number of consecutive rows with the time `last`. */
  rowsAtLast: number;
  /** All earlier times had exactly two consecutive rows. */
  isPaired: boolean;
}

/**
 * Resolves the hour that repeats when daylight saving time ends. In a file sorted by time, the local time jumps back
 * exactly once in that hour. In a file sorted by local time, the two passes are interleaved, so each time has two
 * consecutive rows. In any other order, and in a file that repeats its other rows too, the rows stay ambiguous.
 */
export class RepeatedHours {
  readonly #hours = new Map<string, Hour>();
  readonly #precision: Precision;
  #previous: bigint | undefined;
  #previousKey: string | undefined;
  /** The rows outside repeated hours, and those of them that have the key and time of the row before. */
  #otherRows = 0;
  #otherRepeats = 0;
  /** Increasing minus decreasing steps between rows. Some files start with the newest row. */
  #trend = 0;
  /** The lines that repeat the time of their key's previous row in a repeated hour. */
  readonly #secondLines = new Set<number>();
  /** Whether `decide` has resolved interleaved passes. */
  hasInterleaved = false;

  constructor(precision: Precision) {
    this.#precision = precision;
  }

  /** The year identifies a repeated hour: clocks go back once per year, and never around New Year. */
  #nameOf(key: string, { earlier }: RepeatedHour): string {
    return `${new Date(Number(earlier / TICKS_PER_MS[this.#precision])).getUTCFullYear()} ${key}`;
  }

  add(key: string, time: bigint | RepeatedHour, line: number): void {
    const ticks = time instanceof RepeatedHour ? time.earlier : time;
    if (this.#previous !== undefined && ticks !== this.#previous) this.#trend += ticks > this.#previous ? 1 : -1;
    const isRepeat = ticks === this.#previous && key === this.#previousKey;
    this.#previous = ticks;
    this.#previousKey = key;
    if (!(time instanceof RepeatedHour)) {
      this.#otherRows++;
      if (isRepeat) this.#otherRepeats++;
      return;
    }
    const name = this.#nameOf(key, time);
    const hour = this.#hours.get(name);
    if (hour === undefined) {
      const first = { last: ticks, notRising: [], notFalling: [], rowsAtLast: 1, isPaired: true };
      if (this.#hours.size < MAX_KEYS) this.#hours.set(ownText(name), first);
      return;
    }
    if (ticks <= hour.last && hour.notRising.length < 2) hour.notRising.push(line);
    if (ticks >= hour.last && hour.notFalling.length < 2) hour.notFalling.push(line);
    if (ticks === hour.last) {
      hour.rowsAtLast++;
      hour.isPaired &&= this.#secondLines.size < MAX_PAIRS;
      if (hour.isPaired) this.#secondLines.add(line);
    } else {
      hour.isPaired &&= hour.rowsAtLast === 2;
      hour.rowsAtLast = 1;
    }
    hour.last = ticks;
  }

  /** Resolves a row's time if possible. Call it after all rows have been added. */
  decide(key: string, time: RepeatedHour, line: number): bigint | RepeatedHour {
    const isRising = this.#trend >= 0;
    const hour = this.#hours.get(this.#nameOf(key, time));
    const [jump, second] = hour?.[isRising ? "notRising" : "notFalling"] ?? [];
    if (hour === undefined || jump === undefined) return time;
    if (second === undefined) return line >= jump === isRising ? time.later : time.earlier;
    if (!hour.isPaired || hour.rowsAtLast !== 2 || 4 * this.#otherRepeats > this.#otherRows) return time;
    this.hasInterleaved = true;
    return this.#secondLines.has(line) === isRising ? time.later : time.earlier;
  }
}
