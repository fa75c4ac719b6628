import { Batch } from "../ingest/batch.ts";
import { BATCH_FIELDS } from "../ingest/last-pass.ts";
import { Refusal } from "../options.ts";
import type { RowSource } from "../row-source.ts";
import type { CellSet } from "./duplicates.ts";

const BATCH_BYTES = 8 * 1024 * 1024;

/** Yields the points that an import would write, without its rejected rows and without the `omitted` cells. */
export async function* pointsOf(
  rows: RowSource,
  omitted: readonly CellSet[],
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
    yield without(batch, omitted);
    batch = new Batch(rows.precision);
  }
  yield without(batch, omitted);
}

function without({ gathered }: Batch, omitted: readonly CellSet[]): Batch["gathered"] {
  for (const cells of omitted.filter(({ isEmpty }) => !isEmpty))
    for (const { target, records, columns } of gathered)
      for (const [i, { at }] of target.columns.entries()) {
        const values = columns[i] ?? [];
        for (const [row, { line }] of records.entries()) if (cells.has(line, at)) values[row] = null;
      }
  return gathered;
}
