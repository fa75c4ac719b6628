import { hasCode, hasWildcard, isPrefixPath, PathPattern, RingtideError, ttlTopOf } from "@ringtide/common";
import type { ParsedStatement, Statement } from "@ringtide/sql";
import type { SessionServiceOptions } from "./options.ts";
import type { StatementResult } from "./requests.ts";
import { existingSeries, firstFound, seriesBelow } from "./templates/search.ts";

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
  if (statement.ambiguity?.dashed !== undefined) return await removalReading(statement, options, mayKnow);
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

/** A statement that removes or grants something has a comment only if the longer path cannot be what it means. */
async function removalReading(
  statement: ParsedStatement,
  options: SessionServiceOptions,
  mayKnow: (path: string) => boolean,
): Promise<ParsedStatement> {
  const { paths = [], asComment } = statement.ambiguity?.dashed ?? {};
  await options.cluster.coordinator.catchUpMetaForWrite();
  if (asComment === undefined) {
    for (const path of paths)
      if (
        !path.includes("**--") &&
        mayKnow(new PathPattern(path).exactPrefix.join(".")) &&
        (await isKnown(path, options))
      )
        throw new RingtideError(
          "SQL_SYNTAX",
          `it is unclear whether ${path} is one path: put a space before a comment, or put the name in backquotes`,
        );
    return statement;
  }
  for (const path of paths)
    if (hasWildcard(path) || !mayKnow(path) || isGranted(statement, path, options) || (await isKnown(path, options)))
      return statement;
  for (const path of paths)
    if (await mayNameMissing(statement, path, options, mayKnow))
      return { ...statement, ambiguity: { ...statement.ambiguity, note: statement.ambiguity?.hint } };
  return asComment;
}

/** True if the path exists, has a TTL, or was named by a listed deletion. */
async function isKnown(path: string, options: SessionServiceOptions): Promise<boolean> {
  const { storageGroups, ttls, deletions } = options.cluster.metaState;
  if ([...storageGroups, ...ttls.map((ttl) => ttlTopOf(ttl.path))].some((one) => isPrefixPath(path, one))) return true;
  const { isExact, nodes } = new PathPattern(path);
  const deleted = deletions.list.flatMap(({ target, isUndone }) => {
    if (isUndone) return [];
    return "patterns" in target ? target.patterns : target.path;
  });
  if (deleted.some((pattern) => spellsOut(pattern, nodes))) return true;
  const below = { text: path, place: { offset: 0, length: 0 } };
  if ((await firstFound(options, { kind: "showTimeseries", path: below, limit: 1, offset: 0 })) !== undefined)
    return true;
  // It may end in an alias.
  return isExact && nodes.length > 2 && (await existingSeries(options, [path])).size > 0;
}

/** True if a logged pattern reaches the path, or something below it, through a name with dashes. */
function spellsOut(pattern: string, path: readonly string[]): boolean {
  if (!pattern.includes("--")) return false;
  const { nodes } = PathPattern.fromLog(pattern);
  return nodes.some(
    (node, at) => node.includes("--") && new PathPattern(nodes.slice(0, at + 1).join(".")).matches(path),
  );
}

function isGranted(statement: Statement, path: string, { cluster }: SessionServiceOptions): boolean {
  if (statement.kind !== "revokePrivileges") return false;
  const { access } = cluster.metaState;
  const { grantee, name } = statement;
  const exists = grantee === "user" ? access.hasUser(name) : access.hasRole(name);
  return exists && access.grantsTo(grantee, name).some((grant) => isPrefixPath(path, grant.path));
}

/** Grants and TTLs may precede their devices, and scripts clear a device or database such as `root.a--tmp` in case it exists. */
async function mayNameMissing(
  statement: Statement,
  path: string,
  options: SessionServiceOptions,
  mayKnow: (path: string) => boolean,
): Promise<boolean> {
  const { cluster } = options;
  switch (statement.kind) {
    case "explainDeletion":
      return mayNameMissing(statement.deletion, path, options, mayKnow);
    case "deleteData":
    case "deleteTimeseries": {
      const shorter = path.slice(0, path.indexOf("--"));
      // Only the list of deletions tells that such a statement is being repeated.
      return !cluster.deletions.canUndo || !mayKnow(shorter) || !(await isSingleSeries(shorter, options));
    }
    case "deactivateTemplate":
    case "grantPrivileges":
    case "deleteStorageGroup":
      return true;
    case "setTtl":
      return statement.ttlMs !== undefined && cluster.metaState.storageGroupOf(path) !== undefined;
    default:
      return false;
  }
}

async function isSingleSeries(path: string, options: SessionServiceOptions): Promise<boolean> {
  if (new PathPattern(path).nodes.length <= 2 || (await existingSeries(options, [path])).size === 0) return false;
  return (await firstFound(options, seriesBelow(path), (found) => found !== path)) === undefined;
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
