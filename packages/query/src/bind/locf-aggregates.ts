/* Decides what an ordinary aggregate of `locf` means. Its result must not depend on the rows that a query happens to have. */

import {
  aggregatesLocf,
  aggregatesLocfOverTime,
  type Call,
  callsIn,
  type Expression,
  hasEpisodes,
  isChoice,
  isGroupKey,
  locfColumnOf,
  mapExpressions,
  type PathText,
  seriesIn,
} from "@ringtide/sql";
import { MIN_TIME } from "@ringtide/tsfile";
import { type BoundSelect, subqueryOf } from "../bound-select.ts";
import { isHeldAggregate, withHeldSeries } from "../expressions/held.ts";
import { changesContinuously } from "../plan/cuts.ts";
import { callNeedingRows, canReadIntervals } from "../plan/held.ts";
import { aggregatesOf } from "../plan/outer-query.ts";
import { rangeOf } from "../plan/range.ts";
import { semantic } from "../plan/select.ts";

/** Turns `avg` of `locf` into the mean over time. Throws SQL_SEMANTIC for an aggregate that has no single meaning. */
export function bindLocfAggregates(select: BoundSelect, now: bigint): BoundSelect {
  const inner = subqueryOf(select);
  if (inner === undefined) return bindLevel(select, now);
  checkLocfColumns(select, inner, now);
  return bindLevel({ ...select, input: { of: "subquery", select: bindLocfAggregates(inner, now) } }, now);
}

function bindLevel(select: BoundSelect, now: bigint): BoundSelect {
  const { input, parameters, ...clauses } = select;
  if (!aggregatesOf(select).some(isOfLocf) || choosesRows(select, now)) return select;
  const weighted = { ...mapExpressions(clauses, withWeightedMeans), input, parameters };
  const aggregates = aggregatesOf(weighted);
  // The rows of a subquery are those that it selects.
  const ambiguous = input.of === "subquery" ? undefined : aggregates.find(countsRepeats);
  if (ambiguous !== undefined) throw semantic(ambiguityOf(ambiguous));
  if (!hasEpisodes(select) && !aggregates.some(isHeldAggregate)) checkIntervals(weighted, now);
  return weighted;
}

/** A reference series holds too, but `sum` of it is not written as an aggregate of held values. */
function isOfLocf(call: Call): boolean {
  return aggregatesLocf(call) && callsIn(call).some((inner) => inner.function === "locf");
}

/** Returns the series of WHERE that must have a point in a row. The keys of value groups hold there too. */
export function pointFiltersOf(select: BoundSelect): readonly PathText[] {
  if (select.where === undefined || hasEpisodes(select)) return [];
  const keys = subqueryOf(select) === undefined ? aggregatesOf(select).filter(isGroupKey).flatMap(seriesIn) : [];
  return seriesIn(withHeldSeries(select.where)).filter(
    ({ text, holding, isTag }) => holding === undefined && isTag !== true && !keys.some((key) => key.text === text),
  );
}

/** True if the statement says which rows it is about. */
function choosesRows(select: BoundSelect, now: bigint): boolean {
  const { from, to } = rangeOf(select, now);
  return from === to || (select.groupByRows !== undefined && !hasEpisodes(select)) || pointFiltersOf(select).length > 0;
}

function withWeightedMeans(expression: Expression): Expression {
  if (expression.kind !== "call") return expression;
  if (expression.function === "avg" && isOfLocf(expression) && !relatesRows(expression))
    return { ...expression, function: "time_weighted_avg" };
  return { ...expression, inputs: expression.inputs.map(withWeightedMeans) };
}

function relatesRows(call: Call): boolean {
  return callsIn(call).some((inner) => isChoice(inner.function));
}

/** A row that repeats the held values changes neither the number of runs nor a sum of differences. */
function countsRepeats(call: Call): boolean {
  if (!isOfLocf(call) || aggregatesLocfOverTime(call) || call.function === "count_if") return false;
  return call.function !== "sum" || !relatesRows(call);
}

function ambiguityOf(call: Call): string {
  const name = seriesIn(call)[0]?.text;
  return `${call.typed} of locf is ambiguous, because it would count a value once for each row of the query. To use the points of ${name}, write ${name} without locf. To use the times at which a series s has a point, add WHERE s IS NOT NULL. To weight by time, use time_weighted_avg, integral, duration or duration_if`;
}

/** True if a value from before a window or the range may hold into it. */
function hasStart(select: BoundSelect, now: bigint): boolean {
  const subquery = subqueryOf(select);
  if (select.timeWindows !== undefined || rangeOf(select, now).from !== MIN_TIME) return true;
  return subquery !== undefined && hasStart(subquery, now);
}

/** An aggregate over time needs rows between the points, which another part of the statement may not allow. */
function checkIntervals(select: BoundSelect, now: bigint): void {
  const aggregates = aggregatesOf(select);
  const overTime = aggregates
    .filter((call) => isOfLocf(call) && canReadIntervals(call))
    .find((call) => call.function === "integral" || hasStart(select, now));
  if (overTime === undefined) return;
  const subject = `${overTime.typed} of locf covers the time between points`;
  const ofRows = callNeedingRows(aggregates.map(withHeldSeries));
  if (ofRows !== undefined)
    throw semantic(`${subject}, so it cannot be combined with ${ofRows.typed} of rows: use two queries`);
  if (select.where !== undefined && changesContinuously(select.where))
    throw semantic(
      `${subject}, so WHERE can only compare time with timestamps, or pass it to a function such as hour. To use only the times at which a series s has a point, add s IS NOT NULL`,
    );
}

/** A column that the subquery selects with `locf` has values only in its rows, although it looks as if it held. */
function checkLocfColumns(select: BoundSelect, inner: BoundSelect, now: bigint): void {
  if (inner.fill.length > 0 || inner.limit !== undefined) return;
  for (const call of aggregatesOf(select)) {
    const { function: name, typed } = call;
    const column = locfColumnOf(call, inner.items);
    if (column === undefined) continue;
    if (select.groupByRows !== undefined || choosesRows(select, now) || choosesRows(inner, now)) return;
    const isExtreme = name === "min_value" || name === "max_value";
    if (name === "avg" || name === "integral" || (isExtreme && hasStart(select, now)))
      throw semantic(
        `${typed} of ${column} is ambiguous, because that column of the subquery has values only in its rows. To cover the time between them, compute ${typed}(locf(…)) without the subquery. To use only the rows, add WHERE ${column} IS NOT NULL`,
      );
  }
}
