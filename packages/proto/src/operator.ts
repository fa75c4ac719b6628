import type { CopyNotices, CopyRefusal, CopySettings } from "./copies.ts";
import type { ExportCommand } from "./exports.ts";
import type { JobOrder } from "./jobs.ts";

/** What an operator can ask of a cluster. `operate` sends it. Beside each command stands the type of its answer. */
export type OperatorCommand =
  | ExportCommand
  /** `GroupsReport`: the data groups, with their slots, replicas and sizes. */
  | { readonly do: "groups" }
  /** `MovesReport`: the groups that move to other nodes, and how far they are. */
  | { readonly do: "moves" }
  /** `Changed`: no more replicas begin to move, or they do again. */
  | { readonly do: "pause"; readonly isPaused: boolean }
  /** `CancelReport`: replicas go back to where they were. No more begin to move until moves are resumed. */
  | { readonly do: "cancel" }
  /** `RemovalReport`: removes a node, named by its id, or by its host and meta port. Its replicas move away first. */
  | ({ readonly do: "remove" /** Only says what would happen. */; readonly isTrial?: boolean } & NamedNode)
  /** `Changed`: ends a removal that is under way. */
  | { readonly do: "keep"; readonly node: number }
  /** `ReplicasReport`: changes the number of replicas of each slot. */
  | { readonly do: "replicas"; readonly replicas: number }
  /** `HoldersReport`: the nodes that have the data of a path, or of a storage group. */
  | { readonly do: "holders"; readonly path: string }
  /**
   * `PartitionsReport`: where a device is in each time partition. The times are in ticks of the cluster's precision, or
   * dates. Default: the present.
   */
  | { readonly do: "partitions"; readonly path: string; readonly from?: string; readonly to?: string }
  /** `LogsReport`: the Raft logs of the node that is asked. */
  | { readonly do: "logs" }
  /** `DrainReport`: the node that is asked hands its leaderships to others, until `undrain` or its next start. */
  | { readonly do: "drain" }
  /** `DrainReport`: the node that is asked takes leaderships again. */
  | { readonly do: "undrain" }
  /**
   * `LossReport`: what no replica has any more of a damaged data file. With a `lossId`, the cluster goes on without that. While
   * the nodes still work, the same command again gets the answer. `losesOthers`: also if another node may have the rows.
   */
  | { readonly do: "acceptLoss"; readonly file: string; readonly lossId?: string; readonly losesOthers: boolean }
  /** `Changed`: makes a node the preferred leader of a data group. The leader of the meta group can hand over that one. */
  | { readonly do: "lead"; readonly group: string; readonly node: number }
  /**
   * `ForceReport`: groups that have lost their majority go on with what is left. `isTrial`: only says what that would mean.
   */
  | { readonly do: "forceQuorum"; readonly isTrial: boolean }
  /** `ConfigReport`: the configuration of the node that is asked. */
  | { readonly do: "config" }
  /** `SyncReport`: copies of the cluster's rows elsewhere, and the clusters that send their rows here. */
  | { readonly do: "sync" }
  /** `Changed`: a copy gets no new rows, or does again. */
  | { readonly do: "pauseSync"; readonly name: string; readonly isPaused: boolean }
  /** `AcknowledgedSync`: what a copy will never get is not shown any more. `name` may be its `id`. */
  | { readonly do: "acknowledgeSync"; readonly name: string }
  /** `ForgottenSync`: gives up a copy, or forgets a cluster that sends no more. `name` may be its `id`. */
  | { readonly do: "forgetSync"; readonly name: string }
  /** `DoctorReport`: what is wrong with the cluster, and what to do. */
  | { readonly do: "doctor" }
  /**
   * `VerifyReport`: whether the replicas agree. `storageGroup`: only groups that have devices of it. `isAdvanced`: compares all
   * that they have at one position of their log.
   */
  | { readonly do: "verify"; readonly storageGroup?: string; readonly isAdvanced?: boolean }
  /** `JobPlan`: how much a job would do. */
  | ({ readonly do: "planJob" } & JobOrder)
  /** `JobReport`: begins a job that verifies or repairs replicas. It goes on when nobody asks for it any more. */
  | ({ readonly do: "beginJob" } & JobOrder)
  /** `JobReport`: how far the last job is. */
  | { readonly do: "job" }
  /** `JobReport`: ends the job that runs. */
  | { readonly do: "stopJob" };

/** A member of the cluster, by its id or by its address. */
export type NamedNode = { readonly node: number } | { readonly host: string; readonly metaPort: number };

export interface Changed {
  /** False when it was so already. */
  readonly changed: boolean;
}

export interface GroupsReport {
  readonly groups: readonly {
    readonly group: string;
    /** The nodes that have a replica. */
    readonly members: readonly number[];
    /** 0: there is none at the moment. */
    readonly leader: number;
    readonly slots: number;
    /** The preferred leader. */
    readonly home: number;
    /** Size of its data files, one replica. */
    readonly bytes: number;
    /** The nodes that are to have the replicas. Missing while the group does not move. */
    readonly wanted?: readonly number[];
  }[];
}

/** Replicas of a group that go from some nodes to others. */
export interface PlannedMove {
  readonly group: string;
  readonly from: readonly number[];
  readonly to: readonly number[];
  /** What has to be copied. */
  readonly bytes: number;
}

/**
 * `down`: the node does not answer. `stopped`: the replica has stopped. `waits`: it has nothing yet. `files`: it receives
 * data files. `log`: it catches up by the log. `ready`: it has everything.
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
  /** They begin when others are done: a few groups move at a time. */
  readonly waiting: readonly PlannedMove[];
  /** Groups that are to split first, so that their replicas can be spread evenly. */
  readonly splitting: readonly string[];
  /** Nodes that are being removed. */
  readonly leaving: readonly number[];
  readonly missingBytes: number;
  /** An estimate for all moves together. */
  readonly msLeft: number;
}

export interface CancelReport {
  /** The groups whose replicas go back. */
  readonly cancelled: readonly string[];
}

export interface RemovalReport extends Changed {
  readonly node: number;
  readonly moves: readonly PlannedMove[];
  readonly bytes: number;
  /** An estimate. */
  readonly ms: number;
  /** The node leaves only when moves are resumed. */
  readonly isPaused: boolean;
}

export interface ReplicasReport extends Changed {
  readonly moves: readonly PlannedMove[];
  readonly bytes: number;
  readonly ms: number;
}

export interface HoldersReport {
  /** The storage group of the path. Missing when there is none. */
  readonly storageGroup?: string;
  /** The device whose data it is. Missing when the path has many devices: they are spread over all groups. */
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
  /** `from` and `to` are dates; `to` is the beginning of the next partition. */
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
  /** Size of the log of all groups. */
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
    /** The oldest entry that is in memory. */
    readonly memoryFirstIndex: number;
    readonly memoryBytes: number;
    readonly voters: readonly number[];
    readonly learners: readonly number[];
    readonly isQuiet: boolean;
    /** What the leader knows of the others. Empty at a follower. */
    readonly followers: readonly { readonly node: number; readonly matchIndex: number; readonly state: string }[];
  }[];
}

export interface DrainReport {
  readonly node: number;
  /** Groups that the node leads still, because no other node can. */
  readonly leads: readonly string[];
}

export interface ForceReport {
  /** The nodes that do not answer. */
  readonly silent: readonly number[];
  /** The groups that have lost their majority. */
  readonly groups: readonly {
    readonly group: string;
    /** The node that has the most of the group. */
    readonly node: number;
    /** The last entry that it has. */
    readonly lastIndex: number;
    /** The voters that do not answer, or have lost entries. */
    readonly lost: readonly number[];
  }[];
  /** Clusters that send their rows here, if there are such groups. Missing when the node is older than 0.3. */
  readonly senders?: readonly string[];
}

export interface ConfigReport {
  readonly node: number;
  readonly settings: readonly {
    readonly key: string;
    /** Null: a secret that is set. */
    readonly value: string | null;
    readonly source: "default" | "file" | "flag";
    /** File and line. Empty for a default or a flag. */
    readonly where: string;
  }[];
}

export interface SyncReport {
  readonly copies: readonly CopyReport[];
  /** What keeps programs beside the nodes from sending. */
  readonly troubles: readonly {
    readonly node: number;
    /** As the program names the other cluster: by its address. */
    readonly centre: string;
    readonly code: string;
    readonly text: string;
  }[];
  readonly sources: readonly SourceReport[];
}

/**
 * `complete`: the copy has all rows. `sends`: a program brings it the others. `waits`: no program has asked for them lately.
 */
export type CopyState = "paused" | "complete" | "sends" | "waits";

/** A copy of the cluster's rows elsewhere. */
export interface CopyReport {
  /** The same in all data groups. */
  readonly id: string;
  readonly name: string;
  readonly settings: CopySettings;
  readonly state: CopyState;
  readonly bytesBehind: number;
  /** The copy had everything so long ago, or later. Missing while it lacks all rows of a group. */
  readonly secondsBehind?: number;
  /** When a program last asked what the copy lacks. Missing: not since the groups have their leaders. */
  readonly secondsSilent?: number;
  /** Rows of some group have waited so long, and no program has asked for them. Missing while there are none. */
  readonly secondsWaiting?: number;
  /** Points of these times expired before the copy had them. Dates. */
  readonly lost?: { readonly from: string; readonly to: string };
  /** There were too many deletions to keep them all for the copy. */
  readonly missesDeletions: boolean;
  /** Series of which the copy did not take something. */
  readonly refused: { readonly count: number; readonly newest: readonly CopyRefusal[] };
  /** Series with a property that both clusters have set differently. Missing: none. */
  readonly conflicts?: CopyNotices;
  /** Series in which a deletion has left rows at the other cluster. Missing: none. */
  readonly heldBack?: CopyNotices;
  /** Groups of which nothing is known, because their leader does not answer. */
  readonly silentGroups: readonly string[];
}

/** A cluster that sends its rows to this one. */
export interface SourceReport {
  readonly id: string;
  readonly clusterName: string;
  readonly clusterUuid: string;
  readonly targetPath: string;
  /** Missing: not since the nodes have started. */
  readonly secondsSilent?: number;
  readonly bytesPerSecond: number;
}

/** What a copy will never get, as it was shown before. */
export interface AcknowledgedSync extends Pick<CopyReport, "name" | "lost" | "missesDeletions"> {}

export interface ForgottenSync {
  /** A copy of this cluster's rows, or a cluster that sends rows here. */
  readonly was: "copy" | "source";
  readonly name: string;
}

export interface DoctorReport {
  readonly problems: readonly Problem[];
}

export interface LossReport {
  readonly file: string;
  /** False while the nodes still work. Then nothing else is known. */
  readonly isDone: boolean;
  /** Stands for just these losses, to accept them. */
  readonly lossId: string;
  /** After a split, several groups may have devices in one file. */
  readonly groups: readonly {
    readonly group: string;
    /** In the file, and what is whole of them. */
    readonly points: number;
    readonly wholePoints: number;
    readonly losses: readonly LostRows[];
    /** Losses that are not listed. */
    readonly others: number;
  }[];
}

/** Rows of a device that no replica has any more. */
export interface LostRows {
  readonly device: string;
  /** Missing when all is lost that the file had of the device. Nobody knows then how much that is. */
  readonly rows?: {
    readonly measurements: readonly string[];
    /** Dates, both inclusive. */
    readonly from: string;
    readonly to: string;
    readonly points: number;
  };
  /** Values that were replaced by the lost ones may show again. */
  readonly showsOlder: boolean;
}

export interface VerifyReport {
  readonly groups: readonly {
    readonly group: string;
    readonly replicas: readonly VerifiedReplica[];
    /** Log index at which all that the replicas have was compared. Missing: it was not asked for, or not possible. */
    readonly comparedAt?: number;
    /** Missing: none is known. */
    readonly difference?: {
      /** The first log index at which replicas are known to differ. */
      readonly since: number;
      /** Without one, nobody can say who is right, and nothing is changed. */
      readonly hasMajority: boolean;
    };
  }[];
}

export interface VerifiedReplica {
  readonly node: number;
  /** Version of the node's program. Missing when it does not answer. */
  readonly release?: string;
  /**
   * How its state compares with that of the majority; without a majority, with any other. `unknown`: it is not there, or they
   * have no checkpoint in common.
   */
  readonly state: "agrees" | "differs" | "unknown";
  /** It has differed twice within a day, and is not mended until a person orders that. */
  readonly staysOut?: true;
  /** Missing when it does not differ, or was not compared at one log index. */
  readonly differsIn?: readonly ("files" | "schema" | "deletions" | "records")[];
  readonly files: number;
  readonly bytes: number;
  readonly problems: readonly {
    /**
     * `damaged`: missing, cut or with a wrong checksum; it is fetched again. `differing`: half of the replicas or more have
     * another file of this name. `orphaned`: it belongs to no replica.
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
}
