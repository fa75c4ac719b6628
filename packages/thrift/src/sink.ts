const FIRST_BYTES = 512;

/** A growing buffer for a message that is being written. */
export class Sink {
  #bytes = new Uint8Array(FIRST_BYTES);
  view = new DataView(this.#bytes.buffer);
  #length = 0;

  /** Reserves `count` bytes and returns their offset. Read `view` only after this call. */
  reserve(count: number): number {
    const at = this.#length;
    const needed = at + count;
    if (needed > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(needed, 2 * this.#bytes.length));
      grown.set(this.#bytes.subarray(0, at));
      this.#bytes = grown;
      this.view = new DataView(grown.buffer);
    }
    this.#length = needed;
    return at;
  }

  byte(value: number): void {
    const at = this.reserve(1);
    this.#bytes[at] = value;
  }

  raw(bytes: Uint8Array): void {
    const at = this.reserve(bytes.length);
    this.#bytes.set(bytes, at);
  }

  /** Returns the written bytes, without copying. */
  written(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }
}
