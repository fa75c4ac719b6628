import type { Pacer } from "@ringtide/common";

/** A computation that pauses periodically, so that its caller can yield to the event loop. */
export type Work<T> = Generator<void, T, void>;

export function isWork<T extends object>(made: T | Work<T>): made is Work<T> {
  return "next" in made;
}

/** Runs the work to completion without yielding. Use it only for input that is known to be small. */
export function atOnce<T extends object>(made: T | Work<T>): T {
  if (!isWork(made)) return made;
  let step = made.next();
  while (step.done !== true) step = made.next();
  return step.value;
}

const ITEMS_PER_STEP = 4096;

type Compare = (a: number, b: number) => number;

/** A stable merge sort that can pause, unlike the built-in one. */
export function* sortOrder(order: Uint32Array, compare: Compare): Work<void> {
  const left = new Uint32Array(order.length);
  let merged = 0;
  for (let width = 1; width < order.length; width *= 2)
    for (let from = 0; from + width < order.length; from += 2 * width) {
      merged += merge(order, left, from, width, compare);
      if (merged < ITEMS_PER_STEP) continue;
      merged = 0;
      yield;
    }
}

/** Merges the two sorted runs at `from`, and returns the number of comparisons. */
function merge(order: Uint32Array, left: Uint32Array, from: number, width: number, compare: Compare): number {
  const [middle, to] = [from + width, Math.min(order.length, from + 2 * width)];
  if (compare(order[middle - 1] as number, order[middle] as number) <= 0) return 1;
  for (let i = 0; i < width; i++) left[i] = order[from + i] as number;
  for (let i = 0, j = middle, at = from; i < width; at++) {
    const takesRight = j < to && compare(left[i] as number, order[j] as number) > 0;
    order[at] = (takesRight ? order[j++] : left[i++]) as number;
  }
  return to - from;
}

export async function paced<T>(work: Work<T>, pacer: Pacer): Promise<T> {
  for (let step = work.next(); ; step = work.next()) {
    if (step.done === true) return step.value;
    if (pacer.isDue) await pacer.pace();
  }
}
