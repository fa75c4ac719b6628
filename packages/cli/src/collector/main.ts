import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { operate } from "@ringtide/client";
import { hasCode, type Logger, parseAddress, sleep } from "@ringtide/common";
import {
  askInTurn,
  type CollectorConfig,
  type Credentials,
  createDisk,
  createLogger,
  createMetrics,
  holdingClock,
  readCollectorFile,
  systemClock,
} from "@ringtide/common/node";
import { Collector, type CollectorStatus } from "@ringtide/export";
import { netToNode, runService, type ServiceArguments, statusServer, takeLock } from "@ringtide/program";
import type { ExportsReport, OwnerDoor } from "@ringtide/proto";
import { Certificates, createNet, type Guests, type PortRules } from "@ringtide/rpc";
import { directoriesOf, requireSameDisk } from "./directories.ts";

/* The program that start-data-collector.sh runs. */

const USAGE = `Usage: start-data-collector.sh [-c CONF_DIR] [--home DIR] [--KEY VALUE ...]

Gives the rows of the nodes on this machine to the SyncTool, which exports them to tables. Run one on each machine of the cluster, as
the user of the nodes. A second one stands by. It runs in the foreground until SIGTERM or Ctrl-C.

  -c, --conf CONF_DIR   directory of data_collector.flags (default: conf)
  --home DIR            directory that relative paths start from (default: the current one)
  --KEY VALUE           overrides a key of the configuration file; docs/configuration.md has all keys
  --version             prints the version and ends

Examples:
  sbin/start-data-collector.sh --endpoint 10.0.0.1:8888
  sbin/start-data-collector.sh --data_dirs ringtide-local
`;

const LOCK_EVERY_MS = 500;

/** Returns false when the program was stopped before its turn. */
async function awaitLocks(locks: readonly string[], logger: Logger, signal: AbortSignal): Promise<boolean> {
  for (let taken = 0, hasSaid = false; !signal.aborted; )
    try {
      for (const path of locks.slice(taken)) {
        takeLock(path, "collects these rows already", "This one takes over when that ends");
        taken++;
      }
      return true;
    } catch (error) {
      if (!hasCode(error, "DATA_DIR_IN_USE")) throw error;
      if (!hasSaid) logger.info("this collector stands by", { reason: error.message });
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

/** A node says which tasks the visitor may see. */
async function shownTo(visitor: Credentials | undefined, status: CollectorStatus): Promise<CollectorStatus> {
  const doors = status.nodes
    .filter(({ trouble }) => trouble === undefined)
    .map(({ directory }) => JSON.parse(readFileSync(`${directory}/owner-door.json`, "utf8")) as OwnerDoor);
  const net = netToNode(doors[0]?.authorities);
  const { tasks } = await askInTurn(
    doors.map(({ address }) => parseAddress(address)),
    () => undefined,
    (address) => operate<ExportsReport>(address, { do: "exports" }, { net, ...visitor }),
  );
  const streams = status.streams.filter((one) => tasks.some(({ path }) => path === one.path));
  return { ...status, streams };
}

async function run({ home, ...place }: ServiceArguments, signal: AbortSignal): Promise<void> {
  const { config, warnings } = readCollectorFile(place);
  const logger = createLogger({ level: config.logLevel, destination: "stdout", sync: true });
  for (const warning of warnings) logger.warn(warning);
  const { nodes, locks } = directoriesOf(config, home);
  const rules = await rulesOf(config, home, logger);
  if (!(await awaitLocks(locks, logger, signal))) return;
  const disk = createDisk();
  for (const node of nodes) await requireSameDisk(disk, node);
  const server = statusServer("Ringtide collector", (visitor) => shownTo(visitor, collector.status));
  const pages: Guests = (socket, { refusal }) => {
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
