/* Measures how a meter counts around a suspicious change. The rules compare that change with these steps. */

import { ACCEPTED } from "./defects.ts";
import { isClose, isFarApart, type Levels, NEARBY_LEVELS } from "./levels.ts";

/** An amount is unusual, implausible or impossible if it exceeds this many times the nearby steps. */
export const UNUSUAL = 3;
export const IMPLAUSIBLE = 30;
export const IMPOSSIBLE = 1000;

export class NearbySteps {
  count = 0;
  readonly #levels: Levels;
  readonly #marks: Uint8Array;
  readonly #amounts = new Float64Array(2 * NEARBY_LEVELS + 1);
  readonly #gaps = new Float64Array(this.#amounts.length);
  /** 1 for a step that more than doubles the reading. */
  readonly #doubles = new Uint8Array(this.#amounts.length);
  readonly #sorted = new Float64Array(this.#amounts.length);
  /** The median time of a step. */
  #interval = 0;
  #first = 0;
  #last = 0;

  constructor(levels: Levels, marks: Uint8Array) {
    this.#levels = levels;
    this.#marks = marks;
  }

  /** Sets the first and the last level that may be measured. */
  limitTo(first: number, last: number): void {
    this.#first = first;
    this.#last = last;
  }

  /** Returns the most that the measured steps count in this time, or in their usual interval if that is longer. */
  most(ticks: number): number {
    const interval = this.#interval;
    let most = 0;
    for (let at = 0; at < this.count; at++) {
      const scale = Math.max(ticks, interval) / Math.max(this.#gaps[at] as number, interval);
      most = Math.max(most, scale * (this.#amounts[at] as number));
    }
    return most;
  }

  /** Measures and returns the largest step, unless it dwarfs the usual ones like a defect that has not been found. */
  largest(from: number, to: number, ticks: number): number {
    const limit = IMPOSSIBLE * this.usual(from, to, ACCEPTED, ticks);
    this.measure(from, to, ACCEPTED);
    return Math.min(limit, this.most(ticks));
  }

  /** Measures the increases up to the level `from` and from the level `to` on. It skips marks below `minMark`. */
  measure(from: number, to: number, minMark: number): void {
    this.count = 0;
    this.#addIncreases(Math.max(this.#first, from - NEARBY_LEVELS), from, minMark);
    this.#addIncreases(to, Math.min(this.#last, to + NEARBY_LEVELS), minMark);
    this.#interval = this.#medianOf(this.#gaps);
    // Such a step is probably a jump.
    const limit = IMPOSSIBLE * this.#medianOf(this.#amounts);
    this.#keep((at) => this.#doubles[at] === 0 || (this.#amounts[at] as number) <= limit);
  }

  /** Like `measure` and `most`, but only for the steps up to the median, which other defects are unlikely to have made. */
  usual(from: number, to: number, minMark: number, ticks: number): number {
    if (!this.#measureOldMeter(from, to)) {
      this.measure(from, to, minMark);
      const median = this.#medianOf(this.#amounts);
      this.#keep((at) => (this.#amounts[at] as number) <= median);
    }
    return this.most(ticks);
  }

  /**
   * Defects may outnumber the steps, but the correct readings of an old meter are still easy to find: they are close
   * together, never fall, and repeat or make tiny steps. Returns false if the readings around `from` are not like that.
   */
  #measureOldMeter(from: number, to: number): boolean {
    const { values } = this.#levels;
    const reading = values[from] as number;
    const isIdle = (this.#levels.counts[from] as number) > 1 && reading > IMPLAUSIBLE && !this.#mayBeCycle(from, to);
    const last = Math.min(this.#last, to + NEARBY_LEVELS);
    let tinySteps = 0;
    let repeats = 0;
    let previous = -1;
    this.count = 0;
    for (let level = Math.max(this.#first, from - NEARBY_LEVELS); level <= last; level++) {
      if ((level > from && level < to) || !isClose(values[level] as number, reading)) continue;
      if (previous >= 0) {
        const step = (values[level] as number) - (values[previous] as number);
        if (step < 0) return false;
        if (step === 0 ? isIdle : IMPOSSIBLE * step < reading) tinySteps++;
        if (step === 0 && isIdle) repeats++;
        this.#add(previous, level);
      }
      previous = level;
    }
    this.#interval = this.#medianOf(this.#gaps);
    return tinySteps >= UNUSUAL || repeats > 1;
  }

  /** A counter of equal cycles repeats its readings too, but it rises through those of the stretch or passes them twice. */
  #mayBeCycle(from: number, to: number): boolean {
    const { values } = this.#levels;
    if ((values[to - 1] as number) > 0 && this.#levels.isRising(from + 1, to)) return true;
    let hasHigher = false;
    let hasLower = false;
    for (let level = from + 1; level < to; level++) {
      const value = values[level] as number;
      hasHigher ||= value > (values[to] as number);
      hasLower ||= value < (values[from] as number);
    }
    return hasHigher && hasLower;
  }

  #addIncreases(first: number, last: number, minMark: number): void {
    const { values } = this.#levels;
    for (let level = first, previous = -1; level <= last; level++) {
      const value = values[level] as number;
      if ((this.#marks[level] as number) < minMark || value < 0) continue;
      if (previous >= 0 && value > (values[previous] as number)) this.#add(previous, level);
      previous = level;
    }
  }

  #add(from: number, to: number): void {
    const before = this.#levels.values[from] as number;
    const after = this.#levels.values[to] as number;
    this.#amounts[this.count] = after - before;
    this.#doubles[this.count] = Number(isFarApart(before, after));
    this.#gaps[this.count++] = this.#levels.gap(from, to);
  }

  #keep(isKept: (at: number) => boolean): void {
    let kept = 0;
    for (let at = 0; at < this.count; at++) {
      if (!isKept(at)) continue;
      this.#amounts[kept] = this.#amounts[at] as number;
      this.#gaps[kept++] = this.#gaps[at] as number;
    }
    this.count = kept;
  }

  #medianOf(numbers: Float64Array): number {
    const sorted = this.#sorted;
    for (let length = 0; length < this.count; length++) {
      const number = numbers[length] as number;
      let at = length;
      for (; at > 0 && (sorted[at - 1] as number) > number; at--) sorted[at] = sorted[at - 1] as number;
      sorted[at] = number;
    }
    return this.count === 0 ? 0 : (sorted[this.count >> 1] as number);
  }
}
