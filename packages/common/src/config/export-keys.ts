import type { Address } from "../ports/index.ts";
import { isHost, parseAddress } from "./addresses.ts";
import { whiteList } from "./doors.ts";
import { ANY_DELAY, choice, integer, list, PORT, special, text } from "./key.ts";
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
  help: "The lowest level of lines that the log has.",
});

/** The keys of conf/data_collector.flags, beginning with those that OpenMLDB's DataCollector has. */
export const COLLECTOR_KEYS = {
  endpoint: special("127.0.0.1:8888", "address", "HOST:PORT", addressIn, {
    help: "Where SyncTools reach this collector, and where it shows /status. With 0.0.0.0 they use the host of each node.",
  }),
  collector_datadir: text("", "a directory, or nothing", anyText, {
    help: "For hard links of data files, so it has to be on their disk. Empty: export/ in each data directory.",
  }),
  max_pack_size: integer(
    MIB,
    { min: 1024, max: 64 * MIB },
    { unit: "bytes", help: "A message ends behind the block with which it gets so large." },
  ),
  socket_max_unwritten_bytes: integer(
    64 * MIB,
    { min: MIB, max: Number.MAX_SAFE_INTEGER },
    {
      unit: "bytes",
      help: "What all streams together may have under way. Each counts as 5 MiB and a pack; further ones come later.",
    },
  ),
  request_timeout_ms: integer(20_000, ANY_DELAY, {
    unit: "ms",
    help: "How long a node may take to say what is new. Then the SyncTool asks another collector.",
  }),
  log_level: LOG_LEVEL,
  data_dirs: list("data", "a comma-separated list of directories", notEmpty, {
    help: "The data directory of each node on this machine, or the directory of a local cluster. The collector has to run as the user of the nodes.",
  }),
  ip_white_list: whiteList("endpoint takes connections"),
  tls_certificate: text("", "a file, or nothing", anyText, {
    help: "With a certificate, endpoint takes only TLS. That of a node on this machine fits.",
  }),
  tls_key: text("", "a file, or nothing", anyText, { help: "The private key of tls_certificate, as a PEM file." }),
  tls_authorities: text("", "a file, or nothing", anyText, { help: "The authority that has signed tls_certificate." }),
} as const;

/** The keys of conf/synctool.properties, beginning with those that OpenMLDB's SyncTool has. */
export const SYNCTOOL_KEYS = {
  "server.host": text("127.0.0.1", "a host name or IP address", isHost, { help: "Where the SyncTool shows /status." }),
  "server.port": integer(8848, PORT, { help: "Its port. Two SyncTools on a machine need two." }),
  "hadoop.conf.dir": text("", "a directory, or nothing", anyText, {
    help: "Has core-site.xml and hdfs-site.xml. Also: HADOOP_CONF_DIR in the environment.",
  }),
  destinations: list("file:///var/lib/ringtide-export", "a comma-separated list of URLs", notEmpty, {
    help: "Tasks may write there and below: file:///folder, s3://bucket/folder, hdfs://host/folder. Else a user of the database could write wherever this program can.",
  }),
  commit_interval_ms: integer(
    300_000,
    { min: 100, max: ANY_DELAY.max },
    { unit: "ms", help: "How often new rows are committed. Each time, groups that have some close a data file." },
  ),
  memory_limit_bytes: integer(
    1024 * MIB,
    { min: 256 * MIB, max: Number.MAX_SAFE_INTEGER },
    {
      unit: "bytes",
      help: "The size of groups of rows and of commits follows from it, so that one store's commit fits.",
    },
  ),
  nodes: list("127.0.0.1:55560", "a comma-separated list of HOST:PORT", addressIn, {
    help: "Client ports of the cluster. The SyncTool learns the others from them.",
  }),
  user: text("", "a name, or nothing", anyText, {
    help: "As whom it calls the cluster. That user needs EXPORT, and READ_TIMESERIES on root.",
  }),
  ...CALLER_KEYS,
  work_dir: text("synctool-work", "a directory", (given) => given !== "", {
    help: "For the rows of a commit: up to an eighth of memory_limit_bytes, and one file of 128 MiB, for each task.",
  }),
  keep_removed_days: integer(
    7,
    { min: 0, max: 3650 },
    { unit: "days", help: "Files that were replaced stay so long, for readers of earlier versions of a table." },
  ),
  log_level: LOG_LEVEL,
} as const;
