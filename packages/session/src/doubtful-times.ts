import { endOf1970, hasCode, hasWildcard, RingtideError, splitPath, ticksLiteral } from "@ringtide/common";
import { levelsOf, parse, type SelectStatement, type Statement } from "@ringtide/sql";
import type { View } from "./access/view.ts";
import { existingSeries, rowsFound, type SearchOptions } from "./templates/search.ts";

/**
 * `time > 2026` is an ordinary condition if timestamps are counted from 0, and a mistyped year if they are dates. Throws
 * `message` if one of the statement's series has a point after 1970. The caller has checked the privileges.
 */
export async function requireTimesOf1970(
  statement: Statement,
  message: string,
  search: SearchOptions,
  viewOf: (patterns: readonly string[]) => View | undefined,
): Promise<void> {
  const { precision } = search;
  const { patterns, isRead } = seriesOf(statement);
  // One exact path without a series would fail the whole query.
  const exact = patterns.filter((path) => !hasWildcard(path) && splitPath(path).length > 2);
  const existing = exact.length === 0 ? new Map<string, never>() : await existingSeries(search, exact);
  const queried = patterns.filter((path) => hasWildcard(path) || existing.has(path));
  const sql = `SELECT LAST s FROM root WHERE time >= ${ticksLiteral(endOf1970(precision), precision)} LIMIT 1`;
  const last = parse(sql, { precision, zone: "UTC" }) as SelectStatement;
  const items = last.items.flatMap((item) =>
    queried.map((pattern) => {
      const path = { text: pattern.slice("root.".length), place: { offset: 0, length: 0 } };
      return { ...item, expression: { kind: "series", path } as const };
    }),
  );
  try {
    for await (const batch of rowsFound(search, { ...last, items }, isRead ? viewOf(patterns) : undefined))
      if (batch.rows > 0) throw new RingtideError("SQL_SEMANTIC", message);
  } catch (error) {
    // The statement itself reports missing series.
    if (!hasCode(error, "PATH_NOT_FOUND")) throw error;
  }
}

function seriesOf(statement: Statement): { readonly patterns: readonly string[]; readonly isRead: boolean } {
  switch (statement.kind) {
    case "explain":
    case "selectInto":
      return seriesOf(statement.select);
    case "explainDeletion":
      return seriesOf(statement.deletion);
    case "select":
      return { patterns: (levelsOf(statement).at(-1) ?? statement).from.map(({ text }) => `${text}.**`), isRead: true };
    case "deleteData":
      return {
        patterns: statement.paths.flatMap(({ text }) => (text === "root" ? "root.**" : [text, `${text}.**`])),
        isRead: false,
      };
    default:
      return { patterns: [], isRead: false };
  }
}
