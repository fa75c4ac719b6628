import type { PolicyPaths } from "@ringtide/common";

/** A feed position: a point in a group's log at which a memtable was flushed. */
export interface ChangeFeedPosition {
  readonly index: number;
  readonly name: number;
}

/** The settings of a feed, which all nodes store. */
export interface CopySettings {
  /**
   * An `ahead` feed belongs to another feed, and sends one group's newest rows ahead of its backlog. A `table` feed
   * belongs to an export task, and starts and ends with it.
   */
  readonly kind: "sync" | "export" | "ahead" | "table";
  /** The target cluster. */
  readonly clusterUuid?: string;
  readonly clusterName?: string;
  /** The target address that the sync client was configured with. */
  readonly address?: string;
  /** The path below which the target stores the rows. */
  readonly targetPath?: string;
  /** The creation time, in ISO 8601. */
  readonly since?: string;
  /** For an `ahead` feed, the id of its main feed. */
  readonly of?: string;
}

export interface ChangeFeed {
  readonly id: number;
  readonly name: string;
  readonly settings: CopySettings;
  readonly isPaused: boolean;
}

export interface CopySource {
  /** False while the node cannot confirm that its list of feeds is up to date. */
  readonly isCurrent: boolean;
  readonly clusterUuid: string;
  readonly clusterName: string;
  readonly precision: "ms" | "us" | "ns";
  readonly node: number;
  readonly version: string;
  readonly slotStrategy: { readonly name: "device-hash"; readonly slotCount: number; readonly salt: number };
  /** The encoder version for blocks that the program encodes itself. */
  readonly encoderVersion: number;
  readonly storageGroups: readonly string[];
  /** Those that line protocol, Prometheus or InfluxQL has created, judging by EXPIRE_SERIES. */
  readonly influxStorageGroups?: readonly string[];
  /** The recently dropped ones, of which an archive may still lack rows. */
  readonly droppedStorageGroups?: readonly string[];
  /** The entries of the `PolicyMap`. */
  readonly policies: readonly (readonly [database: string, paths: PolicyPaths])[];
  readonly feeds: readonly ChangeFeed[];
  /** The data groups of which this node has a replica. */
  readonly groups: readonly { readonly group: number; readonly leads: boolean }[];
  /** The number of all data groups. */
  readonly groupCount: number;
  /** The clusters that sync to this one, each with its target path. */
  readonly sources: readonly { readonly clusterUuid: string; readonly path: string }[];
}

export interface CopyNext {
  /** `idle`: there are no new changes. `elsewhere`: another node's program has claimed this group. */
  readonly state: "range" | "idle" | "elsewhere";
  /** The consumer has everything up to this position. Absent if it has nothing yet. */
  readonly done?: ChangeFeedPosition;
  /** The end of the range, if there is one. */
  readonly end?: ChangeFeedPosition;
  /** The last note stored from any node, or "". */
  readonly note: string;
  /** Changes with each split of the group. Files linked before a split contain rows that other groups now send. */
  readonly epoch: number;
  /**
   * The splits of this group, and those of its ancestors that led to it. `parts` are the groups that a split created.
   */
  readonly splits: readonly { readonly group: number; readonly epoch: number; readonly parts: readonly number[] }[];
}

export interface Collecting {
  readonly node: number;
  readonly warning?: string;
  /** The node's data directories after the first. */
  readonly otherDirectories?: readonly string[];
}

export interface CopyLinks {
  /** An absolute path, for `RangeReader`. */
  readonly directory: string;
  /** The total size of the data files. */
  readonly bytes: number;
  /** The data directory that contains `directory`. Absent if that is the node's first. */
  readonly otherDirectory?: string;
}

/**
 * The note that a sync client stores per group with `next`, as JSON. It has the range's progress, for other nodes'
 * clients, and the rejected series, for operators.
 */
export interface CopyNote {
  /** The end of the range in progress, which the target has up to `place`. Absent if no range is in progress. */
  readonly end?: ChangeFeedPosition;
  /** The storage engine's `RangePlace`. */
  readonly place?: { readonly major: number; readonly minor: number };
  /** The `cut` of the `RangeReader` that read the rows. */
  readonly cut?: number;
  /** The most recently rejected series that fit in the note, by source path. */
  readonly refused?: readonly CopyRefusal[];
  /** The number of rejections that did not fit. */
  readonly moreRefused?: number;
  readonly ahead?: AheadNote;
  /** Series with a property that the two clusters have set to different values. */
  readonly conflicts?: CopyNotices;
  /** Series in which a deletion left rows on the target. */
  readonly heldBack?: CopyNotices;
  /** The paths whose deletions reach the target only with the spans of their visible rows. Absent means all. */
  readonly pathsNeedingSpans?: readonly string[];
}

/** The number of occurrences since the feed was created, and the latest one. */
export interface CopyNotices {
  readonly count: number;
  readonly latest: CopyRefusal;
}

/** The state of an `ahead` feed. */
export interface AheadNote {
  /** The feed's start, which is the end of a range of the main feed. */
  readonly from: ChangeFeedPosition;
  /** The end of the last range for which the waiting devices were chosen. */
  readonly end: ChangeFeedPosition;
  /** The devices that wait for the main feed, each with the log index up to which its changes have arrived. */
  readonly waiting: Readonly<Record<string, number>>;
}

export interface CopyRefusal {
  readonly path: string;
  readonly reason: string;
}

/**
 * The contents of `owner-door.json`, which tells the programs of the data directory's owner how to reach the node. They
 * log in as root with the password in `owner-key`, next to it.
 */
export interface OwnerEndpoint {
  /** The client port, as `host:port`. */
  readonly address: string;
  /** The file with the certificate authorities to trust. Absent if the port does not use TLS. */
  readonly authorities?: string;
}
