/*
 * Decides which levels of a meter are wrong, and what the steps between the others count. Spikes are found first, then
 * dips, then the steps. A rule sees the results of earlier rules but not its own, so a decision depends only on the
 * levels within REACH, and not on where a scan began.
 */

import type { Holding } from "@ringtide/sql";
import { isOrdinaryStep, type Levels, MAX_SPIKE_LEVELS, MAX_WRONG_LEVELS, NEIGHBORS } from "./levels.ts";

/** The results of `meter_defect`. The first three are ignored readings, and the others are steps that do not count. */
export const DEFECTS = ["invalid", "spike", "dip", "drop", "jump", "gap"] as const;
export const INVALID = 0;
const SPIKE = 1;
const DIP = 2;
export const DROP = 3;
export const JUMP = 4;
export const GAP = 5;
export const ACCEPTED = 6;

/** A step is unusual if it exceeds this many times the steps around it. */
const UNUSUAL = 3;
/** A lasting increase must exceed this many times the steps around it to be rejected, because loads vary widely. */
const IMPOSSIBLE = 1000;
/** The same among erratic readings. */
const NOISE = 100;
/** Two readings are close, or very close, if they differ by less than this fraction. */
const CLOSE = 0.1;
const VERY_CLOSE = 0.001;
/** A counter up to this value may well reach the same value again after a reset. */
const SMALL_COUNT = 100;
/** This many increases show that a meter is counting. */
const COUNTING_STEPS = 5;

export class MeterRules {
  /** For each level, its defect or ACCEPTED. */
  readonly marks: Uint8Array;
  readonly #levels: Levels;
  readonly #values: Float64Array;
  /** For `mark`: the levels that are not above the previous one. This includes the steps to and from NaN. */
  readonly #decreases: Int32Array;
  /** The first and the last level that the rules may see. */
  #first = 0;
  #last = 0;
  #hasFalls = false;
  /** The increases that `#findNeighbors` has found. */
  readonly #steps = new Float64Array(2 * NEIGHBORS);
  readonly #rates = new Float64Array(2 * NEIGHBORS);
  #stepCount = 0;
  #maxValueBefore = 0;

  constructor(levels: Levels) {
    this.#levels = levels;
    this.#values = levels.values;
    this.#decreases = new Int32Array(levels.values.length);
    this.marks = new Uint8Array(levels.values.length);
  }

  /** Marks the wrong ones among the levels [first, last]. The other methods then refer to these levels. */
  mark(first: number, last: number): void {
    const values = this.#values;
    const marks = this.marks;
    const decreases = this.#decreases;
    this.#first = first;
    this.#last = last;
    let count = 0;
    for (let level = first; level <= last; level++) {
      marks[level] = Number.isNaN(values[level]) ? INVALID : ACCEPTED;
      if (level > first && !((values[level] as number) > (values[level - 1] as number))) decreases[count++] = level;
    }
    // A spike ends with a decrease, and a dip begins with one or with a spike, so most levels need no search.
    this.#hasFalls = false;
    for (let at = 0, from = first; at < count; at++) {
      const level = decreases[at] as number;
      this.#hasFalls ||= this.#countFalls(level - 1, level) > 0;
      for (from = Math.max(from, level - 1 - MAX_SPIKE_LEVELS); from < level - 1; from++) this.#markSpikesAfter(from);
    }
    for (let at = 0, from = first; at < count; at++) {
      const level = decreases[at] as number;
      for (from = Math.max(from, level - 1 - MAX_SPIKE_LEVELS); from < Math.min(level, last - 1); from++)
        if (this.#isKept(from, DIP)) this.#markDipAfter(from);
    }
  }

  /** Returns the accepted level at which the step to `level` begins, or -1. */
  acceptedBefore(level: number): number {
    for (let at = level - 1; at >= Math.max(this.#first, level - 1 - MAX_WRONG_LEVELS); at--)
      if (this.marks[at] === ACCEPTED) return at;
    return -1;
  }

  /** True if an increase is a change of the meter or of its unit, rather than consumption. */
  isJump(from: number, to: number): boolean {
    const before = this.#values[from] as number;
    const after = this.#values[to] as number;
    if (this.#hasFalls && this.#isNoise(from, to, after - before, this.#elapsed(from, to))) return true;
    // Usually the next step is enough to accept this one.
    const next = to < this.#last && this.marks[to + 1] === ACCEPTED ? (this.#values[to + 1] as number) : after;
    if (before >= 0 && next - after >= (after - before) / IMPOSSIBLE) return false;
    return !isOrdinaryStep(before, after) && this.#dwarfsNeighbors(from, to);
  }

  #elapsed(from: number, to: number): number {
    return (this.#values[from] as number) <= 0 ? this.#levels.gap(from, to) : this.#levels.elapsed(from, to);
  }

  #dwarfsNeighbors(from: number, to: number): boolean {
    const before = this.#values[from] as number;
    const after = this.#values[to] as number;
    const limit = (after - before) / IMPOSSIBLE;
    this.#findNeighbors(from, to, ACCEPTED);
    if (before < 0 && after >= 0 && (this.#stepCount === 0 || this.#isUnusual(after - before))) return true;
    if (this.#stepCount === 0) return before >= 1 && limit > before;
    if (this.#countStepsBelow(limit) < this.#stepCount) return false;
    // A frozen reading may catch up for all the time in which it has not changed.
    return limit > this.#rateAt(1) * Math.max(this.#levels.gap(from, to), this.#elapsed(from, to) / NOISE);
  }

  /** Returns what the meter has counted across a rollover or since a reset, or NaN if the decrease is neither. */
  amountOfDecrease(from: number, to: number, { rollover, maxRate }: Holding): number {
    const before = this.#values[from] as number;
    const after = this.#values[to] as number;
    if (after < 0 || after > (1 - CLOSE) * before) return Number.NaN;
    this.#findNeighbors(from, to, ACCEPTED);
    const gap = this.#levels.gap(from, to);
    const plausible = (maxRate ?? UNUSUAL * this.#usualRate()) * gap;
    const wrapped = rollover - before + after;
    if (before <= rollover && wrapped <= Math.max(plausible, CLOSE * rollover)) return wrapped;
    // A logger that averages its samples records a value between the last reading and 0.
    const keepsFalling = to < this.#last && this.marks[to + 1] === ACCEPTED && this.#values[to + 1] === 0;
    return after <= plausible && !keepsFalling && !this.#isNoise(from, to, after, gap) ? after : Number.NaN;
  }

  /**
   * True for a step among erratic readings that dwarfs the meter's real steps. This catches a dip that is too long or has
   * not ended yet, where the nearest steps are wrong too.
   */
  #isNoise(from: number, to: number, amount: number, elapsed: number): boolean {
    if (!this.#hasFalls || this.#countFalls(from - NEIGHBORS, to + NEIGHBORS) === 0) return false;
    const values = this.#values;
    const last = Math.min(this.#last, to + MAX_WRONG_LEVELS);
    const floor = (1 - CLOSE) * (values[to] as number);
    let smallInSequence = 0;
    let tinySteps = 0;
    for (let level = Math.max(this.#first, from - MAX_WRONG_LEVELS); level < last; level++) {
      const value = values[level] as number;
      const step = (values[level + 1] as number) - value;
      const limit = amount * Math.min(1, this.#levels.gap(level, level + 1) / elapsed);
      const isSmall = value >= floor && step > 0 && step < limit / NOISE;
      smallInSequence = isSmall ? smallInSequence + 1 : 0;
      if (isSmall && step < limit / IMPOSSIBLE) tinySteps++;
      if (Math.max(smallInSequence, tinySteps) === COUNTING_STEPS) return true;
    }
    return false;
  }

  /** Counts the decreases that are too large for rounding, and too small for a reset. */
  #countFalls(from: number, to: number): number {
    let count = 0;
    for (let level = Math.max(this.#first, from); level < Math.min(this.#last, to); level++) {
      const before = this.#values[level] as number;
      const after = this.#values[level + 1] as number;
      if (after < before && after > before / NOISE && !isOrdinaryStep(after, before)) count++;
    }
    return count;
  }

  /** True unless a rule before `rule` has marked the level. */
  #isKept(level: number, rule: number): boolean {
    return (this.marks[level] as number) >= rule;
  }

  /** A spike rises abruptly, and the meter then continues from where it was. It may be mixed with dips. */
  #markSpikesAfter(from: number): void {
    const values = this.#values;
    const before = values[from] as number;
    const limit = Math.min(this.#last, from + 1 + MAX_SPIKE_LEVELS);
    let lowest = Number.POSITIVE_INFINITY;
    for (let to = from + 1; to <= limit; to++) {
      const after = values[to] as number;
      if (!(after >= before && after < lowest)) continue;
      if (Number.isFinite(lowest) && this.#isSpike(from, to, lowest))
        for (let level = from + 1; level < to; level++)
          if ((values[level] as number) > after) this.marks[level] = SPIKE;
      lowest = after;
    }
  }

  #isSpike(from: number, to: number, height: number): boolean {
    const { counts } = this.#levels;
    const before = this.#values[from] as number;
    const after = this.#values[to] as number;
    if (height - after <= after - before || this.#isUsualHeight(from, to, height)) return false;
    // Where spikes are frequent or the meter is idle, the neighboring steps are spikes too.
    const isIdle = (counts[from] as number) > 1 || (counts[to] as number) > 1;
    const isSteep = (isIdle && !isOrdinaryStep(after, height)) || CLOSE * height > before;
    if (isSteep && after - before < CLOSE * Math.min(before, height - before)) return true;
    this.#findNeighbors(from, to, SPIKE);
    if (this.#stepCount === 0) return before > 0;
    // The last reading before a reset may follow a dip.
    const highest = this.#maxValueBefore;
    if (before <= 0 && height >= highest && !this.#isUnusual(CLOSE * (height - highest))) return false;
    let first = from + 1;
    while (!((this.#values[first] as number) >= height)) first++;
    return this.#isUnusual(height - before) && height - before > this.#usualRate() * this.#levels.gap(from, first);
  }

  /** Tells a correct reading between two dips from a spike: most readings around it are then about as high. */
  #isUsualHeight(from: number, to: number, height: number): boolean {
    const middle = ((this.#values[to] as number) + height) / 2;
    let balance = 0;
    for (let level = Math.max(this.#first, from - NEIGHBORS); level <= Math.min(this.#last, to + NEIGHBORS); level++) {
      const value = this.#values[level] as number;
      // Repeated zeros are more likely an outage than a confirmation, unless the spike rises from 0.
      const weight =
        value > 0 || this.#values[from] === 0 ? Math.min(NEIGHBORS, this.#levels.counts[level] as number) : 1;
      if ((level <= from || level >= to) && value <= UNUSUAL * height) balance += value > middle ? weight : -weight;
    }
    return balance > 0;
  }

  /** A dip ends with the first reading that is as high as the one before it. */
  #markDipAfter(from: number): void {
    const before = this.#values[from] as number;
    const limit = Math.min(this.#last, from + 1 + MAX_WRONG_LEVELS);
    let to = from + 1;
    while (to <= limit && (!this.#isKept(to, DIP) || (this.#values[to] as number) < before)) to++;
    if (to === from + 1 || to > limit || this.#isReset(from, to)) return;
    for (let level = from + 1; level < to; level++) if (this.#isKept(level, DIP)) this.marks[level] = DIP;
  }

  /** After a reset, a meter counts up to its earlier reading. After a dip, it returns there at once. */
  #isReset(from: number, to: number): boolean {
    const before = this.#values[from] as number;
    let lowest = before;
    let highest = before;
    let steps = 0;
    let largestStep = 0;
    let largestGap = 0;
    let highestAt = from;
    for (let level = from + 1; level <= to; level++) {
      if (!this.#isKept(level, DIP) || (this.#values[level] as number) < 0) continue;
      const value = Math.min(before, this.#values[level] as number);
      if (value < lowest && steps < COUNTING_STEPS) {
        lowest = value;
        highest = value;
        steps = 0;
        largestStep = 0;
      } else if (value > highest) {
        if (value - highest > largestStep) largestGap = this.#levels.gap(highestAt, level);
        largestStep = Math.max(largestStep, value - highest);
        highest = value;
        steps++;
      }
      if (value === highest) highestAt = level;
    }
    if (before <= 0 || lowest >= before / 2) return false;
    const excess = (this.#values[to] as number) / before - 1;
    this.#findNeighbors(from, to, DIP);
    // Random readings can rise a few times too.
    const isDoubtful = this.#countFalls(from, to) > 0 || this.#isUnusual(CLOSE * largestStep);
    const isCounting = steps >= (isDoubtful ? 2 : 1) * COUNTING_STEPS;
    // The step across a gap may be large without being abrupt.
    const shareOfTime = largestGap / this.#levels.gap(from, to);
    const isGradual =
      steps >= 2 * NEIGHBORS
        ? !this.#isUnusual(largestStep / NOISE)
        : largestStep <= before * Math.max(1 / 2, UNUSUAL * shareOfTime);
    if (isCounting && (isGradual || excess >= CLOSE)) return true;
    // A part counter that is reset after each part alternates between 0 and 1.
    if (steps === 1 ? excess < CLOSE && before !== 1 : excess < VERY_CLOSE && before > SMALL_COUNT) return false;
    return this.#stepCount > 0 && !this.#isUnusual(steps === 1 ? UNUSUAL * largestStep : largestStep);
  }

  #isUnusual(step: number): boolean {
    return 2 * this.#countStepsBelow(step / UNUSUAL) > this.#stepCount;
  }

  /** A high rate among the neighbors, but not the highest, which may be a defect too. */
  #usualRate(): number {
    return this.#rateAt(3 / 4);
  }

  #rateAt(quantile: number): number {
    return this.#rates.subarray(0, this.#stepCount).sort()[Math.ceil(quantile * this.#stepCount) - 1] ?? 0;
  }

  #countStepsBelow(limit: number): number {
    let count = 0;
    for (let at = 0; at < this.#stepCount; at++) if ((this.#steps[at] as number) < limit) count++;
    return count;
  }

  /** Finds the increases up to the level `from`, and from the level `to` on. */
  #findNeighbors(from: number, to: number, rule: number): void {
    this.#stepCount = 0;
    this.#maxValueBefore = this.#addNeighbors(Math.max(this.#first, from - NEIGHBORS), from, rule);
    this.#addNeighbors(to, Math.min(this.#last, to + NEIGHBORS), rule);
  }

  /** Returns the highest value. */
  #addNeighbors(first: number, last: number, rule: number): number {
    let highest = Number.NEGATIVE_INFINITY;
    for (let level = first, previous = -1; level <= last; level++) {
      if (!this.#isKept(level, rule)) continue;
      const value = this.#values[level] as number;
      const step = previous < 0 ? 0 : value - (this.#values[previous] as number);
      // A negative reading before a positive one is an error code.
      if (step > 0 && (value < 0 || step <= value)) {
        this.#rates[this.#stepCount] = step / this.#levels.gap(previous, level);
        this.#steps[this.#stepCount++] = step;
      }
      if (value > highest) highest = value;
      previous = level;
    }
    return highest;
  }
}
