import type { Address } from "@ringtide/common";

export interface SenderSettings {
  /** The data directory of the local node. */
  readonly dataDirectory: string;
  /** The target's directory name below `sync-client/`: letters, digits, `.`, `-` and `_`. */
  readonly targetName: string;
  /** Nodes of the target cluster. The client discovers the other nodes through them. */
  readonly addresses: readonly Address[];
  /** Called before each connection, because the password may change. */
  readonly credentials: () => { readonly user: string; readonly password: string } | undefined;
  /** The path below which the target stores the rows. `root` keeps their paths unchanged. */
  readonly targetPath: string;
  /** Only data below these paths is sent. Empty means everything. */
  readonly storageGroups: readonly string[];
  /** `sync_deletes`. With `true`, a deletion removes only rows that were visible here; with `all`, its entire range. */
  readonly sendsDeletions: boolean | "all";
  /** 0 means no limit. */
  readonly maxBytesPerSecond: number;
  /** Caps the chunk size, which otherwise depends only on the connection's throughput. */
  readonly chunkBytes?: number;
  /** A round ends after this many consecutive failures. */
  readonly maxFailures: number;
  readonly periodMs: number;
  /** Starts a new feed, so that everything is sent again. */
  readonly fromStart: boolean;
}
