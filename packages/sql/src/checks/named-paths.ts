import { type Expression, NOWHERE, type SelectStatement } from "../ast/ast.ts";
import { seriesIn } from "../ast/expressions.ts";
import { Fault } from "../grammar/tokens.ts";

/** Queries over more series must use wildcards or ALIGN BY DEVICE. */
const MOST_PATHS = 100_000;

/** Each series in a SELECT expands to one path per FROM prefix. Limits that product before the paths are built. */
export function checkNamedPaths(statement: SelectStatement): SelectStatement {
  const { items, from, where, having, groupByRows, withoutNull, orderBy = [] } = statement;
  // Fast path for the common case.
  if (from.length === 1) return statement;
  const selected = items.flatMap(({ expression }) => seriesIn(expression));
  const others: readonly (Expression | undefined)[] = [
    where,
    having,
    groupByRows?.decider,
    ...[...(withoutNull?.columns ?? []), ...orderBy].map(({ expression }) => expression),
  ];
  const compared = new Set(others.flatMap(seriesIn).map(({ text }) => text));
  const count = selected.length + compared.size;
  if (count * from.length <= MOST_PATHS) return statement;
  throw new Fault(
    "SQL_SEMANTIC",
    selected[0]?.place ?? NOWHERE,
    `${count} series below each of ${from.length} paths in FROM: a statement can name at most ${MOST_PATHS}; use wildcards or several statements`,
  );
}
