/* Turns a result into an XY plot: its first numeric column is the x-axis, and each further one a cloud of points. */

import type { Column, Row } from "../api/sql.ts";
import { inNaturalOrder } from "../ui/format.ts";
import { type Curve, isNumeric, kindOf, MAX_CURVES, seriesColor, valuesOf, type XAxis } from "./curve.ts";
import { hasTimeAxis } from "./result-bars.ts";
import { type CurveOptions, groupsOf, keyPrefix, type ResultCurves } from "./result-curves.ts";
import { scaleOf } from "./scales.ts";
import { type Clock, parseTime, timeText } from "./time.ts";
import { partialReasonOf, withPartialWindows } from "./windows.ts";

/** The `xs` of an XY plot divide its width into this many parts. */
const RESOLUTION = 1e9;

/** Returns -1 if the result has no numbers. */
export function xColumnOf(columns: readonly Column[]): number {
  return columns.findIndex(({ type }) => isNumeric(type));
}

/** Returns the axis, and the place of each row on it, which is NaN for a row without a finite value. */
function xAxisOf(rows: readonly Row[], column: Column, at: number, unit: string | undefined): [XAxis, number[]] {
  const kind = kindOf(column.type) ?? "real";
  const cells = rows.map((row) => row[at] ?? null);
  const { ys, origin, low, high } = valuesOf(cells, kind);
  const values = { kind, unit, origin, low, high };
  const [place = Number] = scaleOf([values], { height: 1, fontSize: 1, isFromZero: false, format: undefined }).places;
  return [{ label: column.name, ...values }, ys.map((value) => place(value) * RESOLUTION)];
}

/** The texts before the x column divide the rows of a result with times into clouds. Yields as `groupsOf` does. */
export function* resultXy(
  columns: readonly Column[],
  all: readonly Row[],
  clock: Clock,
  { units = [], windows }: CurveOptions,
): Generator<void, ResultCurves> {
  const [x, ...values] = columns.map((column, at) => ({ ...column, at })).filter(({ type }) => isNumeric(type));
  const range = { from: 0n, to: BigInt(RESOLUTION) };
  if (x === undefined) return { curves: [], range, omitted: 0, skipped: 0, otherColumns: [] };
  const hasTime = hasTimeAxis(columns);
  const keys = hasTime ? x.at - 1 : 0;
  const rows = all.filter((row) => row[x.at] !== null && values.some(({ at }) => row[at] !== null));
  const emptyRows = all.filter((row) => [x, ...values].every(({ at }) => row[at] === null)).length;
  const [xAxis, places] = xAxisOf(rows, x, x.at, units[x.at] || undefined);
  const timeOf = (row: Row): bigint => (hasTime ? (parseTime(String(row[0]), clock) ?? 0n) : 0n);
  const reasonAt = partialReasonOf(windows, clock);
  const curves: Curve[] = [];
  let omitted = 0;
  let skipped = places.filter(Number.isNaN).length;
  const prefixOf = (group: readonly number[]): string => keyPrefix(columns, rows[group[0] ?? 0] ?? [], keys);
  for (const group of inNaturalOrder(yield* groupsOf(rows, keys), prefixOf)) {
    const sorted = group
      .filter((row) => !Number.isNaN(places[row]))
      .sort((a, b) => (places[a] ?? 0) - (places[b] ?? 0));
    for (const { name, type, at } of values) {
      yield;
      const own = sorted.filter((row) => rows[row]?.[at] !== null);
      if (own.length > 0 && curves.length === MAX_CURVES) omitted++;
      if (own.length === 0 || curves.length === MAX_CURVES) continue;
      const rowOf = (point: number): Row => rows[own[point] ?? 0] ?? [];
      const kind = kindOf(type) ?? "real";
      const cells = own.map((_, point) => rowOf(point)[at] ?? null);
      const curve = {
        label: prefixOf(group) + name,
        color: seriesColor(curves.length),
        unit: units[at] || undefined,
        kind,
        isHeld: false,
        xs: own.map((row) => places[row] ?? 0),
        end: 0,
        ...valuesOf(cells, kind),
        breaks: new Set<number>(),
        read: (point: number) => [timeOf(rowOf(point)), String(cells[point])] as const,
        readX: (point: number) => {
          const row = rowOf(point);
          return {
            title: hasTime ? timeText(timeOf(row), clock) : row.slice(0, x.at).join(" · "),
            value: String(row[x.at]),
          };
        },
      };
      skipped += curve.skipped;
      curves.push(windows === undefined ? curve : withPartialWindows(curve, reasonAt));
    }
  }
  const otherColumns = columns.slice(x.at).flatMap(({ name, type }) => (isNumeric(type) ? [] : name));
  const unpaired = values.length === 0 ? 0 : all.length - rows.length - emptyRows;
  return { curves, range, xAxis, omitted, skipped, otherColumns, unpaired };
}
