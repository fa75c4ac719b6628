import { earlier, later } from "@ringtide/query";
import { callOf, FLIPPED, type Expression as Sql } from "@ringtide/sql";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { Binary, Expression } from "../ast.ts";
import { type Clock, folded, isComparison, nanosPerTick, tickAt, timeOf } from "./constants.ts";
import { invalid, nodeTypeOf, shownExpression, unsupported } from "./errors.ts";

/** Inclusive bounds in nanoseconds. Undefined means unbounded. */
export interface Range {
  readonly from: bigint | undefined;
  readonly to: bigint | undefined;
}

const ALL: Range = { from: undefined, to: undefined };

export function inBoth(a: Range, b: Range): Range {
  return {
    from: a.from === undefined ? b.from : later(a.from, b.from ?? a.from),
    to: a.to === undefined ? b.to : earlier(a.to, b.to ?? a.to),
  };
}

export interface SplitWhere {
  readonly range: Range;
  /** The other conditions, with constants folded. */
  readonly rest: Expression | undefined;
}

export function splitWhere(where: Expression | undefined, clock: Clock): SplitWhere {
  if (where === undefined) return { range: ALL, rest: undefined };
  const stored = withStoredTimes(where, clock);
  const { range, rest } = split(folded(stored, clock), clock);
  const { from, to } = stored === where ? range : exactRange(where, clock);
  if (from === undefined || to === undefined || from > to) return { range, rest };
  // A range within one tick, such as `time >= t AND time < t + 100`, must not become empty.
  const start = truncated(from, clock);
  const namesPoint = range.from === start || (from === to && from > start + 1n);
  return { range: namesPoint && truncated(to, clock) === start ? { from: start, to } : range, rest };
}

/** Returns the range of a condition without truncating its timestamps. */
export function exactRange(where: Expression | undefined, clock: Clock): Range {
  return where === undefined ? ALL : split(folded(where, clock), clock).range;
}

function truncated(nanos: bigint, clock: Clock): bigint {
  return tickAt(nanos, clock) * nanosPerTick(clock);
}

/** Truncates the timestamps of a condition as a write does, so that the time of a line finds its point. Unchanged parts are shared. */
function withStoredTimes(condition: Expression, clock: Clock): Expression {
  if (condition.kind !== "binary") return condition;
  const { operator, left, right } = condition;
  if (operator === "and" || operator === "or")
    return withOperands(condition, withStoredTimes(left, clock), withStoredTimes(right, clock));
  if (!isComparison(operator)) return condition;
  if (isTime(left)) return withOperands(condition, left, storedTime(right, operator, clock));
  return isTime(right) ? withOperands(condition, storedTime(left, FLIPPED[operator], clock), right) : condition;
}

function withOperands(condition: Binary, left: Expression, right: Expression): Binary {
  return left === condition.left && right === condition.right ? condition : { ...condition, left, right };
}

function storedTime(time: Expression, comparison: string, clock: Clock): Expression {
  // These select the same ticks with and without truncation.
  if (comparison === ">" || comparison === "<=") return time;
  const nanos = timeOf(folded(time, clock), clock);
  if (nanos === undefined) return time;
  const value = truncated(nanos, clock);
  if (value === nanos) return time;
  if (comparison !== "=") {
    // A duration that is added to the timestamp stays exact.
    if (time.kind === "binary" && (time.operator === "+" || time.operator === "-"))
      return { ...time, left: storedTime(time.left, comparison, clock) };
    if (isSteppedBound(nanos - value, clock)) return time;
  }
  return { kind: time.kind === "integer" ? "integer" : "duration", value, place: time.place };
}

/** The resolutions of clients' time types in nanoseconds, as in Go, .NET and Python. */
const CLIENT_STEPS = [1n, 100n, 1000n];

/**
 * Clients page from their last time plus one step, and end a day one step before midnight. Truncating such a bound would
 * repeat the last point forever, or lose the last tick. A bound ending in 01 is taken as 1 ns after a written time.
 */
function isSteppedBound(nanosAfterTick: bigint, clock: Clock): boolean {
  const nanosToNextTick = nanosPerTick(clock) - nanosAfterTick;
  return (
    CLIENT_STEPS.includes(nanosAfterTick) || CLIENT_STEPS.includes(nanosToNextTick) || nanosAfterTick % 100n === 1n
  );
}

/** As in InfluxDB, the range of `host = 'a' OR host = 'b' AND time > x` holds for both hosts. Dashboards rely on it. */
function split(condition: Expression, clock: Clock): SplitWhere {
  if (condition.kind === "boolean") return { range: ALL, rest: condition };
  if (condition.kind !== "binary")
    return invalid(condition, `invalid condition expression: ${shownExpression(condition)}: expected a comparison`);
  const { operator, left, right } = condition;
  if (operator !== "and" && operator !== "or")
    return isTime(left) || isTime(right)
      ? { range: rangeOf(condition, clock), rest: undefined }
      : { range: ALL, rest: condition };
  const [a, b] = [split(left, clock), split(right, clock)];
  const isSameRange = a.range.from === b.range.from && a.range.to === b.range.to;
  if (operator === "or" && a.range !== ALL && b.range !== ALL && !isSameRange)
    unsupported(condition, "OR cannot join conditions on time: send one statement for each range");
  const range = a.range === ALL ? b.range : b.range === ALL ? a.range : inBoth(a.range, b.range);
  return { range, rest: a.rest && b.rest ? { ...condition, left: a.rest, right: b.rest } : (a.rest ?? b.rest) };
}

export function testsTime(condition: Expression | undefined): boolean {
  if (condition?.kind !== "binary") return false;
  const { operator, left, right } = condition;
  return operator === "and" || operator === "or" ? testsTime(left) || testsTime(right) : isTime(left) || isTime(right);
}

/** True if only one side of an OR has a condition on time, which `split` applies to both. */
export function hasTimeBesideOr(condition: Expression | undefined): boolean {
  if (condition?.kind !== "binary") return false;
  const { operator, left, right } = condition;
  if (operator === "or" && testsTime(left) !== testsTime(right)) return true;
  return hasTimeBesideOr(left) || hasTimeBesideOr(right);
}

export function isTime(expression: Expression): boolean {
  return expression.kind === "name" && expression.name.toLowerCase() === "time";
}

function rangeOf(condition: Binary, clock: Clock): Range {
  const { operator, left, right } = condition;
  if (!isComparison(operator) || operator === "!=")
    return invalid(condition, `invalid time comparison operator: ${operator}`);
  const [comparison, other] = isTime(left) ? [operator, right] : [FLIPPED[operator], left];
  const time = timeOf(other, clock);
  if (time === undefined) {
    const looksLikeDate = other.kind === "string" && /^\d{4}-\d\d-\d\d/.test(other.value);
    const problem = looksLikeDate
      ? "invalid timestamp string"
      : `invalid operation: time and ${nodeTypeOf(other)} are not compatible`;
    invalid(
      other,
      `${problem}: time is compared with a date such as '2020-01-31T10:00:00Z', with now() - 1h, or with 1580464800s`,
    );
  }
  if (comparison === "=") return { from: time, to: time };
  if (comparison === ">" || comparison === ">=") return { ...ALL, from: comparison === ">" ? time + 1n : time };
  return { ...ALL, to: comparison === "<" ? time - 1n : time };
}

/** Returns the first and the last tick in the range. */
export function ticksIn({ from, to }: Range, clock: Clock): { readonly from: bigint; readonly to: bigint } {
  const possible = (ticks: bigint) => later(MIN_TIME, earlier(MAX_TIME, ticks));
  return {
    from: from === undefined ? MIN_TIME : possible(tickAt(from - 1n, clock) + 1n),
    to: to === undefined ? MAX_TIME : possible(tickAt(to, clock)),
  };
}

export function timeConditions(range: Range, clock: Clock): readonly Sql[] {
  const { from, to } = ticksIn(range, clock);
  const bound = (comparison: ">=" | "<=", value: bigint) =>
    callOf(comparison, [{ kind: "time" }, { kind: "constant", value: { kind: "ticks", value } }]);
  return [...(from === MIN_TIME ? [] : [bound(">=", from)]), ...(to === MAX_TIME ? [] : [bound("<=", to)])];
}

/** Moves the bound at which the rows begin outward. */
export function startingEarlier({ from, to }: Range, nanos: bigint, descending: boolean): Range {
  if (descending) return { from, to: to === undefined ? to : to + nanos };
  return { from: from === undefined ? from : from - nanos, to };
}
