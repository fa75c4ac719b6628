/* Turns the result of any query into curves. */

import type { ResultWindows } from "@ringtide/proto";
import type { Cell, Column, Row } from "../api/sql.ts";
import { inNaturalOrder } from "../ui/format.ts";
import {
  type Curve,
  holds,
  isBand,
  kindOf,
  MAX_CURVES,
  pointCurve,
  reducedTiming,
  type Style,
  seriesColor,
  type XAxis,
} from "./curve.ts";
import { type Clock, parseTime, type Range } from "./time.ts";
import { barCurve } from "./time-bars.ts";
import type { Units } from "./units.ts";
import { partialReasonOf, withPartialWindows } from "./windows.ts";

export interface CurveOptions {
  /** By default, that of the rows. */
  readonly range?: Range | undefined;
  /** Rows with each series' last values before the range, with which steps and bands begin. */
  readonly before?: readonly Row[] | undefined;
  /** No value holds beyond this time. */
  readonly now?: bigint | undefined;
  /** Whether the rows have only the extremes and ends of short windows. */
  readonly isReduced?: boolean | undefined;
  readonly windows?: ResultWindows | undefined;
  readonly style?: Style | undefined;
  readonly units?: Units | undefined;
}

export interface ResultCurves {
  readonly curves: readonly Curve[];
  readonly range: Range;
  /** Set for an XY plot. */
  readonly xAxis?: XAxis;
  /** The number of rows that an XY plot lacks, because they have only an x or only a y. */
  readonly unpaired?: number;
  /** The number of curves beyond the limit. */
  readonly omitted: number;
  /** The number of NaN and infinite values. */
  readonly skipped: number;
  /** The columns whose type cannot be drawn. */
  readonly otherColumns: readonly string[];
}

interface Points {
  readonly times: bigint[];
  readonly cells: Cell[];
}

/** Prepares the curves of a small result without a pause. */
export function completed(work: Generator<void, ResultCurves>): ResultCurves {
  for (let step = work.next(); ; step = work.next()) if (step.done) return step.value;
}

/** The column with the end of each row's episode, or -1. */
function endColumn(columns: readonly Column[]): number {
  return columns.findIndex(({ name, type }) => name === "__endTime" && type === "TIMESTAMP");
}

/** Adds a null after each episode that no other follows at once, so that a list of stops is not drawn as one long stop. */
function withEnds({ times, cells }: Points, ends: readonly bigint[]): Points {
  const points: Points = { times: [], cells: [] };
  ends.forEach((end, at) => {
    points.times.push(times[at] ?? 0n);
    points.cells.push(cells[at] ?? null);
    const next = times[at + 1];
    if (next !== undefined && next <= end + 1n) return;
    points.times.push(end);
    points.cells.push(null);
  });
  return points;
}

/** Groups the numbers of the rows by their keys. Yields whenever the page may need to handle input. */
export function* groupsOf(rows: readonly Row[], keys: number): Generator<void, number[][]> {
  if (keys === 0) return [[...rows.keys()]];
  const groups = new Map<string, number[]>();
  for (const [at, row] of rows.entries()) {
    if (at % 1000 === 0) yield;
    const key = JSON.stringify(row.slice(1, 1 + keys));
    const group = groups.get(key) ?? [];
    groups.set(key, group);
    group.push(at);
  }
  return [...groups.values()];
}

/**
 * Counts the text columns after the time that tell the lines apart: the device, the tags, and the keys of GROUP BY.
 * A text series looks the same, but it is not needed to make the times unique.
 */
function* keyColumns(columns: readonly Column[], rows: readonly Row[]): Generator<void, number> {
  const lastValue = columns.findLastIndex(({ type }) => kindOf(type) !== undefined);
  const min = columns[1]?.name === "Device" ? 1 : 0;
  let keys = min;
  while (keys + 1 < lastValue && columns[keys + 1]?.type === "TEXT") keys++;
  for (; keys > min; keys--) {
    const merged = yield* groupsOf(rows, keys - 1);
    if (merged.some((group) => new Set(group.map((at) => rows[at]?.[0])).size < group.length)) break;
    if (min > 0 || endColumn(columns) > 0 || /^root\.|\(/.test(columns[keys]?.name ?? "")) continue;
    // Tag sets need not share a time, but the rows of each are adjacent.
    const groups = yield* groupsOf(rows, keys);
    if (groups.every((group) => (group.at(-1) ?? 0) - (group[0] ?? 0) < group.length)) break;
  }
  return keys;
}

/** The start of the labels of a row's curves, from its first `keys` columns after the time. */
export function keyPrefix(columns: readonly Column[], row: Row, keys: number): string {
  const parts = columns
    .slice(1, 1 + keys)
    .map(({ name }, at) => (name === "Device" ? `${row[at + 1]}.` : `${name}=${row[at + 1]} `));
  return parts.join("");
}

function rangeOf(times: readonly bigint[], { range: wanted, windows, style }: CurveOptions): Range {
  let [from = 0n, last = 0n] = [wanted?.from ?? times[0], times[0]];
  for (const time of times) {
    if (time < from) from = time;
    if (time > last) last = time;
  }
  if (wanted === undefined && style === "bars" && windows?.isLabeledByEnd) from -= BigInt(windows.length);
  // The first window of GROUP BY may begin before the wanted range.
  if (wanted !== undefined) return { from, to: wanted.to };
  const margin = (last - from) / 100n + 1n;
  return { from: from - margin, to: last + margin };
}

/** `values` is the number of columns that are drawn, and `hasEnds` is true for episodes. */
function curveOf(
  head: Pick<Curve, "label" | "color" | "unit" | "kind" | "xs" | "end">,
  { times, cells }: Points,
  { values, hasEnds }: { readonly values: number; readonly hasEnds: boolean },
  { style = "auto", isReduced, windows }: CurveOptions,
): Curve & { readonly skipped: number } {
  const timeOf = (point: number): bigint => times[point] ?? 0n;
  if (style === "bars" && !isBand(head.kind)) return barCurve(head, cells, timeOf, windows);
  const reduced = isReduced ? reducedTiming(head.xs, values) : undefined;
  const detected = hasEnds ? "steps" : reduced?.isPeriodic ? "lines" : "auto";
  const isHeld = holds(head.kind, head.xs, cells, style === "lines" || style === "steps" ? style : detected);
  return pointCurve({ ...head, isHeld }, cells, timeOf, reduced?.minOutage);
}

/** The first column must be the time. Yields as `groupsOf` does. */
export function* resultCurves(
  columns: readonly Column[],
  inRange: readonly Row[],
  clock: Clock,
  options: CurveOptions,
): Generator<void, ResultCurves> {
  const { before = [], windows } = options;
  const reasonAt = partialReasonOf(windows, clock);
  const rows = before.concat(inRange);
  const times: bigint[] = [];
  const ends: bigint[] = [];
  const endAt = endColumn(columns);
  for (const row of rows) {
    if (times.length % 1000 === 0) yield;
    times.push(parseTime(String(row[0]), clock) ?? 0n);
    if (endAt > 0) ends.push(parseTime(String(row[endAt]), clock) ?? times.at(-1) ?? 0n);
  }
  const range = rangeOf(times.slice(before.length).concat(ends), options);
  const { now = range.to } = options;
  const end = Math.min(Number(now - range.from), Number(range.to - range.from));
  const offsets = times.map((time) => Number(time - range.from));
  const keys = yield* keyColumns(columns, inRange);
  const listed = columns.map(({ name, type }, at) => ({ name, at, kind: kindOf(type) })).slice(1 + keys);
  const values = inNaturalOrder(listed, ({ name }) => name);
  const prefixOf = (set: readonly number[]): string => keyPrefix(columns, rows[set[0] ?? 0] ?? [], keys);
  const curves: (Curve & { readonly skipped: number })[] = [];
  let omitted = 0;
  for (const set of inNaturalOrder(yield* groupsOf(rows, keys), prefixOf)) {
    yield;
    set.sort((a, b) => (offsets[a] ?? 0) - (offsets[b] ?? 0));
    for (const { name, at, kind } of values) {
      const cellOf = (row: number): Cell => rows[row]?.[at] ?? null;
      if (kind === undefined || !set.some((row) => cellOf(row) !== null)) continue;
      if (curves.length === MAX_CURVES) {
        omitted++;
        continue;
      }
      const own = set.filter((row) => cellOf(row) !== null);
      const starts = { times: own.map((row) => times[row] ?? 0n), cells: own.map(cellOf) };
      const ownEnds = endAt > 0 ? own.map((row) => ends[row] ?? 0n) : undefined;
      const points = ownEnds === undefined ? starts : withEnds(starts, ownEnds);
      const xs = points.times.map((time) => Number(time - range.from));
      yield;
      const head = {
        label: prefixOf(set) + name,
        color: seriesColor(curves.filter((curve) => !isBand(curve.kind)).length),
        unit: options.units?.[at] || undefined,
        kind,
        xs,
        end,
      };
      const curve = curveOf(head, points, { values: values.length, hasEnds: endAt > 0 }, options);
      curves.push(windows === undefined ? curve : withPartialWindows(curve, reasonAt));
    }
  }
  const otherColumns = values.filter(({ kind, at }) => kind === undefined && at !== endAt).map(({ name }) => name);
  return { curves, range, omitted, otherColumns, skipped: curves.reduce((sum, { skipped }) => sum + skipped, 0) };
}
