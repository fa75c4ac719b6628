/* Notes on what a deletion means for the copies of the data, where that differs from what users expect. */

import type { ClusterApi } from "@ringtide/cluster";
import { isPrefixPath, listed, PathPattern, supports, ttlsFor, ttlText } from "@ringtide/common";

type ExportTask = ClusterApi["metaState"]["exports"]["tasks"][number];

interface Overlap {
  readonly task: ExportTask;
  /** Every series that both the task and the deletion cover is at or below this path. */
  readonly top: string;
}

/** Includes deleted tasks, because each run of export-parquet deletes its task and resumes it later. */
function exportsOf({ metaState }: ClusterApi, patterns: readonly PathPattern[]): Overlap[] {
  const { tasks, deleted } = metaState.exports;
  return [...tasks, ...deleted].flatMap((task) => {
    const exported = new PathPattern(task.path).prefixPath;
    return patterns.flatMap(({ prefixPath: top }) => {
      if (isPrefixPath(exported, top)) return { task, top };
      return isPrefixPath(top, exported) ? { task, top: exported } : [];
    });
  });
}

/** For a deletion of the points from `from` on. */
export function notesOnExpiredRows(cluster: ClusterApi, patterns: readonly PathPattern[], from: bigint): string[] {
  let shortestMs = Infinity;
  let mayLoseRows = false;
  for (const { task, top } of exportsOf(cluster, patterns)) {
    for (const { ttlMs } of ttlsFor(cluster.metaState.ttls, top)) {
      const expiredBefore = cluster.time.nowTicks(-ttlMs);
      if (from >= expiredBefore || BigInt(task.from ?? from) >= expiredBefore) continue;
      shortestMs = Math.min(shortestMs, ttlMs);
      mayLoseRows ||= !task.isArchive && !supports(cluster.metaState, "visibleExportDeletions");
    }
  }
  if (shortestMs === Infinity) return [];
  const ttl = ttlText(shortestMs);
  if (!mayLoseRows)
    return [
      `exported tables keep the rows that have expired in the cluster (older than ${ttl}). To erase those too, delete them from the tables with a Delta Lake engine`,
    ];
  return [
    `until the upgrade is complete, this may also delete from exported tables the rows that have expired in the cluster (older than ${ttl}), and UNDO cannot restore those. To keep them, copy the tables before the export continues`,
  ];
}

/** For a deletion of series or databases. */
export function notesOnKeptRows(cluster: ClusterApi, patterns: readonly PathPattern[]): string[] {
  if (exportsOf(cluster, patterns).length === 0) return [];
  return [
    "exported tables keep their rows of these series, and may never get those that were not exported yet. Only DELETE FROM removes rows from them",
  ];
}

/** Names the kinds of copies that the cluster knows of. */
export function notesOnPurge({ metaState }: ClusterApi): string[] {
  const { backups, exports, feeds, continuousQueries } = metaState;
  const copies = [
    ...(backups.last === undefined ? [] : ["backups"]),
    ...(exports.tasks.length + exports.deleted.length === 0 ? [] : ["exported tables"]),
    ...(feeds.some(({ settings }) => settings.kind === "sync") ? ["sync targets"] : []),
    ...(continuousQueries.length === 0 ? [] : ["results of continuous queries"]),
  ];
  if (copies.length === 0) return [];
  return [`a purge does not erase copies, which may still have the deleted points: ${listed(copies, copies.length)}`];
}
