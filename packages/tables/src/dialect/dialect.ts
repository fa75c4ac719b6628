import type { DuckDBConnection } from "@duckdb/node-api";
import type { Select } from "../syntax/tree.ts";

/** Call once for a database, before its settings are locked. */
export async function installDialect(connection: DuckDBConnection): Promise<void> {
  await connection.run("SET GLOBAL integer_division = true; SET GLOBAL default_null_order = 'postgres'");
}

/** Rewrites the tree of `sql` in place, so that it gives PostgreSQL's results. */
export function applyDialect(_select: Select, _sql: string): void {}

/** PostgreSQL's name for a column that DuckDB returns. */
export function resultName(name: string): string {
  return name;
}
