import type { Address, Clock, Disk, Logger, Net, Random } from "@ringtide/common";
import type { BrowsableStore } from "@ringtide/object-store";

/** What a SyncTool uses of the machine. */
export interface SyncToolPorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** To nodes and collectors. */
  readonly net: Net;
  readonly openStore: (url: string) => Promise<BrowsableStore>;
}

export interface SyncToolSettings {
  /** By which people know it, as `host:port`. */
  readonly address: string;
  /** Client ports. It learns the others from them. */
  readonly nodes: readonly Address[];
  /** Asked for each connection: a password may change. */
  readonly credentials: () => { readonly user: string; readonly password: string } | undefined;
  /** Tasks may write there and below. */
  readonly destinations: readonly string[];
  /** Stands before a destination that is only a path. */
  readonly defaultStore: string;
  readonly commitIntervalMs: number;
  /** A commit takes about so many bytes of blocks at most. What is committed is not read again after a crash. */
  readonly commitBytes: number;
  /** The values that a group of rows has at most. Several of them are in memory. */
  readonly groupValues: number;
  /** Nobody else has files in it. */
  readonly workDirectory: string;
  /** Readers of an earlier version of a table find its files for this time. */
  readonly keepRemovedMs: number;
}
