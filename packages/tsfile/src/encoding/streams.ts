import { malformed } from "../types.ts";

/** A growing buffer that encoders write to. Its fields are public because encoders index them directly. */
export class Sink {
  bytes: Uint8Array;
  view: DataView;
  length = 0;

  constructor(sizeBytes: number) {
    this.bytes = new Uint8Array(sizeBytes);
    this.view = new DataView(this.bytes.buffer);
  }

  /**
   * Reserves `count` bytes and returns their position. They may hold old data, so write all of them. This may replace
   * `bytes` and `view`: read those fields after the call.
   */
  reserve(count: number): number {
    const at = this.length;
    const needed = at + count;
    if (needed > this.bytes.length) {
      const grown = new Uint8Array(Math.max(needed, this.bytes.length * 2));
      grown.set(this.bytes.subarray(0, at));
      this.bytes = grown;
      this.view = new DataView(grown.buffer);
    }
    this.length = needed;
    return at;
  }

  /** Removes bytes [from, to). */
  remove(from: number, to: number): void {
    this.bytes.copyWithin(from, to, this.length);
    this.length -= to - from;
  }

  u8(value: number): void {
    const at = this.reserve(1);
    this.view.setUint8(at, value);
  }
  u16(value: number): void {
    const at = this.reserve(2);
    this.view.setUint16(at, value, true);
  }
  i32(value: number): void {
    const at = this.reserve(4);
    this.view.setInt32(at, value, true);
  }
  f64(value: number): void {
    const at = this.reserve(8);
    this.view.setFloat64(at, value, true);
  }
  raw(bytes: Uint8Array): void {
    const at = this.reserve(bytes.length);
    this.bytes.set(bytes, at);
  }
}

/** A window of a buffer that decoders read from. A read past its end throws BLOCK_MALFORMED. */
export class Source {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  /** Position of the next read. */
  at = 0;
  /** End of the window. */
  end = 0;
  #nameOf: () => string = () => "";

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  /**
   * Sets the window. One source serves all columns of a block, because creating a view costs more than decoding a short
   * column. `nameOf` names the part in error messages.
   */
  open(start: number, end: number, nameOf: () => string): this {
    this.at = start;
    this.end = end;
    this.#nameOf = nameOf;
    return this;
  }

  /** Skips `count` bytes and returns their position. */
  take(count: number): number {
    const at = this.at;
    if (count > this.end - at) throw this.malformed(`${count} bytes expected, ${this.end - at} left`);
    this.at = at + count;
    return at;
  }

  u8(): number {
    return this.view.getUint8(this.take(1));
  }
  u16(): number {
    return this.view.getUint16(this.take(2), true);
  }
  u32(): number {
    return this.view.getUint32(this.take(4), true);
  }
  i32(): number {
    return this.view.getInt32(this.take(4), true);
  }
  f64(): number {
    return this.view.getFloat64(this.take(8), true);
  }
  /** A view of the next `count` bytes. */
  raw(count: number): Uint8Array {
    const at = this.take(count);
    return this.bytes.subarray(at, at + count);
  }
  /** Checks that the whole window has been read. */
  finish(): void {
    if (this.at !== this.end) throw this.malformed(`${this.end - this.at} trailing bytes`);
  }
  /** Returns a source for bytes that were decompressed from this window. */
  decompressed(bytes: Uint8Array): Source {
    return new Source(bytes).open(0, bytes.length, () => `${this.#nameOf()}, decompressed`);
  }
  unknownEncoding(encoding: number): Error {
    return this.malformed(`unknown encoding ${encoding}`);
  }
  malformed(problem: string): Error {
    return malformed(`${this.#nameOf()}: ${problem} at byte ${this.at} of the body`);
  }
}
