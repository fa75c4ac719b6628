import type { MemberRecord } from "@ringtide/cluster";
import { loadConfig } from "@ringtide/common";

/** Settings of a process. All members run on this machine. */
export interface NodeStart {
  readonly self: number;
  readonly members: readonly MemberRecord[];
  readonly directory: string;
  readonly groups: number;
  /** Configuration keys that differ from the defaults. */
  readonly flags: Readonly<Record<string, string>>;
}

/** A host's statistics, summed over its groups. */
export interface NodeReport {
  /** Number of groups that this node leads and that are ready for proposals. */
  readonly leads: number;
  readonly quiet: number;
  /** Raft messages sent, and the batches that carried them (`packets`), which include node-level heartbeats. */
  readonly messages: number;
  readonly packets: number;
  /** Values applied in all groups, and an order-dependent digest of them. */
  readonly applied: number;
  readonly digest: number;
  /** Sum of the terms of all groups. It grows with each election. */
  readonly terms: number;
}

/** A real cluster uses smaller numbers for the meta group and the data groups. */
const FIRST_GROUP = 16;

export function groupNumbers(groups: number): number[] {
  return Array.from({ length: groups }, (_, i) => FIRST_GROUP + i);
}

/** Derives the host's options from the same configuration that a real node uses. */
export function raftOptions(flags: Readonly<Record<string, string>>) {
  const { config } = loadConfig({ clusterText: "", engineText: "", clusterFile: "", engineFile: "", flags });
  return {
    tickMs: config.tickMs,
    heartbeatMs: config.heartbeatIntervalMs,
    electionMinMs: config.electionTimeoutMinMs,
    electionMaxMs: config.electionTimeoutMaxMs,
    quiesceAfterMs: config.quiesceAfterMs,
    leaseReads: config.leaseReads,
    diskStallLimitMs: config.diskStallLimitMs,
    loopStallLimitMs: config.loopStallLimitMs,
    connectTimeoutMs: config.connectionTimeoutMs,
    writeTimeoutMs: config.writeOperationTimeoutMs,
    maxConnections: config.maxConcurrentClientNum,
    maxEntryBytes: config.raftLogBufferSize,
    lowWaterBytes: config.diskLowWaterBytes,
    reserveBytes: config.diskReserveBytes,
    segmentBytes: config.maxRaftLogPersistDataSizePerFile,
    memoryEntriesMin: config.minNumOfLogsInMem,
    memoryEntriesMax: config.maxNumOfLogsInMem,
  };
}
