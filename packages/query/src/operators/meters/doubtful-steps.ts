/* Finds the steps that the rules accept, but that are large enough for a warning. This never changes a result. */

import { isOrdinaryStep, type Levels, NEIGHBORS } from "./levels.ts";

/** A step is doubtful if its amount and its rate exceed this many times those of most steps around it. */
const DOUBTFUL = 30;
/** The same for an ordinary step, which is more likely a short load after standby. */
export const DOUBTFUL_IF_ORDINARY = 1000;
/** Among erratic readings, most steps may be wrong too, so this many small ones are enough. */
const FEW_STEPS = 3;

/** Returns the increase that leads to a level. It is 0 for the first one. */
export function stepTo({ values }: Levels, level: number): number {
  return level < 1 ? 0 : (values[level] as number) - (values[level - 1] as number);
}

/**
 * Returns a size below which none of the consecutive increases between two levels is doubtful. If there are enough of
 * them, a doubtful one must dwarf at least FEW_STEPS others, and therefore the third smallest.
 */
export function minDoubtfulStep({ values, length }: Levels, from: number, to: number): number {
  if (to - from < 2 * FEW_STEPS) return 0;
  const last = Math.min(length - 1, to + NEIGHBORS);
  let smallest = Number.POSITIVE_INFINITY;
  let second = smallest;
  let third = smallest;
  for (let level = Math.max(0, from - NEIGHBORS); level < last; level++) {
    const step = (values[level + 1] as number) - (values[level] as number);
    if (!(step > 0 && step < third)) continue;
    third = Math.max(second, step);
    second = Math.min(second, Math.max(smallest, step));
    smallest = Math.min(smallest, step);
  }
  return DOUBTFUL * third;
}

export function isDoubtfulStep(levels: Levels, from: number, to: number, amount: number): boolean {
  const isOrdinary = isOrdinaryStep(levels.values[from] as number, levels.values[to] as number);
  const maxStep = amount / (isOrdinary ? DOUBTFUL_IF_ORDINARY : DOUBTFUL);
  // Similar steps follow when a machine has started.
  const next = to + 1 < levels.length ? stepTo(levels, to + 1) : 0;
  if (isOrdinary && (stepTo(levels, from) >= maxStep || next >= maxStep)) return false;
  const maxRate = maxStep / levels.gap(from, to);
  let isErratic = false;
  let steps = 0;
  let smallSteps = 0;
  for (let level = Math.max(1, from + 1 - NEIGHBORS); level <= Math.min(levels.length - 1, to + NEIGHBORS); level++) {
    const step = stepTo(levels, level);
    const value = levels.values[level] as number;
    // This decrease is too large for rounding, and too small for a reset.
    isErratic ||= step < 0 && -step < DOUBTFUL * value && !isOrdinaryStep(value, value - step);
    if (!(step > 0) || (level > from && level <= to)) continue;
    steps++;
    if (step < maxStep && step < maxRate * levels.gap(level - 1, level)) smallSteps++;
  }
  return 2 * smallSteps > steps || (isErratic && smallSteps >= FEW_STEPS);
}
