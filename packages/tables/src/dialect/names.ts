/* Finds columns by name, and names the result's columns as PostgreSQL does. */

import type { Table } from "../base/tables.ts";
import type { Token } from "../base/tokens.ts";
import { type Expression, walk } from "../syntax/tree.ts";
import { rewriteType } from "./casts.ts";
import { refuse } from "./rules.ts";
import { typeName } from "./types.ts";

/** `merged` marks the inputs of USING, which `*` omits. */
export type Column = { name: string; type: string; table?: string; merged?: boolean };

export interface Scope {
  readonly sql: Buffer;
  readonly tokens: readonly Token[];
  readonly notices: Set<string>;
  readonly tables: ReadonlyMap<object, Table>;
  readonly ctes: ReadonlyMap<string, Column[]>;
  /** The innermost query's columns come first. */
  readonly columns: readonly Column[];
}

export function find(columns: readonly Column[], ...[name, table]: string[]): Column | undefined {
  return columns.find((each) => same(each.name, name) && (!table || same(each.table, table)));
}

export function same(a: string | undefined, b: string | undefined): boolean {
  return a?.toLowerCase() === b?.toLowerCase();
}

/** DuckDB ignores case even in quoted names, so it could choose another column than PostgreSQL. */
export function resolve(node: Expression<"COLUMN_REF">, { columns }: Scope): Column | undefined {
  const found = find(columns, ...node.column_names.toReversed());
  const twin = columns.find(
    ({ name, table }) => table === found?.table && name !== found?.name && same(name, found?.name),
  );
  if (twin) refuse(`choosing between the columns "${found?.name}" and "${twin.name}"`, "Rename one of them.");
  return found;
}

export function sourceOf(node: Expression, { sql }: Scope): string {
  const start = node.query_location ?? 0;
  return sql.toString("utf8", start, start + Math.min(node.query_location_length ?? 0, 100));
}

/** PostgreSQL folds an alias to lower case unless it is quoted. Only the tokens after its expression show that. */
export function folded(alias: string, { sql, tokens }: Scope, item?: Expression): string {
  const lower = alias.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  if (lower === alias) return alias;
  let offset = 0;
  walk(item, {
    expression({ query_location: start = 0, query_location_length: length = 0 }) {
      offset = Math.max(offset, start + length);
    },
  });
  const end = sql.toString("utf8", 0, offset).length;
  const isQuoted = ({ kind, text }: Token) => kind === "name" && text === alias;
  const isBare = ({ kind, text }: Token) => kind === "word" && text === lower;
  if (end === 0) return tokens.some(isQuoted) ? alias : lower;
  return tokens.find((token) => token.start >= end && (isQuoted(token) || isBare(token)))?.text ?? alias;
}

/** Call before the item is rewritten. */
export function resultName(item: Expression, scope: Scope): string {
  if (item.alias) return folded(item.alias, scope, item);
  if (item.class !== "CAST") return nameOf(item, scope) ?? (item.class === "CASE" ? "case" : "?column?");
  const type = rewriteType(item.type_expr, sourceOf(item.type_expr, scope));
  return nameOf(item, scope) ?? typeName(type).replaceAll("[]", "");
}

/** The name that PostgreSQL derives from an expression. The parser renames functions, so theirs is read from the text. */
function nameOf(node: Expression, scope: Scope): string | undefined {
  if (node.class === "CAST" && /^date\s*\(/i.test(sourceOf(node, scope))) return "date";
  if (node.class === "CAST" || node.class === "COLLATE") return nameOf(node.child, scope);
  if (node.class === "CASE") return nameOf(node.else_expr, scope);
  if (node.class === "COLUMN_REF") return resolve(node, scope)?.name ?? node.column_names.at(-1);
  if (node.class === "OPERATOR" && node.type === "ARRAY_EXTRACT") return nameOf(node.children[0] as Expression, scope);
  const word = /^(?:\w+\.)?"?(\w+)/.exec(sourceOf(node, scope))?.[1]?.toLowerCase();
  if (node.class === "SUBQUERY" && !node.child) {
    const item = node.subquery.node.type === "SELECT_NODE" ? node.subquery.node.select_list[0] : undefined;
    return word ?? (item && resultName(item, scope));
  }
  if (!("function_name" in node)) return /COALESCE|CONSTRUCTOR|GROUPING/.test(node.type) ? word : undefined;
  const isOperator = /^\W|^regexp_matches$|like_escape$/.test(node.function_name);
  if (isOperator) return undefined;
  if (node.function_name === "trim") return "btrim";
  return ["timezone", "row", "ltrim", "rtrim"].includes(node.function_name) ? node.function_name : word;
}
