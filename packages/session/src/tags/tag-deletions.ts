import type { ClusterApi, Written } from "@ringtide/cluster";
import {
  asRingtideError,
  hasCode,
  isPrefixPath,
  PathPattern,
  parentOf,
  RingtideError,
  splitPath,
} from "@ringtide/common";
import type { SeriesFilter } from "@ringtide/engine";
import { encodeTagCondition, type Note, plainNote, requiredTagKeys } from "@ringtide/query";
import { type Expression, notesOnTagNodes } from "@ringtide/sql";
import type { Guard } from "../access/guard.ts";
import { needsToDelete, on, type StatementOf } from "../access/needs.ts";
import type { View } from "../access/view.ts";
import type { Queries } from "../queries.ts";
import type { StatementRequest } from "../requests.ts";
import type { Session } from "../session.ts";
import type { DeletionReach } from "../writes.ts";

type Deletion = StatementOf<"deleteData" | "deleteTimeseries">;

interface DeletionContext {
  readonly cluster: ClusterApi;
  readonly guard: Guard;
  readonly queries: Queries;
  readonly session: Session;
  readonly request: StatementRequest;
  readonly now: bigint;
}

/** Limits a check that can only add a note. The client waits for a deletion only as long as for any other write. */
const KEY_CHECK_MS = 3000;
/** The list of deletions stores the encoded condition, and has room for 4 MiB. */
const MAX_CONDITION_LENGTH = 1024 * 1024;

/** Works out which series a deletion may reach, runs it, and adds the notes about tags. */
export async function withReach(
  statement: Deletion,
  context: DeletionContext,
  run: (reach: DeletionReach) => Promise<Written & { readonly notes?: readonly Note[] }>,
): Promise<Written & { readonly notes: readonly Note[] }> {
  const { guard, session } = context;
  const { name } = session.principal;
  const patterns = statement.paths.map(({ text }) => new PathPattern(text));
  const devices = patterns.flatMap(({ nodes }) => (nodes.length > 2 ? { device: parentOf(nodes) } : []));
  const mayDeleteDevices = guard.rights.aliasesCount(name, "DELETE_TIMESERIES", devices);
  if (statement.tagCondition === undefined) {
    const written = await run({ aliasesCount: mayDeleteDevices });
    return { ...written, notes: [...(written.notes ?? []), ...notesOnTagNodes(statement).map(plainNote)] };
  }

  const view = guard.viewOf(session.principal, needsToDelete(statement));
  const filter = await filterOf(statement.tagCondition, patterns, view, context);
  const notes = [...(await checkKeys(statement, view, context))];
  const isPart = filter.scope !== undefined;
  // An alias cannot lead out of a scope, which applies to the real paths.
  const aliasesCount = isPart || (mayDeleteDevices && guard.rights.aliasesCount(name, "READ_TIMESERIES", devices));
  const written = await run({ aliasesCount, filter });
  if (written.notes?.length) notes.unshift(...written.notes);
  else if (written.affected === 0)
    notes.unshift(plainNote("nothing matches the path and the condition, so nothing was deleted"));
  if (isPart) notes.push(plainNote(`the deletion is limited to what user ${name} may read; there may be more`));
  return { ...written, notes };
}

/** The user must be allowed to delete all that they can read in the paths, or a SELECT would still show some of it. */
async function filterOf(
  tagCondition: Expression,
  patterns: readonly PathPattern[],
  view: View | undefined,
  { cluster, guard, session, request }: DeletionContext,
): Promise<SeriesFilter> {
  const scope = view?.isPart ? Array.from(new Set(patterns.flatMap((one) => readableIn(one, view)))) : undefined;
  const paths = scope === undefined || scope.length === 0 ? patterns.map(({ text }) => text) : scope;
  await guard.require(session.principal, on("DELETE_TIMESERIES", paths), request.sql);
  const condition = await encodeTagCondition(tagCondition, cluster.coordinator.writeDeadline().clock);
  if (condition.length > MAX_CONDITION_LENGTH)
    throw new RingtideError("SQL_SEMANTIC", "the condition on tags is too long for a deletion: use several statements");
  return { condition, scope };
}

/** Returns the readable subtrees in which the pattern may have matches. */
function readableIn(pattern: PathPattern, view: View): readonly string[] {
  const prefix = pattern.prefixPath;
  if (view.paths.some((path) => isPrefixPath(path, prefix))) return [prefix];
  const depth = pattern.nodes.includes("**") ? pattern.nodes.indexOf("**") : pattern.nodes.length;
  return view.paths.filter((path) => splitPath(path).every((node, at) => at >= depth || pattern.matchesNode(at, node)));
}

/** Returns notes on unknown keys, or throws. Runs before the deletion, which may drop the last series with a key. */
async function checkKeys(
  deletion: Deletion,
  view: View | undefined,
  { cluster, queries, session, request, now }: DeletionContext,
): Promise<readonly Note[]> {
  const statement = { kind: "explainDeletion", deletion, onlyNotes: true } as const;
  // The deletion already counts against the user's limits.
  const watch = { view, check: () => undefined, end: () => undefined };
  const isRequired = (await requiredTagKeys(deletion, cluster.coordinator.writeDeadline().clock)).size > 0;
  const timeoutMs = isRequired ? request.timeoutMs : KEY_CHECK_MS;
  const asked = { session, statement, request: { ...request, timeoutMs }, now, watch };
  try {
    return await queries.use(asked, async ({ open }) => (await open(statement, {})).notes ?? []);
  } catch (error) {
    if (isRequired || hasCode(error, "QUERY_CANCELLED")) throw error;
    return [plainNote(`the tag keys could not be checked for misspellings: ${asRingtideError(error).message}`)];
  }
}
