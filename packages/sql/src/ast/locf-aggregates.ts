/* Tells which ordinary aggregates of `locf` describe the whole time of a window, and which only its rows. */

import { entryOf, type FunctionName, isAggregate } from "../catalogue/functions.ts";
import type { Call, Expression } from "./ast.ts";
import { seriesIn } from "./expressions.ts";
import { isGroupKey } from "./group-keys.ts";

/** The aggregates whose result does not depend on how many rows repeat a held value. */
const IGNORES_REPEATS: ReadonlySet<FunctionName> = new Set([
  "min_value",
  "max_value",
  "first_value",
  "last_value",
  "spread",
  "extreme",
  "count_distinct",
  "time_of_min",
  "time_of_max",
  "min_by",
  "max_by",
  "integral",
]);

/** True for an ordinary aggregate whose series are all inside `locf`, such as `avg(locf(a) * locf(b))`. */
export function aggregatesLocf(call: Call): boolean {
  if (!isAggregate(call.function) || isGroupKey(call) || entryOf(call.function).reads !== undefined) return false;
  return seriesIn(call).some(({ isTag }) => isTag !== true) && !readsPoints(call);
}

/** True for an aggregate such as `max(locf(x))`, which includes the value that holds at the start of a window. */
export function aggregatesLocfOverTime(call: Call): boolean {
  return IGNORES_REPEATS.has(call.function) && aggregatesLocf(call);
}

/** True if an expression has a series that does not hold. */
export function readsPoints(expression: Expression): boolean {
  if (expression.kind === "series") return expression.path.isTag !== true && expression.path.holding === undefined;
  return expression.kind === "call" && expression.function !== "locf" && expression.inputs.some(readsPoints);
}
