import { firstWhere } from "@ringtide/common";
import type { Value } from "@ringtide/tsfile";
import type { TableColumns } from "./columns.ts";
import { type Rows, withoutEmptyRows } from "./rows.ts";

/** A user's deletion of some series in the inclusive time range [from, to]. */
export interface Deletion {
  readonly device: string;
  readonly measurements: readonly string[];
  readonly from: bigint;
  readonly to: bigint;
}

/** Applies deletions to the rows of a device, and drops rows that have no values left. */
export function withoutDeleted(
  rows: Rows,
  deletions: readonly Deletion[],
  columns: TableColumns,
): { readonly rows: Rows; readonly deletedValues: number } {
  const kept = new Map<number, (Value | null)[]>();
  let deletedValues = 0;
  for (const [column, values] of rows.columns) kept.set(column, [...values]);
  for (const { measurements, from, to } of deletions) {
    const first = countBefore(rows.times, from);
    const end = countBefore(rows.times, to + 1n);
    if (first === end) continue;
    for (const column of measurements.flatMap((measurement) => columns.numbersOf(measurement))) {
      const values = kept.get(column);
      for (let row = first; row < end; row++)
        if (values !== undefined && values[row] !== null) {
          values[row] = null;
          deletedValues++;
        }
    }
  }
  return { rows: withoutEmptyRows({ times: rows.times, columns: kept }), deletedValues };
}

/** Uses binary search, because a deletion by value can have thousands of ranges. */
function countBefore(times: Rows["times"], time: bigint): number {
  return firstWhere(0, times.length, (row) => (times[row] as bigint) >= time);
}
