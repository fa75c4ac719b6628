import type { Address } from "@ringtide/common";

/** What a sender is told to do. */
export interface SenderSettings {
  /** Of the node whose rows are sent. */
  readonly dataDirectory: string;
  /** Names the directory below `sync-client` there: letters, digits, `.`, `-` and `_`. */
  readonly centre: string;
  /** Nodes of the cluster that gets the rows. Others of it are learned from them. */
  readonly addresses: readonly Address[];
  /** Who sends. Asked before each connection, because a password may change. */
  readonly credentials: () => { readonly user: string; readonly password: string } | undefined;
  /** Below this path the rows arrive. `root`: with the paths that they have. */
  readonly targetPath: string;
  /** Only what lies below these paths is sent. Empty: everything. */
  readonly storageGroups: readonly string[];
  /** As `sync_deletes`. `true`: a deletion takes only rows that were visible here. `all`: its whole time range. */
  readonly sendsDeletions: boolean | "all";
  /** 0: no limit. */
  readonly maxBytesPerSecond: number;
  /** Chunks end at this size at the latest. Left out: the link alone decides. */
  readonly chunkBytes?: number;
  /** So many failures in a row end a round. */
  readonly maxFailures: number;
  readonly periodMs: number;
  /** Begins the copy anew: everything is sent again. */
  readonly fromStart: boolean;
}
