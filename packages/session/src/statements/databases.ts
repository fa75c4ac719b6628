/* Statements about databases, TTLs and retention policies. */

import { counted, databasePath, policyOfPath } from "@ringtide/common";
import { type Note, plainNote, warningNote } from "@ringtide/query";
import { EVERYTHING, lists, type Need, needsToQuery, on, type StatementOf, textsOf } from "../access/needs.ts";
import { notesOn } from "../access/view.ts";
import { withExpiry, withSettings } from "../admin/cluster-shows.ts";
import { type Changed, type Entries, type Execution, fromMeta, numbered, query, read, undoable } from "./entry.ts";

function needsToShowTtl({ paths }: StatementOf<"showTtl">): readonly Need[] {
  return lists(paths === undefined ? [EVERYTHING] : textsOf(paths));
}

/** The default policy decides where others read and write, so choosing it needs the privilege on the database too. */
function needsToChangePolicy({
  change: { path, isDefault },
  isByWriter,
}: StatementOf<"createPolicy">): readonly Need[] {
  const paths = isDefault ? [path, databasePath(policyOfPath(path).database)] : [path];
  return on(isByWriter ? "INSERT_TIMESERIES" : "SET_STORAGE_GROUP", paths);
}

async function changeTtl(
  { path, reach, ttlMs }: Omit<StatementOf<"setTtl">, "kind">,
  { session, guard, storageGroups, continuous }: Execution,
  run: () => Promise<number>,
): Promise<Changed> {
  const mayRead = guard.rights.missing(session.principal.name, [{ privilege: "READ_TIMESERIES", path }]) === undefined;
  const { affected, notes } = await storageGroups.explained({ path, reach, ttlMs, zone: session.zone, mayRead }, run);
  return { affected, notes: [...notes, ...(await continuous.notesOnTtl(session, path))].map(plainNote) };
}

async function changeGroup(
  { path, ttlMs, settings }: StatementOf<"createStorageGroup" | "alterStorageGroup">,
  execution: Execution,
  run: () => Promise<number>,
): Promise<Changed> {
  const changed =
    ttlMs === undefined ? { affected: await run() } : await changeTtl({ path, reach: "all", ttlMs }, execution, run);
  const onExpiry = settings?.["EXPIRE_SERIES"] === 1 ? execution.storageGroups.noteOnSeriesExpiry(path) : undefined;
  const notes = [
    onExpiry === undefined ? undefined : plainNote(onExpiry),
    warningOnReplicas(settings?.["DATA_REPLICATION_FACTOR"] ?? 0, execution),
  ].filter((note) => note !== undefined);
  return notes.length === 0 ? changed : { ...changed, notes: [...(changed.notes ?? []), ...notes] };
}

/** SHOW DATABASES DETAILS repeats the setting, so its user would rely on replicas that do not exist. */
function warningOnReplicas(wanted: number, { cluster, session }: Execution): Note | undefined {
  const { replicas } = cluster.metaState.plan;
  if (wanted <= replicas || !session.dialect.rules.hasNotes) return undefined;
  return warningNote(
    `DATA_REPLICATION_FACTOR has no effect: the cluster keeps ${counted(replicas, "replica")} of every database`,
  );
}

export const DATABASE_STATEMENTS = {
  showStorageGroup: read<StatementOf<"showStorageGroup">>(needsToQuery, async (statement, execution) => {
    const result = await query(statement, execution);
    if (result.kind === "rows" && statement.hasSettings)
      return { ...result, rows: await withExpiry(result.rows, execution.cluster) };
    const hasDetails = statement.hasDetails === true;
    if (result.kind !== "rows" || !(hasDetails || execution.session.dialect.lists.isLater)) return result;
    return { ...result, rows: await withSettings(result.rows, execution.cluster, hasDetails) };
  }),
  countStorageGroups: read(needsToQuery, query),
  showTtl: read(needsToShowTtl, (statement, execution) =>
    fromMeta(execution, () => {
      const { session, guard, storageGroups } = execution;
      const view = guard.viewOf(session.principal, needsToShowTtl(statement));
      const rows = storageGroups.showTtl(statement.paths, session.dialect, view);
      return { ...rows, notes: notesOn(view, session.principal).map(plainNote) };
    }),
  ),
  createStorageGroup: {
    needs: ({ path }) => on("SET_STORAGE_GROUP", [path]),
    effect: "write",
    audit: undefined,
    execute: numbered((statement, request, execution) =>
      changeGroup(statement, execution, () => execution.storageGroups.create(request, statement)),
    ),
  },
  alterStorageGroup: {
    needs: ({ path }) => on("SET_STORAGE_GROUP", [path]),
    effect: "write",
    audit: "deletes",
    execute: undoable((statement, deleter, execution) =>
      changeGroup(statement, execution, () => execution.storageGroups.alter(deleter, statement)),
    ),
  },
  setTtl: {
    needs: ({ path }) => on("SET_STORAGE_GROUP", [path]),
    effect: "write",
    audit: "deletes",
    execute: undoable((statement, deleter, execution) =>
      changeTtl(statement, execution, () => execution.storageGroups.setTtl(deleter, statement)),
    ),
  },
  createPolicy: {
    needs: needsToChangePolicy,
    effect: "write",
    audit: "deletes",
    execute: numbered(async (statement, request, { storageGroups }) => ({
      affected: await storageGroups.createPolicy(request, statement.change),
    })),
  },
  alterPolicy: {
    needs: needsToChangePolicy,
    effect: "write",
    audit: "deletes",
    execute: undoable(async (statement, deleter, { storageGroups }) => ({
      affected: await storageGroups.alterPolicy(deleter, statement.change),
    })),
  },
  deleteStorageGroup: {
    needs: ({ paths, owner }) =>
      on("DELETE_STORAGE_GROUP", [...textsOf(paths), ...(owner ? [databasePath(owner.database, owner.policy)] : [])]),
    effect: "write",
    audit: "deletes",
    execute: undoable(async (statement, deleter, { session, storageGroups }) => ({
      affected: await storageGroups.delete(deleter, statement, session.dialect),
    })),
  },
} satisfies Partial<Entries>;
