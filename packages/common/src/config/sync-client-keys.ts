import { splitPath } from "../names.ts";
import { isHost } from "./addresses.ts";
import { ANY_SIZE, boolean, choice, integer, list, PORT, special, text } from "./key.ts";

export const anyText = (): boolean => true;
const MAX_PERIOD_SECONDS = 7 * 24 * 3600;

function isPath(given: string): boolean {
  try {
    return splitPath(given).length > 0;
  } catch {
    return false;
  }
}

function readPaths(given: string): readonly string[] | undefined {
  if (given === "") return [];
  const paths = given.split(",").map((path) => path.trim());
  return paths.every(isPath) ? paths : undefined;
}

function readDeletes(given: string): boolean | "all" | undefined {
  const lower = given.toLowerCase();
  return lower === "all" ? lower : lower === "true" ? true : lower === "false" ? false : undefined;
}

/** The keys with which an unattended program authenticates to a cluster and encrypts its connection. */
export const CALLER_KEYS = {
  password_file: text("", "a file, or empty", anyText, {
    help: "File with the password on its first line, readable only by its owner. Alternative: the environment variable RINGTIDE_PASSWORD.",
  }),
  tls: boolean(false, { help: "Uses TLS and trusts the system's CAs." }),
  tls_ca: text("", "a file, or empty", anyText, {
    help: "Uses TLS and trusts the CA in this file, such as ca.crt.",
  }),
  tls_unverified: boolean(false, {
    help: "Uses TLS without verifying the certificate, so an attacker on the network can impersonate the cluster.",
  }),
} as const;

/** The keys of conf/ringtide-sync-client.properties, starting with those shared with Apache IoTDB's sync client. */
export const SYNC_CLIENT_KEYS = {
  server_ip: list(
    "127.0.0.1",
    "a comma-separated list of host names and IP addresses",
    (host) => (isHost(host) ? host : undefined),
    {
      help: "Nodes of the target cluster. The client discovers the others, so one is enough unless it is down when the client starts.",
    },
  ),
  server_port: integer(5555, PORT, { help: "The target cluster's sync_server_port." }),
  sync_period_in_second: integer(
    600,
    { min: 1, max: MAX_PERIOD_SECONDS },
    {
      unit: "s",
      help: "Interval at which new rows are sent. Short periods use more bandwidth.",
    },
  ),
  sync_storage_groups: special("", "list", "a comma-separated list of paths, or empty", readPaths, {
    help: "Databases to sync, or paths above or below them. Empty: all. A path added later syncs only new rows; --resend sends the older ones.",
  }),
  max_number_of_sync_file_retry: integer(
    5,
    { min: 1, max: 1000 },
    { help: "Consecutive failures after which a round ends. The next round resumes where it stopped." },
  ),
  user: text("", "a name, or empty", anyText, {
    help: "User on the target cluster. For its privileges, see docs/sync.md.",
  }),
  ...CALLER_KEYS,
  // The sync client validates the URL, with a message that omits it.
  proxy: text("", "http://[USER[:PASSWORD]@]HOST[:PORT], none, or empty", anyText, {
    help: "URL of an HTTP proxy, or none. Empty: the environment variable https_proxy.",
  }),
  proxy_password_file: text("", "a file, or empty", anyText, {
    help: "File with the password of the proxy's user on its first line, readable only by its owner. Replaces the password in the proxy's URL.",
  }),
  compression: choice("none", ["none", "gzip"], {
    help: "Compression of messages. Rows are already compressed, so gzip costs CPU time and saves little.",
  }),
  target_path: text("root", "a path", isPath, {
    help: "Path under which the target stores the rows: with root.site:f7, root.a.b becomes root.site:f7.a.b.",
  }),
  sync_deletes: special("true", "boolean", "true, false or all", readDeletes, {
    help: "What a deletion removes from the target. true: the rows that were visible on the source. all: its entire time range. false: nothing.",
  }),
  max_bytes_per_second: integer(0, ANY_SIZE, { help: "Rate limit for sending. 0: no limit." }),
  data_dirs: list("data", "a comma-separated list of directories", (item) => (item === "" ? undefined : item), {
    help: "The source node's data_dirs, or just the first. The client needs read and write access to all of them.",
  }),
} as const;
