/* Bars over time. Each covers its window, which the curves of one scale share side by side. */

import type { ResultWindows } from "@ringtide/proto";
import type { Cell } from "../api/sql.ts";
import { type Curve, usualInterval, valuesOf } from "./curve.ts";
import type { Pen } from "./draw.ts";
import type { Range } from "./time.ts";
import { ESTIMATED } from "./windows.ts";

/** A day with a clock change, or a long month, is at most this much longer than usual. */
const MAX_STRETCH = 1.2;
/** The share of a window that is left empty on each side. */
const MARGIN = 0.06;
/** A single point has no neighbor to give its bar a width. */
const SINGLE_BAR_SHARE = 0.05;
const HATCH_SPACING_PIXELS = 6;

/** Makes bars of points in ascending order. Without windows, a bar reaches from its point to where the next is due. */
export function barCurve(
  head: Pick<Curve, "label" | "color" | "unit" | "kind" | "xs" | "end">,
  cells: readonly Cell[],
  timeOf: (at: number) => bigint,
  windows: ResultWindows | undefined,
): Curve & { readonly skipped: number } {
  const { xs } = head;
  const direction = windows?.isLabeledByEnd ? -1 : 1;
  const usual =
    Number(windows?.length ?? 0) || usualInterval(xs, 1, xs.length) || Math.max(1, SINGLE_BAR_SHARE * head.end);
  const barWidths = xs.map((x, at) => {
    const distance = Math.abs((xs[at + direction] ?? Infinity) - x);
    return distance < MAX_STRETCH * usual ? distance : usual;
  });
  return {
    ...head,
    ...valuesOf(cells, head.kind),
    isHeld: false,
    xs: xs.map((x, at) => x + (direction * (barWidths[at] ?? 0)) / 2),
    barWidths,
    breaks: new Set(),
    read: (at) => [timeOf(at), String(cells[at] ?? "no value")],
  };
}

/** Extends a range to the end of the last bar, which may be in the future. */
export function rangeWithBars(range: Range, curves: readonly Curve[]): Range {
  const ends = curves.map(({ xs, barWidths }) => (barWidths ? (xs.at(-1) ?? 0) + (barWidths.at(-1) ?? 0) / 2 : 0));
  const to = range.from + BigInt(Math.ceil(Math.max(0, ...ends)));
  return to > range.to ? { from: range.from, to } : range;
}

/** Returns the edges of a bar, in the units of `xs`. `lane` has the curves that share its scale. */
export function barEdges(curve: Curve, at: number, lane: readonly Curve[]): readonly [left: number, right: number] {
  const bars = lane.filter(({ barWidths }) => barWidths !== undefined);
  const shared = (curve.barWidths?.[at] ?? 0) * (1 - 2 * MARGIN);
  const width = shared / bars.length;
  const left = (curve.xs[at] ?? 0) - shared / 2 + bars.indexOf(curve) * width;
  return [left, left + width];
}

function drawHatched(area: Path2D, { context, ratio }: Pen): void {
  const { width, height } = context.canvas;
  context.save();
  context.lineWidth = 1.5 * ratio;
  context.stroke(area);
  context.clip(area);
  context.beginPath();
  for (let x = 0; x < width + height; x += HATCH_SPACING_PIXELS * ratio) {
    context.moveTo(x, 0);
    context.lineTo(x - height, height);
  }
  context.lineWidth = ratio;
  context.stroke();
  context.restore();
}

function drawFaint(area: Path2D, { context, ratio }: Pen): void {
  context.save();
  context.lineWidth = ratio;
  context.setLineDash([3 * ratio, 2 * ratio]);
  context.stroke(area);
  context.globalAlpha = 0.25;
  context.fill(area);
  context.restore();
}

/** Uses the context's current colors. The bars of partial windows are hatched, and estimates are faint. */
export function drawBars(curve: Curve, lane: readonly Curve[], pen: Pen): void {
  const { context, x, y } = pen;
  const zero = Math.round(y(-Number(curve.origin)));
  const hatched = new Path2D();
  const faint = new Path2D();
  curve.ys.forEach((value, at) => {
    if (Number.isNaN(value)) return;
    const [left = 0, right = 0] = barEdges(curve, at, lane).map((edge) => Math.round(x(edge)));
    // A value of zero keeps a line, which tells it from a window without a value.
    const height = Math.round(y(value)) - zero || -1;
    const reason = curve.partial?.get(at);
    if (reason === undefined) context.fillRect(left, zero, Math.max(1, right - left), height);
    else (reason === ESTIMATED ? faint : hatched).rect(left, zero, Math.max(1, right - left), height);
  });
  if (!curve.partial?.size) return;
  drawHatched(hatched, pen);
  drawFaint(faint, pen);
}
