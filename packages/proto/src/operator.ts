import type { CopyNotices, CopyRefusal, CopySettings } from "./copies.ts";
import type { ProtocolTotals } from "./protocols.ts";

/** A member of the cluster, by its id or by its address. */
export type NamedNode = { readonly node: number } | { readonly host: string; readonly metaPort: number };

export interface Changed {
  /** False if the cluster was already in the requested state. */
  readonly changed: boolean;
}

export interface GroupsReport {
  readonly groups: readonly {
    readonly group: string;
    readonly members: readonly number[];
    /** 0 if there is currently none. */
    readonly leader: number;
    readonly slots: number;
    /** The preferred leader. */
    readonly home: number;
    /** The size of one replica's data files. */
    readonly bytes: number;
    /** The nodes that the replicas are moving to. Absent unless the group is moving. */
    readonly wanted?: readonly number[];
  }[];
}

/** A move of a group's replicas from one set of nodes to another. */
export interface PlannedMove {
  readonly group: string;
  readonly from: readonly number[];
  readonly to: readonly number[];
  /** The bytes to copy. */
  readonly bytes: number;
}

/**
 * `down`: the node does not respond. `stopped`: the replica has stopped. `waits`: it has no data yet. `files`: it is
 * receiving data files. `log`: it is catching up from the log. `ready`: it has caught up.
 */
export type NewReplicaState = "down" | "stopped" | "waits" | "files" | "log" | "ready";

export interface NewReplica {
  readonly node: number;
  readonly state: NewReplicaState;
  readonly bytes: number;
  readonly missingBytes: number;
  /** Committed entries that it has not applied. */
  readonly behind: number;
}

export interface MovesReport {
  readonly isPaused: boolean;
  readonly moves: readonly (PlannedMove & { readonly replicas: readonly NewReplica[]; readonly msLeft: number })[];
  /** Moves that start when others finish, since only a few groups move at a time. */
  readonly waiting: readonly PlannedMove[];
  /** Groups that must split first, so that their replicas can be spread evenly. */
  readonly splitting: readonly string[];
  readonly leaving: readonly number[];
  /** Absent if there are none. */
  readonly notices?: readonly NodeNotice[];
  readonly missingBytes: number;
  /** An estimate for all moves together. */
  readonly msLeft: number;
}

/** What happens to the replicas of a node that is, was or will be down. */
export interface NodeNotice {
  readonly node: number;
  readonly state: "silent" | "dead" | "maintenance" | "probation";
  /** For people: when the replicas are replaced, or why they are not. */
  readonly text: string;
}

export interface ConfirmedTime extends Changed {
  /** What the clocks showed, in milliseconds since 1970. */
  readonly timeMs: number;
}

export interface MaintenanceReport extends Changed {
  readonly node: number;
  /** The end of the maintenance, in milliseconds since 1970. Absent, like `wasDead`, if the command ended it. */
  readonly untilMs?: number;
  readonly wasDead?: boolean;
}

export interface CancelReport {
  /** The groups whose moves are reverted. */
  readonly cancelled: readonly string[];
}

export interface RemovalReport extends Changed {
  readonly node: number;
  readonly moves: readonly PlannedMove[];
  readonly bytes: number;
  /** An estimate. */
  readonly ms: number;
  /** Present if the node has the last copy of rows that UNDO DELETION could restore. */
  readonly warning?: string;
  /** If true, the removal waits until moves are resumed. */
  readonly isPaused: boolean;
}

export interface ReplicasReport extends Changed {
  readonly moves: readonly PlannedMove[];
  readonly bytes: number;
  readonly ms: number;
}

export interface HoldersReport {
  /** The storage group of the path, if it has one. */
  readonly storageGroup?: string;
  /** The device of the path. Absent if the path covers many devices, which are spread over all groups. */
  readonly device?: string;
  readonly slot?: number;
  readonly groups: readonly {
    readonly group: string;
    readonly members: readonly number[];
    readonly leader: number;
    readonly slots: number;
  }[];
}

export interface PartitionsReport {
  readonly device: string;
  /** `from` and `to` are dates; `to` is the start of the next partition. */
  readonly partitions: readonly {
    readonly from: string;
    readonly to: string;
    readonly slot: number;
    readonly group: string;
    readonly nodes: readonly number[];
  }[];
}

export interface LogsReport {
  readonly node: number;
  /** The size of the log that all groups share. */
  readonly logBytes: number;
  readonly groups: readonly {
    readonly group: string;
    readonly role: string;
    readonly leader: number;
    readonly term: number;
    readonly vote: number;
    readonly firstIndex: number;
    readonly lastIndex: number;
    readonly durableIndex: number;
    readonly commitIndex: number;
    readonly appliedIndex: number;
    readonly checkpointIndex: number;
    readonly memoryFirstIndex: number;
    readonly memoryBytes: number;
    readonly voters: readonly number[];
    readonly learners: readonly number[];
    readonly isQuiet: boolean;
    /** The leader's view of its followers. Empty on a follower. */
    readonly followers: readonly { readonly node: number; readonly matchIndex: number; readonly state: string }[];
  }[];
}

export interface DrainReport {
  readonly node: number;
  /** Groups that the node still leads, because no other node can. */
  readonly leads: readonly string[];
}

export interface RotationReport {
  /** The current step of a change of the cluster secret. Undefined if no member that responds is in one. */
  readonly step?: "distribute" | "switch" | "retire" | undefined;
  /** The members that delay the step, and those that are down, whose step is unknown. */
  readonly waitingFor: readonly { readonly node: number; readonly host: string; readonly isDown: boolean }[];
}

export interface ForceReport {
  readonly silent: readonly number[];
  readonly groups: readonly {
    readonly group: string;
    /** The node with the most up-to-date replica. */
    readonly node: number;
    /** The last log index of that replica. */
    readonly lastIndex: number;
    /** The voters that do not respond or have lost entries. */
    readonly lost: readonly number[];
  }[];
  /** The clusters that sync to this one, if `groups` is not empty. */
  readonly senders?: readonly string[];
  /** The nodes that the survivors reject from now on. */
  readonly fenced?: readonly number[];
  /** The remaining members that cannot store the fence, because they are silent. */
  readonly withoutFence?: readonly number[];
  /** The groups of which no responding node has any data. */
  readonly withoutSurvivor?: readonly {
    readonly group: string;
    readonly members: readonly number[];
    readonly slots: readonly { readonly first: number; readonly last: number }[];
    readonly isRecreated: boolean;
  }[];
}

export interface ConfigReport {
  readonly node: number;
  readonly settings: readonly {
    readonly key: string;
    /** Null for a secret that is set. */
    readonly value: string | null;
    readonly source: "default" | "file" | "flag";
    /** File and line. Empty for a default or a flag. */
    readonly where: string;
  }[];
}

export interface SyncReport {
  readonly copies: readonly CopyReport[];
  /** The errors that keep sync clients from sending. */
  readonly troubles: readonly {
    readonly node: number;
    /** The sync client's name for the target, derived from its address. */
    readonly centre: string;
    readonly code: string;
    readonly text: string;
    /** When the sync client last reported it. It stays if the sync client is killed. */
    readonly atMs?: number;
  }[];
  readonly sources: readonly SourceReport[];
}

/**
 * `complete`: the target has all rows. `sends`: a client is sending the rest. `waits`: no client has asked recently.
 */
export type CopyState = "paused" | "complete" | "sends" | "waits";

/** The status of a sync target. */
export interface CopyReport {
  /** The sync target's id, which is the same in all data groups. */
  readonly id: string;
  readonly name: string;
  readonly settings: CopySettings;
  readonly state: CopyState;
  readonly bytesBehind: number;
  /** An upper bound on the time since the target was up to date. Absent while it has no rows of some group. */
  readonly secondsBehind?: number;
  /** The time since a client last asked for changes. Absent if none has since the groups elected their leaders. */
  readonly secondsSilent?: number;
  /** How long rows of some group have waited without a client asking for them. Absent if there are none. */
  readonly secondsWaiting?: number;
  /** The time range, as dates, of points that expired before the target got them. */
  readonly lost?: { readonly from: string; readonly to: string };
  /** True if deletion records were dropped before the target got them, because there were too many. */
  readonly missesDeletions: boolean;
  /** Series that the target rejected in whole or in part. */
  readonly refused: { readonly count: number; readonly newest: readonly CopyRefusal[] };
  /** Series with a property that the two clusters have set to different values, if any. */
  readonly conflicts?: CopyNotices;
  /** Series in which a deletion left rows on the target, if any. */
  readonly heldBack?: CopyNotices;
  /** Groups whose status is unknown, because their leader does not respond. */
  readonly silentGroups: readonly string[];
}

/** A cluster that sends its rows to this one. */
export interface SourceReport {
  readonly id: string;
  readonly clusterName: string;
  readonly clusterUuid: string;
  readonly targetPath: string;
  /** The time since the last contact. Absent if none is recorded. */
  readonly secondsSilent?: number;
  /** The time since this cluster last had all rows of the source. Absent if the source has not reported that. */
  readonly secondsBehind?: number;
  readonly bytesPerSecond: number;
}

/** The losses of a sync target that were reported until they were acknowledged. */
export interface AcknowledgedSync extends Pick<CopyReport, "name" | "lost" | "missesDeletions"> {}

export interface ForgottenSync {
  /** What was removed: `copy` for a sync target, `source` for a source cluster. */
  readonly was: "copy" | "source";
  readonly name: string;
}

export interface PendingReport {
  /** Descriptions for people. Empty if the cluster is fully replicated and at rest. */
  readonly pending: readonly string[];
  /** Absent if there are none. */
  readonly notices?: readonly NodeNotice[];
  /** As in `DoctorReport`. */
  readonly tolerableFailures: number;
}

/** A site is the first part of a node's `location`. */
export interface SiteReport {
  readonly site: string;
  readonly nodes: readonly number[];
  /** The groups that would accept no writes if the site failed now. Empty if it may fail. */
  readonly wouldStop: readonly string[];
}

export interface DoctorReport {
  readonly problems: readonly Problem[];
  /** How many nodes, whichever they are, may fail now without stopping writes. */
  readonly tolerableFailures?: number;
  /** Absent unless the nodes name at least two sites. */
  readonly sites?: readonly SiteReport[];
  /** Absent if there are none. */
  readonly remarks?: readonly Remark[];
  /** As in `ProtocolsReport`. Absent if no protocol has been used. */
  readonly protocols?: readonly ProtocolTotals[];
}

export interface LossReport {
  readonly file: string;
  /** False while the nodes are still working. The other fields are not known until then. */
  readonly isDone: boolean;
  /** Identifies exactly these losses, for accepting them. */
  readonly lossId: string;
  /** After a split, several groups may have devices in one file. */
  readonly groups: readonly {
    readonly group: string;
    /** The number of points in the file, and how many of them are intact. */
    readonly points: number;
    readonly wholePoints: number;
    readonly losses: readonly LostRows[];
    /** The number of losses that are not listed. */
    readonly others: number;
  }[];
}

/** Rows of a device that are lost on all replicas. */
export interface LostRows {
  readonly device: string;
  /** The extent of the loss. Unknown, and so absent, if all of the device's data in the file is lost. */
  readonly rows?: {
    readonly measurements: readonly string[];
    /** Dates, both inclusive. */
    readonly from: string;
    readonly to: string;
    readonly points: number;
  };
  /** True if older values that the lost rows had overwritten may reappear. */
  readonly showsOlder: boolean;
}

export interface VerifyReport {
  readonly groups: readonly {
    readonly group: string;
    readonly replicas: readonly VerifiedReplica[];
    /** The log index at which the entire contents were compared. Absent if that was not requested or not possible. */
    readonly comparedAt?: number;
    /** The known difference between the replicas, if there is one. */
    readonly difference?: {
      /** The first log index at which replicas are known to differ. */
      readonly since: number;
      /** Without a majority, the correct state is unknown, and nothing is changed. */
      readonly hasMajority: boolean;
    };
  }[];
}

export interface VerifiedReplica {
  readonly node: number;
  /** The node's release. Absent if it does not respond. */
  readonly release?: string;
  /**
   * How the replica compares with the majority or, without a majority, with any other replica. `unknown`: it is
   * unavailable, or they have no checkpoint in common.
   */
  readonly state: "agrees" | "differs" | "unknown";
  /** The replica has differed twice within a day, and is not repaired until an operator requests it. */
  readonly staysOut?: true;
  /** The parts that differ. Absent if the replica does not differ, or was not compared at one log index. */
  readonly differsIn?: readonly ("files" | "schema" | "deletions" | "records")[];
  readonly files: number;
  readonly bytes: number;
  readonly problems: readonly {
    /**
     * `damaged`: the file is missing, truncated or has a wrong checksum, and is fetched again. `differing`: at least
     * half of the replicas have a different file with this name. `orphaned`: it belongs to no replica.
     */
    readonly kind: "damaged" | "differing" | "orphaned";
    readonly file: string;
  }[];
}

export interface Problem {
  /** A stable name. */
  readonly problem: string;
  /** What is wrong, and where. */
  readonly text: string;
  readonly advice: string;
  /**
   * Command lines for a POSIX shell, and SQL statements (which begin with an uppercase letter), that help with the
   * problem. None of them deletes data.
   */
  readonly commands?: readonly string[];
  /** A command line that completes the advice. */
  readonly fix?: string;
}

/** Something that an operator may want to know, and that is not a problem. */
export interface Remark extends Pick<Problem, "text" | "advice" | "fix"> {
  /** A stable name. */
  readonly remark: string;
}

export interface LeaderSitesReport {
  /** Empty if all nodes may lead. */
  readonly sites: readonly string[];
  /** The nodes in these sites. */
  readonly nodes: readonly number[];
  /** The data groups that have no replica on any of these nodes. */
  readonly groupsElsewhere: readonly string[];
}
