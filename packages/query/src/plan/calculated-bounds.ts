/* Finds the bounds of the time that a condition calculates, so that those of a deletion can be checked for mistakes. */

import { callOf, callsIn, type Expression, FLIPPED, isComparison, seriesIn } from "@ringtide/sql";
import { constantOf } from "../expressions/bind.ts";
import { withFixedTimes } from "../expressions/operands.ts";
import { checkRowByRow } from "./range.ts";

/** Receives the result of a bound, and the constant expression that has it. */
type OnBound = (ticks: bigint, bound: Expression) => void;

/**
 * Replaces each comparison of the time and a constant expression by one with its result. That may be rounded, or differ by
 * the unit of a `date_trunc`, so the new condition must not choose rows.
 */
export function withCalculatedBounds(condition: Expression, now: bigint, onBound: OnBound): Expression {
  if (condition.kind !== "call") return condition;
  const { function: name, inputs } = condition;
  const replaced = (part: Expression): Expression => withCalculatedBounds(part, now, onBound);
  if (name === "and" || name === "or" || name === "not") return callOf(name, inputs.map(replaced));
  const [left, right, high] = inputs;
  if (left === undefined || right === undefined) return condition;
  if (name === "between" && high !== undefined)
    return replaced(callOf("and", [callOf(">=", [left, right]), callOf("<=", [left, high])]));
  if (!isComparison(name)) return condition;
  const isFlipped = isConstant(left);
  const bound = isFlipped ? boundOfTime(right, left) : boundOfTime(left, right);
  const ticks = bound && ticksOfBound(bound, now);
  if (bound === undefined || ticks === undefined) return condition;
  onBound(ticks, bound);
  const result = { kind: "constant", value: { kind: "ticks", value: ticks } } as const;
  return callOf(isFlipped ? FLIPPED[name] : name, [{ kind: "time" }, result]);
}

/** Solves a comparison such as `time + 5 > bound` for the time. Returns undefined if there is no simple solution. */
function boundOfTime(subject: Expression, bound: Expression): Expression | undefined {
  if (subject.kind === "time") return isConstant(bound) ? bound : undefined;
  if (subject.kind !== "call") return undefined;
  const { function: name, inputs } = subject;
  const [first, second] = inputs;
  if (first === undefined) return undefined;
  if (name === "cast" || name === "to_timestamp") return boundOfTime(first, bound);
  if (second === undefined) return undefined;
  if (name === "date_trunc") return boundOfTime(second, bound);
  if (name === "-") return boundOfTime(first, callOf("+", [bound, second]));
  if (name !== "+") return undefined;
  return boundOfTime(first, callOf("-", [bound, second])) ?? boundOfTime(second, callOf("-", [bound, first]));
}

function isConstant(expression: Expression): boolean {
  const readsTime = ({ kind }: Expression): boolean => kind === "time";
  if (readsTime(expression) || seriesIn(expression).length > 0) return false;
  return !callsIn(expression).some(({ inputs }) => inputs.some(readsTime));
}

function ticksOfBound(bound: Expression, now: bigint): bigint | undefined {
  if (bound.kind === "constant" && bound.value.kind === "text") return bound.value.ticks;
  checkRowByRow(bound);
  const value = constantOf(withFixedTimes(bound, now));
  if (typeof value === "bigint") return value;
  return typeof value === "number" && Number.isFinite(value) ? BigInt(Math.trunc(value)) : undefined;
}
