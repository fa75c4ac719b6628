import {
  type DataGroupPlan,
  duePlacements,
  type RunningCluster,
  requireDispensable,
  requireOtherHolder,
} from "@ringtide/cluster";
import { groupName, type NodeId, RingtideError } from "@ringtide/common";
import type { PlannedMove, RemovalReport } from "@ringtide/proto";
import { type ClusterFacts, collectFacts } from "./facts.ts";
import { movesReport, msOf, plannedMove } from "./moves.ts";

/** Removes a node, provided that no data is lost. With `isTrial`, only reports what would move. */
export async function removeNode(cluster: RunningCluster, node: NodeId, isTrial: boolean): Promise<RemovalReport> {
  const facts = await collectFacts(cluster);
  const report = { ...removalReport(facts, node), ...(await trashWarning(cluster, node)) };
  requireOtherHolder(facts, node, (facts.statuses.get(node) ?? cluster.peers.livenessOf(node))?.heldVersion);
  if (isTrial) return { ...report, changed: false };
  const { affected } = await cluster.coordinator.writeMeta(undefined, {
    kind: "removeNode",
    node,
    isConcurrent: true,
  });
  return { ...report, changed: affected > 0 };
}

/** A refusal would break scripts that remove nodes. The removal leaves the trash on disk, so nothing is lost yet. */
async function trashWarning(cluster: RunningCluster, node: NodeId): Promise<Pick<RemovalReport, "warning">> {
  const numbers = await cluster.deletions.lastCopiesOn(node);
  if (numbers.length === 0) return {};
  const which =
    numbers.length === 1
      ? `deletion ${numbers[0]}`
      : `${numbers.length} deletions from ${numbers[0]} to ${numbers.at(-1)}`;
  return {
    warning: `UNDO DELETION needs the trash of node ${node} for ${which}, and no remaining node that responds has a copy. To keep it, copy the folder trash of its data directories to another node, and restart that node`,
  };
}

/** Reports what moves if the node is removed. Throws if it cannot be removed now. */
export function removalReport(facts: ClusterFacts, node: NodeId): Omit<RemovalReport, "changed"> {
  const { isPaused } = facts;
  if (facts.nodes.find(({ id }) => id === node)?.isLeaving) {
    const { moves, waiting, missingBytes, msLeft } = movesReport(facts);
    return { node, isPaused, moves: [...moves, ...waiting], bytes: missingBytes, ms: msLeft };
  }
  requireRemovable(facts, node);
  const held = facts.groups.filter(({ members, wanted = [] }) => members.includes(node) || wanted.includes(node));
  const without = {
    ...facts,
    nodes: facts.nodes.map((one) => (one.id === node ? { ...one, isLeaving: true as const } : one)),
  };
  const due = duePlacements(without, facts.statuses);
  for (const plan of held) {
    const next = due.find(({ group }) => group === plan.group)?.members;
    // A group that is already moving is replanned after that move.
    if (plan.wanted === undefined && (next === undefined || next.includes(node))) throw noPlace(facts, plan, node);
  }
  const moves = due.flatMap(({ group, members }) => plannedMove(facts, group, members));
  requireRoom(facts, moves);
  const bytes = moves.reduce((sum, move) => sum + move.bytes * move.to.length, 0);
  return { node, isPaused, moves, bytes, ms: msOf(facts, moves) };
}

function requireRemovable(facts: ClusterFacts, node: NodeId): void {
  const { nodes, replicas } = facts;
  if (!nodes.some(({ id }) => id === node)) throw new RingtideError("NODE_UNKNOWN", `the cluster has no node ${node}`);
  const left = nodes.filter(({ isLeaving }) => !isLeaving).length - 1;
  if (left < replicas)
    throw new RingtideError(
      "CLUSTER_TOO_SMALL",
      `without node ${node} there would be ${left} nodes, but each slot has ${replicas} replicas: add a node first, or lower the replication factor with nodetool replicas`,
    );
  requireDispensable(facts, node);
}

/** Builds the error that explains why no other node can take the group's replica. */
function noPlace(facts: ClusterFacts, plan: DataGroupPlan, node: NodeId): RingtideError {
  const others = facts.nodes.filter(({ id, isLeaving }) => id !== node && !isLeaving && !plan.members.includes(id));
  const reasons = others.map(
    ({ id }) => `node ${id} ${facts.statuses.get(id) === undefined ? "is down" : "is low on disk space"}`,
  );
  return new RingtideError(
    "CLUSTER_TOO_SMALL",
    `no other node can take over the replica of ${groupName(plan.group)} from node ${node}: ${reasons.join(", ")}`,
  );
}

/** Throws DISK_FULL if a node would receive more data than fits on its disk. */
function requireRoom(facts: ClusterFacts, moves: readonly PlannedMove[]): void {
  for (const [id, status] of facts.statuses) {
    if (status === undefined || status.diskFreeBytes === null) continue;
    const bytes = moves.filter(({ to }) => to.includes(id)).reduce((sum, move) => sum + move.bytes, 0);
    // The free space is that of the fullest disk, which is known only if there is one.
    const trashBytes = status.disks?.length === 1 ? (status.trash?.[0]?.bytes ?? 0) : 0;
    const room = status.diskFreeBytes + trashBytes - (status.settings?.diskLowWaterBytes ?? 0);
    if (bytes > 0 && bytes > room)
      throw new RingtideError(
        "DISK_FULL",
        `node ${id} would receive ${bytes} bytes but has space for only ${Math.max(0, room)}: free disk space there, or add a node`,
      );
  }
}
