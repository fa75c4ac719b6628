import type { Config } from "./schema.ts";

const MIB = 1_048_576;
const MIN_BUDGET_BYTES = 64 * MIB;
const MAX_DEFAULT_BUDGET_BYTES = 1024 * MIB;
/** The memory of the process apart from the budget: Node.js, compiled code, threads and garbage. */
const PROCESS_BYTES = 256 * MIB;
const DEFAULT_QUERY_BYTES = 64 * MIB;
const MAX_DEFAULT_WINDOW_BYTES = 32 * MIB;

/** The memory that a process may use. */
export interface MachineMemory {
  /** The physical memory, or the limit of the cgroup if that is lower. */
  readonly totalBytes: number;
  readonly heapLimitBytes: number;
}

/** Replaces the memory settings that are 0 with their defaults. Without `machine`, memory is assumed to be plentiful. */
export function withMemoryDefaults(given: Config, machine: MachineMemory | undefined): Config {
  const memoryBudgetBytes = given.memoryBudgetBytes || defaultBudgetBytes(given, machine);
  const { queryBytes } = memoryShares({ ...given, memoryBudgetBytes });
  // Only an explicit budget lowers the limit, so that queries which 0.4.0 ran with its defaults still run. Half of the
  // share is then left, so that one slow query does not block all others.
  const isLowered = given.memoryBudgetBytes > 0 && queryBytes < DEFAULT_QUERY_BYTES;
  const defaultQueryBytes = isLowered ? Math.floor(queryBytes / 2) : DEFAULT_QUERY_BYTES;
  const defaultWindowBytes = Math.min(MAX_DEFAULT_WINDOW_BYTES, Math.floor(memoryBudgetBytes / 16));
  return {
    ...given,
    memoryBudgetBytes,
    queryMemoryBytes: given.queryMemoryBytes || defaultQueryBytes,
    insertWindowBytes: given.insertWindowBytes || defaultWindowBytes,
  };
}

/** Takes only half of the available memory. The rest is for the page cache, query threads and other programs. */
function defaultBudgetBytes(given: Config, machine: MachineMemory | undefined): number {
  if (machine === undefined) return MAX_DEFAULT_BUDGET_BYTES;
  const availableBytes = Math.floor((machine.totalBytes - PROCESS_BYTES) / 2);
  // An explicit query limit must not keep a node from starting on a small machine.
  const neededBytes = Math.ceil((given.queryMemoryBytes * 100) / given.queryMemoryPercent);
  const budgetBytes = Math.max(MIN_BUDGET_BYTES, neededBytes, Math.min(availableBytes, machine.heapLimitBytes));
  return Math.min(budgetBytes, MAX_DEFAULT_BUDGET_BYTES);
}

/** The parts of `memory_budget_bytes`, in bytes. They add up to at most the budget, except as noted. */
export interface MemoryShares {
  /** The memtables and series of all replicas. */
  readonly memtableBytes: number;
  /** Applied log entries that a follower has not received yet. */
  readonly logCacheBytes: number;
  /** Writes from HTTP and MQTT that the node has accepted and that are not committed yet. */
  readonly writesInFlightBytes: number;
  /** MQTT messages that wait for their write. */
  readonly mqttQueueBytes: number;
  /** The series keys and field keys of line protocol. Each port that receives it has a cache of this size, as do Sparkplug births. */
  readonly nameCacheBytes: number;
  /** The indexes and columns of data files. */
  readonly indexCacheBytes: number;
  /** All queries together. It holds at least one query, and so exceeds its percentage of a small default budget. */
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
    queryBytes: Math.max(percentOfBudget(config.queryMemoryPercent), config.queryMemoryBytes),
  };
}
