import { type Column, isPresent, type Value } from "@ringtide/tsfile";
import { keysOf } from "./keys.ts";

/** The memory of an instance and its typed array, without the values. */
const EMPTY_BYTES = 256;
const LEAST_CAPACITY = 8;

/** Holds the values of a window for `median` and `percentile`. NaN has no rank, and is left out. */
export class RankedValues {
  readonly #reserve: (bytes: number) => void;
  /** INT64 values are held as doubles, which are faster, until one of them needs all 64 bits. */
  #values: Float64Array | BigInt64Array = new Float64Array(0);
  readonly #isExact: boolean;
  #count = 0;

  /** `reserve` is called before memory is allocated. With `isExact`, the values are INT64 and keep all their digits. */
  constructor(reserve: (bytes: number) => void, isExact = false) {
    reserve(EMPTY_BYTES);
    this.#reserve = reserve;
    this.#isExact = isExact;
  }

  /** Adds the rows [from, to) of a numeric column. */
  add(column: Column, from: number, to: number): void {
    const keyAt = keysOf(column);
    let rows = to - from;
    if (column.present !== undefined) for (let row = from; row < to; row++) if (!isPresent(column, row)) rows--;
    this.#makeRoom(rows);
    for (let row = from; row < to; row++) if (isPresent(column, row)) this.#push(keyAt(row) as number | bigint);
  }

  join(other: RankedValues): void {
    this.#makeRoom(other.#count);
    for (let at = 0; at < other.#count; at++) this.#push(other.#values[at] as number | bigint);
  }

  #push(value: number | bigint): void {
    if (this.#isExact && typeof value === "bigint" && this.#values instanceof Float64Array)
      this.#values = BigInt64Array.from(this.#values, BigInt);
    const values = this.#values;
    if (values instanceof BigInt64Array) values[this.#count++] = BigInt(value);
    // Adding 0 turns −0 into 0, so that the result does not depend on the order of equal values.
    else if (!Number.isNaN(value)) values[this.#count++] = Number(value) + 0;
  }

  #makeRoom(more: number): void {
    const before = this.#values;
    if (this.#count + more <= before.length) return;
    const capacity = Math.max(this.#count + more, Math.ceil(1.5 * before.length), LEAST_CAPACITY);
    this.#reserve((capacity - before.length) * before.BYTES_PER_ELEMENT);
    this.#values = before instanceof Float64Array ? new Float64Array(capacity) : new BigInt64Array(capacity);
    new Uint8Array(this.#values.buffer).set(new Uint8Array(before.buffer));
  }

  median(): number | undefined {
    if (this.#count === 0) return undefined;
    const high = Number(this.#at(this.#count >>> 1));
    const low = this.#count % 2 === 1 ? high : Number(this.#at((this.#count >>> 1) - 1));
    return Number.isFinite(high - low) ? low + (high - low) / 2 : low / 2 + high / 2;
  }

  /** Returns the value at the nearest rank, counted from 1. There is none at rank 0. */
  percentile(percent: number): Value | undefined {
    const rank = Math.floor((this.#count * percent) / 100 + 0.5);
    if (!(rank >= 1 && rank <= this.#count)) return undefined;
    return this.#isExact ? BigInt(this.#at(rank - 1)) : this.#at(rank - 1);
  }

  /** Returns the value that has this index in ascending order. */
  #at(index: number): number | bigint {
    const values = this.#values.subarray(0, this.#count);
    return values instanceof Float64Array ? select(values, index) : (values.sort()[index] as bigint);
  }
}

/** Quickselect, which reorders the values. It sorts what remains after too many bad pivots, to avoid quadratic time. */
function select(values: Float64Array, index: number): number {
  let low = 0;
  let high = values.length - 1;
  for (let roundsLeft = 2 * Math.log2(values.length) + 4; low < high; roundsLeft--) {
    if (roundsLeft <= 0) return values.subarray(low, high + 1).sort()[index - low] as number;
    const pivot = values[(low + high) >>> 1] as number;
    let left = low;
    let right = high;
    while (left <= right) {
      while ((values[left] as number) < pivot) left++;
      while ((values[right] as number) > pivot) right--;
      if (left > right) break;
      const moved = values[left] as number;
      values[left++] = values[right] as number;
      values[right--] = moved;
    }
    if (index <= right) high = right;
    else if (index >= left) low = left;
    else break;
  }
  return values[index] as number;
}
