import { hasCode, RingtideError } from "@ringtide/common";
import type { ParsedStatement, Statement } from "@ringtide/sql";
import type { SessionServiceOptions } from "./options.ts";
import type { StatementResult } from "./requests.ts";
import { firstFound } from "./templates/search.ts";

type Run = (statement: Statement) => Promise<StatementResult>;

/**
 * Reads `root.a--word` at the end of a line as one path if that exists, and otherwise as a path and a comment. The choice
 * must not reveal the paths of other users, so it needs `mayKnow`.
 */
export async function nameOrComment(
  statement: ParsedStatement,
  options: SessionServiceOptions,
  mayKnow: (path: string) => boolean,
): Promise<ParsedStatement> {
  const asComment = statement.ambiguity?.asComment;
  if (asComment === undefined) return statement;
  for (const lookup of asComment.lookups) {
    if (lookup.kind !== "showTimeseries" || lookup.path === undefined) continue;
    // Some dialects mark a path that is no prefix.
    const path = lookup.path.text.replace(/!$/, "");
    const isDatabase = options.cluster.metaState.storageGroupOf(path) === path;
    if ((isDatabase && mayKnow(path)) || (await firstFound(options, lookup, mayKnow)) !== undefined) return statement;
  }
  return asComment.statement;
}

/** Runs a statement in which the end of a name is ambiguous, and tells the user how it was read where that matters. */
export async function runAmbiguous(statement: ParsedStatement, run: Run): Promise<StatementResult> {
  const { note, hint, alternative } = statement.ambiguity ?? {};
  try {
    const result = await run(statement);
    const foundNothing = statement.kind.startsWith("delete") && result.kind === "done" && result.affected === 0;
    return withNote(result, note ?? (foundNothing ? hint : undefined));
  } catch (error) {
    if (!hasCode(error, "PATH_NOT_FOUND")) throw error;
    if (alternative !== undefined)
      return run(alternative).catch((other: unknown) => {
        throw hasCode(other, "PATH_NOT_FOUND", "SQL_SEMANTIC") ? error : other;
      });
    if (hint === undefined) throw error;
    throw new RingtideError(error.code, `${error.message}. ${hint}`, { details: error.details });
  }
}

function withNote(result: StatementResult, note: string | undefined): StatementResult {
  if (note === undefined) return result;
  if (result.kind === "done") return { ...result, notes: [note, ...(result.notes ?? [])] };
  return { ...result, rows: { ...result.rows, notes: [note, ...(result.rows.notes ?? [])] } };
}
