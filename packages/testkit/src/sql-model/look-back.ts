import { callOf, type Expression, type FunctionName, type SelectStatement, seriesIn } from "@ringtide/sql";
import type { Question } from "./random-selects.ts";
import { conjunctsOf } from "./sets/clock-windows.ts";

/**
 * Returns the same statement for the time before the lower bound of its WHERE, if FILL starts with a value from there.
 * The caller rules out functions of several rows.
 */
export function beforeRange(
  statement: SelectStatement,
  { clauses, isAggregated }: Question,
): SelectStatement | undefined {
  if (isAggregated && statement.groupByClock === undefined) return undefined;
  if (!clauses.fill.some(({ method }) => method.startsWith("previous"))) return undefined;
  const conjuncts = conjunctsOf(statement.where).flatMap(withoutNot).flatMap(withoutBetween);
  const bounds = conjuncts.flatMap((test) => lowerBoundOf(test) ?? []);
  const value = bounds.sort((a, b) => (a < b ? -1 : 1)).at(-1);
  if (value === undefined) return undefined;
  const isEarlier = callOf("<", [{ kind: "time" }, { kind: "constant", value: { kind: "integer", value } }]);
  const rest = conjuncts.filter((test) => lowerBoundOf(test) === undefined);
  return { ...statement, where: rest.reduce((all, test) => callOf("and", [all, test]), isEarlier) };
}

const OPPOSITE: Partial<Record<FunctionName, FunctionName>> = { "<": ">=", "<=": ">", ">": "<=", ">=": "<", "!=": "=" };

/** Moves NOT into the comparisons of the time, and returns the tests that must all hold. */
function withoutNot(test: Expression): readonly Expression[] {
  const negated = test.kind === "call" && test.function === "not" ? test.inputs[0] : undefined;
  if (negated?.kind !== "call") return [test];
  if (negated.function === "not") return negated.inputs.flatMap(conjunctsOf).flatMap(withoutNot);
  if (negated.function === "or") return negated.inputs.flatMap((one) => withoutNot(callOf("not", [one])));
  const opposite = OPPOSITE[negated.function];
  const isOfTime = negated.inputs.some(({ kind }) => kind === "time") && seriesIn(negated).length === 0;
  return [opposite !== undefined && isOfTime ? callOf(opposite, negated.inputs) : test];
}

/** Splits a test with two bounds. */
function withoutBetween(test: Expression): readonly Expression[] {
  if (test.kind !== "call" || !["between", "="].includes(test.function)) return [test];
  const [value, low, high = low] = test.inputs as [Expression, Expression, Expression?];
  return value.kind === "time" ? [callOf(">=", [value, low]), callOf("<=", [value, high])] : [test];
}

const FLIPPED: Partial<Record<FunctionName, FunctionName>> = { "<": ">", "<=": ">=" };

/** The first time that passes a comparison such as `time > 5` or `5 < time`. Other tests of the time are filters. */
function lowerBoundOf(test: Expression): bigint | undefined {
  if (test.kind !== "call") return undefined;
  const [left, right] = test.inputs;
  const comparison = left?.kind === "time" ? test.function : right?.kind === "time" && FLIPPED[test.function];
  const bound = left?.kind === "time" ? right : left;
  if (bound?.kind !== "constant" || (bound.value.kind !== "integer" && bound.value.kind !== "ticks")) return undefined;
  return comparison === ">=" ? bound.value.value : comparison === ">" ? bound.value.value + 1n : undefined;
}
