import { assert, RingtideError } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import {
  type Call,
  type Comparison,
  callOf,
  type Expression,
  fixTime,
  isAggregate,
  isChoice,
  isComparison,
  type Literal,
  literalIn,
  seriesIn,
  timeIn,
} from "@ringtide/sql";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { BoundSelect } from "../bound-select.ts";
import { isTime, withFixedTimes } from "../expressions/operands.ts";
import type { Predicate } from "../model.ts";
import { ALL_TIMES, hullOf, intersectRanges, NO_TIMES } from "../ranges.ts";

const INVERSE: Readonly<Record<Comparison, Comparison>> = {
  "<": ">=",
  "<=": ">",
  ">": "<=",
  ">=": "<",
  "=": "!=",
  "!=": "=",
};

interface ConditionContext {
  readonly now: bigint;
  /** Expands a series of the WHERE clause to full paths, which may have wildcards. */
  readonly expand: (series: string) => readonly string[];
}

export function predicateOf(condition: Expression, { now, expand }: ConditionContext): Predicate {
  // A long condition repeats the same series many times.
  const known = new Map<string, readonly string[]>();
  const expandOnce = (series: string) => {
    const paths = known.get(series) ?? expand(series);
    known.set(series, paths);
    return paths;
  };
  return predicateIn(condition, { now, expand: expandOnce }, false);
}

function predicateIn(condition: Expression, context: ConditionContext, negated: boolean): Predicate {
  if (condition.kind !== "call") return expressionLeaf(condition, context, negated);
  const { function: name, inputs } = condition;
  switch (name) {
    case "and":
    case "or":
      return joinTests(
        (name === "and") === negated ? "or" : "and",
        inputs.map((input) => predicateIn(input, context, negated)),
      );
    case "not": {
      const [input] = inputs;
      assert(input !== undefined, "NOT has an operand");
      return predicateIn(input, context, !negated);
    }
    default:
      return isTest(condition) ? leafOf(condition, context, negated) : expressionLeaf(condition, context, negated);
  }
}

/** True if the call compares the time or one series with constants. */
export function isTest({ function: name, inputs }: Call): boolean {
  if (!isComparison(name) && name !== "in" && name !== "not in") return false;
  const [subject] = inputs;
  if (subject?.kind !== "time" && subject?.kind !== "series") return false;
  const isOfTime = subject.kind === "time";
  // A plain loop, because there may be 100,000 constants.
  for (let at = 1; at < inputs.length; at++) {
    const other = inputs[at];
    if (other?.kind !== "constant" || other.value.kind === "null" || isTime(other.value) !== isOfTime) return false;
  }
  return true;
}

/** Builds the leaf for any other condition, which is evaluated as an expression on each row. */
function expressionLeaf(condition: Expression, { now, expand }: ConditionContext, negated: boolean): Predicate {
  checkRowByRow(condition);
  const fixed = withFixedTimes(condition, now);
  return {
    kind: "expression",
    expression: negated ? callOf("not", [fixed]) : fixed,
    operands: seriesIn(fixed).map(({ text }) => expand(text)),
    quantifier: negated ? "some" : "every",
  };
}

/** Throws SQL_SEMANTIC if a WHERE condition depends on more than one row. */
export function checkRowByRow(condition: Expression): void {
  if (condition.kind !== "call") return;
  const { function: name, typed, inputs } = condition;
  if (isAggregate(name) || isChoice(name))
    throw new RingtideError("SQL_SEMANTIC", `${typed} is not allowed in WHERE, because it needs several rows`);
  for (const input of inputs) checkRowByRow(input);
}

function leafOf({ function: name, inputs }: Call, context: ConditionContext, negated: boolean): Predicate {
  const [subject, ...constants] = inputs;
  const comparison = isComparison(name) ? (negated ? INVERSE[name] : name) : undefined;
  const list = { negated: (name === "not in") !== negated };
  if (subject?.kind === "time") {
    const times = constants.map((constant) => fixTime(timeIn(constant), context.now));
    const [time = 0n] = times;
    return comparison === undefined ? { kind: "timeIn", times, ...list } : { kind: "time", comparison, time };
  }
  assert(subject?.kind === "series", "the subject of a comparison is the time or a series");
  const tested = { series: context.expand(subject.path.text), quantifier: negated ? "some" : "every" } as const;
  if (comparison === undefined) return { kind: "valueIn", ...tested, literals: constants.map(literalIn), ...list };
  return { kind: "value", ...tested, comparison, literal: literalIn(constants[0]) };
}

/** Returns the series of each value comparison and of each expression operand. */
export function leafSeries(predicate: Predicate | undefined): readonly (readonly string[])[] {
  switch (predicate?.kind) {
    case undefined:
    case "time":
    case "timeIn":
      return [];
    case "value":
    case "valueIn":
      return [predicate.series];
    case "expression":
      return predicate.operands;
    case "and":
    case "or":
      return predicate.operands.flatMap(leafSeries);
  }
}

/** A predicate split into the range outside which it is false, and the rest, to be evaluated within that range. */
export interface SplitPredicate {
  readonly range: TimeRange;
  readonly rest: Predicate | undefined;
}

export function splitByTime(predicate: Predicate | undefined): SplitPredicate {
  if (predicate === undefined) return { range: ALL_TIMES, rest: undefined };
  switch (predicate.kind) {
    case "value":
    case "valueIn":
    case "expression":
      return { range: ALL_TIMES, rest: predicate };
    case "time":
      if (predicate.comparison === "!=") return { range: ALL_TIMES, rest: predicate };
      return { range: rangeOfComparison(predicate.comparison, predicate.time), rest: undefined };
    case "timeIn":
      return splitTimeIn(predicate);
    case "and":
      return splitAnd(predicate.operands);
    case "or":
      return {
        range: predicate.operands.map((operand) => splitByTime(operand).range).reduce(hullOf, NO_TIMES),
        rest: predicate,
      };
  }
}

function rangeOfComparison(comparison: "<" | "<=" | ">" | ">=" | "=", time: bigint): TimeRange {
  switch (comparison) {
    case "<":
      return time === MIN_TIME ? NO_TIMES : { from: MIN_TIME, to: time - 1n };
    case "<=":
      return { from: MIN_TIME, to: time };
    case ">":
      return time === MAX_TIME ? NO_TIMES : { from: time + 1n, to: MAX_TIME };
    case ">=":
      return { from: time, to: MAX_TIME };
    case "=":
      return { from: time, to: time };
  }
}

function splitTimeIn(predicate: Extract<Predicate, { kind: "timeIn" }>): SplitPredicate {
  if (predicate.negated) return { range: ALL_TIMES, rest: predicate };
  const range = predicate.times.map((time) => ({ from: time, to: time })).reduce(hullOf, NO_TIMES);
  return { range, rest: range.from >= range.to ? undefined : predicate };
}

function splitAnd(operands: readonly Predicate[]): SplitPredicate {
  const parts = operands.map(splitByTime);
  const rest = parts.flatMap((part) => (part.rest === undefined ? [] : [part.rest]));
  const [only] = rest;
  return {
    range: parts.map((part) => part.range).reduce(intersectRanges, ALL_TIMES),
    rest: rest.length > 1 ? { kind: "and", operands: rest } : only,
  };
}

/** With fewer comparisons, a list is no faster. */
const LEAST_JOINED = 16;

/** Rewrites `s = 1 OR s = 2 …` to `s IN (…)` and `s != 1 AND s != 2 …` to `s NOT IN (…)`, which use binary search. */
function joinTests(kind: "and" | "or", operands: readonly Predicate[]): Predicate {
  if (operands.length < LEAST_JOINED) return { kind, operands };
  const joined = kind === "or" ? "=" : "!=";
  const negated = kind === "and";
  const rest: Predicate[] = [];
  const times: bigint[] = [];
  const literals = new Map<string, Literal[]>();
  for (const operand of operands) {
    const { kind: test } = operand;
    if (test === "time" && operand.comparison === joined) times.push(operand.time);
    else if (test === "value" && operand.comparison === joined && isOneSeries(operand.series)) {
      const [series = ""] = operand.series;
      const known = literals.get(series);
      if (known === undefined) literals.set(series, [operand.literal]);
      else known.push(operand.literal);
    } else rest.push(operand);
  }
  if (times.length > 0) rest.push({ kind: "timeIn", times, negated });
  for (const [series, ofSeries] of literals)
    rest.push({ kind: "valueIn", series: [series], quantifier: "every", literals: ofSeries, negated });
  const [only] = rest;
  return only !== undefined && rest.length === 1 ? only : { kind, operands: rest };
}

/** The rewrite is valid for one series only: with several, all would have to equal the same list member. */
function isOneSeries(series: readonly string[]): boolean {
  return series.length === 1 && series[0]?.includes("*") === false;
}

/** Returns a condition that also requires the time to be in the range. */
export function withinRange(where: Expression | undefined, { from, to }: TimeRange): Expression {
  const bound = (comparison: ">=" | "<=", value: bigint) =>
    callOf(comparison, [{ kind: "time" }, { kind: "constant", value: { kind: "ticks", value } }]);
  return callOf("and", [bound(">=", from), bound("<=", to), ...(where === undefined ? [] : [where])]);
}

/** Returns the range outside which a condition is false. */
export function timeRangeOf(where: Expression | undefined, now: bigint): TimeRange {
  return splitByTime(where && predicateOf(where, { now, expand: (series) => [series] })).range;
}

/** Returns the range outside which the WHERE of a query is false. */
export function rangeOf({ where, parameters }: BoundSelect, now: bigint): TimeRange {
  return intersectRanges(parameters.range ?? ALL_TIMES, timeRangeOf(where, now));
}

/** Returns the WHERE of a query with its bounds of the time, for rows that no replica has limited to them. */
export function fullConditionOf({ where, parameters: { range } }: BoundSelect): Expression | undefined {
  return range === undefined ? where : withinRange(where, range);
}
