import { RingtideError, utf8Text } from "@ringtide/common";

/** The most bytes of one input, and of one page. Positions in bits then fit 31 bits. */
export const MAX_INPUT_BYTES = 128 * 1024 * 1024;

export function malformed(problem: string): RingtideError {
  return new RingtideError("FRAME_MALFORMED", problem);
}

/** Reads bits, numbers and texts as IoTDB writes them, the highest bit first. FRAME_MALFORMED at the end of the bytes. */
export class Input {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #endBit: number;
  #bit = 0;
  /** The upper 32 bits of what `wide` has read last. */
  high = 0;
  /** True when somebody has asked for more than there is. */
  wasShort = false;

  constructor(bytes: Uint8Array) {
    if (bytes.length > MAX_INPUT_BYTES) throw malformed(`${bytes.length} bytes are too many for one piece`);
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#endBit = 8 * bytes.length;
  }

  /** The next byte that was not begun. */
  get offset(): number {
    return (this.#bit + 7) >>> 3;
  }

  get bitOffset(): number {
    return this.#bit;
  }

  get isAtEnd(): boolean {
    return this.offset >= this.#bytes.length;
  }

  /** Returns where the bits begin. */
  #pass(bits: number): number {
    const at = this.#bit;
    if (bits < 0 || bits > this.#endBit - at) throw this.#refusal(bits);
    this.#bit = at + bits;
    return at;
  }

  #refusal(bits: number): RingtideError {
    if (bits < 0) return malformed("a length is negative");
    this.wasShort = true;
    return malformed("the bytes end too early");
  }

  /** The 32 bits from `bit` on, with zeros behind the end. */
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

  /** Up to 32 bits as an unsigned number. */
  bits(count: number): number {
    const at = this.#pass(count);
    return count === 0 ? 0 : this.#wordAt(at) >>> (32 - count);
  }

  /** Up to 64 bits, moved up by `shift`. Returns the lower 32, and leaves the others in `high`. */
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

  /** Like `wide`, with a sign at 64 bits. */
  big(count: number): bigint {
    const low = this.wide(count);
    return (BigInt(this.high) << 32n) | BigInt(low >>> 0);
  }

  /** Goes on with the next whole byte. */
  align(): void {
    this.#bit = 8 * this.offset;
  }

  byte(): number {
    return this.bits(8);
  }

  int32(): number {
    return this.bits(32) | 0;
  }

  /** A number of 64 bits that is a place in a file. */
  position(): number {
    const low = this.wide(64) >>> 0;
    if (this.high >>> 21 !== 0) throw malformed("a place lies outside of any file");
    return this.high * 2 ** 32 + low;
  }

  /** Up to 32 bits, seven in each byte, the lowest first. */
  varint(): number {
    let value = 0;
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.byte();
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value >>> 0;
    }
    throw malformed("a number has more than 32 bits");
  }

  /** A varint whose lowest bit is the sign. */
  zigzag(): number {
    const value = this.varint();
    return (value >>> 1) ^ -(value & 1);
  }

  /** Shares the bytes. */
  bytes(count: number): Uint8Array {
    const from = this.#pass(8 * count) >>> 3;
    return this.#bytes.subarray(from, from + count);
  }

  rest(): Uint8Array {
    return this.bytes(this.#bytes.length - this.offset);
  }

  /** A text behind its length. IoTDB's null has a negative one. */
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

  /** Reads so many things, each of which has a byte at least. */
  list<T>(count: number, read: () => T): T[] {
    const all: T[] = [];
    for (let i = 0; i < count; i++) all.push(read());
    return all;
  }
}
