import { MAX_GROUPS_PER_HEADER } from "../names.ts";
import { isHost, parseSeed, type Seed } from "./addresses.ts";
import { ALLOW_KEYS, PORT_KEYS, whiteList } from "./endpoints.ts";
import { ANY_DELAY, ANY_SIZE, boolean, choice, integer, list, PORT_PAIR, special, text } from "./key.ts";

const anyText = (): boolean => true;

function parseWeight(given: string): number | undefined {
  const weight = Number(given);
  return /^\d*\.?\d+$/.test(given) && weight >= 0.01 && weight <= 1000 ? weight : undefined;
}

/** ip_white_list is in the engine file, next to sync_server_port, where IoTDB users expect it. */
const { ip_white_list: _, ...OWN_ALLOW_KEYS } = ALLOW_KEYS;

/** The keys for TLS and the allowlists. */
const ACCESS = {
  tls: choice("off", ["off", "optional", "required"], {
    help: "Encryption of the client ports. `optional` accepts both plaintext and TLS, so that a running cluster can switch (docs/security.md).",
  }),
  tls_certificate: text("", "a file, or empty", anyText, {
    help: "PEM file with this node's certificate, followed by any intermediate certificates. It must be issued for cluster_rpc_ip. Changes to this file and the next two take effect without a restart.",
  }),
  tls_key: text("", "a file, or empty", anyText, { help: "PEM file with the private key of tls_certificate." }),
  tls_authorities: text("", "a file, or empty", anyText, {
    help: "PEM file with the certificate authorities (CAs) that sign node certificates.",
  }),
  internal_allow: whiteList("the four internal ports"),
  ...OWN_ALLOW_KEYS,
} as const;

const SEED_LIST = list(
  "127.0.0.1:9003:40010:55560,127.0.0.1:9005:40012:55561,127.0.0.1:9007:40014:55562",
  "a comma-separated list of host:meta_port:data_port:client_port",
  parseSeed,
  {
    agree: "form",
    help: "The nodes that form a new cluster, each as host:meta_port:data_port:client_port, or `self` for a single node with one replica. A joining node lists any members. Afterward the key is used only if all nodes have changed their addresses.",
  },
);

/** The keys of conf/ringtide-cluster.properties. */
export const CLUSTER_KEYS = {
  cluster_rpc_ip: text("127.0.0.1", "a host name or IP address", isHost, {
    help: "Address at which other nodes and clients reach this node. The node also listens on it, unless bind_address is set.",
  }),
  internal_meta_port: integer(9003, PORT_PAIR, {
    help: "Port of the meta group. The next port carries its heartbeats and elections.",
  }),
  internal_data_port: integer(40010, PORT_PAIR, {
    help: "Port of the data groups. The next port carries their heartbeats and elections.",
  }),
  cluster_rpc_port: PORT_KEYS.cluster_rpc_port,
  location: text(
    "",
    "up to three names separated by /",
    (given) => given === "" || /^[\w.-]{1,64}(\/[\w.-]{1,64}){0,2}$/.test(given),
    {
      help: "Failure domain of the node: site, site/rack or site/rack/machine. Replicas of a slot are spread across sites if possible, then across racks, then across machines. Empty: nodes with the same cluster_rpc_ip count as one machine.",
    },
  ),
  weight: special("1", "number", "a number from 0.01 to 1000", parseWeight, {
    help: "The node's share of the data, relative to the other nodes, as far as locations and the number of replicas allow.",
  }),
  seed_nodes: {
    ...SEED_LIST,
    allowed: `${SEED_LIST.allowed}, or self`,
    // `self` becomes the empty list, which `foundingConfig` resolves.
    parse: (given: string): readonly Seed[] | undefined => (given === "self" ? [] : SEED_LIST.parse(given)),
  },
  default_replica_num: integer(
    3,
    { min: 1, max: 9 },
    {
      agree: "form",
      help: "Initial number of replicas per slot; change it later with `nodetool replicas`. With 3, writes continue when one replica is lost; with 2, they stop.",
    },
  ),
  cluster_name: text("default", "1 to 64 letters, digits, _ - .", (given) => /^[\w.-]{1,64}$/.test(given), {
    agree: "always",
    help: "Name of the cluster. Nodes with a different name are rejected.",
  }),
  hold_upgrade_at: choice("none", ["none", "0.4.0", "0.5.0", "0.6.0"], {
    help: "Keeps the cluster at this release's formats, so that you can return to it. Set it before you upgrade a node (docs/upgrading.md).",
  }),
  rpc_compression_enable: boolean(false, {
    agree: "always",
    help: "Compresses calls between nodes. Blocks are already encoded, so this helps only on slow networks.",
  }),
  max_concurrent_client_num: integer(
    10000,
    { min: 1, max: 1_000_000 },
    { help: "Maximum connections per client port." },
  ),
  audit_log: text("", "a path", anyText, {
    help: "File that records logins, rejected requests, user changes and deletions. Empty: the node's log.",
  }),
  max_sessions_per_user: integer(
    0,
    { min: 0, max: 1_000_000 },
    { help: "Maximum open sessions per user on this node. 0: only max_concurrent_client_num applies." },
  ),
  max_statements_per_user: integer(
    0,
    { min: 0, max: 1_000_000 },
    { help: "Maximum concurrent statements and inserts per user on this node. 0: no limit." },
  ),
  max_insert_bytes_per_user: integer(
    0,
    { min: 0, max: 1_099_511_627_776 },
    { unit: "bytes", help: "Maximum size of in-flight inserts per user on this node. 0: no limit." },
  ),
  connection_timeout_ms: integer(20000, ANY_DELAY, {
    unit: "ms",
    help: "Timeout for connecting to another node, with name lookup and TLS. The TCP handshake alone is retried after a tenth of this, or election_timeout_max_ms if longer.",
  }),
  write_operation_timeout_ms: integer(30000, ANY_DELAY, {
    unit: "ms",
    help: "Timeout of one write. The outcome of a write that times out is unknown.",
  }),
  read_operation_timeout_ms: integer(30000, ANY_DELAY, {
    unit: "ms",
    help: "How long a read waits for a silent node before it tries another replica, if there is one. query_timeout_ms limits the whole query.",
  }),
  catch_up_timeout_ms: integer(300000, ANY_DELAY, {
    unit: "ms",
    help: "A replica aborts a snapshot transfer after this long without progress, and resumes at the leader's next offer.",
  }),
  min_num_of_logs_in_mem: integer(
    1000,
    { min: 0, max: 10_000_000 },
    {
      unit: "entries",
      help: "Committed entries per group that stay in memory for a lagging replica when older ones are evicted. Entries that all replicas have are always evicted.",
    },
  ),
  max_num_of_logs_in_mem: integer(
    2000,
    { min: 1, max: 10_000_000 },
    { unit: "entries", help: "Committed entries per group in memory above which older ones are evicted." },
  ),
  log_deletion_check_interval_second: integer(
    -1,
    { min: -1, max: 86_400 },
    {
      unit: "s",
      reserved: "the log is checked after each flush",
      help: "Interval between checks of the two limits above. -1: only after a flush.",
    },
  ),
  enable_auto_create_schema: boolean(true, { help: "Inserts create missing databases and series." }),
  consistency_level: choice("mid", ["strong", "mid", "weak"], {
    help: "Default consistency of reads. `strong` reads all committed data or fails, `mid` falls back to a possibly stale replica if there is no majority, and `weak` reads any replica.",
  }),
  raft_log_buffer_size: integer(
    16777216,
    { min: 65536, max: 268_435_456 },
    { unit: "bytes", agree: "always", help: "Maximum size of a log entry, in bytes. Larger writes are rejected." },
  ),
  max_raft_log_persist_data_size_per_file: integer(
    1073741824,
    { min: 1_048_576, max: 4_294_967_295 },
    { unit: "bytes", help: "Size of one log segment, in bytes." },
  ),
  max_number_of_persist_raft_log_files: integer(
    5,
    { min: 1, max: 100_000 },
    {
      unit: "segments",
      help: "Log segments retained for lagging replicas. A replica that needs older entries gets a snapshot. Entries that are not flushed yet, or that follow a snapshot in transfer, are always retained.",
    },
  ),
  max_persist_raft_log_number_on_disk: integer(
    1000000,
    { min: 1, max: 1_000_000_000 },
    {
      unit: "entries",
      help: "Entries per group retained for lagging replicas, under the same rules as the key above.",
    },
  ),
  enable_use_persist_log_on_disk_to_catch_up: boolean(true, {
    reserved: "the log on disk is always used if it has the entries",
    help: "Replicas catch up from the log on disk, and get a snapshot only if that is insufficient.",
  }),
  max_number_of_logs_per_fetch_on_disk: integer(
    1000,
    { min: 1, max: 1_000_000 },
    {
      unit: "entries",
      reserved: "each read fetches 4 MiB",
      help: "Entries per disk read during catch-up.",
    },
  ),
  multi_raft_factor: integer(
    1,
    { min: 1, max: MAX_GROUPS_PER_HEADER },
    { help: "Data groups per node when the cluster forms." },
  ),
  min_groups_per_node: integer(
    2,
    { min: 0, max: 64 },
    {
      help: "If joining nodes leave fewer data groups per node than this, all groups split, to at least 1.5x this number per node. Too few groups cannot be spread evenly. 0: groups never split, not even by size.",
    },
  ),
  group_split_bytes: integer(64 * 1024 ** 3, ANY_SIZE, {
    unit: "bytes",
    help: "When the data files of most groups are larger than this, all groups split in two, up to 64 replicas per node. A split rewrites all data files, and groups never merge. Use the same value on all nodes. 0: groups do not split by size.",
  }),
  dead_node_after_ms: integer(
    600_000,
    { min: 0, max: ANY_DELAY.max },
    {
      unit: "ms",
      help: "A node that a majority has not heard for this long is marked as dead, and its replicas move to other nodes. Choose more than a reboot takes, and use the same value on all nodes. 0: never.",
    },
  ),
  wait_for_slow_node: boolean(true, {
    reserved: "followers are never skipped",
    help: "A slow follower receives every entry, at its own rate. Commits do not wait for it.",
  }),
  ...ACCESS,
} as const;
