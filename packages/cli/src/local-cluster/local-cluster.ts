import { existsSync, readdirSync, rmdirSync, rmSync } from "node:fs";
import { resolve } from "node:path";
import { RingtideError } from "@ringtide/common";
import { createDisk } from "@ringtide/common/node";
import { authoritiesFile } from "./node-tls.ts";
import { choosePorts, type NodePorts } from "./ports.ts";
import { endNode, isNodeRunning, spawnNode } from "./processes.ts";
import { groupsWithoutMajority, waitReady } from "./readiness.ts";
import {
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
  /** Default: as many as the cluster in the directory has, else three. */
  readonly nodes: number | undefined;
  /** Default: as the cluster in the directory has, else three, or fewer if there are fewer nodes. */
  readonly replicas: number | undefined;
  /** First port. Default: the ports of the cluster in the directory, else any free ones. */
  readonly basePort: number | undefined;
  /** Configuration keys for every node. */
  readonly flags: Readonly<Record<string, string>>;
  /** Stored in the state of a new cluster. */
  readonly madeBy?: "quickstart";
  /** Called before any node starts. */
  readonly prepare?: (state: LocalClusterState) => Promise<void>;
}

const DEFAULT_NODES = 3;
const MAX_NODES = 100;
const DEFAULT_REPLICAS = 3;
const HOST = "127.0.0.1";
/** How long a node that is not ready may be without progress. */
export const READY_MS = 60_000;
export const STOP_MS = 30_000;
const KILL_MS = 10_000;

/**
 * Starts a new cluster in the directory. If there is one already, starts those of its nodes that do not run, with their
 * data. Returns when all nodes serve. When that fails, ends the nodes that this call has started; the others keep
 * running.
 */
export async function startCluster(options: StartOptions): Promise<LocalClusterState> {
  const directory = resolve(options.directory);
  const found = readState(directory);
  if (found !== undefined) refuseOther(found, options);
  let state = found ?? (await newState({ ...options, directory }));
  // Write the state first: if that is not allowed, no node is started.
  writeState(state);
  await options.prepare?.(state);
  const started: LocalNode[] = [];
  try {
    for (const node of state.nodes) {
      if (isNodeRunning(node)) continue;
      const spawned = startNode(state, node);
      started.push(spawned);
      state = withNode(state, spawned);
      // Write at once: whatever happens next, the launcher knows of the process.
      writeState(state);
    }
    await waitReady(state.nodes, state.nodes, READY_MS);
  } catch (error) {
    await Promise.all(started.map((node) => endNode(node, "SIGKILL", KILL_MS)));
    for (const node of started) state = withNode(state, { ...node, pid: 0 });
    writeState(state);
    throw error;
  }
  return state;
}

/** Refuses options that differ from those with which the cluster was made. */
function refuseOther(found: LocalClusterState, options: StartOptions): void {
  const { nodes, replicas, basePort, flags } = options;
  const [first] = found.nodes;
  const other: [string, boolean][] = [
    [`--nodes ${nodes}`, nodes !== undefined && nodes !== found.nodes.length],
    [`--replicas ${replicas}`, replicas !== undefined && replicas !== found.replicas],
    [`--base-port ${basePort}`, basePort !== undefined && first !== undefined && portOf(first.meta) !== `${basePort}`],
    ...Object.entries(flags).map(([key, value]): [string, boolean] => [
      `--set ${key}=${value}`,
      found.flags[key] !== value,
    ]),
  ];
  for (const [flag, differs] of other) {
    if (differs) {
      throw new RingtideError(
        "CONFIG_CONFLICT",
        `the cluster in ${found.directory} was made without ${flag}: leave it out, or take another directory`,
      );
    }
  }
}

async function newState(options: StartOptions): Promise<LocalClusterState> {
  const nodes = options.nodes ?? DEFAULT_NODES;
  const replicas = options.replicas ?? Math.min(DEFAULT_REPLICAS, nodes);
  if (!Number.isInteger(nodes) || nodes < 1 || nodes > MAX_NODES)
    throw new RingtideError("CONFIG_INVALID_VALUE", `--nodes must be 1 to ${MAX_NODES}`);
  if (!Number.isInteger(replicas) || replicas < 1)
    throw new RingtideError("CONFIG_INVALID_VALUE", "--replicas must be 1 or more");
  const ports = await choosePorts(nodes, options.basePort);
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

/** A node that was never started. */
export function newNode(directory: string, number: number, { rpc, meta, data, iotdb, sync }: NodePorts): LocalNode {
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
  };
}

export function nodeDirectory(directory: string, number: number): string {
  return `${directory}/node-${number}`;
}

/** What a node is started with. */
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
    seed_nodes: isSeed ? seeds : seedList(others),
    default_replica_num: String(state.replicas),
    data_dirs: node.dataDirectory,
    ...state.flags,
  };
  return { home, flags, isSeed };
}

/** Starts a node that does not run. One that is no seed joins the others, if it has not done so yet. */
export function startNode(state: LocalClusterState, node: LocalNode): LocalNode {
  const { home, flags, isSeed } = commandOf(state, node);
  const pid = spawnNode(node.logFile, { home, ...flags }, !isSeed);
  return { ...node, pid, authorities: authoritiesFile(flags, home) };
}

/** Stops all nodes cleanly. Their data stays. */
export async function stopCluster(directory: string): Promise<LocalClusterState> {
  const state = requireState(resolve(directory));
  await Promise.all(state.nodes.map((node) => endNode(node, "SIGTERM", STOP_MS)));
  const stopped = { ...state, nodes: state.nodes.map((node) => ({ ...node, pid: 0 })) };
  writeState(stopped);
  return stopped;
}

/** Ends one node with SIGKILL, like a crash of its process. */
export async function killNode(directory: string, number: number): Promise<LocalClusterState> {
  const state = requireState(resolve(directory));
  const node = nodeOf(state, number);
  await endNode(node, "SIGKILL", KILL_MS);
  const changed = withNode(state, { ...node, pid: 0 });
  writeState(changed);
  return changed;
}

/**
 * Starts one node again, and stops it first if it runs. Returns when the node serves. If too few other nodes run for
 * that, it returns once the node listens, and passes an explanation to `note`.
 */
export async function restartNode(
  directory: string,
  number: number,
  note: (text: string) => void = () => undefined,
): Promise<LocalClusterState> {
  const state = requireState(resolve(directory));
  const node = nodeOf(state, number);
  await endNode(node, "SIGTERM", STOP_MS);
  const started = startNode(state, { ...node, pid: 0 });
  const changed = withNode(state, started);
  writeState(changed);
  await waitReady([started], changed.nodes, READY_MS);
  const groups = await groupsWithoutMajority(started, changed.nodes);
  const down = changed.nodes.filter((other) => !isNodeRunning(other)).map((other) => other.number);
  if (groups.length > 0)
    note(
      `node ${number} listens, but no majority runs of ${groups.join(", ")}: restart more of the nodes ${down.join(", ")}`,
    );
  return changed;
}

/**
 * Ends the nodes at once and removes their directories. Also removes the cluster's directory if nothing else is in it.
 */
export async function destroyCluster(directory: string): Promise<void> {
  const path = resolve(directory);
  const state = readState(path);
  for (const node of state?.nodes ?? []) await endNode(node, "SIGKILL", KILL_MS);
  for (const node of state?.nodes ?? []) rmSync(nodeDirectory(path, node.number), { recursive: true, force: true });
  removeState(path);
  if (existsSync(path) && readdirSync(path).length === 0) rmdirSync(path);
}
