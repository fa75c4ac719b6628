/**
 * What a program that copies rows elsewhere asks the node beside it. Only who owns the data directory may. Beside each
 * command stands the type of its answer.
 */
export type CopyCommand =
  /** `CopySource`: the cluster and this node. */
  | { readonly do: "greet" }
  /** `CopyFeed`: begins a copy. Returns the one of that name if there is one. */
  | { readonly do: "begin"; readonly name: string; readonly settings: CopySettings }
  /** `Changed`: ends a copy, so that another one can begin anew. Without effect if there is none of that name. */
  | { readonly do: "end"; readonly name: string }
  /**
   * `CopyNext`: what the copy lacks of a group. Asking again gives the same range, until `finished` says that the copy has
   * everything up to its end. A copy that the group does not know yet begins behind `finished`, if another one has that border.
   */
  | {
      readonly do: "next";
      readonly feed: number;
      readonly group: number;
      readonly finished?: CopyBorder;
      /** What the program wants to find again, also at another node. At most 64 KiB. Missing: it stays. */
      readonly note?: string;
      /**
       * Programs beside other nodes leave the group to this one for twice this time. 0: it only looks, and nothing changes but
       * the note, whoever copies the group.
       */
      readonly everyMs: number;
    }
  /**
   * `CopyLinks`: links what the range has to `sync-client/CENTRE/snapshot/GROUP` in the data directory. They stay for ten
   * minutes after the last call for the group, or until the node stops. Asking again while they are there gives the same links.
   */
  | {
      readonly do: "link";
      readonly feed: number;
      readonly group: number;
      readonly end: CopyBorder;
      /** A name of letters, digits, `.`, `-` and `_`. */
      readonly centre: string;
      /** Name of a file that could not be read: the node gets a good copy from another one. */
      readonly damaged?: string;
    }
  /**
   * `Changed`: what keeps the program from sending, for the operators. Without `code`, it sends. The node forgets it at its
   * next start.
   */
  | { readonly do: "tell"; readonly centre: string; readonly code?: string; readonly text?: string }
  /** `Collecting`: a collector runs beside the node, at that address. It says so every few seconds. */
  | { readonly do: "collect"; readonly endpoint: string }
  /** `ExportTask`: that of this id, if a SyncTool with this token runs and the creator of the task still has the rights. */
  | { readonly do: "ticket"; readonly token: string; readonly task: number }
  /** `Changed`: the links are not needed any more. */
  | { readonly do: "unlink"; readonly group: number; readonly centre: string };

/** A place of a group's log at which a memtable was closed. */
export interface CopyBorder {
  readonly index: number;
  readonly name: number;
}

/** What all nodes remember of a copy. */
export interface CopySettings {
  /**
   * `ahead`: a part of another copy, which sends the newest rows of one group while older ones wait. `table`: that of a task
   * which exports rows, with which it begins and ends.
   */
  readonly kind: "sync" | "export" | "ahead" | "table";
  /** The cluster that gets the rows. */
  readonly clusterUuid?: string;
  readonly clusterName?: string;
  /** Where the program was told to find it. */
  readonly address?: string;
  /** Below this path the rows arrive. */
  readonly targetPath?: string;
  /** When it began, as ISO 8601. */
  readonly since?: string;
  /** Of `ahead`: the id of the other copy. */
  readonly of?: string;
}

export interface CopyFeed {
  readonly id: number;
  readonly name: string;
  readonly settings: CopySettings;
  readonly isPaused: boolean;
}

export interface CopySource {
  /** False while the node cannot find out whether another one has begun or ended a feed. */
  readonly isCurrent: boolean;
  readonly clusterUuid: string;
  readonly clusterName: string;
  readonly precision: "ms" | "us" | "ns";
  readonly node: number;
  readonly version: string;
  readonly slotStrategy: { readonly name: "device-hash"; readonly slotCount: number; readonly salt: number };
  /** For blocks that the program has to make. */
  readonly encoderVersion: number;
  readonly storageGroups: readonly string[];
  readonly feeds: readonly CopyFeed[];
  /** The data groups of which this node has a replica. */
  readonly groups: readonly { readonly group: number; readonly leads: boolean }[];
  /** Clusters whose rows are here because they send them, with the path below which they are. */
  readonly sources: readonly { readonly clusterUuid: string; readonly path: string }[];
}

export interface CopyNext {
  /** `idle`: the copy has everything. `elsewhere`: a program beside another node copies this group. */
  readonly state: "range" | "idle" | "elsewhere";
  /** Up to here the copy has everything. Missing: it has nothing yet. */
  readonly done?: CopyBorder;
  /** Where the range ends. Missing without one. */
  readonly end?: CopyBorder;
  /** What a program has noted last, beside any node. "": nothing. */
  readonly note: string;
  /** Another one after each split of the group: links from before it have rows that other groups send now. */
  readonly epoch: number;
  /**
   * The splits of the group, and those of the groups from which it has split off, as far as it has come out of them. `parts`
   * are the groups that a split has made.
   */
  readonly splits: readonly { readonly group: number; readonly epoch: number; readonly parts: readonly number[] }[];
}

export interface Collecting {
  readonly node: number;
  /** For the operator of the collector. */
  readonly warning?: string;
}

export interface CopyLinks {
  /** Absolute. `RangeReader` reads it. */
  readonly directory: string;
  /** Bytes of the data files. */
  readonly bytes: number;
}

/**
 * What the sender notes of a group with `next`, as JSON: how far the range has come, for the sender beside another node,
 * and what the other cluster did not take, for people.
 */
export interface CopyNote {
  /** Of the range that ends here, the copy has everything up to `place`. Missing: it has begun none. */
  readonly end?: CopyBorder;
  /** As in `RangePlace` of the storage engine. */
  readonly place?: { readonly major: number; readonly minor: number };
  /** The `cut` of the `RangeReader` that gave the rows. */
  readonly cut?: number;
  /** Series that were left out, by their path here: the newest, as far as they fit. */
  readonly refused?: readonly CopyRefusal[];
  /** How many more there were. */
  readonly moreRefused?: number;
  readonly ahead?: AheadNote;
  /** Series with a property that both clusters have set differently. */
  readonly conflicts?: CopyNotices;
  /** Series in which a deletion has left rows at the other cluster. */
  readonly heldBack?: CopyNotices;
}

/** How often something has happened since the copy began, and the latest case. */
export interface CopyNotices {
  readonly count: number;
  readonly latest: CopyRefusal;
}

/** What a copy notes that sends the newest rows ahead. */
export interface AheadNote {
  /** It has begun here, where a range of the other copy ends. */
  readonly from: CopyBorder;
  /** Where the range ends for which devices were chosen last. */
  readonly end: CopyBorder;
  /** The devices that wait for the other copy, each with the log index up to which everything of it has arrived. */
  readonly waiting: Readonly<Record<string, number>>;
}

export interface CopyRefusal {
  readonly path: string;
  readonly reason: string;
}

/**
 * What the file `owner-door.json` in a data directory says: where programs of its owner reach the node. Beside it, the file
 * `owner-key` has the password of root for them.
 */
export interface OwnerDoor {
  /** The client port, as `host:port`. */
  readonly address: string;
  /** The file with the authorities to trust. Missing: the port takes plain connections. */
  readonly authorities?: string;
}
