import type { TimeRange } from "../reads.ts";

/**
 * Finds the time ranges that overlap a given one: an interval tree over the ranges sorted by start. The root of
 * positions [low, high) is their middle. It compares times as doubles, whose rounding can only add candidates.
 */
export class RangeTree<T extends TimeRange> {
  readonly #ranges: readonly T[];
  /** The positions in `#ranges`, sorted by start. */
  readonly #order: Uint32Array;
  readonly #starts: Float64Array;
  /** The greatest end in the subtree of each node. */
  readonly #ends: Float64Array;

  constructor(ranges: readonly T[]) {
    const starts = ranges.map(({ from }) => Number(from));
    this.#ranges = ranges;
    this.#order = Uint32Array.from(ranges.keys()).sort((a, b) => (starts[a] as number) - (starts[b] as number));
    this.#starts = Float64Array.from(this.#order, (at) => starts[at] as number);
    this.#ends = new Float64Array(ranges.length);
    this.#fillEnds(0, ranges.length);
  }

  #fillEnds(low: number, high: number): number {
    if (low === high) return Number.NEGATIVE_INFINITY;
    const node = (low + high) >>> 1;
    const { to } = this.#ranges[this.#order[node] as number] as T;
    const end = Math.max(Number(to), this.#fillEnds(low, node), this.#fillEnds(node + 1, high));
    this.#ends[node] = end;
    return end;
  }

  /** The ranges that have a time in [first, last], in their original order. */
  overlapping(first: bigint, last: bigint): T[] {
    const candidates: number[] = [];
    this.#search(0, this.#ranges.length, Number(first), Number(last), candidates);
    return candidates
      .sort((a, b) => a - b)
      .map((at) => this.#ranges[at] as T)
      .filter(({ from, to }) => from <= last && to >= first);
  }

  #search(low: number, high: number, first: number, last: number, candidates: number[]): void {
    const node = (low + high) >>> 1;
    if (low === high || (this.#ends[node] as number) < first) return;
    this.#search(low, node, first, last, candidates);
    if ((this.#starts[node] as number) > last) return;
    candidates.push(this.#order[node] as number);
    this.#search(node + 1, high, first, last, candidates);
  }
}
