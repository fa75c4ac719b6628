import { mkdirSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { parseAddress, type StatusReport } from "@ringtide/client";
import { readClusterSecret } from "@ringtide/cluster";
import { hasCode, RingtideError } from "@ringtide/common";
import { createDisk } from "@ringtide/common/node";
import { removeNode as removeFromCluster } from "../remove-node/remove-node.ts";
import { writeSecretFile } from "../secret-file.ts";
import { newNode, READY_MS, removeNodeDirectory, STOP_MS, secretFileOf, startNode } from "./local-cluster.ts";
import { accessTo, statusOf } from "./owner-connection.ts";
import { choosePorts } from "./ports.ts";
import { endNode, isNodeRunning } from "./processes.ts";
import { waitReady } from "./readiness.ts";
import {
  allNodesOf,
  firstOf,
  type LocalClusterState,
  type LocalNode,
  nodeOf,
  portOf,
  requireState,
  withNode,
  writeState,
} from "./state.ts";

const POLL_MS = 200;
/** The cluster plans splits and moves a few seconds after a node has joined. */
const PLAN_MS = 10_000;
/** Large replicas take a long time to move. */
const SETTLE_MS = 600_000;

/** Adds a node to a running cluster, and waits until the replicas are rebalanced. */
export async function addNode(directory: string): Promise<LocalClusterState> {
  const found = requireState(resolve(directory));
  const first = firstOf(found);
  const number = first.lastNumber + 1;
  const taken = allNodesOf(found)
    .flatMap(({ meta, iotdb = meta, sync = meta, influx = meta, mqtt = meta }) => [meta, iotdb, sync, influx, mqtt])
    .map((at) => Number(portOf(at)));
  const [ports] = await choosePorts(1, undefined, taken);
  if (ports === undefined) throw new RingtideError("INTERNAL", "no ports were chosen");
  const node = newNode(found.directory, number, ports);
  const nodes = [...found.nodes, node];
  let state: LocalClusterState = { ...found, nodes, first: { ...first, lastNumber: number } };
  // Write the state first, so that the launcher knows the node whatever happens next.
  writeState(state);
  await copySecret(found, secretFileOf(state, node));
  state = withNode(state, startNode(state, node));
  writeState(state);
  await waitReady([nodeOf(state, number)], state.nodes, READY_MS);
  const added = ({ nodes }: StatusReport) => nodes.find(({ clientPort }) => clientPort === ports.rpc);
  await settled(
    state,
    (status) => added(status) !== undefined,
    (status) => (added(status)?.replicas ?? 0) > 0,
  );
  // Reread the state: another command may have restarted a node in the meantime.
  return requireState(state.directory);
}

/** A local cluster has a secret if one was configured, after a rotation, or if its nodes listen beyond loopback. */
async function copySecret({ nodes }: LocalClusterState, file: string): Promise<void> {
  for (const { dataDirectory } of nodes.filter(isNodeRunning)) {
    const secret = await readClusterSecret(createDisk(), dataDirectory);
    if (secret === undefined || secret === "") continue;
    mkdirSync(dirname(file), { recursive: true });
    return writeSecretFile(file, secret);
  }
}

/**
 * Removes a node and its data after its replicas have moved to the others, and waits until the replicas are rebalanced.
 * `note` receives progress messages.
 */
export async function removeNode(
  directory: string,
  number: number,
  note: (text: string) => void = () => undefined,
): Promise<LocalClusterState> {
  const found = requireState(resolve(directory));
  const node = found.departed?.find((other) => other.number === number) ?? nodeOf(found, number);
  const rest = found.nodes.filter((other) => other !== node);
  const { host, port: metaPort } = parseAddress(node.meta);
  const ask = parseAddress((rest.find(isNodeRunning) ?? node).rpc);
  try {
    await removeFromCluster({ ask, host, metaPort, note, access: accessTo(found.nodes) });
  } catch (error) {
    // An earlier call removed it and was interrupted, or the node never joined.
    if (!hasCode(error, "NODE_UNKNOWN")) throw error;
  }
  // Reread the state: during the moves, another command may have restarted a node, which changes its pid.
  await ended(requireState(found.directory).nodes.find((other) => other.number === number) ?? node);
  const current = requireState(found.directory);
  const nodes = current.nodes.filter((other) => other.number !== number);
  const departed = current.departed?.filter((other) => other.number !== number);
  const state = { ...current, nodes, first: firstOf(current), ...(departed && { departed }) };
  writeState(state);
  removeNodeDirectory(found.directory, number);
  await settled(state, ({ nodes }) => nodes.every((other) => other.metaPort !== metaPort));
  return requireState(found.directory);
}

/** Waits for a removed node to exit by itself, and stops it if it does not. */
async function ended(node: LocalNode): Promise<void> {
  const deadline = performance.now() + STOP_MS;
  while (isNodeRunning(node) && performance.now() < deadline) await pause();
  await endNode(node, "SIGTERM", STOP_MS);
}

function pause(): Promise<void> {
  return new Promise((done) => setTimeout(done, POLL_MS));
}

/**
 * Waits until no moves are running or needed, and every replica of a running node serves. While `hasShare` is false,
 * the cluster may not have planned its moves yet, so the wait continues for up to PLAN_MS.
 */
async function settled(
  state: LocalClusterState,
  hasChanged: (status: StatusReport) => boolean,
  hasShare: (status: StatusReport) => boolean = () => true,
): Promise<void> {
  const deadline = performance.now() + SETTLE_MS;
  const running = state.nodes.filter(isNodeRunning);
  const asked = running[0];
  if (asked === undefined) return;
  let movedMs = performance.now();
  for (;;) {
    const status = await statusOf(asked).catch(() => undefined);
    const isAtRest = status !== undefined && hasChanged(status) && isSettled(status, running);
    if (!isAtRest) movedMs = performance.now();
    else if (hasShare(status) || performance.now() - movedMs > PLAN_MS) return;
    if (performance.now() > deadline)
      throw new RingtideError(
        "MOVE_PENDING",
        `replicas are still moving after ${SETTLE_MS / 1000} s: the moves continue, and nodetool.sh status shows them`,
      );
    await pause();
  }
}

/**
 * A moving group has extra replicas. More moves are due while one node has at least two replicas more than another. A
 * node drops its replica shortly after the group has moved.
 */
function isSettled({ cluster, nodes, groups }: StatusReport, running: readonly LocalNode[]): boolean {
  const ports = new Set(running.map(({ rpc }) => parseAddress(rpc).port));
  const up = nodes.filter(({ clientPort }) => ports.has(clientPort)).map(({ node }) => node);
  const [, ...dataGroups] = groups;
  const loadOf = (id: number) => dataGroups.filter(({ replicas }) => replicas.some(({ node }) => node === id)).length;
  const loads = up.map(loadOf);
  return (
    nodes.every(({ node, replicas }) => !up.includes(node) || (replicas ?? 0) <= loadOf(node)) &&
    dataGroups.every(({ replicas }) => replicas.length === cluster.replicas) &&
    Math.max(...loads) - Math.min(...loads) < 2 &&
    groups.every(({ replicas }) => replicas.every(({ node, serves }) => serves === true || !up.includes(node)))
  );
}
