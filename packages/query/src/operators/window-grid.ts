import { firstWhere } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import { ERA_SPAN, eraOf, lowerBound } from "@ringtide/tsfile";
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
  /** Returns the windows that overlap the era at `base`. */
  inEra(base: bigint): EraWindows;
  /** Returns the labels that are in the same era as the label of this window. */
  labelsAround(window: number): EraLabels;
}

/**
 * The windows that overlap one era. They keep their numbers, and times are offsets in the era, so that no bigint is
 * needed. A time outside the era may be rounded, but remains outside.
 */
export interface EraWindows {
  /** The window after the last one. */
  readonly end: number;
  first(window: number): number;
  last(window: number): number;
  /** Returns the first window that ends at or after the time. If there is none, the result is at least `end`. */
  firstEndingFrom(time: number): number;
  /** Returns the first window that starts after the time, or `end`. */
  firstStartingAfter(time: number): number;
}

/** The labels of the windows [from, to), as offsets from `base`. */
export interface EraLabels {
  readonly base: bigint;
  readonly from: number;
  readonly to: number;
  offsetOf(window: number): number;
}

/** True if each window contains either all of a time span or none of it. The times are offsets from `base`. */
export function isUndivided(grid: WindowGrid, base: bigint, first: number, last: number): boolean {
  const windows = grid.inEra(base);
  const earliest = windows.firstEndingFrom(first);
  const latest = windows.firstStartingAfter(last) - 1;
  return earliest > latest || (windows.first(latest) <= first && windows.last(earliest) >= last);
}

export function windowGrid(spec: WindowSpec): WindowGrid {
  return spec.kind === "regular" ? new RegularGrid(spec) : new ListedGrid(spec);
}

/** Without GROUP BY time, the whole range is one window. */
export function windowsOrRange(windows: WindowSpec | undefined, range: TimeRange): WindowGrid {
  if (windows !== undefined) return windowGrid(windows);
  return new ListedGrid({ kind: "listed", firsts: [range.from], lasts: [range.to], labels: [0n] });
}

class RegularGrid implements WindowGrid {
  readonly count: number;
  readonly #spec: Extract<WindowSpec, { kind: "regular" }>;
  #era: RegularWindows | ListedWindows | undefined;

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

  inEra(base: bigint): EraWindows {
    if (this.#era?.base !== base) {
      const isExact = this.#spec.interval < ERA_SPAN && this.#spec.step < ERA_SPAN;
      this.#era = isExact ? new RegularWindows(this, this.#spec, base) : new ListedWindows(this, base);
    }
    return this.#era;
  }

  labelsAround(window: number): EraLabels {
    const { base, from, to, offsetOf } = labelsAround(this, window);
    const first = offsetOf(from);
    const step = Number(this.#spec.step);
    // The end of the range may clip the last window.
    const last = offsetOf(to - 1);
    return { base, from, to, offsetOf: (other) => (other === to - 1 ? last : first + (other - from) * step) };
  }
}

class ListedGrid implements WindowGrid {
  readonly count: number;
  readonly #spec: Extract<WindowSpec, { kind: "listed" }>;
  readonly #eras = new Map<bigint, EraWindows>();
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

  inEra(base: bigint): EraWindows {
    let windows = this.#eras.get(base);
    if (windows === undefined) {
      windows = new ListedWindows(this, base);
      this.#eras.set(base, windows);
    }
    return windows;
  }

  labelsAround(window: number): EraLabels {
    return labelsAround(this, window);
  }
}

function labelsAround(grid: WindowGrid, window: number): EraLabels {
  const base = eraOf(grid.label(window));
  return {
    base,
    from: firstWhere(0, window, (other) => grid.label(other) >= base),
    to: firstWhere(window + 1, grid.count, (other) => grid.label(other) >= base + ERA_SPAN),
    offsetOf: (other) => Number(grid.label(other) - base),
  };
}

/** Computes its windows, so that empty ones cost nothing. They start less than an era away, so all numbers are exact. */
class RegularWindows implements EraWindows {
  readonly base: bigint;
  readonly end: number;
  readonly #start: number;
  readonly #origin: number;
  readonly #step: number;
  readonly #length: number;
  readonly #lastTime: number;

  constructor(grid: WindowGrid, spec: Extract<WindowSpec, { kind: "regular" }>, base: bigint) {
    this.base = base;
    this.#start = grid.firstEndingFrom(base);
    this.end = Math.max(this.#start, grid.lastBeginningBy(base + ERA_SPAN - 1n) + 1);
    this.#origin = Number(grid.first(this.#start) - base);
    this.#step = Number(spec.step);
    this.#length = Number(spec.interval);
    this.#lastTime = Number(spec.last - base);
  }

  first(window: number): number {
    return this.#origin + (window - this.#start) * this.#step;
  }

  last(window: number): number {
    return Math.min(this.first(window) + this.#length - 1, this.#lastTime);
  }

  firstEndingFrom(time: number): number {
    if (time > this.#lastTime) return this.end;
    return this.#start + Math.max(0, Math.ceil((time - this.#origin - this.#length + 1) / this.#step));
  }

  firstStartingAfter(time: number): number {
    return Math.min(this.end, this.#start + Math.max(0, Math.floor((time - this.#origin) / this.#step) + 1));
  }
}

class ListedWindows implements EraWindows {
  readonly base: bigint;
  readonly end: number;
  readonly #start: number;
  readonly #firsts: Float64Array;
  readonly #lasts: Float64Array;

  constructor(grid: WindowGrid, base: bigint) {
    this.base = base;
    this.#start = grid.firstEndingFrom(base);
    this.end = Math.max(this.#start, grid.lastBeginningBy(base + ERA_SPAN - 1n) + 1);
    this.#firsts = new Float64Array(this.end - this.#start);
    this.#lasts = new Float64Array(this.end - this.#start);
    for (let window = this.#start; window < this.end; window++) {
      this.#firsts[window - this.#start] = Number(grid.first(window) - base);
      this.#lasts[window - this.#start] = Number(grid.last(window) - base);
    }
  }

  first(window: number): number {
    return this.#firsts[window - this.#start] as number;
  }

  last(window: number): number {
    return this.#lasts[window - this.#start] as number;
  }

  firstEndingFrom(time: number): number {
    return this.#start + lowerBound(this.#lasts, time);
  }

  firstStartingAfter(time: number): number {
    return this.#start + lowerBound(this.#firsts, time + 1);
  }
}
