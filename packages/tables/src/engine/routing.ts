/* Decides which engine runs a statement, finds its tables, and refuses what DuckDB must not run. */
import { fail, READ_ONLY, SqlError, SqlState } from "../base/errors.ts";
import { DATABASE } from "../base/names.ts";
import type { TableReference } from "../base/tables.ts";
import { foldCase } from "../base/tokens.ts";
import { positionIn } from "../syntax/parse.ts";
import { argumentsOf, type Expression, type QueryNode, type Select, type TableRef, walk } from "../syntax/tree.ts";

/** A table in a FROM clause. `table` is its number in calls to the gateway, and survives copies of the tree. */
export type Mention = TableRef<"BASE_TABLE" | "TABLE_FUNCTION"> & { table?: number };

const QUERY_TYPES = new Set(["SELECT_NODE", "SET_OPERATION_NODE", "RECURSIVE_CTE_NODE"]);
const SOURCE_TYPES = new Set(["BASE_TABLE", "TABLE_FUNCTION", "EMPTY", "EXPRESSION_LIST", "JOIN", "PIVOT", "SUBQUERY"]);
const TABLE_FUNCTIONS = new Set(["ringtide", "generate_series", "range", "unnest"]);
/** These are refused even without a table, because PGlite would only report that they do not exist. */
const FILE_FUNCTION = /^(read_|parquet_|duckdb_|pragma_|(glob|sniff_csv|query|query_table)$)/;
/** These would describe DuckDB instead of the gateway, keep state, or bind SQL that has not been checked. */
const SYSTEM_FUNCTIONS = [
  /^(pg_(?!sleep$|typeof$|size_pretty$)|duckdb_|__internal|has_\w+_privilege$|json_(de)?serialize_)/,
  /^(current_(query|schemas?|\w+_id)|\w+_description|format_type|txid_current|set_config|in_search_path)$/,
  /^(setseed|write_log|getvariable|stats|vector_type|get_block_size)$/,
];

/** Returns the statement's tables, or undefined if the statement belongs to PGlite. */
export function route(select: Select, sql: string): Mention[] | undefined {
  const sources = findSources(select, [], []);
  const catalog = sources.filter(isCatalog);
  const mentions = sources.filter((node) =>
    node.type === "BASE_TABLE" ? !isCatalog(node) : nameOf(node) === "ringtide",
  );
  const readsFiles = sources.some((node) => node.type === "TABLE_FUNCTION" && FILE_FUNCTION.test(nameOf(node)));
  if (mentions.length === 0 && !readsFiles) return undefined;
  const refuse = ({ query_location: offset }: TableRef | Expression, message: string): never =>
    fail(SqlState.featureNotSupported, message, { position: offset && positionIn(sql, offset) });
  if (catalog[0]) refuse(catalog[0], "one statement cannot read both the system catalog and the rows of a table");
  walk(select, {
    table(node) {
      if (!SOURCE_TYPES.has(node.type)) refuse(node, "DESCRIBE, SHOW and SUMMARIZE are not supported in a query");
      if (node.type !== "TABLE_FUNCTION" || TABLE_FUNCTIONS.has(nameOf(node))) return;
      refuse(node, `${nameOf(node)}() is not supported in FROM, which allows ${[...TABLE_FUNCTIONS].join(", ")}`);
    },
    expression(node) {
      const name = node.class === "FUNCTION" ? node.function_name.toLowerCase() : "";
      if (!SYSTEM_FUNCTIONS.some((pattern) => pattern.test(name))) return;
      refuse(node, `${name}() is not supported in a statement that reads a table`);
    },
  });
  removeSchemas(select, mentions);
  return mentions;
}

export function referenceOf(node: Mention): TableReference {
  if (node.type === "TABLE_FUNCTION") {
    const [text] = argumentsOf(node.function);
    const isString = text?.class === "CONSTANT" && text.literal.kind === "STRING";
    if (isString) return { kind: "query", sql: text.literal.text };
    throw new SqlError(
      SqlState.featureNotSupported,
      "ringtide() takes a string constant, and then the values of its placeholders",
    );
  }
  const { path } = node.qualified_name;
  const qualifiers = path.slice(path.length > 2 && path[0]?.toLowerCase() === DATABASE ? 1 : 0, -1);
  return { kind: "name", schema: qualifiers.join(".") || undefined, name: node.table_name };
}

export function nameOf(node: Mention): string {
  return (node.type === "BASE_TABLE" ? node.table_name : node.function.function_name).toLowerCase();
}

/** Collects the tables and table functions. A name is not a table if a common table expression in scope has it. */
function findSources(value: unknown, outerNames: readonly string[], found: Mention[]): Mention[] {
  if (typeof value !== "object" || value === null) return found;
  const node = value as QueryNode | TableRef;
  let names = outerNames;
  if ("cte_map" in node) {
    if (!QUERY_TYPES.has(node.type)) fail(SqlState.readOnly, READ_ONLY);
    for (const entry of node.cte_map.map) {
      findSources(entry.value, names, found);
      names = [...names, foldCase(entry.key)];
    }
  } else if (node.type === "TABLE_FUNCTION") found.push(node);
  else if (node.type === "BASE_TABLE") {
    if (node.qualified_name.path.length > 1 || !names.includes(foldCase(node.table_name))) found.push(node);
  }
  for (const [key, child] of Object.entries(node)) {
    const isRecursive = node.type === "RECURSIVE_CTE_NODE" && key === "right";
    if (key !== "cte_map") findSources(child, isRecursive ? [...names, foldCase(node.cte_name)] : names, found);
  }
  return found;
}

function isCatalog(node: Mention): boolean {
  if (node.type !== "BASE_TABLE") return false;
  const schema = node.qualified_name.path.at(-2);
  return schema === undefined ? /^pg_/i.test(node.table_name) : /^(pg_catalog|information_schema)$/i.test(schema);
}

/** Shortens `schema.table.column`, because the table function that replaces a table is in no schema. */
function removeSchemas(select: Select, mentions: readonly Mention[]): void {
  const unaliased = mentions.filter((node) => node.type === "BASE_TABLE").filter((node) => !node.alias);
  walk(select, {
    expression(node) {
      if (node.class !== "COLUMN_REF" || node.column_names.length < 3) return;
      const [schema, name] = node.column_names.slice(-3).map((part) => part.toLowerCase());
      const namesakes = unaliased.filter((table) => nameOf(table) === name);
      const tables = namesakes.filter((table) => table.schema_name.toLowerCase() === schema);
      for (const table of tables.length > 0 ? tables : namesakes.filter((other) => !other.schema_name)) {
        table.alias = namesakes.every((other) => other.schema_name === table.schema_name) ? "" : `${schema}.${name}`;
        node.column_names = [table.alias || table.table_name, ...node.column_names.slice(-1)];
      }
    },
  });
}
