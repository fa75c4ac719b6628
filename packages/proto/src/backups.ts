import type { Precision, SlotStrategy } from "@ringtide/common";

/** What a program that makes a backup asks of a node. Beside each command stands the type of its answer. */
export type BackupCommand =
  /** `BackupPlan`. The first one of a run is named in the audit. */
  | { readonly do: "plan" }
  /** `FlushedGroup`: the group closes its newest rows into a file, if it has any. */
  | { readonly do: "close"; readonly group: number }
  /** `LinkedGroup`: this node links the files of its replica, once they reach the log index. */
  | (OfLinks & { readonly do: "link"; readonly epoch: number; readonly index: number })
  /** The run goes on, and needs its links at this node. */
  | { readonly do: "keep"; readonly run: number }
  /** A linked file is not what the node has said of it. */
  | (OfLinks & { readonly do: "distrust"; readonly name: string })
  /** The run needs none of its links at this node any more. */
  | { readonly do: "unlink"; readonly run: number }
  /** A backup exists. */
  | ({ readonly do: "note" } & LastBackup);

interface OfLinks {
  /** A random number above 0 for one run of the program. */
  readonly run: number;
  readonly group: number;
}

/** What a cluster remembers of its last good backup. */
export interface LastBackup {
  /** It has all that was acknowledged before this time. */
  readonly beganMs: number;
  readonly sizeBytes: number;
}

/** What stays true of a cluster's rows, wherever they are restored. */
export interface BackedUpCluster {
  readonly uuid: string;
  /** That of the cluster which had the rows first: a restored cluster has another one. */
  readonly firstUuid: string;
  readonly name: string;
  readonly precision: Precision;
  readonly slotStrategy: SlotStrategy;
  readonly version: number;
  /** Missing where release 0.2 or an earlier one formed the cluster. */
  readonly formedAtVersion?: number | undefined;
}

export interface PlannedGroup {
  readonly group: number;
  readonly epoch: number;
  /** Runs [first, after the last]. */
  readonly slots: readonly (readonly [number, number])[];
  readonly members: readonly number[];
  /** 0: unknown. */
  readonly leader: number;
}

/** The cluster as a majority of its nodes knows it. */
export interface BackupPlan {
  readonly cluster: BackedUpCluster;
  /** What a majority of the clocks shows. */
  readonly nowMs: number;
  /** The node that answers. */
  readonly self: number;
  readonly nodes: readonly { readonly node: number; readonly address: string; readonly isUp: boolean }[];
  readonly groups: readonly PlannedGroup[];
  /** The state of the meta group, as JSON. */
  readonly meta: string;
}

export interface FlushedGroup {
  /** Files up to this log index have all that was acknowledged before the call. */
  readonly index: number;
}

export interface NamedFile {
  readonly name: string;
  readonly sizeBytes: number;
  readonly digest: string;
}

/** A data file, and the rows that it has. The times are in ticks, both inclusive. */
export interface LinkedFile extends NamedFile {
  readonly points: number;
  readonly devices: number;
  readonly from: string;
  readonly to: string;
}

export interface LinkedGroup {
  /** The log index of the checkpoint. */
  readonly index: number;
  /** See `SnapshotManifest`. */
  readonly groupState: string;
  /** The file with all that is no row. */
  readonly state: NamedFile;
  readonly files: readonly LinkedFile[];
}

/** The most that one call for a part of a file gets. */
export const BACKUP_READ_BYTES = 1024 * 1024;
/** Links fall when their run was not heard of for this long. */
export const BACKUP_LINKS_MS = 60_000;
