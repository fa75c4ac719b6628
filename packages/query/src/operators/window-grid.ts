import type { TimeRange } from "@ringtide/engine";
import { ERA_SPAN } from "@ringtide/tsfile";
import type { WindowSpec } from "../window-spec.ts";

/** A sequence of windows in time order, with inclusive ends. Windows may overlap or leave gaps. */
export interface WindowGrid {
  readonly count: number;
  /** True if the windows neither overlap nor leave gaps. */
  readonly isAdjacent: boolean;
  first(window: number): bigint;
  last(window: number): bigint;
  label(window: number): bigint;
  /** Returns the first window that ends at or after the time, or `count` if there is none. */
  firstEndingFrom(time: bigint): number;
  /** Returns the last window that starts at or before the time, or −1 if there is none. */
  lastBeginningBy(time: bigint): number;
  /**
   * Returns the first and last times of windows [from, to), as offsets from the start of an era that all of them
   * overlap. A time outside the era may be rounded, but remains outside.
   */
  edges(from: number, to: number, base: bigint): WindowEdges;
  /** Returns the labels of windows [from, to), as offsets from the start of their era. */
  labels(from: number, to: number, base: bigint): Float64Array;
}

export interface WindowEdges {
  readonly firsts: Float64Array;
  readonly lasts: Float64Array;
}

export function windowGrid(spec: WindowSpec): WindowGrid {
  return spec.kind === "regular" ? new RegularGrid(spec) : new ListedGrid(spec);
}

/** A grid of one window, for aggregates without GROUP BY time. */
export function wholeRange(range: TimeRange): WindowGrid {
  return new ListedGrid({ kind: "listed", firsts: [range.from], lasts: [range.to], labels: [0n] });
}

class RegularGrid implements WindowGrid {
  readonly count: number;
  readonly #spec: Extract<WindowSpec, { kind: "regular" }>;

  constructor(spec: Extract<WindowSpec, { kind: "regular" }>) {
    this.#spec = spec;
    this.count = spec.count;
  }

  get isAdjacent(): boolean {
    return this.count <= 1 || this.#spec.step === this.#spec.interval;
  }

  first(window: number): bigint {
    return this.#spec.first + BigInt(window) * this.#spec.step;
  }

  last(window: number): bigint {
    const end = this.first(window) + this.#spec.interval - 1n;
    return end < this.#spec.last ? end : this.#spec.last;
  }

  label(window: number): bigint {
    const { label, interval, step } = this.#spec;
    if (label === "first") return this.first(window);
    return step < interval ? this.first(window) + interval - 1n : this.last(window);
  }

  firstEndingFrom(time: bigint): number {
    const { first, last, interval, step } = this.#spec;
    if (time > last) return this.count;
    const distance = time - interval + 1n - first;
    if (distance <= 0n) return 0;
    const window = (distance + step - 1n) / step;
    return window < BigInt(this.count) ? Number(window) : this.count;
  }

  lastBeginningBy(time: bigint): number {
    const distance = time - this.#spec.first;
    if (distance < 0n) return -1;
    const window = distance / this.#spec.step;
    return window < BigInt(this.count) ? Number(window) : this.count - 1;
  }

  edges(from: number, to: number, base: bigint): WindowEdges {
    const { last, interval, step } = this.#spec;
    if (interval >= ERA_SPAN || step >= ERA_SPAN) return edgesOneByOne(this, from, to, base);
    // Windows that overlap the era start less than an era away from it, so all these numbers are exact.
    const firsts = steps(Number(this.first(from) - base), Number(step), to - from);
    const length = Number(interval);
    const end = Number(last - base);
    return { firsts, lasts: firsts.map((first) => Math.min(first + length - 1, end)) };
  }

  labels(from: number, to: number, base: bigint): Float64Array {
    const offsets = steps(Number(this.label(from) - base), Number(this.#spec.step), to - from);
    // The end of the range may clip the last window.
    if (to > from) offsets[to - from - 1] = Number(this.label(to - 1) - base);
    return offsets;
  }
}

function steps(first: number, step: number, count: number): Float64Array {
  const numbers = new Float64Array(count);
  for (let i = 0; i < count; i++) numbers[i] = first + i * step;
  return numbers;
}

function edgesOneByOne(grid: WindowGrid, from: number, to: number, base: bigint): WindowEdges {
  const firsts = new Float64Array(to - from);
  const lasts = new Float64Array(to - from);
  for (let i = 0; i < firsts.length; i++) {
    firsts[i] = Number(grid.first(from + i) - base);
    lasts[i] = Number(grid.last(from + i) - base);
  }
  return { firsts, lasts };
}

class ListedGrid implements WindowGrid {
  readonly count: number;
  readonly #spec: Extract<WindowSpec, { kind: "listed" }>;
  #isAdjacent: boolean | undefined;

  constructor(spec: Extract<WindowSpec, { kind: "listed" }>) {
    this.#spec = spec;
    this.count = spec.firsts.length;
  }

  get isAdjacent(): boolean {
    this.#isAdjacent ??= this.#spec.firsts.every((first, at) => at === 0 || first === this.last(at - 1) + 1n);
    return this.#isAdjacent;
  }

  first(window: number): bigint {
    return this.#spec.firsts[window] as bigint;
  }
  last(window: number): bigint {
    return this.#spec.lasts[window] as bigint;
  }
  label(window: number): bigint {
    return this.#spec.labels[window] as bigint;
  }

  firstEndingFrom(time: bigint): number {
    return firstWhere(0, this.count, (window) => this.last(window) >= time);
  }

  lastBeginningBy(time: bigint): number {
    return firstWhere(0, this.count, (window) => this.first(window) > time) - 1;
  }

  edges(from: number, to: number, base: bigint): WindowEdges {
    return edgesOneByOne(this, from, to, base);
  }

  labels(from: number, to: number, base: bigint): Float64Array {
    return Float64Array.from({ length: to - from }, (_, i) => Number(this.label(from + i) - base));
  }
}

/**
 * Binary-searches [from, to) for the first window that passes the test, and returns `to` if none does. The test must
 * also hold for all later windows.
 */
export function firstWhere(from: number, to: number, test: (window: number) => boolean): number {
  let low = from;
  let high = to;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (test(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
