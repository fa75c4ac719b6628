import { type ColumnBatch, reverseBatch } from "@ringtide/tsfile";
import type { MemoryBudget, QueryPacer } from "../budget.ts";
import { batchBytes } from "../columns.ts";
import type { Rows, TurnStep } from "../model.ts";
import type { AskedRun } from "./asked-run.ts";
import { ofEachDevice } from "./devices.ts";

/** Reverses rows that functions needed in ascending time order, per device with ALIGN BY DEVICE. */
export function turnRows(rows: Rows, step: TurnStep, run: AskedRun): Rows {
  if (!run.source.byDevice) return { ...rows, batches: turned(rows.batches, step, run) };
  const turn = (batches: AsyncGenerator<ColumnBatch>) => withoutDevice(turned(batches, step, run));
  return { ...rows, batches: ofEachDevice(rows, turn) };
}

async function* turned(
  batches: AsyncIterable<ColumnBatch>,
  { mostRows = Number.POSITIVE_INFINITY }: TurnStep,
  { budget, pacer }: { readonly budget: MemoryBudget; readonly pacer: QueryPacer },
): AsyncGenerator<ColumnBatch> {
  const held: ColumnBatch[] = [];
  let rows = 0;
  for await (const batch of batches) {
    budget.reserve(batchBytes(batch));
    held.push(batch);
    rows += batch.rows;
    for (let [first] = held; first !== undefined && rows - first.rows >= mostRows; [first] = held) {
      held.shift();
      rows -= first.rows;
      budget.release(batchBytes(first));
    }
  }
  for (let last = held.pop(); last !== undefined; last = held.pop()) {
    if (pacer.isDue) await pacer.pace();
    yield reverseBatch(last);
    budget.release(batchBytes(last));
  }
}

async function* withoutDevice(batches: AsyncIterable<ColumnBatch>): AsyncGenerator<ColumnBatch> {
  for await (const { rows, times, columns } of batches) yield { rows, times, columns: columns.slice(1) };
}
