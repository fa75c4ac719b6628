/* Draws texts and booleans as bands, in which each value has a color. */

import { compareNames } from "../ui/format.ts";
import { type Curve, seriesColor } from "./curve.ts";
import type { Pen } from "./draw.ts";

/** The colors that people expect for the states of a machine. */
const USUAL_COLORS: readonly (readonly [RegExp, string])[] = [
  [/^(run|running|on|ok|up|online)$/i, "var(--series-3)"],
  [/^(fault|error|alarm|failed|down)$/i, "light-dark(#d50000, #ff3b30)"],
  [/^(idle|standby|waiting|warning)$/i, "light-dark(#f0b400, #dcb030)"],
  [/^(false|off|stop|stopped|offline)$/i, "var(--border-strong)"],
  [/^true$/i, "var(--series-0)"],
];
const OTHER_COLORS = [5, 1, 2, 0, 4, 7].map(seriesColor);

export function stateText(state: string): string {
  if (state === "") return "(empty)";
  return state.length > 80 ? `${state.slice(0, 80)}…` : state;
}

/** A color depends on the text, so that it stays when the range moves, unless another value already has it. */
export function stateColors(curves: readonly Curve[]): ReadonlyMap<string, string> {
  const used = new Set<string>();
  const colors = new Map<string, string>();
  for (const state of [...new Set(curves.flatMap(({ states }) => states))].sort(compareNames)) {
    const hash = Array.from(state.slice(-16)).reduce((sum, letter) => sum + letter.charCodeAt(0), 0);
    const usual = USUAL_COLORS.filter(([names]) => names.test(state)).map(([, color]) => color);
    const choices = [...usual, ...OTHER_COLORS.slice(hash % OTHER_COLORS.length), ...OTHER_COLORS];
    const color = choices.find((each) => !used.has(each)) ?? choices[0] ?? "";
    used.add(color);
    colors.set(state, `color-mix(in srgb, ${color} 55%, var(--surface))`);
  }
  return colors;
}

/** Where a band has one value, in canvas pixels. */
interface Spans {
  readonly state: string;
  readonly list: { readonly left: number; right: number }[];
  width: number;
}

function spansOf({ xs, ys, states, breaks, end }: Curve, { x }: Pen): Spans[] {
  const all = states.map((state): Spans => ({ state, list: [], width: 0 }));
  for (let at = 0; at < xs.length; at++) {
    const spans = all[ys[at] ?? 0];
    if (spans === undefined) continue;
    const left = Math.round(x(xs[at] ?? 0));
    const right = breaks.has(at + 1) ? left : Math.round(x(xs[at + 1] ?? end));
    const last = spans.list.at(-1);
    // A wide span ends at even the shortest other value, which would otherwise cross its label.
    if (last?.right === left && (ys[at] === ys[at - 1] || last.left === left)) last.right = right;
    else spans.list.push({ left, right });
    spans.width += right - left;
  }
  return all;
}

interface BandColors {
  readonly of: (state: string) => string;
  readonly text: string;
}

/** The pen's `y` maps 0 and 1 to the edges of the band. */
export function drawBand(curve: Curve, pen: Pen, colors: BandColors): void {
  const { context, ratio } = pen;
  const top = Math.round(pen.y(1));
  const height = Math.round(pen.y(0)) - top;
  const padding = 5 * ratio;
  const hasText = height >= context.measureText("M").width * 1.3;
  context.textAlign = "left";
  context.textBaseline = "middle";
  // Rare values are drawn last, and at least two pixels wide, so that a fault of one second shows in a week.
  for (const { state, list } of spansOf(curve, pen).sort((a, b) => b.width - a.width)) {
    context.fillStyle = colors.of(state);
    for (const { left, right } of list) context.fillRect(left, top, Math.max(2 * ratio, right - left), height);
    context.fillStyle = colors.text;
    const text = stateText(state);
    for (const { left, right } of list) {
      const space = right - left - 2 * padding;
      if (hasText && space > 0 && context.measureText(text).width <= space)
        context.fillText(text, left + padding, top + height / 2 + ratio / 2);
    }
  }
}
