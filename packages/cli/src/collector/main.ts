import { resolve } from "node:path";
import { operate } from "@ringtide/client";
import { hasCode, type Logger, parseAddress, sleep } from "@ringtide/common";
import {
  askInTurn,
  type CollectorConfig,
  createDisk,
  createLogger,
  createMetrics,
  holdingClock,
  readCollectorFile,
  systemClock,
} from "@ringtide/common/node";
import { Collector, type CollectorStatus } from "@ringtide/export";
import { netToNode, runService, type ServiceArguments, statusServer, takeLock, type Visitor } from "@ringtide/program";
import { Certificates, createNet, type FallbackProtocol, type PortRules } from "@ringtide/rpc";
import { ownerEndpointOf } from "../owner-endpoint.ts";
import { directoriesOf, requireSameDisk } from "./directories.ts";

/* Entry point of start-data-collector.sh. */

const USAGE = `Usage: start-data-collector.sh [-c CONF_DIR] [--home DIR] [--KEY VALUE ...]

Stream the rows of the nodes on this machine to the SyncTool, which exports them to tables. Run one collector on
each machine of the cluster, as the same user as the nodes. A second collector acts as a standby. Runs in the
foreground until SIGTERM or Ctrl-C.

Options:
  -c, --conf CONF_DIR   directory of data_collector.flags (default: conf)
  --home DIR            base directory for relative paths (default: the current directory)
  --KEY VALUE           override a configuration key; see docs/configuration.md
  --version             print the version and exit

Examples:
  sbin/start-data-collector.sh --endpoint 10.0.0.1:8888
  sbin/start-data-collector.sh --data_dirs ringtide-local
`;

const LOCK_EVERY_MS = 500;

/** Waits as a standby until it holds all locks. Returns false if the program is stopped first. */
async function awaitLocks(locks: readonly string[], logger: Logger, signal: AbortSignal): Promise<boolean> {
  for (let taken = 0, hasSaid = false; !signal.aborted; )
    try {
      for (const path of locks.slice(taken)) {
        takeLock(path, "is already collecting from this node", "This collector takes over when it exits");
        taken++;
      }
      return true;
    } catch (error) {
      if (!hasCode(error, "DATA_DIR_IN_USE")) throw error;
      if (!hasSaid) logger.info("collector is on standby", { reason: error.message });
      hasSaid = true;
      await sleep(holdingClock, LOCK_EVERY_MS);
    }
  return false;
}

async function rulesOf(config: CollectorConfig, home: string, logger: Logger): Promise<PortRules> {
  const { ipWhiteList: allowed, tlsCertificate, tlsKey, tlsAuthorities, endpoint } = config;
  if (tlsCertificate === "") return { allowed };
  const files = {
    tls_certificate: resolve(home, tlsCertificate),
    tls_key: resolve(home, tlsKey),
    tls_authorities: resolve(home, tlsAuthorities),
  };
  const certificates = await Certificates.open({ files, host: endpoint.host, clock: systemClock, logger });
  return { allowed, tls: { certificates, isRequired: true, asksCertificate: false } };
}

/** Filters the status to the tasks that the visitor may see, according to a node. */
async function shownTo(visitor: Visitor, status: CollectorStatus): Promise<CollectorStatus> {
  const endpoints = status.nodes
    .filter(({ trouble }) => trouble === undefined)
    .map(({ directory }) => ownerEndpointOf(directory));
  const net = netToNode(endpoints[0]?.authorities);
  const { tasks } = await askInTurn(
    endpoints.map(({ address }) => parseAddress(address)),
    () => undefined,
    (address) => operate(address, { do: "exports" }, { net, ...visitor }),
  );
  const streams = status.streams.filter((one) => tasks.some(({ path }) => path === one.path));
  return { ...status, streams };
}

async function run({ home, ...place }: ServiceArguments, signal: AbortSignal): Promise<void> {
  const { config, warnings } = readCollectorFile(place);
  const logger = createLogger({ level: config.logLevel, destination: "stdout", sync: true });
  for (const warning of warnings) logger.warn(warning);
  const { nodes, locks, skipped } = directoriesOf(config, home);
  for (const directory of skipped)
    logger.info("skipping a directory in data_dirs: only the first directory of each node is needed", { directory });
  const rules = await rulesOf(config, home, logger);
  if (!(await awaitLocks(locks, logger, signal))) return;
  const disk = createDisk();
  for (const node of nodes) await requireSameDisk(disk, node);
  const server = statusServer("Ringtide collector", (visitor) => shownTo(visitor, collector.status));
  const pages: FallbackProtocol = (socket, { refusal }) => {
    if (refusal === undefined) server.emit("connection", socket);
    else socket.destroy();
  };
  const net = createNet({ logger, metrics: createMetrics(), clock: holdingClock, rulesOf: () => rules, pages });
  const collector: Collector = new Collector(
    { disk, clock: holdingClock, logger, net, netToNode },
    {
      ...{ endpoint: config.endpoint, nodes, requestTimeoutMs: config.requestTimeoutMs },
      ...{ packBytes: config.maxPackSize, unwrittenBytes: config.socketMaxUnwrittenBytes },
    },
  );
  await collector.run(signal);
}

runService({ name: "data-collector", file: "data_collector.flags", usage: USAGE, run });
