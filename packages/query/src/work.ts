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

export function isSorted(order: Uint32Array, from: number, to: number, compare: Compare): boolean {
  for (let at = from + 1; at < to; at++) if (compare(order[at - 1] as number, order[at] as number) > 0) return false;
  return true;
}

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

const RADIX = 2048;

/** A stable radix sort by `keys[item]`, which are integers less than 2^53 apart. It suits thousands of items or more. */
export function* sortByIntegers(order: Uint32Array, keys: readonly number[], descending: boolean): Work<void> {
  const { min, max } = keyRange(order, keys);
  for (let unit = 1; unit <= max - min; unit *= RADIX) {
    sortByDigit(order, keys, descending ? max : min, unit);
    yield;
  }
}

function keyRange(order: Uint32Array, keys: readonly number[]): { min: number; max: number } {
  let min = Number.POSITIVE_INFINITY;
  let max = Number.NEGATIVE_INFINITY;
  for (let at = 0; at < order.length; at++) {
    const key = keys[order[at] as number] as number;
    if (key < min) min = key;
    if (key > max) max = key;
  }
  return { min, max };
}

/** Sorts by one digit of the keys' distance from `origin`. */
function sortByDigit(order: Uint32Array, keys: readonly number[], origin: number, unit: number): void {
  const items = order.slice();
  const digits = new Uint16Array(items.length);
  const starts = new Uint32Array(RADIX + 1);
  for (let at = 0; at < items.length; at++) {
    const digit = (Math.abs((keys[items[at] as number] as number) - origin) / unit) & (RADIX - 1);
    digits[at] = digit;
    (starts[digit + 1] as number)++;
  }
  for (let digit = 1; digit < RADIX; digit++) (starts[digit] as number) += starts[digit - 1] as number;
  for (let at = 0; at < items.length; at++) order[(starts[digits[at] as number] as number)++] = items[at] as number;
}

export async function paced<T>(work: Work<T>, pacer: Pacer): Promise<T> {
  for (let step = work.next(); ; step = work.next()) {
    if (step.done === true) return step.value;
    if (pacer.isDue) await pacer.pace();
  }
}
