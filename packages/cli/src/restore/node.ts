import { resolve } from "node:path";
import { type Backup, contentOfDirectory, Repository, restoreNode } from "@ringtide/backup";
import { bytesText, type Config, checkSeeds, counted, nullLogger, parseFlags } from "@ringtide/common";
import { createCompute, createMetrics, openLevelKv, readConfigFiles } from "@ringtide/common/node";
import { byteProgress, print, quoted, say } from "@ringtide/program";
import { CHOICE_FLAGS, MACHINE, PLACE, repositoryOptions, STORE_FLAGS, storeCommandLine } from "../backup/program.ts";

const USAGE = `$0 --from DEST --seeds LIST --name NEW [-c CONF_DIR] [--KEY VALUE ...]
$0 --from DEST --into HOST -sg PATH

The first form restores a whole cluster, on any number of machines. Run it on each of them before its node starts, with the same words. It reads the node's configuration as start-node.sh does, and fetches what that node is to have. Then start the nodes as always.

The second writes a part into a running cluster: restore.sh --into --help explains it.`;

export const RESTORE_FLAGS = {
  ...STORE_FLAGS,
  ...CHOICE_FLAGS,
  "without-ttl": { type: "boolean", default: false, describe: "no path has a time to live afterwards" },
} as const;

function parse(words: readonly string[]) {
  return storeCommandLine("restore.sh", words)
    .usage(USAGE)
    .option("from", { type: "string", demandOption: true, requiresArg: true, describe: PLACE })
    .option("seeds", { type: "string", requiresArg: true, describe: "the new nodes (default: seed_nodes)" })
    .option("name", { type: "string", requiresArg: true, describe: "of the new cluster (default: cluster_name)" })
    .options(RESTORE_FLAGS)
    .option("if-empty", {
      type: "boolean",
      default: false,
      describe: "end with 0 if the directory is a node's already",
    })
    .option("conf", { alias: "c", type: "string", default: "conf", describe: "directory of the configuration" })
    .option("home", { type: "string", default: ".", describe: "directory that its relative paths start from" })
    .example("$0 --from /mnt/backups --seeds 10.0.0.1:9003:40010:55560,10.0.0.2:9003:40010:55560 --name plant", "")
    .epilogue("Exit code: 0 when the node can start; 1 when it cannot; 130 after Ctrl-C.")
    .parserConfiguration({
      "duplicate-arguments-array": false,
      "unknown-options-as-args": true,
      "parse-positional-numbers": false,
    })
    .parseAsync();
}

/** Where a node with this configuration has its data. */
function placeOf({ dataDirs: [data = "data"], logDir }: Config, home: string) {
  const dataDirectory = resolve(home, data);
  const ports = { ...MACHINE, openKv: openLevelKv, logger: nullLogger, metrics: createMetrics() };
  return { ports, dataDirectory, logDirectory: logDir === "" ? `${dataDirectory}/log` : resolve(home, logDir) };
}

export interface Chosen {
  readonly repository: Repository;
  readonly backup: Backup;
  readonly acceptsLoss: boolean;
  readonly withoutTtl: boolean;
}

/** Restores the node that is going to start with this configuration. Returns a line for a person. */
export async function restoreAs(chosen: Chosen, config: Config, home: string): Promise<string> {
  const place = placeOf(config, home);
  const compute = createCompute({ threads: 1 });
  try {
    const options = { ...chosen, ...place, ports: { ...place.ports, compute }, config, progress: byteProgress() };
    const { isNew, groups, allGroups, sizeBytes } = await restoreNode(options);
    const { number, beganMs } = chosen.backup;
    const has = `${groups} of ${counted(allGroups, "group")}, ${bytesText(sizeBytes)}`;
    return `${place.dataDirectory} ${isNew ? "has" : "had"} its part of backup ${number} of ${new Date(beganMs).toJSON()}${isNew ? "" : " already"}: ${has}`;
  } finally {
    await compute.close();
  }
}

export async function restoreOwnNode(words: readonly string[], signal: AbortSignal): Promise<void> {
  const flags = await parse(words);
  const { seeds, name, home } = flags;
  const keys = {
    ...parseFlags(flags._.map(String)),
    ...(seeds !== undefined && { seed_nodes: seeds }),
    ...(name !== undefined && { cluster_name: name }),
  };
  const given = readConfigFiles({ directory: flags.conf, flags: keys }).config;
  const place = placeOf(given, home);
  // Without a number, "the newest" may be another one by now. With one, a directory of another plan is refused below.
  const isDone = ["node", ...(flags.backup === undefined ? ["restored"] : [])];
  if (flags.ifEmpty && isDone.includes((await contentOfDirectory(place)).is))
    return print(`${place.dataDirectory} has the data of a node: nothing is restored`);
  // There are never more replicas than nodes.
  const replicas = Math.min(given.defaultReplicaNum, given.seedNodes.length);
  const config = { ...given, defaultReplicaNum: replicas };
  checkSeeds(config, "seed");
  const repository = await Repository.open(await repositoryOptions(flags.from, flags, signal));
  const backup = await repository.choose(flags.backup);
  print(
    await restoreAs({ repository, backup, acceptsLoss: flags.acceptLoss, withoutTtl: flags.withoutTtl }, config, home),
  );
  const needed = { ...keys, ...(replicas < given.defaultReplicaNum && { default_replica_num: String(replicas) }) };
  const pairs = Object.entries(needed).filter(([key]) =>
    ["seed_nodes", "cluster_name", "default_replica_num"].includes(key),
  );
  const lines = pairs.map(([key, value]) => `${key}=${quoted(value)}`).join(", ");
  say(`start its node with start-node.sh${pairs.length === 0 ? "" : `. Its configuration has to say ${lines}`}`);
}
