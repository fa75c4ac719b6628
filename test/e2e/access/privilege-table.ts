import { expect } from "vitest";

/** A call that a test has tried: its name in the manual, the privileges that it needed, and a label such as `HTTP`. */
export type Call = readonly [name: string, needed: string, label?: string];

/** Names for the statements that their leading keywords do not describe. */
const STATEMENT_NAMES: readonly (readonly [RegExp, string])[] = [
  [/^SELECT .* INTO /, "`SELECT INTO`"],
  [/^(?:DELETE|DROP SERIES) FROM e WHERE k /, "deletions by tag"],
  [/^CREATE DATABASE .* WITH DURATION/, "`CREATE DATABASE … WITH DURATION`"],
  [/^CREATE USER .* WITH ALL/, "`CREATE USER … WITH ALL PRIVILEGES`"],
  [/^GRANT staff/, "`GRANT role TO user`"],
  [/^REVOKE staff/, "`REVOKE role FROM user`"],
  [/^GRANT READ/, "`GRANT`"],
  [/^REVOKE READ/, "`REVOKE`"],
  [/^SET STORAGE GROUP/, "`CREATE DATABASE`"],
  [/^DELETE STORAGE GROUP/, "`DROP DATABASE`"],
  [/^SHOW STORAGE GROUP/, "`SHOW DATABASES`"],
  [/^SHOW PATHS/, "`SHOW PATHS`"],
  [/^COUNT/, "`COUNT`"],
  [/^EXPLAIN/, "`EXPLAIN`"],
  [/^TRACING/, "`TRACING`"],
];

/** Shortens an example to the name of its statement: `SET TTL TO root.a 1` becomes `SET TTL`. */
export function statementName(sql: string): string {
  const named = STATEMENT_NAMES.find(([pattern]) => pattern.test(sql));
  return named?.[1] ?? `\`${sql.replace(/ (?:[^A-Z]|(?:TO|ON|FOR|FROM|INTO) ).*/, "")}\``;
}

/** The manual's table, with one row per set of privileges. Calls that share a name must need the same privileges. */
export function privilegeTable(calls: readonly Call[]): string {
  for (const [name, same] of Map.groupBy(calls, ([name, , label = ""]) => `${label} ${name}`))
    expect([...new Set(same.map(([, needed]) => needed))], name).toHaveLength(1);
  const byPrivileges = Map.groupBy(calls, ([, needed]) => needed);
  const rows = Array.from(byPrivileges, ([needed, allowed]) => `| ${needed} | ${callList(allowed)} |`);
  return ["| privilege | allows |", "|---|---|", ...rows.toSorted()].join("\n");
}

function callList(calls: readonly Call[]): string {
  const byLabel = Map.groupBy(calls, ([, , label]) => label);
  const parts = Array.from(byLabel, ([label, labeled]) => {
    const names = [...new Set(labeled.map(([name]) => name))].join(", ");
    return label === undefined ? names : `${label}: ${names}`;
  });
  return parts.join(". ");
}
