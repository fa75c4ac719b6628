/* Draws a curve. uPlot's own lines need common times for all series, and omit a point that stands alone. */

import type { Curve } from "./curve.ts";

export interface Pen {
  readonly context: CanvasRenderingContext2D;
  /** Convert to canvas pixels. */
  readonly x: (x: number) => number;
  readonly y: (y: number) => number;
  /** Canvas pixels per CSS pixel, and more if the font is enlarged. */
  readonly ratio: number;
  readonly hasDots: boolean;
  /** The color behind the plot. */
  readonly background: string;
  /** Where the filled area below the line ends, if there is one. */
  readonly floor: number | undefined;
}

/** The points in one column of pixels. */
interface Column {
  readonly x: number;
  readonly first: number;
  last: number;
  low: number;
  high: number;
  isPartial: boolean;
}

/** In CSS pixels. */
const DASHES = [4, 3];
const RING_RADIUS = 3;
/** A larger cloud has smaller points. */
const MAX_SPARSE_POINTS = 1000;

/** Reduces the points to columns, in runs that are connected. A column keeps its extremes, so no spike is lost. */
function runsOf({ xs, ys, breaks, partial }: Curve, pen: Pen): Column[][] {
  const runs: Column[][] = [];
  let column: Column | undefined;
  for (let at = 0; at < xs.length; at++) {
    const y = ys[at] ?? Number.NaN;
    if (Number.isNaN(y)) {
      column = undefined;
      continue;
    }
    const x = Math.round(pen.x(xs[at] ?? 0));
    const isPartial = partial?.has(at) === true;
    if (column?.x === x) {
      column.isPartial ||= isPartial;
      column.last = y;
      column.low = Math.min(column.low, y);
      column.high = Math.max(column.high, y);
      continue;
    }
    if (column === undefined || breaks.has(at)) runs.push([]);
    column = { x, first: y, last: y, low: y, high: y, isPartial };
    runs.at(-1)?.push(column);
  }
  return runs;
}

function fillBelow(run: readonly Column[], { context, y }: Pen, floor: number): void {
  const area = new Path2D();
  area.moveTo(run[0]?.x ?? 0, floor);
  for (const { x, high } of run) area.lineTo(x, y(high));
  area.lineTo(run.at(-1)?.x ?? 0, floor);
  context.globalAlpha = 0.12;
  context.fill(area);
  context.globalAlpha = 1;
}

/** Adds the steps that lead to no finite value: the last one, and those before a NaN. */
function addOpenSteps({ xs, ys, end, partial }: Curve, { x, y }: Pen, solid: Path2D, dashed: Path2D): void {
  ys.forEach((value, at) => {
    if (Number.isNaN(value) || Number.isFinite(ys[at + 1])) return;
    const line = partial?.has(at) ? dashed : solid;
    line.moveTo(x(xs[at] ?? 0), y(value));
    line.lineTo(x(xs[at + 1] ?? end), y(value));
  });
}

/** Draws a ring at each point whose window is partial. */
function drawRings({ xs, ys, partial }: Curve, { context, x, y, ratio, background }: Pen): void {
  context.save();
  context.fillStyle = background;
  context.lineWidth = 1.5 * ratio;
  for (const at of partial?.keys() ?? []) {
    context.beginPath();
    context.arc(x(xs[at] ?? 0), y(ys[at] ?? 0), RING_RADIUS * ratio, 0, 2 * Math.PI);
    context.fill();
    context.stroke();
  }
  context.restore();
}

/** Draws the points of an XY plot. They are translucent, so that dense areas are darker. */
export function drawCloud(curve: Curve, pen: Pen): void {
  const { context, x, y, ratio } = pen;
  const isSparse = curve.xs.length <= MAX_SPARSE_POINTS;
  const radius = (isSparse ? 2.5 : 1.25) * ratio;
  context.globalAlpha = isSparse ? 0.75 : 0.5;
  curve.xs.forEach((place, at) => {
    const [left, top] = [x(place), y(curve.ys[at] ?? 0)];
    if (isSparse) {
      context.beginPath();
      context.arc(left, top, radius, 0, 2 * Math.PI);
      context.fill();
    } else context.fillRect(left - radius, top - radius, 2 * radius, 2 * radius);
  });
  context.globalAlpha = 1;
  drawRings(curve, pen);
}

/** Uses the context's current colors. The line to a partial window is dashed. */
export function drawCurve(curve: Curve, pen: Pen): void {
  const { context, y, ratio } = pen;
  const width = 1.5 * ratio;
  const [solid, dashed, dots] = [new Path2D(), new Path2D(), new Path2D()];
  for (const run of runsOf(curve, pen)) {
    if (pen.floor !== undefined) fillBelow(run, pen, pen.floor);
    run.forEach((column, at) => {
      const { x, first, low, high } = column;
      // Rectangles are many times faster than a path that zigzags through dense points.
      context.fillRect(x - width / 2, y(high) - width / 2, width, y(low) - y(high) + width);
      if (!curve.isHeld && (pen.hasDots || run.length === 1)) {
        dots.moveTo(x, y(high));
        dots.arc(x, y(high), (pen.hasDots ? 2.5 : 1.5) * ratio, 0, 2 * Math.PI);
      }
      const before = run[at - 1];
      if (before === undefined || (x - before.x <= 1 && low <= before.high && high >= before.low)) return;
      const line = before.isPartial || (column.isPartial && !curve.isHeld) ? dashed : solid;
      line.moveTo(before.x, y(before.last));
      if (curve.isHeld) line.lineTo(x, y(before.last));
      line.lineTo(x, y(first));
    });
  }
  if (curve.isHeld) {
    addOpenSteps(curve, pen, solid, dashed);
    // Only the last point has a dot, which shows since when the series has been silent.
    const last = curve.xs.at(-1) ?? 0;
    if (last > 0) dots.arc(pen.x(last), y(curve.ys.at(-1) ?? 0), 2.5 * ratio, 0, 2 * Math.PI);
  }
  context.lineWidth = width;
  context.stroke(solid);
  context.setLineDash(DASHES.map((length) => length * ratio));
  context.stroke(dashed);
  context.setLineDash([]);
  context.fill(dots);
  drawRings(curve, pen);
}
