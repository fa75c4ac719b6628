/* Visits the clauses of a query and tracks their columns, so that each expression is rewritten with its type. */

import type { QueryNode, SelectNode, TableRef } from "../syntax/tree.ts";
import { column, type Expression, walk } from "../syntax/tree.ts";
import { type Column, find, folded, resolve, resultName, type Scope, same, sourceOf } from "./names.ts";
import { rewrite } from "./rewrites.ts";
import { refuse } from "./rules.ts";
import { commonType, inferType, TYPE, type Typed, typeOf } from "./types.ts";

/** Stands for the columns of DuckDB's own constructs, such as PIVOT and `* EXCLUDE`. */
export const UNKNOWN: Column = { name: "*", type: "" };

export function visitQuery(query: QueryNode, outer: Scope, aliases: string[] = []): Column[] {
  const ctes = new Map(outer.ctes);
  const scope = { ...outer, ctes };
  for (const { key, value } of query.cte_map.map)
    ctes.set(key.toLowerCase(), visitQuery(value.query_node, scope, value.aliases));
  if (query.type === "SELECT_NODE") return renamed(visitSelect(query, scope), aliases, scope);
  const [first, ...rest] = query.type === "SET_OPERATION_NODE" ? query.children : [query.left, query.right];
  const columns = visitQuery(first as QueryNode, scope, aliases);
  if (query.type === "RECURSIVE_CTE_NODE") ctes.set(query.cte_name.toLowerCase(), columns);
  const branches = [columns, ...rest.map((branch) => visitQuery(branch, scope))];
  if (find(branches.flat(), UNKNOWN.name) || ("setop_type" in query && query.setop_type === "UNION_BY_NAME"))
    return [UNKNOWN, ...branches.flat()];
  return columns.map(({ name }, index) => {
    const types = branches.map((branch) => branch[index]?.type ?? "");
    const type = commonType(types);
    if (type !== "text" && types.includes("text"))
      refuse(`combining text and another type in "${name}"`, "Add a cast.");
    return { name, type };
  });
}

function visitSelect(query: SelectNode, outer: Scope): Column[] {
  const input = visitTable(query.from_table, outer);
  const output: Column[] = [];
  const columns = [...input, ...outer.columns];
  const scope = { ...outer, columns };
  query.select_list = query.select_list.flatMap((item) => {
    const name = resultName(item, scope);
    const rewritten = visitExpressions(item, scope);
    if (item.class === "STAR") return expandStar(item, input, output);
    const usesColumnsSyntax = JSON.stringify(item).includes('"columns":true');
    output.push(usesColumnsSyntax ? UNKNOWN : { name, type: typeOf(rewritten) });
    columns.push({ name, type: typeOf(rewritten) });
    return [item.class === "COLUMN_REF" || usesColumnsSyntax ? rewritten : { ...rewritten, alias: name }];
  });
  for (const order of query.modifiers.flatMap((modifier) => modifier.orders ?? []))
    order.expression = qualifySortKey(order.expression, input, output);
  const { where_clause, group_expressions, having, qualify, modifiers } = query;
  Object.assign(query, visitExpressions({ where_clause, group_expressions, having, qualify, modifiers }, scope));
  return output;
}

/** Adds the columns of `*` to `output`. They are spelled out after USING, whose columns PostgreSQL puts first. */
function expandStar(star: Expression<"STAR">, input: Column[], output: Column[]): Expression[] {
  const hasOptions = Object.values(star).some((value) => value === true || (Array.isArray(value) && value.length > 0));
  const chosen = input.filter((each) => (star.relation_name ? same(each.table, star.relation_name) : !each.merged));
  output.push(...chosen);
  if (hasOptions || chosen.length === 0) output.push(UNKNOWN);
  if (!input.some((each) => each.merged) || find(output, UNKNOWN.name)) return [star];
  const twin = chosen.find((each) => find(chosen, each.name, each.table ?? "") !== each);
  if (twin) refuse(`* with USING and two columns named "${twin.name}"`, "Give each column its own alias.");
  return chosen.map(({ table, name }) => (table ? column(table, name) : column(name)));
}

/** In `SELECT … AS "Time" … ORDER BY time`, DuckDB would sort by the alias. */
function qualifySortKey(key: Expression, input: Column[], output: Column[]): Expression {
  const name = key.class === "COLUMN_REF" ? key.column_names.join(".") : "";
  const table = input.find((each) => each.name === name)?.table;
  return table && find(output, name) && output.every((each) => each.name !== name) ? column(table, name) : key;
}

function visitTable(from: TableRef, scope: Scope): Column[] {
  if (from.type === "EMPTY") return [];
  if (from.type === "JOIN") {
    const left = visitTable(from.left, scope);
    const right = visitTable(from.right, { ...scope, columns: [...left, ...scope.columns] });
    if (from.ref_type === "NATURAL") refuse("NATURAL JOIN", "Use JOIN with USING.");
    const using = from.using_columns.map((name) => find(left, name) ?? UNKNOWN);
    const both = [...left, ...right].map((each) => (find(using, each.name) ? { ...each, merged: true } : each));
    from.condition = visitExpressions(from.condition, { ...scope, columns: [...both, ...scope.columns] });
    return /SEMI|ANTI/.test(from.join_type) ? left : [...renamed(using, [], scope), ...both];
  }
  const table = from.alias || (from.type === "BASE_TABLE" ? from.table_name : "");
  const columns = scope.tables.get(from)?.columns ?? derivedColumns(from, scope);
  return renamed(columns, from.column_name_alias ?? [], scope).map((each) => ({ ...each, table }));
}

function derivedColumns(from: TableRef, scope: Scope): Column[] {
  if (from.type === "BASE_TABLE") return scope.ctes.get(from.table_name.toLowerCase()) ?? [UNKNOWN];
  if (from.type === "SUBQUERY") return visitQuery(from.subquery.node, scope);
  if (from.type === "PIVOT") return [UNKNOWN, ...visitTable(from.source, scope)];
  visitExpressions(from, scope);
  if (from.type === "EXPRESSION_LIST") {
    from.column_name_alias = (from.values[0] ?? []).map((_, index) => `column${index + 1}`);
    const typeAt = (index: number) => commonType(from.values.map((row) => typeOf(row[index])));
    return from.column_name_alias.map((name, index) => ({ name, type: typeAt(index) }));
  }
  if (from.type !== "TABLE_FUNCTION" || !/^(unnest|generate_series)$/.test(from.function.function_name))
    return [UNKNOWN];
  if (from.alias && !from.column_name_alias?.length) from.column_name_alias = [from.alias];
  const ordinality = Object.values(from).includes("WITH_ORDINALITY") ? [{ name: "ordinality", type: "int8" }] : [];
  return [{ name: from.function.function_name, type: typeOf(from.function) }, ...ordinality];
}

function visitExpressions<T>(root: T, scope: Scope): T {
  const expression = (node: Expression): Typed => {
    const source = sourceOf(node, scope);
    if ("qualified_name" in node && same(node.qualified_name.path[0], "pg_catalog")) node.qualified_name.path.shift();
    let type = inferType(node, source);
    if (node.class === "SUBQUERY") {
      const [result] = visitQuery(node.subquery.node, scope);
      type = node.subquery_type === "SCALAR" ? (result?.type ?? "") : "bool";
    } else if (node.class === "COLUMN_REF") {
      type = resolve(node, scope)?.type ?? "";
      if (!type && /^current_schema$/i.test(source)) refuse(source);
    }
    return { ...rewrite(node, source, { type, notices: scope.notices }), [TYPE]: type };
  };
  return walk(root, { expression, skipsSubqueries: true });
}

function renamed(columns: readonly Column[], aliases: string[], scope: Scope): Column[] {
  return columns.map(({ name, type }, i) => ({
    name: aliases[i] && name !== "*" ? folded(aliases[i], scope) : name,
    type,
  }));
}
