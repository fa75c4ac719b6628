import { RingtideError, utf8Text } from "@ringtide/common";

/** The maximum size of an input or page. It keeps bit positions within 31 bits. */
export const MAX_INPUT_BYTES = 128 * 1024 * 1024;

export function malformed(problem: string): RingtideError {
  return new RingtideError("FRAME_MALFORMED", problem);
}

/** Reads IoTDB's bit fields, numbers and strings, most significant bit first. Throws FRAME_MALFORMED at the end. */
export class Input {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #endBit: number;
  #bit = 0;
  /** The upper 32 bits of the last result of `wide`. */
  high = 0;
  /** Whether a read went past the end. */
  wasShort = false;

  constructor(bytes: Uint8Array) {
    if (bytes.length > MAX_INPUT_BYTES) throw malformed(`${bytes.length} bytes exceed the size limit for one read`);
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#endBit = 8 * bytes.length;
  }

  /** The offset of the first byte that is entirely unread. */
  get offset(): number {
    return (this.#bit + 7) >>> 3;
  }

  get bitOffset(): number {
    return this.#bit;
  }

  get isAtEnd(): boolean {
    return this.offset >= this.#bytes.length;
  }

  /** Advances by `bits` and returns the previous bit position. */
  #pass(bits: number): number {
    const at = this.#bit;
    if (bits < 0 || bits > this.#endBit - at) throw this.#refusal(bits);
    this.#bit = at + bits;
    return at;
  }

  #refusal(bits: number): RingtideError {
    if (bits < 0) return malformed("a length is negative");
    this.wasShort = true;
    return malformed("unexpected end of data");
  }

  /** Returns the 32 bits starting at `bit`, zero-padded past the end. */
  #wordAt(bit: number): number {
    const at = bit >>> 3;
    if (at + 4 >= this.#bytes.length) return this.#lastBytes(at) << (bit & 7);
    return (this.#view.getInt32(at) << (bit & 7)) | (this.#view.getUint8(at + 4) >>> (8 - (bit & 7)));
  }

  #lastBytes(at: number): number {
    let word = 0;
    for (let i = at; i < at + 4; i++) word = (word << 8) | (i < this.#bytes.length ? this.#view.getUint8(i) : 0);
    return word;
  }

  /** Reads up to 32 bits as an unsigned number. */
  bits(count: number): number {
    const at = this.#pass(count);
    return count === 0 ? 0 : this.#wordAt(at) >>> (32 - count);
  }

  /** Reads up to 64 bits and shifts them left by `shift`. Returns the lower 32 and leaves the upper 32 in `high`. */
  wide(count: number, shift = 0): number {
    if (shift < 0 || count + shift > 64) throw malformed("a number has more than 64 bits");
    const at = this.#pass(count);
    const first = count === 0 ? 0 : this.#wordAt(at);
    const high = count > 32 ? (first >>> (64 - count)) | 0 : 0;
    const low = count > 32 ? this.#wordAt(at + count - 32) : (first >>> (32 - count)) | 0;
    if (shift === 0) this.high = high;
    else this.high = shift >= 32 ? low << (shift - 32) : (high << shift) | (low >>> (32 - shift));
    return shift >= 32 ? 0 : low << shift;
  }

  /** Reads up to 64 bits as a bigint, which is signed only if all 64 are read. */
  big(count: number): bigint {
    const low = this.wide(count);
    return (BigInt(this.high) << 32n) | BigInt(low >>> 0);
  }

  /** Skips to the next byte boundary. */
  align(): void {
    this.#bit = 8 * this.offset;
  }

  byte(): number {
    return this.bits(8);
  }

  int32(): number {
    return this.bits(32) | 0;
  }

  /** Reads a 64-bit file offset. */
  position(): number {
    const low = this.wide(64) >>> 0;
    if (this.high >>> 21 !== 0) throw malformed("a file offset is out of range");
    return this.high * 2 ** 32 + low;
  }

  /** Reads an unsigned LEB128 number of up to 32 bits. */
  varint(): number {
    let value = 0;
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.byte();
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value >>> 0;
    }
    throw malformed("a number has more than 32 bits");
  }

  /** Reads a varint whose lowest bit is the sign. */
  zigzag(): number {
    const value = this.varint();
    return (value >>> 1) ^ -(value & 1);
  }

  /** Returns a view, not a copy. */
  bytes(count: number): Uint8Array {
    const from = this.#pass(8 * count) >>> 3;
    return this.#bytes.subarray(from, from + count);
  }

  rest(): Uint8Array {
    return this.bytes(this.#bytes.length - this.offset);
  }

  /** Reads a length-prefixed string. A negative length means null. */
  textOrNull(length = this.zigzag()): string | null {
    if (length < 0) return null;
    const bytes = this.bytes(length);
    try {
      return utf8Text(bytes);
    } catch {
      throw malformed("a name is not UTF-8");
    }
  }

  text(): string {
    const text = this.textOrNull();
    if (text === null) throw malformed("a name is missing");
    return text;
  }

  /** Reads `count` items. Each must consume at least one byte, which bounds the list by the input's size. */
  list<T>(count: number, read: () => T): T[] {
    const all: T[] = [];
    for (let i = 0; i < count; i++) all.push(read());
    return all;
  }
}
