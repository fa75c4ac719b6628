import type { Address } from "../ports/index.ts";
import { isHost, parseAddress } from "./addresses.ts";
import { whiteList } from "./endpoints.ts";
import { ANY_DELAY, boolean, choice, integer, list, PORT, special, text } from "./key.ts";
import { anyText, CALLER_KEYS } from "./sync-client-keys.ts";

const MIB = 1024 * 1024;
const notEmpty = (item: string) => (item === "" ? undefined : item);

function addressIn(given: string): Address | undefined {
  try {
    return parseAddress(given);
  } catch {
    return undefined;
  }
}

const LOG_LEVEL = choice("info", ["debug", "info", "warn", "error"], {
  help: "Minimum level of log messages.",
});

/** The keys of conf/data_collector.flags, starting with those shared with OpenMLDB's DataCollector. */
export const COLLECTOR_KEYS = {
  endpoint: special("127.0.0.1:8888", "address", "HOST:PORT", addressIn, {
    help: "Address at which SyncTools reach this collector; it also serves /status. With 0.0.0.0, they use each node's host.",
  }),
  collector_datadir: text("", "a directory, or empty", anyText, {
    help: "Directory for hard links to data files; must be on the file system of the node's first data directory. Empty: export/ in that directory. Other data directories always use their own export/.",
  }),
  max_pack_size: integer(MIB, { min: 1024, max: 64 * MIB }, { unit: "bytes", help: "Target message size, in bytes." }),
  socket_max_unwritten_bytes: integer(
    64 * MIB,
    { min: MIB, max: Number.MAX_SAFE_INTEGER },
    {
      unit: "bytes",
      help: "Limit for the in-flight data of all streams. Each counts as 5 MiB plus max_pack_size; further streams retry later.",
    },
  ),
  request_timeout_ms: integer(20_000, ANY_DELAY, {
    unit: "ms",
    help: "How long a node may take to report new changes before the SyncTool tries another collector.",
  }),
  log_level: LOG_LEVEL,
  data_dirs: list("data", "a comma-separated list of directories", notEmpty, {
    help: "First data directory of each node on this machine, or the directory of a local cluster.",
  }),
  ip_white_list: whiteList("endpoint"),
  tls_certificate: text("", "a file, or empty", anyText, {
    help: "If set, endpoint accepts only TLS. The certificate of a node on this machine works.",
  }),
  tls_key: text("", "a file, or empty", anyText, { help: "PEM file with the private key of tls_certificate." }),
  tls_authorities: text("", "a file, or empty", anyText, { help: "The CA that signed tls_certificate." }),
} as const;

/** The keys of conf/synctool.properties, starting with those shared with OpenMLDB's SyncTool. */
export const SYNCTOOL_KEYS = {
  "server.host": text("127.0.0.1", "a host name or IP address", isHost, {
    help: "Address on which the SyncTool serves /status.",
  }),
  "server.port": integer(8848, PORT, { help: "Port for /status. SyncTools on one machine need different ports." }),
  "hadoop.conf.dir": text("", "a directory, or empty", anyText, {
    help: "Directory with core-site.xml and hdfs-site.xml. Alternative: the environment variable HADOOP_CONF_DIR.",
  }),
  destinations: list("file:///var/lib/ringtide-export", "a comma-separated list of URLs", notEmpty, {
    help: "URLs in or below which tasks may write, so that database users cannot write everywhere the SyncTool can.",
  }),
  commit_interval_ms: integer(
    300_000,
    { min: 100, max: ANY_DELAY.max },
    { unit: "ms", help: "Interval between commits. Each commit flushes the groups that have new rows." },
  ),
  memory_limit_bytes: integer(
    1024 * MIB,
    { min: 256 * MIB, max: Number.MAX_SAFE_INTEGER },
    {
      unit: "bytes",
      help: "Memory target. Row groups and commits are sized so that a commit to one destination fits.",
    },
  ),
  nodes: list("127.0.0.1:55560", "a comma-separated list of HOST:PORT", addressIn, {
    help: "Client addresses of cluster nodes. The SyncTool discovers the other nodes from them.",
  }),
  user: text("", "a name, or empty", anyText, {
    help: "User that connects to the cluster. Needs EXPORT, and READ_TIMESERIES on root.",
  }),
  ...CALLER_KEYS,
  work_dir: text("synctool-work", "a directory", (given) => given !== "", {
    help: "Staging directory for commits. Each task needs up to 1/8 of memory_limit_bytes plus one 128 MiB file.",
  }),
  keep_removed_days: integer(
    7,
    { min: 0, max: 3650 },
    { unit: "days", help: "How long replaced files are kept for readers of earlier table versions." },
  ),
  table_per_measurement: boolean(false, {
    help: "Writes one table for each path directly below a database. Existing tables keep their layout.",
  }),
  log_level: LOG_LEVEL,
} as const;
