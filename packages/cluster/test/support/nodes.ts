import { type ClusterNode, type ClusterOptions, NEWEST_CLUSTER_VERSION, type NodeAddresses } from "@ringtide/cluster";
import type { GroupNumber, RequestId } from "@ringtide/common";
import { type Command, encodeCommand } from "@ringtide/engine";

/** The data group whose preferred leader is node 1 in a new cluster. */
export const GROUP = 16;

export const SECRET = "the-secret-of-the-nodes-in-a-test";

export const FAST_ELECTIONS: Partial<ClusterOptions> = { electionMinMs: 500, electionMaxMs: 1000 };

/** Options of a node in this process. */
export function nodeOptions(
  ports: ClusterOptions["ports"],
  dataDirectory: string,
  addresses: NodeAddresses,
  seeds: readonly NodeAddresses[],
): ClusterOptions {
  return {
    ports,
    dataDirectory,
    logDirectory: `${dataDirectory}/log`,
    clusterName: "test",
    addresses,
    bindHost: addresses.host,
    seeds,
    agreement: { default_replica_num: "3" },
    internalSecret: SECRET,
    replicas: Math.min(3, seeds.length),
    groupsPerHeader: 1,
    minGroupsPerNode: 4,
    deadNodeAfterMs: 600_000,
    groupSplitBytes: 64 * 1024 ** 3,
    slotStrategy: { name: "device-hash", slotCount: 10_000, salt: 2333 },
    precision: "ms",
    autoCreateSchema: true,
    allowLateTimes: false,
    // The defaults. Idle ticks are most of what a simulated test costs.
    tickMs: 50,
    heartbeatMs: 150,
    electionMinMs: 1000,
    electionMaxMs: 2000,
    diskStallLimitMs: 10_000,
    loopStallLimitMs: 10_000,
    connectTimeoutMs: 2000,
    writeTimeoutMs: 10_000,
    readTimeoutMs: 10_000,
    diskLowWaterBytes: 0,
    diskReserveBytes: 0,
    maxConnections: 1000,
    maxEntryBytes: 16 * 1024 * 1024,
    segmentBytes: 64 * 1024 * 1024,
    memoryEntriesMin: 1000,
    memoryEntriesMax: 2000,
    memtableCloseBytes: 16 * 1024 * 1024,
    memtableBudgetBytes: 768 * 1024 * 1024,
    logCacheBytes: 64 * 1024 * 1024,
    maxSeries: 1_000_000,
    logCloseBytes: 64 * 1024 * 1024,
    compactionFiles: 8,
    compactionQuietMs: 600_000,
    compactionMaxBytes: 1024 * 1024 * 1024,
    indexCacheBytes: 1024 * 1024,
    // A few dozen paths for each of two peers, so that tests also fill the numbers up.
    numberedPathsBytes: 8192,
    compactionBytesPerSecond: 64 * 1024 * 1024,
    undoMs: 24 * 3_600_000,
    expiryIntervalMs: 1000,
    scrubRoundMs: 0,
    logRetainBytes: 320 * 1024 * 1024,
    logRetainEntries: 1_000_000,
    catchUpTimeoutMs: 60_000,
    snapshotBytesPerSecond: 64 * 1024 * 1024,
    quiesceAfterMs: 1000,
    leaseReads: false,
    commitDelayMs: 0,
    encoderVersion: 2,
    clusterVersion: NEWEST_CLUSTER_VERSION,
    shutdownGraceMs: 200,
    compileTagTest: () => {
      throw new Error("these nodes have no query package");
    },
    runFragment: async function* () {
      yield new Uint8Array(0);
    },
    onFatal: (error) => {
      throw error;
    },
  };
}

/** All sessions have numbers of the same length, so that a simulated run does not depend on the tests before it. */
let lastSession = 2 ** 46;

/**
 * Returns a request id like a client's. It lets a write be retried after a leader change, which is likely soon after a
 * start.
 */
export function newRequest(): RequestId {
  return { session: ++lastSession, sequence: 1, acknowledged: 0, retry: false };
}

/** Writes as a client does, and retries after a leader change. */
export function writeCommand({ cluster }: ClusterNode, group: GroupNumber, command: Command): Promise<unknown> {
  const request = newRequest();
  const epoch = cluster.metaState.epochOf(group);
  return cluster.coordinator.write(group, request, (retry) => encodeCommand({ ...request, retry }, command, epoch));
}

/** The node's replica of a data group. */
export function replicaOf({ cluster }: ClusterNode, group: GroupNumber) {
  const { raft, storage } = cluster.replica(group) ?? {};
  if (raft === undefined || storage === undefined) throw new Error(`node ${cluster.self} has no replica of ${group}`);
  return { raft, storage };
}
