import type { ChangeFeedPosition } from "./copies.ts";

/* The JSON messages of exports, which keep Delta Lake tables up to date with the cluster. See docs/export.md. */

/** The gRPC service name of a collector. Its requests are JSON in an `OperateRequest`. */
export const COLLECTOR_SERVICE = "ringtide.v1.Collector";

/** Indexed by mode number. */
export const EXPORT_MODES = ["FULL", "INCREMENTAL_BY_TIMESTAMP", "FULL_AND_CONTINUOUS"] as const;
export type ExportMode = (typeof EXPORT_MODES)[number];

/** Normalizes a path, so that paths with the same scope select the same series. */
export function exportScope(path: string): string {
  return path.replace(/(?:\.\*\*)+$/, "");
}

export interface ExportDefinition {
  readonly path: string;
  readonly mode: ExportMode;
  /** The earliest time to export, in ticks. Absent to export all rows. */
  readonly from?: string;
  readonly destination: string;
  /** Expiry waits for the task, and a deletion removes from its tables only the rows that were visible. */
  readonly isArchive?: true;
  /** See `PathPattern.ignoresQuotes`. A running task must not gain series, because its tables would lack their history. */
  readonly ignoresQuotes?: true;
  /** The task runs with this user's privileges. */
  readonly user: string;
  readonly createdMs: number;
}

/** A task, as all nodes store it. */
export interface ExportTask extends ExportDefinition {
  /** A random positive number. */
  readonly id: number;
  readonly feed: number;
  /** `exact`: the task resumes where a deleted task stopped. `compared`: its tables predate its feed. */
  readonly start: "new" | "exact" | "compared";
  /** Incremented by each `retry`. */
  readonly retries: number;
}

/** A deleted task whose feed still exists. */
export interface DeletedExport extends ExportTask {
  readonly endedMs: number;
  /** An archive between two runs of export-parquet. It keeps its feed and delays expiry until it is deleted again. */
  readonly isPaused?: true;
}

export interface EndedExport extends ExportDefinition {
  readonly outcome: "SUCCESS" | "DELETED" | "REFUSED";
  readonly endedMs: number;
  readonly reason?: string;
}

export interface CreatedExport {
  readonly task: ExportTask;
  /** A warning that no series matches the path, or that this could not be checked. */
  readonly note?: string;
  /** Set if the task has turned an ordinary export into an archive. */
  readonly archiveNote?: string;
  /** Set if a wildcard in the path misses quoted names. */
  readonly quotesNote?: string;
  /** Names the retention policies that the path omits. */
  readonly policyNote?: string;
}

export interface ExportHistory {
  /** Newest first. */
  readonly tasks: readonly EndedExport[];
}

export type SubtaskState = "INIT" | "RUNNING" | "REASSIGNING" | "SUCCESS" | "FAILED";

/** The part of a task for one data group. */
export interface SubtaskProgress {
  readonly group: string;
  readonly state: SubtaskState;
  /** Rows exported from the group. Also 0 until a SyncTool has read the tables. */
  readonly rows: number;
  /** The progress within the current range. */
  readonly doneBytes?: number;
  readonly totalBytes?: number;
  /** The collector that was contacted last. */
  readonly collector?: string;
  /** How long ago the tables were last up to date. Absent if not known yet. */
  readonly lagSeconds?: number;
  /** Why the subtask is stalled, and for how long. */
  readonly reason?: string;
  readonly waitingSeconds?: number;
}

export interface TableProgress {
  readonly url: string;
  /** The number of the last commit. */
  readonly version: number;
  /** Columns whose names differ from their measurements. */
  readonly renamed: readonly { readonly measurement: string; readonly column: string }[];
  /** Rows with times outside the years 1 to 9999. */
  readonly rowsLeftOut: number;
}

export interface TaskProgress {
  readonly id: number;
  /** Whether the destination is usable. Absent if not known yet. */
  readonly isAccepted?: boolean;
  /** All groups have been read, and none had rows for the task. */
  readonly isEmpty?: true;
  /** An error that needs operator action. */
  readonly failure?: { readonly code: string; readonly text: string };
  readonly subtasks: readonly SubtaskProgress[];
  readonly tables: readonly TableProgress[];
}

export interface ToolProgress {
  /** A random number that changes with each start. */
  readonly id: number;
  /** As `host:port`. */
  readonly address: string;
  readonly startedMs: number;
  readonly role: "active" | "standby" | "stopped";
  /** The prefix for a destination that is a bare path: `file://`, or Hadoop's default file system. */
  readonly defaultStore: string;
  /** Tasks may write at or below these URLs. */
  readonly destinations: readonly string[];
  readonly tasks: readonly TaskProgress[];
}

/** Half-open ranges of slots. */
export type Slots = readonly (readonly [from: number, to: number])[];

export interface ExportGroup {
  readonly group: number;
  readonly epoch: number;
  readonly slots: Slots;
  /** The collectors on the nodes with a replica, with the leader's last. */
  readonly collectors: readonly { readonly node: number; readonly endpoint: string }[];
}

/** The work that the cluster assigns to a SyncTool. */
export interface ExportPlan {
  /** False if another SyncTool is active. */
  readonly isActive: boolean;
  readonly clusterUuid: string;
  readonly precision: "ms" | "us" | "ns";
  /** The time on which a majority of the nodes agrees. */
  readonly nowMs: number;
  /** False while clocks disagree or have jumped. Nothing may be removed based on its age then. */
  readonly isTimeSure: boolean;
  /** The client ports of the nodes. */
  readonly nodes: readonly string[];
  readonly storageGroups: readonly string[];
  readonly groups: readonly ExportGroup[];
  /** `denied` is set if the task's creator has lost a required privilege. */
  readonly tasks: readonly (ExportTask & { readonly denied?: string })[];
}

export interface TaskReport extends ExportTask, Omit<TaskProgress, "id" | "isAccepted"> {
  readonly isAccepted?: boolean;
  readonly state: SubtaskState;
  readonly failedSubtasks: number;
  /** The largest lag of any subtask. */
  readonly lagSeconds?: number;
  /** The time range of points that expired before they were exported. */
  readonly lost?: { readonly from: string; readonly to: string };
  /** True if deletion records were dropped before the tables got them, because there were too many. */
  readonly missesDeletions: boolean;
}

/** Returns a sentence for each way in which the tables of a task differ from the cluster. */
export function exportDifferences({
  lost,
  missesDeletions,
  tables,
}: Pick<TaskReport, "lost" | "missesDeletions" | "tables">): readonly string[] {
  return [
    ...(lost === undefined ? [] : [`points from ${lost.from} to ${lost.to} expired before they were exported`]),
    ...(missesDeletions ? ["some deletions will never reach the tables, because too many were pending"] : []),
    ...tables.flatMap(({ url, renamed, rowsLeftOut }) => [
      ...renamed.map(({ measurement, column }) => `${url} stores ${measurement} in column ${column}`),
      ...(rowsLeftOut > 0 ? [`${url} omits ${rowsLeftOut} rows with timestamps outside the years 1 to 9999`] : []),
    ]),
  ];
}

export interface PausedArchive extends DeletedExport, Pick<TaskReport, "lagSeconds" | "lost" | "missesDeletions"> {}

export interface ExportsReport {
  readonly tasks: readonly TaskReport[];
  readonly pausedArchives: readonly PausedArchive[];
  readonly tools: readonly (Omit<ToolProgress, "tasks"> & { readonly tasks: number })[];
  readonly collectors: readonly { readonly endpoint: string; readonly nodes: readonly number[] }[];
}

export interface CollectorCall {
  readonly token: string;
  readonly task: number;
  readonly feed: number;
  /** The node whose replica is to be read. */
  readonly node: number;
  readonly group: number;
}

/** The request of `Next`, which returns a `CopyNext`. */
export interface NextCall extends CollectorCall {
  readonly finished?: ChangeFeedPosition;
  readonly note?: string;
}

/** A table has had the changes of the slots [from, to) up to this log index. */
export type ReachedIndex = readonly [from: number, to: number, index: number];

/** The request of `Rows`, which streams a slot batch: the changes of a range in some slots, as packs. */
export interface RowsCall extends CollectorCall {
  readonly end: ChangeFeedPosition;
  readonly epoch: number;
  /** True for the first range of a feed, which has all rows. */
  readonly isFirst: boolean;
  /**
   * For a first range: the positions that each table has reached over earlier feeds. It gets the deletions after them.
   * SyncTools before 0.7.0 omit it.
   */
  readonly earlier?: readonly (readonly [table: string, reached: readonly ReachedIndex[]])[];
  readonly fromSlot: number;
  /** The slot batch ends with the slot in which it reaches this size. */
  readonly maxBytes: number;
  /** For each existing table, by storage group: the slots for which it already has this range. */
  readonly has: readonly (readonly [storageGroup: string, slots: Slots])[];
  /** The newest encoder version whose blocks the caller reads. */
  readonly encoderVersion: number;
  /** The caller takes several values for one point, of which the first wins. SyncTools before 0.6.0 omit it. */
  readonly takesOverlaps: true;
}
