import type { DuckDBConnection } from "@duckdb/node-api";
import { SqlError, SqlState } from "../base/errors.ts";
import type { Select } from "./tree.ts";

type Parsed = { statements?: Select[]; error_type?: string; error_message?: string; position?: string };

/** Parses one SELECT. Bad syntax fails with 42601, and any other statement with 0A000. */
export async function parse(connection: DuckDBConnection, sql: string): Promise<Select> {
  const json = await evaluate(connection, "json_serialize_sql", sql);
  // An unknown location is 2^64 - 1, which would not survive as a number.
  const parsed: Parsed = JSON.parse(json.replaceAll(',"query_location":18446744073709551615', ""));
  if (parsed.statements?.length === 1) return parsed.statements[0] as Select;
  const state = parsed.error_type === "parser" ? SqlState.syntaxError : SqlState.featureNotSupported;
  const position = parsed.position === undefined ? undefined : positionIn(sql, Number(parsed.position));
  throw new SqlError(state, parsed.error_message ?? "expected one SELECT statement", { position });
}

export function print(connection: DuckDBConnection, select: Select): Promise<string> {
  return evaluate(connection, "json_deserialize_sql", JSON.stringify({ error: false, statements: [select] }));
}

/** Converts DuckDB's offset in bytes to PostgreSQL's position in characters. */
export function positionIn(sql: string, offset: number): number {
  return Array.from(Buffer.from(sql).toString("utf8", 0, offset)).length + 1;
}

async function evaluate(connection: DuckDBConnection, name: string, text: string): Promise<string> {
  const result = await connection.runAndReadAll(`SELECT ${name}($1::VARCHAR)`, [text]);
  return result.value(0, 0) as string;
}
