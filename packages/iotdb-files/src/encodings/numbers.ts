import { type Input, malformed } from "./input.ts";

/** IoTDB ends a page after 10,000 rows, or after 1 million in release 0.12. */
const MAX_PAGE_ROWS = 4 * 1024 * 1024;
const FIRST_ROOM = 1024;
const MOST_FIRST_ROOM = 65_536;

/**
 * Collects a decoder's 32-bit or 64-bit numbers as 32-bit words, because bigints are slow. For 32-bit numbers, the
 * upper word is ignored.
 */
export class Numbers {
  readonly bits: 32 | 64;
  readonly isLong: boolean;
  /** The number of values to decode. Undefined for timestamps, which are read to the end of the input. */
  readonly wanted: number | undefined;
  #words: Int32Array<ArrayBuffer>;
  count = 0;
  /** The last number pushed. */
  high = 0;
  low = 0;

  /** Allocates for `wanted` values or, if that is unknown, about `likely`. */
  constructor(bits: 32 | 64, wanted?: number, likely = FIRST_ROOM) {
    this.bits = bits;
    this.isLong = bits === 64;
    this.wanted = wanted;
    this.#words = new Int32Array(((wanted ?? Math.min(Math.max(likely, 1), MOST_FIRST_ROOM)) * bits) / 32);
  }

  /** The numbers in memory layout: for 64 bits, the lower word comes first. */
  get words(): Int32Array<ArrayBuffer> {
    return this.#words.subarray(0, this.isLong ? 2 * this.count : this.count);
  }

  wantsMore(input: Input): boolean {
    return this.wanted === undefined ? !input.isAtEnd : this.count < this.wanted;
  }

  push(high: number, low: number): void {
    const at = this.isLong ? 2 * this.count : this.count;
    if (at === this.#words.length) this.#grow();
    this.#words[at] = this.low = low | 0;
    this.high = high | 0;
    if (this.isLong) this.#words[at + 1] = high;
    this.count++;
  }

  /** Pushes the last number plus this one. `low` is unsigned and may exceed 32 bits. */
  pushSum(high: number, low: number): void {
    const sum = (this.low >>> 0) + low;
    this.push(this.high + high + Math.floor(sum / 2 ** 32), sum);
  }

  /** Pushes the next `count` bits of the input as one number. */
  pushBits(input: Input, count: number): void {
    const low = input.wide(count);
    this.push(input.high, low);
  }

  pushBig(value: bigint): void {
    this.push(Number(BigInt.asIntN(32, value >> 32n)), Number(BigInt.asIntN(32, value)));
  }

  #grow(): void {
    if (this.wanted !== undefined || this.count >= MAX_PAGE_ROWS) throw malformed("there are more values than rows");
    const words = new Int32Array(2 * this.#words.length);
    words.set(this.#words);
    this.#words = words;
  }
}

/** Decodes numbers until `out.wantsMore` is false. */
export type Decoder = (input: Input, out: Numbers) => void;

export function littleEndian(input: Input, bytes: number): number {
  let value = 0;
  for (let i = 0; i < bytes; i++) value |= input.byte() << (8 * i);
  return value;
}
