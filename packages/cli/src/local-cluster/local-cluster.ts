import { existsSync, readdirSync, rmdirSync, rmSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { parseAddress } from "@ringtide/client";
import { RingtideError } from "@ringtide/common";
import { absolutePath, createDisk, directoryFlag, retrySync } from "@ringtide/common/node";
import { authoritiesFile } from "./node-tls.ts";
import { statusOf } from "./owner-connection.ts";
import { choosePorts, consecutivePorts, type NodePorts } from "./ports.ts";
import { endNode, isNodeRunning, readLog, spawnNode } from "./processes.ts";
import { groupsWithoutMajority, waitReady } from "./readiness.ts";
import {
  allNodesOf,
  firstOf,
  type LocalClusterState,
  type LocalNode,
  nodeOf,
  portOf,
  readState,
  removeState,
  requireState,
  seedList,
  seedOf,
  withNode,
  writeState,
} from "./state.ts";

export interface StartOptions {
  readonly directory: string;
  /** Defaults to the size of the existing cluster, or 3. */
  readonly nodes: number | undefined;
  /** Defaults to that of the existing cluster, or 3, or the number of nodes if that is lower. */
  readonly replicas: number | undefined;
  /** The first port. Defaults to that of the existing cluster, or any free range. */
  readonly basePort: number | undefined;
  /** With 10, the InfluxDB and MQTT ports of a new cluster follow `basePort` too. Defaults to 8. */
  readonly portsPerNode?: number | undefined;
  /** Configuration keys for every node. */
  readonly flags: Readonly<Record<string, string>>;
  /** Stored in the state of a new cluster. */
  readonly madeBy?: "quickstart";
  /** Called before any node starts. */
  readonly prepare?: (state: LocalClusterState) => Promise<void>;
  /** Told about each node that can no longer run, because the cluster has removed or fenced it. */
  readonly note?: (text: string) => void;
}

const DEFAULT_NODES = 3;
const MAX_NODES = 100;
const DEFAULT_REPLICAS = 3;
export const HOST = "127.0.0.1";
/** How long a starting node may go without progress. It exceeds the time that a node waits for a busy port. */
export const READY_MS = 90_000;
export const STOP_MS = 30_000;
const KILL_MS = 10_000;

/* What the log of a node says when it exits. A node that has already started logs its error as JSON. */
const REMOVED = /^(NODE_REMOVED: |this node was removed|\{"level":"fatal".*"code":"NODE_REMOVED")/m;
const FENCED = /(?:^NODE_REMOVED: |"code":"NODE_REMOVED","reason":")(the node of .*? is fenced: [^"\n]*)/m;
const EMPTIED = /^ALREADY_FORMED: /m;

/**
 * Starts a new cluster in the directory, or the stopped nodes of an existing one, and waits until all nodes serve. On
 * failure, kills only the nodes that this call started. A node that is no longer a member is no failure.
 */
export async function startCluster(options: StartOptions): Promise<LocalClusterState> {
  const directory = absolutePath(options.directory);
  const found = readState(directory);
  if (found === undefined) directoryFlag("--dir", options.directory);
  else refuseOther(found, options);
  let state = found ?? (await newState({ ...options, directory }));
  // Write the state first, so that no node is started if the directory is not writable.
  writeState(state);
  await options.prepare?.(state);
  const started: LocalNode[] = [];
  const logOffsets = new Map<number, number>();
  let departures: readonly Departure[];
  try {
    for (const node of state.nodes) {
      if (isNodeRunning(node)) continue;
      logOffsets.set(node.number, logSizeOf(node));
      const spawned = startNode(state, node);
      started.push(spawned);
      state = withNode(state, spawned);
      // Record the pid immediately, so that the launcher knows the process whatever happens next.
      writeState(state);
    }
    departures = await waitForMembers(state, started, logOffsets);
  } catch (error) {
    await Promise.all(started.map((node) => endNode(node, "SIGKILL", KILL_MS)));
    for (const node of started) state = withNode(state, { ...node, pid: 0 });
    writeState(state);
    throw error;
  }
  for (const { node, reason } of departures) {
    const { number } = node;
    const nodes = state.nodes.filter((other) => other.number !== number);
    state = { ...state, first: firstOf(state), nodes, departed: [...(state.departed ?? []), { ...node, pid: 0 }] };
    writeState(state);
    options.note?.(`${reason}. To delete the files of node ${number}, run: local-cluster.sh remove ${number}`);
  }
  return state;
}

interface Departure {
  readonly node: LocalNode;
  readonly reason: string;
}

/** Waits until the members serve, and returns the nodes that have exited because they are no members. */
async function waitForMembers(
  state: LocalClusterState,
  started: readonly LocalNode[],
  logOffsets: ReadonlyMap<number, number>,
): Promise<readonly Departure[]> {
  const logOf = ({ number, logFile }: LocalNode): string =>
    logOffsets.has(number) ? readLog(logFile, logOffsets.get(number)) : "";
  const exited: { readonly node: LocalNode; readonly error: unknown }[] = [];
  // A fenced node may serve until it reaches a survivor, so the second pass finds those that have exited since.
  for (const node of [...state.nodes, ...state.nodes]) {
    if (exited.some((one) => one.node === node)) continue;
    try {
      await waitReady([node], state.nodes, READY_MS, started);
    } catch (error) {
      if (isNodeRunning(node) || !(REMOVED.test(logOf(node)) || EMPTIED.test(logOf(node)))) throw error;
      exited.push({ node, error });
    }
  }
  const running = state.nodes.find(isNodeRunning);
  const departures: Departure[] = [];
  for (const { node, error } of exited) {
    if (running === undefined) throw error;
    // A seed whose directory was deleted does not know whether it is still a member.
    const { port } = parseAddress(node.rpc);
    if (!REMOVED.test(logOf(node)) && (await statusOf(running)).nodes.some(({ clientPort }) => clientPort === port))
      throw error;
    departures.push({
      node,
      reason: FENCED.exec(logOf(node))?.[1] ?? `node ${node.number} was removed from the cluster`,
    });
  }
  return departures;
}

function logSizeOf({ logFile }: LocalNode): number {
  return statSync(logFile, { throwIfNoEntry: false })?.size ?? 0;
}

/** Rejects options that differ from those with which the cluster was created. */
function refuseOther(found: LocalClusterState, options: StartOptions): void {
  const { nodes, replicas, basePort, flags } = options;
  const [first] = found.nodes;
  // The command that created the cluster stays valid after nodes have left.
  const seeds = firstOf(found).seeds.split(",");
  const other: [string, boolean][] = [
    [`--nodes ${nodes}`, nodes !== undefined && nodes !== found.nodes.length && nodes !== seeds.length],
    [`--replicas ${replicas}`, replicas !== undefined && replicas !== found.replicas],
    [`--base-port ${basePort}`, basePort !== undefined && !seeds[0]?.startsWith(`${HOST}:${basePort}:`)],
    ["--ports-per-node 10", options.portsPerNode === 10 && first !== undefined && !hasOneRange(first)],
    ...Object.entries(flags).map(([key, value]): [string, boolean] => [
      `--set ${key}=${value}`,
      found.flags[key] !== value,
    ]),
  ];
  for (const [flag, differs] of other) {
    if (differs) {
      throw new RingtideError(
        "CONFIG_CONFLICT",
        `the cluster in ${found.directory} was created without ${flag}: omit the flag, or use another directory`,
      );
    }
  }
}

/** In one range, a node's IoTDB, sync and InfluxDB ports are equally far apart. */
function hasOneRange({ iotdb, sync, influx }: LocalNode): boolean {
  if (iotdb === undefined || sync === undefined || influx === undefined) return false;
  const distance = (from: string, to: string): number => Number(portOf(to)) - Number(portOf(from));
  return distance(iotdb, sync) === distance(sync, influx);
}

async function newState(options: StartOptions): Promise<LocalClusterState> {
  const nodes = options.nodes ?? DEFAULT_NODES;
  const replicas = options.replicas ?? Math.min(DEFAULT_REPLICAS, nodes);
  if (!Number.isInteger(nodes) || nodes < 1 || nodes > MAX_NODES)
    throw new RingtideError("CONFIG_INVALID_VALUE", `--nodes must be 1 to ${MAX_NODES}`);
  if (!Number.isInteger(replicas) || replicas < 1)
    throw new RingtideError("CONFIG_INVALID_VALUE", "--replicas must be at least 1");
  otherDataDirectories(options.flags);
  const { basePort, portsPerNode } = options;
  const isOneRange = basePort !== undefined && portsPerNode === 10;
  const ports = await (isOneRange ? consecutivePorts(nodes, basePort) : choosePorts(nodes, basePort));
  await createDisk().mkdir(options.directory);
  return {
    format: 1,
    directory: options.directory,
    replicas,
    flags: options.flags,
    ...(options.madeBy === undefined ? {} : { madeBy: options.madeBy }),
    nodes: ports.map((port, i) => newNode(options.directory, i + 1, port)),
  };
}

/** Returns the directories that `--set data_dirs` adds to each node. Throws unless they are inside the node's own. */
function otherDataDirectories({ data_dirs: given = "data" }: StartOptions["flags"]): readonly string[] {
  const [first, ...others] = given.split(",").map((name) => name.trim());
  if (first === "data" && others.every((name) => /^\w[\w.-]*\/?$/.test(name))) return others;
  throw new RingtideError(
    "CONFIG_INVALID_VALUE",
    `--set data_dirs=${given}: each node of a local cluster needs its own directories, so list plain names after data, as in data_dirs=data,disk2`,
  );
}

/** Returns the state of a node that has not been started yet. */
export function newNode(directory: string, number: number, ports: NodePorts): LocalNode {
  const { rpc, meta, data, iotdb, sync, influx, mqtt } = ports;
  return {
    number,
    pid: 0,
    dataDirectory: `${nodeDirectory(directory, number)}/data`,
    logFile: `${nodeDirectory(directory, number)}/node.log`,
    rpc: `${HOST}:${rpc}`,
    meta: `${HOST}:${meta}`,
    data: `${HOST}:${data}`,
    iotdb: `${HOST}:${iotdb}`,
    sync: `${HOST}:${sync}`,
    http: `${HOST}:${rpc + 1}`,
    influx: `${HOST}:${influx}`,
    mqtt: `${HOST}:${mqtt}`,
  };
}

function nodeDirectory(directory: string, number: number): string {
  return `${directory}/node-${number}`;
}

export function removeNodeDirectory(directory: string, number: number): void {
  // Windows may still be closing the files of a process that has just ended.
  retrySync(() => rmSync(nodeDirectory(directory, number), { recursive: true, force: true, maxRetries: 10 }));
}

/** Returns the home directory and the configuration flags of a node. */
export function commandOf(state: LocalClusterState, node: LocalNode) {
  const { seeds } = firstOf(state);
  const isSeed = seeds.split(",").includes(seedOf(node));
  const others = state.nodes.filter(({ number }) => number !== node.number);
  const home = nodeDirectory(state.directory, node.number);
  const flags = {
    cluster_rpc_ip: HOST,
    internal_meta_port: portOf(node.meta),
    internal_data_port: portOf(node.data),
    cluster_rpc_port: portOf(node.rpc),
    http_port: String(Number(portOf(node.rpc)) + 1),
    rpc_port: node.iotdb === undefined ? "0" : portOf(node.iotdb),
    ...(node.sync !== undefined && { is_sync_enable: "true", sync_server_port: portOf(node.sync) }),
    ...(node.influx !== undefined && { influx_port: portOf(node.influx) }),
    ...(node.mqtt !== undefined && { mqtt_port: portOf(node.mqtt) }),
    seed_nodes: isSeed ? seeds : seedList(others),
    default_replica_num: String(state.replicas),
    ...state.flags,
    data_dirs: [node.dataDirectory, ...otherDataDirectories(state.flags).map((name) => `${home}/${name}`)].join(),
  };
  return { home, flags, isSeed };
}

/** Returns the addresses of a node's ports for HTTP, InfluxDB clients and MQTT, which `--set` may change or disable. */
export function dataAddressesOf(
  state: LocalClusterState,
  node: LocalNode,
): Pick<LocalNode, "http" | "influx" | "mqtt"> {
  const { http_port: http, influx_port: influx = "0", mqtt_port: mqtt = "0" } = commandOf(state, node).flags;
  const open = Object.entries({ http, influx, mqtt }).filter(([, port]) => Number(port) !== 0);
  return Object.fromEntries(open.map(([name, port]) => [name, `${HOST}:${port}`]));
}

/** Returns undefined if the node's HTTP port is disabled. */
export function consoleUrlOf(state: LocalClusterState, node: LocalNode): string | undefined {
  const { http } = dataAddressesOf(state, node);
  return http && `${node.authorities ? "https" : "http"}://${http}/`;
}

/** The file with the secret that the cluster had when the node was added, if it had one. */
export function secretFileOf({ directory }: LocalClusterState, { number }: LocalNode): string {
  return `${nodeDirectory(directory, number)}/secret`;
}

/** Starts a stopped node. A node that is not a seed joins the cluster if it is not a member yet. */
export function startNode(state: LocalClusterState, node: LocalNode): LocalNode {
  const { home, flags, isSeed } = commandOf(state, node);
  const sharedReceivers = `${state.directory}/alert-receivers.json`;
  const secretFile = secretFileOf(state, node);
  // A rotation may have retired the value that the cluster was started with.
  const secret = existsSync(secretFile) && { internal_secret: "", internal_secret_file: secretFile };
  const spawned = spawnNode(node, { home, alert_receivers_file: sharedReceivers, ...flags, ...secret }, !isSeed);
  return { ...node, ...spawned, authorities: authoritiesFile(flags, home) };
}

/** Stops the tables gateway and all nodes cleanly, and keeps their data. */
export async function stopCluster(directory: string): Promise<LocalClusterState> {
  const state = requireState(resolve(directory));
  if (state.tables !== undefined) await endNode(state.tables, "SIGTERM", STOP_MS);
  await Promise.all(state.nodes.map((node) => endNode(node, "SIGTERM", STOP_MS)));
  const stopped = { ...state, nodes: state.nodes.map((node) => ({ ...node, pid: 0 })) };
  writeState(stopped);
  return stopped;
}

/** Kills one node with SIGKILL, to simulate a crash. */
export async function killNode(directory: string, number: number): Promise<LocalClusterState> {
  const state = requireState(resolve(directory));
  const node = nodeOf(state, number);
  await endNode(node, "SIGKILL", KILL_MS);
  const changed = withNode(state, { ...node, pid: 0 });
  writeState(changed);
  return changed;
}

/**
 * Restarts one node, and waits until it serves. If too few other nodes are running for that, waits only until it
 * listens, and passes an explanation to `note`. Throws NODE_REMOVED if the node was removed or fenced.
 */
export async function restartNode(
  directory: string,
  number: number,
  note: (text: string) => void = () => undefined,
): Promise<LocalClusterState> {
  const state = requireState(resolve(directory));
  const node = nodeOf(state, number);
  await endNode(node, "SIGTERM", STOP_MS);
  const logOffset = logSizeOf(node);
  const started = startNode(state, { ...node, pid: 0 });
  const changed = withNode(state, started);
  writeState(changed);
  let groups: readonly string[];
  try {
    await waitReady([started], changed.nodes, READY_MS);
    groups = await groupsWithoutMajority(started, changed.nodes);
  } catch (error) {
    const message = removalMessage(state.directory, number, readLog(node.logFile, logOffset));
    throw message === undefined ? error : new RingtideError("NODE_REMOVED", message, { cause: error });
  }
  const down = changed.nodes.filter((other) => !isNodeRunning(other)).map((other) => other.number);
  if (groups.length > 0)
    note(
      `node ${number} is listening, but there is no majority for ${groups.join(", ")}: restart more of the nodes ${down.join(", ")}`,
    );
  return changed;
}

/** Explains why a node cannot run again. Returns undefined if it was neither removed nor fenced. */
function removalMessage(directory: string, number: number, log: string): string | undefined {
  // The node's own message warns that its files may have the only copy of some rows.
  const fenced = FENCED.exec(log);
  if (fenced !== null) return fenced[1];
  // A concurrent `remove` deletes the log, but updates the state first.
  const isListed = requireState(directory).nodes.some((other) => other.number === number);
  if (isListed && !REMOVED.test(log)) return undefined;
  return `node ${number} was removed from the cluster and cannot run again. To add a new node, run: local-cluster.sh add`;
}

/** Kills the nodes and removes their directories, and the cluster's directory if it is then empty. */
export async function destroyCluster(directory: string): Promise<void> {
  const path = resolve(directory);
  const state = readState(path);
  if (state?.tables !== undefined) await endNode(state.tables, "SIGKILL", KILL_MS);
  for (const node of state?.nodes ?? []) await endNode(node, "SIGKILL", KILL_MS);
  for (const node of state === undefined ? [] : allNodesOf(state)) removeNodeDirectory(path, node.number);
  removeState(path);
  if (existsSync(path) && readdirSync(path).length === 0) rmdirSync(path);
}
