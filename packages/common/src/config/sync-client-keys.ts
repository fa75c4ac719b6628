import { splitPath } from "../names.ts";
import { isHost } from "./addresses.ts";
import { ANY_SIZE, boolean, integer, list, PORT, special, text } from "./key.ts";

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

/** How a program that runs by itself calls a cluster. */
export const CALLER_KEYS = {
  password_file: text("", "a file, or nothing", anyText, {
    help: "The file with the user's password in its first line, which only the user of this program may read. Also: RINGTIDE_PASSWORD in the environment.",
  }),
  tls: boolean(false, { help: "Encrypts the connection. The system's authorities are trusted." }),
  tls_ca: text("", "a file, or nothing", anyText, {
    help: "Encrypts the connection, and trusts the authority in this file, such as ca.crt.",
  }),
  tls_unverified: boolean(false, {
    help: "Encrypts the connection, and takes any certificate: whoever is between can pose as the cluster.",
  }),
} as const;

/** The keys of conf/ringtide-sync-client.properties, beginning with those that Apache IoTDB's sync client has. */
export const SYNC_CLIENT_KEYS = {
  server_ip: list(
    "127.0.0.1",
    "a comma-separated list of host names and IP addresses",
    (host) => (isHost(host) ? host : undefined),
    {
      help: "Nodes of the cluster that gets the rows. The client learns the others from them, so one is enough unless that is down when the client starts.",
    },
  ),
  server_port: integer(5555, PORT, { help: "Their sync_server_port." }),
  sync_period_in_second: integer(
    600,
    { min: 1, max: MAX_PERIOD_SECONDS },
    {
      unit: "s",
      help: "How often new rows are sent, and so how late they may be at the other cluster. A short period costs bytes (docs/sync.md).",
    },
  ),
  sync_storage_groups: special("", "list", "a comma-separated list of paths, or nothing", readPaths, {
    help: "Storage groups whose rows are sent, or paths above or below them. Empty: all. What is added later is sent from then on; --resend brings the rest.",
  }),
  max_number_of_sync_file_retry: integer(
    5,
    { min: 1, max: 1000 },
    { help: "After so many failures in a row a round ends, and the next one goes on where it stopped." },
  ),
  user: text("", "a name, or nothing", anyText, {
    help: "Who sends. The other cluster has to grant INSERT_TIMESERIES and CREATE_TIMESERIES on target_path, with sync_deletes also DELETE_TIMESERIES, and SET_STORAGE_GROUP where storage groups are missing.",
  }),
  ...CALLER_KEYS,
  target_path: text("root", "a path", isPath, {
    help: "Below this path the rows arrive: with root.f7, root.a.b becomes root.f7.a.b. With a path for each sender, none overwrites the rows of another.",
  }),
  sync_deletes: special("true", "boolean", "true, false or all", readDeletes, {
    help: "true: a deletion removes from the other cluster only the rows that were visible here. all: it removes everything in its time range there, including older rows. false: deletions are not sent. Expiry by TTL is never sent.",
  }),
  max_bytes_per_second: integer(0, ANY_SIZE, { help: "Leaves the rest of the link to others. 0: no limit." }),
  data_dirs: list("data", "a comma-separated list of directories", (item) => (item === "" ? undefined : item), {
    help: "As in the configuration of the node whose rows are sent. The client has to run on the same machine, as a user who may read and write there.",
  }),
} as const;
