import { assert } from "@ringtide/common";
import type { Literal } from "@ringtide/sql";
import { type Column, DataType, hasBytes, isBytesType, type SeriesType, storedType } from "@ringtide/tsfile";
import { typedComparison } from "./comparisons.ts";
import { halvesOf } from "./numbers.ts";
import { isNaNAt } from "./order.ts";

/** Returns 1 for each row whose value is in the list, and 0 otherwise. The result for null rows is unspecified. */
export type ListTest = (column: Column) => Uint8Array;

/** Sorts the list for binary search. Throws TYPE_MISMATCH if a member has an incompatible type. */
export function listTest(name: string, type: SeriesType, members: readonly Literal[]): ListTest {
  const tests = members.map((member) => typedComparison(name, type, "=", member));
  const stored = storedType(type);
  if (isBytesType(stored)) return amongTexts(tests.flatMap((test) => (test.kind === "text" ? [test.value] : [])));
  if (stored === DataType.INT64)
    return amongInt64s(tests.flatMap((test) => (test.kind === "int64" ? [test.value] : [])));
  const amongOthers = amongNumbers(tests.flatMap((test) => (test.kind === "number" ? [test.value] : [])));
  if (tests.every(({ kind }) => kind !== "nan")) return amongOthers;
  return (column) => amongOthers(column).map((found, row) => (isNaNAt(column, row) ? 1 : found));
}

/* Each binary search below finds the first member that is not less than the value. */

export function amongNumbers(members: readonly number[]): ListTest {
  const sorted = Float64Array.from(members).sort();
  return (column) => {
    assert(!hasBytes(column) && column.type !== DataType.INT64, "the column is numeric and not INT64");
    const { values } = column;
    const found = new Uint8Array(values.length);
    for (let row = 0; row < found.length; row++) {
      const value = values[row] as number;
      let from = 0;
      let to = sorted.length;
      while (from < to) {
        const middle = (from + to) >>> 1;
        if ((sorted[middle] as number) < value) from = middle + 1;
        else to = middle;
      }
      found[row] = sorted[from] === value ? 1 : 0;
    }
    return found;
  };
}

/** Works on 32-bit halves, because a BigInt per row is slow. */
function amongInt64s(members: readonly bigint[]): ListTest {
  const sorted = halvesOf(BigInt64Array.from(members).sort());
  return (column) => {
    assert(column.type === DataType.INT64, "the column is INT64");
    const values = halvesOf(column.values);
    const found = new Uint8Array(column.values.length);
    for (let row = 0; row < found.length; row++) {
      const high = values[2 * row + 1] as number;
      const low = (values[2 * row] as number) >>> 0;
      let from = 0;
      let to = sorted.length >>> 1;
      while (from < to) {
        const middle = (from + to) >>> 1;
        const other = sorted[2 * middle + 1] as number;
        if (other < high || (other === high && (sorted[2 * middle] as number) >>> 0 < low)) from = middle + 1;
        else to = middle;
      }
      found[row] = sorted[2 * from + 1] === high && (sorted[2 * from] as number) >>> 0 === low ? 1 : 0;
    }
    return found;
  };
}

function amongTexts(members: readonly Uint8Array[]): ListTest {
  const sorted = members.toSorted((a, b) => orderOf(a, b, 0, b.length));
  return (column) => {
    assert(hasBytes(column), "the column is TEXT or BLOB");
    const { offsets, bytes } = column.values;
    const found = new Uint8Array(offsets.length - 1);
    for (let row = 0; row < found.length; row++) {
      const start = offsets[row] as number;
      const end = offsets[row + 1] as number;
      let from = 0;
      let to = sorted.length;
      while (from < to) {
        const middle = (from + to) >>> 1;
        if (orderOf(sorted[middle] as Uint8Array, bytes, start, end) < 0) from = middle + 1;
        else to = middle;
      }
      const nearest = sorted[from];
      found[row] = nearest !== undefined && orderOf(nearest, bytes, start, end) === 0 ? 1 : 0;
    }
    return found;
  };
}

/** Compares `text` with bytes [from, to): negative if it sorts first, 0 if they are equal. */
function orderOf(text: Uint8Array, bytes: Uint8Array, from: number, to: number): number {
  const shared = Math.min(text.length, to - from);
  for (let i = 0; i < shared; i++)
    if (text[i] !== bytes[from + i]) return (text[i] as number) - (bytes[from + i] as number);
  return text.length - (to - from);
}
