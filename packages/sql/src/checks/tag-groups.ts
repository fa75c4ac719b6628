import type { Place, SelectItem } from "../ast/ast.ts";
import { entryOf, isAggregate } from "../catalogue/functions.ts";
import { excerpt, quote, refuse } from "../grammar/tokens.ts";

/** Rejects duplicate keys in GROUP BY TAGS or ALIGN BY TAGS. */
export function checkTagKeys(clause: string, keys: readonly string[], place: Place): readonly string[] {
  const seen = new Set<string>();
  for (const key of keys) {
    if (seen.has(key))
      refuse(place, `${clause} names the key ${quote(key)} twice`, {
        rule: "tagsDuplicateKey",
        quoted: excerpt(key),
      });
    seen.add(key);
  }
  return keys;
}

/** Checks the select items of GROUP BY TAGS, whose result has one column per key and one per aggregate. */
export function checkTagItems(
  items: readonly SelectItem[],
  keys: readonly string[],
  place: Place,
  takesExpressions: boolean,
): void {
  for (const { expression, alias } of items) {
    const isPlain =
      expression.kind === "call" &&
      isAggregate(expression.function) &&
      (expression.typed === "__endTime" ||
        entryOf(expression.function).reads !== undefined ||
        expression.inputs.every(({ kind }) => kind === "series"));
    if (!isPlain && !takesExpressions)
      refuse(place, "GROUP BY TAGS takes aggregates of series, not expressions", { rule: "tagsWithExpression" });
    if (alias !== undefined && keys.includes(alias))
      refuse(place, `GROUP BY TAGS already has a column for the key ${quote(alias)}`, {
        rule: "tagsKeyAsAlias",
        quoted: excerpt(alias),
      });
  }
}
