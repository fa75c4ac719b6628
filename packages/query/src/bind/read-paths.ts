import { type Expression, type SelectStatement, seriesIn } from "@ringtide/sql";
import type { BoundSelect } from "../bound-select.ts";
import { keyNamedBy } from "../plan/keys.ts";
import { joinPath } from "../plan/select.ts";
import { outlineOf } from "./clauses.ts";

/** Returns the series patterns that a SELECT reads in any of its clauses. */
export function readPaths(statement: SelectStatement): readonly string[] {
  return pathsOf(outlineOf(statement));
}

export function pathsOf(select: BoundSelect): readonly string[] {
  const { input, items, where, groupByRows, having, withoutNull, orderBy = [] } = select;
  if (input.of === "subquery") return pathsOf(input.select);
  if (input.of === "fields") return [...new Set(input.selects.flatMap(pathsOf))];
  if (input.of === "operands") return [];
  if (input.rowMarker !== undefined) return input.from.map((prefix) => joinPath(prefix, "*"));
  const isAlias = (expression: Expression) =>
    expression.kind === "series" && items.some(({ alias }) => alias === expression.path.text);
  const named = [...(withoutNull?.columns ?? []), ...orderBy].map(({ expression }) => expression);
  // With LAST, ORDER BY refers to result columns, not to series.
  const others = select.last ? [] : named.filter((one) => !isAlias(one) && keyNamedBy(one, select) === undefined);
  const read = [...items.map(({ expression }) => expression), where, groupByRows?.decider, having, ...others];
  const series = read.flatMap(seriesIn).filter(({ isTag }) => isTag !== true);
  return [...new Set(input.from.flatMap((prefix) => series.map(({ text }) => joinPath(prefix, text))))];
}
