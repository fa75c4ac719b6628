import type { Compute } from "@ringtide/common";
import { type BlockRange, DIGEST_BLOCKS } from "@ringtide/tsfile";

/** The worker thread reads this much per task, so that other tasks can run in between. */
const STEP_BYTES = 64 * 1024 * 1024;

/** Computes the digests of all blocks of a file in a worker thread, and yields them in batches. */
export async function* digestsOf(
  compute: Compute,
  { path, sizeBytes, blockBytes }: Omit<BlockRange, "from" | "to">,
  signal: AbortSignal,
): AsyncGenerator<BigUint64Array<ArrayBuffer>> {
  const blocks = Math.ceil(sizeBytes / blockBytes);
  const step = Math.max(1, Math.floor(STEP_BYTES / blockBytes));
  for (let from = 0; from < blocks; from += step) {
    signal.throwIfAborted();
    const to = Math.min(blocks, from + step);
    yield await compute.run(DIGEST_BLOCKS, { path, sizeBytes, blockBytes, from, to }, { signal });
  }
}
