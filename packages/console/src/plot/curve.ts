/* The points of one line or band, as the plot draws them. */

import type { Cell } from "../api/sql.ts";

/** The number of lines in a plot. */
export const MAX_CURVES = 50;

/** The exact time and value of a point. */
export type Reading = readonly [time: bigint, value: string, remark?: string];

/** How numbers are drawn. `auto` draws steps for values that are sent on change, and lines for the others. */
export type Style = "auto" | "lines" | "steps" | "bars" | "xy";

export interface Curve {
  readonly label: string;
  /** A CSS color. */
  readonly color: string;
  readonly unit?: string | undefined;
  /** Booleans and texts are drawn as bands, and the axis of integers has no fractions. */
  readonly kind: "boolean" | "text" | "integer" | "real";
  /** Whether each value holds until the next one, however long that takes. Numbers are then drawn as steps. */
  readonly isHeld: boolean;
  /** Ticks since the start of the plot's range, ascending. A value from before the range is at 0. */
  readonly xs: readonly number[];
  /** Where the last step, or the last value of a band, ends. */
  readonly end: number;
  /** The values minus `origin`, or indexes into `states`. NaN interrupts the line. */
  readonly ys: readonly number[];
  /** The distinct values of a band. */
  readonly states: readonly string[];
  /** Keeps the last digits of large INT64 values, which a double would lose. */
  readonly origin: bigint;
  /** Of the finite `ys`. If there are none, `low` is greater than `high`. */
  readonly low: number;
  readonly high: number;
  /** The points that follow an outage, to which no line leads. */
  readonly breaks: ReadonlySet<number>;
  /** Set for bars: the length of each in ticks. `xs` are then their middles. */
  readonly barWidths?: readonly number[];
  /** The points whose windows are partial, with the reason. */
  readonly partial?: ReadonlyMap<number, string>;
  readonly read: (at: number) => Reading;
  /** Set in an XY plot, whose `xs` are places on the x-axis: the time or name of a point's row, and its exact x. */
  readonly readX?: (at: number) => { readonly title: string; readonly value: string };
}

/** What a scale needs to know about its values. */
export type ScaledValues = Pick<Curve, "kind" | "unit" | "origin" | "low" | "high" | "barWidths">;

/** Replaces the time axis in an XY plot. */
export type XAxis = ScaledValues & Pick<Curve, "label">;

const KINDS: Readonly<Record<string, Curve["kind"]>> = {
  BOOLEAN: "boolean",
  TEXT: "text",
  STRING: "text",
  INT32: "integer",
  INT64: "integer",
  FLOAT: "real",
  DOUBLE: "real",
};

/** Returns undefined for a type that cannot be drawn. */
export function kindOf(type: string): Curve["kind"] | undefined {
  return KINDS[type];
}

export function isBand(kind: Curve["kind"]): boolean {
  return kind === "boolean" || kind === "text";
}

export function isNumeric(type: string): boolean {
  const kind = kindOf(type);
  return kind !== undefined && !isBand(kind);
}

/** After the eight colors of the theme come darker and lighter mixtures of them. */
export function seriesColor(index: number): string {
  const color = `var(--series-${index % 8})`;
  const other = ["", "var(--text)", "var(--surface)"][Math.floor(index / 8) % 3];
  return other === "" ? color : `color-mix(in srgb, ${color} 62%, ${other})`;
}

/** Converts the cells of one column. `skipped` counts NaN and the infinities. */
export function valuesOf(
  cells: readonly Cell[],
  kind: Curve["kind"],
): Pick<Curve, "ys" | "states" | "origin" | "low" | "high"> & { readonly skipped: number } {
  if (isBand(kind)) {
    const distinct = [...new Set(cells)].filter((cell) => cell !== null);
    const indexes = new Map<Cell, number>(distinct.map((cell, at) => [cell, at]));
    const ys = cells.map((cell) => indexes.get(cell) ?? Number.NaN);
    return { ys, states: distinct.map(String), origin: 0n, low: 0, high: 0, skipped: 0 };
  }
  const first = cells.find((cell) => cell !== null);
  const isLarge = kind === "integer" && typeof first === "string" && Math.abs(Number(first)) > 1e12;
  const origin = isLarge ? (BigInt(first) / 1_000_000n) * 1_000_000n : 0n;
  let [low, high, skipped] = [Infinity, -Infinity, 0];
  const ys = cells.map((cell) => {
    if (cell === null) return Number.NaN;
    const y = Number(isLarge ? BigInt(cell) - origin : cell);
    if (!Number.isFinite(y)) {
      skipped++;
      return Number.NaN;
    }
    low = Math.min(low, y);
    high = Math.max(high, y);
    return y;
  });
  return { ys, states: [], origin, low, high, skipped };
}

/** An interval is an outage if it is this many times the usual one. */
export const OUTAGE_FACTOR = 6;
const NEIGHBORS = 5;

/** The median interval that leads to the points from `from` to before `to`, or 0. */
export function usualInterval(xs: readonly number[], from: number, to: number): number {
  const intervals: number[] = [];
  const stride = Math.ceil((to - from) / 200);
  for (let at = Math.max(1, from); at < Math.min(to, xs.length); at += stride)
    intervals.push((xs[at] ?? 0) - (xs[at - 1] ?? 0));
  return intervals.sort((a, b) => a - b)[(intervals.length - 1) >> 1] ?? 0;
}

/** Compares each interval with those on both sides, so that a series stays connected when its rate changes. */
export function outagesOf(xs: readonly number[], minOutage = 0): Set<number> {
  const breaks = new Set<number>();
  const least = Math.max(minOutage, OUTAGE_FACTOR * usualInterval(xs, 1, xs.length));
  if (xs.length < NEIGHBORS) return breaks;
  for (let at = 1; at < xs.length; at++) {
    const interval = (xs[at] ?? 0) - (xs[at - 1] ?? 0);
    if (interval <= least) continue;
    const usual = Math.max(usualInterval(xs, at - NEIGHBORS, at), usualInterval(xs, at + 1, at + 1 + NEIGHBORS));
    if (usual > 0 && interval > OUTAGE_FACTOR * usual) breaks.add(at);
  }
  return breaks;
}

/** Two intervals of a periodic series differ by less than this factor, despite jitter. */
const JITTER_FACTOR = 1.5;

/** Whether most intervals are like the one before. At random times, only one in five is. */
function isPeriodic(xs: readonly number[]): boolean {
  let similar = 0;
  for (let at = 2; at < xs.length; at++) {
    const middle = xs[at - 1] ?? 0;
    const ratio = ((xs[at] ?? 0) - middle) / (middle - (xs[at - 2] ?? 0));
    if (ratio < JITTER_FACTOR && ratio > 1 / JITTER_FACTOR) similar++;
  }
  return similar > 0 && similar > (xs.length - 2) / 2;
}

/**
 * Decides whether the values hold. A periodic series does not, because its silence is an outage. Points before the
 * range have negative `xs`.
 */
export function holds(kind: Curve["kind"], xs: readonly number[], cells: readonly Cell[], style: Style): boolean {
  if (style === "steps") return true;
  // A state that never repeats is sent on change, even if the machine has a fixed cycle.
  if (isBand(kind)) return !isPeriodic(xs) || cells.every((cell, at) => cell !== cells[at - 1]);
  const isFirstPoint = xs.length === 1 && (xs[0] ?? 0) >= 0;
  return style === "auto" && !isFirstPoint && !isPeriodic(xs);
}

/**
 * Describes a series of which only the ends of windows are left, and the extremes of each of `columns` columns. If it is
 * periodic, its shortest intervals are still alike, because one in each window leads to the next window.
 */
export function reducedTiming(
  xs: readonly number[],
  columns: number,
): { readonly isPeriodic: boolean; readonly minOutage: number } {
  const intervals = Float64Array.from(xs.slice(1), (x, at) => x - (xs[at] ?? 0)).sort();
  const quantile = (share: number): number => intervals[Math.floor(share * intervals.length)] ?? 0;
  const shortest = 0.8 / (2 + 2 * columns);
  return {
    isPeriodic: shortest * xs.length > 10 && quantile(shortest) < JITTER_FACTOR * quantile(shortest / 7),
    minOutage: (2 + columns) * quantile(0.9),
  };
}

/** The index of the first point to draw. Steps and bands begin with the last point before the range. */
export function firstDrawn({ kind, isHeld, xs }: Pick<Curve, "kind" | "isHeld" | "xs">): number {
  const first = firstFrom(xs, 0);
  if (first === 0 || xs[first] === 0) return first;
  const interval = (xs[first] ?? 0) - (xs[first - 1] ?? 0);
  const isContinued = isHeld || (isBand(kind) && interval <= OUTAGE_FACTOR * usualInterval(xs, 1, xs.length));
  return isContinued ? first - 1 : first;
}

/** The last value lasts until `end`, unless its series is periodic and has fallen silent. */
export function lastValueEnd({ isHeld, xs, end }: Pick<Curve, "isHeld" | "xs" | "end">): number {
  const last = xs.at(-1) ?? 0;
  const interval = usualInterval(xs, 1, xs.length);
  return Math.max(0, last, isHeld || end - last <= OUTAGE_FACTOR * interval ? end : last + interval);
}

/** Makes a curve of single points in ascending order, which may begin before the range. */
export function pointCurve(
  head: Pick<Curve, "label" | "color" | "unit" | "kind" | "isHeld" | "xs" | "end">,
  cells: readonly Cell[],
  timeOf: (at: number) => bigint,
  minOutage = 0,
): Curve & { readonly skipped: number } {
  const first = firstDrawn(head);
  const xs = head.xs.slice(first).map((x) => Math.max(0, x));
  return {
    ...head,
    ...valuesOf(cells.slice(first), head.kind),
    xs,
    end: lastValueEnd(head),
    breaks: head.isHeld ? new Set() : outagesOf(xs, minOutage),
    read: (at) => [timeOf(first + at), String(cells[first + at] ?? "no value")],
  };
}

/** The index of the first point at or after `x`. */
function firstFrom(xs: readonly number[], x: number): number {
  let [low, high] = [0, xs.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((xs[middle] ?? 0) < x) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the first of the points that are nearest to `x`, or -1 if there are none. */
export function nearest({ xs }: Curve, x: number): number {
  const after = firstFrom(xs, x);
  const [left = -Infinity, right = Infinity] = [xs[after - 1], xs[after]];
  return xs.length === 0 ? -1 : x - left < right - x ? firstFrom(xs, left) : after;
}

/** Returns the point whose value a step or band has at `x`, or -1. */
export function heldAt({ kind, isHeld, xs, breaks, end }: Curve, x: number): number {
  if (!isHeld && !isBand(kind)) return -1;
  const after = firstFrom(xs, x);
  if (xs[after] === x) return after;
  return x > end || breaks.has(after) ? -1 : after - 1;
}
