import { assert } from "@ringtide/common";
import {
  type Column,
  DataType,
  hasBytes,
  pooledValues,
  presenceBytes,
  type SeriesType,
  setBit,
  storedType,
} from "@ringtide/tsfile";

/** Returns the values of a column that must be DOUBLE. */
export function doublesIn(column: Column | undefined): Float64Array {
  assert(column?.type === DataType.DOUBLE, "the column is DOUBLE");
  return column.values;
}

/** Converts a column to DOUBLE. INT64 values beyond 2^53 lose precision. */
export function toDoubles(column: Column, allocate: (rows: number) => Float64Array): Column {
  const { type, present } = column;
  if (type === DataType.DOUBLE) return column;
  if (hasBytes(column)) throw new TypeError("cannot convert a text column to DOUBLE");
  const values = allocate(column.values.length);
  if (column.type === DataType.INT64) widen(halvesOf(column.values), values);
  else values.set(column.values);
  return { type: DataType.DOUBLE, values, present };
}

/** Reads 32-bit halves, because a BigInt per row is slow. */
function widen(halves: Int32Array, out: Float64Array): void {
  for (let i = 0; i < out.length; i++) out[i] = roundedAt(halves, i);
}

/** Returns the double that is nearest to an INT64 value. */
export function roundedAt(halves: Int32Array, row: number): number {
  return (halves[row * 2 + 1] as number) * 2 ** 32 + ((halves[row * 2] as number) >>> 0);
}

/**
 * Returns the difference between an INT64 value and `roundedAt`, which is 0 up to 2^53. The two doubles represent the
 * value exactly, and sort like it.
 */
export function remainderAt(halves: Int32Array, row: number): number {
  return (halves[row * 2 + 1] as number) * 2 ** 32 - roundedAt(halves, row) + ((halves[row * 2] as number) >>> 0);
}

/** A view of the values as 32-bit halves, low half first. */
export function halvesOf(values: BigInt64Array): Int32Array {
  return new Int32Array(values.buffer, values.byteOffset, values.length * 2);
}

/** Returns the values of a numeric column as doubles, without using scratch memory. */
export function doublesOf(column: Column): Float64Array {
  return doublesIn(toDoubles(column, (rows) => new Float64Array(rows)));
}

/** Builds a numeric or BOOLEAN column from doubles. Rows that are not set are null. */
export class NumberWriter {
  readonly #column: Column;
  /** For INT64, the 32-bit halves. */
  readonly #values: Float64Array | Float32Array | Int32Array | Uint8Array;
  readonly #isInt64: boolean;
  readonly #present: Uint8Array;
  #nulls: number;

  constructor(seriesType: SeriesType, rows: number) {
    const { type, values } = pooledValues(storedType(seriesType), rows);
    const column = { type, values, present: undefined } as Column;
    assert(!hasBytes(column), "the column has a fixed width");
    this.#column = column;
    this.#values = column.type === DataType.INT64 ? halvesOf(column.values) : column.values;
    this.#isInt64 = type === DataType.INT64;
    this.#present = new Uint8Array(presenceBytes(rows));
    this.#nulls = rows;
  }

  /** Sets a row, at most once. An INT64 row gets the exact sum of both integers. Other types ignore `remainder`. */
  set(row: number, value: number, remainder = 0): void {
    setBit(this.#present, row);
    this.#nulls--;
    if (!this.#isInt64) {
      this.#values[row] = value;
      return;
    }
    const high = Math.floor(value / 2 ** 32);
    const low = value - high * 2 ** 32 + remainder;
    this.#values[row * 2] = low;
    this.#values[row * 2 + 1] = high + Math.floor(low / 2 ** 32);
  }

  column(): Column {
    return this.#nulls === 0 ? this.#column : { ...this.#column, present: this.#present };
  }
}
