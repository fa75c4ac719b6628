import { type ColumnBatch, concatBatches, takeRows } from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import { compareRows, type KeyValues, keyValues, type SortKey } from "./sort-keys.ts";

const ROWS_A_TURN = 4096;

/**
 * Row indexes being sorted, with the first number of their first key, so that most comparisons read adjacent memory.
 */
interface Sorted {
  readonly places: Uint32Array;
  readonly firsts: Float64Array;
}

interface Merge {
  one: number;
  other: number;
  at: number;
  readonly middle: number;
  readonly end: number;
}

/** Sorts buffered batches. It numbers their rows consecutively, and merge-sorts these indexes. */
export class HeldRows {
  readonly #batches: readonly ColumnBatch[];
  readonly #values: readonly (readonly KeyValues[])[];
  readonly #batchOf: Uint32Array;
  /** The index of the first row of each batch. */
  readonly #starts: readonly number[];

  constructor(batches: readonly ColumnBatch[], keys: readonly SortKey[]) {
    const starts: number[] = [];
    let count = 0;
    for (const { rows } of batches) {
      starts.push(count);
      count += rows;
    }
    this.#batches = batches;
    this.#values = batches.map((batch) => keys.map((key) => keyValues(batch, key)));
    this.#starts = starts;
    this.#batchOf = new Uint32Array(count);
    for (const [at, { rows }] of batches.entries()) {
      const start = starts[at] as number;
      this.#batchOf.fill(at, start, start + rows);
    }
  }

  /** Returns all row indexes in sorted order. The sort is stable. */
  async inOrder(pacer: QueryPacer): Promise<Uint32Array> {
    const count = this.#batchOf.length;
    let from: Sorted = { places: new Uint32Array(count), firsts: new Float64Array(count) };
    for (let place = 0; place < count; place++) from.places[place] = place;
    for (const [at, [values]] of this.#values.entries())
      if (values !== undefined) from.firsts.set(values.first, this.#starts[at]);
    let to: Sorted = { places: new Uint32Array(count), firsts: new Float64Array(count) };
    let ends = this.#runsIn(from);
    while (ends.length > 1) {
      let start = 0;
      for (let run = 0; run < ends.length; run += 2) {
        const middle = ends[run] as number;
        const end = ends[run + 1] ?? middle;
        const merge = { one: start, other: middle, at: start, middle, end };
        while (merge.at < end) {
          this.#mergeSome(from, to, merge);
          if (pacer.isDue) await pacer.pace();
        }
        start = end;
      }
      [from, to] = [to, from];
      ends = ends.filter((_, run) => run % 2 === 1 || run === ends.length - 1);
    }
    return from.places;
  }

  /** Finds the runs that are already sorted, reversing descending ones in place. Returns the end of each run. */
  #runsIn({ places, firsts }: Sorted): Uint32Array {
    const count = places.length;
    const isInOrder = (at: number) => this.#isInOrder(firsts[at - 1] as number, firsts[at] as number, at - 1, at);
    const ends = new Uint32Array(count);
    let runs = 0;
    for (let start = 0, end = 1; start < count; start = end++) {
      const isReverse = end < count && !isInOrder(end);
      while (end < count && isInOrder(end) !== isReverse) end++;
      if (isReverse) reverse(places, firsts, start, end);
      ends[runs++] = end;
    }
    return ends.slice(0, runs);
  }

  /** Merges up to ROWS_A_TURN rows of two runs, so that the caller can yield in between. */
  #mergeSome(from: Sorted, to: Sorted, merge: Merge): void {
    let { one, other, at } = merge;
    const { middle, end } = merge;
    const turn = Math.min(end, at + ROWS_A_TURN);
    const { places, firsts } = from;
    for (; at < turn; at++) {
      let isOne = other === end;
      if (!isOne && one < middle) {
        const first = firsts[one] as number;
        const second = firsts[other] as number;
        isOne =
          first < second ||
          (first === second && this.#isInOrder(first, second, places[one] as number, places[other] as number));
      }
      const next = isOne ? one++ : other++;
      to.places[at] = places[next] as number;
      to.firsts[at] = firsts[next] as number;
    }
    merge.one = one;
    merge.other = other;
    merge.at = at;
  }

  #isInOrder(first: number, second: number, a: number, b: number): boolean {
    if (first !== second) return first < second;
    const ofA = this.#batchOf[a] as number;
    const ofB = this.#batchOf[b] as number;
    const [rowOfA, rowOfB] = [a - (this.#starts[ofA] as number), b - (this.#starts[ofB] as number)];
    return compareRows(this.#values[ofA] ?? [], rowOfA, this.#values[ofB] ?? [], rowOfB) <= 0;
  }

  /** Returns the rows at these indexes, stopping before the first that is in another era. */
  take(places: Uint32Array): ColumnBatch {
    const counts = new Uint32Array(this.#batches.length);
    const base = this.#baseOf(places[0] as number);
    let count = 0;
    while (count < places.length && this.#baseOf(places[count] as number) === base) {
      const batch = this.#batchOf[places[count++] as number] as number;
      counts[batch] = (counts[batch] as number) + 1;
    }
    const next = new Uint32Array(counts.length);
    for (let batch = 1; batch < next.length; batch++)
      next[batch] = (next[batch - 1] as number) + (counts[batch - 1] as number);
    const starts = next.slice();
    const rows = new Uint32Array(count);
    const sources = new Uint32Array(count);
    for (let i = 0; i < count; i++) {
      const place = places[i] as number;
      const batch = this.#batchOf[place] as number;
      const at = next[batch] as number;
      rows[at] = place - (this.#starts[batch] as number);
      sources[i] = at;
      next[batch] = at + 1;
    }
    const parts = this.#batches.flatMap((batch, at) =>
      counts[at] === 0 ? [] : [takeRows(batch, rows.subarray(starts[at], next[at]))],
    );
    return takeRows(concatBatches(parts), sources);
  }

  #baseOf(place: number): bigint | undefined {
    return this.#batches[this.#batchOf[place] as number]?.times?.base;
  }
}

function reverse(places: Uint32Array, firsts: Float64Array, start: number, end: number): void {
  for (let low = start, high = end - 1; low < high; low++, high--) {
    const [place, first] = [places[low] as number, firsts[low] as number];
    places[low] = places[high] as number;
    firsts[low] = firsts[high] as number;
    places[high] = place;
    firsts[high] = first;
  }
}
