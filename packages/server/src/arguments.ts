import { resolve } from "node:path";
import { parseFlags, VERSION } from "@ringtide/common";
import type { ConfigPlace } from "@ringtide/common/node";
import type { NodeOptions } from "./node-options.ts";

const USAGE = `Usage: start-node.sh [-c CONF_DIR] [--KEY VALUE ...]

Starts one node. On its first start it waits for the other seeds of seed_nodes and forms the cluster with them; a data directory
that belongs to a cluster restarts from disk. It runs in the foreground until SIGTERM or Ctrl-C, which stop it cleanly.

  -c, --conf CONF_DIR   directory of ringtide-cluster.properties and ringtide-engine.properties (default: conf)
  --home DIR            directory that relative paths start from (default: the current one)
  --KEY VALUE           overrides a key of the configuration files; docs/configuration.md has all keys
  --version             prints the version and ends

RINGTIDE_ROOT_PASSWORD_FILE names a file with the password that root gets if it has none yet. Until then the node serves nobody.

Examples:
  sbin/start-node.sh
  sbin/start-node.sh -c /etc/ringtide --data_dirs /var/lib/ringtide
  sbin/start-node.sh --internal_meta_port 9005 --internal_data_port 40012 --cluster_rpc_port 55561 --data_dirs data2
`;

const ADD_USAGE = `Usage: add-node.sh [-c CONF_DIR] [--KEY VALUE ...] [--replace]

Starts one node and adds it to a running cluster; seed_nodes names any nodes of that cluster. The cluster then moves replicas to it.
A data directory that belongs to a member already just starts, as with start-node.sh, which also starts it from then on.

  -c, --conf CONF_DIR   directory of ringtide-cluster.properties and ringtide-engine.properties (default: conf)
  --home DIR            directory that relative paths start from (default: the current one)
  --replace             this node takes the place of the member with the same address, whose data directory is lost or an older copy
  --KEY VALUE           overrides a key of the configuration files; docs/configuration.md has all keys
  --version             prints the version and ends

Examples:
  sbin/add-node.sh --cluster_rpc_ip 10.0.0.4 --seed_nodes 10.0.0.1:9003:40010:55560,10.0.0.2:9003:40010:55560
  sbin/add-node.sh -c /etc/ringtide --replace
`;

/** The first argument with which add-node.sh runs the program. */
const ADD = "add";
const REPLACE = "--replace";

/** What the program prints instead of starting a node. Undefined when it starts one. */
export function textFor(argv: readonly string[]): string | undefined {
  if (argv.includes("--help") || argv.includes("-h")) return argv[0] === ADD ? ADD_USAGE : USAGE;
  return argv.includes("--version") ? `${VERSION}\n` : undefined;
}

export interface Arguments extends ConfigPlace {
  readonly home: string;
  /** Undefined for start-node.sh. */
  readonly join: NodeOptions["join"];
}

export function readArguments(argv: readonly string[]): Arguments {
  const isAdd = argv[0] === ADD;
  const given = isAdd ? argv.slice(1).filter((argument) => argument !== REPLACE) : argv;
  const join = isAdd ? { replace: argv.includes(REPLACE) } : undefined;
  // IoTDB's scripts take the directory without a flag.
  const first = given[0]?.startsWith("-") === false ? ["-c"] : [];
  const flags = { ...parseFlags([...first, ...given]) };
  const directory = flags["c"] ?? flags["conf"] ?? "conf";
  const home = resolve(flags["home"] ?? ".");
  delete flags["c"];
  delete flags["conf"];
  delete flags["home"];
  return { directory, home, flags, join };
}
