import type { TimeRange } from "@ringtide/engine";
import type { Point } from "@ringtide/tsfile";
import { type RowColumn, type Source, WHOLE } from "../model.ts";
import type { ColumnFill } from "../operators/fill-column.ts";
import type { FillOptions } from "../operators/fill-rows.ts";
import { findAgain } from "../plan/select.ts";
import { ALL_TIMES } from "../ranges.ts";
import { askOutside, type Filled, idOf, ofOneDevice, type RunRows, withoutFilter } from "./outside.ts";
import type { QueryRun } from "./reply.ts";

const UNTIL_LAST: ColumnFill = { type: undefined, method: "untilLast", before: undefined, after: undefined };

/**
 * Implements FILL with GROUP BY as in IoTDB 0.12. That release fills only `last_value` windows, and only with earlier
 * values, so this returns undefined for any other query.
 *
 * - The value before the range and the end of `previousUntilLast` come from the series' points, ignoring WHERE.
 * - A distance limits how far before the range that value may be. Within the range, every gap is filled if the distance
 *   is at least one window, and none otherwise.
 * - Types without a method use `previousUntilLast`.
 */
export function lastValueFill(
  query: QueryRun,
  source: Source,
  { columns, rules: written, above }: Filled,
  runRows: RunRows,
): Pick<FillOptions, "rules" | "outside"> | undefined {
  const { grid, answers, items, levels, byDevice } = source;
  if (grid === undefined || answers.fillsFromOutside !== "last points") return undefined;
  if (above?.length !== 0 || levels !== undefined || items.some(({ aggregate }) => aggregate !== "last_value"))
    return undefined;
  const rules = columns.map(({ item }, at) => (item === WHOLE ? undefined : (written[at] ?? UNTIL_LAST)));
  if (rules.some((rule) => rule !== undefined && rule.method !== "previous" && rule.method !== "untilLast"))
    return undefined;
  const start = grid.steps.first(0n);
  const interval = grid.steps.last(0n) - start + 1n;
  const isInReach = ({ before, isNear }: ColumnFill, { time }: Point) =>
    (before === undefined || start - time <= before) && isNear?.(time, start) !== false;
  return {
    rules: rules.map(
      (rule) =>
        rule && { ...UNTIL_LAST, method: rule.method, before: (rule.before ?? interval) < interval ? 0n : undefined },
    ),
    outside: (device) => async (side) => {
      const asked = withoutFilter(byDevice ? findAgain(ofOneDevice(source, device), query.cluster) : source);
      if (side === "after") return await lastPoints(query, asked, ALL_TIMES, columns, runRows);
      const points = await lastPoints(query, asked, { ...ALL_TIMES, to: start }, columns, runRows);
      return points.map((point, at) => (point && isInReach(rules[at] ?? UNTIL_LAST, point) ? point : undefined));
    },
  };
}

/** Returns the last point in the range for each column's series. */
async function lastPoints(
  query: QueryRun,
  source: Source,
  range: TimeRange,
  columns: readonly RowColumn[],
  runRows: RunRows,
): Promise<readonly (Point | undefined)[]> {
  const count = source.items.length;
  const items = [...source.items, ...source.items.map((item) => ({ ...item, aggregate: "max_time" }) as const)];
  const found = await askOutside(query, { ...source, items, range, windows: undefined }, [], runRows);
  const places = new Map(found.columns.map((column, at) => [`${idOf(column)} ${column.type}`, at]));
  const times = new Map(found.columns.map((column, at) => [idOf(column), found.rows[0]?.values[at]]));
  return columns.map((column) => {
    // The series may have been recreated with another type in the meantime.
    const value = found.rows[0]?.values[places.get(`${idOf(column)} ${column.type}`) ?? -1] ?? null;
    const time = times.get(idOf({ ...column, item: column.item + count }));
    return value === null || typeof time !== "bigint" ? undefined : { time, value };
  });
}
