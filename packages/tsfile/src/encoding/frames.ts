import { histogram, longs, loops, numbers, packed, positions, range } from "../loops.ts";
import { FRAME_HEADER_BYTES, FRAME_VALUES } from "../plain-loops.ts";
import type { Sink, Source } from "./streams.ts";

/*
 * Packed bits: the values follow each other without gaps, least significant bit first. Zeros fill up the last byte.
 */

function packedBytes(count: number, width: number): number {
  return Math.ceil((count * width) / 8);
}

/** Writes the low `width` (0 to 32) bits of `numbers[from + i] - base` for `count` numbers. */
function packBits(sink: Sink, from: number, count: number, base: number, width: number): void {
  if (width === 0) return;
  loops.pack(from, count, base, width);
  sink.raw(packed.subarray(0, packedBytes(count, width)));
}

/** Reads what packBits wrote into the first `count` numbers, as a frame without base and patches. */
function unpackBits(source: Source, count: number, width: number): void {
  packed.fill(0, 0, FRAME_HEADER_BYTES);
  packed[0] = width;
  packed.set(source.raw(packedBytes(count, width)), FRAME_HEADER_BYTES);
  loops.decodeFrames(0, count, count);
}

/*
 * A frame holds up to 1024 integers, with its own base and bit width. Outliers are stored as patches. Layout:
 *   u8 width w, u8 bytes per patch (0, 1, 2 or 4), u16 number of patches, i32 base
 *   the low w bits of (value − base), for each value
 *   u16 position of each patched value, then each patch (signed): value = base + low bits + patch × 2^w
 * All arithmetic is modulo 2^32, so all 32-bit values round-trip exactly.
 */

const POSITION_BITS = 16;
const SAMPLES = 31;

/** Sampled values in ascending order, and the row of each. */
const sample = new Float64Array(SAMPLES);
const sampleRows = new Int32Array(SAMPLES);

interface Packing {
  readonly base: number;
  readonly width: number;
  readonly patches: number;
  readonly patchBytes: number;
}

/** Writes the frame `numbers[from, from + count)`. `count` is at most FRAME_VALUES. */
export function writeFrame(sink: Sink, from: number, count: number): void {
  const packing = choosePacking(from, count);
  const { base, width, patches, patchBytes } = packing;
  const at = sink.reserve(FRAME_HEADER_BYTES);
  sink.view.setUint8(at, width);
  sink.view.setUint8(at + 1, patchBytes);
  sink.view.setUint16(at + 2, patches, true);
  sink.view.setInt32(at + 4, base, true);
  packBits(sink, from, count, base, width);
  if (patches > 0) writePatches(sink, from, count, packing);
}

/**
 * Chooses the smaller of two forms: a width that fits all values, or a smaller width around the median, with patches
 * for the outliers.
 */
function choosePacking(from: number, count: number): Packing {
  loops.findRange(from, count);
  const min = range[0] as number;
  const fullWidth = 32 - Math.clz32((range[1] as number) - min);
  let best: Packing = { base: min, width: fullWidth, patches: 0, patchBytes: 0 };
  if (fullWidth === 0) return best;
  let bestBits = count * fullWidth;
  const center = numbers[medianRow(from, count)] as number;
  const widest = countWidths(from, count, center);
  let patches = 0;
  for (let width = widest - 1; width >= 0; width--) {
    patches += histogram[width + 1] as number;
    const patchBytes = patchBytesFor(widest - width);
    const bits = count * width + patches * (POSITION_BITS + 8 * patchBytes);
    if (bits >= bestBits) continue;
    bestBits = bits;
    best = { base: windowBase(center, width), width, patches, patchBytes };
  }
  return best;
}

/**
 * Base of the window of a width around the center: [center − 2^(width−1), center + 2^(width−1)). Width 0 covers only
 * the center.
 */
function windowBase(center: number, width: number): number {
  return width === 0 ? center : (center - (1 << (width - 1))) | 0;
}

/** Bytes of a patch when the widest value needs `excess` bits more than the frame's width. */
function patchBytesFor(excess: number): number {
  return excess <= 7 ? 1 : excess <= 15 ? 2 : 4;
}

/** The row of the median of a sample. */
function medianRow(from: number, count: number): number {
  const size = Math.min(SAMPLES, count);
  for (let s = 0; s < size; s++) {
    const row = from + Math.floor((s * count) / size);
    addSample(s, row, numbers[row] as number);
  }
  return sampleRows[size >>> 1] as number;
}

/** Adds a value to a sample of `size` values. */
function addSample(size: number, row: number, value: number): void {
  let at = size;
  while (at > 0 && (sample[at - 1] as number) > value) {
    sample[at] = sample[at - 1] as number;
    sampleRows[at] = sampleRows[at - 1] as number;
    at--;
  }
  sample[at] = value;
  sampleRows[at] = row;
}

/**
 * Counts in `histogram[w]` the numbers that need a window of width w around the center. Returns the greatest such w.
 */
function countWidths(from: number, count: number, center: number): number {
  loops.countWidths(from, count, center);
  let widest = 32;
  while (widest > 0 && histogram[widest] === 0) widest--;
  return widest;
}

function writePatches(sink: Sink, from: number, count: number, packing: Packing): void {
  const { base, width, patches, patchBytes } = packing;
  loops.findOutliers(from, count, base, width);
  let position = sink.reserve(patches * (2 + patchBytes));
  let patch = position + 2 * patches;
  const { view } = sink;
  for (let p = 0; p < patches; p++, position += 2, patch += patchBytes) {
    const i = positions[p] as number;
    const value = (((numbers[from + i] as number) - base) | 0) >> width;
    view.setUint16(position, i, true);
    if (patchBytes === 1) view.setInt8(patch, value);
    else if (patchBytes === 2) view.setInt16(patch, value, true);
    else view.setInt32(patch, value, true);
  }
}

/**
 * Reads the frames of `numbers[order, count)`, which hold differences of that order, and sums them up. The numbers before
 * them must be in place. It stops at the number before `end`.
 */
export function readFrames(source: Source, order: number, count: number, end: number): void {
  const start = source.at;
  for (let from = order; from < end; from += FRAME_VALUES) skipFrame(source, Math.min(FRAME_VALUES, count - from));
  packed.set(source.bytes.subarray(start, source.at));
  if (loops.decodeFrames(order, count, end) === 0) throw source.malformed("a patch lies outside its frame");
}

/** True if `readFrames` can read these frames of 64-bit integers. It does not advance the source. */
export function areNarrowFrames(source: Source, order: number, count: number, end: number): boolean {
  const start = source.at;
  let from = order;
  for (; from < end && !isWideFrame(source); from += FRAME_VALUES)
    skipFrame(source, Math.min(FRAME_VALUES, count - from));
  source.at = start;
  return from >= end;
}

/** Validates the header of a frame of `count` values, and moves behind the frame. */
function skipFrame(source: Source, count: number): void {
  const { view } = source;
  const at = source.take(FRAME_HEADER_BYTES);
  const width = view.getUint8(at);
  const patchBytes = view.getUint8(at + 1);
  const patches = view.getUint16(at + 2, true);
  if (width > 32) throw source.malformed(`invalid width of ${width} bits`);
  if (patches > 0 && ((patchBytes !== 1 && patchBytes !== 2 && patchBytes !== 4) || width === 32))
    throw source.malformed(`invalid patches of ${patchBytes} bytes for a width of ${width} bits`);
  if (patches > count) throw source.malformed(`${patches} patches in a frame of only ${count} values`);
  source.take(packedBytes(count, width) + patches * (2 + patchBytes));
}

/*
 * Frames of 64-bit integers, which are pairs of 32-bit words, low word first. When all values of a frame fit in 32
 * bits, the frame has the 32-bit layout above. Otherwise:
 *   u8 width w, u8 8, u16 number of patches, i64 base
 *   the low min(w, 32) bits of each (value − base), then the w − 32 bits above them
 *   u16 position of each patched value, then (value − base) of each as i64
 * All arithmetic is modulo 2^64.
 */

const WIDE_FORM = 8;
const WIDE_HEADER_BYTES = 12;
const PATCH_BYTES = 10;
const TWO_32 = 4294967296;

const lows = new Int32Array(FRAME_VALUES);
const highs = new Int32Array(FRAME_VALUES);
const widths = new Uint8Array(FRAME_VALUES);
const wideHistogram = new Int32Array(65);

/** Writes the frame of `count` pairs that begins with pair `from`. `count` is at most FRAME_VALUES. */
export function writeWideFrame(sink: Sink, pairs: Int32Array, from: number, count: number): void {
  let isNarrow = true;
  for (let i = 0; i < count; i++) {
    const low = pairs[2 * (from + i)] as number;
    numbers[i] = low;
    if (low >> 31 !== pairs[2 * (from + i) + 1]) isNarrow = false;
  }
  if (isNarrow) {
    writeFrame(sink, 0, count);
    return;
  }
  const center = wideMedianRow(pairs, from, count);
  const centerLow = pairs[2 * center] as number;
  const centerHigh = pairs[2 * center + 1] as number;
  const width = chooseWidth(pairs, from, count, centerLow, centerHigh);
  // base = center − 2^(width−1)
  const below = width === 0 ? 0 : 2 ** (width - 1);
  const base = minus(centerLow, centerHigh, below | 0, Math.floor(below / TWO_32) | 0);
  writeOffsets(sink, pairs, from, count, width, base.low, base.high);
}

function minus(low: number, high: number, byLow: number, byHigh: number): { low: number; high: number } {
  return { low: (low - byLow) | 0, high: (high - byHigh - (low >>> 0 < byLow >>> 0 ? 1 : 0)) | 0 };
}

/** Like medianRow, for pairs. They are compared as doubles, which is close enough. */
function wideMedianRow(pairs: Int32Array, from: number, count: number): number {
  const size = Math.min(SAMPLES, count);
  for (let s = 0; s < size; s++) {
    const row = from + Math.floor((s * count) / size);
    addSample(s, row, (pairs[2 * row + 1] as number) * TWO_32 + ((pairs[2 * row] as number) >>> 0));
  }
  return sampleRows[size >>> 1] as number;
}

/** Stores in `widths` the width that each value needs around the center. Returns the width that minimizes the frame. */
function chooseWidth(pairs: Int32Array, from: number, count: number, centerLow: number, centerHigh: number): number {
  wideHistogram.fill(0);
  for (let i = 0; i < count; i++) {
    const valueLow = pairs[2 * (from + i)] as number;
    const borrow = valueLow >>> 0 < centerLow >>> 0 ? 1 : 0;
    const low = (valueLow - centerLow) | 0;
    const high = ((pairs[2 * (from + i) + 1] as number) - centerHigh - borrow) | 0;
    const sign = high >> 31;
    let width = 0;
    if ((high ^ sign) !== 0) width = 65 - Math.clz32(high ^ sign);
    else if (low !== 0 || high !== 0) width = 33 - Math.clz32(low ^ sign);
    widths[i] = width;
    wideHistogram[width] = (wideHistogram[width] as number) + 1;
  }
  let best = 64;
  let bestBits = count * 64;
  let patches = 0;
  for (let width = 63; width >= 0; width--) {
    patches += wideHistogram[width + 1] as number;
    const bits = count * width + patches * PATCH_BYTES * 8;
    if (bits > bestBits) continue;
    bestBits = bits;
    best = width;
  }
  return best;
}

function writeOffsets(
  sink: Sink,
  pairs: Int32Array,
  from: number,
  count: number,
  width: number,
  baseLow: number,
  baseHigh: number,
): void {
  let patches = 0;
  for (let i = 0; i < count; i++) {
    const low = pairs[2 * (from + i)] as number;
    const borrow = low >>> 0 < baseLow >>> 0 ? 1 : 0;
    lows[i] = low - baseLow;
    highs[i] = (pairs[2 * (from + i) + 1] as number) - baseHigh - borrow;
    if ((widths[i] as number) > width) patches++;
  }
  const header = sink.reserve(WIDE_HEADER_BYTES);
  sink.view.setUint8(header, width);
  sink.view.setUint8(header + 1, WIDE_FORM);
  sink.view.setUint16(header + 2, patches, true);
  sink.view.setInt32(header + 4, baseLow, true);
  sink.view.setInt32(header + 8, baseHigh, true);
  numbers.set(lows);
  packBits(sink, 0, count, 0, Math.min(width, 32));
  numbers.set(highs);
  packBits(sink, 0, count, 0, Math.max(width - 32, 0));
  let position = sink.reserve(patches * PATCH_BYTES);
  let patch = position + 2 * patches;
  for (let i = 0; i < count; i++) {
    if ((widths[i] as number) <= width) continue;
    sink.view.setUint16(position, i, true);
    sink.view.setInt32(patch, lows[i] as number, true);
    sink.view.setInt32(patch + 4, highs[i] as number, true);
    position += 2;
    patch += 8;
  }
}

function isWideFrame(source: Source): boolean {
  if (source.end - source.at < 2) throw source.malformed("a frame is missing");
  return source.view.getUint8(source.at + 1) === WIDE_FORM;
}

/** Reads what writeWideFrame wrote into `count` pairs of `longs`, beginning with pair `from`. */
export function readWideFrame(source: Source, from: number, count: number): void {
  if (!isWideFrame(source)) {
    readFrames(source, 0, count, count);
    loops.widen(from, count);
    return;
  }
  const width = source.u8();
  source.u8();
  const patches = source.u16();
  const baseLow = source.i32();
  const baseHigh = source.i32();
  if (width > 64) throw source.malformed(`invalid width of ${width} bits`);
  unpackBits(source, count, Math.min(width, 32));
  lows.set(numbers.subarray(0, count));
  unpackBits(source, count, Math.max(width - 32, 0));
  highs.set(numbers.subarray(0, count));
  readPatches(source, patches, count);
  for (let i = 0; i < count; i++) {
    const low = ((lows[i] as number) + baseLow) | 0;
    longs[2 * (from + i)] = low;
    const carry = low >>> 0 < baseLow >>> 0 ? 1 : 0;
    longs[2 * (from + i) + 1] = (highs[i] as number) + baseHigh + carry;
  }
}

function readPatches(source: Source, patches: number, count: number): void {
  let position = source.take(patches * PATCH_BYTES);
  let patch = position + 2 * patches;
  for (let p = 0; p < patches; p++, position += 2, patch += 8) {
    const i = source.view.getUint16(position, true);
    if (i >= count) throw source.malformed(`patch for value ${i} in a frame of only ${count} values`);
    lows[i] = source.view.getInt32(patch, true);
    highs[i] = source.view.getInt32(patch + 4, true);
  }
}
