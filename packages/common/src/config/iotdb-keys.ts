/** Maps configuration files written for the cluster of Apache IoTDB 0.11 to 0.13 to Ringtide's keys. */

/** A key that is accepted but ignored. */
export interface IdleKey {
  readonly defaultText: string;
  /** What Ringtide does instead. The warning includes this text. */
  readonly instead: string;
  /** A value that contradicts the node's fixed behavior and is rejected. If set, other values cause no warning. */
  readonly refused?: string;
}

const NO_POOL = "nodes use one connection per port";
const BY_BYTES = "the log in memory is bounded by min_num_of_logs_in_mem and max_num_of_logs_in_mem";
const RAFT_TIMING = "use heartbeat_interval_ms and election_timeout_min_ms in ringtide-engine.properties";
const SLOW_FOLLOWERS = "a slow follower receives the log at its own rate";

/** Keys of iotdb-cluster.properties that Ringtide ignores. */
export const IDLE_KEYS: Readonly<Record<string, IdleKey>> = {
  use_batch_in_catch_up: { defaultText: "true", instead: "catch-up always sends entries in batches" },
  is_use_async_applier: {
    defaultText: "true",
    instead: "each group applies its entries in log order, concurrently with replication",
  },
  is_use_async_server: { defaultText: "false", instead: "calls are always served concurrently" },
  is_enable_raft_log_persistence: {
    defaultText: "true",
    refused: "false",
    instead: "the log is always on disk: an acknowledged write survives a power failure",
  },
  flush_raft_log_threshold: {
    defaultText: "10000",
    instead: "writes are always synced before they are acknowledged; one sync covers all queued writes",
  },
  force_raft_log_period_in_ms: {
    defaultText: "10",
    instead: "writes are always synced before they are acknowledged; one sync covers all queued writes",
  },
  max_raft_log_index_size_in_memory: {
    defaultText: "10000",
    instead: "the log index is bounded by the retained segments",
  },
  max_unsnapshoted_log_size: { defaultText: "134217728", instead: "log_close_bytes controls log truncation" },
  max_memory_size_for_raft_log: { defaultText: "536870912", instead: BY_BYTES },
  raft_log_memory_proportion: { defaultText: "0.2", instead: BY_BYTES },
  rpc_thrift_compression_enable: {
    defaultText: "false",
    instead: "rpc_compression_enable compresses calls between nodes, and IoTDB clients may use either encoding",
  },
  cluster_info_public_port: { defaultText: "6567", instead: "nodetool uses cluster_rpc_port" },
  open_server_rpc_port: { defaultText: "false", instead: "rpc_port is open on every node" },
  heartbeat_interval_ms: { defaultText: "1000", instead: RAFT_TIMING },
  election_timeout_ms: { defaultText: "20000", instead: RAFT_TIMING },
  uncommitted_raft_log_num_for_reject_threshold: { defaultText: "500", instead: SLOW_FOLLOWERS },
  unapplied_raft_log_num_for_reject_threshold: { defaultText: "500", instead: SLOW_FOLLOWERS },
  max_read_log_lag: { defaultText: "1000", instead: "consistency_level controls how stale a read may be" },
  max_sync_log_lag: { defaultText: "100000", instead: "consistency_level controls how stale a read may be" },
  max_client_pernode_permember_number: { defaultText: "1000", instead: NO_POOL },
  max_idle_client_pernode_permember_number: { defaultText: "500", instead: NO_POOL },
  wait_client_timeout_ms: { defaultText: "5000", instead: NO_POOL },
};

/** Second names of keys: from iotdb-cluster.properties, or from an earlier release. */
export const OTHER_NAMES: Readonly<Record<string, string>> = {
  internal_ip: "cluster_rpc_ip",
  http_needs_password: "needs_password",
};

/** Keys of iotdb-engine.properties that have another name here. */
const ENGINE_NAMES: Readonly<Record<string, string>> = {
  wal_dir: "log_dir",
  query_timeout_threshold: "query_timeout_ms",
  slow_query_threshold: "slow_query_ms",
  concurrent_query_thread: "max_query_concurrency",
  memtable_size_threshold: "memtable_close_bytes",
};

/** Matches words that occur only in keys of iotdb-engine.properties. */
const ENGINE_WORDS = /(^|_)(thrift|wal|tsfile|mqtt|mtree|hdfs|merge|seq|unseq|proportion|metric|udf|watermark)(_|$)/;

/** True for keys that only iotdb-engine.properties has. */
export function isOfIotdbEngine(key: string): boolean {
  return Object.hasOwn(ENGINE_NAMES, key) || ENGINE_WORDS.test(key);
}

/** Returns Ringtide's name for a key of iotdb-engine.properties. */
export function ownNameOf(key: string): string {
  return Object.hasOwn(ENGINE_NAMES, key) ? (ENGINE_NAMES[key] as string) : key;
}

/** This node's ports, from which the ports missing in an IoTDB seed are derived. */
interface OwnPorts {
  readonly metaPort: number;
  readonly dataPort: number;
  readonly clientPort: number;
}

/** Matches `host:meta_port`, the seed format of IoTDB 0.12 and later. */
const WITH_META_PORT = /^(\[.+\]|[^:]+):(\d{1,5})$/;

/**
 * Adds the missing ports to seeds of the form `host:meta_port`, assuming that a seed's other ports differ from this
 * node's by the same offset as its meta port. Returns undefined if no port is missing.
 */
export function completeSeeds(text: string, { metaPort, dataPort, clientPort }: OwnPorts): string | undefined {
  const seeds = text.split(",").map((seed) => seed.trim());
  if (!seeds.some((seed) => WITH_META_PORT.test(seed))) return undefined;
  const complete = (_: string, host: string, port: string) => {
    const apart = Number(port) - metaPort;
    return `${host}:${port}:${dataPort + apart}:${clientPort + apart}`;
  };
  return seeds.map((seed) => seed.replace(WITH_META_PORT, complete)).join(",");
}
