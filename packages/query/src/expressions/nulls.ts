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
