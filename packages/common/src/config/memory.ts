import type { Config } from "./schema.ts";

/** The parts of `memory_budget_bytes`, in bytes. They add up to at most the budget. */
export interface MemoryShares {
  /** The memtables and series of all replicas. */
  readonly memtableBytes: number;
  /** Applied log entries that a follower has not received yet. */
  readonly logCacheBytes: number;
  /** Writes that the node has accepted and that are not committed yet. */
  readonly writesInFlightBytes: number;
  /** MQTT messages that wait for their write. */
  readonly mqttQueueBytes: number;
  /** The series keys and field keys of line protocol. */
  readonly nameCacheBytes: number;
  /** The indexes and columns of data files. */
  readonly indexCacheBytes: number;
  /** All queries together. */
  readonly queryBytes: number;
}

/** Divides the memory budget. */
export function memoryShares(config: Config): MemoryShares {
  const percentOfBudget = (percent: number) => Math.floor((config.memoryBudgetBytes * percent) / 100);
  const writeBytes = percentOfBudget(config.memtableMemoryPercent);
  const logCacheBytes = Math.floor(writeBytes / 16);
  const writesInFlightBytes = Math.floor(writeBytes / 8);
  const mqttQueueBytes = Math.floor(writeBytes / 16);
  const cacheBytes = percentOfBudget(config.cacheMemoryPercent);
  const nameCacheBytes = Math.floor(cacheBytes / 3);
  return {
    memtableBytes: writeBytes - logCacheBytes - writesInFlightBytes - mqttQueueBytes,
    logCacheBytes,
    writesInFlightBytes,
    mqttQueueBytes,
    nameCacheBytes,
    indexCacheBytes: cacheBytes - nameCacheBytes,
    queryBytes: percentOfBudget(config.queryMemoryPercent),
  };
}
