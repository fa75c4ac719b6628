import { MAX_GROUPS_PER_HEADER } from "../names.ts";
import { isHost, parseSeed } from "./addresses.ts";
import { ALLOW_KEYS, PORT_KEYS, whiteList } from "./doors.ts";
import { ANY_DELAY, boolean, choice, integer, list, PORT_PAIR, text } from "./key.ts";

const anyText = (): boolean => true;

/** Users of IoTDB look for this one beside the port. */
const { ip_white_list: _, ...OWN_ALLOW_KEYS } = ALLOW_KEYS;

/** Who may connect, and whether connections are encrypted. */
const ACCESS = {
  tls: choice("off", ["off", "optional", "required"], {
    help: "Encryption of all ports (docs/security.md). optional: ports take plain connections and TLS, and calls to other nodes use TLS where the other node has it. required: only TLS. A running cluster changes node by node, from off to optional and then to required.",
  }),
  tls_certificate: text("", "a file, or nothing", anyText, {
    help: "This node's certificate as a PEM file, with intermediate ones after it. Other nodes and clients check that it is for cluster_rpc_ip. A new file is used without a restart; so are those of the next two keys.",
  }),
  tls_key: text("", "a file, or nothing", anyText, { help: "The private key of tls_certificate, as a PEM file." }),
  tls_authorities: text("", "a file, or nothing", anyText, {
    help: "Certificates of the authorities that sign the nodes' certificates, as a PEM file. The internal ports take TLS only from callers with a certificate of theirs.",
  }),
  internal_allow: whiteList("the four internal ports take connections"),
  ...OWN_ALLOW_KEYS,
} as const;

/** The keys of conf/ringtide-cluster.properties. */
export const CLUSTER_KEYS = {
  cluster_rpc_ip: text("127.0.0.1", "a host name or IP address", isHost, {
    help: "Address by which nodes and clients know this node. The node also binds it, unless bind_address is set.",
  }),
  internal_meta_port: integer(9003, PORT_PAIR, {
    help: "Port of the meta Raft group. The next port is for its heartbeats and elections.",
  }),
  internal_data_port: integer(40010, PORT_PAIR, {
    help: "Port of the data Raft groups. The next port is for their heartbeats and elections.",
  }),
  cluster_rpc_port: PORT_KEYS.cluster_rpc_port,
  location: text(
    "",
    "up to three names, separated by /",
    (given) => given === "" || /^[\w.-]{1,64}(\/[\w.-]{1,64}){0,2}$/.test(given),
    {
      help: "Where the node stands: site/rack/machine, or only the first of them. The replicas of a slot are at different sites if they can, else in different racks, else on different machines. Without it, nodes with the same cluster_rpc_ip count as one machine.",
    },
  ),
  seed_nodes: list(
    "127.0.0.1:9003:40010:55560,127.0.0.1:9005:40012:55561,127.0.0.1:9007:40014:55562",
    "a comma-separated list of host:meta_port:data_port:client_port",
    parseSeed,
    {
      agree: "form",
      help: "The nodes that form the cluster with start-node; every one of them needs the same list. For add-node: any nodes of the running cluster. Later it matters only when all nodes have other addresses.",
    },
  ),
  default_replica_num: integer(
    3,
    { min: 1, max: 9 },
    {
      agree: "form",
      help: "Number of replicas of each slot when the cluster forms; nodetool replicas changes it later. With 3, writes continue when one replica is lost; with 2 they stop.",
    },
  ),
  cluster_name: text("default", "1 to 64 letters, digits, _ - .", (given) => /^[\w.-]{1,64}$/.test(given), {
    agree: "always",
    help: "Name of the cluster. Nodes with another name are refused.",
  }),
  rpc_compression_enable: boolean(false, {
    agree: "always",
    reserved: "calls are not compressed yet",
    help: "Compresses calls between nodes. Blocks are encoded already, so this helps only on slow links.",
  }),
  max_concurrent_client_num: integer(10000, { min: 1, max: 1_000_000 }, { help: "The most connections of one door." }),
  audit_log: text("", "a path", anyText, {
    help: "File for the lines that say who logged in, was refused, changed users or deleted something. Empty: they are in the node's log.",
  }),
  max_sessions_per_user: integer(
    0,
    { min: 0, max: 1_000_000 },
    { help: "The most sessions that one user may have open at this node. 0: no limit but that of the door." },
  ),
  max_statements_per_user: integer(
    0,
    { min: 0, max: 1_000_000 },
    { help: "The most statements and inserts that one user may have under way at this node. 0: no limit." },
  ),
  max_insert_bytes_per_user: integer(
    0,
    { min: 0, max: 1_099_511_627_776 },
    { unit: "bytes", help: "The most bytes of inserts that one user may have under way at this node. 0: no limit." },
  ),
  connection_timeout_ms: integer(20000, ANY_DELAY, {
    unit: "ms",
    help: "Longest wait for a connection to another node.",
  }),
  write_operation_timeout_ms: integer(30000, ANY_DELAY, {
    unit: "ms",
    help: "Longest wait for one write. After that its outcome is unknown.",
  }),
  read_operation_timeout_ms: integer(30000, ANY_DELAY, {
    unit: "ms",
    help: "Longest silence of another node during a read. After that another replica is asked, if there is one. query_timeout_ms limits the whole query.",
  }),
  catch_up_timeout_ms: integer(300000, ANY_DELAY, {
    unit: "ms",
    help: "A replica stops pulling a snapshot after this long without progress. It continues with the next offer.",
  }),
  min_num_of_logs_in_mem: integer(
    1000,
    { min: 0, max: 10_000_000 },
    {
      unit: "entries",
      help: "Committed entries of a group that stay in memory for catch-up when older ones are dropped.",
    },
  ),
  max_num_of_logs_in_mem: integer(
    2000,
    { min: 1, max: 10_000_000 },
    { unit: "entries", help: "When a group has more committed entries in memory, older ones are dropped." },
  ),
  log_deletion_check_interval_second: integer(
    -1,
    { min: -1, max: 86_400 },
    {
      unit: "s",
      reserved: "the log is checked after files were closed",
      help: "Time between checks of the two keys above. -1: only after files were closed.",
    },
  ),
  enable_auto_create_schema: boolean(true, { help: "Inserts create missing storage groups and series." }),
  consistency_level: choice("mid", ["strong", "mid", "weak"], {
    help: "Consistency of reads, if the session does not set it. strong: reads all committed data from a leader that has confirmed that it leads, or fails. mid: the same while a majority of the group can confirm a leader; otherwise reads the newest replica that answers, and says so. weak: reads local data.",
  }),
  raft_log_buffer_size: integer(
    16777216,
    { min: 65536, max: 268_435_456 },
    { unit: "bytes", agree: "always", help: "Log entries above this size are refused." },
  ),
  max_raft_log_persist_data_size_per_file: integer(
    1073741824,
    { min: 1_048_576, max: 4_294_967_295 },
    { unit: "bytes", help: "Size of one segment of the node's log." },
  ),
  max_number_of_persist_raft_log_files: integer(
    5,
    { min: 1, max: 100_000 },
    {
      unit: "segments",
      help: "Segments of the node's log that are kept for replicas that are behind. Replicas that need older entries get a snapshot. Entries that are not in files yet, or that follow a snapshot being sent, are always kept.",
    },
  ),
  max_persist_raft_log_number_on_disk: integer(
    1000000,
    { min: 1, max: 1_000_000_000 },
    {
      unit: "entries",
      help: "Entries of a group that are kept for replicas that are behind. The rest is as for the key above.",
    },
  ),
  enable_use_persist_log_on_disk_to_catch_up: boolean(true, {
    reserved: "the log on disk is always used as far as it reaches",
    help: "A replica catches up from the log on disk, and gets a snapshot only if that is not enough.",
  }),
  max_number_of_logs_per_fetch_on_disk: integer(
    1000,
    { min: 1, max: 1_000_000 },
    {
      unit: "entries",
      reserved: "4 MiB are read together",
      help: "Entries that are read from disk together during catch-up.",
    },
  ),
  multi_raft_factor: integer(
    1,
    { min: 1, max: MAX_GROUPS_PER_HEADER },
    { help: "Number of data groups of each header node." },
  ),
  min_groups_per_node: integer(
    2,
    { min: 0, max: 64 },
    {
      help: "When nodes join and there are fewer data groups than this for each node, all of them split. There are then enough for half as many nodes again. With few groups, replicas cannot be spread evenly. 0: groups never split.",
    },
  ),
  wait_for_slow_node: boolean(true, {
    reserved: "followers are never skipped",
    help: "A slow follower gets all entries, as fast as it accepts them. The quorum does not wait for it.",
  }),
  ...ACCESS,
} as const;
