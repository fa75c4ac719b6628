/** A growing buffer in network byte order, which is reused for all rows of a result. */
export class Output {
  #buffer = Buffer.allocUnsafe(1024);
  length = 0;

  int(value: number, size: 1 | 2 | 4): this {
    const at = this.reserve(size);
    for (let index = 0; index < size; index++) this.#buffer[at + index] = value >> (8 * (size - 1 - index));
    return this;
  }

  int64(value: bigint): this {
    const at = this.reserve(8);
    this.#buffer.writeBigInt64BE(value, at);
    return this;
  }

  float(value: number, size: 4 | 8): void {
    const at = this.reserve(size);
    if (size === 4) this.#buffer.writeFloatBE(value, at);
    else this.#buffer.writeDoubleBE(value, at);
  }

  text(value: string): void {
    const at = this.reserve(value.length * 3);
    this.length = at + this.#buffer.write(value, at);
  }

  bytes(value: Uint8Array): void {
    const at = this.reserve(value.length);
    this.#buffer.set(value, at);
  }

  /** Returns the offset of the new bytes. */
  reserve(size: number): number {
    this.length += size;
    if (this.length > this.#buffer.length) this.#buffer = Buffer.concat([this.#buffer], Math.ceil(this.length * 1.5));
    return this.length - size;
  }

  /** Stores the number of bytes written since `from` in a reserved field. */
  setLength(at: number, from: number): void {
    this.#buffer.writeInt32BE(this.length - from, at);
  }

  /** The result is valid until the next write. */
  take(): Buffer {
    const bytes = this.#buffer.subarray(0, this.length);
    this.length = 0;
    return bytes;
  }
}
