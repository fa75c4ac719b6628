import type { TimeRange } from "@ringtide/engine";
import type { Side } from "../operators/fill-rows.ts";
import type { WindowGrid } from "../operators/window-grid.ts";
import { earlier, isEmptyRange, later } from "../ranges.ts";
import type { WindowSteps } from "../window-spec.ts";

export interface OuterWindow {
  readonly first: bigint;
  readonly last: bigint;
  readonly label: bigint;
}

/**
 * The windows of GROUP BY, continued before and after its range. Where the end of the range cuts a window, the part cut
 * off counts as a window too.
 */
export class OuterWindows {
  readonly #steps: WindowSteps;
  readonly #grid: WindowGrid;
  readonly #label: "first" | "last";
  /** Number of windows in the range. */
  readonly #count: bigint;

  constructor(steps: WindowSteps, grid: WindowGrid, label: "first" | "last") {
    this.#steps = steps;
    this.#grid = grid;
    this.#label = label;
    // Not `grid.count`: the grid leaves out days that the time zone skips.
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

  /** The times that windows have which reach into the range from that side. More, if their lengths differ. */
  reachedFrom(side: Side, range: TimeRange): TimeRange {
    const { reach } = this.#steps;
    const length = this.#steps.last(0n) - this.#steps.first(0n) + 1n;
    if (this.#steps.first(1n) > this.#steps.last(0n)) return range;
    return side === "before"
      ? { from: range.from, to: earlier(range.to + 2n * length, this.#end) }
      : { from: later(range.from - 2n * length, reach.from), to: range.to };
  }

  /** `range`, and on both sides the times at which a window that reaches into it may begin or end. */
  around(range: TimeRange): TimeRange {
    if (isEmptyRange(range) || this.#steps.first(1n) > this.#steps.last(0n)) return range;
    const length = this.#steps.last(0n) - this.#steps.first(0n) + 1n;
    return { from: range.from - 2n * length, to: range.to + 2n * length };
  }

  /**
   * The times on that side of the range. A rough bound leaves out windows that are further than `farthest` from every
   * row of the range.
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

  /**
   * Up to `most` windows that can contain the point at `time` or points beyond it, the nearest first, as far as they
   * reach into `range`.
   */
  from(side: Side, time: bigint, most: number, range: TimeRange): OuterWindow[] {
    const found: OuterWindow[] = [];
    if (side === "before") {
      let window = earlier(this.#steps.at(time), -1n);
      for (; found.length < most && this.#steps.last(window) >= range.from; window--) {
        const { first, last, label } = this.#window(window);
        // A window that begins before the range still ends with the range, at the latest.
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

  /** The part of `range` that lies beyond these windows. */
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

  /** The first window after the range that ends at or after the time. */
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
