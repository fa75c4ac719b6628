import { type ColumnBatch, sliceBatch } from "@ringtide/tsfile";

/** Yields rows [offset, offset + limit) of a stream, and closes the source as soon as it has them. */
export async function* limitRows(
  batches: AsyncIterable<ColumnBatch>,
  offset: number,
  limit: number | undefined,
): AsyncGenerator<ColumnBatch> {
  let skip = offset;
  let left = limit ?? Number.POSITIVE_INFINITY;
  if (left === 0) return;
  for await (const batch of batches) {
    if (skip >= batch.rows) {
      skip -= batch.rows;
      continue;
    }
    const part = sliceBatch(batch, skip, Math.min(batch.rows, skip + left));
    skip = 0;
    left -= part.rows;
    yield part;
    if (left === 0) return;
  }
}
