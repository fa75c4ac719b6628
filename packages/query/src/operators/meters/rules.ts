/*
 * Decides what the steps between the accepted levels of a meter count.
 *
 * An increase counts as it is, and a decrease is subtracted. The steps thus add up to the last reading minus the first,
 * whichever levels are ignored, and an error that ends cancels out even if no rule finds it. Only resets and replacements
 * break this sum. A reset ends within a few steps of 0, and a replacement halves or doubles the reading.
 */

import type { Holding } from "@ringtide/sql";
import { ACCEPTED } from "./defects.ts";
import { isClose, isFarApart, type Levels, MAX_WRONG_LEVELS } from "./levels.ts";
import { IMPLAUSIBLE, IMPOSSIBLE, NearbySteps, UNUSUAL } from "./nearby-steps.ts";
import { isRounding, WrongLevels } from "./wrong-levels.ts";

/** A rollover is plausible if it skips at most this fraction of the counter's range. */
const NEAR_ROLLOVER = 0.1;

export class MeterRules {
  /** For each level, its defect or ACCEPTED. */
  readonly marks: Uint8Array;
  readonly #levels: Levels;
  readonly #values: Float64Array;
  readonly #nearby: NearbySteps;
  readonly #wrongLevels: WrongLevels;
  /** The first and the last level that the rules may see. */
  #first = 0;
  #last = 0;

  constructor(levels: Levels) {
    this.#levels = levels;
    this.#values = levels.values;
    this.marks = new Uint8Array(levels.values.length);
    this.#nearby = new NearbySteps(levels, this.marks);
    this.#wrongLevels = new WrongLevels(levels, this.marks, this.#nearby);
  }

  /** Marks the wrong ones among the levels [first, last]. The other methods then refer to these levels. */
  mark(first: number, last: number): void {
    this.#first = first;
    this.#last = last;
    this.#nearby.limitTo(first, last);
    this.#wrongLevels.mark(first, last);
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
    return amount > IMPLAUSIBLE * most && amount > IMPOSSIBLE * nearby.most(this.#levels.gap(to - 1, to));
  }

  /**
   * Returns what the meter has counted across a rollover or since a reset. Any other decrease is a correction with a
   * negative amount, or NaN if it is a `drop`.
   */
  amountOfDecrease(from: number, to: number, { rollover, maxRate }: Holding): number {
    const before = this.#values[from] as number;
    const after = this.#values[to] as number;
    if (after === 0 && rollover === 0) return 0;
    if (after >= 0 && !isRounding(before, after)) {
      const gap = this.#levels.gap(from, to);
      const isSlight = isClose(after, before);
      // A slight fall is rarely a reset, so one large step nearby must not make it one.
      const step = isSlight ? this.#nearby.usual(from, to, ACCEPTED, gap) : this.#nearby.largest(from, to, gap);
      const plausible = maxRate === undefined ? UNUSUAL * step : maxRate * gap;
      const wrapped = rollover - before + after;
      if (!isSlight && before <= rollover && wrapped <= Math.max(plausible, NEAR_ROLLOVER * rollover)) return wrapped;
      if (after <= plausible) return after;
    }
    // The newest reading is more likely the start of a dip than the end of an error.
    const isNewest = to === this.#last && to === from + 1 && this.#levels.counts[to] === 1;
    return isNewest || isFarApart(after, before) ? Number.NaN : after - before;
  }
}
