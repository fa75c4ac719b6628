import { type Column, type ColumnValues, DataType, rowsOf, takeRows } from "@ringtide/tsfile";
import { spreadColumn } from "../../columns.ts";
import { doublesOf, halvesOf } from "../numbers.ts";
import { comparerOf, isNaNAt } from "../order.ts";

/**
 * Subtracts its predecessor from each value. The first row is null. Integers wrap around on overflow, like counters.
 */
export function differencesOf(column: Column): Column {
  return { ...subtracted(column), present: allButFirst(rowsOf(column)) };
}

/** Like `differencesOf`, but returns doubles, so integer differences cannot overflow. */
export function doubleChangesOf(column: Column): {
  readonly changes: Float64Array;
  readonly present: Uint8Array | undefined;
} {
  const present = allButFirst(rowsOf(column));
  if (column.type === DataType.FLOAT) return { changes: doublesOf({ ...column, ...subtracted(column) }), present };
  const changes = new Float64Array(rowsOf(column));
  if (column.type === DataType.INT64) subtractToDoubles(halvesOf(column.values), changes);
  else subtractNumbers(doublesOf(column), changes);
  return { changes, present };
}

/** Returns a presence bitmap with all rows but the first set. */
function allButFirst(rows: number): Uint8Array | undefined {
  if (rows === 0) return undefined;
  const present = new Uint8Array((rows + 7) >>> 3).fill(0xff);
  present[0] = 0xfe;
  const last = present.length - 1;
  if (rows % 8 !== 0) present[last] = (present[last] as number) & ((1 << (rows % 8)) - 1);
  return present;
}

function subtracted(column: Column): ColumnValues {
  const { type } = column;
  switch (type) {
    case DataType.INT32: {
      const values = new Int32Array(column.values.length);
      subtractNumbers(column.values, values);
      return { type, values };
    }
    case DataType.FLOAT: {
      const values = new Float32Array(column.values.length);
      subtractNumbers(column.values, values);
      return { type, values };
    }
    case DataType.DOUBLE: {
      const values = new Float64Array(column.values.length);
      subtractNumbers(column.values, values);
      return { type, values };
    }
    case DataType.INT64: {
      const values = new BigInt64Array(column.values.length);
      subtractHalves(halvesOf(column.values), halvesOf(values));
      return { type, values };
    }
    case DataType.BOOLEAN:
    case DataType.TEXT:
    case DataType.BLOB:
      throw new TypeError("differences require a numeric column");
  }
}

type Numbers = Int32Array | Float32Array | Float64Array;

function subtractNumbers(values: Numbers, out: Numbers): void {
  for (let i = 1; i < out.length; i++) out[i] = (values[i] as number) - (values[i - 1] as number);
}

/** Works on 32-bit halves, because a BigInt per row is slow. */
function subtractHalves(halves: Int32Array, out: Int32Array): void {
  for (let i = 2; i < out.length; i += 2) {
    const low = (halves[i] as number) >>> 0;
    const lowBefore = (halves[i - 2] as number) >>> 0;
    out[i] = low - lowBefore;
    out[i + 1] = (halves[i + 1] as number) - (halves[i - 1] as number) - (low < lowBefore ? 1 : 0);
  }
}

/** Subtracts the halves before combining them, so that close values lose no precision. */
function subtractToDoubles(halves: Int32Array, out: Float64Array): void {
  for (let i = 1; i < out.length; i++) {
    const low = ((halves[i * 2] as number) >>> 0) - ((halves[i * 2 - 2] as number) >>> 0);
    out[i] = ((halves[i * 2 + 1] as number) - (halves[i * 2 - 1] as number)) * 2 ** 32 + low;
  }
}

/** Keeps the first value, and each value that differs from its predecessor. NaN differs from everything. */
export function changesOf(column: Column): Column {
  const rows = rowsOf(column);
  const compare = comparerOf(column);
  const changed = new Uint32Array(rows);
  let count = 0;
  for (let row = 0; row < rows; row++)
    if (row === 0 || compare(row, row - 1) !== 0 || isNaNAt(column, row) || isNaNAt(column, row - 1))
      changed[count++] = row;
  const places = changed.subarray(0, count);
  const [values] = takeRows({ rows, times: undefined, columns: [column] }, places).columns;
  return spreadColumn(values as Column, Int32Array.from(places), rows);
}
