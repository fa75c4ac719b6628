/* Translates DuckDB's errors to PostgreSQL's SQLSTATE codes. */
import { SqlError, SqlState } from "../base/errors.ts";
import { positionAt, tokenize } from "../base/tokens.ts";

type DuckDBError = { exception_type?: string; exception_message?: string; name?: string };

/** The first pattern that matches `type: message` decides. */
const STATES: readonly (readonly [RegExp, string])[] = [
  [/^Parser:/, SqlState.syntaxError],
  [/^(Permission|Not implemented|Missing Extension|Extension Autoloading):/i, SqlState.featureNotSupported],
  [/^Catalog: .*Function with name|^Binder: (No function matches|Cannot compare|Macro )/, "42883"],
  [/^Catalog: Table with name|^Binder: Referenced table/, SqlState.undefinedTable],
  [/^Catalog:/, SqlState.undefinedObject],
  [/^Binder: (Referenced column|.* does not have a column|Column .* does not exist)/, "42703"],
  [/^Binder: Ambiguous (?!reference to table)/, "42702"],
  [/^Binder: .*(GROUP BY clause|aggregate)/, "42803"],
  [/^Binder: Cannot (mix|combine|deduce)|^Mismatch Type:/, "42804"],
  [/^Binder:/, "42000"],
  [/^Conversion: Unimplemented type for cast/, "42846"],
  [/^Conversion: .*field value out of range/, "22008"],
  [/^Conversion: .*(field format|to INTERVAL)/, "22007"],
  [/^Out of Range:|^Conversion: .*(out of range|Could not cast value|'-?\d+' to INT\d)/, "22003"],
  [/^Conversion:/, "22P02"],
  [/^Invalid Input: More than one row/, "21000"],
  [/^(Invalid|Syntax)/, SqlState.invalidParameterValue],
];

export function toSqlError(error: unknown, sql: string): SqlError {
  if (error instanceof SqlError) return error;
  const text = error instanceof Error ? error.message : String(error);
  if (text.startsWith("Maximum call stack")) return new SqlError("54001", "the statement is nested too deeply");
  const { exception_type: type, exception_message: report = text, name } = parseError(text);
  if (type === "Out of Memory") return new SqlError(SqlState.outOfMemory, "the statement exceeds --engine-memory");
  if (/^division by zero/i.test(report)) return new SqlError("22012", "division by zero");
  // Advice about DuckDB's settings and extensions does not apply, because users cannot change them.
  const [message = "", ...lines] = report.replace(/\s+(Use ["']?SET |Please try |Stack Trace).*/s, "").split("\n");
  const state = STATES.find(([pattern]) => pattern.test(`${type}: ${message}`))?.[1] ?? SqlState.internalError;
  const hint = lines.join("\n").trim();
  // DuckDB's position refers to the rewritten statement.
  const [token, another] = name ? tokenize(sql).filter((each) => each.text.toLowerCase() === name.toLowerCase()) : [];
  return new SqlError(state, state === "42703" && name ? `column "${name}" does not exist` : message, {
    hint: /^$|ringtide_scan|\bpg\./.test(hint) ? undefined : hint.replace("Candidate bindings", "Similar columns"),
    position: token && !another ? positionAt(sql, token.start) : undefined,
  });
}

function parseError(text: string): DuckDBError {
  try {
    return JSON.parse(text.slice(text.indexOf('{"')));
  } catch {
    // Errors that occur while a result is streamed are plain text.
    const [, type = "", message = text] = /([A-Z][\w ]*) Error: (.*?)(\n\nLINE .*)?$/s.exec(text) ?? [];
    return { exception_type: type, exception_message: message };
  }
}
