import type { ColumnBatch } from "@ringtide/tsfile";
import { keepRows } from "../columns.ts";
import { countMask, rowsWithValues } from "./filter.ts";

/** Drops the rows in which `any` or `all` of the columns are null. */
export async function* rowsWithoutNull(
  batches: AsyncIterable<ColumnBatch>,
  columns: readonly number[],
  quantifier: "any" | "all",
): AsyncGenerator<ColumnBatch> {
  for await (const batch of batches) {
    const mask = quantifier === "all" ? rowsWithValues(batch, columns) : fullRows(batch, columns);
    const kept = countMask(mask);
    if (kept > 0) yield keepRows(batch, mask, kept);
  }
}

function fullRows(batch: ColumnBatch, columns: readonly number[]): Uint8Array {
  const mask = new Uint8Array(batch.rows).fill(1);
  for (const at of columns) {
    const filled = rowsWithValues(batch, [at]);
    for (let row = 0; row < mask.length; row++) mask[row] = (mask[row] as number) & (filled[row] as number);
  }
  return mask;
}
