import type { Address, Clock, Disk, Logger, Net, Random, RingtideError } from "@ringtide/common";
import type { BrowsableStore } from "@ringtide/object-store";
import type { TableSize } from "../table/table-export.ts";

/** The environment interfaces that a SyncTool uses. */
export interface SyncToolPorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** The network for nodes and collectors. */
  readonly net: Net;
  readonly openStore: (url: string) => Promise<BrowsableStore>;
}

/** These apply only to storage groups that have no table yet. */
export interface LayoutSettings {
  /** Write one table for each path directly below a storage group. */
  readonly tablePerMeasurement?: boolean;
  /** Selects that layout for a single storage group. */
  readonly exceedsOneTable?: (storageGroup: string) => Promise<boolean>;
}

export interface SyncToolSettings extends LayoutSettings {
  /** The `host:port` that identifies this SyncTool to operators. */
  readonly address: string;
  /** Client ports of some nodes. The SyncTool discovers the other nodes through them. */
  readonly nodes: readonly Address[];
  /** Called for each connection, because the password may change. */
  readonly credentials: () => { readonly user: string; readonly password: string } | undefined;
  /** Tasks may write at or below these URLs. */
  readonly destinations: readonly string[];
  /** The prefix for a destination that is a bare path. */
  readonly defaultStore: string;
  readonly commitIntervalMs: number;
  /** The approximate limit on block bytes per commit. Committed data is not read again after a crash. */
  readonly commitBytes: number;
  /** The maximum number of values in a Parquet row group. Several row groups are in memory at a time. */
  readonly groupValues: number;
  /** The directory for temporary files. Nothing else may store files there. */
  readonly workDirectory: string;
  /** How long replaced files are kept for readers of an earlier table version. */
  readonly keepRemovedMs: number;
  /** If set, the SyncTool runs only this task. */
  readonly single?: SingleTask;
}

/**
 * A task of mode FULL that a program runs to its end and then deletes. The cluster keeps the position of a deleted
 * task, so the next run exports only the changes.
 */
interface SingleTask {
  /** Undefined until the task has been created. */
  readonly id: () => number | undefined;
  /** A subtask that fails for this long ends the run. */
  readonly retryTimeoutMs: number;
  readonly onEnd: (outcome: SingleResult | RingtideError) => void;
}

export interface SingleResult {
  /** The new and changed rows that this run exported. */
  readonly rows: number;
  /** The values that this run removed from the tables because of `DELETE FROM`. */
  readonly deletedValues: number;
  /** The tables were older than the task's feed, so they miss the deletions from before the feed. */
  readonly wasCompared: boolean;
  readonly tables: readonly TableSize[];
}
