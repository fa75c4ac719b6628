import { RingtideError } from "@ringtide/common";
import { type Column, isPresent } from "@ringtide/tsfile";
import { type Key, keysOf } from "./keys.ts";

/** The maximum number of distinct values per window. A larger set would block the event loop whenever it grows. */
const MOST_VALUES = 1_000_000;

/** The memory of an empty set, and per value, excluding the characters of a text. */
const EMPTY_BYTES = 256;
const VALUE_BYTES = 64;

/** Holds the distinct values of a window, for `count_distinct`. */
export class DistinctValues {
  readonly #seen = new Set<Key>();
  readonly #reserve: (bytes: number) => void;

  /** `reserve` is called before memory is allocated. */
  constructor(reserve: (bytes: number) => void) {
    reserve(EMPTY_BYTES);
    this.#reserve = reserve;
  }

  get count(): number {
    return this.#seen.size;
  }

  /** Adds the rows [from, to) of a column. */
  add(column: Column, from: number, to: number): void {
    const keyAt = keysOf(column);
    for (let row = from; row < to; row++) if (isPresent(column, row)) this.#put(keyAt(row));
  }

  join(other: DistinctValues): void {
    for (const key of other.#seen) this.#put(key);
  }

  #put(key: Key): void {
    if (this.#seen.has(key)) return;
    if (this.#seen.size === MOST_VALUES) {
      throw new RingtideError(
        "QUERY_TOO_LARGE",
        `count_distinct: more than ${MOST_VALUES} distinct values in a window: use shorter windows, or round the values`,
      );
    }
    this.#reserve(VALUE_BYTES + (typeof key === "string" ? 2 * key.length : 0));
    this.#seen.add(key);
  }
}
