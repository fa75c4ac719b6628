import type {
  Clock,
  Compute,
  Disk,
  Logger,
  Metrics,
  Net,
  OpenKv,
  Precision,
  Random,
  ReadMessage,
  SentFragment,
  SlotStrategy,
  ThreadPool,
} from "@ringtide/common";
import type { EngineReader, TagTest } from "@ringtide/engine";
import type { EncoderVersion } from "@ringtide/tsfile";
import type { NodeAddresses } from "./members.ts";
import type { EndpointAddresses, EndpointsStatus, NodeHistory, NodeSettings, ReceiversStatus } from "./status.ts";
import type { ClusterVersion } from "./version.ts";

/** The environment interfaces, through which a node accesses its machine. */
export interface Ports {
  readonly clock: Clock;
  readonly random: Random;
  readonly disk: Disk;
  readonly openKv: OpenKv;
  readonly net: Net;
  readonly compute: Compute;
  /** The threads that parse line protocol, and the one that encodes flushes. Without them, the event loop does that. */
  readonly writeThreads?: ThreadPool | undefined;
  readonly flushCompute?: Compute | undefined;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

interface JoinMode {
  /** Replaces a lost member: that of a stale data directory, or `node`, or else the one that has the same addresses. */
  readonly replace: boolean;
  readonly node?: number | undefined;
  /** Resumes from a stale data directory, whose replicas then do not vote until they have caught up or are forced. */
  readonly acceptsStale?: boolean;
}

export interface ClusterOptions {
  readonly ports: Ports;
  /** The first of `data_dirs`. It has the identity and the key-value store. */
  readonly dataDirectory: string;
  /** The rest of `data_dirs`. They have only the files of replicas. */
  readonly otherDataDirectories?: readonly string[];
  readonly logDirectory: string;
  readonly clusterName: string;
  readonly addresses: NodeAddresses;
  /** The node's failure domain; see NodeRecord. */
  readonly location?: string | undefined;
  /** The node's share of the data; see NodeRecord. */
  readonly weight?: number;
  readonly bindHost: string;
  /** Returns the addresses of the node's open ports. */
  readonly endpointAddresses?: () => EndpointAddresses;
  readonly endpointsStatus?: () => EndpointsStatus;
  readonly alertReceivers?: () => ReceiversStatus;
  readonly history?: () => NodeHistory;
  readonly seeds: readonly NodeAddresses[];
  /** Makes a node with an empty data directory join the running cluster of `seeds` instead of forming a new one. */
  readonly join?: JoinMode | undefined;
  /** Configuration keys that must have the same value on every node, as text. */
  readonly agreement: Readonly<Record<string, string>>;
  readonly internalSecret: string;
  /** An absolute path. */
  readonly internalSecretFile?: string | undefined;
  /** The `Net` interface implements TLS. */
  readonly tls?: NodeSettings["tls"];
  readonly replicas: number;
  /** Replaces `replicas` when the cluster forms. A single node begins with one, and keeps reporting its setting. */
  readonly firstReplicas?: number;
  readonly groupsPerHeader: number;
  /** When nodes join, groups split until there are this many per node. 0 disables splitting. */
  readonly minGroupsPerNode: number;
  /** All groups split when most of them have data files of more than this size. 0 disables that. */
  readonly groupSplitBytes: number;
  /** The replicas of a node that is silent for this long move to other nodes. 0 disables that. */
  readonly deadNodeAfterMs: number;
  readonly slotStrategy: SlotStrategy;
  readonly precision: Precision;
  readonly autoCreateSchema: boolean;
  /** The TTL of new storage groups. If absent, their points do not expire. */
  readonly defaultTtlMs?: number | undefined;
  /** Accept rows with times after the year 9999. */
  readonly allowLateTimes: boolean;

  readonly tickMs: number;
  readonly heartbeatMs: number;
  readonly electionMinMs: number;
  readonly electionMaxMs: number;
  /** A leader steps down when a disk has not responded for longer than this. */
  readonly diskStallLimitMs: number;
  /** A leader steps down when its event loop was blocked for longer than this. */
  readonly loopStallLimitMs: number;

  readonly connectTimeoutMs: number;
  readonly writeTimeoutMs: number;
  /** The coordinator holds small inserts until this long after its previous entry. 0 disables the delay. */
  readonly commitDelayMs: number;
  /** The longest wait for the next message of a read's result. */
  readonly readTimeoutMs: number;
  /** Inserts are rejected when the data or log disk has less free space than this. */
  readonly diskLowWaterBytes: number;
  /** All commands are rejected when the data or log disk has less free space than this. */
  readonly diskReserveBytes: number;
  readonly maxConnections: number;
  readonly maxEntryBytes: number;
  readonly segmentBytes: number;
  readonly memoryEntriesMin: number;
  readonly memoryEntriesMax: number;
  readonly memtableCloseBytes: number;
  /** Memory for all memtables of the node together. */
  readonly memtableBudgetBytes: number;
  /** Memory for the applied log entries that all groups together keep for lagging replicas. */
  readonly logCacheBytes: number;
  /** New series are rejected while the node's replicas hold this many. */
  readonly maxSeries: number;
  readonly logCloseBytes: number;
  /** Memory for the indexes of data files. */
  readonly indexCacheBytes: number;
  /** The memory of the paths that this node has numbered for all leaders together. */
  readonly numberedPathsBytes: number;
  /** The number of similarly sized files that are compacted into one. */
  readonly compactionFiles: number;
  readonly compactionMaxBytes: number;
  /** Late rows and deletions cause a compaction once no more have arrived for this long. */
  readonly compactionQuietMs: number;
  readonly compactionBytesPerSecond: number;
  /** How often expired points are deleted from the disk. */
  readonly expiryIntervalMs: number;
  /** How long the deletions that this node coordinates can be undone. */
  readonly undoMs: number;
  /** The scrub reads every data file once in this period. 0 disables it. */
  readonly scrubRoundMs: number;
  readonly logRetainBytes: number;
  readonly logRetainEntries: number;
  /** A snapshot transfer is aborted when it makes no progress for this long. */
  readonly catchUpTimeoutMs: number;
  /** The rate limit for all snapshot files that the node sends. */
  readonly snapshotBytesPerSecond: number;
  /** A group that is idle for this long becomes quiescent and stops sending its own heartbeats. 0 disables this. */
  readonly quiesceAfterMs: number;
  /** Leaders serve strong reads under a lease. This requires a clock drift of at most 10%. */
  readonly leaseReads: boolean;
  /** The newest block encoder that this node supports. The cluster uses it once all members do. */
  readonly encoderVersion: EncoderVersion;
  /** The newest cluster version that this node supports. The cluster uses it once all members do. */
  readonly clusterVersion: ClusterVersion;
  /** From hold_upgrade_at: the cluster must not switch to a newer version than this one. */
  readonly heldVersion?: ClusterVersion | undefined;
  readonly shutdownGraceMs: number;
  /** For tests: how often the generation of a running node increases. The default is one hour. */
  readonly generationIntervalMs?: number;
  /** For tests: the rows of a merged block. Data files depend on it, so all nodes need the same value. */
  readonly blockRows?: number | undefined;
  /** For tests: the memory of the marks of one replica. It always has room for one. */
  readonly marksBytes?: number | undefined;

  /** Runs a query fragment on a replica. The query package implements this function, and sets `bufferedBytes`. */
  readonly runFragment: (
    fragment: SentFragment,
    reader: EngineReader,
    signal: AbortSignal,
    progress: { bufferedBytes: () => number },
  ) => AsyncIterable<ReadMessage>;
  /** Compiles the condition of a `SeriesFilter`. The query package implements this function too. */
  readonly compileTagTest: (condition: string) => TagTest;
  /** Called repeatedly, and awaited, while the node waits for other seeds. */
  readonly onWait?: (wait: SeedWait) => Promise<void>;
  /** Called repeatedly, and awaited, while the node waits for the minimum cluster version. */
  readonly onVersionWait?: (reason: string) => Promise<void>;
  /** Returns the seed host names that do not resolve yet. A joining node waits for them until this function throws. */
  readonly unresolvedOf?: (seeds: readonly NodeAddresses[]) => Promise<readonly string[]>;
  /** Called when the node has been removed from the cluster. The process should shut down cleanly. */
  readonly onRemoved?: (error: Error) => void;
  /** Called when the node cannot continue, for example after a disk failure. The process must exit. */
  readonly onFatal: (error: Error) => void;
}

/** The options that can change while the node runs. */
export type ClusterLimits = Pick<
  ClusterOptions,
  "connectTimeoutMs" | "readTimeoutMs" | "writeTimeoutMs" | "maxSeries" | "heldVersion"
>;

/** The seeds that a node has heard from while it forms a cluster, and those it still waits for. */
export interface SeedWait {
  readonly heard: readonly NodeAddresses[];
  /** Empty when all seeds have answered: the first seed of the list is about to form the cluster. */
  readonly missing: readonly NodeAddresses[];
}
