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
}

/** Reduces the points to columns, in runs that are connected. A column keeps its extremes, so no spike is lost. */
function runsOf({ xs, ys, breaks }: Curve, pen: Pen): Column[][] {
  const runs: Column[][] = [];
  let column: Column | undefined;
  for (let at = 0; at < xs.length; at++) {
    const y = ys[at] ?? Number.NaN;
    if (Number.isNaN(y)) {
      column = undefined;
      continue;
    }
    const x = Math.round(pen.x(xs[at] ?? 0));
    if (column?.x === x) {
      column.last = y;
      column.low = Math.min(column.low, y);
      column.high = Math.max(column.high, y);
      continue;
    }
    if (column === undefined || breaks.has(at)) runs.push([]);
    column = { x, first: y, last: y, low: y, high: y };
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
function addOpenSteps({ xs, ys, end }: Curve, { x, y }: Pen, line: Path2D): void {
  ys.forEach((value, at) => {
    if (Number.isNaN(value) || Number.isFinite(ys[at + 1])) return;
    line.moveTo(x(xs[at] ?? 0), y(value));
    line.lineTo(x(xs[at + 1] ?? end), y(value));
  });
}

/** Uses the context's current colors. */
export function drawCurve(curve: Curve, pen: Pen): void {
  const { context, y, ratio } = pen;
  const width = 1.5 * ratio;
  const [line, dots] = [new Path2D(), new Path2D()];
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
      line.moveTo(before.x, y(before.last));
      if (curve.isHeld) line.lineTo(x, y(before.last));
      line.lineTo(x, y(first));
    });
  }
  if (curve.isHeld) {
    addOpenSteps(curve, pen, line);
    // Only the last point has a dot, which shows since when the series has been silent.
    const last = curve.xs.at(-1) ?? 0;
    if (last > 0) dots.arc(pen.x(last), y(curve.ys.at(-1) ?? 0), 2.5 * ratio, 0, 2 * Math.PI);
  }
  context.lineWidth = width;
  context.stroke(line);
  context.fill(dots);
}
