import type { TimeRange } from "@ringtide/engine";
import type { Side } from "../operators/fill.ts";
import type { WindowGrid } from "../operators/window-grid.ts";
import { earlier, isEmptyRange, later } from "../ranges.ts";
import type { WindowSteps } from "../window-spec.ts";

export interface OuterWindow {
  readonly first: bigint;
  readonly last: bigint;
  readonly label: bigint;
}

/**
 * Extends the windows of GROUP BY before and after its range, for FILL. If the end of the range clips a window, the
 * clipped part counts as a window too.
 */
export class OuterWindows {
  readonly #steps: WindowSteps;
  readonly #grid: WindowGrid;
  readonly #label: "first" | "last";
  readonly #count: bigint;

  constructor(steps: WindowSteps, grid: WindowGrid, label: "first" | "last") {
    this.#steps = steps;
    this.#grid = grid;
    this.#label = label;
    // This differs from `grid.count`, because the grid omits days that the time zone skips.
    this.#count = steps.at(grid.first(grid.count - 1)) + 1n;
  }

  /** The last time that the windows of the range cover. */
  get #end(): bigint {
    return this.#grid.last(this.#grid.count - 1);
  }

  /** Length of the range, in ticks. */
  get span(): bigint {
    return this.#end - this.#grid.first(0) + 1n;
  }

  /** Extends `range` toward the query's range by the overlap of windows. The result may be wider than necessary. */
  reachedFrom(side: Side, range: TimeRange): TimeRange {
    const { reach } = this.#steps;
    const length = this.#steps.last(0n) - this.#steps.first(0n) + 1n;
    if (this.#steps.first(1n) > this.#steps.last(0n)) return range;
    return side === "before"
      ? { from: range.from, to: earlier(range.to + 2n * length, this.#end) }
      : { from: later(range.from - 2n * length, reach.from), to: range.to };
  }

  /** Extends `range` on both sides to cover every window that overlaps it. */
  around(range: TimeRange): TimeRange {
    if (isEmptyRange(range) || this.#steps.first(1n) > this.#steps.last(0n)) return range;
    const length = this.#steps.last(0n) - this.#steps.first(0n) + 1n;
    return { from: range.from - 2n * length, to: range.to + 2n * length };
  }

  /**
   * Returns the times on that side of the range, bounded roughly to exclude windows that are more than `farthest` away
   * from every row of the range.
   */
  rangeOf(side: Side, farthest: bigint | undefined): TimeRange {
    const { reach } = this.#steps;
    const lastWindow = this.#grid.count - 1;
    const length = this.#steps.last(0n) - this.#steps.first(0n) + 1n;
    // Calendar windows may be longer than the first one.
    const most = farthest === undefined ? undefined : farthest + 2n * length;
    if (side === "before") {
      const to = this.#grid.first(0) - 1n;
      return { from: most === undefined ? reach.from : later(reach.from, to - most), to };
    }
    const from = this.#end + 1n;
    return { from, to: most === undefined ? reach.to : earlier(reach.to, this.#grid.label(lastWindow) + most) };
  }

  /** Returns up to `most` windows that overlap `range` and may contain points at or beyond `time`, nearest first. */
  from(side: Side, time: bigint, most: number, range: TimeRange): OuterWindow[] {
    const found: OuterWindow[] = [];
    if (side === "before") {
      let window = earlier(this.#steps.at(time), -1n);
      for (; found.length < most && this.#steps.last(window) >= range.from; window--) {
        const { first, last, label } = this.#window(window);
        // A window that starts before the range is still clipped at the end of the range.
        found.push({ first, last: earlier(last, this.#end), label });
      }
      return found;
    }
    const rest = this.#cutOff();
    if (rest !== undefined && rest.last >= time) found.push(rest);
    let window = this.#firstEndingFrom(time);
    for (; found.length < most && this.#steps.first(window) <= range.to; window++) found.push(this.#window(window));
    return found;
  }

  /** Returns the part of `range` beyond these windows. */
  beyond(side: Side, windows: readonly OuterWindow[], range: TimeRange): TimeRange {
    const farthest = windows.at(-1);
    if (farthest === undefined) return { from: range.to, to: range.from - 1n };
    return side === "before"
      ? { from: range.from, to: farthest.first - 1n }
      : { from: farthest.last + 1n, to: range.to };
  }

  #window(window: bigint): OuterWindow {
    const { reach } = this.#steps;
    const first = later(this.#steps.first(window), reach.from);
    const last = earlier(this.#steps.last(window), reach.to);
    return { first, last, label: this.#label === "first" ? first : last };
  }

  #cutOff(): OuterWindow | undefined {
    const first = this.#end + 1n;
    const last = this.#steps.last(this.#count - 1n);
    return first > last ? undefined : { first, last, label: this.#label === "first" ? first : last };
  }

  /** Returns the first window after the range that ends at or after the time. */
  #firstEndingFrom(time: bigint): bigint {
    let low = this.#count;
    let high = later(this.#steps.at(time) + 1n, low);
    while (low < high) {
      const middle = (low + high) / 2n;
      if (this.#steps.last(middle) >= time) high = middle;
      else low = middle + 1n;
    }
    return low;
  }
}
