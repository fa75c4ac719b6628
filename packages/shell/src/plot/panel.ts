import { Canvas, type Signs } from "./canvas.ts";
import type { Drawn } from "./reduction.ts";

/** Number of rows between two labels. */
const ROWS_A_LABEL = 4;
/** Height of the chart of a boolean series. */
const BOOLEAN_ROWS = 3;
/** Numbers beyond these limits are written with an exponent. */
const PLAIN_MAX = 1e9;
const DECIMALS_MAX = 6;

/** The vertical scale of a chart. */
export interface Scale {
  readonly min: number;
  readonly max: number;
  /** The label of each row, or "" for none. */
  readonly labels: readonly string[];
  /** Whether a value holds until the next one, as for booleans. */
  readonly hasSteps?: boolean;
}

export function scaleOf({ min, max }: { readonly min: number; readonly max: number }, rows: number): Scale {
  const labels = new Array<string>(rows).fill("");
  if (min === max) {
    labels[Math.floor((rows - 1) / 2)] = String(Number(min.toPrecision(9)));
    return { min, max, labels };
  }
  const steps = Math.max(Math.floor((rows - 1) / ROWS_A_LABEL), 1);
  const marked = Array.from({ length: steps + 1 }, (_, step) => Math.round((step * (rows - 1)) / steps));
  const values = marked.map((row) => max * (1 - row / (rows - 1)) + min * (row / (rows - 1)));
  for (const [i, label] of valueLabels(values, max / rows - min / rows).entries()) labels[marked[i] ?? 0] = label;
  return { min, max, labels };
}

export function booleanScale(rows: number): Scale {
  const count = Math.min(rows, BOOLEAN_ROWS);
  return { min: 0, max: 1, labels: ["true", ...new Array<string>(count - 2).fill(""), "false"], hasSteps: true };
}

/** Formats labels with just enough digits to tell the rows apart. */
function valueLabels(values: readonly number[], rowHeight: number): readonly string[] {
  const largest = Math.max(...values.map(Math.abs));
  const most = Math.max(Math.ceil(1 - Math.log10(rowHeight)), 0);
  if (largest >= PLAIN_MAX || most > DECIMALS_MAX) {
    const digits = Math.ceil(Math.log10(largest / rowHeight));
    return values.map((value) => value.toExponential(Math.min(Math.max(digits, 1), 15)));
  }
  // Whole numbers get no decimals.
  const needed = values.map((value) => (String(Number(value.toFixed(most))).split(".")[1] ?? "").length);
  return values.map((value) => value.toFixed(Math.max(...needed)));
}

/** Draws one series. */
export function linesOf(drawn: readonly Drawn[], scale: Scale, columns: number, signs: Signs): readonly string[] {
  const { min, max, labels, hasSteps } = scale;
  const canvas = new Canvas(columns, labels.length, signs);
  // Halve the numbers first: the difference of two large numbers may be infinite.
  const share = (value: number) => (max === min ? 0.5 : (max / 2 - value / 2) / (max / 2 - min / 2));
  const yOf = (value: number) => Math.round(share(value) * (canvas.height - 1));
  let before: { readonly x: number; readonly y: number } | undefined;
  for (const { x, segment } of drawn) {
    if (segment === undefined) {
      before = undefined;
      continue;
    }
    canvas.column(x, yOf(segment.min), yOf(segment.max));
    if (before !== undefined) canvas.line(before.x, before.y, x, hasSteps === true ? before.y : yOf(segment.first));
    if (before !== undefined && hasSteps === true) canvas.column(x, before.y, yOf(segment.first));
    before = { x, y: yOf(segment.last) };
  }
  return canvas.lines();
}
