import { Batch } from "../ingest/batch.ts";
import { BATCH_FIELDS } from "../ingest/last-pass.ts";
import { Refusal } from "../options.ts";
import type { RowSource } from "../row-source.ts";
import type { Repeats } from "./duplicates.ts";

const BATCH_BYTES = 8 * 1024 * 1024;

/**
 * Yields the points that an import would leave in the cluster, each of them once: rejected rows are left out, and so
 * are the values that a later row replaces.
 */
export async function* pointsOf(
  { rows, repeats }: { readonly rows: RowSource; readonly repeats: Repeats },
  isWanted: (time: bigint, line: number) => boolean,
  passed: (bytes: number) => void,
): AsyncGenerator<Batch["gathered"]> {
  let batch = new Batch(rows.precision);
  for await (const records of rows.read(passed)) {
    await rows.targets.learn(records);
    for (const record of records) {
      const time = rows.timeOf(record);
      if (time instanceof Refusal || !isWanted(time, record.line)) continue;
      const targets = rows.targets.of(record);
      if (!(targets instanceof Refusal)) batch.add(record, time, targets);
    }
    if (batch.fields < BATCH_FIELDS && batch.sizeBytes < BATCH_BYTES) continue;
    yield withoutSuperseded(batch, repeats);
    batch = new Batch(rows.precision);
  }
  yield withoutSuperseded(batch, repeats);
}

function withoutSuperseded({ gathered }: Batch, { rows, superseded }: Repeats): Batch["gathered"] {
  for (const { target, records, columns } of rows === 0 ? [] : gathered)
    for (const [i, { at }] of target.columns.entries()) {
      const values = columns[i] ?? [];
      for (const [row, { line }] of records.entries()) if (superseded.has(line, at)) values[row] = null;
    }
  return gathered;
}
