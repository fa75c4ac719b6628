/* Turns the result of any query into curves. */

import type { Cell, Column, Row } from "../api/sql.ts";
import { type Curve, kindOf, MAX_CURVES, pointCurve, seriesColor } from "./curve.ts";
import { type Clock, parseTime, type Range } from "./time.ts";

export interface ResultCurves {
  readonly curves: readonly Curve[];
  readonly range: Range;
  /** Including those beyond the limit. */
  readonly lines: number;
  /** The number of NaN and infinite values. */
  readonly skipped: number;
  /** The columns whose type cannot be drawn. */
  readonly otherColumns: readonly string[];
}

/**
 * The columns that tell the lines apart. A result of ALIGN BY DEVICE or TAGS has them right after the time, and unlike
 * series and expressions, their names are neither paths nor calls.
 */
function keyColumns(columns: readonly Column[]): number {
  return columns.slice(1).findIndex(({ name, type }) => type !== "TEXT" || /^root\.|\(/.test(name));
}

/** Groups the numbers of the rows by their keys. Yields whenever the page may need to handle input. */
function* groupsOf(
  rows: readonly Row[],
  keys: number,
  clock: Clock,
  times: bigint[],
): Generator<void, Map<string, number[]>> {
  const groups = new Map<string, number[]>();
  for (const [at, row] of rows.entries()) {
    if (at % 1000 === 0) yield;
    times.push(parseTime(String(row[0]), clock) ?? 0n);
    const key = JSON.stringify(row.slice(1, 1 + keys));
    const group = groups.get(key) ?? [];
    groups.set(key, group);
    group.push(at);
  }
  return groups;
}

/** The first column must be the time. Yields as `groupsOf` does. */
export function* resultCurves(
  columns: readonly Column[],
  rows: readonly Row[],
  clock: Clock,
): Generator<void, ResultCurves> {
  const times: bigint[] = [];
  let keys = Math.max(0, keyColumns(columns));
  const groups = yield* groupsOf(rows, keys, clock, times);
  // A TEXT series with an alias looks like a key, but the rows of a tag set are adjacent or share their times.
  const isScattered = [...groups.values()].some((group) => (group.at(-1) ?? 0) - (group[0] ?? 0) >= group.length);
  if (isScattered && columns[1]?.name !== "Device" && new Set(times).size === rows.length) keys = 0;
  const sets = keys === 0 ? [[...rows.keys()]] : [...groups.values()];
  let [from = 0n, last = 0n] = [times[0], times[0]];
  for (const time of times) {
    if (time < from) from = time;
    if (time > last) last = time;
  }
  yield;
  const margin = (last - from) / 100n + 1n;
  const range = { from: from - margin, to: last + margin };
  const offsets = times.map((time) => Number(time - range.from));
  const values = columns.map(({ name, type }, at) => ({ name, at, kind: kindOf(type) })).slice(1 + keys);
  const curves: (Curve & { readonly skipped: number })[] = [];
  let lines = 0;
  for (const set of sets) {
    yield;
    set.sort((a, b) => (offsets[a] ?? 0) - (offsets[b] ?? 0));
    const tags = rows[set[0] ?? 0]?.slice(1, 1 + keys) ?? [];
    const prefix = tags.map((tag, at) =>
      columns[at + 1]?.name === "Device" ? `${tag}.` : `${columns[at + 1]?.name}=${tag} `,
    );
    for (const { name, at, kind } of values) {
      const cellOf = (row: number): Cell => rows[row]?.[at] ?? null;
      if (kind === undefined || !set.some((row) => cellOf(row) !== null) || ++lines > MAX_CURVES) continue;
      const own = set.filter((row) => cellOf(row) !== null);
      const head = { label: prefix.join("") + name, color: seriesColor(curves.length), kind };
      const xs = own.map((row) => offsets[row] ?? 0);
      yield;
      curves.push(pointCurve({ ...head, xs }, own.map(cellOf), (point) => times[own[point] ?? 0] ?? 0n));
    }
  }
  const otherColumns = values.filter(({ kind }) => kind === undefined).map(({ name }) => name);
  return { curves, range, lines, otherColumns, skipped: curves.reduce((sum, { skipped }) => sum + skipped, 0) };
}
