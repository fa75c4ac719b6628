import { RingtideError } from "@ringtide/common";
import { type Column, DataType, isPresent, type TimeVector, type Value } from "@ringtide/tsfile";
import { type Key, keysOf } from "./keys.ts";

/** The maximum number of distinct values per window. */
const MOST_VALUES = 100_000;

/** The memory per value, excluding the characters of a text. */
const VALUE_BYTES = 128;

interface Seen {
  count: number;
  /** The timestamp of the value's earliest point, as an era base and an offset. */
  base: bigint;
  offset: number;
}

/** Counts how often each value occurs in a window, for `mode`. */
export class ValueCounts {
  readonly type: DataType;
  readonly #seen = new Map<Key, Seen>();
  readonly #reserve: (bytes: number) => void;

  /** `reserve` is called before memory is allocated. */
  constructor(type: DataType, reserve: (bytes: number) => void) {
    this.type = type;
    this.#reserve = reserve;
  }

  /** Adds the rows [from, to) of a column. */
  add(column: Column, { base, offsets }: TimeVector, from: number, to: number): void {
    const keyAt = keysOf(column);
    for (let row = from; row < to; row++) {
      if (isPresent(column, row)) this.#count(keyAt(row), 1, base, offsets[row] as number);
    }
  }

  join(other: ValueCounts): void {
    for (const [key, { count, base, offset }] of other.#seen) this.#count(key, count, base, offset);
  }

  #count(key: Key, count: number, base: bigint, offset: number): void {
    const seen = this.#seen.get(key);
    if (seen === undefined) {
      this.#put(key, { count, base, offset });
      return;
    }
    seen.count += count;
    if (base === seen.base ? offset < seen.offset : base < seen.base) {
      seen.base = base;
      seen.offset = offset;
    }
  }

  #put(key: Key, seen: Seen): void {
    if (this.#seen.size === MOST_VALUES) {
      throw new RingtideError(
        "QUERY_TOO_LARGE",
        `mode: more than ${MOST_VALUES} distinct values in a window: use shorter windows, or round the values`,
      );
    }
    this.#reserve(VALUE_BYTES + (typeof key === "string" ? 2 * key.length : 0));
    this.#seen.set(key, seen);
  }

  /** Ties go to the value that occurred first, and then to the greatest, with NaN above all. */
  mostFrequent(): Value | undefined {
    let found: Key | undefined;
    let most: Seen = { count: 0, base: 0n, offset: 0 };
    for (const [key, seen] of this.#seen) {
      if (seen.count < most.count) continue;
      if (seen.count === most.count) {
        if (seen.base > most.base || (seen.base === most.base && seen.offset > most.offset)) continue;
        const isLess = found !== undefined && (key < found || Number.isNaN(found));
        if (seen.base === most.base && seen.offset === most.offset && isLess) continue;
      }
      found = key;
      most = seen;
    }
    if (this.type === DataType.BOOLEAN && found !== undefined) return found === 1;
    return this.type === DataType.INT64 && typeof found === "number" ? BigInt(found) : found;
  }
}
