import { wordsOf } from "../columns.ts";
import { doubles, numbers, positions } from "../loops.ts";
import { MAX_BLOCK_ROWS } from "../types.ts";
import { decodeInt32s, encodeInt32s } from "./integers.ts";
import { applyPatches, skipPatches, writePatches } from "./patches.ts";
import type { Sink, Source } from "./streams.ts";

/*
 * SCALED is for DOUBLE values that were computed from integers, such as n × 3.3 / 4095. The formula is unknown, and its
 * rounding cannot be reproduced, so each value is predicted as base + n × step and then corrected. Layout:
 *   f64 base, f64 step, patches
 *   n of each value, as integers
 *   the correction of each value, as integers: its bits minus the bits of the prediction, both taken as i64
 */

const SAMPLES = 16;
/** The relative error that is allowed for the difference of two values: a few roundings of each. */
const TOLERANCE = 2 ** -50;
/** A step must be this many times its own error. Otherwise any numbers would seem to have a common step. */
const MIN_PRECISION = 1024;
const MAX_INT32 = 2 ** 31 - 1;
/** What a value takes at least on top of the bits of its distance from its neighbor: a sign and some slack. */
const EXTRA_BITS = 2;

const distances = new Float64Array(SAMPLES);
const corrections = new Int32Array(MAX_BLOCK_ROWS);
const predictedWords = wordsOf(doubles);

interface Scale {
  readonly base: number;
  readonly step: number;
}

/**
 * Writes the values as scaled integers. Returns false, and writes nothing, if a sample has no common step of at least
 * `minStep`, or shows that the values would take more than `maxBytes`.
 */
export function encodeScaled(sink: Sink, values: Float64Array, minStep: number, maxBytes: number): boolean {
  const scale = findScale(values, minStep, (8 * maxBytes) / values.length);
  if (scale === undefined) return false;
  const patches = predict(values, scale);
  if (patches === undefined) return false;
  sink.f64(scale.base);
  sink.f64(scale.step);
  writePatches(sink, values, patches);
  encodeInt32s(sink, numbers, values.length);
  encodeInt32s(sink, corrections, values.length, 0);
  return true;
}

function findScale(values: Float64Array, minStep: number, maxBits: number): Scale | undefined {
  // The value nearest to zero has the smallest rounding error, and so is the best base.
  let base = Infinity;
  let least = Infinity;
  let greatest = -Infinity;
  for (let s = 0; s < SAMPLES; s++) {
    const at = Math.floor((s * (values.length - 1)) / SAMPLES);
    const value = values[at] as number;
    const distance = Math.abs((values[at + 1] as number) - value);
    distances[s] = distance < Infinity ? distance : 0;
    if (!(distance < Infinity)) continue;
    if (Math.abs(value) < Math.abs(base)) base = value;
    least = Math.min(least, value, values[at + 1] as number);
    greatest = Math.max(greatest, value, values[at + 1] as number);
  }
  if (base === Infinity) return undefined;
  const rough = commonStep(Math.max(-least, greatest) * TOLERANCE, minStep);
  if (rough === undefined) return undefined;
  let bits = 0;
  for (const distance of distances) bits += 32 - Math.clz32(Math.round(distance / rough)) + EXTRA_BITS;
  if (bits > SAMPLES * maxBits) return undefined;
  // The longest distance gives the most precise step.
  const span = Math.max(greatest - base, base - least);
  const step = span / Math.round(span / rough);
  return step > 0 && step < Infinity ? { base, step } : undefined;
}

/** Euclid's algorithm on `distances`, each of which may be off by `error`. A remainder within its error counts as 0. */
function commonStep(error: number, minStep: number): number | undefined {
  let step = 0;
  let stepError = error;
  for (const distance of distances) {
    if (distance <= error) continue;
    let a = distance;
    let aError = error;
    while (step > stepError) {
      if (step < MIN_PRECISION * stepError) return undefined;
      const quotient = Math.round(a / step);
      const rest = Math.abs(a - quotient * step);
      const restError = aError + quotient * stepError;
      a = step;
      aError = stepError;
      step = rest;
      stepError = restError;
    }
    if (!(a >= minStep && a >= MIN_PRECISION * aError)) return undefined;
    // Dividing the distance again removes the error that the remainders have accumulated.
    const multiple = Math.round(distance / a);
    const isBetter = error < aError * multiple;
    step = isBetter ? distance / multiple : a;
    stepError = isBetter ? error / multiple : aError;
  }
  return step > 0 ? step : undefined;
}

/** Fills `numbers`, `corrections` and `positions`. Returns the number of patches, or undefined if there are too many. */
function predict(values: Float64Array, { base, step }: Scale): number | undefined {
  const words = wordsOf(values);
  const perStep = 1 / step;
  let patches = 0;
  let last = 0;
  for (let i = 0; i < values.length; i++) {
    const n = Math.floor(((values[i] as number) - base) * perStep + 0.5);
    if (Math.abs(n) <= MAX_INT32) last = n | 0;
    numbers[i] = last;
    doubles[i] = base + last * step;
    const low = words[2 * i] as number;
    const predictedLow = predictedWords[2 * i] as number;
    const correction = (low - predictedLow) | 0;
    const high = ((predictedWords[2 * i + 1] as number) + carryOf(predictedLow, correction)) | 0;
    const isReached = high === words[2 * i + 1];
    corrections[i] = isReached ? correction : 0;
    if (isReached) continue;
    if (patches > 8 + (i >>> 3)) return undefined;
    positions[patches++] = i;
  }
  return patches;
}

/** What adding a signed correction to the low word of an i64 adds to its high word. */
function carryOf(low: number, correction: number): number {
  return (correction >> 31) + ((low + correction) >>> 0 < low >>> 0 ? 1 : 0);
}

/** Reads what encodeScaled wrote into the first `count` values. */
export function decodeScaled(source: Source, out: Float64Array, count: number): void {
  const base = source.f64();
  const step = source.f64();
  // With these, no prediction is NaN, whose bits could differ between replicas.
  if (!Number.isFinite(base) || !Number.isFinite(step)) throw source.malformed(`invalid base ${base} or step ${step}`);
  const patches = skipPatches(source, out);
  decodeInt32s(source, numbers, count);
  for (let i = 0; i < count; i++) out[i] = base + (numbers[i] as number) * step;
  decodeInt32s(source, numbers, count);
  const words = wordsOf(out);
  for (let i = 0; i < count; i++) {
    const correction = numbers[i] as number;
    const low = words[2 * i] as number;
    words[2 * i] = low + correction;
    words[2 * i + 1] = (words[2 * i + 1] as number) + carryOf(low, correction);
  }
  applyPatches(source, patches, out, count);
}
