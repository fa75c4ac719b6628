import { type ColumnBatch, concatBatches, sliceBatch, takeRows } from "@ringtide/tsfile";
import type { MemoryBudget, QueryPacer } from "../budget.ts";
import { batchBytes } from "../columns.ts";
import type { ReverseStep } from "../model.ts";
import {
  type PartitionedBatch,
  PartitionList,
  partitioned,
  segmentsOf,
  slicePartitions,
  splitBatch,
  startOf,
} from "../partitions.ts";
import type { StepContext } from "./context.ts";
import { MAX_ROWS } from "./merge.ts";

/** Reverses the time order of each partition. It buffers only the partition that may continue in the next batch. */
export async function* reverseRows(
  batches: AsyncIterable<ColumnBatch>,
  { maxRows = Number.POSITIVE_INFINITY }: ReverseStep,
  { budget, pacer }: Pick<StepContext, "budget" | "pacer">,
): AsyncGenerator<PartitionedBatch> {
  if (maxRows === 0) return;
  const buffer = new ReversedPartition(maxRows, budget);
  for await (const batch of batches) {
    if (pacer.isDue) await pacer.pace();
    for (const { rows, isComplete } of segmentsOf(partitioned(batch), buffer.partition)) {
      if (rows.partitions[0] !== buffer.partition) yield* buffer.drain(pacer);
      if (isComplete) yield reverseEach(rows, maxRows);
      else buffer.add(rows);
    }
  }
  yield* buffer.drain(pacer);
}

/** Reverses each partition of a batch, and keeps its first `maxRows`. Rows of one time keep their order. */
function reverseEach(batch: PartitionedBatch, maxRows: number): PartitionedBatch {
  const { offsets } = batch.times;
  const order = new Uint32Array(batch.rows);
  const list = new PartitionList();
  let count = 0;
  for (let at = 0; at < batch.partitions.length; at++) {
    const start = startOf(batch, at);
    const maxCount = count + maxRows;
    for (let to = batch.ends[at] as number; to > start && count < maxCount; ) {
      let from = to - 1;
      while (from > start && offsets[from - 1] === offsets[from]) from--;
      for (let row = from; row < to && count < maxCount; row++) order[count++] = row;
      to = from;
    }
    list.add(batch.partitions[at] as string, count, batch.series?.[at]);
  }
  return list.of(takeRows(batch, order.subarray(0, count)));
}

/** The rows of one partition, as a stack of reversed batches. */
class ReversedPartition {
  readonly #maxRows: number;
  readonly #budget: MemoryBudget;
  readonly #stack: PartitionedBatch[] = [];
  #rows = 0;

  constructor(maxRows: number, budget: MemoryBudget) {
    this.#maxRows = maxRows;
    this.#budget = budget;
  }

  get partition(): string | undefined {
    return this.#stack[0]?.partitions[0];
  }

  add(batch: PartitionedBatch): void {
    // Rows of one time keep their order only within a batch, so those that continue the last time join its batch.
    const last = this.#stack.at(-1)?.times;
    let ties = 0;
    if (last?.base === batch.times.base)
      while (ties < batch.rows && batch.times.offsets[ties] === last.offsets[0]) ties++;
    if (ties > 0) {
      const list = new PartitionList();
      const joined = concatBatches([reverseEach(this.#remove(-1), this.#maxRows), sliceBatch(batch, 0, ties)]);
      list.add(batch.partitions[0] as string, joined.rows, batch.series?.[0]);
      this.#push(list.of(joined));
    }
    if (ties === 0 || ties < batch.rows) this.#push(slicePartitions(batch, ties, batch.rows));
    while (this.#stack.length > 1 && this.#rows - (this.#stack[0] as ColumnBatch).rows >= this.#maxRows)
      this.#remove(0);
  }

  async *drain(pacer: QueryPacer): AsyncGenerator<PartitionedBatch> {
    while (this.#stack.length > 0) {
      if (pacer.isDue) await pacer.pace();
      for (const batch of splitBatch(this.#remove(-1), MAX_ROWS)) yield batch;
    }
  }

  #push(batch: PartitionedBatch): void {
    const reversed = reverseEach(batch, this.#maxRows);
    this.#budget.reserve(batchBytes(reversed));
    this.#rows += reversed.rows;
    this.#stack.push(reversed);
  }

  #remove(at: number): PartitionedBatch {
    const [batch] = this.#stack.splice(at, 1) as [PartitionedBatch];
    this.#budget.release(batchBytes(batch));
    this.#rows -= batch.rows;
    return batch;
  }
}
