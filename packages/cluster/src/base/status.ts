import type { Address, DoorName, GroupNumber, NodeId } from "@ringtide/common";
import type { StateDigest } from "@ringtide/engine";
import type { CopyBorder, CopyNotices, CopyRefusal, ToolProgress } from "@ringtide/proto";
import type { ProgressNote } from "./progress.ts";

/** What a node reports about its replica of one group. */
export interface ReplicaStatus {
  readonly group: GroupNumber;
  readonly name: string;
  readonly role: string;
  /** 0: unknown. */
  readonly leader: NodeId;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  readonly durableIndex: number;
  /** Everything up to this index is in files, so the log up to here may be cut. */
  readonly checkpointIndex: number;
  /** Size of its data files. Nodes before 0.2 do not send it. */
  readonly fileBytes?: number;
  /** The oldest entry in its log. Fields with a `?` are missing when the node is older. */
  readonly firstIndex?: number;
  /** How often it saw another node lead the group, since the node started. */
  readonly leaderChanges?: number;
  /** Data files that were found damaged and are not repaired yet. */
  readonly damagedFiles?: number;
  /**
   * It has another state than the majority. `mending`: it gets theirs. `out`: it has differed again within a day, and stays
   * out of service until a person has looked. Missing while it is not known to differ.
   */
  readonly differs?: "mending" | "out";
  /** Entries of an earlier leader that it has dropped since its node started, because no majority had them. */
  readonly droppedEntries?: number;
  /** The digests of its state at its last checkpoints. Missing while no checkpoint has one. */
  readonly stateDigests?: readonly StateDigest[];
  /** It gave a snapshot that no majority could compare, and not all voters have agreed with it since. */
  readonly gaveUncompared?: boolean;
  /** The snapshot that it receives at the moment. */
  readonly incoming?: IncomingSnapshot;
  /** The term of its last entry. */
  readonly lastTerm?: number;
  /** The voters, by the last configuration in its log. */
  readonly voters?: readonly NodeId[];
  /** While the voters change: those before the change, whose majority is needed too. */
  readonly votersOutgoing?: readonly NodeId[];
  /** False while its log may lack entries that it acknowledged. */
  readonly mayVote?: boolean;
  /** The log index of the group's last split that this replica has carried out. Missing when there was none. */
  readonly epoch?: number;
  /** Data files that still have data of groups that have split off. Missing when there are none. */
  readonly filesToClean?: number;
  /** Its memtable is being written into a file. Missing otherwise. */
  readonly isClosing?: boolean;
  /** Compactions that have begun and are not done. Missing when there are none. */
  readonly compactions?: number;
  /** How far the copies of the group's rows outside of the cluster are. Only the leader tells, and only if there are any. */
  readonly feeds?: readonly FeedStatus[];
  /** The replica has caught up since its start and answers reads. */
  readonly serves: boolean;
  /** Why the group stopped on this node; empty while it runs. */
  readonly stopped: string;
}

/** How far a copy of a group's rows is. */
export interface FeedStatus {
  /** The `id` of a `CopyFeed`. */
  readonly feed: number;
  /** The copy has everything up to this border. Missing: it has nothing yet. */
  readonly done?: CopyBorder;
  /** Where the range ends that it is getting. Missing: there is none. */
  readonly end?: CopyBorder;
  /** Size of the files, and of the rows in memory, that are newer than the copy. */
  readonly bytesBehind: number;
  /** The copy had everything so long ago, or later. Missing while it has nothing. */
  readonly secondsBehind?: number;
  /** When a program last asked what the copy lacks. Missing: not since the group has this leader. */
  readonly secondsSilent?: number;
  /** Rows have waited for the copy so long, and no program has asked for them. Missing while there are none. */
  readonly secondsWaiting?: number;
  /** Deletions were forgotten before the copy had them, because there were too many. */
  readonly missesDeletions?: boolean;
  /** Points of these times, in ticks, expired before the copy had them. */
  readonly lost?: { readonly from: string; readonly to: string };
  /** What the copy did not take, as the program says that makes it. */
  readonly refused?: { readonly count: number; readonly newest: readonly CopyRefusal[] };
  /** As in `CopyNote`. */
  readonly conflicts?: CopyNotices;
  readonly heldBack?: CopyNotices;
}

/** What a node knows of another cluster that sends it rows. */
export interface SourceContact {
  /** The number that the other cluster gave to this copy of its rows. */
  readonly feed: number;
  readonly silentMs: number;
  /** What came lately, as it was sent. */
  readonly bytesPerSecond: number;
}

/** How far a replica has received a snapshot. */
export interface IncomingSnapshot {
  readonly from: NodeId;
  /** Size of all its files. */
  readonly sizeBytes: number;
  /** What is still to come. */
  readonly missingBytes: number;
  /** What came since the node began to receive it, and how long that took. */
  readonly receivedBytes: number;
  readonly ms: number;
  /** Time since the last byte came, or was checked. */
  readonly idleMs: number;
}

/** What the configuration of a node says, as far as it has to fit the cluster. */
export interface NodeSettings {
  /** default_replica_num */
  readonly replicas: number;
  /** The host on which its doors are open. */
  readonly bindHost: string;
  /** internal_secret is set. */
  readonly hasSecret: boolean;
  /** Missing when the node is older than TLS. */
  readonly tls?: "off" | "optional" | "required";
  readonly diskStallLimitMs: number;
  readonly diskLowWaterBytes: number;
  readonly snapshotBytesPerSecond: number;
}

/** Where callers reach the doors of a node. A door that is closed is missing. */
export type DoorAddresses = Readonly<Partial<Record<DoorName, Address>>>;

/** Why a program beside a node cannot send its rows to another cluster. */
export interface SenderTrouble {
  /** As the program names it: by its address. */
  readonly centre: string;
  readonly code: string;
  readonly text: string;
}

/** The programs of the export that have called a node, and how long ago. */
export interface ExportProgramsStatus {
  readonly collector?: { readonly endpoint: string; readonly silentMs: number };
  readonly tools: readonly (ToolProgress & { readonly tokenDigest: string; readonly silentMs: number })[];
}

/** What a node reports about itself. */
export interface NodeStatus {
  readonly node: NodeId;
  /** Version of the node's program. Nodes before 0.2 do not send it. */
  readonly version?: string;
  readonly longestTurnMs: number;
  readonly oldestPendingSyncMs: number;
  /** A DiskLevel. */
  readonly diskLevel: number;
  /** Free space of the fullest file system with data or log. null: unknown. */
  readonly diskFreeBytes: number | null;
  /** Size of its log, all groups together. Fields with a `?` are missing when the node is older. */
  readonly logBytes?: number;
  /** Its wall clock, in milliseconds since 1970. */
  readonly wallMs?: number;
  /** It hands its leaderships to others, and takes none. */
  readonly drains?: boolean;
  readonly settings?: NodeSettings;
  readonly doors?: DoorAddresses;
  /** The same for clients made for IoTDB: all that nodes of 0.2 know. */
  readonly iotdb?: Address;
  /** The clusters that have sent rows to the node since its start. Missing when there are none. */
  readonly sources?: readonly SourceContact[];
  /** How long ago the node had read all data files whose turn had come, to find damage. */
  readonly scrubBehindMs?: number;
  /** How many former states of replicas it keeps, because they differed from the others. Missing when there are none. */
  readonly statesAside?: number;
  /** Members that it has met with an older copy of their data directory. Missing when there are none. */
  readonly olderCopies?: readonly NodeId[];
  /** Missing when there are none. */
  readonly senderTroubles?: readonly SenderTrouble[];
  /** Missing while none has called. */
  readonly exportPrograms?: ExportProgramsStatus;
  /** What its continuous queries have done that the meta group does not know yet. Missing when there is nothing. */
  readonly unsavedProgress?: readonly ProgressNote[];
  readonly replicas: readonly ReplicaStatus[];
}

/** Where callers of a door reach a node. Undefined when the node did not answer, or has no such door. */
export function doorAddress(status: NodeStatus | undefined, door: DoorName): Address | undefined {
  return status?.doors?.[door] ?? (door === "iotdb" ? status?.iotdb : undefined);
}

/** What a node reports about its replica of a group. Undefined when the node did not answer or has no replica. */
export function replicaIn(status: NodeStatus | undefined, group: GroupNumber): ReplicaStatus | undefined {
  return status?.replicas.find((replica) => replica.group === group);
}
