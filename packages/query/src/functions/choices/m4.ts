import { RingtideError } from "@ringtide/common";
import { type Column, concatBatches, lowerBound, MAX_TIME, MIN_TIME, takeRows } from "@ringtide/tsfile";
import { comparerOf, extremesOf, isNaNAt } from "../order.ts";
import { type Points, ticksIn, valuesOf } from "../points.ts";
import type { Chooser, ChooserMaker } from "./chooser.ts";

/** Selects the first, minimum, maximum and last point of each window. Windows are sized in points or in ticks. */
export const m4: ChooserMaker = (_, parameters) => {
  const numberOf = (name: string) => BigInt(parameters.get(name) ?? 0);
  const [points, ticks] = [numberOf("windowSize"), numberOf("timeInterval")];
  if ((points === 0n) === (ticks === 0n))
    throw new RingtideError("SQL_SEMANTIC", "m4 needs either 'windowSize' or 'timeInterval'");
  const size = points + ticks;
  const step = numberOf("slidingStep") || size;
  if (step < size)
    throw new RingtideError("SQL_SEMANTIC", `m4 windows cannot overlap: 'slidingStep' must be at least ${size}`);
  if (ticks === 0n) return new M4({ begin: 0n, end: MAX_TIME, size, step }, "points");
  return new M4({ begin: numberOf("displayWindowBegin"), end: numberOf("displayWindowEnd"), size, step }, "ticks");
};

class M4 implements Chooser {
  #windows: Windows;
  readonly #counts: "points" | "ticks";
  #seen = 0;
  /** The current, incomplete window, and those of its points that may still be selected. */
  #window = -1n;
  #open: Points | undefined;

  constructor(windows: Windows, counts: "points" | "ticks") {
    this.#windows = windows;
    this.#counts = counts;
  }

  get isOpen(): boolean {
    return this.#open !== undefined;
  }

  add(points: Points): Points | undefined {
    if (points.rows === 0) return undefined;
    const open = this.#open;
    const joined = open === undefined ? points : concatBatches([open, points]);
    const before = open?.rows ?? 0;
    const parts = this.#partsOf(points).map(({ window, from, to }) => ({
      window,
      from: from + before,
      to: to + before,
    }));
    const [first] = parts;
    if (open !== undefined) {
      if (first?.window === this.#window) parts[0] = { ...first, from: 0 };
      else parts.unshift({ window: this.#window, from: 0, to: before });
    }
    const last = parts.pop();
    if (last === undefined) return undefined;
    const outline = outlineOf(valuesOf(joined));
    this.#window = last.window;
    this.#open = takeRows(joined, Uint32Array.from(outline(last.from, last.to, false)));
    const rows = parts.flatMap(({ from, to }) => outline(from, to, true));
    return takeRows(joined, Uint32Array.from(rows));
  }

  end(): Points | undefined {
    const open = this.#open;
    this.#open = undefined;
    return open && takeRows(open, Uint32Array.from(outlineOf(valuesOf(open))(0, open.rows, true)));
  }

  #partsOf(points: Points) {
    const seen = this.#seen;
    this.#seen += points.rows;
    if (this.#counts === "points")
      return partsIn(
        this.#windows,
        BigInt(seen),
        Float64Array.from({ length: points.rows }, (_, row) => row),
      );
    const { first, ticks } = ticksIn(points);
    if (this.#windows.begin === MIN_TIME) this.#windows = { ...this.#windows, begin: first };
    return partsIn(this.#windows, first, ticks);
  }
}

/** Returns a function that finds the distinct rows of the first, minimum, maximum and last value. */
function outlineOf(values: Column): (from: number, to: number, isWhole: boolean) => readonly number[] {
  const compare = comparerOf(values);
  const extremes = extremesOf(values);
  return (from, to, isWhole) => {
    const last = to - 1;
    // Skip an extreme that equals the last value, but only once the window is complete and its last point is known.
    const isShown = (row: number) => isWhole && !isNaNAt(values, last) && compare(row, last) === 0;
    const between = extremes(from, to).filter((row) => !isShown(row));
    return [...new Set([from, ...between, last])].sort((a, b) => a - b);
  };
}

/** Window i starts at `begin + i × step` and spans `size` positions, which are ticks or points. */
interface Windows {
  readonly begin: bigint;
  /** No window extends beyond this position. */
  readonly end: bigint;
  readonly size: bigint;
  /** At least `size`, so that windows do not overlap. */
  readonly step: bigint;
}

/** Consecutive rows of one window. */
interface WindowPart {
  readonly window: bigint;
  readonly from: number;
  readonly to: number;
}

/** Splits rows into window parts, skipping rows outside any window. `positions` ascend and are relative to `first`. */
function partsIn({ begin, end, size, step }: Windows, first: bigint, positions: Float64Array): readonly WindowPart[] {
  const parts: WindowPart[] = [];
  const rowAt = (position: bigint, from: number) => lowerBound(positions, Number(position - first), from);
  let from = rowAt(begin, 0);
  while (from < positions.length) {
    const position = first + BigInt(positions[from] as number);
    const window = (position - begin) / step;
    const start = begin + window * step;
    if (position >= end) break;
    const to = rowAt(start + size < end ? start + size : end, from);
    if (to > from) parts.push({ window, from, to });
    from = Math.max(to, rowAt(start + step, to));
  }
  return parts;
}
