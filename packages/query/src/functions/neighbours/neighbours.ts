import {
  type Column,
  type ColumnBatch,
  concatBatches,
  DataType,
  isPresent,
  reverseBatch,
  rowsOf,
  sliceBatch,
  takeRows,
} from "@ringtide/tsfile";
import { spreadColumn } from "../../columns.ts";
import type { Chooser } from "../choices/chooser.ts";
import { doublesOf } from "../numbers.ts";
import { type Points, pointsOf, rowsWithValue, timesOf, valuesOf } from "../points.ts";

/**
 * Computes a column from an input column and its INT64 timestamps. It keeps state across batches, which must arrive in
 * ascending time order.
 */
export type Alongside = (column: Column, times: () => Column) => Column;

/** Creates the function with fresh state. The parameters include all defaults. `onBuffered` is told its size. */
export type NeighbourMaker = (
  parameters: ReadonlyMap<string, string>,
  onBuffered?: (bytes: number) => void,
) => Alongside;

/** `compute` returns a column with one row per point, and may use each point's predecessor. */
export function ofValues(compute: (values: Column) => Column): NeighbourMaker {
  return () =>
    acrossBatches(
      (column) => [column] as const,
      ([values]) => compute(values),
    );
}

/** Like `ofValues`, but `compute` also receives the timestamps as INT64. */
export function ofValuesAndTimes(compute: (values: Column, times: Column) => Column): NeighbourMaker {
  return () =>
    acrossBatches(
      (column, times) => [column, times()] as const,
      ([values, times]) => compute(values, times),
    );
}

/** Prepends the previous batch's last point to each batch. Null rows are skipped. */
function acrossBatches<Columns extends readonly Column[]>(
  columnsOf: (column: Column, times: () => Column) => Columns,
  compute: (columns: Columns) => Column,
): Alongside {
  let last: ColumnBatch | undefined;
  return (column, times) => {
    const count = rowsOf(column);
    const all = { rows: count, times: undefined, columns: columnsOf(column, times) };
    const rows = column.present === undefined ? undefined : rowsWithValue(column, count);
    const points = rows === undefined ? all : takeRows(all, rows);
    const joined = last === undefined ? points : concatBatches([last, points]);
    if (joined.rows > 0) last = takeRows(joined, Uint32Array.of(joined.rows - 1));
    const computed = { rows: joined.rows, times: undefined, columns: [compute(joined.columns as Columns)] };
    const [values] = sliceBatch(computed, joined.rows - points.rows, joined.rows).columns as [Column];
    return rows === undefined ? values : spreadColumn(values, Int32Array.from(rows), count);
  };
}

/** Evaluates a preceding-row function in descending time order: each point waits for the next, earlier one. */
export class DescendingNeighbours implements Chooser {
  readonly #begin: () => Alongside;
  #waiting: Points | undefined;

  constructor(begin: () => Alongside) {
    this.#begin = begin;
  }

  get isOpen(): boolean {
    return this.#waiting !== undefined;
  }

  add(points: Points): Points | undefined {
    if (points.rows === 0) return undefined;
    const joined = this.#waiting === undefined ? points : concatBatches([this.#waiting, points]);
    this.#waiting = takeRows(points, Uint32Array.of(points.rows - 1));
    return reverseBatch(this.#computed(reverseBatch(joined), 1));
  }

  end(): Points | undefined {
    const first = this.#waiting;
    this.#waiting = undefined;
    return first && this.#computed(first, 0);
  }

  /** Computes the values from row `from` onward. The points must ascend. */
  #computed(points: Points, from: number): Points {
    const times = timesOf(points);
    const values = this.#begin()(valuesOf(points), () => times);
    const all = { rows: points.rows, times: undefined, columns: [times, values] };
    const computed = sliceBatch(all, from, points.rows);
    return pointsOf(timesOf(computed), valuesOf(computed));
  }
}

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
export function bufferedBytesOf(calls: readonly { readonly parameters: ReadonlyMap<string, string> }[]): number {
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
