import type { ClusterApi } from "@ringtide/cluster";
import { PathPattern, splitPath } from "@ringtide/common";
import { plainNote, type ResultSet } from "@ringtide/query";
import { DataType } from "@ringtide/tsfile";
import type { Guard } from "../access/guard.ts";
import type { StatementOf } from "../access/needs.ts";
import type { Session } from "../session.ts";
import { showRows } from "../show-rows.ts";

/** Without a majority, this uses the storage groups that the node knows. */
export async function usageOf(cluster: ClusterApi, isWanted?: (storageGroup: string) => boolean) {
  if (cluster.metaFreshness.hearsMajority) await cluster.coordinator.catchUpMetaForWrite();
  return cluster.coordinator.usage.report(isWanted);
}

/**
 * Implements SHOW USAGE. A user without MONITOR sees the storage groups that they may read entirely, because the numbers
 * of any other would reveal series that are hidden from them.
 */
export async function showUsage(
  { path }: StatementOf<"showUsage">,
  { cluster, guard, session }: { readonly cluster: ClusterApi; readonly guard: Guard; readonly session: Session },
): Promise<ResultSet> {
  const user = session.principal.name;
  const pattern = new PathPattern(path?.text ?? "root");
  const mayMonitor = guard.rights.missing(user, [{ privilege: "MONITOR" }]) === undefined;
  const maySee = (name: string) => mayMonitor || guard.rights.may(user, "READ_TIMESERIES", name);
  const report = await usageOf(cluster, (name) => pattern.matchesPrefixOf(splitPath(name)) && maySee(name));
  const { storageGroups: rows } = report;
  const column = (name: string, pick: (row: (typeof rows)[number]) => number) =>
    [name, DataType.INT64, rows.map((row) => BigInt(pick(row)))] as const;
  const notes = [...report.notes];
  if (!maySee(pattern.exactPrefix.join(".")))
    notes.push(`the result is limited to the databases that user ${user} may read entirely; there may be more`);
  else if (path !== undefined && rows.length === 0) notes.push(`no database is at or below ${path.text}`);
  const result = showRows(
    ["storage group", DataType.TEXT, rows.map(({ storageGroup }) => storageGroup)],
    column("devices", ({ devices }) => devices),
    column("series", ({ series }) => series),
    column("points", ({ points }) => points),
    column("unflushed points", ({ unflushedPoints }) => unflushedPoints),
    column("bytes", ({ bytes }) => bytes),
  );
  return { ...result, notes: notes.map(plainNote) };
}
