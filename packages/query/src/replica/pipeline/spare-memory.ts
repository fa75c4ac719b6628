/*
 * The large buffers of one query serve the next, because fresh memory costs a page fault for every 4 KiB. A spare buffer
 * is held weakly: it is garbage that a query may still pick up, so an idle node keeps none.
 */

/** Smaller buffers come from memory that the allocator has kept. */
const MIN_SPARE_BYTES = 64 * 1024;
const MIN_BYTES = 256;

/** The spare buffers of one use. They have powers of two as their sizes, and there is at most one of each. */
export class SpareMemory {
  readonly #bySize = new Map<number, WeakRef<ArrayBuffer>>();

  /** Returns a buffer of at least this size, with any content. Its size does not depend on what is spare. */
  take(minBytes: number): ArrayBuffer {
    let sizeBytes = MIN_BYTES;
    while (sizeBytes < minBytes) sizeBytes *= 2;
    const spare = this.#bySize.get(sizeBytes)?.deref();
    this.#bySize.delete(sizeBytes);
    return spare ?? new ArrayBuffer(sizeBytes);
  }

  /** Nothing may use the buffer afterward. */
  giveBack(buffer: ArrayBuffer): void {
    if (buffer.byteLength >= MIN_SPARE_BYTES) this.#bySize.set(buffer.byteLength, new WeakRef(buffer));
  }
}
