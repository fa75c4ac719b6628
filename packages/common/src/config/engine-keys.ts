import { FOREVER_MS, parseTtl } from "../ttls.ts";
import { isHost } from "./addresses.ts";
import { ADVERTISED, ALLOW_KEYS, DOORS, PORT_KEYS, parseAdvertised } from "./doors.ts";
import { ANY_DELAY, ANY_SIZE, boolean, choice, integer, list, special, text } from "./key.ts";

const MIB = 1_048_576;
const GIB = 1024 * MIB;
const PERCENT = { min: 1, max: 98 } as const;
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

/** The port for clients is in the other file, because the nodes of a cluster know it of each other. */
const { cluster_rpc_port: _, sync_server_port, ...OPTIONAL_PORT_KEYS } = PORT_KEYS;

const FILES = {
  data_dirs: list("data", "a comma-separated list of directories", (item) => (item === "" ? undefined : item), {
    help: "Directories of the data files, relative to the start directory. The first one also has the node's identity, schema and manifest.",
  }),
  log_dir: text("", "a directory, or nothing", () => true, {
    help: "Directory of the node's Raft log. Empty: `log` in the first data directory. With a disk of its own, write times vary less.",
  }),
  schema_export_dir: text("", "a directory, or nothing", () => true, {
    help: "`EXPORT SCHEMA` writes only at or below this directory. Empty: `schema-exports` in the first data directory.",
  }),
  timestamp_precision: choice("ms", ["ms", "us", "ns"], {
    agree: "always",
    help: "Unit of all timestamps. It is fixed when the cluster forms.",
  }),
  allow_times_after_9999: boolean(false, {
    help: "Accepts rows with times after the year 9999. By default they are refused, because such times are usually in a finer unit than the cluster's. Use the same value on all nodes.",
  }),
  partition_interval: integer(
    604800,
    { min: 1, max: 3_155_760_000 },
    {
      unit: "s",
      agree: "always",
      help: "Length of a time partition. Nodes check that they agree on it. It has no other effect yet.",
    },
  ),
  default_ttl: special(
    "-1",
    "duration",
    "a duration such as 7d or 1h30m, a whole number of milliseconds, or -1",
    defaultTtlMs,
    {
      help: "Points of a new storage group expire at this age. -1, 0 or INF: the storage group gets no TTL. SET TTL changes it for a storage group.",
    },
  ),
  expiry_interval_ms: integer(3_600_000, ANY_DELAY, {
    unit: "ms",
    help: "How often expired points are deleted from the disk, if they expired at least this long ago. Reads ignore expired points at once.",
  }),
  scrub_days: integer(
    14,
    { min: 0, max: 3650 },
    {
      unit: "days",
      help: "A node reads each of its data files once in this time, and repairs those that its disk has damaged. It pauses while it has much other work. 0: never.",
    },
  ),
  backup_max_age_hours: integer(
    48,
    { min: 0, max: 87_600 },
    {
      unit: "hours",
      help: "nodetool doctor and an alert tell when the last good backup is older than this. Nothing is said before the first backup. 0: never.",
    },
  ),
  disk_low_water_bytes: integer(GIB, ANY_SIZE, {
    unit: "bytes",
    help: "With less free space than this for data or log, a node refuses inserts and hands leadership to nodes with more space. Reads, deletes and flushes still work.",
  }),
  disk_reserve_bytes: integer(256 * MIB, ANY_SIZE, {
    unit: "bytes",
    help: "With less free space than this for data or log, a node refuses all writes. The rest is for flushes, elections and changes of members. Reads still work.",
  }),
} as const;

const MEMORY = {
  memory_budget_bytes: integer(
    GIB,
    { min: 64 * MIB, max: Number.MAX_SAFE_INTEGER },
    {
      unit: "bytes",
      help: "Memory for data, which memtables, caches and queries share. The program itself needs about 200 MiB more.",
    },
  ),
  memtable_memory_percent: integer(50, PERCENT, {
    unit: "%",
    help: "Share of the budget for rows that are not in files yet.",
  }),
  cache_memory_percent: integer(20, PERCENT, {
    unit: "%",
    help: "Share of the budget for cached indexes and columns of data files, which reads then need not load from the disk.",
  }),
  query_memory_percent: integer(30, PERCENT, {
    unit: "%",
    help: "Share of the budget for all queries. As many run at once as fit into it at query_memory_bytes each. Queries that wait for their clients use a part of it.",
  }),
  memtable_close_bytes: integer(64 * MIB, SIZE_FROM_1_MIB, {
    unit: "bytes",
    help: "A memtable of this size is closed: it becomes a file.",
  }),
  log_close_bytes: integer(512 * MIB, SIZE_FROM_1_MIB, {
    unit: "bytes",
    help: "Memtables are also closed when the log has grown by this much after the last close. Then the log can be cut, and a restart stays short.",
  }),
  compaction_files: integer(
    8,
    { min: 2, max: 1000 },
    {
      help: "This many data files of similar size are merged into one. A lower number makes reads faster, and causes more writing in the background.",
    },
  ),
  compaction_max_bytes: integer(GIB, SIZE_FROM_1_MIB, {
    unit: "bytes",
    help: "The largest file that merging may produce.",
  }),
  compaction_bytes_per_second: integer(32 * MIB, SIZE_FROM_1_MIB, {
    unit: "bytes/s",
    help: "The most that a node writes while it merges data files.",
  }),
  query_memory_bytes: integer(64 * MIB, SIZE_FROM_1_MIB, {
    unit: "bytes",
    help: "The most memory of one query. A query that needs more fails with QUERY_TOO_LARGE.",
  }),
} as const;

const SERVING = {
  bind_address: text("", "a host name or IP address, or nothing", optionalHost, {
    help: "Address on which the ports are opened. Empty: cluster_rpc_ip. 0.0.0.0: every interface.",
  }),
  advertised_addresses: special(
    "",
    "addresses",
    `door=host:port, comma-separated, of the doors ${ADVERTISED.join(", ")}, or nothing`,
    parseAdvertised,
    {
      later: "nodes advertise what they bind",
      help: "Addresses by which others reach this node, if they differ from those that it binds (address translation).",
    },
  ),
  rpc_address: text("", "a host name or IP address, or nothing", optionalHost, {
    help: `Address on which ${DOORS.iotdb.port} is opened. Empty: bind_address.`,
  }),
  ...OPTIONAL_PORT_KEYS,
  is_sync_enable: boolean(false, {
    help: "Takes rows that other clusters send to sync_server_port.",
  }),
  sync_server_port,
  ip_white_list: ALLOW_KEYS.ip_white_list,
  insert_window_requests: integer(
    1024,
    { min: 1, max: 65_536 },
    {
      unit: "requests",
      help: "The most inserts that a session may have under way. Above 1024, single rows cost more.",
    },
  ),
  insert_window_bytes: integer(32 * MIB, SIZE_FROM_1_MIB, {
    unit: "bytes",
    help: "The most bytes of inserts that a session may have under way.",
  }),
  session_timeout_ms: integer(600000, ANY_DELAY, {
    unit: "ms",
    help: "A session without a call for this long is closed. A result that its client does not read for this long is dropped.",
  }),
  query_timeout_ms: integer(60000, ANY_DELAY, {
    unit: "ms",
    help: "A query that runs for longer is cancelled. Waiting for its turn and for its client does not count. (If a statement sets its own time, waiting for its turn counts too.)",
  }),
  slow_query_ms: integer(10000, ANY_DELAY, {
    unit: "ms",
    help: "A query that works for this long is logged, with what it read. Waiting for its turn and for its client does not count.",
  }),
  max_query_concurrency: integer(
    16,
    { min: 1, max: 10_000 },
    {
      help: "The most queries that run at the same time; query_memory_percent may allow fewer. Others wait, and sessions take turns. Queries that wait for their clients do not count.",
    },
  ),
  time_zone: text("UTC", "a name of the IANA time zone database, or an offset such as +08:00", isTimeZone, {
    help: "Time zone of date literals that have none, if the session does not set one.",
  }),
  internal_secret: text("", "letters, digits and signs of ASCII, or nothing", (secret) => /^[!-~]*$/.test(secret), {
    help: "Secret that nodes send with calls to each other. Empty: none. Set it if others can reach the internal ports.",
  }),
} as const;

const PACE = {
  tick_ms: integer(50, { min: 1, max: 10_000 }, { unit: "ms", help: "Length of one tick of the Raft groups." }),
  heartbeat_interval_ms: integer(
    150,
    { min: 1, max: 60_000 },
    { unit: "ms", help: "Time between a leader's heartbeats." },
  ),
  election_timeout_min_ms: integer(1000, ANY_DELAY, {
    unit: "ms",
    help: "A follower waits at least this long for a silent leader before it calls an election.",
  }),
  election_timeout_max_ms: integer(2000, ANY_DELAY, {
    unit: "ms",
    help: "The longest such wait. Each follower waits for a random time between the two.",
  }),
  disk_stall_limit_ms: integer(3000, ANY_DELAY, {
    unit: "ms",
    help: "A leader steps down when its oldest pending sync is older than this: its disk hangs, although it still sends heartbeats. While the other nodes wait for their disks too, it has to be three times as old as on the quickest of them. Use a value well above the sync times of a busy disk.",
  }),
  loop_stall_limit_ms: integer(4000, ANY_DELAY, {
    unit: "ms",
    help: "A leader steps down when its main loop was blocked for longer than this. The default is twice election_timeout_max_ms.",
  }),
  quiesce_after_ms: integer(5000, ANY_DELAY_OR_NEVER, {
    unit: "ms",
    help: "A group that was idle for this long goes quiet: it costs nothing until it is used again. 0: never.",
  }),
  lease_reads: boolean(false, {
    agree: "always",
    help: "A leader with a lease serves strong reads without asking the others. Reads may be stale if a clock is more than 10 % too fast or too slow, or stops while its machine is suspended.",
  }),
  snapshot_bytes_per_second: integer(64 * MIB, SIZE_FROM_1_MIB, {
    unit: "bytes/s",
    help: "The most that a node sends to all replicas that catch up by snapshots, and the most that it gives to backups. It leaves disk and network to other work.",
  }),
  formation_timeout_ms: integer(
    0,
    { min: 0, max: ANY_DELAY.max },
    {
      unit: "ms",
      help: "A starting node gives up when it has waited this long for the other seeds, or for a host name to resolve. 0: it waits without limit.",
    },
  ),
  shutdown_grace_ms: integer(10000, ANY_DELAY, {
    unit: "ms",
    help: "Time for running calls to finish when the node stops.",
  }),
  log_level: choice("info", ["debug", "info", "warn", "error"], {
    help: "The lowest level of lines that the node's log has.",
  }),
} as const;

const SLOTS = {
  slot_count: integer(
    10000,
    { min: 1, max: 65_536 },
    { agree: "always", help: "Number of slots, over which the devices are spread." },
  ),
  slot_salt: integer(2333, { min: 0, max: 4_294_967_295 }, { agree: "always", help: "Seed of the slot hash." }),
  slot_strategy: choice("device-hash", ["device-hash"], {
    agree: "always",
    help: "How the slot of a row is chosen: by the hash of its device.",
  }),
} as const;

/** The keys of conf/ringtide-engine.properties. */
export const ENGINE_KEYS = { ...FILES, ...MEMORY, ...SERVING, ...PACE, ...SLOTS } as const;
