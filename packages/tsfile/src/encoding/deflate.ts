import { type HuffmanCode, huffmanCode } from "./huffman.ts";
import type { Sink } from "./streams.ts";

/*
 * A DEFLATE compressor (RFC 1951). Replicas must write identical bytes, and zlib's output depends on its version and on
 * the CPU. For the same reason, the output of this file must never change within an encoder version.
 */

const WINDOW_BYTES = 32_768;
const MIN_MATCH = 4;
export const MAX_MATCH = 258;
/** A match of this length ends the search. */
const GOOD_MATCH = 64;
/** The number of earlier positions with the same hash that are compared. It bounds the time per byte. */
const MAX_CANDIDATES = 8;
const HASH_BITS = 15;
const BLOCK_TOKENS = 32_768;

export const END_OF_BLOCK = 256;
export const LITERAL_SYMBOLS = 286;
export const DISTANCE_SYMBOLS = 30;
export const MAX_CODE_BITS = 15;
const MAX_LENGTH_CODE_BITS = 7;
export const DYNAMIC_BLOCK = 2;
/** The symbols for 3 to 10 and for 11 to 138 unused codes. */
export const FEW_ZEROS = 17;
const MANY_ZEROS = 18;
export const LENGTH_CODE_ORDER = [16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15] as const;

/** The latest position with each hash, and for each position in the window the one before it. −1 is none. */
const latest = new Int32Array(2 ** HASH_BITS);
const earlier = new Int32Array(WINDOW_BYTES);
/** A literal byte, or a match as distance × 2^9 + length. */
const tokens = new Int32Array(BLOCK_TOKENS);
const LENGTH_BITS = 9;
const LENGTH_MASK = 2 ** LENGTH_BITS - 1;

/** Appends the bytes as a raw DEFLATE stream. */
export function deflate(sink: Sink, bytes: Uint8Array): void {
  const out = new BitWriter(sink);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const lastHashed = bytes.length - MIN_MATCH;
  latest.fill(-1);
  let count = 0;
  for (let at = 0; at < bytes.length; ) {
    if (count === BLOCK_TOKENS) {
      writeBlock(out, count, false);
      count = 0;
    }
    const match = at <= lastHashed ? longestMatch(bytes, at, latest[hashAt(view, at)] as number) : 0;
    tokens[count++] = match === 0 ? (bytes[at] as number) : match;
    const end = at + (match === 0 ? 1 : match & LENGTH_MASK);
    for (; at < end && at <= lastHashed; at++) {
      const hash = hashAt(view, at);
      earlier[at & (WINDOW_BYTES - 1)] = latest[hash] as number;
      latest[hash] = at;
    }
    at = end;
  }
  writeBlock(out, count, true);
  out.finish();
}

function hashAt(view: DataView, at: number): number {
  return Math.imul(view.getInt32(at, true), 0x9e3779b1) >>> (32 - HASH_BITS);
}

/** Returns the token of the longest match for the bytes at `at`, or 0. `first` is the nearest candidate. */
function longestMatch(bytes: Uint8Array, at: number, first: number): number {
  const limit = Math.min(MAX_MATCH, bytes.length - at);
  const oldest = Math.max(0, at - WINDOW_BYTES);
  let best = MIN_MATCH - 1;
  let token = 0;
  for (let from = first, tries = 0; from >= oldest && tries < MAX_CANDIDATES; tries++) {
    if (bytes[from + best] === bytes[at + best]) {
      let length = 0;
      while (length < limit && bytes[from + length] === bytes[at + length]) length++;
      if (length > best) {
        best = length;
        token = ((at - from) << LENGTH_BITS) | length;
        if (length >= GOOD_MATCH || length === limit) break;
      }
    }
    from = earlier[from & (WINDOW_BYTES - 1)] as number;
  }
  return token;
}

/*
 * Lengths and distances are written as a symbol and extra bits. The symbol holds the position of the highest bit and
 * the bits after it: two for a length, one for a distance.
 */

function extraBitsOf(offset: number, keptBits: number): number {
  return Math.max(0, 31 - Math.clz32(offset) - keptBits);
}

function lengthSymbol(length: number): number {
  if (length === MAX_MATCH) return LITERAL_SYMBOLS - 1;
  const extra = extraBitsOf(length - 3, 2);
  return END_OF_BLOCK + 1 + 4 * extra + ((length - 3) >>> extra);
}

function distanceSymbol(distance: number): number {
  const extra = extraBitsOf(distance - 1, 1);
  return 2 * extra + ((distance - 1) >>> extra);
}

function increment(counts: Int32Array, symbol: number): void {
  counts[symbol] = (counts[symbol] as number) + 1;
}

/** Writes the first `count` tokens as a block with its own Huffman codes. */
function writeBlock(out: BitWriter, count: number, isLast: boolean): void {
  const literalCounts = new Int32Array(LITERAL_SYMBOLS);
  const distanceCounts = new Int32Array(DISTANCE_SYMBOLS);
  for (let t = 0; t < count; t++) {
    const token = tokens[t] as number;
    const distance = token >>> LENGTH_BITS;
    increment(literalCounts, distance === 0 ? token : lengthSymbol(token & LENGTH_MASK));
    if (distance !== 0) increment(distanceCounts, distanceSymbol(distance));
  }
  increment(literalCounts, END_OF_BLOCK);
  const literals = huffmanCode(literalCounts, MAX_CODE_BITS);
  const distances = huffmanCode(distanceCounts, MAX_CODE_BITS);
  out.bits(isLast ? 1 : 0, 1);
  out.bits(DYNAMIC_BLOCK, 2);
  writeCodeLengths(out, [...literals.lengths, ...distances.lengths]);
  for (let t = 0; t < count; t++) {
    const token = tokens[t] as number;
    const distance = token >>> LENGTH_BITS;
    if (distance === 0) {
      out.symbol(literals, token);
      continue;
    }
    const length = token & LENGTH_MASK;
    out.symbol(literals, lengthSymbol(length));
    if (length < MAX_MATCH) out.bits(length - 3, extraBitsOf(length - 3, 2));
    out.symbol(distances, distanceSymbol(distance));
    out.bits(distance - 1, extraBitsOf(distance - 1, 1));
  }
  out.symbol(literals, END_OF_BLOCK);
}

/** Writes the code lengths of all literal and distance symbols, in a Huffman code of their own (section 3.2.7). */
function writeCodeLengths(out: BitWriter, lengths: readonly number[]): void {
  const items: (readonly [symbol: number, extra: number, extraBits: number])[] = [];
  for (let at = 0; at < lengths.length; ) {
    let zeros = 0;
    while (zeros < 138 && lengths[at + zeros] === 0) zeros++;
    if (zeros >= 11) items.push([MANY_ZEROS, zeros - 11, 7]);
    else if (zeros >= 3) items.push([FEW_ZEROS, zeros - 3, 3]);
    else items.push([lengths[at] as number, 0, 0]);
    at += zeros >= 3 ? zeros : 1;
  }
  const counts = new Int32Array(LENGTH_CODE_ORDER.length);
  for (const [symbol] of items) increment(counts, symbol);
  const code = huffmanCode(counts, MAX_LENGTH_CODE_BITS);
  out.bits(LITERAL_SYMBOLS - 257, 5);
  out.bits(DISTANCE_SYMBOLS - 1, 5);
  out.bits(LENGTH_CODE_ORDER.length - 4, 4);
  for (const symbol of LENGTH_CODE_ORDER) out.bits(code.lengths[symbol] as number, 3);
  for (const [symbol, extra, extraBits] of items) {
    out.symbol(code, symbol);
    out.bits(extra, extraBits);
  }
}

/** Writes bits, least significant first. */
class BitWriter {
  readonly #sink: Sink;
  #pending = 0;
  #pendingBits = 0;

  constructor(sink: Sink) {
    this.#sink = sink;
  }

  /** Writes the low `count` bits of `value`, at most 15. */
  bits(value: number, count: number): void {
    this.#pending |= (value & ((1 << count) - 1)) << this.#pendingBits;
    this.#pendingBits += count;
    if (this.#pendingBits < 16) return;
    this.#sink.u16(this.#pending & 0xffff);
    this.#pending >>>= 16;
    this.#pendingBits -= 16;
  }

  symbol({ codes, lengths }: HuffmanCode, symbol: number): void {
    this.bits(codes[symbol] as number, lengths[symbol] as number);
  }

  /** Fills the last byte with zeros. */
  finish(): void {
    if (this.#pendingBits > 8) this.#sink.u16(this.#pending);
    else if (this.#pendingBits > 0) this.#sink.u8(this.#pending);
  }
}
