import { assert } from "@ringtide/common";
import { type Column, DataType, hasBytes } from "@ringtide/tsfile";

/** The values of a DOUBLE. */
export function doublesIn(column: Column | undefined): Float64Array {
  assert(column?.type === DataType.DOUBLE, "a DOUBLE");
  return column.values;
}

/** The column as DOUBLE. INT64 beyond 2^53 lose digits. */
export function toDoubles(column: Column, allocate: (rows: number) => Float64Array): Column {
  const { type, present } = column;
  if (type === DataType.DOUBLE) return column;
  if (hasBytes(column)) throw new TypeError("texts are no numbers");
  const values = allocate(column.values.length);
  if (column.type === DataType.INT64) widen(halvesOf(column.values), values);
  else values.set(column.values);
  return { type: DataType.DOUBLE, values, present };
}

/** Reads 32-bit halves: a BigInt for each row would be slow. */
function widen(halves: Int32Array, out: Float64Array): void {
  for (let i = 0; i < out.length; i++)
    out[i] = (halves[i * 2 + 1] as number) * 2 ** 32 + ((halves[i * 2] as number) >>> 0);
}

/** A view of the values as 32-bit halves, low half first. */
export function halvesOf(values: BigInt64Array): Int32Array {
  return new Int32Array(values.buffer, values.byteOffset, values.length * 2);
}

/** The values of a column of numbers as doubles, in memory that may be kept. */
export function doublesOf(column: Column): Float64Array {
  return doublesIn(toDoubles(column, (rows) => new Float64Array(rows)));
}
