import type { Place, SelectStatement } from "./ast.ts";
import { mapExpressions, mapSeries } from "./expressions.ts";
import { isAggregate } from "./functions.ts";
import { refuse } from "./tokens.ts";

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
  if (select.groupByLevels !== undefined)
    refuse(place, "the columns of a subquery have no levels: move GROUP BY LEVEL into the subquery");
  if (select.alignByTags !== undefined && (select.columnLimit ?? select.columnOffset) !== undefined)
    refuse(place, "SLIMIT and SOFFSET cannot choose the tag sets of a subquery: move them into the subquery");
}

/** True if GROUP BY TAGS needs no outer query, because it only selects aggregates, in the order of time. */
export function isPlainTagQuery({ items, having, orderBy = [] }: SelectStatement): boolean {
  const selectsAggregates = items.every(
    ({ expression }) => expression.kind === "call" && isAggregate(expression.function),
  );
  return selectsAggregates && having === undefined && orderBy.every(({ expression }) => expression.kind === "time");
}
