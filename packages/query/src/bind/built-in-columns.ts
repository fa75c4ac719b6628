/* In `SELECT time, device, s1`, a series of such a name takes precedence, so the parser cannot resolve these items. */

import { callOf, type Expression, isTimeName, type SelectClauses, seriesIn } from "@ringtide/sql";
import type { BoundSelect } from "../bound-select.ts";
import { Catalog } from "../coordinator/catalog.ts";
import type { QueryRun } from "../coordinator/reply.ts";
import { keyNamedBy } from "../plan/keys.ts";
import { semantic } from "../plan/select.ts";

/** Resolves the items of a subquery. As columns of nulls, they would hide its device and tags from the outer query. */
export async function resolveBuiltInColumns(select: BoundSelect, run: QueryRun): Promise<BoundSelect> {
  const { input } = select;
  if (input.of !== "series") return select;
  const candidates = select.items.flatMap(({ expression }) =>
    isTimeName(expression) || keyNamedBy(expression, select) !== undefined ? seriesIn(expression) : [],
  );
  const names = new Set(candidates.flatMap(({ text, isTag }) => (isTag === true ? [] : text)));
  for (const name of names) {
    const paths = input.from.map((prefix) => `${prefix}.${name}`);
    if (await new Catalog(run).hasSeries(paths)) names.delete(name);
  }
  return withoutBuiltInItems(select, (item) => item.kind === "series" && names.has(item.path.text)) ?? select;
}

/** The result has these columns anyway, so only a time with an alias gets another. Undefined if no series remains. */
export function withoutBuiltInItems<Select extends SelectClauses>(
  select: Select,
  isBuiltIn: (item: Expression) => boolean,
): Select | undefined {
  const items = select.items.flatMap((item) => {
    const { expression, alias } = item;
    if (!isBuiltIn(expression)) return [item];
    if (alias === undefined || select.last) return [];
    if (isTimeName(expression)) return [{ expression: callOf("to_timestamp", [{ kind: "time" }]), alias }];
    throw semantic(`a subquery cannot rename its device or a tag to ${alias}: rename it in the outer query`);
  });
  return items.some(({ expression }) => seriesIn(expression).length > 0) ? { ...select, items } : undefined;
}
