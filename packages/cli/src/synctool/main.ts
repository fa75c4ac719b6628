import { resolve } from "node:path";
import { operate } from "@ringtide/client";
import { addressText } from "@ringtide/common";
import {
  absolutePath,
  allowedFileName,
  askInTurn,
  createDisk,
  createLogger,
  createMetrics,
  holdingClock,
  limitGarbage,
  readSyncToolFile,
  releaseMemoryWhenIdle,
  type SyncToolConfig,
  systemRandom,
} from "@ringtide/common/node";
import { SyncTool, type SyncToolSettings } from "@ringtide/export";
import { defaultStoreIn, type Environment, openStore } from "@ringtide/object-store";
import {
  credentialsOf,
  netWith,
  runService,
  type ServiceArguments,
  statusServer,
  tlsOf,
  type Visitor,
} from "@ringtide/program";
import { destinationUrl, withStore } from "@ringtide/proto";
import { PortOpener } from "@ringtide/rpc";

/* Entry point of start-synctool.sh. */

const USAGE = `Usage: start-synctool.sh [-c CONF_DIR] [--home DIR] [--KEY VALUE ...]

Write the tables of the export tasks created with synctool-helper.sh. Run it on any machine that can reach the
cluster, its collectors and the destinations. A second SyncTool acts as a standby. Runs in the foreground until
SIGTERM or Ctrl-C.

Options:
  -c, --conf CONF_DIR   directory of synctool.properties (default: conf)
  --home DIR            base directory for relative paths (default: the current directory)
  --KEY VALUE           override a configuration key; see docs/configuration.md
  --version             print the version and exit

Examples:
  sbin/start-synctool.sh --nodes 10.0.0.1:55560 --destinations s3://archive
  sbin/start-synctool.sh --destinations file:///tmp/lake --commit_interval_ms 5000
`;

const DAY_MS = 24 * 3_600_000;
const KEEPALIVE_INTERVAL_MS = 5000;
const SILENCE_MS = 10_000;
/**
 * Memory per row group value. Compaction holds nine row groups (eight inputs, one output) at up to 100 bytes per value.
 */
const BYTES_A_GROUP_VALUE = 1024;
/**
 * The blocks of a commit wait on disk, but their locations are in memory, and a small block is hardly larger than its
 * location.
 */
const COMMIT_SHARE = 1 / 8;

async function settingsOf(config: SyncToolConfig, home: string, environment: Environment): Promise<SyncToolSettings> {
  const defaultStore = await defaultStoreIn(environment);
  const workName = allowedFileName(`${config["server.host"]}-${config["server.port"]}`);
  return {
    address: addressText({ host: config["server.host"], port: config["server.port"] }),
    nodes: config.nodes,
    credentials: credentialsOf(config, home),
    destinations: config.destinations.map((place) => destinationUrl(withStore(place, defaultStore))),
    defaultStore,
    commitIntervalMs: config.commitIntervalMs,
    commitBytes: Math.floor(config.memoryLimitBytes * COMMIT_SHARE),
    groupValues: Math.floor(config.memoryLimitBytes / BYTES_A_GROUP_VALUE),
    // Only one process can bind the port, so the port also locks this directory.
    workDirectory: absolutePath(workName, absolutePath(config.workDir, home)),
    keepRemovedMs: config.keepRemovedDays * DAY_MS,
    tablePerMeasurement: config.tablePerMeasurement,
  };
}

async function run({ home, ...place }: ServiceArguments, signal: AbortSignal): Promise<void> {
  const { config, warnings } = readSyncToolFile(place);
  limitGarbage(config.memoryLimitBytes);
  releaseMemoryWhenIdle(config.memoryLimitBytes);
  const logger = createLogger({ level: config.logLevel, destination: "stdout", sync: true });
  for (const warning of warnings) logger.warn(warning);
  const hadoop = config["hadoop.conf.dir"];
  const environment = { ...process.env, ...(hadoop !== "" && { HADOOP_CONF_DIR: resolve(home, hadoop) }) };
  const settings = await settingsOf(config, home, environment);
  const tls = tlsOf(config, home);
  const net = netWith(tls, KEEPALIVE_INTERVAL_MS);
  const ports = { disk: createDisk(), clock: holdingClock, random: systemRandom, logger, net };
  const tool = new SyncTool({ ...ports, openStore: (url) => openStore(url, { ...ports, environment }) }, settings);
  const statusFor = async (visitor: Visitor): Promise<object> => {
    const { tasks } = await askInTurn(
      config.nodes,
      () => undefined,
      (address) => operate(address, { do: "exports" }, { net, ...visitor }),
    );
    return { ...tool.progress, trouble: tool.trouble, tasks };
  };
  const server = statusServer("Ringtide SyncTool", statusFor, { refusesOtherMachines: tls !== undefined });
  await new PortOpener({}, { ...ports, metrics: createMetrics() }).open(
    server,
    { host: config["server.host"], port: config["server.port"] },
    { silenceMs: SILENCE_MS, names: ["http/1.1"], refusePlain: (socket) => socket.destroy() },
  );
  await tool.run(signal);
}

runService({ name: "synctool", file: "synctool.properties", usage: USAGE, run });
