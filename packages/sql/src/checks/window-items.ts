import type { Expression, OrderItem, PathText, SelectItem } from "../ast/ast.ts";
import { callOf, seriesIn } from "../ast/expressions.ts";
import { isGroupKey } from "../ast/group-keys.ts";
import { isAggregate } from "../catalogue/functions.ts";

export const WINDOW_END = "__endTime";

/** Rewrites `__endTime`, the end of a window: the time of its last row, or the last time that it covers. */
export function withWindowEnds(items: readonly SelectItem[]): readonly SelectItem[] {
  return items.map((item) => {
    const { expression, alias } = item;
    if (expression.kind !== "series" || expression.path.text !== WINDOW_END || expression.path.isTag) return item;
    return { expression: callOf("max_time", [{ kind: "time" }], WINDOW_END), alias: alias ?? WINDOW_END };
  });
}

/** True if the expression names the selected `__endTime`, also by its alias. */
export function namesWindowEnd(expression: Expression, items: readonly SelectItem[]): boolean {
  const named = expression.kind === "series" ? items.find(({ alias }) => alias === expression.path.text) : undefined;
  return named?.expression.kind === "call" && named.expression.typed === WINDOW_END;
}

/** The end of a time window is derived from its time. As an aggregate, it would be the time of the window's last row. */
const END_OF_TIME_WINDOW: Expression = { kind: "time", isWindowEnd: true };

/** Rewrites the sort keys that name `__endTime`. The cast keeps them from being planned as ORDER BY TIME. */
export function sortedByEnds(keys: readonly OrderItem[], items: readonly SelectItem[]): readonly OrderItem[] {
  const expression = { ...callOf("cast", [END_OF_TIME_WINDOW]), parameters: new Map([["type", "INT64"]]) };
  return keys.map((key) => (namesWindowEnd(key.expression, items) ? { ...key, expression } : key));
}

/** Rewrites `__endTime` in a condition on time windows. */
export function withEndsOfTimeWindows(condition: Expression): Expression {
  if (condition.kind !== "call") return condition;
  if (condition.typed === WINDOW_END) return END_OF_TIME_WINDOW;
  return { ...condition, inputs: condition.inputs.map(withEndsOfTimeWindows) };
}

/** Returns the series that are not inside an aggregate. */
export function seriesOutside(expression: Expression): readonly PathText[] {
  if (expression.kind === "series") return [expression.path];
  if (expression.kind !== "call" || isAggregate(expression.function)) return [];
  return expression.inputs.flatMap(seriesOutside);
}

/** Replaces the aliases in a condition with their expressions. */
export function withoutAliases(condition: Expression, items: readonly SelectItem[]): Expression {
  const named = new Map(items.flatMap(({ alias, expression }) => (alias === undefined ? [] : [[alias, expression]])));
  const replaced = (expression: Expression, isInAggregate = false): Expression => {
    if (expression.kind === "series") {
      const item = named.get(expression.path.text) ?? expression;
      // After `round(s) AS s … GROUP BY s`, `avg(s)` still means the series.
      return isInAggregate && isGroupKey(item) ? expression : item;
    }
    if (expression.kind !== "call" || isGroupKey(expression)) return expression;
    const isInside = isInAggregate || isAggregate(expression.function);
    return { ...expression, inputs: expression.inputs.map((input) => replaced(input, isInside)) };
  };
  return named.size === 0 || seriesIn(condition).length === 0 ? condition : replaced(condition);
}
