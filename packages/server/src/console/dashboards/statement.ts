/* Adapts the syntax tree of a SELECT to its panel, and to the dashboard's time range. */

import type { Panel } from "@ringtide/proto";
import { earlier, later, predicateOf, splitByTime, type TimeRange, withinRange } from "@ringtide/query";
import {
  type Call,
  callOf,
  callsIn,
  type Expression,
  entryOf,
  expressionsOf,
  fixTime,
  isAggregate,
  isChoice,
  isTimeName,
  NOWHERE,
  PLAIN_SELECT,
  type SelectStatement,
  seriesIn,
} from "@ringtide/sql";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";

export function orderByTime(direction: "asc" | "desc"): NonNullable<SelectStatement["orderBy"]> {
  return [{ expression: { kind: "time" }, descending: direction === "desc", nullsFirst: false, place: NOWHERE }];
}

function boundsOf(where: Expression | undefined, now: bigint): TimeRange {
  return splitByTime(where && predicateOf(where, { now, expand: (series) => [series] })).range;
}

/** Returns the statement's own range, if it or a subquery says where that begins. An open range ends now. */
export function ownRangeOf({ groupBy, where, subquery }: SelectStatement, now: bigint): TimeRange | undefined {
  if (groupBy !== undefined) {
    const end = fixTime(groupBy.end, now);
    return { from: fixTime(groupBy.start, now), to: groupBy.bounds === "[)" ? end - 1n : end };
  }
  const { from, to } = boundsOf(where, now);
  if (from === MIN_TIME) return subquery && ownRangeOf(subquery.select, now);
  return { from, to: to === MAX_TIME ? now : to };
}

/** Returns the times that all bounds of the statement and its subqueries admit. */
export function readRangeOf({ groupBy, where, subquery }: SelectStatement, now: bigint): TimeRange {
  const ranges = [boundsOf(where, now)];
  if (subquery !== undefined) ranges.push(readRangeOf(subquery.select, now));
  if (groupBy !== undefined) {
    const shift = groupBy.bounds === "(]" ? 1n : 0n;
    ranges.push({ from: fixTime(groupBy.start, now) + shift, to: fixTime(groupBy.end, now) + shift - 1n });
  }
  return { from: ranges.map(({ from }) => from).reduce(later), to: ranges.map(({ to }) => to).reduce(earlier) };
}

/** The range goes into the innermost query, because an outer condition would not reduce what is read. */
export function withRange(select: SelectStatement, range: TimeRange): SelectStatement {
  if (select.subquery === undefined) return { ...select, where: withinRange(select.where, range) };
  return { ...select, subquery: { ...select.subquery, select: withRange(select.subquery.select, range) } };
}

/** True if the result has a row for each timestamp of stored series, and the statement does not choose their order. */
function selectsPoints({ last, subquery, items, orderBy, limit, offset }: SelectStatement): boolean {
  if (last || subquery !== undefined || orderBy !== undefined || limit !== undefined || offset > 0) return false;
  return !items.some(({ expression }) => callsIn(expression).some((call) => isAggregate(call.function)));
}

/** True if, in addition, no condition on values removes points, and no tag set mixes them. */
export function selectsWholeSeries(select: SelectStatement): boolean {
  const { where, alignByTags, withoutNull } = select;
  return (
    selectsPoints(select) && seriesIn(where).length === 0 && alignByTags === undefined && withoutNull === undefined
  );
}

/** True if the statement can leave out the last points before `end`. */
export function mayEndEarly(select: SelectStatement, end: bigint, now: bigint): boolean {
  const { where, having, withoutNull, descending, limit, offset, subquery } = select;
  if (seriesIn(where).length > 0 || having !== undefined || withoutNull !== undefined) return true;
  if (descending ? offset > 0 : limit !== undefined) return true;
  // `time < now()` ends one tick before the range.
  if (boundsOf(where, now).to + 1n < end) return true;
  return subquery !== undefined && mayEndEarly(subquery.select, end, now);
}

/** True if a table may put the newest rows of all devices first, because the statement chooses no other rows or order. */
export function allowsNewestFirst(select: SelectStatement): boolean {
  const { last, orderBy = [], limit, offset, subquery } = select;
  if (last || limit !== undefined || offset > 0) return false;
  const isByTime = orderBy.every(({ expression, descending }) => expression.kind === "time" && descending);
  return isByTime && (subquery === undefined || allowsNewestFirst(subquery.select));
}

/** True if a later start of the range only removes the earlier rows. */
export function hasIndependentRows(select: SelectStatement): boolean {
  const dependsOnOthers = ({ function: name }: Call): boolean =>
    isAggregate(name) || isChoice(name) || entryOf(name).kind === "shift";
  const { subquery, fill } = select;
  return subquery === undefined && fill.length === 0 && !expressionsOf(select).flatMap(callsIn).some(dependsOnOthers);
}

/** True if the items are stored series, and all their points are selected. */
export function selectsStoredSeries({
  items,
  where,
  withoutNull,
  columnLimit,
  columnOffset,
}: SelectStatement): boolean {
  const hasOtherClauses = (withoutNull ?? columnLimit ?? columnOffset) !== undefined;
  return items.every(({ expression }) => isStored(expression)) && seriesIn(where).length === 0 && !hasOtherClauses;
}

/** True if the times of the rows are the starts of episodes or data-driven windows. */
export function hasPeriods({ groupByRows, subquery }: SelectStatement): boolean {
  return groupByRows !== undefined || (subquery !== undefined && hasPeriods(subquery.select));
}

/**
 * Returns a statement with the same columns, in which those that are computed from `last_value` of one series are
 * replaced by its `max_time`. Returns undefined if there is no such column.
 */
export function withTimesOfLastValues(select: SelectStatement): SelectStatement | undefined {
  const items = select.items.map((item) => {
    const [call, other] = callsIn(item.expression).filter((each) => isAggregate(each.function));
    const input = call?.function === "last_value" && other === undefined ? call.inputs[0] : undefined;
    return input?.kind === "series" ? { expression: callOf("max_time", [input]), alias: undefined } : item;
  });
  if (select.subquery !== undefined || items.every((item, at) => item === select.items[at])) return undefined;
  // These clauses may name the replaced columns. They only choose among the rows.
  return { ...select, items, having: undefined, orderBy: undefined, limit: undefined, offset: 0 };
}

/** Adds ALIGN BY DEVICE to a statement that computes the points of each device by itself. Returns others unchanged. */
export function byDevice(select: SelectStatement): SelectStatement {
  const { items, where, fill, withoutNull, columnLimit, columnOffset, alignByTags, disableAlign } = select;
  const names = [where, ...items.map(({ expression }) => expression)].flatMap(seriesIn);
  const hasOnlyMeasurements = names.every(({ text }) => !/[.*]/.test(text));
  const hasOtherClauses =
    (fill[0] ?? withoutNull ?? columnLimit ?? columnOffset ?? alignByTags ?? disableAlign) !== undefined;
  return selectsPoints(select) && hasOnlyMeasurements && !hasOtherClauses ? { ...select, alignByDevice: true } : select;
}

/** One plain SELECT suits all kinds of panel: a value shows its last points, and a table its newest rows. */
export function forKind(select: SelectStatement, kind: Panel["kind"]): SelectStatement {
  if (kind === "table" && selectsPoints(select)) return { ...select, descending: true, orderBy: orderByTime("desc") };
  const { items, where } = select;
  const isPlain = selectsStoredSeries(select) && selectsWholeSeries(select);
  return kind === "value" && isPlain ? { ...lastOf(select), items, where } : select;
}

/** Returns SELECT LAST for the series that the statement selects or aggregates. */
export function lastOf({ items, from, tagCondition, subquery }: SelectStatement): SelectStatement {
  if (subquery !== undefined) return lastOf(subquery.select);
  const paths = items.flatMap(({ expression }) => seriesIn(expression));
  const series = paths.map((path): Expression => ({ kind: "series", path })).filter(isStored);
  return {
    ...PLAIN_SELECT,
    last: true,
    items: series.map((expression) => ({ expression, alias: undefined })),
    from,
    ...(tagCondition && { tagCondition }),
  };
}

function isStored(expression: Expression): boolean {
  return expression.kind === "series" && expression.path.isTag !== true && !isTimeName(expression);
}
