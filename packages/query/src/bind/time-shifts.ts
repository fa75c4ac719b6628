/* Checks the calls of `time_shift`, and moves the times of the queries that read their operands. */

import type { TimeRange } from "@ringtide/engine";
import { type Expression, expressionsOf, fixTime, isAggregate, seriesIn, timeIn } from "@ringtide/sql";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import { type BoundSelect, subqueryOf, withParameters } from "../bound-select.ts";
import { usesHeldValues } from "../plan/held.ts";
import { aggregatesOf, callsOf } from "../plan/outer-query.ts";
import { isTest, rangeOf } from "../plan/range.ts";
import { semantic } from "../plan/select.ts";
import { later } from "../ranges.ts";
import type { TimeShift } from "../time-shift.ts";

const MAX_SHIFTS = 16;

export function hasShift(expression: Expression | undefined): boolean {
  return expression?.kind === "call" && (expression.function === "time_shift" || expression.inputs.some(hasShift));
}

export function checkShifts(select: BoundSelect): void {
  const calls = callsOf(select);
  const shifts = calls.filter((call) => call.function === "time_shift");
  const refuse = (part: string, advice: string): never => {
    throw semantic(`time_shift cannot be used ${part}: ${advice}`);
  };
  if (select.input.of === "subquery" && aggregatesOf(select).length === 0)
    refuse("on the rows of a subquery", "move it into the subquery, or shift an aggregate");
  for (let inner = subqueryOf(select); inner !== undefined; inner = subqueryOf(inner))
    if (expressionsOf(inner).some(hasShift)) refuse("both in a subquery and outside it", "move it into the subquery");
  if (select.last) refuse("with SELECT LAST", "select time_shift(last(x), 1d) instead");
  if (select.fill.length > 0 && select.isSingleTime)
    refuse("with FILL at a single timestamp", "write time_shift(locf(x), 1w)");
  if (hasShift(select.where)) refuse("in WHERE", "select it in a subquery, and filter outside");
  if (select.groupByRows !== undefined) refuse("with windows that depend on values", "use GROUP BY time(), or lag");
  if (select.shape === "sets" && aggregatesOf(select).length === 0)
    refuse("on the points of a tag set", "shift an aggregate, or use ALIGN BY DEVICE");
  if (shifts.some(({ inputs }) => inputs.some(hasShift))) refuse("inside time_shift", "add up the durations");
  if (shifts.some((call) => seriesIn(call).length === 0)) refuse("without a series", "write time_shift(x, 1w)");
  const outer = calls.find((call) => (isAggregate(call.function) || call.function === "locf") && hasShift(call));
  if (outer !== undefined)
    refuse(`inside ${outer.typed}`, `write time_shift(${outer.typed}(x), 1w), or use a subquery`);
  // Each period is read by itself, so its values would not hold in the rows of the others.
  const hasPoints = aggregatesOf(select).length === 0 && !select.isSingleTime;
  if (hasPoints && callsOf({ ...select, where: undefined }).some((call) => call.function === "locf"))
    refuse("with locf of points", "shift the series in a subquery and apply locf outside, or compare windows");
  if (new Set(shifts.map(({ shownParameters }) => shownParameters?.[0])).size > MAX_SHIFTS)
    refuse(`with more than ${MAX_SHIFTS} different durations`, "use lag, or several queries");
}

/**
 * Returns the query for the points that a shift moves into the range. A range without an end reaches up to now,
 * or to the last point if the statement ends there.
 */
export function shiftedBack(select: BoundSelect, shift: TimeShift, now: bigint): BoundSelect {
  const { where, timeWindows, parameters } = select;
  const subquery = subqueryOf(select);
  const input =
    subquery === undefined ? select.input : ({ of: "subquery", select: shiftedBack(subquery, shift, now) } as const);
  const moved = { ...select, input, where: where && movedCondition(where, shift, now), isSingleTime: false };
  if (timeWindows?.kind === "range" && timeWindows.bounds === "(]" && shift.months > 0)
    throw semantic("time_shift by months needs windows that include their start: use GROUP BY ([start, end), …)");
  const { windowEnds: ends, lastPoint } = parameters;
  return withParameters(moved, {
    range: shiftedRange(select, shift, now),
    lastPoint: lastPoint === undefined ? undefined : shift.backward(lastPoint),
    windowEnds: ends && { start: shift.backward(ends.start), end: shift.backward(ends.end) },
  });
}

function shiftedRange(select: BoundSelect, shift: TimeShift, now: bigint): TimeRange | undefined {
  // A subquery limits the range itself, and its rows may have no time.
  if (select.input.of === "subquery") {
    const { range } = select.parameters;
    return (
      range && { from: shift.backward(range.from), to: range.to === MAX_TIME ? MAX_TIME : endBefore(range.to, shift) }
    );
  }
  const { from, to } = rangeOf(select, now);
  // Values hold until just before now, and the shifted period must have the same length.
  const end = select.parameters.lastPoint ?? (usesHeldValues(select) ? now - 1n : now);
  const isOpen = to === MAX_TIME && select.timeWindows?.kind !== "range";
  return { from: shift.backward(from), to: endBefore(isOpen ? end : to, shift) };
}

/** Returns the last time that appears at or before this one. */
function endBefore(time: bigint, shift: TimeShift): bigint {
  return later(MIN_TIME, shift.backward(time + 1n) - 1n);
}

function movedCondition(condition: Expression, shift: TimeShift, now: bigint): Expression {
  if (condition.kind === "time")
    throw semantic("with time_shift, WHERE can only compare time with timestamps: use a subquery, and filter outside");
  if (condition.kind !== "call") return condition;
  const [subject, ...constants] = condition.inputs;
  if (subject?.kind !== "time" || !isTest(condition))
    return { ...condition, inputs: condition.inputs.map((input) => movedCondition(input, shift, now)) };
  const isEnd = condition.function === "<=" || condition.function === ">";
  const times = constants.map((constant): Expression => {
    const time = fixTime(timeIn(constant), now);
    return { kind: "constant", value: { kind: "ticks", value: isEnd ? endBefore(time, shift) : shift.backward(time) } };
  });
  return { ...condition, inputs: [subject, ...times] };
}
