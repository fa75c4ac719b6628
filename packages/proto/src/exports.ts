import type { CopyBorder } from "./copies.ts";

/* Exports: tables of Parquet files that follow the cluster. docs/export.md is the manual. */

/** The gRPC name of the service of a collector. Its requests are JSON in an `OperateRequest`. */
export const COLLECTOR_SERVICE = "ringtide.v1.Collector";

/** By their numbers. */
export const EXPORT_MODES = ["FULL", "INCREMENTAL_BY_TIMESTAMP", "FULL_AND_CONTINUOUS"] as const;
export type ExportMode = (typeof EXPORT_MODES)[number];

/** Two paths take the same series when this is the same. */
export function exportScope(path: string): string {
  return path.replace(/(?:\.\*\*)+$/, "");
}

/** What a user asks of a cluster about exports. Beside each command stands the type of its answer. */
export type ExportCommand =
  /** `CreatedExport`. `from` is a number of ticks or a date, and `destination` a whole URL. */
  | ({ readonly do: "createExport" } & Pick<ExportOrder, "path" | "mode" | "from" | "destination">)
  /** `ExportOrder`: ends a task. Its tables stay. `refusal`: why the SyncTool has not taken it. */
  | ({ readonly do: "deleteExport"; readonly refusal?: string } & NamedExport)
  /** `ExportOrder`: failed subtasks go on, and what was lost is not shown any more. */
  | ({ readonly do: "retryExport" } & NamedExport)
  /** `ExportsReport` */
  | { readonly do: "exports" }
  /** `ExportHistory` */
  | { readonly do: "exportHistory" }
  /** `ExportPlan`: a SyncTool says how far it is. Collectors serve who shows `token`. */
  | { readonly do: "exportTurn"; readonly token: string; readonly tool: ToolProgress }
  /** `Changed`: a task of the mode FULL has everything. `isEmpty` is that of its `TaskProgress`. */
  | { readonly do: "finishExport"; readonly id: number; readonly isEmpty?: boolean }
  /** `Changed`: a task gets a new feed in the place of `feed`, and so all rows again. */
  | { readonly do: "renewExport"; readonly id: number; readonly feed: number };

interface NamedExport {
  readonly path: string;
  /** Needed when the path has several. */
  readonly destination?: string;
}

export interface ExportOrder {
  readonly path: string;
  readonly mode: ExportMode;
  /** The first time that is exported, in ticks. Missing: all. */
  readonly from?: string;
  readonly destination: string;
  /** The task has the rights of this user. */
  readonly user: string;
  readonly createdMs: number;
}

/** What all nodes remember of a task. */
export interface ExportTask extends ExportOrder {
  /** A random number above 0. */
  readonly id: number;
  readonly feed: number;
  /** `exact`: it goes on where a deleted task was. `compared`: its tables were there before its feed. */
  readonly start: "new" | "exact" | "compared";
  /** Rises with each `retry`. */
  readonly retries: number;
}

export interface EndedExport extends ExportOrder {
  readonly outcome: "SUCCESS" | "DELETED" | "REFUSED";
  readonly endedMs: number;
  readonly reason?: string;
}

export interface CreatedExport {
  readonly task: ExportTask;
  /** Says that no series matches the path, or that this could not be checked. */
  readonly note?: string;
}

export interface ExportHistory {
  /** The newest first. */
  readonly tasks: readonly EndedExport[];
}

export type SubtaskState = "INIT" | "RUNNING" | "REASSIGNING" | "SUCCESS" | "FAILED";

/** The part of a task for one data group. */
export interface SubtaskProgress {
  readonly group: string;
  readonly state: SubtaskState;
  /** Rows that the tables have got from the group. 0 also while no SyncTool has read the tables. */
  readonly rows: number;
  /** Of the range that is under way. */
  readonly doneBytes?: number;
  readonly totalBytes?: number;
  /** The one that was asked last. */
  readonly collector?: string;
  /** How long ago the tables had everything. Missing: not known yet. */
  readonly lagSeconds?: number;
  /** Why it does not go on, and for how long that has been so. */
  readonly reason?: string;
  readonly waitingSeconds?: number;
}

export interface TableProgress {
  readonly url: string;
  /** Number of its last commit. */
  readonly version: number;
  /** Columns that are not named as their measurement. */
  readonly renamed: readonly { readonly measurement: string; readonly column: string }[];
  /** Rows with times outside the years 1 to 9999. */
  readonly rowsLeftOut: number;
}

export interface TaskProgress {
  readonly id: number;
  /** Whether the destination can be used. Missing: not known yet. */
  readonly isAccepted?: boolean;
  /** All groups have been read, and none had rows for the task. */
  readonly isEmpty?: true;
  /** What a person has to change. */
  readonly failure?: { readonly code: string; readonly text: string };
  readonly subtasks: readonly SubtaskProgress[];
  readonly tables: readonly TableProgress[];
}

/** What a SyncTool tells of itself. */
export interface ToolProgress {
  /** A random number, another one at each start. */
  readonly id: number;
  /** As `host:port`. */
  readonly address: string;
  readonly startedMs: number;
  readonly role: "active" | "standby" | "stopped";
  /** Stands before a destination that is only a path: `file://`, or the default file system of Hadoop. */
  readonly defaultStore: string;
  /** Tasks may write there and below. */
  readonly destinations: readonly string[];
  readonly tasks: readonly TaskProgress[];
}

/** The slots [first, after the last]. */
export type Slots = readonly (readonly [from: number, to: number])[];

export interface ExportGroup {
  readonly group: number;
  readonly epoch: number;
  readonly slots: Slots;
  /** Those beside its replicas, the one beside the leader last. */
  readonly collectors: readonly { readonly node: number; readonly endpoint: string }[];
}

/** What a SyncTool has to do. */
export interface ExportPlan {
  /** False: another one works. */
  readonly isActive: boolean;
  readonly clusterUuid: string;
  readonly precision: "ms" | "us" | "ns";
  /** The time on which a majority of the nodes agrees. */
  readonly nowMs: number;
  /** False while clocks differ, or have leapt: nothing may be removed for its age. */
  readonly isTimeSure: boolean;
  /** The client ports of the nodes. */
  readonly nodes: readonly string[];
  readonly storageGroups: readonly string[];
  readonly groups: readonly ExportGroup[];
  /** `denied`: the right that the creator lacks by now. */
  readonly tasks: readonly (ExportTask & { readonly denied?: string })[];
}

export interface TaskReport extends ExportTask, Omit<TaskProgress, "id" | "isAccepted"> {
  readonly isAccepted?: boolean;
  readonly state: SubtaskState;
  readonly failedSubtasks: number;
  /** Of the subtask that is furthest behind. */
  readonly lagSeconds?: number;
  /** Points of these times expired before they were exported. */
  readonly lost?: { readonly from: string; readonly to: string };
  /** There were too many deletions to keep them all for the tables. */
  readonly missesDeletions: boolean;
}

export interface ExportsReport {
  readonly tasks: readonly TaskReport[];
  readonly tools: readonly (Omit<ToolProgress, "tasks"> & { readonly tasks: number })[];
  readonly collectors: readonly { readonly endpoint: string; readonly nodes: readonly number[] }[];
}

/** What all calls of a collector have. */
export interface CollectorCall {
  readonly token: string;
  readonly task: number;
  readonly feed: number;
  /** The node whose replica is to be read. */
  readonly node: number;
  readonly group: number;
}

/** The call `Next`. Its answer is a `CopyNext`. */
export interface NextCall extends CollectorCall {
  readonly finished?: CopyBorder;
  readonly note?: string;
}

/** The call `Rows`. Its answer is a stream of packs with a portion of a range: that of some slots. */
export interface RowsCall extends CollectorCall {
  readonly end: CopyBorder;
  readonly epoch: number;
  /** The first range of a feed has no deletions: it has all rows. */
  readonly isFirst: boolean;
  readonly fromSlot: number;
  /** The portion ends with the slot in which it gets so large. */
  readonly maxBytes: number;
  /** For each table that there is, by its storage group: the slots of which it has this range. */
  readonly has: readonly (readonly [storageGroup: string, slots: Slots])[];
}
