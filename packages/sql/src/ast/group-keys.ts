/*
 * A key of GROUP BY or DISTINCT has one value in each group, so the syntax tree has it as the aggregate `first_value` with
 * a special spelling. HAVING, ORDER BY and the privilege checks then treat it like any other aggregate.
 */

import type { Call, Expression, SelectClauses } from "./ast.ts";
import { callOf } from "./expressions.ts";

/** The clause that a key belongs to. No function can be typed like this. */
export type KeyClause = "GROUP BY" | "SELECT DISTINCT";

/** The spelling of the division that replaces `rate` in a value group or episode. */
export const GROUP_RATE = "rate of a group";

export function groupKey(expression: Expression, clause: KeyClause): Call {
  return callOf("first_value", [expression], clause);
}

export function isGroupKey(expression: Expression): expression is Call & { readonly typed: KeyClause } {
  return expression.kind === "call" && (expression.typed === "GROUP BY" || expression.typed === "SELECT DISTINCT");
}

export function hasEpisodes({ groupByRows }: SelectClauses): boolean {
  return groupByRows?.windows.kind === "episode";
}

/** True if the result has a row for each combination of values, so that its times are absent or repeat. */
export function hasValueGroups(select: SelectClauses): boolean {
  return select.items.some(({ expression }) => isGroupKey(expression)) && !hasEpisodes(select);
}
