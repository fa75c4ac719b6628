/* The uPlot instance, which provides the axes, the cursor and the selection. Both of its scales run from 0 to 1. */

import uPlot from "uplot";
import { drawBand } from "./bands.ts";
import { type Curve, isBand } from "./curve.ts";
import { drawCloud, drawCurve, type Pen } from "./draw.ts";
import type { Lane, Layout } from "./lanes.ts";
import type { Mark, Range } from "./time.ts";
import { drawBars } from "./time-bars.ts";

export interface Picture {
  readonly curves: readonly Curve[];
  readonly range: Range;
  readonly scales: readonly Lane[];
  readonly layout: Layout;
  readonly stateColors: ReadonlyMap<string, string>;
  /** In pixels. Another size needs a new canvas. */
  readonly fontSize: number;
  readonly xMarks: readonly Mark[];
  readonly isCompact: boolean;
  /** Both get fractions of the plot's width and height. */
  readonly onCursor: (cursor: Cursor | undefined) => void;
  readonly onSelect: ((from: number, to: number) => void) | undefined;
}

export interface Cursor {
  readonly x: number;
  readonly y: number;
}

export const TOP_PADDING = 8;
export const DEFAULT_FONT_SIZE = 11;
const FONT_FAMILY = "Inter, system-ui, sans-serif";
const DOT_SPACING_PIXELS = 8;
const LEAST_SELECTION_PIXELS = 4;
/** Fifty dense curves take several frames, so that the page keeps responding. */
const SLICE_MS = 20;
/** This many curves are always drawn in the first frame, so that a dashboard on a slow computer does not flicker. */
const CURVES_AT_ONCE = 12;

export function axisWidth({ layout: { marks }, fontSize }: Picture): number {
  const letters = Math.max(4, ...marks.map(([, label]) => label.length));
  return Math.round(12 + 0.62 * fontSize * letters);
}

export function timeAxisHeight(fontSize: number, isCompact: boolean): number {
  return Math.round(6 + fontSize * (isCompact ? 1.3 : 2.7));
}

/** The curves that share a scale with this one. */
export function laneOf(curve: Curve, { scales }: Picture): Lane {
  return scales.find((lane) => lane.includes(curve)) ?? [curve];
}

/** A canvas understands neither variables nor `light-dark()`. */
function resolve(color: string, { root }: uPlot): string {
  root.style.color = color;
  return getComputedStyle(root).color;
}

/** Draws the curves from `first` on for one slice of time, and returns the number of the next one. */
function draw(plot: uPlot, picture: Picture, first: number): number {
  const { curves, range, layout, stateColors, fontSize, isCompact } = picture;
  const endMs = performance.now() + SLICE_MS;
  const { ctx: context, bbox: box } = plot;
  const ratio = (uPlot.pxRatio * fontSize) / DEFAULT_FONT_SIZE;
  const resolved = new Map([...new Set(stateColors.values())].map((color) => [color, resolve(color, plot)]));
  const colorOf = (state: string): string => resolved.get(stateColors.get(state) ?? "") ?? "";
  const background = resolve("var(--surface)", plot);
  const perTick = box.width / Number(range.to - range.from);
  context.save();
  context.beginPath();
  context.rect(box.left - 4 * ratio, 0, box.width + 8 * ratio, box.top + box.height + 4 * ratio);
  context.clip();
  context.font = `${fontSize * uPlot.pxRatio}px ${FONT_FAMILY}`;
  let next = first;
  for (const curve of curves.slice(first)) {
    const place = layout.places[next++] ?? Number;
    context.fillStyle = resolve(curve.color, plot);
    context.strokeStyle = context.fillStyle;
    const pen: Pen = {
      context,
      ratio,
      x: (x) => box.left + x * perTick,
      y: (y) => box.top + (1 - place(y)) * box.height,
      hasDots: !isCompact && curve.xs.length * DOT_SPACING_PIXELS * ratio < box.width,
      background,
      floor: isCompact ? box.top + box.height : undefined,
    };
    if (isBand(curve.kind)) drawBand(curve, pen, { of: colorOf, text: resolve("var(--text)", plot) });
    else if (curve.barWidths !== undefined) drawBars(curve, laneOf(curve, picture), pen);
    else if (curve.readX !== undefined) drawCloud(curve, pen);
    else drawCurve(curve, pen);
    if (next >= CURVES_AT_ONCE && performance.now() > endMs) break;
  }
  context.restore();
  return next;
}

function axisOf(fontSize: number, marks: () => readonly Mark[]): uPlot.Axis {
  return {
    font: `${fontSize}px ${FONT_FAMILY}`,
    gap: 6,
    lineGap: 1.3,
    space: 1,
    stroke: (plot) => resolve("var(--muted)", plot),
    grid: { width: 1, stroke: (plot) => resolve("color-mix(in srgb, var(--border) 60%, var(--surface))", plot) },
    ticks: { show: false },
    splits: () => marks().map(([at]) => at),
    values: () => marks().map(([, label]) => label),
  };
}

/** Each redraw shows what `current` returns. */
export function createCanvas(parent: HTMLElement, current: () => Picture): uPlot {
  const onCursor = ({ cursor: { left = -1, top = 0 }, over }: uPlot): void =>
    current().onCursor(left < 0 ? undefined : { x: left / over.clientWidth, y: 1 - top / over.clientHeight });
  const onSelect = (plot: uPlot): void => {
    const { left, width } = plot.select;
    const whole = plot.over.clientWidth;
    plot.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
    if (width >= LEAST_SELECTION_PIXELS) current().onSelect?.(left / whole, (left + width) / whole);
  };
  let frame = 0;
  const stop = (): void => cancelAnimationFrame(frame);
  const drawFrom = (plot: uPlot, picture: Picture, first: number): void => {
    stop();
    const next = draw(plot, picture, first);
    if (next < picture.curves.length) frame = requestAnimationFrame(() => drawFrom(plot, picture, next));
  };
  const { fontSize, isCompact } = current();
  const options: uPlot.Options = {
    width: parent.clientWidth,
    height: parent.clientHeight,
    padding: [TOP_PADDING, Math.round(fontSize * (isCompact ? 1.3 : 2.9)), 0, 0],
    legend: { show: false },
    cursor: { y: false, points: { show: false }, drag: { x: current().onSelect !== undefined, setScale: false } },
    scales: { x: { time: false, range: [0, 1] }, y: { range: [0, 1] } },
    series: [{}, { paths: () => null, points: { show: false } }],
    axes: [
      { ...axisOf(fontSize, () => current().xMarks), size: timeAxisHeight(fontSize, isCompact) },
      { ...axisOf(fontSize, () => current().layout.marks), size: () => axisWidth(current()) },
    ],
    hooks: {
      draw: [(plot) => drawFrom(plot, current(), 0)],
      destroy: [stop],
      setCursor: [onCursor],
      setSelect: [onSelect],
    },
  };
  const corners = [0, 1];
  return new uPlot(options, [corners, corners], parent);
}
