import type { Expression, FunctionName } from "@ringtide/sql";
import type { Predicate } from "../model.ts";

/** They may have a value where one of their inputs has none. */
export const TAKES_NULL: readonly FunctionName[] = [
  "and",
  "or",
  "between",
  "is null",
  "case",
  "case of",
  "concat",
  "const",
  "e",
  "pi",
];

/** True when the condition never holds at a time at which none of its series has a value. */
export function needsSeries(predicate: Predicate): boolean {
  switch (predicate.kind) {
    case "value":
    case "valueIn":
      return true;
    case "time":
    case "timeIn":
      return false;
    case "expression":
      return hasNone(predicate.expression);
    case "and":
      return predicate.operands.some(needsSeries);
    case "or":
      return predicate.operands.every(needsSeries);
  }
}

/** True when it certainly has no value where no series has one. */
function hasNone(expression: Expression): boolean {
  if (expression.kind !== "call") return expression.kind === "series";
  return !TAKES_NULL.includes(expression.function) && expression.inputs.some(hasNone);
}
