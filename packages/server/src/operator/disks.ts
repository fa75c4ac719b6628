import { isAbsolute, posix } from "node:path";
import type { DiskStatus, NodeStatus, RunningCluster } from "@ringtide/cluster";
import { groupName, META_GROUP, type NodeId, RingtideError } from "@ringtide/common";
import { absolutePath, withForwardSlashes } from "@ringtide/common/node";
import type { DiskMoveOrder, DisksReport, NodeDisks, OperatorRequest } from "@ringtide/proto";

/** Lists the data directories of all nodes, or of one. */
export async function disksReport(cluster: RunningCluster, only?: NodeId): Promise<DisksReport> {
  if (only !== undefined) requireMember(cluster, only);
  const statuses = await cluster.clusterStatus(only === undefined ? undefined : [only]);
  return { nodes: Array.from(statuses, ([node, status]) => nodeDisksOf(node, status)) };
}

function nodeDisksOf(node: NodeId, status: NodeStatus | undefined): NodeDisks {
  if (status?.disks === undefined) return { node, unknown: "down", disks: [], lost: [] };
  const { disks, diskMove, diskMoveFailure, lostDisks = [] } = status;
  return {
    node,
    disks: disks.map((disk) => ({ ...disk, replicas: disk.replicas.map(withGroupName) })),
    ...(diskMove !== undefined && { move: withGroupName(diskMove) }),
    ...(diskMoveFailure !== undefined && { failedMove: withGroupName(diskMoveFailure) }),
    lost: lostDisks.map(({ directory, groups }) => ({ directory, groups: groups.map((group) => groupName(group)) })),
  };
}

function withGroupName<T extends { readonly group: number }>(value: T): Omit<T, "group"> & { readonly group: string } {
  return { ...value, group: groupName(value.group) };
}

function requireMember({ members }: RunningCluster, node: NodeId): void {
  if (members.some(({ id }) => id === node)) return;
  throw new RingtideError("NODE_UNKNOWN", `there is no node ${node}: nodetool status lists the nodes`);
}

/** Starts moving a replica of this node to another data directory. The move continues after the caller disconnects. */
export async function moveDisk(cluster: RunningCluster, request: OperatorRequest<"moveDisk">): Promise<DiskMoveOrder> {
  const { group: name, node, directory: given } = request;
  requireMember(cluster, node);
  // Nodes usually have the same directory names, so a command that reaches the wrong node would succeed there.
  if (node !== cluster.self)
    throw new RingtideError("NODE_MISMATCH", `this is node ${cluster.self}: send the command to node ${node}`);
  const { disks = [], diskMove } = cluster.localStatus();
  const { group, bytes, from } = replicaNamed(node, disks, name);
  const to = directoryNamed(node, disks, given);
  // Accept a repeated request, so that an interrupted nodetool can wait for the move again.
  const isRunning = diskMove?.group === group && diskMove.to === to;
  // The node logs a later failure, and reports it in its status.
  if (!isRunning) void cluster.moveReplica(group, to);
  return { node, group: name, from, to, bytes, changed: from !== to };
}

function replicaNamed(node: NodeId, disks: readonly DiskStatus[], name: string) {
  if (name === groupName(META_GROUP))
    throw new RingtideError("UNSUPPORTED", "the meta group has no data files, and stays in the first of data_dirs");
  const replicas = disks.flatMap(({ directory, replicas: held }) => held.map((one) => ({ ...one, from: directory })));
  const found = replicas.find(({ group }) => groupName(group) === name);
  if (found !== undefined) return found;
  const known = replicas.map(({ group }) => groupName(group)).join(", ") || "none";
  throw new RingtideError("NODE_UNKNOWN", `node ${node} has no replica of '${name}'; it has ${known}`);
}

/** Accepts the absolute path of a directory, or its last parts if they identify it. */
function directoryNamed(node: NodeId, disks: readonly DiskStatus[], given: string): string {
  const path = posix.normalize(`/${withForwardSlashes(given)}/`);
  const isGiven = (directory: string) =>
    isAbsolute(given) ? directory === `${absolutePath(given)}/` : directory.endsWith(path);
  const [found, ...others] = disks.filter(({ directory }) => isGiven(`${directory}/`));
  if (found !== undefined && others.length === 0) return found.directory;
  const known = disks.map(({ directory }) => directory).join(", ");
  throw new RingtideError(
    "CONFIG_INVALID_VALUE",
    `'${given}' ${found === undefined ? "is not a" : "matches more than one"} data directory of node ${node}: choose one of ${known}`,
  );
}
