import { firstWhere } from "@ringtide/common";
import { rowNumbers } from "@ringtide/tsfile";
import { sortOrder, type Work } from "./work.ts";

const SEARCHES_PER_STEP = 256;

/** Keeps the items of an append-only list sorted. Only new items are compared, and equal ones stay in list order. */
export class GrowingOrder {
  readonly #compare: (a: number, b: number) => number;
  /** Replaced and never changed, because other queries may be reading it. */
  #sorted: Uint32Array;

  /** The first `sortedCount` items must be in order already. */
  constructor(compare: (a: number, b: number) => number, sortedCount = 0) {
    this.#compare = compare;
    this.#sorted = rowNumbers(0, sortedCount);
  }

  get sizeBytes(): number {
    return this.#sorted.byteLength;
  }

  /** Returns the first `count` items in order. Later ones may be among them. */
  *of(count: number): Work<Uint32Array> {
    const known = this.#sorted;
    if (known.length >= count) return known;
    const added = rowNumbers(known.length, count);
    yield* sortOrder(added, this.#compare);
    const sorted = known.length === 0 ? added : yield* this.#merge(known, added);
    if (sorted.length > this.#sorted.length) this.#sorted = sorted;
    return sorted;
  }

  *#merge(known: Uint32Array, added: Uint32Array): Work<Uint32Array> {
    const merged = new Uint32Array(known.length + added.length);
    let from = 0;
    for (let at = 0; at < added.length; at++) {
      const item = added[at] as number;
      const to = this.#firstAfter(item, known, from);
      for (; from < to; from++) merged[from + at] = known[from] as number;
      merged[to + at] = item;
      if ((at + 1) % SEARCHES_PER_STEP === 0) yield;
    }
    merged.set(known.subarray(from), from + added.length);
    return merged;
  }

  /** Searches in growing steps, because the place of the next item is near if there are many. */
  #firstAfter(item: number, known: Uint32Array, from: number): number {
    const isAfter = (place: number): boolean => this.#compare(known[place] as number, item) > 0;
    let low = from;
    let step = 1;
    for (; low + step <= known.length && !isAfter(low + step - 1); step *= 2) low += step;
    return firstWhere(low, Math.min(known.length, low + step - 1), isAfter);
  }
}
