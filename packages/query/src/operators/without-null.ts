import type { ColumnBatch } from "@ringtide/tsfile";
import { filterPartitions, mapBatches, partitioned } from "../partitions.ts";
import { rowsWithValues } from "./filter.ts";

/** Drops the rows in which `any` or `all` of the columns are null. */
export function rowsWithoutNull(
  batches: AsyncIterable<ColumnBatch>,
  columns: readonly number[],
  quantifier: "any" | "all",
): AsyncGenerator<ColumnBatch> {
  return mapBatches(batches, (batch) => {
    const mask = quantifier === "all" ? rowsWithValues(batch, columns) : fullRows(batch, columns);
    return filterPartitions(partitioned(batch), mask);
  });
}

function fullRows(batch: ColumnBatch, columns: readonly number[]): Uint8Array {
  const mask = new Uint8Array(batch.rows).fill(1);
  for (const at of columns) {
    const filled = rowsWithValues(batch, [at]);
    for (let row = 0; row < mask.length; row++) mask[row] = (mask[row] as number) & (filled[row] as number);
  }
  return mask;
}
