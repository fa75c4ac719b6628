/* Makes DuckDB give PostgreSQL's answers. This file resolves columns, so that the rewrites know their types. */
import type { DuckDBConnection } from "@duckdb/node-api";
import type { Table } from "../base/tables.ts";
import type { Expression, QueryNode, Select, SelectNode, TableRef } from "../syntax/tree.ts";
import { cast, column, walk } from "../syntax/tree.ts";
import { refuse } from "./literals.ts";
import { MACROS } from "./macros.ts";
import { rewrite } from "./rewrites.ts";
import { commonType, inferType, TYPE, type Typed, typeName, typeOf } from "./types.ts";

/** `merged` marks the inputs of USING, which `*` omits. */
type Column = { name: string; type: string; table?: string; merged?: boolean };

interface Scope {
  readonly sql: Buffer;
  readonly tables: ReadonlyMap<object, Table>;
  readonly ctes: ReadonlyMap<string, Column[]>;
  /** The innermost query's columns come first. */
  readonly columns: readonly Column[];
}

/** Stands for the columns of DuckDB's own constructs, such as PIVOT and `* EXCLUDE`. */
const UNKNOWN: Column = { name: "*", type: "" };
const REFUSED_TYPE = /^(bit|bpchar|char|character(?!\s+varying))\b|^timestamp\s*\([1245]|^interval\s+[ymdh]/i;
const CLOCK = Object.entries({ current_date: "date", current_timestamp: "timestamptz", localtimestamp: "timestamp" });

/** Call once for a database, before its settings are locked. */
export async function installDialect(connection: DuckDBConnection): Promise<void> {
  // The disabled optimizer takes `time + '1 day'` and `time + '24 hours'` for the same expression.
  await connection.run(`CREATE SCHEMA pg; ${MACROS.map((macro) => `CREATE MACRO pg.${macro};`).join("")}
    SET GLOBAL integer_division = true; SET GLOBAL default_null_order = 'postgres';
    SET GLOBAL ieee_floating_point_ops = false; SET GLOBAL disabled_optimizers = 'common_subexpressions'`);
}

/** Rewrites the tree of `sql` in place. Returns the names of the result's columns, or none if only DuckDB knows them. */
export function applyDialect(select: Select, sql: string, tables: Scope["tables"]): string[] {
  const columns = CLOCK.map(([name, type]) => ({ name, type }));
  const result = visitQuery(select.node, { sql: Buffer.from(sql), tables, ctes: new Map(), columns });
  return find(result, UNKNOWN.name) ? [] : result.map(({ name }) => name);
}

function visitQuery(query: QueryNode, outer: Scope, aliases: string[] = []): Column[] {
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
    if (type !== "text" && types.includes("text")) refuse(`combining text and ${type} in "${name}"`, "Add a cast.");
    return { name, type };
  });
}

function visitSelect(query: SelectNode, outer: Scope): Column[] {
  const input = visitTable(query.from_table, outer);
  const output: Column[] = [];
  const columns = [...input, ...outer.columns];
  const scope = { ...outer, columns };
  query.select_list = query.select_list.flatMap((item) => {
    const derived = nameOf(item, scope);
    const rewritten = visitExpressions(item, scope);
    if (item.class === "STAR") {
      const plain = !Object.values(item).some((value) => value === true || (Array.isArray(value) && value.length > 0));
      const chosen = input.filter((each) => (item.relation_name ? same(each.table, item.relation_name) : !each.merged));
      output.push(...chosen, ...(plain && chosen.length > 0 ? [] : [UNKNOWN]));
      // PostgreSQL puts the columns of USING first.
      const reorders = input.some((each) => each.merged) && !find(output, UNKNOWN.name);
      const twin = reorders && chosen.find((each) => find(chosen, each.name, each.table ?? "") !== each);
      if (twin) refuse(`* with USING and two columns named "${twin.name}"`, "Give each column its own alias.");
      return reorders ? chosen.map(({ table, name }) => (table ? column(table, name) : column(name))) : [item];
    }
    const typed = item.class === "CAST" ? typeName(item.type_expr).replaceAll("[]", "") : undefined;
    const fallback = item.class === "SUBQUERY" ? nameOf(item, scope) : item.class === "CASE" ? "case" : typed;
    const name = item.alias ? folded(item.alias, scope) : (derived ?? fallback ?? "?column?");
    const usesColumnsSyntax = JSON.stringify(item).includes('"columns":true');
    output.push(usesColumnsSyntax ? UNKNOWN : { name, type: typeOf(rewritten) });
    columns.push({ name, type: typeOf(rewritten) });
    return [item.class === "COLUMN_REF" || usesColumnsSyntax ? rewritten : { ...rewritten, alias: name }];
  });
  const { where_clause, group_expressions, having, qualify, modifiers } = query;
  Object.assign(query, visitExpressions({ where_clause, group_expressions, having, qualify, modifiers }, scope));
  return output;
}

function visitTable(from: TableRef, scope: Scope): Column[] {
  if (from.type === "EMPTY") return [];
  if (from.type === "JOIN") {
    const left = visitTable(from.left, scope);
    const right = visitTable(from.right, { ...scope, columns: [...left, ...scope.columns] });
    const shared = left.filter(({ name, merged }) => !merged && find(right, name)).map(({ name }) => name);
    const using = (from.ref_type === "NATURAL" ? shared : from.using_columns).map(
      (name) => find(left, name) ?? UNKNOWN,
    );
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
    return from.column_name_alias.map((name, i) => ({
      name,
      type: commonType(from.values.map((row) => typeOf(row[i]))),
    }));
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
    if (node.class === "TYPE") {
      // The parser does not tell char from varchar, nor float from real.
      if (REFUSED_TYPE.test(source)) refuse(`the type ${source}`);
      const isDouble = node.type_name === "FLOAT" && /^float/i.test(source) && Number(/\d+/.exec(source) ?? 53) > 24;
      return isDouble ? cast(node, "DOUBLE").type_expr : node;
    }
    let type = inferType(node, source);
    if (node.class === "SUBQUERY") {
      const [result] = visitQuery(node.subquery.node, scope);
      type = node.subquery_type === "SCALAR" ? (result?.type ?? "") : "bool";
    } else if (node.class === "COLUMN_REF") {
      type = find(scope.columns, ...node.column_names.toReversed())?.type ?? "";
      if (!type && /^current_schema$/i.test(source)) refuse(source);
    }
    return { ...rewrite(node, type, source), [TYPE]: type };
  };
  return walk(root, { expression, skipsSubqueries: true });
}

function sourceOf({ query_location: start = 0, query_location_length: length = 0 }: Expression, scope: Scope): string {
  return scope.sql.toString("utf8", start, start + Math.min(length, 100));
}

/** PostgreSQL folds a name to lower case unless it is quoted. The tree does not say whether it was. */
function folded(name: string, scope: Scope): string {
  return scope.sql.includes(`"${name.replaceAll('"', '""')}"`) ? name : name.replace(/[A-Z]/g, (c) => c.toLowerCase());
}

function renamed(columns: readonly Column[], aliases: string[], scope: Scope): Column[] {
  return columns.map(({ name, type }, i) => ({
    name: aliases[i] && name !== "*" ? folded(aliases[i], scope) : name,
    type,
  }));
}

function find(columns: readonly Column[], ...[name, table]: string[]): Column | undefined {
  return columns.find((each) => same(each.name, name) && (!table || same(each.table, table)));
}

function same(a: string | undefined, b: string | undefined): boolean {
  return a?.toLowerCase() === b?.toLowerCase();
}

/** The name that PostgreSQL derives from an expression. The parser renames functions, so theirs is read from the text. */
function nameOf(node: Expression, scope: Scope): string | undefined {
  if (node.class === "CAST" && /^date\s*\(/i.test(sourceOf(node, scope))) return "date";
  if (node.class === "CAST" || node.class === "COLLATE") return nameOf(node.child, scope);
  if (node.class === "CASE") return nameOf(node.else_expr, scope);
  if (node.class === "COLUMN_REF")
    return find(scope.columns, ...node.column_names.toReversed())?.name ?? node.column_names.at(-1);
  if (node.class === "OPERATOR" && /EXTRACT|SLICE/.test(node.type))
    return nameOf(node.children[0] as Expression, scope);
  const word = /^(?:\w+\.)?"?(\w+)/.exec(sourceOf(node, scope))?.[1]?.toLowerCase();
  if (node.class === "SUBQUERY" && !node.child) {
    const item = node.subquery.node.type === "SELECT_NODE" ? node.subquery.node.select_list[0] : undefined;
    return word ?? (item && (item.alias || nameOf(item, scope)));
  }
  if (!("function_name" in node)) return /COALESCE|CONSTRUCTOR|GROUPING/.test(node.type) ? word : undefined;
  if (/^\W|^regexp_matches$|like_escape$/.test(node.function_name)) return undefined;
  return /^(timezone|row|.?trim)$/.test(node.function_name) ? node.function_name.replace(/^trim/, "btrim") : word;
}
