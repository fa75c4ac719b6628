/*
 * The numeric loops of block encoding and decoding, as WebAssembly with SIMD instructions. This is AssemblyScript:
 * TypeScript's syntax with machine types. `npm run generate -- wasm` compiles it.
 *
 * The functions read and write fixed areas of memory. Arithmetic on i32 is modulo 2^32.
 */

const ROWS = 65536;
const FRAME_VALUES = 1024;
/** Vector loads and stores may touch this many bytes after the last value. */
const SLACK = 32;
const FRAME_HEADER_BYTES = 8;
/** A value takes at most 4 bytes, and its patch 6. */
const MAX_FRAME_BYTES = FRAME_HEADER_BYTES + 10 * FRAME_VALUES;
/** A value of this width lies within four bytes, wherever in a byte it begins. */
const MAX_VECTOR_WIDTH = 25;

/** 32-bit integers. */
export const NUMBERS: usize = memory.data(4 * ROWS + SLACK);
export const DOUBLES: usize = memory.data(8 * ROWS + SLACK);
/** 64-bit integers. */
export const LONGS: usize = memory.data(8 * ROWS + SLACK);
/** The frames of a column, or the packed bits of one frame. */
export const PACKED: usize = memory.data((ROWS / FRAME_VALUES) * MAX_FRAME_BYTES + SLACK);
/** Positions of patched values, as u16. */
export const POSITIONS: usize = memory.data(2 * ROWS + SLACK);
/** The number of values that need each bit width. */
export const HISTOGRAM: usize = memory.data(4 * 33);
/** The minimum and maximum of the integers. */
export const RANGE: usize = memory.data(4 * 2);
/** The minimum, maximum and sum of the doubles. */
export const SUMMARY: usize = memory.data(8 * 3);

/** Adding and then subtracting 1.5 × 2^52 rounds a double between −2^51 and 2^51 to the nearest integer. */
const ROUNDER: f64 = 6755399441055744;

/**
 * Writes round(double × power) of each double to NUMBERS. Where number / power does not reproduce the double bit for
 * bit, the position goes to POSITIONS and the previous number is repeated, which packs well. For FLOAT, the quotient is
 * rounded to 32 bits. Returns the number of positions.
 */
export function findDigits(count: i32, power: f64, isFloat: bool): i32 {
  const powers = f64x2.splat(power);
  const rounder = f64x2.splat(ROUNDER);
  const minusZero = i64x2.splat(i64.MIN_VALUE);
  let found = 0;
  let last = 0;
  for (let i = 0; i < count; i += 2) {
    const values = v128.load(DOUBLES + (i << 3));
    const rounded = f64x2.sub(f64x2.add(f64x2.mul(values, powers), rounder), rounder);
    const whole = i32x4.trunc_sat_f64x2_s_zero(rounded);
    const wide = f64x2.convert_low_i32x4_s(whole);
    let back = f64x2.div(wide, powers);
    if (isFloat) back = f64x2.promote_low_f32x4(f32x4.demote_f64x2_zero(back));
    const isSame = v128.and(f64x2.eq(wide, rounded), f64x2.eq(back, values));
    const isExact = v128.and(isSame, i64x2.ne(values, minusZero));
    const at = NUMBERS + (i << 2);
    v128.store64_lane(at, whole, 0);
    if (i64x2.all_true(isExact)) {
      last = i32x4.extract_lane(whole, 1);
      continue;
    }
    if (i64x2.extract_lane(isExact, 0) === 0) {
      store<u16>(POSITIONS + (found++ << 1), i as u16);
      store<i32>(at, last);
    }
    last = load<i32>(at);
    if (i + 1 < count && i64x2.extract_lane(isExact, 1) === 0) {
      store<u16>(POSITIONS + (found++ << 1), (i + 1) as u16);
      store<i32>(at, last, 4);
    }
    last = load<i32>(at, 4);
  }
  return found;
}

/** Replaces the first `count` numbers by the `count` − 1 differences between neighbors. */
export function differentiate(count: i32): void {
  for (let at = NUMBERS, end = NUMBERS + ((count - 1) << 2); at < end; at += 16)
    v128.store(at, i32x4.sub(v128.load(at, 4), v128.load(at)));
}

/** Undoes `differentiate`: replaces each number from `first` to before `end` by the sum of all from `first` to it. */
function integrate(first: i32, end: i32): void {
  const zero = i32x4.splat(0);
  let carry = zero;
  for (let at = NUMBERS + (first << 2), stop = NUMBERS + (end << 2); at < stop; at += 16) {
    let sums = v128.load(at);
    sums = i32x4.add(sums, v128.shuffle<i32>(zero, sums, 3, 4, 5, 6));
    sums = i32x4.add(sums, v128.shuffle<i32>(zero, sums, 2, 3, 4, 5));
    v128.store(at, i32x4.add(sums, carry));
    carry = i32x4.add(carry, v128.shuffle<i32>(sums, sums, 3, 3, 3, 3));
  }
}

/** Writes the first `count` numbers to LONGS, from position `to` on. It may overwrite one more. */
export function widen(to: i32, count: i32): void {
  for (let i = 0; i < count; i += 2) v128.store(LONGS + ((to + i) << 3), v128.load32x2_s(NUMBERS + (i << 2)));
}

/** Like `integrate`, for LONGS. */
export function integrateLongs(first: i32, count: i32): void {
  let sum: i64 = 0;
  for (let at = LONGS + (first << 3), end = LONGS + (count << 3); at < end; at += 8) {
    sum += load<i64>(at);
    store<i64>(at, sum);
  }
}

/** Counts in HISTOGRAM the numbers that need a window of each width around the center. */
export function countWidths(from: i32, count: i32, center: i32): void {
  memory.fill(HISTOGRAM, 0, 4 * 33);
  for (let i = from; i < from + count; i++) {
    const distance = load<i32>(NUMBERS + (i << 2)) - center;
    const width = distance === 0 ? 0 : 33 - clz(distance ^ (distance >> 31));
    const at = HISTOGRAM + (width << 2);
    store<i32>(at, load<i32>(at) + 1);
  }
}

/** Writes the minimum and maximum number to RANGE. */
export function findRange(from: i32, count: i32): void {
  let at = NUMBERS + (from << 2);
  const end = at + (count << 2);
  let min = v128.load32_splat(at);
  let max = min;
  for (; at + 16 <= end; at += 16) {
    const values = v128.load(at);
    min = i32x4.min_s(min, values);
    max = i32x4.max_s(max, values);
  }
  for (; at < end; at += 4) {
    const value = v128.load32_splat(at);
    min = i32x4.min_s(min, value);
    max = i32x4.max_s(max, value);
  }
  // Halves, then quarters: the first lane gets the result of all four.
  min = i32x4.min_s(min, v128.shuffle<i32>(min, min, 2, 3, 0, 1));
  max = i32x4.max_s(max, v128.shuffle<i32>(max, max, 2, 3, 0, 1));
  min = i32x4.min_s(min, v128.shuffle<i32>(min, min, 1, 0, 3, 2));
  max = i32x4.max_s(max, v128.shuffle<i32>(max, max, 1, 0, 3, 2));
  store<i32>(RANGE, i32x4.extract_lane(min, 0));
  store<i32>(RANGE, i32x4.extract_lane(max, 0), 4);
}

/** Writes the low `width` (0 to 32) bits of each number − base to PACKED. */
export function pack(from: i32, count: i32, base: i32, width: i32): void {
  const mask = ((1 as u64) << width) - 1;
  let out = PACKED;
  let word: u64 = 0;
  let bits = 0;
  for (let i = from; i < from + count; i++) {
    const value = (load<i32>(NUMBERS + (i << 2)) - base) as u32;
    word |= ((value as u64) & mask) << bits;
    bits += width;
    if (bits < 32) continue;
    store<u32>(out, word as u32);
    out += 4;
    word >>= 32;
    bits -= 32;
  }
  store<u32>(out, word as u32);
}

/**
 * Decodes the frames in PACKED (see src/encoding/frames.ts), whose headers must be valid. They hold the numbers from
 * `order` to before `count`, as differences of that order; the numbers before them must be in NUMBERS. Only the numbers
 * before `end` are decoded, and later ones may be overwritten. Returns false if a patch lies outside its frame.
 */
export function decodeFrames(order: i32, count: i32, end: i32): bool {
  let at = PACKED;
  for (let from = order; from < end; from += FRAME_VALUES) {
    const size = min(FRAME_VALUES, count - from);
    const width = load<u8>(at) as i32;
    const patchBytes = load<u8>(at, 1) as i32;
    const patches = load<u16>(at, 2) as i32;
    const base = load<i32>(at, 4);
    const out = NUMBERS + (from << 2);
    at += FRAME_HEADER_BYTES;
    if (width <= MAX_VECTOR_WIDTH) unpackVectors(at, out, min(size, end - from), base, width);
    else unpackScalars(at, out, min(size, end - from), base, width);
    at += (size * width + 7) >> 3;
    if (!addPatches(at, out, size, patches, patchBytes, width)) return false;
    at += patches * (2 + patchBytes);
  }
  if (order === 2) integrate(1, end);
  if (order >= 1) integrate(0, end);
  return true;
}

/** For each lane, the indexes of the four bytes that begin with the byte of its bit. */
function bytesAt(bits: v128): v128 {
  return i32x4.add(i32x4.mul(i32x4.shr_u(bits, 3), i32x4.splat(0x01010101)), i32x4.splat(0x03020100));
}

/** For each lane, the factor that moves its bit to bit 7. WebAssembly cannot shift lanes by different distances. */
function factorsOf(bits: v128): v128 {
  const indexes = v128.or(v128.and(bits, i32x4.splat(7)), i32x4.splat(0x0f0f0f00));
  return i8x16.swizzle(i32x4(0x10204080, 0x01020408, 0, 0), indexes);
}

/** Undoes `pack` for eight values at a time. They take `width` bytes, so all groups have the same layout. */
function unpackVectors(bits: usize, out: usize, count: i32, base: i32, width: i32): void {
  const lowBits = i32x4.mul(i32x4(0, 1, 2, 3), i32x4.splat(width));
  const highBits = i32x4.add(lowBits, i32x4.splat((4 * width) & 7));
  const highStart = (4 * width) >> 3;
  const lowBytes = bytesAt(lowBits);
  const highBytes = bytesAt(highBits);
  const lowFactors = factorsOf(lowBits);
  const highFactors = factorsOf(highBits);
  const mask = i32x4.splat((1 << width) - 1);
  const bases = i32x4.splat(base);
  for (let from = bits, to = out, stop = out + (count << 2); to < stop; from += width, to += 32) {
    const low = i32x4.mul(i8x16.swizzle(v128.load(from), lowBytes), lowFactors);
    const high = i32x4.mul(i8x16.swizzle(v128.load(from + highStart), highBytes), highFactors);
    v128.store(to, i32x4.add(v128.and(i32x4.shr_u(low, 7), mask), bases));
    v128.store(to, i32x4.add(v128.and(i32x4.shr_u(high, 7), mask), bases), 16);
  }
}

/** Undoes `pack` for any width. */
function unpackScalars(bits: usize, out: usize, count: i32, base: i32, width: i32): void {
  const mask = ((1 as u64) << width) - 1;
  for (let i = 0, bit = 0; i < count; i++, bit += width) {
    const value = (load<u64>(bits + (bit >> 3)) >> (bit & 7)) & mask;
    store<i32>(out + (i << 2), (value as i32) + base);
  }
}

/** Adds the patches at `at` to the frame of `size` numbers at `out`. Returns false if one lies outside it. */
function addPatches(at: usize, out: usize, size: i32, patches: i32, patchBytes: i32, width: i32): bool {
  const unusedBits = 32 - 8 * patchBytes;
  for (let p = 0, patch = at + 2 * patches; p < patches; p++, patch += patchBytes) {
    const i = load<u16>(at + 2 * p) as i32;
    if (i >= size) return false;
    const value = (load<i32>(patch) << unusedBits) >> unusedBits;
    store<i32>(out + (i << 2), load<i32>(out + (i << 2)) + (value << width));
  }
  return true;
}

/**
 * Writes to POSITIONS the positions, relative to `from`, of the numbers that do not fit in `width` bits above `base`.
 */
export function findOutliers(from: i32, count: i32, base: i32, width: i32): void {
  // This loop has no branch, because a branch would often be mispredicted.
  let found = 0;
  for (let i = 0; i < count; i++) {
    store<u16>(POSITIONS + (found << 1), i as u16);
    found += i32((load<i32>(NUMBERS + ((from + i) << 2)) - base) >> width !== 0);
  }
}

/** Writes number / power of each number to DOUBLES. */
export function divide(count: i32, power: f64): void {
  const powers = f64x2.splat(power);
  for (let i = 0; i < count; i += 2) {
    const numbers = f64x2.convert_low_i32x4_s(v128.load64_zero(NUMBERS + (i << 2)));
    v128.store(DOUBLES + (i << 3), power === 1 ? numbers : f64x2.div(numbers, powers));
  }
}

/** Accumulates the doubles into SUMMARY, summing in order. NaN counts only for the sum. */
export function summarize(count: i32): void {
  let min = v128.load64_splat(SUMMARY);
  let max = v128.load64_splat(SUMMARY, 8);
  let sum = load<f64>(SUMMARY, 16);
  const even = count & ~1;
  for (let i = 0; i < even; i += 2) {
    const values = v128.load(DOUBLES + (i << 3));
    sum += f64x2.extract_lane(values, 0);
    sum += f64x2.extract_lane(values, 1);
    min = f64x2.pmin(min, values);
    max = f64x2.pmax(max, values);
  }
  if (even < count) {
    const value = load<f64>(DOUBLES + (even << 3));
    sum += value;
    min = f64x2.pmin(min, f64x2.splat(value));
    max = f64x2.pmax(max, f64x2.splat(value));
  }
  const minHigh = f64x2.extract_lane(min, 1);
  const maxHigh = f64x2.extract_lane(max, 1);
  const minLow = f64x2.extract_lane(min, 0);
  const maxLow = f64x2.extract_lane(max, 0);
  store<f64>(SUMMARY, Math.min(minHigh, minLow));
  store<f64>(SUMMARY, Math.max(maxHigh, maxLow), 8);
  store<f64>(SUMMARY, sum, 16);
}
