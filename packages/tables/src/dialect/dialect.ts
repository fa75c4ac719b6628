import type { DuckDBConnection } from "@duckdb/node-api";
import { tokenize } from "../base/tokens.ts";
import type { Select } from "../syntax/tree.ts";
import { find, type Scope } from "./names.ts";
import { registerNumberFormatter } from "./number-formats.ts";
import { UNKNOWN, visitQuery } from "./queries.ts";
import { MACROS } from "./rewrites.ts";

/** `names` are those of the result's columns, or none if only DuckDB knows them. */
export type DialectResult = { readonly names: string[]; readonly notices: ReadonlySet<string> };

/** DuckDB parses these keywords as columns. */
const CLOCK = { current_date: "date", current_timestamp: "timestamptz", localtimestamp: "timestamp" };

/** Call once for a database, before its settings are locked. */
export async function installDialect(connection: DuckDBConnection): Promise<void> {
  registerNumberFormatter(connection);
  // The disabled optimizer takes `time + '1 day'` and `time + '24 hours'` for the same expression.
  await connection.run(`CREATE SCHEMA pg; ${MACROS.map((macro) => `CREATE MACRO pg.${macro};`).join("")}
    SET GLOBAL integer_division = true; SET GLOBAL default_null_order = 'postgres';
    SET GLOBAL ieee_floating_point_ops = false; SET GLOBAL disabled_optimizers = 'common_subexpressions'`);
}

/** Rewrites the tree of `sql` in place. */
export function applyDialect(select: Select, sql: string, tables: Scope["tables"]): DialectResult {
  const columns = Object.entries(CLOCK).map(([name, type]) => ({ name, type }));
  const notices = new Set<string>();
  const scope = { sql: Buffer.from(sql), tokens: tokenize(sql), tables, ctes: new Map(), columns, notices };
  const result = visitQuery(select.node, scope);
  return { names: find(result, UNKNOWN.name) ? [] : result.map(({ name }) => name), notices };
}
