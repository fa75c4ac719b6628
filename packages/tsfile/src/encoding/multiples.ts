import { wordsOf } from "../columns.ts";
import { numbers } from "../loops.ts";
import { decodeInt32s, encodeInt32s } from "./integers.ts";
import { wordsPerValue } from "./nested.ts";
import type { Sink, Source } from "./streams.ts";

/*
 * Layout of MULTIPLES, for INT32 and INT64 values whose differences have a common divisor: the first value, i32
 * divisor, then a 32-bit quotient for each value as integers. value = first + quotient × divisor, modulo 2^32 or 2^64.
 */

const TWO_32 = 4294967296;
const MAX_INT32 = 2 ** 31 - 1;
/** A smaller divisor saves less than two bits per value. */
const MIN_DIVISOR = 4;
/** Distances below this are exact doubles. */
const MAX_DISTANCE = 2 ** 53;
const SAMPLES = 16;

/** Value `i` minus the first value. `perValue` is the number of words in a value. */
function distanceOf(words: Int32Array, perValue: number, i: number): number {
  if (perValue === 1) return (words[i] as number) - (words[0] as number);
  const low = ((words[2 * i] as number) >>> 0) - ((words[0] as number) >>> 0);
  return ((words[2 * i + 1] as number) - (words[1] as number)) * TWO_32 + low;
}

function greatestCommonDivisor(first: number, second: number): number {
  let a = first;
  let b = Math.abs(second);
  while (b !== 0) {
    const rest = a % b;
    a = b;
    b = rest;
  }
  return a;
}

/** Writes the values as multiples. Returns false, and writes nothing, if they have no useful divisor. */
export function encodeMultiples(sink: Sink, values: Int32Array | BigInt64Array): boolean {
  const count = values.length;
  const words = wordsOf(values);
  const perValue = wordsPerValue(values);
  let divisor = 0;
  for (let s = 1; s <= SAMPLES; s++) {
    divisor = greatestCommonDivisor(divisor, distanceOf(words, perValue, Math.floor((s * (count - 1)) / SAMPLES)));
    if (divisor !== 0 && divisor < MIN_DIVISOR) return false;
  }
  for (let i = 0; i < count; i++) {
    const distance = distanceOf(words, perValue, i);
    if (Math.abs(distance) >= MAX_DISTANCE) return false;
    const quotient = distance === 0 ? 0 : Math.round(distance / divisor);
    if (quotient * divisor === distance) {
      if (Math.abs(quotient) > MAX_INT32) return false;
      numbers[i] = quotient;
      continue;
    }
    // The sample missed this value. The divisor at least halves, so the loop starts again at most 50 times.
    divisor = greatestCommonDivisor(divisor, distance);
    if (divisor < MIN_DIVISOR) return false;
    i = -1;
  }
  if (divisor < MIN_DIVISOR || divisor > MAX_INT32) return false;
  for (let w = 0; w < perValue; w++) sink.i32(words[w] as number);
  sink.i32(divisor);
  encodeInt32s(sink, numbers, count);
  return true;
}

/** Reads what encodeMultiples wrote into the first `count` values. */
export function decodeMultiples(source: Source, out: Int32Array | BigInt64Array, count: number): void {
  const firstLow = source.i32();
  const firstHigh = out instanceof Int32Array ? 0 : source.i32();
  const divisor = source.i32();
  if (divisor < 1) throw source.malformed(`invalid divisor ${divisor}`);
  decodeInt32s(source, numbers, count);
  if (out instanceof Int32Array) {
    for (let i = 0; i < count; i++) out[i] = firstLow + Math.imul(numbers[i] as number, divisor);
    return;
  }
  const words = wordsOf(out);
  for (let i = 0; i < count; i++) {
    const quotient = numbers[i] as number;
    const distance = quotient * divisor;
    if (Math.abs(distance) >= MAX_DISTANCE) throw source.malformed(`value ${i} is too far from the first value`);
    const low = (firstLow + Math.imul(quotient, divisor)) | 0;
    words[2 * i] = low;
    words[2 * i + 1] = firstHigh + Math.floor(distance / TWO_32) + (low >>> 0 < firstLow >>> 0 ? 1 : 0);
  }
}
