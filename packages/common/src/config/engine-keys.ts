import { FOREVER_MS, parseTtl } from "../ttls.ts";
import { isHost } from "./addresses.ts";
import { ADVERTISED, ALLOW_KEYS, ENDPOINTS, PORT_KEYS, parseAdvertised } from "./endpoints.ts";
import { ANY_DELAY, ANY_SIZE, boolean, choice, derivedSize, integer, list, special, text } from "./key.ts";
import { parseOrigins } from "./origins.ts";

const MIB = 1_048_576;
const GIB = 1024 * MIB;
const PERCENT = { min: 1, max: 98 } as const;
const THREADS = { min: 0, max: 256 } as const;
const ANY_DELAY_OR_NEVER = { min: 0, max: ANY_DELAY.max } as const;
const SIZE_FROM_1_MIB = { min: MIB, max: Number.MAX_SAFE_INTEGER } as const;

const optionalHost = (given: string): boolean => given === "" || isHost(given);

function defaultTtlMs(given: string): number | undefined {
  if (given === "-1" || /^-?0+$/.test(given)) return -1;
  const ttlMs = parseTtl(given);
  return ttlMs === FOREVER_MS ? -1 : ttlMs;
}

function isTimeZone(given: string): boolean {
  try {
    new Intl.DateTimeFormat("en", { timeZone: given });
    return true;
  } catch {
    return false;
  }
}

/** The client port is in the cluster file, because nodes need to know each other's client ports. */
const { cluster_rpc_port: _, sync_server_port, ...OPTIONAL_PORT_KEYS } = PORT_KEYS;

const FILES = {
  data_dirs: list("data", "a comma-separated list of directories", (item) => (item === "" ? undefined : item), {
    help: "Data directories, one per disk, relative to --home. The first must stay first, and a new one must be empty (docs/disks.md).",
  }),
  log_dir: text("", "a directory, or empty", () => true, {
    help: "Directory of the node's Raft log. A dedicated disk makes write latency steadier. Empty: `log` in the data directory.",
  }),
  schema_export_dir: text("", "a directory, or empty", () => true, {
    help: "`EXPORT SCHEMA` writes only in or below this directory. Empty: `schema-exports` in the data directory.",
  }),
  alert_receivers_file: text("alert-receivers.json", "a file", (path) => path !== "", {
    help: "JSON file with the receivers of alerts (docs/alert-receivers.md). It may be missing. The node rereads it when it changes.",
  }),
  commit_delay_ms: integer(
    0,
    { min: 0, max: 2000 },
    {
      unit: "ms",
      help: "Minimum interval between the commits of small inserts, so that they share one write to disk. Inserts are still acknowledged only after that write, so a sender that waits for each response gets one write per interval. 1000 is recommended for flash cards, which wear with every commit. 0: no delay.",
    },
  ),
  timestamp_precision: choice("ms", ["ms", "us", "ns"], {
    agree: "always",
    help: "Unit of all timestamps. Cannot be changed after the cluster forms.",
  }),
  allow_times_after_9999: boolean(false, {
    help: "Accepts timestamps after the year 9999. They are rejected by default, because they usually indicate a finer unit than the cluster's. Use the same value on all nodes.",
  }),
  partition_interval: integer(
    604800,
    { min: 1, max: 3_155_760_000 },
    {
      unit: "s",
      agree: "always",
      help: "Length of the partitions that `nodetool partition` lists, in seconds. It does not affect storage.",
    },
  ),
  default_ttl: special(
    "-1",
    "duration",
    "a duration such as 7d or 1h30m, a number of milliseconds, or -1",
    defaultTtlMs,
    {
      help: "TTL of new databases, such as 7d, 1h30m or a number of milliseconds. -1, 0 or INF: no TTL.",
    },
  ),
  expiry_interval_ms: integer(3_600_000, ANY_DELAY, {
    unit: "ms",
    help: "Interval at which points that expired at least this long ago are deleted from disk. Reads ignore expired points immediately. With EXPIRE_SERIES, devices without points are removed at the same interval.",
  }),
  undo_hours: integer(
    24,
    { min: 0, max: 8760 },
    {
      unit: "hours",
      help: "How long a deletion or a shortened TTL can be undone. Deleted data stays on disk for this long, unless space is low. The node that receives the statement decides. 0: no undo.",
    },
  ),
  scrub_days: integer(
    14,
    { min: 0, max: 3650 },
    {
      unit: "days",
      help: "A node reads each data file once per this period and repairs damaged ones. The scrub pauses while the node is busy. 0: never.",
    },
  ),
  backup_max_age_hours: integer(
    48,
    { min: 0, max: 87_600 },
    {
      unit: "hours",
      help: "`nodetool doctor` and an alert warn if the last successful backup is older than this, but not before the first backup. 0: never.",
    },
  ),
  disk_low_water_bytes: integer(GIB, ANY_SIZE, {
    unit: "bytes",
    help: "Below this much free space for data or log, a node rejects inserts and transfers leadership to nodes with more space. Reads, deletes and flushes still work.",
  }),
  disk_reserve_bytes: integer(256 * MIB, ANY_SIZE, {
    unit: "bytes",
    help: "Below this much free space for data or log, a node also rejects schema changes. The reserve is for deletions, flushes, elections and membership changes.",
  }),
} as const;

const MEMORY = {
  memory_budget_bytes: derivedSize(
    64 * MIB,
    "Memory for series, memtables, writes in flight, caches and queries. The runtime and worker threads need additional memory (docs/operations.md). 0: half of the machine's or container's memory beyond 256 MiB, but at most 1 GiB and the Node.js heap limit.",
  ),
  memtable_memory_percent: integer(50, PERCENT, {
    unit: "%",
    help: "Share of the budget for memtables, series and writes in flight.",
  }),
  cache_memory_percent: integer(20, PERCENT, {
    unit: "%",
    help: "Share of the budget for the caches of data files and line protocol.",
  }),
  query_memory_percent: integer(30, PERCENT, {
    unit: "%",
    help: "Share of the budget for all queries. Divided by query_memory_bytes, it limits query concurrency. Queries waiting for their clients use part of it.",
  }),
  max_series: integer(0, ANY_SIZE, {
    unit: "series",
    help: "Number of series on a node at which its groups reject new ones of the largest tenants. Smaller tenants share another 10%. 0: derived from the heap limit (docs/series-limit.md).",
  }),
  memtable_close_bytes: integer(64 * MIB, SIZE_FROM_1_MIB, {
    unit: "bytes",
    help: "Size at which a memtable is flushed to a data file. It is flushed earlier if it reaches half of its group's share of the budget.",
  }),
  log_close_bytes: integer(512 * MIB, SIZE_FROM_1_MIB, {
    unit: "bytes",
    help: "A memtable is also flushed when the log has grown by this much since the last flush. This lets the log be truncated and keeps restarts short.",
  }),
  compaction_files: integer(
    8,
    { min: 2, max: 1000 },
    {
      help: "Number of similarly sized data files that are compacted into one. Lower values speed up reads but increase background writes.",
    },
  ),
  compaction_max_bytes: integer(GIB, SIZE_FROM_1_MIB, {
    unit: "bytes",
    help: "Maximum size of a file that compaction produces.",
  }),
  compaction_bytes_per_second: integer(32 * MIB, SIZE_FROM_1_MIB, {
    unit: "bytes/s",
    help: "Rate limit for compaction writes, per node.",
  }),
  compaction_threads: integer(0, THREADS, {
    unit: "threads",
    help: "Threads that compact data files. 0: automatic.",
  }),
  query_threads: integer(0, THREADS, {
    unit: "threads",
    help: "Threads that compute large aggregates. 0: automatic.",
  }),
  write_threads: integer(
    0,
    { ...THREADS, min: -1 },
    { unit: "threads", help: "Threads that parse large bodies of line protocol. 0: automatic. -1: none." },
  ),
  query_memory_bytes: derivedSize(
    MIB,
    "Memory limit per query. A query that exceeds it fails with QUERY_TOO_LARGE. 0: 64 MiB, or half of the share for all queries if memory_budget_bytes is set and that share is less than 64 MiB.",
  ),
} as const;

const SERVING = {
  bind_address: text("", "a host name or IP address, or empty", optionalHost, {
    help: "Address on which the node listens. Empty: cluster_rpc_ip. 0.0.0.0: all interfaces.",
  }),
  advertised_addresses: special(
    "",
    "addresses",
    `comma-separated NAME=host:port (NAME: ${ADVERTISED.join(", ")}), or empty`,
    parseAdvertised,
    {
      later: "nodes advertise their listen addresses",
      help: "Addresses at which others reach this node, if they differ from those that it listens on (NAT).",
    },
  ),
  rpc_address: text("", "a host name or IP address, or empty", optionalHost, {
    help: `Listen address for ${ENDPOINTS.iotdb.port}. Empty: bind_address.`,
  }),
  rpc_redirect_enable: boolean(true, {
    help: "Tell IoTDB clients which node leads a device, so that they write there directly. false: clients stay at the node that they connected to, and so never wait for another machine that has gone silent.",
  }),
  ...OPTIONAL_PORT_KEYS,
  needs_password: boolean(true, {
    help: "While root has no password, all client ports refuse root on other machines. false: they have full access. Also called http_needs_password.",
  }),
  http_origins: special(
    "",
    "origins",
    "comma-separated origins without a path, such as https://app.example.com or http://localhost:3000, or empty",
    parseOrigins,
    {
      help: "Origins, such as https://app.example.com, whose web pages may read and write over HTTP (docs/security.md).",
    },
  ),
  is_sync_enable: boolean(false, {
    help: "Accepts rows from other clusters on sync_server_port.",
  }),
  sync_server_port,
  ip_white_list: ALLOW_KEYS.ip_white_list,
  insert_window_requests: integer(
    1024,
    { min: 1, max: 65_536 },
    {
      unit: "requests",
      help: "Maximum in-flight inserts per session. Above 1024, single-row inserts are slower.",
    },
  ),
  insert_window_bytes: derivedSize(
    MIB,
    "Maximum size of in-flight inserts per session. 0: a sixteenth of memory_budget_bytes, but at most 32 MiB.",
  ),
  session_timeout_ms: integer(600000, ANY_DELAY, {
    unit: "ms",
    help: "Sessions that are idle for this long are closed, and results that go unread for this long are dropped.",
  }),
  query_timeout_ms: integer(60000, ANY_DELAY, {
    unit: "ms",
    help: "Queries that run longer are canceled. Time spent queued or waiting for the client does not count. If a statement sets its own timeout, time spent queued does count.",
  }),
  slow_query_ms: integer(10000, ANY_DELAY, {
    unit: "ms",
    help: "Queries that run this long are logged with their read statistics. Time spent queued or waiting for the client does not count.",
  }),
  max_query_concurrency: integer(
    16,
    { min: 1, max: 10_000 },
    {
      help: "Maximum concurrent queries; query_memory_percent may allow fewer. Others queue, and users take turns. One more may run for a user who has none. Queries waiting for their clients do not count.",
    },
  ),
  time_zone: text("UTC", "an IANA time zone name, or an offset such as +08:00", isTimeZone, {
    help: "Time zone for date literals, unless the session sets its own: an IANA name, or an offset such as +08:00.",
  }),
  internal_secret: text("", "ASCII letters, digits and punctuation, or empty", (secret) => /^[!-~]*$/.test(secret), {
    help: "The cluster secret, which authenticates and encrypts calls between nodes. Required for the first start of several machines. `ringtide secret` prints it.",
  }),
  internal_secret_file: text("", "a file, or empty", () => true, {
    help: "File with the cluster secret, instead of internal_secret.",
  }),
} as const;

const TIMING = {
  tick_ms: integer(
    50,
    { min: 1, max: 10_000 },
    { unit: "ms", help: "Period of the timer that drives Raft elections and heartbeats." },
  ),
  heartbeat_interval_ms: integer(
    150,
    { min: 1, max: 60_000 },
    { unit: "ms", help: "Interval between a leader's heartbeats." },
  ),
  election_timeout_min_ms: integer(1000, ANY_DELAY, {
    unit: "ms",
    help: "Minimum time that a follower waits for a silent leader before it starts an election.",
  }),
  election_timeout_max_ms: integer(2000, ANY_DELAY, {
    unit: "ms",
    help: "Maximum of that time. Each follower picks a random timeout between the two.",
  }),
  disk_stall_limit_ms: integer(3000, ANY_DELAY, {
    unit: "ms",
    help: "A leader hands over if an fsync is pending for longer than this, provided that the other voters can elect a leader. If the other nodes' disks are slow too, it must also take 3x as long as on the fastest of them. Set it well above the fsync latency of a busy disk.",
  }),
  loop_stall_limit_ms: integer(4000, ANY_DELAY, {
    unit: "ms",
    help: "A leader steps down if its event loop was blocked for longer than this.",
  }),
  quiesce_after_ms: integer(5000, ANY_DELAY_OR_NEVER, {
    unit: "ms",
    help: "A group that is idle for this long stops its timer and heartbeats until it is used again. 0: never.",
  }),
  lease_reads: boolean(false, {
    agree: "always",
    help: "A leader that holds a lease serves strong reads without contacting followers. Reads may be stale if a clock runs more than 10% fast or slow, or stops while its machine is suspended.",
  }),
  snapshot_bytes_per_second: integer(64 * MIB, SIZE_FROM_1_MIB, {
    unit: "bytes/s",
    help: "Per-node rate limit for sending snapshots, and separately for backups.",
  }),
  formation_timeout_ms: integer(
    0,
    { min: 0, max: ANY_DELAY.max },
    {
      unit: "ms",
      help: "How long a starting node waits for the other seeds, or for a host name to resolve. 0: no limit.",
    },
  ),
  shutdown_grace_ms: integer(10000, ANY_DELAY, {
    unit: "ms",
    help: "Time for running calls to finish when the node stops.",
  }),
  log_level: choice("info", ["debug", "info", "warn", "error"], {
    help: "Minimum level of log messages.",
  }),
} as const;

const SLOTS = {
  slot_count: integer(
    10000,
    { min: 1, max: 65_536 },
    { agree: "always", help: "Number of slots across which devices are distributed." },
  ),
  slot_salt: integer(2333, { min: 0, max: 4_294_967_295 }, { agree: "always", help: "Seed of the slot hash." }),
  slot_strategy: choice("device-hash", ["device-hash"], {
    agree: "always",
    help: "How rows are assigned to slots: by a hash of the device path.",
  }),
} as const;

/** The keys of conf/ringtide-engine.properties. */
export const ENGINE_KEYS = { ...FILES, ...MEMORY, ...SERVING, ...TIMING, ...SLOTS } as const;
