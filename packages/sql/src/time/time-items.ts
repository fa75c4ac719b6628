/* Checks the columns that read no series, such as `hour(time)`. They describe the rows of the other columns. */

import type { Call, Expression, SelectItem } from "../ast/ast.ts";
import { callsIn, seriesIn } from "../ast/expressions.ts";
import { isAggregate, OF_ROWS } from "../catalogue/functions.ts";
import { TIME_FUNCTIONS } from "../catalogue/times.ts";
import { refuse } from "../grammar/tokens.ts";

/** Returns the first date or time function of an expression that needs only its own row. */
export function timeCallIn(expression: Expression): Call | undefined {
  const calls = callsIn(expression);
  const isOfRow = calls.every((call) => OF_ROWS.includes(call.function));
  return isOfRow ? calls.find((call) => Object.hasOwn(TIME_FUNCTIONS, call.function)) : undefined;
}

/** Returns the date or time function of the first item that has one, but no series. */
export function timeItemIn(items: readonly SelectItem[]): Call | undefined {
  for (const { expression } of items) {
    const call = expression.kind === "call" && seriesIn(expression).length === 0 ? timeCallIn(expression) : undefined;
    if (call !== undefined) return call;
  }
  return undefined;
}

export function checkTimeItems(items: readonly SelectItem[], hasWindows: boolean, isLast: boolean): void {
  const call = timeItemIn(items);
  if (call?.place === undefined) return;
  if (isLast) refuse(call.place, "SELECT LAST takes series, not expressions");
  if (items.every((item) => seriesIn(item.expression).length === 0))
    refuse(call.place, `${call.function} needs the rows of a series: select one too, as in SELECT hour(time), s1`);
  const calls = items.flatMap((item) => callsIn(item.expression));
  if (!hasWindows && calls.some((other) => isAggregate(other.function)))
    refuse(call.place, `${call.function} cannot be selected with aggregates over all times: add it to GROUP BY`);
}
