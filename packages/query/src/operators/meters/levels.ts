/* The readings of a meter as levels. A level is a run of equal readings, so idle time does not use up a rule's reach. */

import type { Runs, TimeRange } from "@ringtide/engine";
import { type Column, eraOf, hasBit, type TimeVector } from "@ringtide/tsfile";
import { InputRows } from "../../functions/accumulator.ts";
import { doublesOf } from "../../functions/numbers.ts";
import { earlier, later } from "../../ranges.ts";

/** How many levels on each side show what is normal for a steady meter, and for one that is not steady. */
export const NEIGHBORS = 8;
export const NEARBY_LEVELS: number = 2 * NEIGHBORS;
/** The most levels in a spike, and between two accepted levels. */
export const MAX_SPIKE_LEVELS = 16;
export const MAX_WRONG_LEVELS = 64;
/** No rule looks across the middle of this many ordinary steps. */
export const STEADY_STEPS = 2 * NEIGHBORS;
/**
 * No level that is further away affects a step. This adds up the reach of the stages: two for spikes, three for dips, and
 * one for the step.
 */
export const REACH: number =
  2 * (MAX_SPIKE_LEVELS + NEIGHBORS) + 5 * MAX_WRONG_LEVELS + 5 * (NEARBY_LEVELS + 1) + STEADY_STEPS;

/** An ordinary step adds at most this fraction of the reading. */
const ORDINARY_GROWTH = 0.05;
const LONG_READINGS = 1024;
/** Gateways send 0 or NaN for as long as they cannot reach a meter. */
const LONG_OUTAGE_READINGS = 16_384;

export function isOrdinaryStep(from: number, to: number): boolean {
  return to > from && to - from <= ORDINARY_GROWTH * Math.abs(from);
}

/** True if two readings are at most an ordinary step apart. */
export function isClose(a: number, b: number): boolean {
  return a === b || isOrdinaryStep(Math.min(a, b), Math.max(a, b));
}

/** True if the higher reading is more than twice the lower one. */
export function isFarApart(lower: number, higher: number): boolean {
  return higher - lower > Math.abs(higher) / 2;
}

/** No rule looks across a long level, which bounds the readings that a query needs from outside its range. */
function isLongLevel(value: number, count: number): boolean {
  return count >= LONG_READINGS && (count >= LONG_OUTAGE_READINGS || Math.abs(value) > 0);
}

/** Infinities count as NaN. */
function finiteOrNaN(value: number): number {
  return Number.isFinite(value) ? value : Number.NaN;
}

function isSameReading(a: number, b: number): boolean {
  return a === b || (Number.isNaN(a) && Number.isNaN(b));
}

/** The points of one column. Adding `shift` to an offset gives a meter's time. */
export interface Readings {
  readonly offsets: Float64Array;
  readonly shift: number;
  readonly values: Float64Array;
  readonly present: Uint8Array | undefined;
}

/** Four numbers for each level: the times of its first and last reading, its value, and its number of readings. */
export type PackedLevels = number[];
const PACKED = 4;

/** Levels in time order, in arrays of a fixed capacity. */
export class Levels {
  length = 0;
  readonly firsts: Float64Array;
  readonly lasts: Float64Array;
  readonly values: Float64Array;
  readonly counts: Float64Array;
  /** V8 stores a slice of this array as doubles at once, whereas it would have to convert a new array. */
  readonly #blank: number[];

  constructor(capacity: number) {
    this.#blank = Array.from({ length: PACKED * capacity }, () => Number.NaN);
    this.firsts = new Float64Array(capacity);
    this.lasts = new Float64Array(capacity);
    this.values = new Float64Array(capacity);
    this.counts = new Float64Array(capacity);
  }

  isLong(level: number): boolean {
    return isLongLevel(this.values[level] as number, this.counts[level] as number);
  }

  /** The time in which the meter may have accumulated a step. A coarse or frozen reading shows it only at the end. */
  elapsed(from: number, to: number): number {
    // The beginning of a long level may not have been read, so its length is estimated.
    if (this.isLong(from)) return LONG_READINGS * this.gap(from, to);
    return (this.firsts[to] as number) - (this.firsts[from] as number);
  }

  /** True if each level after `from` up to `to` is higher than the one before. */
  isRising(from: number, to: number): boolean {
    for (let level = from; level < to; level++)
      if (!((this.values[level] as number) < (this.values[level + 1] as number))) return false;
    return true;
  }

  gap(from: number, to: number): number {
    return (this.firsts[to] as number) - (this.lasts[from] as number);
  }

  addReadings({ offsets, shift, values: readings, present }: Readings, from: number, to: number): void {
    const { firsts, lasts, values, counts } = this;
    let level = this.length - 1;
    let previous = level < 0 ? Number.NEGATIVE_INFINITY : (values[level] as number);
    for (let row = from; row < to; row++) {
      if (present !== undefined && !hasBit(present, row)) continue;
      const value = finiteOrNaN(readings[row] as number);
      const time = (offsets[row] as number) + shift;
      if (value > previous || !isSameReading(value, previous)) {
        level++;
        firsts[level] = time;
        values[level] = value;
        counts[level] = 1;
        previous = value;
      } else (counts[level] as number)++;
      lasts[level] = time;
    }
    this.length = level + 1;
  }

  removeFirst(count: number): void {
    if (count === 0) return;
    for (const array of [this.firsts, this.lasts, this.values, this.counts]) array.copyWithin(0, count, this.length);
    this.length -= count;
  }

  addPacked(packed: Readonly<PackedLevels>): void {
    const { firsts, lasts, values, counts } = this;
    let level = this.length - 1;
    for (let at = 0; at < packed.length; at += PACKED) {
      const value = packed[at + 2] as number;
      if (at > 0 || level < 0 || !isSameReading(value, values[level] as number)) {
        level++;
        firsts[level] = packed[at] as number;
        values[level] = value;
        counts[level] = 0;
      }
      lasts[level] = packed[at + 1] as number;
      (counts[level] as number) += packed[at + 3] as number;
    }
    this.length = level + 1;
  }

  /** Packs the levels [from, to). If they were added backward in time, `reverses` restores their order. */
  pack(from: number, to: number, reverses = false): PackedLevels {
    const { values, counts } = this;
    const firsts = reverses ? this.lasts : this.firsts;
    const lasts = reverses ? this.firsts : this.lasts;
    const packed = this.#blank.slice(0, PACKED * (to - from));
    for (let level = from; level < to; level++) {
      const at = PACKED * (reverses ? to - 1 - level : level - from);
      packed[at] = firsts[level] as number;
      packed[at + 1] = lasts[level] as number;
      packed[at + 2] = values[level] as number;
      packed[at + 3] = counts[level] as number;
    }
    return packed;
  }
}

/** The times of meters are offsets from this time. Only nanoseconds that are months away from it are rounded. */
export function meterBase({ from, to }: TimeRange, now: bigint): bigint {
  return eraOf(later(from, earlier(to, now)));
}

/** With `runs`, only their rows are converted, and the result is valid until the next call. */
export function readingsOf(column: Column, times: TimeVector, base: bigint, runs?: Runs): Readings {
  const values = runs === undefined ? doublesOf(column) : new InputRows([column], times, runs).doubles;
  return { offsets: times.offsets, shift: Number(times.base - base), values, present: column.present };
}
