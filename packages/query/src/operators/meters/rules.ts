/*
 * Decides which levels of a meter are wrong, and what the steps between the others count.
 *
 * A step is the difference between two accepted levels, and may be negative. The steps add up to the last reading minus
 * the first, whichever levels are ignored, so an error that ends cancels out even if no rule finds it. Only resets and
 * replacements break this sum. Spikes and dips are ignored so that they are not taken for those, and so that they do not
 * move consumption between windows. In doubt, a decrease is a reset, as for `increase`.
 *
 * Spikes are found first, then dips, then the steps. A rule sees the results of earlier rules but not its own, so a
 * decision depends only on the levels within REACH, and not on where a scan began.
 */

import type { Holding } from "@ringtide/sql";
import { isFarApart, isOrdinaryStep, type Levels, MAX_SPIKE_LEVELS, MAX_WRONG_LEVELS, NEIGHBORS } from "./levels.ts";
import { COUNTING_STEPS, EXCESSIVE, IMPLAUSIBLE, IMPOSSIBLE, NearbySteps, UNUSUAL } from "./nearby-steps.ts";

/**
 * The results of `meter_defect`. The first three are ignored readings, and the others are steps that do not count.
 * Replicas send these positions to the coordinator.
 */
export const DEFECTS = ["invalid", "spike", "dip", "drop", "jump", "gap"] as const;
export const INVALID = 0;
const SPIKE = 1;
const DIP = 2;
export const DROP = 3;
export const JUMP = 4;
export const GAP = 5;
export const ACCEPTED = 6;

/** A rollover is plausible if it skips at most this fraction of the counter's range. */
const NEAR_ROLLOVER = 0.1;

/** For two readings that are far apart. It holds in both directions, so that both ends of a long error are alike. */
function isReplacement(lower: number, higher: number, step: number): boolean {
  return higher - lower > IMPOSSIBLE * step || lower > EXCESSIVE * step;
}

export class MeterRules {
  /** For each level, its defect or ACCEPTED. */
  readonly marks: Uint8Array;
  readonly #levels: Levels;
  readonly #values: Float64Array;
  readonly #nearby: NearbySteps;
  /** For `mark`: the valid levels whose next valid level is lower. */
  readonly #peaks: Int32Array;
  /** The first and the last level that the rules may see. */
  #first = 0;
  #last = 0;

  constructor(levels: Levels) {
    this.#levels = levels;
    this.#values = levels.values;
    this.#peaks = new Int32Array(levels.values.length);
    this.marks = new Uint8Array(levels.values.length);
    this.#nearby = new NearbySteps(levels, this.marks);
  }

  /** Marks the wrong ones among the levels [first, last]. The other methods then refer to these levels. */
  mark(first: number, last: number): void {
    const values = this.#values;
    const marks = this.marks;
    const peaks = this.#peaks;
    this.#first = first;
    this.#last = last;
    this.#nearby.limitTo(first, last);
    let count = 0;
    for (let level = first, previous = first; level <= last; level++) {
      const value = values[level] as number;
      marks[level] = Number.isNaN(value) ? INVALID : ACCEPTED;
      if (value < (values[previous] as number) && level - previous <= MAX_WRONG_LEVELS) peaks[count++] = previous;
      if (!Number.isNaN(value)) previous = level;
    }
    for (let at = 0; at < count; at++) this.#markSpikeUntil(peaks[at] as number);
    for (let at = 0; at < count; at++) {
      // A dip may follow a spike.
      let from = peaks[at] as number;
      const earliest = Math.max(first, from - MAX_SPIKE_LEVELS);
      while (from > earliest && !this.#isKept(from, DIP)) from--;
      if (this.#isKept(from, DIP)) this.#markDipAfter(from);
    }
  }

  /** Returns the accepted level at which the step to `level` begins, or -1. */
  acceptedBefore(level: number): number {
    for (let at = level - 1; at >= Math.max(this.#first, level - 1 - MAX_WRONG_LEVELS); at--)
      if (this.marks[at] === ACCEPTED) return at;
    return -1;
  }

  /** True if an increase is a replacement of the meter or the opposite of a `drop`, rather than consumption. */
  isJump(from: number, to: number): boolean {
    const before = this.#values[from] as number;
    const after = this.#values[to] as number;
    if (!isFarApart(before, after)) return false;
    const amount = after - before;
    // Usually the next step is enough to accept this one.
    const next = to < this.#last && this.marks[to + 1] === ACCEPTED ? (this.#values[to + 1] as number) : after;
    if (before >= 0 && IMPLAUSIBLE * (next - after) >= amount) return false;
    const nearby = this.#nearby;
    nearby.measure(from, to, ACCEPTED);
    const most = nearby.most(this.#levels.gap(from, to));
    // A negative reading before a positive one is an error code.
    if (before < 0) return after >= 0 && amount > UNUSUAL * most;
    if (nearby.count === 0) return before >= 1 && amount > IMPOSSIBLE * before;
    // A frozen reading may catch up for all the time in which it has not changed.
    if (before > 0 && amount <= nearby.most(this.#levels.elapsed(from, to))) return false;
    return isReplacement(before, after, most);
  }

  /**
   * Returns what the meter has counted across a rollover or since a reset. Any other decrease is a correction with a
   * negative amount, or NaN if it is a `drop`.
   */
  amountOfDecrease(from: number, to: number, { rollover, maxRate }: Holding): number {
    const before = this.#values[from] as number;
    const after = this.#values[to] as number;
    if (after === 0 && rollover === 0) return 0;
    const gap = this.#levels.gap(from, to);
    this.#nearby.measure(from, to, ACCEPTED);
    const most = this.#nearby.most(gap);
    if (after >= 0 && !isOrdinaryStep(after, before)) {
      const plausible = maxRate === undefined ? UNUSUAL * most : maxRate * gap;
      const wrapped = rollover - before + after;
      if (before <= rollover && wrapped <= Math.max(plausible, NEAR_ROLLOVER * rollover)) return wrapped;
      if (after <= plausible) return after;
    }
    // The newest reading is more likely the start of a dip than the end of an error.
    if (to === this.#last && this.#levels.counts[to] === 1) return Number.NaN;
    if (!isFarApart(after, before)) return after - before;
    // A large negative amount is worse than an error that does not cancel, so this accepts fewer steps than `isJump`.
    const isLarge = before > IMPLAUSIBLE * after || before - after > EXCESSIVE * most;
    return isLarge || isReplacement(after, before, most) ? Number.NaN : after - before;
  }

  /** True unless a rule before `rule` has marked the level. */
  #isKept(level: number, rule: number): boolean {
    return (this.marks[level] as number) >= rule;
  }

  /** A spike rises abruptly, and the meter then continues from where it was. It may be mixed with dips. */
  #markSpikeUntil(peak: number): void {
    const values = this.#values;
    const earliest = Math.max(this.#first, peak - MAX_SPIKE_LEVELS);
    for (let to = peak + 1, tried = -1; to <= Math.min(this.#last, peak + NEIGHBORS); to++) {
      const after = values[to] as number;
      const previous = values[to - 1] as number;
      const isCounting = tried >= 0 && previous <= after && !isFarApart(previous, after);
      if (isCounting || !(after > tried && after < (values[peak] as number))) continue;
      tried = after;
      for (let from = peak - 1, before = Number.NEGATIVE_INFINITY; from >= earliest; from--) {
        const value = values[from] as number;
        if (!(value <= after && value > before)) continue;
        before = value;
        if (!this.#isShifted(from, to) && !this.#isSpike(from, peak, to)) continue;
        for (let level = from + 1; level < to; level++)
          if ((values[level] as number) > after) this.marks[level] = SPIKE;
        return;
      }
    }
  }

  /** True if the levels in between are all too high by one amount, as with a misread digit. */
  #isShifted(from: number, to: number): boolean {
    const values = this.#values;
    const after = values[to] as number;
    const rise = (values[from + 1] as number) - (values[from] as number);
    const mismatch = Math.abs(rise - ((values[to - 1] as number) - after));
    if (!(UNUSUAL * mismatch < rise && (values[from + 1] as number) > after)) return false;
    this.#nearby.measure(from, to, SPIKE);
    const plausible = UNUSUAL * this.#nearby.most(this.#levels.gap(to - 1, to));
    return mismatch < plausible && rise > plausible && after > plausible && !this.#continuesEarlier(from, from + 1);
  }

  #isSpike(from: number, peak: number, to: number): boolean {
    const values = this.#values;
    const nearby = this.#nearby;
    const before = values[from] as number;
    const after = values[to] as number;
    let top = from + 1;
    while (!((values[top] as number) > after)) top++;
    const rise = (values[top] as number) - before;
    if (rise <= 2 * (after - before)) return false;
    // Low readings other than 0 suggest that the meter has counted up again after a reset.
    let lows = 0;
    let intervals = 1;
    for (let level = from + 1; level < to; level++) {
      if ((values[level] as number) > 0 && (values[level] as number) < before) lows++;
      intervals += this.#levels.counts[level] as number;
    }
    if (lows > 1) return false;
    if (!nearby.measureRise(from, to, SPIKE)) {
      if (lows > 0 || this.#continuesEarlier(from, peak) || this.#isUsualHeight(from, to, before + rise)) return false;
      nearby.measure(from, to, SPIKE);
    }
    if (nearby.count === 0) return before > 0;
    if (isFarApart(before, after) && after - before > IMPLAUSIBLE * intervals * nearby.median()) return false;
    const most = nearby.most(Math.max(this.#levels.gap(from, top), this.#levels.gap(to - 1, to)));
    if (before > UNUSUAL * most) return rise > UNUSUAL * most;
    // The fall may be a reset, so the spike must be short and high. The largest step nearby may be another defect.
    const median = nearby.median();
    const isHigh = rise > IMPLAUSIBLE * most || (before > UNUSUAL * median && rise > EXCESSIVE * median);
    return isHigh && to - from <= NEIGHBORS;
  }

  /** True if the peak returns to a reading from before `from`, which is then part of a dip. */
  #continuesEarlier(from: number, peak: number): boolean {
    for (let level = Math.max(this.#first, from - NEIGHBORS); level < from; level++) {
      const value = this.#values[level] as number;
      const step = (this.#values[peak] as number) - value;
      // Error codes repeat too, but usually not for long.
      const isHeld = (this.#levels.counts[level] as number) > COUNTING_STEPS;
      if (step === 0 ? isHeld : step > 0 && IMPOSSIBLE * step < value) return true;
    }
    return false;
  }

  /** Tells correct readings after a dip from a spike: most readings around them are then about as high. */
  #isUsualHeight(from: number, to: number, height: number): boolean {
    const middle = ((this.#values[to] as number) + height) / 2;
    let balance = 0;
    for (let level = Math.max(this.#first, from - NEIGHBORS); level <= Math.min(this.#last, to + NEIGHBORS); level++) {
      const value = this.#values[level] as number;
      // Repeated zeros are more likely an outage than a confirmation, unless the spike rises from 0.
      const weight =
        value > 0 || this.#values[from] === 0 ? Math.min(NEIGHBORS, this.#levels.counts[level] as number) : 1;
      if (value <= UNUSUAL * height) balance += value > middle ? weight : -weight;
    }
    return balance > 0;
  }

  /** A dip ends with the first reading that is as high as the one before it. */
  #markDipAfter(from: number): void {
    const before = this.#values[from] as number;
    const limit = Math.min(this.#last, from + 1 + MAX_WRONG_LEVELS);
    let to = from + 1;
    while (to <= limit && ((this.#values[to] as number) < before || !this.#isKept(to, DIP))) to++;
    if (to > limit || this.#isReset(from, to)) to = this.#isAveraged(from + 1) ? from + 2 : from;
    for (let level = from + 1; level < to; level++) if (this.#isKept(level, DIP)) this.marks[level] = DIP;
  }

  /** A logger that averages its samples records one value between the last reading and the reset. */
  #isAveraged(level: number): boolean {
    if (level >= this.#last || this.#levels.counts[level] !== 1) return false;
    const value = this.#values[level] as number;
    const next = this.#values[level + 1] as number;
    return value < (this.#values[level - 1] as number) && next >= 0 && isFarApart(next, value);
  }

  /** After a reset, a meter counts up from about 0. After a dip, it returns to its earlier reading at once. */
  #isReset(from: number, to: number): boolean {
    const values = this.#values;
    const before = values[from] as number;
    let lowestAt = from;
    let lowestPositive = before;
    // The largest step, and the most increases in a row, on the way back.
    let rise = 0;
    let riseGap = 0;
    let increases = 0;
    for (let level = from + 1, previous = from, inRow = 0; level <= to; level++) {
      const value = Math.min(before, values[level] as number);
      if (!this.#isKept(level, DIP) || value < 0) continue;
      if (value < (values[lowestAt] as number)) lowestAt = level;
      if (value > 0 && value < lowestPositive) lowestPositive = value;
      const step = value - (values[previous] as number);
      if (step !== 0) inRow = step > 0 ? inRow + 1 : 0;
      increases = Math.max(increases, inRow);
      if (step > rise) {
        rise = step;
        riseGap = this.#levels.gap(previous, level);
      }
      previous = level;
    }
    const lowest = values[lowestAt] as number;
    if (lowestAt === from || isOrdinaryStep(lowest, before)) return false;
    const isGradual = lowestPositive <= UNUSUAL * rise && UNUSUAL * rise < before - lowest;
    if (isGradual && increases > NEIGHBORS) return true;
    const nearby = this.#nearby;
    const isSteady = nearby.measureRise(from, to, DIP) || nearby.hasTinySteps;
    if (!isSteady) nearby.measure(from, to, DIP);
    const plausible = UNUSUAL * nearby.most(this.#levels.gap(from, lowestAt));
    const startsLow = lowestPositive <= plausible;
    if (isGradual ? startsLow || !isSteady : startsLow && increases >= COUNTING_STEPS) return true;
    if (nearby.count === 0) return !isSteady && (before <= 1 || increases > 1 || !this.#isClose(from, to));
    return !nearby.hasTinySteps && lowest <= plausible && rise <= UNUSUAL * nearby.most(riseGap);
  }

  #isClose(from: number, to: number): boolean {
    const before = this.#values[from] as number;
    return this.#values[to] === before || isOrdinaryStep(before, this.#values[to] as number);
  }
}
