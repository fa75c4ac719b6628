/* Lists of numbers, such as the rows of a table of devices. */

import { firstWhere, type Steps } from "@ringtide/common";
import { rowNumbers } from "@ringtide/tsfile";
import { sortOrder } from "../work.ts";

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
  *of(count: number): Steps<Uint32Array> {
    const known = this.#sorted;
    if (known.length >= count) return known;
    const added = rowNumbers(known.length, count);
    yield* sortOrder(added, this.#compare);
    const sorted = known.length === 0 ? added : yield* this.#merge(known, added);
    if (sorted.length > this.#sorted.length) this.#sorted = sorted;
    return sorted;
  }

  *#merge(known: Uint32Array, added: Uint32Array): Steps<Uint32Array> {
    const merged = new Uint32Array(known.length + added.length);
    let from = 0;
    for (let at = 0; at < added.length; at++) {
      const item = added[at] as number;
      const to = firstWhere(from, known.length, (place) => this.#compare(known[place] as number, item) > 0);
      if (to > from) merged.set(known.subarray(from, to), from + at);
      merged[to + at] = item;
      from = to;
      if ((at + 1) % SEARCHES_PER_STEP === 0) yield;
    }
    merged.set(known.subarray(from), from + added.length);
    return merged;
  }
}

export function rowsAt(rows: Uint32Array, positions: Uint32Array): Uint32Array {
  const taken = new Uint32Array(positions.length);
  for (let at = 0; at < taken.length; at++) taken[at] = rows[positions[at] as number] as number;
  return taken;
}

export function joined(lists: readonly Uint32Array[]): Uint32Array {
  const all = new Uint32Array(lists.reduce((count, { length }) => count + length, 0));
  let count = 0;
  for (const list of lists) {
    all.set(list, count);
    count += list.length;
  }
  return all;
}
