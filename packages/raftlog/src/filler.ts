import type { DiskFile } from "@ringtide/common";

/**
 * What stands in a segment where no record was written yet. It is not 0: zeros are what a damaged disk often gives, and
 * recovery has to tell the two apart.
 */
const FILLER_BYTE = 0xa5;
const MAX_FILLER_BYTES = 256 * 1024;
/** For a larger batch, writing its bytes twice costs more than making the file longer. */
const SMALL_BATCH_BYTES = 16 * 1024;
/** Filler pays when so many batches fit into it. */
const MIN_BATCHES = 8;

const FILLER = new Uint8Array(MAX_FILLER_BYTES).fill(FILLER_BYTE);

/**
 * Decides how much filler is written behind a batch. A durable write that makes a file longer has to write its size and
 * its blocks too. One that replaces filler does not, and takes about a quarter less time. There is never more filler
 * than small batches have just written, so a log of large batches has none.
 */
export class FillerPlan {
  readonly #segmentBytes: number;
  /** Bytes of the small batches since the last large one. */
  #smallBytes = 0;
  #end = 0;

  constructor(segmentBytes: number) {
    this.#segmentBytes = segmentBytes;
  }

  /** No filler lies behind this position. */
  get end(): number {
    return this.#end;
  }

  /** The filler behind the batch at the positions [start, end), in the segment that begins at `base`. */
  behind(base: number, start: number, end: number): Uint8Array | undefined {
    const batchBytes = end - start;
    this.#smallBytes = batchBytes > SMALL_BATCH_BYTES ? 0 : this.#smallBytes + batchBytes;
    if (end <= this.#end) return undefined;
    // Records replace all filler before the next segment begins. So only the last segment can end with it.
    const bytes = Math.min(this.#smallBytes, MAX_FILLER_BYTES, base + this.#segmentBytes - end);
    if (bytes < MIN_BATCHES * batchBytes) return undefined;
    this.#end = end + bytes;
    return FILLER.subarray(0, bytes);
  }
}

/** True when the file has nothing but filler in [from, to). */
export async function isFiller(file: DiskFile, from: number, to: number): Promise<boolean> {
  if (to - from > MAX_FILLER_BYTES) return false;
  const bytes = new Uint8Array(to - from);
  return (await file.read(bytes, from)) === bytes.length && bytes.every((byte) => byte === FILLER_BYTE);
}
