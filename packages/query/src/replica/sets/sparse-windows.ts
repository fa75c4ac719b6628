import { ERA_SPAN, lowerBound } from "@ringtide/tsfile";
import type { WindowGrid } from "../../operators/window-grid.ts";
import type { WindowSpec } from "../../window-spec.ts";

/** The windows that overlap one era. Times are offsets in the era, and windows have their numbers in the grid. */
export interface EraWindows {
  /** The window after the last one. */
  readonly end: number;
  /** The first window that ends at or after the time. */
  from(time: number): number;
  first(window: number): number;
  last(window: number): number;
}

/** Finds the windows of points at a cost that does not depend on the number of empty windows, unlike `WindowChunk`. */
export class SparseWindows {
  readonly grid: WindowGrid;
  readonly #spec: WindowSpec | undefined;
  #known: { readonly base: bigint; readonly windows: EraWindows } | undefined;

  constructor(grid: WindowGrid, spec: WindowSpec | undefined) {
    this.grid = grid;
    this.#spec = spec;
  }

  inEra(base: bigint): EraWindows {
    if (this.#known?.base !== base) this.#known = { base, windows: this.#windowsOf(base) };
    return this.#known.windows;
  }

  /** True if each window contains either all of a time span or none of it. */
  readonly canTakeWhole = (base: bigint, first: number, last: number): boolean => {
    const windows = this.inEra(base);
    for (let at = windows.from(first); at < windows.end && windows.first(at) <= last; at++)
      if (windows.first(at) > first || windows.last(at) < last) return false;
    return true;
  };

  #windowsOf(base: bigint): EraWindows {
    const [grid, spec] = [this.grid, this.#spec];
    const start = grid.firstEndingFrom(base);
    const end = Math.max(start, grid.lastBeginningBy(base + ERA_SPAN - 1n) + 1);
    if (spec?.kind !== "regular" || spec.interval >= ERA_SPAN || spec.step >= ERA_SPAN) {
      const { firsts, lasts } = grid.edges(start, end, base);
      return {
        end,
        from: (time) => start + lowerBound(lasts, time),
        first: (window) => firsts[window - start] as number,
        last: (window) => lasts[window - start] as number,
      };
    }
    // Windows that overlap the era start less than an era away from it, so all these numbers are exact.
    const [origin, step, length] = [Number(grid.first(start) - base), Number(spec.step), Number(spec.interval)];
    const lastTime = Number(spec.last - base);
    const first = (window: number) => origin + (window - start) * step;
    return {
      end,
      from: (time) => (time > lastTime ? end : start + Math.max(0, Math.ceil((time - origin - length + 1) / step))),
      first,
      last: (window) => Math.min(first(window) + length - 1, lastTime),
    };
  }
}
