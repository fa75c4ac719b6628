import { nameOfNode } from "@ringtide/common";
import type { Expression, SelectItem } from "../ast/ast.ts";
import { seriesIn } from "../ast/expressions.ts";
import { isAggregate } from "../catalogue/functions.ts";
import { isAggregated } from "./items.ts";
import type { Clause } from "./select.ts";

/**
 * Replaces the quoted aliases in GROUP BY, HAVING and ORDER BY with their expressions. An alias loses its quotes, but a
 * series keeps them, so later steps would not find it.
 */
export function withoutQuotedAliases(clause: Clause, items: readonly SelectItem[], clauses: readonly Clause[]): Clause {
  const resolve = (expression: Expression): Expression => {
    if (expression.kind !== "series" || expression.path.isTag || !expression.path.text.startsWith('"'))
      return expression;
    const { text } = expression.path;
    const item = items.find(({ alias }) => alias === nameOfNode(text));
    if (item === undefined) return expression;
    // Where a selected series of that name is valid too, it takes precedence.
    const isSeries = isAggregated(item)
      ? clauses.some((one) => groupsBySeries(one, text))
      : items.some((one) => seriesIn(one.expression).some((path) => path.text === text));
    return isSeries ? expression : item.expression;
  };
  const resolveOutsideAggregates = (expression: Expression): Expression =>
    expression.kind === "call" && !isAggregate(expression.function)
      ? { ...expression, inputs: expression.inputs.map(resolveOutsideAggregates) }
      : resolve(expression);
  switch (clause.kind) {
    case "groupByValue":
      return { ...clause, expression: resolve(clause.expression) };
    case "having":
      return { ...clause, condition: resolveOutsideAggregates(clause.condition) };
    case "orderBy":
      return { ...clause, items: clause.items.map((key) => ({ ...key, expression: resolve(key.expression) })) };
    default:
      return clause;
  }
}

function groupsBySeries(clause: Clause, name: string): boolean {
  return clause.kind === "groupByValue" && seriesIn(clause.expression).some(({ text }) => text === name);
}
