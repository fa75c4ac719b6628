import type { Address, EndpointName, GroupNumber, NodeId } from "@ringtide/common";
import type { StateDigest } from "@ringtide/engine";
import type { ChangeFeedPosition, CopyNotices, CopyRefusal, ProtocolStatus, ToolProgress } from "@ringtide/proto";
import type { BlockCause, GroupPort } from "./group-port.ts";
import type { DiskLevel, SeriesLimitReport, TenantBytes } from "./liveness-report.ts";
import type { ProgressNote } from "./progress.ts";

/** A node's report on its replica of one group. */
export interface ReplicaStatus {
  readonly group: GroupNumber;
  readonly name: string;
  readonly role: string;
  /** 0 if unknown. */
  readonly leader: NodeId;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  readonly durableIndex: number;
  /** Everything up to this index is in files, so the log can be truncated up to it. */
  readonly checkpointIndex: number;
  /** The total size of the data files. */
  readonly fileBytes?: number;
  /** What the replica counts toward max_series. */
  readonly series?: number;
  /** The index of the oldest entry in the log. */
  readonly firstIndex?: number;
  /** The number of leader changes that the replica has seen since the node started. */
  readonly leaderChanges?: number;
  /** The number of damaged data files that are not repaired yet. */
  readonly damagedFiles?: number;
  /**
   * Set if the state is known to differ from the majority's. `mending`: the replica is being repaired. `out`: it
   * differed again within a day, and stays out of service until an operator acts.
   */
  readonly differs?: "mending" | "out";
  /** The number of uncommitted entries of earlier leaders that the replica has dropped since the node started. */
  readonly droppedEntries?: number;
  /** The state digests of the most recent checkpoints. Absent while no checkpoint has one. */
  readonly stateDigests?: readonly StateDigest[];
  /** The replica sent a snapshot that no majority could compare, and not all voters have agreed with it since. */
  readonly gaveUncompared?: boolean;
  /** Another replica has contradicted this one, and no majority has confirmed it since. */
  readonly isSuspect?: boolean;
  readonly incoming?: IncomingSnapshot;
  readonly lastTerm?: number;
  /** The voters according to the last configuration in the log. */
  readonly voters?: readonly NodeId[];
  /** During a membership change: the previous voters, whose majority is also required. */
  readonly votersOutgoing?: readonly NodeId[];
  /** False while the log may be missing entries that the replica acknowledged. */
  readonly mayVote?: boolean;
  /** The log index of the last split that this replica has carried out. Absent if there was none. */
  readonly epoch?: number;
  /** The number of data files that still contain data of groups that split off. Absent if 0. */
  readonly filesToClean?: number;
  /** Set while the memtable is being flushed. */
  readonly isClosing?: boolean;
  /** The number of unfinished compactions. Absent if 0. */
  readonly compactions?: number;
  /** The progress of the group's change feeds. Only the leader reports it, and only if there are feeds. */
  readonly feeds?: readonly FeedStatus[];
  /** The replica has caught up since its start and serves reads. */
  readonly serves: boolean;
  /** Why the group stopped on this node; empty while it runs. */
  readonly stopped: string;
}

/** The progress of one change feed of a group. Its consumer is a sync target or an export. */
export interface FeedStatus {
  /** The `id` of a `ChangeFeed`. */
  readonly feed: number;
  /** The consumer has everything up to this feed position. Absent if it has nothing yet. */
  readonly done?: ChangeFeedPosition;
  /** The end of the change range in transfer. Absent if there is none. */
  readonly end?: ChangeFeedPosition;
  /** The size of the files and memtable rows that the consumer has not received. */
  readonly bytesBehind: number;
  /** An upper bound on the time since the consumer was last up to date. Absent while it has nothing. */
  readonly secondsBehind?: number;
  /** The time since the last request for a change range. Absent if this leader has received none. */
  readonly secondsSilent?: number;
  /** How long rows have been pending without being requested. Absent if none are pending. */
  readonly secondsWaiting?: number;
  /** Deletions exceeded their size limit, and were dropped before the consumer received them. */
  readonly missesDeletions?: boolean;
  /** Points in this time range, in ticks, expired before the consumer received them. */
  readonly lost?: { readonly from: string; readonly to: string };
  /** The series that the consumer rejected, as reported by the sync client. */
  readonly refused?: { readonly count: number; readonly newest: readonly CopyRefusal[] };
  /** See `CopyNote`. */
  readonly conflicts?: CopyNotices;
  readonly heldBack?: CopyNotices;
}

/** A node's record of a source cluster that syncs rows to it. */
export interface SourceContact {
  /** The id of the change feed in the source cluster. */
  readonly feed: number;
  readonly silentMs: number;
  /** The recent transfer rate, measured on the wire. */
  readonly bytesPerSecond: number;
}

/** The last contact of a source cluster, as the meta group stores it. The times are those of this cluster. */
export interface SavedContact {
  readonly feed: number;
  readonly atMs: number;
  /** This cluster has all rows that the source had received by then. Absent if the source does not report its lag. */
  readonly completeMs?: number;
  /** The period of its sync clients. */
  readonly periodMs?: number;
}

export interface IncomingSnapshot {
  readonly from: NodeId;
  /** The total size of the snapshot's files. */
  readonly sizeBytes: number;
  readonly missingBytes: number;
  /** The bytes received since the transfer started on this node, and (`ms`) the time that took. */
  readonly receivedBytes: number;
  readonly ms: number;
  /** The time since the last byte was received or verified. */
  readonly idleMs: number;
}

/** The parts of a node's configuration that must be consistent with the rest of the cluster. */
export interface NodeSettings {
  /** default_replica_num */
  readonly replicas: number;
  /** The host to which the node's ports are bound. */
  readonly bindHost: string;
  /** The secret in use is not empty. */
  readonly hasSecret: boolean;
  /** The node's TLS mode. Absent if its release predates TLS support. */
  readonly tls?: "off" | "optional" | "required";
  readonly diskStallLimitMs: number;
  readonly diskLowWaterBytes: number;
  readonly snapshotBytesPerSecond: number;
}

/** How a node authenticates the other nodes. */
export interface SecretStatus {
  /** The id of the secret with which the node calls. Absent while it uses the protocol of 0.6.0. */
  readonly id?: string | undefined;
  /** The node accepts the protocol of 0.6.0. */
  readonly isOpen: boolean;
  /** The secret in use is empty. Unless the node is open, it then admits only its own machine. */
  readonly isEmpty: boolean;
  /** The secret in use is not empty, but would be refused as a new one. */
  readonly isWeak: boolean;
  /** The current step of a rotation or of the upgrade. Only the meta leader tells `switch` from `retire`. */
  readonly step?: "distribute" | "switch" | "retire" | undefined;
  /** The members that delay the step. Only the meta leader reports them. */
  readonly waitingFor?: readonly NodeId[] | undefined;
}

/** The addresses of a node's open ports. */
export type EndpointAddresses = Readonly<Partial<Record<EndpointName, Address>>>;

/** A node's receivers of alerts, without their paths and headers. */
export interface ReceiversStatus {
  readonly names: readonly string[];
  /** The absolute path of alert_receivers_file. */
  readonly file: string;
  /** Why the file cannot be loaded. The previous receivers then stay in use. */
  readonly error?: string | undefined;
  /** The addresses whose last request failed recently. */
  readonly failures: readonly { readonly receiver: string; readonly error: string }[];
}

/** What a node's listeners report. */
export interface EndpointsStatus {
  /** The counters of the HTTP and MQTT protocols. Absent until one of them is used. */
  readonly protocols?: readonly ProtocolStatus[];
  /** The same for the client port (`client`) and the IoTDB port (`iotdb`). Their `points` count rows. */
  readonly clientPorts?: readonly ProtocolStatus[];
  /** The writes that admission control has shed since the node started. Absent until an overload, which `agoMs` dates. */
  readonly shedWrites?: { readonly rejected: number; readonly abandoned: number; readonly agoMs: number };
  /** The configured port numbers that the node could not open. Absent if there are none. */
  readonly unopenedPorts?: Readonly<Partial<Record<EndpointName, number>>>;
  /** Absent without TLS, and before 0.6. */
  readonly certificates?: CertificatesStatus | undefined;
  /** Absent if the system does not report its limit, and before 0.6. */
  readonly openFiles?: OpenFilesStatus | undefined;
  /** Absent until the node serves clients, and before 0.7. */
  readonly otherMachines?: OtherMachinesStatus | undefined;
}

/** How a node treats other machines while root has no password. */
export type OtherMachinesStatus =
  | { readonly are: "admitted" | "refused" }
  | {
      readonly are: "admittedUntilUpgrade";
      /** The most recent ones, each with its host and port. */
      readonly clients: readonly string[];
      readonly hasUnlisted: boolean;
    };

interface CertificatesStatus {
  /** The node's certificate, and then its issuers. */
  readonly chain: readonly {
    readonly kind: "node" | "ca";
    readonly file: string;
    readonly subject: string;
    readonly fromMs: number;
    readonly untilMs: number;
  }[];
  /** The peers whose certificates the node has recently rejected. */
  readonly rejected: readonly { readonly address: Address; readonly reason: string }[];
}

export interface OpenFilesStatus {
  readonly limit: number;
  /** On all client ports together. */
  readonly connections: number;
  readonly maxConnections: number;
  /** The connections refused since the node started, and the age of the last refusal. */
  readonly refusals?: { readonly count: number; readonly agoMs: number } | undefined;
  /** The data files that keep no descriptor. */
  readonly linkedFiles: number;
}

/** What a node did in 10 s. The latencies are 99th percentiles, and null if there was no such call. */
export type HistorySample = readonly [
  rows: number,
  queries: number,
  writeMs: number | null,
  queryMs: number | null,
  diskFreeBytes: number | null,
];

/** A node's last hour, since its start. It has no wall clock times, so a wrong clock cannot shift it. */
export interface NodeHistory {
  /** The time since the end of the last sample. */
  readonly ageMs: number;
  /** Oldest first. */
  readonly samples: readonly HistorySample[];
}

/** The error that prevents a node's sync client from sending to a target cluster. */
export interface SyncClientError {
  /** The address of the target cluster, as the sync client names it. */
  readonly centre: string;
  readonly code: string;
  readonly text: string;
  /** When the sync client last reported it, by the cluster's time. Release 0.6.0 omits it. */
  readonly atMs?: number;
}

/** The export processes that have contacted a node, and how long ago. */
export interface ExportProgramsStatus {
  readonly collector?: { readonly endpoint: string; readonly silentMs: number };
  readonly tools: readonly (ToolProgress & { readonly tokenDigest: string; readonly silentMs: number })[];
}

/** The part of the series' paths that varies most: a tag, a path level, or the measurements of one device. */
export interface MostValues {
  readonly storageGroup: string;
  /** For example: `the tag id in root.db has the most values (4,096 in a sample of 4,096 devices)`. */
  readonly text: string;
}

/** The series in all replicas of a node. */
export interface SeriesStatus {
  readonly count: number;
  /** max_series */
  readonly limit: number;
  /** Present only near the limit. */
  readonly mostValues?: MostValues;
  /** Present at the limit. Release 0.6.0 omits it, and rejects all tenants. */
  readonly rejected?: Omit<SeriesLimitReport, "maxSeries">;
}

/** One of a node's data directories. The sizes are those of its file system, and null if unknown. */
export interface DiskStatus {
  readonly directory: string;
  readonly freeBytes: number | null;
  readonly totalBytes: number | null;
  readonly level: DiskLevel;
  readonly replicas: readonly { readonly group: GroupNumber; readonly bytes: number }[];
}

export interface TrashStatus {
  /** The data directories that have trash. Releasing it frees `bytes`. Replicas still use files of `sharedBytes`. */
  readonly trash?: readonly { readonly directory: string; readonly bytes: number; readonly sharedBytes: number }[];
  /** The newest listed deletion whose trash was released early or not saved since the node started. */
  readonly trashLoss?: { readonly number: number; readonly reason: string };
}

/** The space that a node can free by releasing the trash of a data directory. */
export function trashBytesIn({ trash }: TrashStatus, directory: string): number {
  return trash?.find((one) => one.directory === directory)?.bytes ?? 0;
}

/** A running move of a replica between two data directories of a node. */
export interface DiskMove {
  readonly group: GroupNumber;
  readonly from: string;
  readonly to: string;
  /** It grows if the replica writes files during the move. */
  readonly totalBytes: number;
  readonly copiedBytes: number;
  readonly isAutomatic: boolean;
}

/** What a node reports about its data directories. */
export interface DisksStatus {
  /** Absent before 0.6. */
  readonly spaceShortages?: readonly SpaceShortage[];
  /** In the order of `data_dirs`. */
  readonly disks?: readonly DiskStatus[];
  readonly diskMove?: DiskMove;
  /** Set if the last move failed. */
  readonly diskMoveFailure?: {
    readonly group: GroupNumber;
    readonly to: string;
    readonly code: string;
    readonly message: string;
  };
  /** The directories that were dropped from `data_dirs` at this start, with the replicas that still miss files. */
  readonly lostDisks?: readonly { readonly directory: string; readonly groups: readonly GroupNumber[] }[];
}

/** A snapshot or file repair that does not fit above the disk's reserve. */
export interface SpaceShortage {
  readonly group: GroupNumber;
  readonly directory: string;
  readonly neededBytes: number;
  /** How much space has to be freed. */
  readonly missingBytes: number;
}

/** Messages of `from` do not arrive at `to`, although a third node reaches both. */
export interface BrokenLink {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly port: GroupPort;
  /** Present if `from` still receives the heartbeats of `to`. No third node is needed then. */
  readonly cause?: BlockCause;
}

/** The median sync time or round trip of a slow node, and that of the other nodes. */
export interface Slowness {
  readonly cause: "disk" | "network";
  readonly ms: number;
  readonly othersMs: number;
}

/** Says how the clocks of the majority differ from a node's trusted time. */
export interface TimeDoubt {
  readonly clocksMs: number;
  /** Negative if the clocks are behind. */
  readonly aheadMs: number;
  /** The clocks cannot be right, so `now()` and rows without a timestamp use the trusted time. */
  readonly isImpossible: boolean;
  /** The node found the difference when it started, and an ordinary shutdown would explain it. */
  readonly mayBeDowntime: boolean;
  /** The time until the clocks are trusted. Absent if an operator must confirm them. */
  readonly remainingMs?: number;
}

/** A node's report on itself. */
export interface NodeStatus extends EndpointsStatus, DisksStatus, TrashStatus {
  readonly node: NodeId;
  /** The node's release. */
  readonly version?: string;
  readonly longestTurnMs: number;
  readonly oldestPendingSyncMs: number;
  /** The cluster version at which the node holds an upgrade. */
  readonly heldVersion?: number | undefined;
  /** The DiskLevel of the fullest disk. */
  readonly diskLevel: number;
  /** The free space on the fullest of the data and log file systems, or null if unknown. */
  readonly diskFreeBytes: number | null;
  /** The tenant whose inserts the node rejects, to leave the rest of its disk to the others. */
  readonly diskTenant?: TenantBytes | undefined;
  /** The size of the node's log, for all groups together. */
  readonly logBytes?: number;
  /** The node's wall clock time, in milliseconds since 1970. */
  readonly wallMs?: number;
  readonly timeDoubt?: TimeDoubt;
  /** The node is draining: it transfers its leaderships to other nodes and accepts none. */
  readonly drains?: boolean;
  /** The peers that the node does not hear on some port. Absent if there are none. */
  readonly unheard?: readonly NodeId[];
  /** The broken links of which the node is one end. Absent if there are none. */
  readonly brokenLinks?: readonly BrokenLink[];
  /** Set while the node transfers its leaderships because it is much slower than the others. */
  readonly slow?: Slowness;
  readonly settings?: NodeSettings;
  /** Absent before 0.7. */
  readonly secret?: SecretStatus;
  readonly series?: SeriesStatus;
  readonly doors?: EndpointAddresses;
  /** The address of the IoTDB port. */
  readonly iotdb?: Address;
  /** The clusters that have sent rows to the node since it started. Absent if there are none. */
  readonly sources?: readonly SourceContact[];
  /** The age of the oldest batch of MQTT messages that is not written yet. Absent if there is none, and before 0.7. */
  readonly messageBatchMs?: number;
  /** The time since the scrub last had read all data files that were due. */
  readonly scrubBehindMs?: number;
  /** The number of diverged replica states that the node has set aside. Absent if 0. */
  readonly statesAside?: number;
  /** The members that this node has seen running on a stale copy of their data directory. Absent if there are none. */
  readonly olderCopies?: readonly NodeId[];
  /** The members at whose address this node reaches another node. Absent if there are none. */
  readonly wrongAddresses?: readonly WrongAddress[];
  /** The members that have told this node that they cannot start without a disk. Absent if there are none. */
  readonly missingDisks?: readonly { readonly node: NodeId; readonly directory: string }[];
  /** The errors that keep this node's sync clients from sending, if there are any. */
  readonly senderTroubles?: readonly SyncClientError[];
  /** The default retention policies that they omit. */
  readonly senderOmissions?: readonly SyncClientError[];
  /** The status of the collector and the SyncTools. Absent until one of them has contacted the node. */
  readonly exportPrograms?: ExportProgramsStatus;
  /** The progress of the node's continuous queries that the meta group has not stored yet. Absent if there is none. */
  readonly unsavedProgress?: readonly ProgressNote[];
  readonly alertReceivers?: ReceiversStatus | undefined;
  readonly replicas: readonly ReplicaStatus[];
}

/** Returns the address of one of a node's ports, or undefined if the node did not respond or the port is not open. */
export function endpointAddress(status: NodeStatus | undefined, endpoint: EndpointName): Address | undefined {
  return status?.doors?.[endpoint] ?? (endpoint === "iotdb" ? status?.iotdb : undefined);
}

/** Returns a node's report on a group, or undefined if the node did not respond or has no replica of it. */
export function replicaIn(status: NodeStatus | undefined, group: GroupNumber): ReplicaStatus | undefined {
  return status?.replicas.find((replica) => replica.group === group);
}

/** A member's address at which another node answers. */
export interface WrongAddress {
  readonly node: NodeId;
  /** The host and meta port. */
  readonly address: string;
  /** Who answers, such as "node 2" or "a node of another cluster". */
  readonly found: string;
}
