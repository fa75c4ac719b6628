/* The points of one line, as the plot draws them. */

import type { Cell } from "../api/sql.ts";

/** The number of lines in a plot. */
export const MAX_CURVES = 50;

/** The exact time and value of a point. */
export type Reading = readonly [time: bigint, value: string, remark?: string];

export interface Curve {
  readonly label: string;
  /** A CSS color. */
  readonly color: string;
  /** A BOOLEAN is drawn as steps, and the axis of integers has no fractions. */
  readonly kind: "boolean" | "integer" | "real";
  /** Ticks since the start of the plot's range, ascending. */
  readonly xs: readonly number[];
  /** The values minus `origin`. NaN interrupts the line. */
  readonly ys: readonly number[];
  /** Keeps the last digits of large INT64 values, which a double would lose. */
  readonly origin: bigint;
  /** Of the finite `ys`. If there are none, `low` is greater than `high`. */
  readonly low: number;
  readonly high: number;
  /** The points that follow an outage, to which no line leads. */
  readonly breaks: ReadonlySet<number>;
  readonly read: (at: number) => Reading;
}

const KINDS: Readonly<Record<string, Curve["kind"]>> = {
  BOOLEAN: "boolean",
  INT32: "integer",
  INT64: "integer",
  FLOAT: "real",
  DOUBLE: "real",
};

/** Returns undefined for a type that cannot be drawn. */
export function kindOf(type: string): Curve["kind"] | undefined {
  return KINDS[type];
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
): Pick<Curve, "ys" | "origin" | "low" | "high"> & { readonly skipped: number } {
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
  return { ys, origin, low, high, skipped };
}

/** An interval is an outage if it is this many times the usual one. */
export const OUTAGE_FACTOR = 6;
const NEIGHBORS = 5;

/** The median interval that leads to the points from `from` to before `to`, or 0. */
function usualInterval(xs: readonly number[], from: number, to: number): number {
  const intervals: number[] = [];
  const stride = Math.ceil((to - from) / 200);
  for (let at = Math.max(1, from); at < Math.min(to, xs.length); at += stride)
    intervals.push((xs[at] ?? 0) - (xs[at - 1] ?? 0));
  return intervals.sort((a, b) => a - b)[(intervals.length - 1) >> 1] ?? 0;
}

/** Compares each interval with those on both sides, so that a series stays connected when its rate changes. */
export function outagesOf(xs: readonly number[]): Set<number> {
  const breaks = new Set<number>();
  const least = OUTAGE_FACTOR * usualInterval(xs, 1, xs.length);
  if (xs.length < NEIGHBORS) return breaks;
  for (let at = 1; at < xs.length; at++) {
    const interval = (xs[at] ?? 0) - (xs[at - 1] ?? 0);
    if (interval <= least) continue;
    const usual = Math.max(usualInterval(xs, at - NEIGHBORS, at), usualInterval(xs, at + 1, at + 1 + NEIGHBORS));
    if (usual > 0 && interval > OUTAGE_FACTOR * usual) breaks.add(at);
  }
  return breaks;
}

/** Makes a curve of single points in ascending order. */
export function pointCurve(
  head: Pick<Curve, "label" | "color" | "kind" | "xs">,
  cells: readonly Cell[],
  timeOf: (at: number) => bigint,
): Curve & { readonly skipped: number } {
  const breaks = outagesOf(head.xs);
  // A BOOLEAN that is written only when it changes keeps its value, however long the interval is.
  if (head.kind === "boolean") for (const at of breaks) if (cells[at - 1] !== cells[at - 2]) breaks.delete(at);
  return { ...head, ...valuesOf(cells, head.kind), breaks, read: (at) => [timeOf(at), String(cells[at])] };
}

/** Returns the first of the points that are nearest to `x`, or -1 if there are none. */
export function nearest({ xs }: Curve, x: number): number {
  const firstFrom = (least: number): number => {
    let [low, high] = [0, xs.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((xs[middle] ?? 0) < least) low = middle + 1;
      else high = middle;
    }
    return low;
  };
  const after = firstFrom(x);
  const [left = -Infinity, right = Infinity] = [xs[after - 1], xs[after]];
  return xs.length === 0 ? -1 : x - left < right - x ? firstFrom(left) : after;
}
