import { wordsOf } from "../columns.ts";
import { doubles, loops, numbers, positions } from "../loops.ts";
import { MAX_BLOCK_ROWS } from "../types.ts";
import {
  decodeInt32s,
  decodeInt64s,
  doublesToPairs,
  encodeInt32s,
  encodeInt64s,
  type Order,
  pairsToDoubles,
} from "./integers.ts";
import { applyPatches, skipPatches, writePatches } from "./patches.ts";
import type { Sink, Source } from "./streams.ts";

/*
 * A decimal is an integer (its digits) divided by a power of ten: 12.34 = 1234 / 10^2. Division of two exact doubles is
 * correctly rounded, so every double that was parsed from a decimal text of up to 15 digits round-trips exactly.
 */

/** Powers up to 10^22 are exact doubles. */
export const POWERS: readonly number[] = Array.from({ length: 23 }, (_, e) => Number(`1e${e}`));
/** Adding and then subtracting 1.5 × 2^52 rounds a double between −2^51 and 2^51 to the nearest integer. */
const ROUNDER = 6755399441055744;
const MAX_DIGITS = 2 ** 51;

const EXPONENT_SAMPLES = 32;
/** The search ends after this many samples if at most one of them is a decimal. */
const FIRST_SAMPLES = 8;
/** The binary logarithm of 10. `Math.log2` may round differently on another processor. */
const BITS_PER_DIGIT = 3.321928094887362;
const PATCH_BITS = 80;

const counts = new Int32Array(POWERS.length);

/** True if nearly all sampled values are decimals with a common exponent. */
export function areDecimals(values: Float64Array | Float32Array): boolean {
  const form = chooseExponent(values, values instanceof Float32Array);
  if (form === undefined) return false;
  const size = Math.min(EXPONENT_SAMPLES, values.length);
  let decimals = 0;
  for (let e = 0; e <= form.exponent; e++) decimals += counts[e] as number;
  return 8 * (size - decimals) <= size;
}

/** The power of ten for a column, and whether the digits need more than 32 bits. */
interface DecimalForm {
  readonly exponent: number;
  readonly isWide: boolean;
}

/** Chooses the form from a sample of the values. Returns undefined if too few of them are decimals. */
function chooseExponent(values: Float64Array | Float32Array, isFloat: boolean): DecimalForm | undefined {
  const size = Math.min(EXPONENT_SAMPLES, values.length);
  counts.fill(0);
  let misses = 0;
  let largest = 0;
  for (let s = 0; s < size; s++) {
    const value = values[Math.floor((s * values.length) / size)] as number;
    const exponent = exponentOf(value, isFloat);
    if (exponent < 0) misses++;
    else {
      counts[exponent] = (counts[exponent] as number) + 1;
      largest = Math.max(largest, Math.abs(value));
    }
    if (s + 1 === FIRST_SAMPLES && misses >= FIRST_SAMPLES - 1) return undefined;
  }
  if (2 * misses > size) return undefined;
  const exponent = cheapestExponent(size);
  return { exponent, isWide: !isFloat && largest * (POWERS[exponent] as number) >= 2 ** 31 };
}

/** The smallest exponent that reproduces the value, or −1 when there is none. */
function exponentOf(value: number, isFloat: boolean): number {
  if (Object.is(value, -0)) return -1;
  for (let e = 0; e < POWERS.length; e++) {
    const power = POWERS[e] as number;
    const scaled = value * power;
    if (!(Math.abs(scaled) < MAX_DIGITS)) return -1;
    const digits = scaled + ROUNDER - ROUNDER;
    const back = digits / power;
    if ((isFloat ? Math.fround(back) : back) === value) return e;
  }
  return -1;
}

/** A higher exponent costs bits in every value. A lower one turns values with more decimal places into patches. */
function cheapestExponent(size: number): number {
  let best = 0;
  let bestBits = Infinity;
  let hits = 0;
  for (let e = 0; e < POWERS.length; e++) {
    hits += counts[e] as number;
    const bits = hits * e * BITS_PER_DIGIT + (size - hits) * PATCH_BITS;
    if (bits >= bestBits) continue;
    bestBits = bits;
    best = e;
  }
  return best;
}

/*
 * Layout of decimal numbers:
 *   u8 exponent e, u8 1 if the digits have 64 bits (else 0), patches
 *   the digits of all values, as integers: value = digits / 10^e, rounded to float32 for FLOAT
 * Patches hold the values that the division does not reproduce bit for bit: NaN, infinities, −0, and numbers that are
 * not short decimals.
 */

const wideDigits = new Float64Array(MAX_BLOCK_ROWS);
const pairs = new Int32Array(2 * MAX_BLOCK_ROWS);

/** Writes the values as decimals. Returns false, and writes nothing, when too few of them are decimals. */
export function encodeDecimals(sink: Sink, values: Float64Array | Float32Array): boolean {
  const isFloat = values instanceof Float32Array;
  const form = chooseExponent(values, isFloat);
  if (form === undefined) return false;
  const power = POWERS[form.exponent] as number;
  toDoubles(values);
  const patches = form.isWide ? findWideDigits(values.length, power) : loops.findDigits(values.length, power, isFloat);
  if (4 * patches > values.length * 3) return false;
  sink.u8(form.exponent);
  sink.u8(form.isWide ? 1 : 0);
  writePatches(sink, values, patches);
  if (form.isWide) {
    doublesToPairs(wideDigits, pairs, values.length);
    encodeInt64s(sink, pairs, values.length);
  } else {
    encodeInt32s(sink, numbers, values.length);
  }
  return true;
}

/** Up to this many values, copying one by one is faster than calling `set`. */
const FEW = 8;

/** Copies the values to `doubles`. That is exact for FLOAT, too. */
function toDoubles(values: Float64Array | Float32Array): void {
  if (values.length > FEW) doubles.set(values);
  else for (let i = 0; i < values.length; i++) doubles[i] = values[i] as number;
}

/**
 * Fills `wideDigits` with digits of up to 51 bits, and `positions` with those of the patches. Returns the number of
 * patches. A patched value repeats the digits of the value before it, which pack well.
 */
function findWideDigits(count: number, power: number): number {
  let patches = 0;
  let last = 0;
  for (let i = 0; i < count; i++) {
    const value = doubles[i] as number;
    const scaled = value * power;
    const rounded = scaled + ROUNDER - ROUNDER;
    // 1 / value distinguishes −0 from 0.
    const isExact = Math.abs(scaled) < MAX_DIGITS && rounded / power === value && (rounded !== 0 || 1 / value > 0);
    if (isExact) last = rounded;
    else positions[patches++] = i;
    wideDigits[i] = last;
  }
  return patches;
}

/** The value of the last digit of the decimals that encodeDecimals wrote at `start`. */
export function decimalUnitAt(sink: Sink, start: number): number {
  return 1 / (POWERS[sink.bytes[start] as number] as number);
}

/** Reads what encodeDecimals wrote into the first `count` values. */
export function decodeDecimals(source: Source, out: Float64Array | Float32Array, count: number): void {
  const exponent = source.u8();
  const wide = source.u8();
  const power = POWERS[exponent];
  if (power === undefined || wide > 1) throw source.malformed(`invalid exponent ${exponent} or width ${wide}`);
  const patches = skipPatches(source, out);
  if (wide === 1) {
    decodeInt64s(source, pairs, count);
    pairsToDoubles(pairs, wideDigits, count);
    for (let i = 0; i < count; i++) out[i] = (wideDigits[i] as number) / power;
  } else {
    decodeInt32s(source, numbers, count);
    loops.divide(count, power);
    out.set(doubles.subarray(0, count)); // rounds FLOAT values
  }
  applyPatches(source, patches, out, count);
}

/*
 * FLOAT and DOUBLE values that are not short decimals have their bit patterns packed as integers. This works because
 * similar numbers have similar bit patterns.
 */

/** With fewer values, a frame is not worth its overhead. */
const LEAST_VALUES = 16;
const SAMPLES = 32;
const POSITION_BITS = 16;
const TWO_32 = 4294967296;

/** One histogram per order: how many samples need how many bits. */
const histograms = [new Int32Array(65), new Int32Array(65), new Int32Array(65)] as const;

/** Writes the values. Returns false, and writes nothing, when they would take more than `most` bytes. */
export function encodeReals(sink: Sink, values: Float64Array | Float32Array, most: number): boolean {
  const words = wordsOf(values);
  const order = chooseOrder(words, values.length, most);
  if (order === undefined) return false;
  const start = sink.length;
  if (values instanceof Float64Array) encodeInt64s(sink, words, values.length, order);
  else encodeInt32s(sink, words, values.length, order);
  if (sink.length - start <= most) return true;
  sink.length = start;
  return false;
}

/**
 * The order that makes a sample smallest. Undefined when the estimate for all values is above `most` bytes for every
 * order.
 */
function chooseOrder(words: Int32Array, count: number, most: number): Order | undefined {
  if (count < LEAST_VALUES) return undefined;
  countWidths(words, count);
  const valueBits = (32 * words.length) / count;
  let best: Order | undefined;
  let bestBits = (SAMPLES * 8 * most) / count;
  for (const order of [0, 1, 2] as const) {
    const bits = packedBits(histograms[order], valueBits);
    if (bits >= bestBits) continue;
    bestBits = bits;
    best = order;
  }
  return best;
}

/**
 * Fills the histograms of the three orders: distances from the middle value, differences, and differences of
 * differences.
 */
function countWidths(words: Int32Array, count: number): void {
  for (const histogram of histograms) histogram.fill(0);
  const [distances, differences, seconds] = histograms;
  const perValue = words.length / count;
  const middle = perValue * (count >>> 1);
  const middleHigh = words[middle + perValue - 1] as number;
  const middleLow = (words[middle] as number) >>> 0;
  for (let s = 0; s < SAMPLES; s++) {
    const at = perValue * (2 + Math.floor((s * (count - 2)) / SAMPLES));
    const high = words[at + perValue - 1] as number;
    const low = (words[at] as number) >>> 0;
    const highBefore = words[at - 1] as number;
    const lowBefore = (words[at - perValue] as number) >>> 0;
    const highFirst = words[at - perValue - 1] as number;
    const lowFirst = (words[at - 2 * perValue] as number) >>> 0;
    countWidth(distances, perValue, high - middleHigh, low - middleLow);
    countWidth(differences, perValue, high - highBefore, low - lowBefore);
    countWidth(seconds, perValue, high - 2 * highBefore + highFirst, low - 2 * lowBefore + lowFirst);
  }
}

/**
 * Counts the bits of a signed number. It is taken modulo 2^64 when it has two words, modulo 2^32 when it has only the
 * high one.
 */
function countWidth(histogram: Int32Array, words: number, high: number, low: number): void {
  const size = Math.abs(words === 1 ? high | 0 : (high | 0) * TWO_32 + low);
  let width = 0;
  if (size >= TWO_32) width = Math.min(64, 65 - Math.clz32(size / TWO_32));
  else if (size > 0) width = Math.min(32 * words, 33 - Math.clz32(size));
  histogram[width] = (histogram[width] as number) + 1;
}

/**
 * Estimates the bits that the samples take at the best width, with patches for wider samples. It adds one bit to the
 * width, because all values together need a little more than a sample.
 */
function packedBits(histogram: Int32Array, valueBits: number): number {
  const patchBits = POSITION_BITS + valueBits;
  let best = SAMPLES * valueBits;
  let patches = 0;
  for (let width = valueBits - 1; width >= 0 && patches * patchBits < best; width--) {
    patches += histogram[width + 1] as number;
    best = Math.min(best, SAMPLES * (width + 1) + patches * patchBits);
  }
  return best;
}
