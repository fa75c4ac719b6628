/* Says what happens to the replicas of nodes that are silent, dead, in maintenance or on probation. */

import {
  duePlacements,
  hasMajority,
  isOnProbation,
  type NodeRecord,
  plannedCluster,
  type RunningCluster,
  replacementObstacle,
} from "@ringtide/cluster";
import { counted, durationText, groupName, listed } from "@ringtide/common";
import type { NodeNotice } from "@ringtide/proto";
import type { Statuses } from "../readiness.ts";

/** The maximum number of groups that a message lists. */
const MAX_LISTED = 4;

type Placements = ReturnType<typeof duePlacements>;

export function nodeNotices(cluster: RunningCluster, statuses: Statuses): readonly NodeNotice[] {
  const { plan } = cluster.metaState;
  const isRecovering = plan.nodes.some(({ id, isDead }) => isDead && plan.isUsed(id));
  const due = isRecovering ? duePlacements(plannedCluster(cluster.metaState), statuses) : [];
  return cluster.members.flatMap((node) => {
    const notice = node.isLost || node.isLeaving ? undefined : noticeOf(cluster, node, statuses, due);
    return notice === undefined ? [] : [{ node: node.id, ...notice }];
  });
}

function noticeOf(
  cluster: RunningCluster,
  node: NodeRecord,
  statuses: Statuses,
  due: Placements,
): Omit<NodeNotice, "node"> | undefined {
  const { id, maintenanceUntilMs, probation } = node;
  const { nowMs } = cluster.time;
  if (maintenanceUntilMs !== undefined) {
    const left = durationText(maintenanceUntilMs - nowMs);
    return { state: "maintenance", text: `node ${id} is in maintenance, and is not replaced for another ${left}` };
  }
  if (node.isDead) return { state: "dead", text: `node ${id} is dead: ${recoveryText(cluster, node, statuses, due)}` };
  if (statuses.get(id) === undefined && cluster.absences.isSilent(id))
    return { state: "silent", text: `node ${id} ${countdownText(cluster, node)}` };
  if (probation === undefined || !isOnProbation(node, nowMs)) return undefined;
  const left = durationText(probation.untilMs - nowMs);
  return {
    state: "probation",
    text: `node ${id} has been dead ${probation.returns} times, so no replicas are rebalanced to it for another ${left}`,
  };
}

function countdownText({ metaState, absences }: RunningCluster, node: NodeRecord): string {
  const obstacle = replacementObstacle(node, metaState, absences);
  if (obstacle !== undefined) return `is not replaced automatically, because ${obstacle}`;
  const { nodes, replicas } = metaState.plan;
  const staying = nodes.filter(({ isDead, isLeaving, isLost }) => !(isDead || isLeaving || isLost));
  const outcome =
    staying.length > replicas ? "and its replicas then move where possible" : "but no other node can take its replicas";
  return `will be marked as dead in about ${durationText(absences.remainingMs(node.id))}, ${outcome}`;
}

function recoveryText(cluster: RunningCluster, node: NodeRecord, statuses: Statuses, due: Placements): string {
  const { metaState, absences } = cluster;
  const held = metaState.table.groups.filter(({ members }) => members.includes(node.id));
  if (held.length === 0) return "all its replicas have been replaced";
  const obstacle = replacementObstacle(node, metaState, absences);
  if (obstacle !== undefined) return `the replacement of ${counted(held.length, "replica")} waits, because ${obstacle}`;
  const byOutcome = Map.groupBy(held, (plan) => {
    if (!hasMajority(plan, statuses)) return "no majority is left to replace its replica of";
    const next = due.find(({ group }) => group === plan.group)?.members ?? plan.wanted ?? plan.members;
    return next.includes(node.id)
      ? "there is no spare node, with enough space and in a suitable site, for its replica of"
      : "other nodes are taking over its replica of";
  });
  const texts = Array.from(byOutcome, ([outcome, plans]) => {
    const names = plans.map(({ group }) => groupName(group));
    return `${outcome} ${listed(names, MAX_LISTED)}`;
  });
  return texts.join("; ");
}
