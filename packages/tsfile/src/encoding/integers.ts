import { longs, loops, numbers } from "../loops.ts";
import { FRAME_VALUES } from "../plain-loops.ts";
import { MAX_BLOCK_ROWS } from "../types.ts";
import { areNarrowFrames, readFrames, readWideFrame, writeFrame, writeWideFrame } from "./frames.ts";
import type { Sink, Source } from "./streams.ts";

/*
 * Integers are packed as they are (order 0), as differences (order 1), or as differences of differences (order 2).
 */

export type Order = 0 | 1 | 2;

const WINDOWS = 8;
const WINDOW_VALUES = 16;
const TWO_32 = 4294967296;
const sample = new Float64Array(WINDOW_VALUES);

/**
 * Estimates on samples of neighboring values which order gives the smallest numbers. `load` fills the sample with the
 * values from `from` on, as the nearest doubles.
 */
function chooseOrder(count: number, load: (sample: Float64Array, from: number) => void): Order {
  if (count < 3) return 0;
  const size = Math.min(WINDOW_VALUES, count);
  const windows = count <= WINDOW_VALUES ? 1 : WINDOWS;
  const used = sample.subarray(0, size);
  const means = [0, 0];
  const costs = [0, 0, 0];
  for (let pass = 0; pass < 2; pass++)
    for (let w = 0; w < windows; w++) {
      load(used, windows === 1 ? 0 : Math.floor((w * (count - size)) / (windows - 1)));
      if (pass === 0) addMeans(used, windows, means);
      else addCosts(used, means, costs);
    }
  const [plain, delta, second] = costs as [number, number, number];
  if (plain <= delta && plain <= second) return 0;
  return delta <= second ? 1 : 2;
}

function addMeans(values: Float64Array, windows: number, means: number[]): void {
  const last = values.length - 1;
  let sum = 0;
  for (let i = 2; i <= last; i++) sum += values[i] as number;
  means[0] = (means[0] as number) + sum / ((last - 1) * windows);
  means[1] =
    (means[1] as number) + ((values[last] as number) - (values[1] as number)) / (Math.max(1, last - 1) * windows);
}

/** Adds up the bits that the values need. A frame subtracts its base, so distances from the mean are counted. */
function addCosts(values: Float64Array, means: readonly number[], costs: number[]): void {
  const [mean, step] = means as [number, number];
  let plain = 0;
  let delta = 0;
  let second = 0;
  for (let i = 2; i < values.length; i++) {
    const value = values[i] as number;
    const before = values[i - 1] as number;
    const change = value - before;
    plain += bitsOf(value - mean);
    delta += bitsOf(change - step);
    second += bitsOf(change - before + (values[i - 2] as number));
  }
  costs[0] = (costs[0] as number) + plain;
  costs[1] = (costs[1] as number) + delta;
  costs[2] = (costs[2] as number) + second;
}

function bitsOf(distance: number): number {
  const size = Math.abs(distance);
  return size < TWO_32 ? 32 - Math.clz32(size) : 64 - Math.clz32(size / TWO_32);
}

/*
 * Integers of 32 bits: u8 order; i32 first value if the order is 1 or 2; i32 first difference if it is 2; then
 * frames of the remaining values.
 */

/** Writes the first `count` values. */
export function encodeInt32s(sink: Sink, values: Int32Array, count: number, order = orderOf(values, count)): void {
  if (values !== numbers) numbers.set(count === values.length ? values : values.subarray(0, count));
  writeNumbers(sink, count, order, false);
}

/** With `areLongs`, the first values take 64 bits. */
function writeNumbers(sink: Sink, count: number, order: Order, areLongs: boolean): void {
  sink.u8(order);
  for (let done = 0; done < order; done++) {
    sink.i32(numbers[0] as number);
    if (areLongs) sink.i32((numbers[0] as number) >> 31);
    loops.differentiate(count - done);
  }
  for (let from = 0; from < count - order; from += FRAME_VALUES)
    writeFrame(sink, from, Math.min(FRAME_VALUES, count - order - from));
}

function orderOf(values: Int32Array, count: number): Order {
  return chooseOrder(count, (sample, from) => {
    for (let i = 0; i < sample.length; i++) sample[i] = values[from + i] as number;
  });
}

function readOrder(source: Source, count: number): number {
  const order = source.u8();
  if (order > 2 || order > count) throw source.malformed(`invalid delta order ${order} for ${count} values`);
  return order;
}

/** Reads what encodeInt32s wrote for `count` values into `out`. It stops at the value before `end`. */
export function decodeInt32s(source: Source, out: Int32Array, count: number, end = count): void {
  const order = readOrder(source, count);
  for (let i = 0; i < order; i++) numbers[i] = source.i32();
  readFrames(source, order, count, end);
  if (out !== numbers) out.set(numbers.subarray(0, end));
}

/*
 * Integers of 64 bits, as pairs of 32-bit words, low word first: u8 order, the first value and first difference as
 * i64 like above, then frames of the remaining values.
 */

const longDifferences = new Int32Array(2 * MAX_BLOCK_ROWS);

/** Writes the first `count` pairs. */
export function encodeInt64s(sink: Sink, pairs: Int32Array, count: number, order = longOrderOf(pairs, count)): void {
  if (copySmall(pairs, count)) {
    writeNumbers(sink, count, order, true);
    return;
  }
  sink.u8(order);
  let source = pairs;
  for (let done = 0; done < order; done++) {
    sink.i32(source[0] as number);
    sink.i32(source[1] as number);
    differentiate(source, count - done);
    source = longDifferences;
  }
  for (let from = 0; from < count - order; from += FRAME_VALUES)
    writeWideFrame(sink, source, from, Math.min(FRAME_VALUES, count - order - from));
}

/**
 * Copies the values to `numbers` if they fit in 30 bits. Their differences of both orders then fit in 32 bits, so the
 * faster loops for those write the same bytes.
 */
function copySmall(pairs: Int32Array, count: number): boolean {
  for (let i = 0; i < count; i++) {
    const low = pairs[2 * i] as number;
    if (low >> 29 !== pairs[2 * i + 1] || low >> 29 !== low >> 31) return false;
    numbers[i] = low;
  }
  return true;
}

function longOrderOf(pairs: Int32Array, count: number): Order {
  return chooseOrder(count, (sample, from) => {
    for (let i = 0; i < sample.length; i++) {
      const at = 2 * (from + i);
      sample[i] = (pairs[at + 1] as number) * TWO_32 + ((pairs[at] as number) >>> 0);
    }
  });
}

/** Writes the difference between pairs i + 1 and i to `longDifferences[i]`. `pairs` may be `longDifferences` itself. */
function differentiate(pairs: Int32Array, count: number): void {
  let low = pairs[0] as number;
  let high = pairs[1] as number;
  for (let i = 2; i < 2 * count; i += 2) {
    const nextLow = pairs[i] as number;
    const nextHigh = pairs[i + 1] as number;
    longDifferences[i - 2] = nextLow - low;
    longDifferences[i - 1] = nextHigh - high - (nextLow >>> 0 < low >>> 0 ? 1 : 0);
    low = nextLow;
    high = nextHigh;
  }
}

/** Reads what encodeInt64s wrote into the first `count` pairs of `out`. */
export function decodeInt64s(source: Source, out: Int32Array, count: number): void {
  const order = readOrder(source, count);
  for (let i = 0; i < 2 * order; i++) longs[i] = source.i32();
  for (let from = order; from < count; from += FRAME_VALUES)
    readWideFrame(source, from, Math.min(FRAME_VALUES, count - from));
  if (order === 2) loops.integrateLongs(1, count);
  if (order >= 1) loops.integrateLongs(0, count);
  out.set(longs.subarray(0, 2 * count));
}

/**
 * Reads the low words of the values before `end`, of `count` that encodeInt64s wrote, into `numbers`. Returns false if
 * a frame has the wide form.
 */
export function decodeLowWords(source: Source, count: number, end: number): boolean {
  const order = readOrder(source, count);
  for (let i = 0; i < order; i++) numbers[i] = source.view.getInt32(source.take(8), true);
  if (!areNarrowFrames(source, order, count, end)) return false;
  readFrames(source, order, count, end);
  return true;
}

/** Converts integral doubles between −2^53 and 2^53 to pairs. */
export function doublesToPairs(values: Float64Array, pairs: Int32Array, count: number): void {
  for (let i = 0; i < count; i++) {
    const value = values[i] as number;
    const high = Math.floor(value / TWO_32);
    pairs[2 * i] = value - high * TWO_32;
    pairs[2 * i + 1] = high;
  }
}

/** Converts pairs to doubles. Values of 2^53 or more are rounded. */
export function pairsToDoubles(pairs: Int32Array, values: Float64Array, count: number): void {
  for (let i = 0; i < count; i++) values[i] = (pairs[2 * i + 1] as number) * TWO_32 + ((pairs[2 * i] as number) >>> 0);
}
