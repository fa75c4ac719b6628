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
  SlotStrategy,
} from "@ringtide/common";
import type { EngineReader } from "@ringtide/engine";
import type { EncoderVersion } from "@ringtide/tsfile";
import type { NodeAddresses } from "./members.ts";
import type { DoorAddresses, NodeSettings } from "./status.ts";
import type { ClusterVersion } from "./version.ts";

/** The interfaces through which a node uses its machine. */
export interface Ports {
  readonly clock: Clock;
  readonly random: Random;
  readonly disk: Disk;
  readonly openKv: OpenKv;
  readonly net: Net;
  readonly compute: Compute;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

export interface ClusterOptions {
  readonly ports: Ports;
  readonly dataDirectory: string;
  readonly logDirectory: string;
  readonly clusterName: string;
  readonly addresses: NodeAddresses;
  /** Where the node stands; see NodeRecord. */
  readonly location?: string | undefined;
  readonly bindHost: string;
  /** Where callers reach the doors that this node has now. */
  readonly doorAddresses?: () => DoorAddresses;
  readonly seeds: readonly NodeAddresses[];
  /**
   * The node joins a running cluster, of which `seeds` are members. `replace`: it takes the place of the member with the
   * same addresses. Undefined: it forms a cluster with the seeds. Matters only while the data directory is empty.
   */
  readonly join?: { readonly replace: boolean } | undefined;
  /** Configuration keys that must have the same value on every node, as text. */
  readonly agreement: Readonly<Record<string, string>>;
  readonly internalSecret: string;
  /** Only reported: the network port does TLS. */
  readonly tls?: NodeSettings["tls"];
  readonly replicas: number;
  readonly groupsPerHeader: number;
  /** When nodes join, groups split until there are so many for each node. 0: never. */
  readonly minGroupsPerNode: number;
  readonly slotStrategy: SlotStrategy;
  readonly precision: Precision;
  readonly autoCreateSchema: boolean;
  /** Time to live of new storage groups. Left out: their points do not expire. */
  readonly defaultTtlMs?: number | undefined;
  /** Accept rows with times after the year 9999. */
  readonly allowLateTimes: boolean;

  readonly tickMs: number;
  readonly heartbeatMs: number;
  readonly electionMinMs: number;
  readonly electionMaxMs: number;
  /** A leader steps down when a disk has not answered for longer than this. */
  readonly diskStallLimitMs: number;
  /** A leader steps down when its main loop was blocked for longer than this. */
  readonly loopStallLimitMs: number;

  readonly connectTimeoutMs: number;
  readonly writeTimeoutMs: number;
  /** Longest wait for the next part of a read's answer. */
  readonly readTimeoutMs: number;
  /** Inserts are refused when data or log have less free space than this. */
  readonly diskLowWaterBytes: number;
  /** All commands are refused when data or log have less free space than this. */
  readonly diskReserveBytes: number;
  readonly maxConnections: number;
  readonly maxEntryBytes: number;
  readonly segmentBytes: number;
  readonly memoryEntriesMin: number;
  readonly memoryEntriesMax: number;
  readonly memtableCloseBytes: number;
  /** Memory for all memtables of the node together. */
  readonly memtableBudgetBytes: number;
  readonly logCloseBytes: number;
  /** Memory for the indexes of data files. */
  readonly indexCacheBytes: number;
  /** How many files of about one size are compacted into one. */
  readonly compactionFiles: number;
  readonly compactionMaxBytes: number;
  readonly compactionBytesPerSecond: number;
  /** How often expired points are deleted from the disk. */
  readonly expiryIntervalMs: number;
  /** Each data file is read once in this time, to see whether it is still good. 0: never. */
  readonly scrubRoundMs: number;
  readonly logRetainBytes: number;
  readonly logRetainEntries: number;
  /** A catch-up by snapshot is given up when it makes no progress for this long. */
  readonly catchUpTimeoutMs: number;
  /** Limit for all snapshot files that the node sends, together. */
  readonly snapshotBytesPerSecond: number;
  /** A group with nothing to do for this long becomes quiet: it sends no heartbeats of its own. 0: never. */
  readonly quiesceAfterMs: number;
  /** Leaders answer strong reads under a lease. This needs clocks that run at most 10 % too fast or too slow. */
  readonly leaseReads: boolean;
  /** The newest block encoder that this node knows. The cluster uses it once all members know it. */
  readonly encoderVersion: EncoderVersion;
  /** The newest cluster version that this node knows. The cluster uses it once all members know it. */
  readonly clusterVersion: ClusterVersion;
  readonly shutdownGraceMs: number;
  /** How often the age of the running node rises, for tests. Default: every hour. */
  readonly ageIntervalMs?: number;

  /** Runs a query fragment on a replica. The query package implements this function. */
  readonly runFragment: (fragment: Uint8Array, reader: EngineReader, signal: AbortSignal) => AsyncIterable<Uint8Array>;
  /** Called repeatedly while the node waits for other seeds. The node awaits the promise before it goes on. */
  readonly onWait?: (wait: SeedWait) => Promise<void>;
  /** The host names of these seeds that do not resolve yet. A node that joins waits for them, until this throws. */
  readonly unresolvedOf?: (seeds: readonly NodeAddresses[]) => Promise<readonly string[]>;
  /** The node was removed from the cluster: the process should stop cleanly. */
  readonly onRemoved?: (error: Error) => void;
  /** The node cannot go on, for example because a disk failed: the process has to end. */
  readonly onFatal: (error: Error) => void;
}

/** The seeds that a node has heard from while it forms a cluster, and those it still waits for. */
export interface SeedWait {
  readonly heard: readonly NodeAddresses[];
  /** Empty when all seeds have answered: the first seed of the list is about to form the cluster. */
  readonly missing: readonly NodeAddresses[];
}
