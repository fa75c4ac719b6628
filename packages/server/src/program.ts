import { flushCompileCache } from "node:module";
import { resolve } from "node:path";
import { isFencedError, type Ports } from "@ringtide/cluster";
import {
  asRingtideError,
  bindHostOf,
  type Config,
  checkStart,
  isLoopback,
  type LoadedConfig,
  type Logger,
  msText,
  printable,
  printableLines,
  RingtideError,
  type Timer,
} from "@ringtide/common";
import {
  absolutePath,
  asDiskError,
  createCompute,
  createDisk,
  createLogger,
  createMetrics,
  holdingClock,
  limitGarbage,
  machineMemory,
  openFileLimit,
  openLevelKv,
  readConfigFiles,
  releaseUnusedMemory,
  scryptPasswords,
  systemClock,
  systemRandom,
  threadCounts,
  writeRunFile,
} from "@ringtide/common/node";
import { systemHttp } from "@ringtide/common/node/http";
import { systemMailer } from "@ringtide/common/node/mail";
import { CLIENT_SERVICE } from "@ringtide/proto";
import { createNet, type NetOptions } from "@ringtide/rpc";
import { loadGrammar } from "@ringtide/sql";
import { type Arguments, readArguments, textFor } from "./arguments.ts";
import { auditTo } from "./audit-log.ts";
import { consoleUrl } from "./console/files.ts";
import { checkDirectories, hasCluster, requireMountedDisk } from "./directories.ts";
import { openEndpointRules } from "./endpoints/endpoint-rules.ts";
import { RealSockets } from "./endpoints/sockets.ts";
import { reportRetries } from "./file-retries.ts";
import { firstPasswordOption } from "./first-password-file.ts";
import { Node } from "./node.ts";
import type { NodeOptions } from "./node-options.ts";
import { OpenFileBudget } from "./open-file-budget.ts";
import { OPEN_TO_ALL } from "./operator/reports.ts";
import { issueOwnerKey, ownerEndpoint, writeOwnerEndpoint } from "./owner-files.ts";
import { stayAliveUntil, stopBySignal } from "./process.ts";
import { ReceiversFile } from "./receivers-file.ts";
import { ConfigReload } from "./reload.ts";

/* The program that start-node.sh and add-node.sh run. */

/** Wraps or replaces the real environment interfaces (clock, disk, network and so on) that a node receives. */
type WrapPorts = (ports: Ports) => Ports;

/** Runs one node with the given command-line arguments, until SIGTERM. */
export function runProgram(argv: readonly string[], wrap: WrapPorts = (ports) => ports): void {
  const text = textFor(argv);
  if (text !== undefined) {
    process.stdout.write(text);
    return;
  }
  run(argv, wrap).catch((error: unknown) => {
    const known = asDiskError(error);
    process.stderr.write(`${known.code}: ${printable(known.message)}\n`);
    if (known.code === "INTERNAL") process.stderr.write(`${printableLines(known.stack ?? "")}\n`);
    process.exit(known.code === "SHUTTING_DOWN" ? 0 : exitCodeOf(known));
  });
}

/** The systemd unit does not restart a node after this exit code. */
const EXIT_FENCED = 78;

function exitCodeOf(error: RingtideError): number {
  return isFencedError(error) ? EXIT_FENCED : 1;
}

const MACHINE = { clock: systemClock, random: systemRandom, openKv: openLevelKv };

async function run(argv: readonly string[], wrap: WrapPorts): Promise<void> {
  const args = readArguments(argv);
  const { config, warnings, settings } = readConfigFiles(args);
  const logger = createLogger({ level: config.logLevel, destination: "stdout", sync: false });
  for (const warning of warnings) logger.warn(warning);
  const { reload, receivers } = followFiles(args, { config, settings }, logger);
  reload.follow(({ logLevel }) => logger.setLevel(logLevel));
  logger.info("memory budget", { bytes: config.memoryBudgetBytes });
  limitGarbage(config.memoryBudgetBytes);
  const dataDirectory = absolutePath(config.dataDirs[0] ?? "data", args.home);
  const firstFormation = !hasCluster(dataDirectory);
  const metrics = createMetrics();
  const stop = new AbortController();
  const environment = { logger, metrics, clock: systemClock, signal: stop.signal };
  const { net, disk, compute, ...connections } = await openResources(config, args.home, environment);
  const resolves = (host: string) => net.resolves(host);
  await requireMountedDisk(disk, args.home, config, args.join?.replace === true);
  await checkStart(config, { mode: args.join === undefined ? "seed" : "add", firstFormation, resolves });
  const firstPassword = firstPasswordOption(firstFormation);
  await checkDirectories(disk, args.home, config);
  // From here on, stop-node.sh can stop this process. That matters because the wait for other seeds may be long.
  writeRunFile(args.home, "node", { metaPort: config.internalMetaPort });
  // Otherwise the first statement would block the event loop, and with it the heartbeats.
  loadGrammar();
  const fail = (error: unknown) => die(logger, error);
  const removal = Promise.withResolvers<Error>();
  const giveUp =
    firstFormation && args.join === undefined ? formationTimer(config.formationTimeoutMs, stop) : undefined;
  const node = Node.start({
    config,
    reload,
    receivers,
    http: systemHttp,
    mailer: systemMailer,
    home: args.home,
    ports: wrap({ ...MACHINE, disk, net, compute, ...writeThreads(config), logger, metrics }),
    parsing: createCompute({ threads: 1, isUrgent: true }),
    scans: scanThreads(config),
    heapLimitBytes: machineMemory().heapLimitBytes,
    issueOwnerKey: () => issueOwnerKey(disk, dataDirectory),
    ...firstPassword,
    ...accessOptions(args.home, config, logger),
    onFatal: fail,
    onRemoved: removal.resolve,
    join: args.join,
    signal: stop.signal,
    resolves,
    ...connections,
  });
  // The timers of this clock keep the process alive, so a hung shutdown cannot exit as if it were clean.
  const heed = stopBySignal({ clock: holdingClock, logger, graceMs: config.shutdownGraceMs, die: fail }, (signal) => {
    stop.abort(new RingtideError("SHUTTING_DOWN", `stopped by ${signal}`));
    node.then((running) => running.close()).then(() => process.exit(0), fail);
  });
  removal.promise.then(() => {
    // `removalMessage` in local-cluster.ts looks for this line.
    process.stderr.write("this node was removed from the cluster and is stopping\n");
    heed("its removal from the cluster");
  }, fail);
  stayAliveUntil(node);
  const { cluster } = await node;
  if (connections.openFiles !== undefined) connections.openFiles.nodeCount = () => cluster.members.length;
  giveUp?.cancel();
  await writeOwnerEndpoint(disk, dataDirectory, ownerEndpoint(config, args.home));
  warnWhenOpen(await node, config, logger);
  releaseUnusedMemory(config.memoryBudgetBytes);
  announceReady(cluster, config);
  // The compaction thread starts later, under load, and can reuse the code compiled so far.
  flushCompileCache();
}

/** Sets up the compaction threads, and the network and the disk, which share the open file limit. */
async function openResources(
  config: Config,
  home: string,
  environment: NetOptions,
): Promise<Pick<Ports, "net" | "disk" | "compute"> & Pick<NodeOptions, "sockets" | "certificates" | "openFiles">> {
  const onRetried = reportRetries(environment);
  const disk = createDisk({ onRetried });
  const compute = createCompute({ threads: threadCounts(config).compaction, onRetried });
  const limit = openFileLimit();
  const openFiles = limit === undefined ? undefined : new OpenFileBudget(limit, config, { ...environment, disk });
  if (openFiles !== undefined)
    environment.logger.info("open file limit", { limit, maxClientConnections: openFiles.connections.limit() });
  const rules = await openEndpointRules(config, home, environment, openFiles);
  const sockets = new RealSockets(config, rules, environment);
  const fallbackProtocolOf = (service: string) => (service === CLIENT_SERVICE ? sockets.admit : undefined);
  const net = createNet({ ...environment, ...rules.net, fallbackProtocolOf });
  return {
    net,
    disk: openFiles?.dataFiles.disk ?? disk,
    compute,
    sockets,
    certificates: rules.certificates,
    openFiles,
  };
}

/** Sets up what a running node reads again: its configuration and its receivers of alerts. */
function followFiles(
  args: Arguments,
  running: Pick<LoadedConfig, "config" | "settings">,
  logger: Logger,
): Required<Pick<NodeOptions, "reload" | "receivers">> {
  const file = new ReceiversFile(resolve(args.home, running.config.alertReceiversFile), systemClock, logger);
  const read = () => {
    const loaded = readConfigFiles(args);
    file.load(resolve(args.home, loaded.config.alertReceiversFile));
    return loaded;
  };
  return { reload: new ConfigReload(running, read, logger), receivers: () => file.config };
}

function announceReady(cluster: Node["cluster"], config: Config): void {
  // Scripts wait for this exact line.
  process.stderr.write(`ready: clients on ${config.clusterRpcIp}:${config.clusterRpcPort}\n`);
  // The first user of a single node reads the terminal, where the log line with this address is hard to find.
  if (config.seedNodes.length === 0 && config.httpPort > 0 && cluster.localStatus().unopenedPorts?.http === undefined)
    process.stderr.write(`web console: ${consoleUrl({ host: bindHostOf(config), port: config.httpPort }, config)}\n`);
}

function accessOptions(home: string, { auditLog }: Config, logger: Logger): Pick<NodeOptions, "passwords" | "audit"> {
  // Tools such as logrotate may rename the file.
  const own = () => createLogger({ level: "info", destination: resolve(home, auditLog), sync: false });
  return { passwords: scryptPasswords, audit: auditTo(auditLog === "" ? logger : own(), systemClock) };
}

function warnWhenOpen({ cluster, sessions }: Node, config: Config, logger: Logger): void {
  if (!cluster.metaState.access.isOpen || isLoopback(bindHostOf(config))) return;
  if (sessions.otherMachines.status.are !== "refused") logger.warn(OPEN_TO_ALL);
  else logger.info("other machines cannot log in as root until it has a password: run `ringtide set-root-password`");
}

function die(logger: Logger, error: unknown): never {
  const known = asRingtideError(error);
  logger.fatal("the node stops", { code: known.code, reason: known.message, stack: known.stack });
  // A normal exit waits for the threads that run file calls, and one of them will never return.
  if (known.details["isHung"] === true) process.kill(process.pid, "SIGKILL");
  process.exit(exitCodeOf(known));
}

/** Aborts the wait for the other seeds after `timeoutMs`. Returns undefined if the wait is unlimited. */
function formationTimer(timeoutMs: number, stop: AbortController): Timer | undefined {
  if (timeoutMs === 0) return undefined;
  return systemClock.setTimer(timeoutMs, () => {
    stop.abort(
      new RingtideError("NOT_FORMED", `not all seeds responded within formation_timeout_ms (${msText(timeoutMs)})`),
    );
  });
}

function writeThreads(config: Config): Pick<Ports, "writeThreads" | "flushCompute"> {
  const count = threadCounts(config).write;
  if (count === 0) return {};
  // Each request has at most one task, so the requests limit the queue.
  const compute = createCompute({ threads: count, isUrgent: true, maxQueued: Number.POSITIVE_INFINITY });
  // A flush takes seconds, so it must not occupy a thread that requests wait for.
  return { writeThreads: { count, compute }, flushCompute: createCompute({ threads: 1, isUrgent: true }) };
}

/** The heap of a scan thread without the results of its task. */
const SCAN_HEAP_BYTES = 256 * 1024 * 1024;
/** A quarter of this did not reduce the time for garbage collection. A small budget gets less, and so less garbage. */
const SCAN_BALLAST_BYTES = 128 * 1024 * 1024;

function scanThreads(config: Config): NodeOptions["scans"] {
  const count = threadCounts(config).query;
  const heapLimitBytes = SCAN_HEAP_BYTES + 2 * config.queryMemoryBytes;
  const ballastBytes = Math.min(SCAN_BALLAST_BYTES, Math.floor(config.memoryBudgetBytes / 8));
  // The memory of queries limits the queue.
  const limits = { maxQueued: Number.POSITIVE_INFINITY, heapLimitBytes, ballastBytes };
  return { count, compute: createCompute({ threads: count, ...limits }) };
}
