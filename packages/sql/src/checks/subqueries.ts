import type { Place, SelectClauses, SelectStatement } from "../ast/ast.ts";
import { callsIn, expressionsOf, mapExpressions, mapSeries } from "../ast/expressions.ts";
import { isAggregate } from "../catalogue/functions.ts";
import { refuse } from "../grammar/tokens.ts";
import { isAggregated } from "./items.ts";

/* The rules for statements that read the results of other queries. */

/** Replaces `t.x` and `TAGS(x)` with `x`. Outside a subquery named `t`, both refer to its column. */
export function withColumnNames<Parts>(parts: Parts, name: string | undefined): Parts {
  return mapExpressions(parts, (expression) =>
    mapSeries(expression, ({ text, place }) => ({
      text: name !== undefined && text.startsWith(`${name}.`) ? text.slice(name.length + 1) : text,
      place,
    })),
  );
}

/** Rejects the clauses that need series instead of columns. `place` is the position of the subquery. */
export function checkOuterQuery(select: SelectStatement, place: Place): void {
  if (select.last) refuse(place, "SELECT LAST cannot read a subquery: use last(x), or ORDER BY TIME DESC LIMIT 1");
}

/** True if GROUP BY TAGS needs no outer query, because it only selects aggregates, in the order of time. */
export function isPlainTagQuery(select: SelectClauses): boolean {
  const { items, having, withoutNull, columnLimit, columnOffset, orderBy = [] } = select;
  const selectsAggregates = items.every(
    ({ expression }) => expression.kind === "call" && isAggregate(expression.function),
  );
  return (
    selectsAggregates &&
    (having ?? withoutNull ?? columnLimit ?? columnOffset) === undefined &&
    orderBy.every(({ expression }) => expression.kind === "time")
  );
}

/** True if `lag` takes points, and not the aggregates of windows. */
export function hasLagOfPoints(select: SelectClauses): boolean {
  return expressionsOf(select)
    .flatMap(callsIn)
    .some((expression) => expression.function === "lag" && !isAggregated({ expression }));
}
