import { DataType, isPresent } from "@ringtide/tsfile";
import { doublesOf } from "../numbers.ts";
import type { Alongside, NeighbourMaker } from "./neighbours.ts";

/** Implements cumulative_sum. */
export function cumulativeSum(): Alongside {
  let sum = 0;
  return (column) => {
    const values = doublesOf(column);
    const sums = new Float64Array(values.length);
    let total = sum;
    for (let row = 0; row < values.length; row++) {
      if (isPresent(column, row)) total += values[row] as number;
      sums[row] = total;
    }
    sum = total;
    return { type: DataType.DOUBLE, values: sums, present: column.present?.slice() };
  };
}

export const AVERAGE_FEWER = "average fewer points, or fewer series";

/** The memory for the last values of the moving averages among these calls. */
export function heldBytesOf(calls: readonly { readonly parameters: ReadonlyMap<string, string> }[]): number {
  const points = calls.reduce((sum, { parameters }) => sum + Number(parameters.get("points") ?? 0), 0);
  return points * Float64Array.BYTES_PER_ELEMENT;
}

/** Implements moving_average. */
export const movingAverage: NeighbourMaker = (parameters) => {
  const points = Number(parameters.get("points"));
  const last = new LastValues(points);
  return (column) => {
    const values = doublesOf(column);
    const means = new Float64Array(values.length);
    const present = new Uint8Array((values.length + 7) >>> 3);
    for (let row = 0; row < values.length; row++) {
      if (!isPresent(column, row)) continue;
      means[row] = last.add(values[row] as number) / points;
      if (last.isFull) present[row >>> 3] = (present[row >>> 3] as number) | (1 << (row & 7));
    }
    return { type: DataType.DOUBLE, values: means, present };
  };
};

/**
 * Sums the last `count` values in amortized constant time. It never subtracts a value, because a NaN or a huge value
 * would then spoil all later sums. Instead, it splits the values into blocks of `count`, and adds the end of the previous
 * block to the start of the current one.
 */
class LastValues {
  readonly #count: number;
  /** Before `#at`, the values of the current block. From `#at` on, the sum of the previous block from there to its end. */
  readonly #slots: number[] = [];
  #at = 0;
  #sumOfBlock = 0;
  isFull = false;

  constructor(count: number) {
    this.#count = count;
  }

  /** Returns the sum that ends with this value. */
  add(value: number): number {
    const slots = this.#slots;
    slots[this.#at++] = value;
    const sum = this.#sumOfBlock + value;
    if (this.#at < this.#count) {
      this.#sumOfBlock = sum;
      return this.isFull ? (slots[this.#at] as number) + sum : sum;
    }
    for (let at = slots.length - 2; at > 0; at--) slots[at] = (slots[at] as number) + (slots[at + 1] as number);
    this.#at = 0;
    this.#sumOfBlock = 0;
    this.isFull = true;
    return sum;
  }
}
