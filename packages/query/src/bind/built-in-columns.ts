/* In `SELECT time, device, s1`, a series of such a name takes precedence, so the parser cannot resolve these items. */

import { callOf, type Expression, isTimeName, type SelectStatement, seriesIn } from "@ringtide/sql";
import { someSeries } from "../coordinator/missing-paths.ts";
import type { QueryRun } from "../coordinator/reply.ts";
import { keyNamedBy } from "../plan/keys.ts";
import { semantic } from "../plan/select.ts";

/** Resolves the items of a subquery. As columns of nulls, they would hide its device and tags from the outer query. */
export async function resolveBuiltInColumns(run: QueryRun, select: SelectStatement): Promise<SelectStatement> {
  if (select.subquery !== undefined) return select;
  const candidates = select.items.flatMap(({ expression }) =>
    isTimeName(expression) || keyNamedBy(expression, select) !== undefined ? seriesIn(expression) : [],
  );
  const names = new Set(candidates.flatMap(({ text, isTag }) => (isTag === true ? [] : text)));
  for (const name of names) {
    const paths = select.from.map(({ text }) => `${text}.${name}`);
    if ((await someSeries(run, paths, 1)).length > 0) names.delete(name);
  }
  return withoutBuiltInItems(select, (item) => item.kind === "series" && names.has(item.path.text)) ?? select;
}

/** The result has these columns anyway, so only a time with an alias gets another. Undefined if no series remains. */
export function withoutBuiltInItems(
  select: SelectStatement,
  isBuiltIn: (item: Expression) => boolean,
): SelectStatement | undefined {
  const items = select.items.flatMap((item) => {
    const { expression, alias } = item;
    if (!isBuiltIn(expression)) return [item];
    if (alias === undefined || select.last) return [];
    if (isTimeName(expression)) return [{ expression: callOf("to_timestamp", [{ kind: "time" }]), alias }];
    throw semantic(`a subquery cannot rename its device or a tag to ${alias}: rename it in the outer query`);
  });
  return items.some(({ expression }) => seriesIn(expression).length > 0) ? { ...select, items } : undefined;
}
