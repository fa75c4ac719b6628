import { resolve } from "node:path";
import { parseFlags, RingtideError, VERSION } from "@ringtide/common";
import type { ConfigPlace } from "@ringtide/common/node";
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

const ADD_USAGE = `Usage: add-node.sh [-c CONF_DIR] [--KEY VALUE ...] [--replace]

Starts one node and adds it to a running cluster, which then moves replicas to it. Set seed_nodes to any nodes of that
cluster. If the node is already a member, it simply starts. Use start-node.sh for later starts.

  -c, --conf CONF_DIR   directory of ringtide-cluster.properties and ringtide-engine.properties (default: conf)
  --home DIR            base directory for relative paths (default: the current directory)
  --replace             replaces the member with the same address, whose data directory is lost or a stale copy
  --KEY VALUE           overrides a configuration key (see docs/configuration.md)
  --version             prints the version and exits

Examples:
  sbin/add-node.sh --cluster_rpc_ip 10.0.0.4 --seed_nodes 10.0.0.1:9003:40010:55560,10.0.0.2:9003:40010:55560
  sbin/add-node.sh -c /etc/ringtide --replace
`;

/** The first argument that add-node.sh passes to the program. */
const ADD = "add";
const REPLACE = "--replace";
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
  const given = isAdd
    ? argv.slice(1).filter((argument) => argument !== REPLACE)
    : argv.filter((argument) => argument !== SINGLE);
  const join = isAdd ? { replace: argv.includes(REPLACE) } : undefined;
  // IoTDB's scripts take the configuration directory as a positional argument.
  const first = given[0]?.startsWith("-") === false ? ["-c"] : [];
  const flags = { ...parseFlags([...first, ...given]) };
  if (argv.includes(SINGLE)) {
    if ("seed_nodes" in flags)
      throw new RingtideError("CONFIG_CONFLICT", "command line: --single and --seed_nodes exclude each other");
    flags["seed_nodes"] = "self";
  }
  const directory = flags["c"] ?? flags["conf"] ?? "conf";
  const home = resolve(flags["home"] ?? ".");
  delete flags["c"];
  delete flags["conf"];
  delete flags["home"];
  return { directory, home, flags, join };
}
