import { assert } from "@ringtide/common";
import { type Column, DataType, hasBytes } from "@ringtide/tsfile";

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
  for (let i = 0; i < out.length; i++)
    out[i] = (halves[i * 2 + 1] as number) * 2 ** 32 + ((halves[i * 2] as number) >>> 0);
}

/** A view of the values as 32-bit halves, low half first. */
export function halvesOf(values: BigInt64Array): Int32Array {
  return new Int32Array(values.buffer, values.byteOffset, values.length * 2);
}

/** Returns the values of a numeric column as doubles, without using scratch memory. */
export function doublesOf(column: Column): Float64Array {
  return doublesIn(toDoubles(column, (rows) => new Float64Array(rows)));
}
