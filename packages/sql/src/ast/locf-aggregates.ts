/* Tells which ordinary aggregates of `locf` describe the whole time of a window, and which only its rows. */

import { entryOf, type FunctionName, isAggregate, isChoice } from "../catalogue/functions.ts";
import type { Call, Expression, SelectItem } from "./ast.ts";
import { callsIn, seriesIn } from "./expressions.ts";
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

/** Returns a column that an outer aggregate reads without `locf`, if the subquery's `items` compute all of them from `locf`. */
export function locfColumnOf({ inputs: [input] }: Call, items: readonly SelectItem[]): string | undefined {
  if (input === undefined || !readsPoints(input) || callsIn(input).some((call) => isChoice(call.function)))
    return undefined;
  const columns = seriesIn(input).map(({ text }) => items.find(({ alias }) => alias === text));
  return columns.every((item) => item !== undefined && isLocfValue(item.expression)) ? columns[0]?.alias : undefined;
}

/** True for an expression such as `locf(a) * locf(b)`, whose value holds between the rows. */
function isLocfValue(expression: Expression): boolean {
  const names = callsIn(expression).map((call) => call.function);
  return (
    names.includes("locf") && !readsPoints(expression) && !names.some((name) => isAggregate(name) || isChoice(name))
  );
}

/** True if an expression has a series that does not hold. */
export function readsPoints(expression: Expression): boolean {
  if (expression.kind === "series") return expression.path.isTag !== true && expression.path.holding === undefined;
  return expression.kind === "call" && expression.function !== "locf" && expression.inputs.some(readsPoints);
}
