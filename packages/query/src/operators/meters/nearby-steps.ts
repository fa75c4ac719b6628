/* Measures how a meter counts around a suspicious change. The rules compare that change with these steps. */

import { isFarApart, isOrdinaryStep, type Levels, NEARBY_LEVELS, NEIGHBORS } from "./levels.ts";

/** An amount is unusual, implausible, excessive or impossible if it exceeds this many times the nearby steps. */
export const UNUSUAL = 3;
export const IMPLAUSIBLE = 30;
export const EXCESSIVE = 100;
export const IMPOSSIBLE = 1000;
/** This many increases show that a meter is counting. */
export const COUNTING_STEPS = 5;

export class NearbySteps {
  count = 0;
  /** After `measureRise`: the meter is seen to count by steps that are tiny beside its reading. */
  hasTinySteps = false;
  readonly #levels: Levels;
  readonly #marks: Uint8Array;
  readonly #amounts = new Float64Array(2 * NEARBY_LEVELS);
  readonly #gaps = new Float64Array(2 * NEARBY_LEVELS);
  /** For `measure`: 1 for a step that is close to a decrease, and may therefore belong to another defect. */
  readonly #isSuspect = new Uint8Array(2 * NEARBY_LEVELS);
  readonly #sorted = new Float64Array(2 * NEARBY_LEVELS);
  /** For `measureRise`: the evidence for a steady rise, minus that against it, and the number of tiny steps. */
  #balance = 0;
  #tinySteps = 0;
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

  /** The median amount, or 0 without steps. */
  median(): number {
    return this.#medianOf(this.#amounts);
  }

  /** Returns the most that the meter is seen to count in this time. */
  most(ticks: number): number {
    if (this.count === 0) return 0;
    const median = this.median();
    let most = median;
    for (let at = 0; at < this.count; at++)
      most = Math.max(most, (this.#amounts[at] as number) * (ticks / (this.#gaps[at] as number)));
    // An excessive step is another defect.
    const limit = EXCESSIVE * median;
    return most <= limit ? most : Math.min(most, limit * Math.max(1, ticks / this.#medianOf(this.#gaps)));
  }

  /** Measures the increases up to the level `from` and from the level `to` on. It skips marks below `minMark`. */
  measure(from: number, to: number, minMark: number): void {
    this.count = 0;
    this.#addIncreases(Math.max(this.#first, from - NEARBY_LEVELS), from, minMark);
    this.#addIncreases(to, Math.min(this.#last, to + NEARBY_LEVELS), minMark);
    let suspects = 0;
    for (let at = 0; at < this.count; at++) suspects += this.#isSuspect[at] as number;
    // A counter that is read only a few times between resets has no other steps.
    if (2 * suspects > this.count) return;
    const { count } = this;
    this.count = 0;
    for (let at = 0; at < count; at++)
      if (this.#isSuspect[at] === 0) this.#add(this.#amounts[at] as number, this.#gaps[at] as number);
  }

  /**
   * Returns true if most nearby readings rise steadily through the levels `from` and `to`, as those of a counter that is
   * never reset do. It then has measured the steps of that rise, which leave out other defects however frequent they are.
   */
  measureRise(from: number, to: number, minMark: number): boolean {
    const before = this.#levels.values[from] as number;
    const after = this.#levels.values[to] as number;
    this.hasTinySteps = false;
    // A part counter that is reset after each part alternates between 0 and 1.
    if (before <= 1 || isFarApart(before, after)) return false;
    const isClose = before === after || isOrdinaryStep(before, after);
    this.count = 0;
    this.#balance = Number(isClose);
    this.#tinySteps = 0;
    this.#addRise(Math.max(this.#first, from - NEARBY_LEVELS), from, 1, minMark);
    this.#addRise(Math.min(this.#last, to + NEARBY_LEVELS), to, -1, minMark);
    // A return that is this exact needs no other evidence.
    const ratio = before / (after - before || 1);
    this.hasTinySteps = ratio >= (this.#tinySteps >= COUNTING_STEPS ? IMPOSSIBLE : IMPOSSIBLE ** 2);
    return this.#balance > 0 && (isClose || after - before <= UNUSUAL * this.most(this.#levels.gap(from, to)));
  }

  #addIncreases(first: number, last: number, minMark: number): void {
    const { values } = this.#levels;
    const start = this.count;
    for (let level = first, previous = -1, trustedFrom = start; level <= last; level++) {
      const value = values[level] as number;
      if ((this.#marks[level] as number) < minMark || value < 0) continue;
      const step = previous < 0 ? 0 : value - (values[previous] as number);
      if (step > 0) {
        this.#isSuspect[this.count] = Number(this.count < trustedFrom);
        this.#add(step, this.#levels.gap(previous, level));
      } else if (step < 0) {
        this.#isSuspect.fill(1, Math.max(start, this.count - UNUSUAL), this.count);
        trustedFrom = this.count + UNUSUAL;
      }
      previous = level;
    }
  }

  /** Follows the readings that approach the level `near` without turning back. `direction` is 1 forward in time. */
  #addRise(far: number, near: number, direction: number, minMark: number): void {
    const { values, counts } = this.#levels;
    const target = values[near] as number;
    let reached = target / 2 ** direction;
    // The first readings may be wrong, so a large step counts only after one has been confirmed.
    let isConfirmed = false;
    for (let level = far, previous = -1; level !== near + direction; level += direction) {
      if ((this.#marks[level] as number) < minMark) continue;
      const value = values[level] as number;
      const readings = Math.min(NEIGHBORS, counts[level] as number);
      const step = direction * (value - reached);
      if (step < 0 || direction * (target - value) < 0) {
        // Repeated zeros are one outage.
        this.#balance -= 2 * (value > 0 ? readings : 1);
        continue;
      }
      const isClose = previous >= 0 && (step === 0 || isOrdinaryStep(value, value + step));
      this.#balance += readings + Number(isClose && step > 0);
      if (isClose && value > IMPOSSIBLE * (step || 1)) this.#tinySteps++;
      if (step > 0 && (isClose || (isConfirmed && previous === level - direction)))
        this.#add(step, this.#levels.gap(Math.min(previous, level), Math.max(previous, level)));
      isConfirmed ||= isClose || readings > 1;
      reached = value;
      previous = level;
    }
  }

  #add(amount: number, gap: number): void {
    this.#amounts[this.count] = amount;
    this.#gaps[this.count++] = gap;
  }

  #medianOf(numbers: Float64Array): number {
    const sorted = this.#sorted;
    for (let length = 0; length < this.count; length++) {
      const number = numbers[length] as number;
      let at = length;
      for (; at > 0 && (sorted[at - 1] as number) > number; at--) sorted[at] = sorted[at - 1] as number;
      sorted[at] = number;
    }
    return this.count === 0 ? 0 : (sorted[(this.count - 1) >> 1] as number);
  }
}
