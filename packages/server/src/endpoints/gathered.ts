import { LastBatch } from "@ringtide/query";
import { type ColumnBatch, concatBatches, decodedBytesOf, isBlock } from "@ringtide/tsfile";

/** The target number of rows per message. A larger batch is not split. */
const MOST_ROWS = 8192;
/** The maximum number of cells (rows × columns) that are held back. */
const MOST_CELLS = 131_072;
/** The maximum size of a joined batch, so that long texts do not exceed the message limit. */
const MOST_BYTES = 2 << 20;

/**
 * Coalesces small batches, because the overhead of a block equals hundreds of rows. The first batch is sent
 * immediately. Later ones are held until they have as many rows as were sent so far. Encoded blocks pass unchanged,
 * and so do the batches of a large SELECT LAST.
 */
export async function* gathered(batches: AsyncIterable<ColumnBatch>): AsyncGenerator<ColumnBatch> {
  let held: ColumnBatch[] = [];
  let [rows, bytes, sent] = [0, 0, 0];
  const join = () => {
    const joined = concatBatches(held);
    held = [];
    sent += rows;
    rows = 0;
    bytes = 0;
    return joined;
  };
  for await (const batch of batches) {
    if (isBlock(batch) || batch instanceof LastBatch) {
      if (held.length > 0) yield join();
      sent += batch.rows;
      yield batch;
      continue;
    }
    const size = decodedBytesOf(batch);
    const fits = held[0]?.times?.base === batch.times?.base && bytes + size <= MOST_BYTES;
    if (held.length > 0 && !fits) yield join();
    held.push(batch);
    rows += batch.rows;
    bytes += size;
    if (rows >= Math.min(sent, MOST_ROWS, MOST_CELLS / batch.columns.length)) yield join();
  }
  if (held.length > 0) yield join();
}
