import type { DiskFile } from "@ringtide/common";

/**
 * The byte that preallocates the unused end of a segment. It is not 0, because a damaged disk often returns zeros and
 * recovery must distinguish the two.
 */
const FILLER_BYTE = 0xa5;
const MAX_FILLER_BYTES = 256 * 1024;
/** For a larger batch, writing its bytes twice costs more than extending the file. */
const SMALL_BATCH_BYTES = 16 * 1024;
/** Filler is only worthwhile if at least this many batches fit in it. */
const MIN_BATCHES = 8;

const FILLER = new Uint8Array(MAX_FILLER_BYTES).fill(FILLER_BYTE);

/**
 * Decides how much filler to write after a batch. A durable write that extends a file must also write the file's size
 * and block allocation. A write that overwrites filler does not, and takes about 25% less time. The filler never
 * exceeds the bytes that small batches have just written, so a log of large batches has none.
 */
export class FillerPlan {
  readonly #segmentBytes: number;
  /** Bytes of the small batches since the last large one. */
  #smallBytes = 0;
  #end = 0;

  constructor(segmentBytes: number) {
    this.#segmentBytes = segmentBytes;
  }

  /** There is no filler after this position. */
  get end(): number {
    return this.#end;
  }

  /** Returns the filler to write after the batch at [start, end), in the segment that begins at `base`. */
  behind(base: number, start: number, end: number): Uint8Array | undefined {
    const batchBytes = end - start;
    this.#smallBytes = batchBytes > SMALL_BATCH_BYTES ? 0 : this.#smallBytes + batchBytes;
    if (end <= this.#end) return undefined;
    // Records overwrite all filler before a segment is full.
    const bytes = Math.min(this.#smallBytes, MAX_FILLER_BYTES, base + this.#segmentBytes - end);
    if (bytes < MIN_BATCHES * batchBytes) return undefined;
    this.#end = end + bytes;
    return FILLER.subarray(0, bytes);
  }
}

/** True if the file contains only filler in [from, to). */
export async function isFiller(file: DiskFile, from: number, to: number): Promise<boolean> {
  if (to - from > MAX_FILLER_BYTES) return false;
  const bytes = new Uint8Array(to - from);
  return (await file.read(bytes, from)) === bytes.length && bytes.every((byte) => byte === FILLER_BYTE);
}
