/* Recognizes the query blocks that keep only the latest row, of the whole table or of each value of DISTINCT ON. */

import type { Table } from "../base/tables.ts";
import type { Expression, SelectNode, TableRef } from "../syntax/tree.ts";
import { allExpressions, type Constants, isPerRow } from "./expressions.ts";
import { joinsOf, type Scope, sameName } from "./scope.ts";

/**
 * Returns the conditions and sort keys that take precedence over `time DESC`. If they treat all rows of a device alike,
 * only its latest row can reach the result. Undefined if the block has another form.
 */
export async function precedingLatest(
  block: SelectNode,
  mention: TableRef,
  table: Table,
  scope: Scope,
  constants: Constants,
): Promise<Expression[] | undefined> {
  const orders = block.modifiers.flatMap((modifier) => modifier.orders ?? []);
  const targets = block.modifiers.find((modifier) => modifier.distinct_on_targets)?.distinct_on_targets;
  const keepsOneRow = targets ? targets.length > 0 : await hasLimitOne(block, constants);
  const isGrouped = block.group_sets.length > 0 || block.aggregate_handling !== "STANDARD_HANDLING";
  if (!keepsOneRow || isGrouped || block.having || block.qualify) return undefined;
  if (!isPerRow([block.select_list, block.modifiers])) return undefined;

  const keys = orders.map(({ expression }) => resolveKey(expression, block));
  const timeAt = keys.findIndex((key) => {
    const origin = key && scope.originOf(key, block.from_table);
    return origin?.mention === mention && origin.column.role === "time";
  });
  // With nanoseconds, several rows of a device can have the same `time`, and later keys choose among them.
  const hasTies = timeAt < keys.length - 1 && table.columns.some(({ role }) => role === "timeNs");
  if (orders[timeAt]?.type !== "DESCENDING" || hasTies) return undefined;

  const preceding = [...keys.slice(0, timeAt), ...(targets ?? []).map((target) => resolveKey(target, block))];
  if (block.where_clause) preceding.push(block.where_clause);
  if (!preceding.every((expression) => expression !== undefined)) return undefined;
  const conditions = joinsOf(block.from_table).map((join) => join.condition);
  return usesAlias([preceding, conditions], block, scope) ? undefined : preceding;
}

async function hasLimitOne({ modifiers }: SelectNode, constants: Constants): Promise<boolean> {
  const { limit, offset } = modifiers.find(({ limit_type }) => limit_type === "ROW_COUNT") ?? {};
  if (!limit || (await constants.integer(limit)) !== 1n) return false;
  return !offset || (await constants.integer(offset)) === 0n;
}

/** A key of ORDER BY or DISTINCT ON may be the number or the name of an output column. Undefined if that is unclear. */
function resolveKey(key: Expression, { select_list: outputs, from_table: from }: SelectNode): Expression | undefined {
  const stars = allExpressions(outputs).filter((part) => part.class === "STAR");
  if (key.class === "CONSTANT") return stars.length > 0 ? undefined : outputs[Number(key.literal.text) - 1];
  if (key.class !== "COLUMN_REF" || key.column_names.length > 1) return key;
  // REPLACE, RENAME and the columns of a joined table can give a name another meaning.
  const hasOptions = stars.some((star) =>
    Object.values<unknown>({ ...star }).some((option) => (Array.isArray(option) ? option.length > 0 : option === true)),
  );
  if (hasOptions || (stars.length > 0 && from.type === "JOIN")) return undefined;
  const [output, another] = outputs.filter((item) => sameName(outputName(item), key.column_names.join()));
  return another || (output?.alias && stars.length > 0) ? undefined : (output ?? key);
}

function outputName(item: Expression): string {
  return item.alias || (item.class === "COLUMN_REF" ? (item.column_names.at(-1) ?? "") : "");
}

/** DuckDB lets conditions name an output column, which would hide from the analysis that they read a field. */
function usesAlias(root: unknown, block: SelectNode, scope: Scope): boolean {
  return allExpressions(root).some(
    (part) =>
      part.class === "COLUMN_REF" &&
      !scope.originOf(part, block.from_table) &&
      block.select_list.some(({ alias }) => sameName(alias, part.column_names.join("."))),
  );
}
