import { resolve } from "node:path";
import { parseFlags, RingtideError, VERSION } from "@ringtide/common";
import { type ConfigPlace, directoryFlag } from "@ringtide/common/node";
import type { NodeOptions } from "./node-options.ts";

const USAGE = `Usage: start-node.sh [--single] [-c CONF_DIR] [--KEY VALUE ...]

Starts one node in the foreground. On its first start, the node waits for the other nodes in seed_nodes and forms the
cluster with them. Later starts resume from the data directory. SIGTERM or Ctrl-C stops the node cleanly.

  --single              forms a cluster of this node alone, which others can join later; same as --seed_nodes self
  -c, --conf CONF_DIR   directory of ringtide-cluster.properties and ringtide-engine.properties (default: conf)
  --home DIR            base directory for relative paths (default: the current directory)
  --KEY VALUE           overrides a configuration key (see docs/configuration.md)
  --version             prints the version and exits

RINGTIDE_ROOT_PASSWORD_FILE names a file with the first password for root. If it is set, the node serves no clients
until root has a password.

Examples:
  sbin/start-node.sh --single
  sbin/start-node.sh -c /etc/ringtide --data_dirs /var/lib/ringtide
  sbin/start-node.sh --internal_meta_port 9005 --internal_data_port 40012 --cluster_rpc_port 55561 --data_dirs data2
`;

const ADD_USAGE = `Usage: add-node.sh [-c CONF_DIR] [--KEY VALUE ...] [--replace | --replace-node ID | --accept-stale]

Starts one node and adds it to a running cluster, which then moves replicas to it. Set seed_nodes to any nodes of that
cluster. If the node is already a member, it simply starts. Use start-node.sh for later starts.

  -c, --conf CONF_DIR   directory of ringtide-cluster.properties and ringtide-engine.properties (default: conf)
  --home DIR            base directory for relative paths (default: the current directory)
  --replace             replaces a lost member: that of a stale data directory, or else the one with the same address.
                        Changes nothing unless the other nodes have all its data
  --replace-node ID     the same for the member with this id, at any free address
  --accept-stale        starts a member from a stale copy of its data directory, if no other node has its data
  --KEY VALUE           overrides a configuration key (see docs/configuration.md)
  --version             prints the version and exits

Examples:
  sbin/add-node.sh --cluster_rpc_ip 10.0.0.4 --seed_nodes 10.0.0.1:9003:40010:55560,10.0.0.2:9003:40010:55560
  sbin/add-node.sh -c /etc/ringtide --replace
`;

/** The first argument that add-node.sh passes to the program. */
const ADD = "add";
const REPLACE = "--replace";
const REPLACE_NODE = "replace-node";
const ACCEPT_STALE = "--accept-stale";
const SINGLE = "--single";

/** Returns the help or version text if the arguments ask for one, else undefined. */
export function textFor(argv: readonly string[]): string | undefined {
  if (argv.includes("--help") || argv.includes("-h")) return argv[0] === ADD ? ADD_USAGE : USAGE;
  return argv.includes("--version") ? `${VERSION}\n` : undefined;
}

export interface Arguments extends ConfigPlace {
  readonly home: string;
  /** How to join a running cluster. Undefined for start-node.sh. */
  readonly join: NodeOptions["join"];
}

export function readArguments(argv: readonly string[]): Arguments {
  const isAdd = argv[0] === ADD;
  if (isAdd && argv.includes(SINGLE))
    throw new RingtideError(
      "CONFIG_CONFLICT",
      "command line: --single forms a new cluster, so use it with start-node.sh",
    );
  const addFlag = [REPLACE, `--${REPLACE_NODE}`, ACCEPT_STALE].find((flag) =>
    argv.some((argument) => argument.split("=")[0] === flag),
  );
  if (!isAdd && addFlag !== undefined)
    throw new RingtideError("CONFIG_CONFLICT", `command line: ${addFlag} is a flag of add-node.sh (ringtide add)`);
  const given = isAdd
    ? argv.slice(1).filter((argument) => argument !== REPLACE && argument !== ACCEPT_STALE)
    : argv.filter((argument) => argument !== SINGLE);
  // IoTDB's scripts take the configuration directory as a positional argument.
  const first = given[0]?.startsWith("-") === false ? ["-c"] : [];
  const flags = { ...parseFlags([...first, ...given]) };
  if (argv.includes(SINGLE)) {
    if ("seed_nodes" in flags)
      throw new RingtideError("CONFIG_CONFLICT", "command line: --single and --seed_nodes exclude each other");
    flags["seed_nodes"] = "self";
  }
  const join = isAdd ? joinMode(argv, flags[REPLACE_NODE]) : undefined;
  if (isAdd) delete flags[REPLACE_NODE];
  const directory = flags["c"] ?? flags["conf"] ?? "conf";
  const home = resolve(directoryFlag("--home", flags["home"] ?? "."));
  delete flags["c"];
  delete flags["conf"];
  delete flags["home"];
  return { directory, home, flags, join };
}

function joinMode(argv: readonly string[], id: string | undefined): NodeOptions["join"] {
  if (id !== undefined && !/^[1-9]\d{0,8}$/.test(id))
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `command line: invalid --${REPLACE_NODE} '${id}': expected a node id from nodetool status`,
    );
  const replace = argv.includes(REPLACE) || id !== undefined;
  const acceptsStale = argv.includes(ACCEPT_STALE);
  if (replace && acceptsStale)
    throw new RingtideError(
      "CONFIG_CONFLICT",
      `command line: ${ACCEPT_STALE} keeps the node, so it cannot be replaced`,
    );
  return { replace, node: id === undefined ? undefined : Number(id), acceptsStale };
}
