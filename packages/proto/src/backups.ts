import type { Precision, SlotStrategy } from "@ringtide/common";

/** The cluster's record of its last successful backup. */
export interface LastBackup {
  /** The backup contains every write acknowledged before this time. */
  readonly beganMs: number;
  readonly sizeBytes: number;
}

/** The properties of a cluster that stay with its data, wherever it is restored. */
export interface BackedUpCluster {
  readonly uuid: string;
  /** The UUID of the original cluster. It differs from `uuid` in a restored cluster. */
  readonly firstUuid: string;
  readonly name: string;
  readonly precision: Precision;
  readonly slotStrategy: SlotStrategy;
  readonly version: number;
  /** The cluster version at which the cluster was formed. Absent if release 0.2 or earlier formed it. */
  readonly formedAtVersion?: number | undefined;
}

export interface PlannedGroup {
  readonly group: number;
  readonly epoch: number;
  /** Half-open ranges of slots. */
  readonly slots: readonly (readonly [number, number])[];
  readonly members: readonly number[];
  /** 0 if unknown. */
  readonly leader: number;
}

/** The state of the cluster, as confirmed by a majority of its nodes. */
export interface BackupPlan {
  readonly cluster: BackedUpCluster;
  /** The time on which a majority of the clocks agrees. */
  readonly nowMs: number;
  /** The responding node. */
  readonly self: number;
  readonly nodes: readonly { readonly node: number; readonly address: string; readonly isUp: boolean }[];
  readonly groups: readonly PlannedGroup[];
  /** The state of the meta group, as JSON. */
  readonly meta: string;
}

export interface FlushedGroup {
  /** The files up to this log index contain every write acknowledged before the call. */
  readonly index: number;
}

export interface NamedFile {
  readonly name: string;
  readonly sizeBytes: number;
  readonly digest: string;
}

/** A data file and a summary of its rows. The times are in ticks, both inclusive. */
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
  /** The file with everything other than rows. */
  readonly state: NamedFile;
  readonly files: readonly LinkedFile[];
}

/** The maximum number of bytes that one `BackupRead` call returns. */
export const BACKUP_READ_BYTES = 1024 * 1024;
/** A node releases a run's hard links after this long without a request from it. */
export const BACKUP_LINKS_MS = 60_000;
