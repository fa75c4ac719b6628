import { assert } from "@ringtide/common";
import { type Column, type ColumnBatch, sliceBatch } from "@ringtide/tsfile";
import type { MemoryBudget, QueryPacer } from "../../budget.ts";
import { rowsToRepeat, textColumn } from "../../columns.ts";
import { rowsPerBatch } from "../../operators/merge.ts";
import { sortRows } from "../../operators/sort-rows.ts";
import { type PartitionedBatch, splitBatch, startOf } from "../../partitions.ts";
import { type TagSet, valuesOfSet } from "../../set-batch.ts";

/** What the steps of ALIGN BY TAGS need from their query. */
export interface SetRun {
  readonly budget: MemoryBudget;
  readonly pacer: QueryPacer;
}

/**
 * Yields the parts of a batch with a column for each of these keys, in which a missing tag is null. The columns repeat a
 * set's values in every row, so the parts are shorter the longer these are.
 */
export function* withKeyColumns(
  batch: PartitionedBatch,
  keys: readonly number[],
): Generator<readonly [PartitionedBatch, Column[]]> {
  if (keys.length === 0) return yield [batch, []];
  const longest = batch.partitions.reduce((most, { length }) => Math.max(most, length), 0);
  for (const part of splitBatch(batch, Math.min(rowsPerBatch(keys.length), rowsToRepeat(longest)))) {
    const values = part.partitions.map(valuesOfSet);
    const columnOf = (key: number) => {
      const texts = new Array<string | undefined>(part.rows);
      for (const [at, ofSet] of values.entries()) texts.fill(ofSet[key] || undefined, startOf(part, at), part.ends[at]);
      return textColumn(texts);
    };
    yield [part, keys.map(columnOf)];
  }
}

/** Applies an operator for a single stream of rows to each set. It costs promises for each set, unlike the other steps. */
export async function* ofEachSet(
  batches: AsyncGenerator<PartitionedBatch>,
  make: (rows: AsyncGenerator<ColumnBatch>) => AsyncIterable<ColumnBatch>,
): AsyncGenerator<PartitionedBatch> {
  let [next, at] = [await batches.next(), 0];
  async function* rowsOf(set: TagSet): AsyncGenerator<ColumnBatch> {
    while (next.done !== true && next.value.partitions[at] === set) {
      const batch = next.value;
      yield sliceBatch(batch, startOf(batch, at), batch.ends[at] as number);
      if (++at === batch.partitions.length) [next, at] = [await batches.next(), 0];
    }
  }
  try {
    while (next.done !== true) {
      const set = next.value.partitions[at] as TagSet;
      for await (const { rows, times, columns } of make(rowsOf(set))) {
        assert(times !== undefined, "the operator keeps the times");
        if (rows > 0) yield { rows, times, columns, partitions: [set], ends: [rows] };
      }
      for await (const _ of rowsOf(set)); // skips the rows that `make` did not read
    }
  } finally {
    await batches.return(undefined);
  }
}

/** Sorts the rows of each set by time. Rows of one time keep their order. */
export function sortEachSet(
  batches: AsyncGenerator<PartitionedBatch>,
  descending: boolean,
  mostRows: number | undefined,
  { budget, pacer }: SetRun,
): AsyncGenerator<PartitionedBatch> {
  const keys = [{ column: undefined, descending, nullsFirst: false }];
  return ofEachSet(batches, (rows) => sortRows(rows, { keys, mostRows, budget, pacer }));
}
