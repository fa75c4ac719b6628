import type { Address, Clock, Disk, Logger, Net, Random } from "@ringtide/common";
import type { BrowsableStore } from "@ringtide/object-store";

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

export interface SyncToolSettings {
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
}
