import {
  type ClusterLimits,
  type ClusterOptions,
  type GroupBudgets,
  NEWEST_CLUSTER_VERSION,
  type NodeAddresses,
} from "@ringtide/cluster";
import type { Config } from "@ringtide/common";
import { agreementKeys, bindHostOf, foundingConfig, HELD_VERSIONS, memoryShares } from "@ringtide/common";
import { absolutePath } from "@ringtide/common/node";
import { compileTagTest, type FragmentMemory, runFragment } from "@ringtide/query";
import type { SessionServiceOptions } from "@ringtide/session";
import { NEWEST_ENCODER_VERSION } from "@ringtide/tsfile";
import type { NodeOptions } from "./node-options.ts";

/** Long enough to bridge the pauses of a backfill or of a script that deletes rows. */
const COMPACTION_QUIET_MS = 600_000;

/** Per internal port. It is far above what `PeerBudget` leaves to idle connections, so that they cannot fill a port. */
const MAX_PEER_CONNECTIONS = 10_000;

const DAY_MS = 86_400_000;
/** A series that has a device to itself takes about half of this. The rest of the heap is for writes and queries. */
const HEAP_BYTES_PER_SERIES = 1024;
const DEFAULT_HEAP_BYTES = 2 ** 31;

/** Builds the cluster options from the configuration. Relative paths are resolved against `home`. */
export function clusterOptions(
  {
    config,
    home,
    ports,
    onFatal,
    encoderVersion = NEWEST_ENCODER_VERSION,
    clusterVersion = NEWEST_CLUSTER_VERSION,
    ...others
  }: Omit<NodeOptions, "signal">,
  queryMemory: FragmentMemory,
): ClusterOptions {
  const host = { clock: ports.clock, memory: queryMemory, threads: others.scans, random: ports.random };
  return {
    ports,
    ...directoryOptions(config, home),
    clusterName: config.clusterName,
    addresses: addressesOf(config),
    location: config.location === "" ? undefined : config.location,
    weight: config.weight,
    bindHost: bindHostOf(config),
    ...formationOptions(foundingConfig(config), others),
    internalSecret: config.internalSecret,
    internalSecretFile: config.internalSecretFile === "" ? undefined : absolutePath(config.internalSecretFile, home),
    tls: config.tls,
    replicas: config.defaultReplicaNum,
    groupsPerHeader: config.multiRaftFactor,
    minGroupsPerNode: config.minGroupsPerNode,
    deadNodeAfterMs: config.deadNodeAfterMs,
    groupSplitBytes: config.groupSplitBytes,
    slotStrategy: { name: config.slotStrategy, slotCount: config.slotCount, salt: config.slotSalt },
    precision: config.timestampPrecision,
    autoCreateSchema: config.enableAutoCreateSchema,
    defaultTtlMs: config.defaultTtl > 0 ? config.defaultTtl : undefined,
    allowLateTimes: config.allowTimesAfter9999,
    tickMs: config.tickMs,
    heartbeatMs: config.heartbeatIntervalMs,
    electionMinMs: config.electionTimeoutMinMs,
    electionMaxMs: config.electionTimeoutMaxMs,
    diskStallLimitMs: config.diskStallLimitMs,
    loopStallLimitMs: config.loopStallLimitMs,
    ...clusterLimits(config, others.heapLimitBytes),
    commitDelayMs: config.commitDelayMs,
    diskLowWaterBytes: config.diskLowWaterBytes,
    maxConnections: MAX_PEER_CONNECTIONS,
    ...logOptions(config),
    ...groupBudgets(config),
    compactionFiles: config.compactionFiles,
    compactionMaxBytes: config.compactionMaxBytes,
    compactionQuietMs: Math.min(COMPACTION_QUIET_MS, config.expiryIntervalMs),
    indexCacheBytes: memoryShares(config).indexCacheBytes,
    numberedPathsBytes: memoryShares(config).nameCacheBytes,
    compactionBytesPerSecond: config.compactionBytesPerSecond,
    expiryIntervalMs: config.expiryIntervalMs,
    undoMs: config.undoHours * 3_600_000,
    scrubRoundMs: config.scrubDays * DAY_MS,
    catchUpTimeoutMs: config.catchUpTimeoutMs,
    snapshotBytesPerSecond: config.snapshotBytesPerSecond,
    quiesceAfterMs: config.quiesceAfterMs,
    leaseReads: config.leaseReads,
    encoderVersion,
    clusterVersion,
    blockRows: others.blockRows,
    shutdownGraceMs: config.shutdownGraceMs,
    compileTagTest: (condition) => compileTagTest(condition, host.clock),
    runFragment: (fragment, reader, signal, progress) => runFragment(fragment, reader, signal, host, progress),
    onFatal,
    ...membershipOptions(others),
  };
}

function logOptions(config: Config) {
  return {
    segmentBytes: config.maxRaftLogPersistDataSizePerFile,
    memoryEntriesMin: config.minNumOfLogsInMem,
    memoryEntriesMax: config.maxNumOfLogsInMem,
    logCloseBytes: config.logCloseBytes,
    logRetainBytes: config.maxNumberOfPersistRaftLogFiles * config.maxRaftLogPersistDataSizePerFile,
    logRetainEntries: config.maxPersistRaftLogNumberOnDisk,
  };
}

function formationOptions(
  config: Config,
  { join }: Pick<NodeOptions, "join">,
): Pick<ClusterOptions, "seeds" | "agreement" | "firstReplicas"> {
  const agreement = agreementKeys(config, join === undefined ? "form" : "join");
  return { seeds: config.seedNodes, agreement, firstReplicas: config.defaultReplicaNum };
}

function directoryOptions(
  { dataDirs, logDir }: Config,
  home: string,
): Pick<ClusterOptions, "dataDirectory" | "otherDataDirectories" | "logDirectory"> {
  const dataDirectory = absolutePath(dataDirs[0] ?? "data", home);
  return {
    dataDirectory,
    otherDataDirectories: dataDirs.slice(1).map((directory) => absolutePath(directory, home)),
    logDirectory: logDir === "" ? `${dataDirectory}/log` : absolutePath(logDir, home),
  };
}

/** The timeouts and limits that LOAD CONFIGURATION can change. */
export function clusterLimits(config: Config, heapLimitBytes = DEFAULT_HEAP_BYTES): ClusterLimits {
  return {
    maxSeries: config.maxSeries || Math.floor(heapLimitBytes / HEAP_BYTES_PER_SERIES / 1000) * 1000,
    heldVersion: HELD_VERSIONS[config.holdUpgradeAt],
    connectTimeoutMs: config.connectionTimeoutMs,
    writeTimeoutMs: config.writeOperationTimeoutMs,
    readTimeoutMs: config.readOperationTimeoutMs,
  };
}

/** The session limits and timeouts that LOAD CONFIGURATION can change. */
export function sessionLimits(
  config: Config,
): Pick<
  SessionServiceOptions,
  "queryTimeoutMs" | "slowQueryMs" | "maxQueryConcurrency" | "sessionTimeoutMs" | "perUser"
> {
  return {
    queryTimeoutMs: config.queryTimeoutMs,
    slowQueryMs: config.slowQueryMs,
    maxQueryConcurrency: config.maxQueryConcurrency,
    sessionTimeoutMs: config.sessionTimeoutMs,
    perUser: {
      sessions: config.maxSessionsPerUser,
      statements: config.maxStatementsPerUser,
      bytes: config.maxInsertBytesPerUser,
    },
  };
}

function addressesOf({ clusterRpcIp, internalMetaPort, internalDataPort, clusterRpcPort }: Config): NodeAddresses {
  return {
    host: clusterRpcIp,
    metaPort: internalMetaPort,
    dataPort: internalDataPort,
    clientPort: clusterRpcPort,
  };
}

function membershipOptions({
  join,
  onRemoved,
  generationIntervalMs,
}: Pick<NodeOptions, "join" | "onRemoved" | "generationIntervalMs">) {
  return {
    ...(join !== undefined && { join }),
    ...(onRemoved !== undefined && { onRemoved }),
    ...(generationIntervalMs !== undefined && { generationIntervalMs }),
  };
}

export function groupBudgets(config: Config): GroupBudgets {
  const { memtableBytes, logCacheBytes } = memoryShares(config);
  return {
    maxEntryBytes: config.raftLogBufferSize,
    memtableCloseBytes: config.memtableCloseBytes,
    memtableBudgetBytes: memtableBytes,
    logCacheBytes,
    diskReserveBytes: config.diskReserveBytes,
  };
}
