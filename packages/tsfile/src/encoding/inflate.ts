import {
  DISTANCE_SYMBOLS,
  DYNAMIC_BLOCK,
  END_OF_BLOCK,
  FEW_ZEROS,
  LENGTH_CODE_ORDER,
  LITERAL_SYMBOLS,
  MAX_CODE_BITS,
  MAX_MATCH,
} from "./deflate.ts";
import { canonicalCodes } from "./huffman.ts";
import type { Source } from "./streams.ts";

/*
 * Decompresses the subset of DEFLATE (RFC 1951) that deflate.ts writes: blocks with their own complete Huffman codes,
 * and no symbol that repeats the previous code length.
 */

/** Limits the time that a crafted stream can spend on building tables. deflate.ts writes blocks of twice this size. */
const MIN_BLOCK_BYTES = 16_384;

/** For each combination of the next `bits` bits: symbol × 16 + the length of its code. */
class CodeTable {
  readonly entries = new Uint16Array(2 ** MAX_CODE_BITS);
  bits = 0;

  /** Returns false if the lengths do not form a complete code. */
  build(lengths: Uint8Array): boolean {
    this.bits = lengths.reduce((longest, length) => Math.max(longest, length));
    const size = 1 << this.bits;
    if (lengths.reduce((sum, length) => sum + (length === 0 ? 0 : size >>> length), 0) !== size) return false;
    const codes = canonicalCodes(lengths);
    for (let symbol = 0; symbol < lengths.length; symbol++) {
      const length = lengths[symbol] as number;
      if (length === 0) continue;
      for (let at = codes[symbol] as number; at < size; at += 1 << length) this.entries[at] = (symbol << 4) | length;
    }
    return true;
  }
}

const literals = new CodeTable();
const distances = new CodeTable();
const lengthCodes = new CodeTable();

/** Reads bits, least significant first. It may look past the window, but `finish` then throws. */
class BitReader {
  readonly #source: Source;
  readonly #bytes: Uint8Array;
  #at: number;
  #pending = 0;
  #pendingBits = 0;

  constructor(source: Source) {
    this.#source = source;
    this.#bytes = source.bytes;
    this.#at = source.at;
  }

  /** Reads at most 15 bits. */
  bits(count: number): number {
    const value = this.#peek(count);
    this.#pending >>>= count;
    this.#pendingBits -= count;
    return value;
  }

  symbol({ entries, bits }: CodeTable): number {
    const entry = entries[this.#peek(bits)] as number;
    this.#pending >>>= entry & 15;
    this.#pendingBits -= entry & 15;
    return entry >>> 4;
  }

  #peek(count: number): number {
    if (this.#pendingBits < count) {
      this.#pending |= ((this.#bytes[this.#at] ?? 0) | ((this.#bytes[this.#at + 1] ?? 0) << 8)) << this.#pendingBits;
      this.#at += 2;
      this.#pendingBits += 16;
    }
    return this.#pending & ((1 << count) - 1);
  }

  /** Moves the source past the bytes that were used. */
  finish(): void {
    this.#source.take(this.#at - (this.#pendingBits >>> 3) - this.#source.at);
  }
}

/** Reads a stream that decompresses to exactly `size` bytes. Throws BLOCK_MALFORMED otherwise. */
export function inflate(source: Source, size: number): Uint8Array {
  const out = new Uint8Array(size);
  const input = new BitReader(source);
  let length = 0;
  for (let isLast = false; !isLast; ) {
    isLast = input.bits(1) === 1;
    if (input.bits(2) !== DYNAMIC_BLOCK || !readCodes(input)) throw source.malformed("invalid Huffman codes");
    const end = readBlock(input, out, length);
    if (end < 0) throw source.malformed(`the compressed data does not fit into ${size} bytes`);
    if (!isLast && end - length < MIN_BLOCK_BYTES) throw source.malformed("a compressed block is too short");
    length = end;
  }
  if (length !== size) throw source.malformed(`the data decompresses to ${length} bytes instead of ${size}`);
  input.finish();
  return out;
}

/** Builds `literals` and `distances`. Returns false if they are invalid. */
function readCodes(input: BitReader): boolean {
  const literalCount = 257 + input.bits(5);
  const distanceCount = 1 + input.bits(5);
  const codeLengths = new Uint8Array(LENGTH_CODE_ORDER.length);
  for (const symbol of LENGTH_CODE_ORDER.slice(0, 4 + input.bits(4))) codeLengths[symbol] = input.bits(3);
  if (literalCount > LITERAL_SYMBOLS || distanceCount > DISTANCE_SYMBOLS || !lengthCodes.build(codeLengths))
    return false;
  const lengths = new Uint8Array(literalCount + distanceCount);
  let at = 0;
  while (at < lengths.length) {
    const symbol = input.symbol(lengthCodes);
    if (symbol <= MAX_CODE_BITS) lengths[at++] = symbol;
    else if (symbol < FEW_ZEROS) return false;
    else at += symbol === FEW_ZEROS ? 3 + input.bits(3) : 11 + input.bits(7);
  }
  if (at > lengths.length) return false;
  return literals.build(lengths.subarray(0, literalCount)) && distances.build(lengths.subarray(literalCount));
}

/** Decompresses a block to `start`. Returns its end, or −1 if it reaches outside of `out`. */
function readBlock(input: BitReader, out: Uint8Array, start: number): number {
  const view = new DataView(out.buffer);
  for (let at = start; ; ) {
    const symbol = input.symbol(literals);
    if (symbol === END_OF_BLOCK) return at;
    if (at === out.length) return -1;
    if (symbol < END_OF_BLOCK) {
      out[at++] = symbol;
      continue;
    }
    const length = symbol === LITERAL_SYMBOLS - 1 ? MAX_MATCH : 3 + readOffset(input, symbol - END_OF_BLOCK - 1, 2);
    let from = at - 1 - readOffset(input, input.symbol(distances), 1);
    const end = at + length;
    if (from < 0 || end > out.length) return -1;
    // Whole words are faster. Later output overwrites the excess.
    if (at - from >= 4 && end + 3 <= out.length)
      for (; at < end; at += 4, from += 4) view.setInt32(at, view.getInt32(from, true), true);
    else while (at < end) out[at++] = out[from++] as number;
    at = end;
  }
}

/** Reads the extra bits of a length or distance, whose symbol holds the `keptBits` bits after the highest one. */
function readOffset(input: BitReader, symbol: number, keptBits: number): number {
  const extra = (symbol >>> keptBits) - 1;
  return extra <= 0 ? symbol : ((symbol - (extra << keptBits)) << extra) | input.bits(extra);
}
