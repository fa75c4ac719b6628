import { type Backup, contentOfDirectory, Repository, restoreNode } from "@ringtide/backup";
import {
  bytesText,
  type Config,
  checkSeeds,
  counted,
  foundingConfig,
  isLoopback,
  nullLogger,
  parseFlags,
} from "@ringtide/common";
import {
  absolutePath,
  createCompute,
  createMetrics,
  openLevelKv,
  prepareDataDirectory,
  protectNewDirectory,
  readConfigFiles,
  shellQuoted,
} from "@ringtide/common/node";
import { byteProgress, print, say } from "@ringtide/program";
import { CHOICE_FLAGS, MACHINE, PLACE, repositoryOptions, STORE_FLAGS, storeCommandLine } from "../backup/program.ts";

const USAGE = `$0 --from DEST --seeds LIST --name NEW [-c CONF_DIR] [--KEY VALUE ...]
$0 --from DEST --into HOST -sg PATH

The first form restores a whole cluster onto any number of machines. Run it with the same arguments on each machine, then start the nodes as usual. It reads the node's configuration as start-node.sh does, and downloads only that node's replicas.

The second form restores one path into a running cluster; see restore.sh --into --help.`;

export const RESTORE_FLAGS = {
  ...STORE_FLAGS,
  ...CHOICE_FLAGS,
  "without-ttl": { type: "boolean", default: false, describe: "remove all TTLs from the restored cluster" },
} as const;

function parse(words: readonly string[]) {
  return storeCommandLine("restore.sh", words)
    .usage(USAGE)
    .option("from", { type: "string", demandOption: true, requiresArg: true, describe: PLACE })
    .option("seeds", { type: "string", requiresArg: true, describe: "seeds of the new cluster (default: seed_nodes)" })
    .option("name", { type: "string", requiresArg: true, describe: "name of the new cluster (default: cluster_name)" })
    .options(RESTORE_FLAGS)
    .option("if-empty", {
      type: "boolean",
      default: false,
      describe: "do nothing and exit with 0 if the data directory already belongs to a node",
    })
    .option("conf", { alias: "c", type: "string", default: "conf", describe: "configuration directory" })
    .option("home", { type: "string", default: ".", describe: "base directory for relative paths" })
    .example("$0 --from /mnt/backups --seeds 10.0.0.1:9003:40010:55560,10.0.0.2:9003:40010:55560 --name plant", "")
    .epilogue("Exit code: 0 if the node is ready to start, 1 if not, 130 after Ctrl-C.")
    .parserConfiguration({
      "duplicate-arguments-array": false,
      "unknown-options-as-args": true,
      "parse-positional-numbers": false,
    })
    .parseAsync();
}

/** Resolves the data and log directories of a node with this configuration. */
export function placeOf({ dataDirs: [data = "data", ...others], logDir }: Config, home: string) {
  const dataDirectory = absolutePath(data, home);
  const ports = { ...MACHINE, openKv: openLevelKv, logger: nullLogger, metrics: createMetrics() };
  const otherDataDirectories = others.map((other) => absolutePath(other, home));
  const logDirectory = logDir === "" ? `${dataDirectory}/log` : absolutePath(logDir, home);
  return { ports, dataDirectory, otherDataDirectories, logDirectory };
}

export interface Chosen {
  readonly repository: Repository;
  readonly backup: Backup;
  readonly acceptsLoss: boolean;
  readonly withoutTtl: boolean;
}

/** Restores the node that will start with this configuration, and returns a summary line. */
export async function restoreAs(chosen: Chosen, config: Config, home: string): Promise<string> {
  const place = placeOf(config, home);
  for (const directory of [place.dataDirectory, ...place.otherDataDirectories])
    await prepareDataDirectory(place.ports.disk, directory);
  if (config.logDir !== "") await protectNewDirectory(place.logDirectory);
  const compute = createCompute({ threads: 1 });
  try {
    const options = { ...chosen, ...place, ports: { ...place.ports, compute }, config, progress: byteProgress() };
    const { isNew, groups, allGroups, sizeBytes } = await restoreNode(options);
    const { number, beganMs } = chosen.backup;
    const has = `${groups} of ${counted(allGroups, "group")}, ${bytesText(sizeBytes)}`;
    const where = [place.dataDirectory, ...place.otherDataDirectories].join();
    return `${where} ${isNew ? "restored" : "was already restored"} from backup ${number} of ${new Date(beganMs).toJSON()}: ${has}`;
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
  const given = foundingConfig(readConfigFiles({ directory: flags.conf, flags: keys }).config);
  const place = placeOf(given, home);
  // Without --backup, the newest backup may have changed since the directory was restored, so accept any. With it,
  // `restoreAs` rejects a directory that was restored differently.
  const isDone = ["node", ...(flags.backup === undefined ? ["restored"] : [])];
  if (flags.ifEmpty && isDone.includes((await contentOfDirectory(place)).is))
    return print(`${place.dataDirectory} already belongs to a node: nothing was restored`);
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
  const lines = pairs.map(([key, value]) => `${key}=${shellQuoted(value)}`).join(", ");
  say(`start the node with start-node.sh${pairs.length === 0 ? "" : `. Its configuration must set ${lines}`}`);
  const { seedNodes, internalSecret, internalSecretFile } = given;
  const needsSecret = seedNodes.length > 1 && seedNodes.some(({ host }) => !isLoopback(host));
  if (needsSecret && internalSecret === "" && internalSecretFile === "")
    say("a backup has no cluster secret: run secret.sh --new once, and set its output as internal_secret on all nodes");
}
