import { RingtideError } from "@ringtide/common";
import type { TimeVector } from "./types.ts";

/**
 * The length of an era in ticks: 142,000 years of milliseconds, 142 years of microseconds, or 52 days of nanoseconds. A
 * JavaScript number cannot hold every signed 64-bit time, but it holds differences below 2^53 exactly. So all time
 * arithmetic happens within one era, on offsets from its start.
 */
export const ERA_SPAN = 2n ** 52n;

export const MIN_TIME = -(2n ** 63n);
export const MAX_TIME = 2n ** 63n - 1n;

/** Start of the era that contains `time`. Rounds down, also for negative times. */
export function eraOf(time: bigint): bigint {
  return BigInt.asIntN(64, (time >> 52n) << 52n);
}

const ERA_TICKS = Number(ERA_SPAN);
/** A time's upper 32-bit half: the low 20 bits belong to the offset in the era, the others number the era. */
const UPPER_OFFSET_BITS = 20;
const UPPER_OFFSET_MASK = (1 << UPPER_OFFSET_BITS) - 1;

/** Timestamps in the cluster's precision. */
export type Times = readonly number[] | readonly bigint[] | Float64Array | BigInt64Array;

export function timeAt(times: TimeVector, i: number): bigint {
  return times.base + BigInt(times.offsets[i] as number);
}

/**
 * Builds a time vector from times in any order. Throws TIME_OUT_OF_RANGE if a time does not fit in 64 bits, or if the
 * times span eras: split them with splitByEra first.
 */
export function timesFromBigints(values: ArrayLike<bigint>): TimeVector {
  if (values instanceof BigInt64Array) return timesFromInt64(values);
  const offsets = new Float64Array(values.length);
  const base = values.length === 0 ? 0n : eraOf(checkTime(values[0] as bigint, 0));
  for (let i = 0; i < values.length; i++) offsets[i] = offsetIn(base, checkTime(values[i] as bigint, i), i);
  return { base, offsets };
}

/** Works on 32-bit halves, which avoids a BigInt per row. */
function timesFromInt64(values: BigInt64Array): TimeVector {
  const words = halvesOf(values);
  const offsets = new Float64Array(values.length);
  const era = (words[1] ?? 0) >> UPPER_OFFSET_BITS;
  for (let i = 0; i < values.length; i++) {
    const upper = words[2 * i + 1] as number;
    if (upper >> UPPER_OFFSET_BITS !== era) throw spansEras(i);
    offsets[i] = (upper & UPPER_OFFSET_MASK) * 2 ** 32 + ((words[2 * i] as number) >>> 0);
  }
  return { base: BigInt(era) * ERA_SPAN, offsets };
}

/** A view of the values as 32-bit halves, low half first. Only little-endian machines are supported. */
function halvesOf(values: BigInt64Array): Int32Array {
  return new Int32Array(values.buffer, values.byteOffset, values.length * 2);
}

/** True when all rows are in the era of the first row. The result means nothing when a value is not a valid time. */
export function areInOneEra(values: Times): boolean {
  if (values instanceof BigInt64Array) {
    const words = halvesOf(values);
    for (let i = 3; i < words.length; i += 2)
      if (((words[i] as number) ^ (words[1] as number)) >> UPPER_OFFSET_BITS !== 0) return false;
    return true;
  }
  if (typeof values[0] === "bigint") return splitByEra(values).length === 1;
  const era = Math.floor(Number(values[0]) / ERA_TICKS);
  for (let i = 1; i < values.length; i++) if (Math.floor(Number(values[i]) / ERA_TICKS) !== era) return false;
  return true;
}

/** Like timesFromBigints, for times that are safe integers. */
export function timesFromNumbers(values: ArrayLike<number>): TimeVector {
  const base = values.length === 0 ? 0n : eraOf(BigInt(checkNumber(values[0] as number, 0)));
  const start = Number(base);
  const offsets = new Float64Array(values.length);
  for (let i = 0; i < values.length; i++) {
    // Adding 0 turns −0 into 0.
    const offset = checkNumber(values[i] as number, i) - start + 0;
    if (offset < 0 || offset >= ERA_TICKS) throw spansEras(i);
    offsets[i] = offset;
  }
  return { base, offsets };
}

/** Rows of one era. */
export interface EraRows {
  readonly base: bigint;
  /** Row numbers, ascending. */
  readonly rows: Uint32Array;
}

/** Groups the rows by era, eras ascending: a block cannot span two. */
export function splitByEra(values: ArrayLike<number | bigint>): EraRows[] {
  const groups = new Map<bigint, number[]>();
  for (let i = 0; i < values.length; i++) {
    const value = values[i] as number | bigint;
    const base = eraOf(typeof value === "bigint" ? checkTime(value, i) : BigInt(checkNumber(value, i)));
    const rows = groups.get(base);
    if (rows === undefined) groups.set(base, [i]);
    else rows.push(i);
  }
  return [...groups]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([base, rows]) => ({ base, rows: Uint32Array.from(rows) }));
}

/** Index in [from, to) of the first offset that is ≥ `offset`; `to` when there is none. The offsets must ascend. */
export function lowerBound(offsets: Float64Array, offset: number, from = 0, to = offsets.length): number {
  let low = from;
  let high = to;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((offsets[middle] as number) < offset) low = middle + 1;
    else high = middle;
  }
  return low;
}

function offsetIn(base: bigint, time: bigint, row: number): number {
  const offset = time - base;
  if (offset < 0n || offset >= ERA_SPAN) throw spansEras(row);
  return Number(offset);
}

function checkTime(time: bigint, row: number): bigint {
  if (time < MIN_TIME || time > MAX_TIME)
    throw new RingtideError("TIME_OUT_OF_RANGE", `row ${row}: time ${time} does not fit in signed 64 bits`);
  return time;
}

function checkNumber(time: number, row: number): number {
  if (!Number.isSafeInteger(time))
    throw new RingtideError("TIME_OUT_OF_RANGE", `row ${row}: time ${time} is not a safe integer; pass it as a bigint`);
  return time;
}

function spansEras(row: number): RingtideError {
  return new RingtideError(
    "TIME_OUT_OF_RANGE",
    `row ${row}: a multiple of 2^52 lies between this timestamp and that of row 0: split the rows into separate batches there`,
  );
}

/** All times of the lists, each once, in ascending order. Either all lists ascend or all descend. */
export function unionOfTimes(lists: readonly Float64Array[]): Float64Array {
  const filled = lists.filter(({ length }) => length > 0);
  const [first] = filled;
  if (first === undefined) return new Float64Array(0);
  const descends = filled.some((list) => (list[0] as number) > (list[list.length - 1] as number));
  if (filled.every((list) => equalTimes(list, first))) return descends ? first.toReversed() : first;
  let left = descends ? filled.map((list) => list.toReversed()) : filled;
  while (left.length > 1) {
    const merged: Float64Array[] = [];
    for (let i = 0; i < left.length; i += 2) {
      const [one, other] = [left[i] as Float64Array, left[i + 1]];
      merged.push(other === undefined ? one : unionOfTwo(one, other));
    }
    left = merged;
  }
  return left[0] as Float64Array;
}

function unionOfTwo(a: Float64Array, b: Float64Array): Float64Array {
  const all = new Float64Array(a.length + b.length);
  let atA = 0;
  let atB = 0;
  let count = 0;
  while (atA < a.length && atB < b.length) {
    const timeA = a[atA] as number;
    const timeB = b[atB] as number;
    if (timeA <= timeB) atA++;
    if (timeB <= timeA) atB++;
    all[count++] = Math.min(timeA, timeB);
  }
  const rest = atA < a.length ? a.subarray(atA) : b.subarray(atB);
  all.set(rest, count);
  return all.subarray(0, count + rest.length);
}

function equalTimes(a: Float64Array, b: Float64Array): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** Returns the time as an offset in the era, clamped to just outside the era if it is in another one. */
export function clampedOffset(base: bigint, time: bigint): number {
  if (time < base) return -1;
  return time < base + ERA_SPAN ? Number(time - base) : Number(ERA_SPAN);
}
