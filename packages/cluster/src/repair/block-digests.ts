import type { Compute } from "@ringtide/common";
import { type BlockRange, DIGEST_BLOCKS } from "@ringtide/tsfile";

/** A worker thread reads this much at a time. Other tasks get their turns in between. */
const STEP_BYTES = 64 * 1024 * 1024;

/** The digests of all blocks of a file, in several parts. A worker thread makes them. */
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
