import { callsIn, type Expression, type FunctionName } from "@ringtide/sql";
import type { Predicate } from "../model.ts";

/** The functions that may return a value even if an input is null. */
export const TAKES_NULL: readonly FunctionName[] = [
  "and",
  "or",
  "between",
  "is null",
  "case",
  "case of",
  "coalesce",
  "concat",
  "const",
  "e",
  "pi",
];

/** True if the expression may have a value although one of its series is null. */
export function takesNull(expression: Expression): boolean {
  return callsIn(expression).some((call) => TAKES_NULL.includes(call.function));
}

/** True if the expression may have a value although all its series are null. */
export function hasValueWithoutSeries(expression: Expression): boolean {
  if (expression.kind !== "call") return expression.kind !== "series";
  const known = expression.inputs.map(hasValueWithoutSeries);
  switch (expression.function) {
    case "and":
    case "or":
    case "coalesce":
      return known.includes(true);
    case "between":
      return known[0] === true;
    // Each condition precedes its result, and the result of ELSE comes last.
    case "case":
      return known.some((isKnown, at) => at % 2 === 0 && isKnown && known[at + 1] !== false);
    default:
      return TAKES_NULL.includes(expression.function) || !known.includes(false);
  }
}

/** True if the predicate can hold only at timestamps where at least one of its series has a value. */
export function needsSeries(predicate: Predicate): boolean {
  switch (predicate.kind) {
    case "value":
    case "valueIn":
      return true;
    case "time":
    case "timeIn":
      return false;
    case "expression":
      return propagatesNull(predicate.expression);
    case "and":
      return predicate.operands.some(needsSeries);
    case "or":
      return predicate.operands.every(needsSeries);
  }
}

/** True if the expression is certain to be null wherever all its series are null. */
export function propagatesNull(expression: Expression): boolean {
  if (expression.kind !== "call") return expression.kind === "series";
  return !TAKES_NULL.includes(expression.function) && expression.inputs.some(propagatesNull);
}
