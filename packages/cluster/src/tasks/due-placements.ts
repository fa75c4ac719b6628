import type { GroupNumber, NodeId } from "@ringtide/common";
import { areSame, type DataGroupPlan, isInLeaderSite, type NodeRecord } from "../base/members.ts";
import { type NodeStatus, replicaIn } from "../base/status.ts";
import { type Placement, placeReplicas } from "./place-replicas.ts";
import { type PlannedCluster, placementInput } from "./placement-input.ts";

/** Whether the group is moving to a leaving, lost or dead node. Such a move may never finish, and must be redirected. */
function isStuck({ wanted = [] }: DataGroupPlan, nodes: readonly NodeRecord[]): boolean {
  return nodes.some(({ id, isLeaving, isLost, isDead }) => (isLeaving || isLost || isDead) && wanted.includes(id));
}

/** Returns the members and the preferred leader that each group has in a balanced cluster. */
export function balancedPlacements(
  cluster: PlannedCluster,
  statuses: ReadonlyMap<NodeId, NodeStatus | undefined>,
  maxRounds?: number,
): readonly Placement[] {
  const { groups, nodes } = placementInput(cluster, statuses);
  return placeReplicas(groups, nodes, cluster.replicas, maxRounds);
}

/**
 * Returns the groups that need other members or another preferred leader, except those already moving. Leadership is
 * rebalanced only while replicas move or a preferred leader is outside the leader sites; otherwise groups keep the
 * preferred leaders that the operator chose.
 */
export function duePlacements(
  cluster: PlannedCluster,
  statuses: ReadonlyMap<NodeId, NodeStatus | undefined>,
): readonly Placement[] {
  const { nodes, leaderSites, groups } = cluster;
  const lost = new Set(nodes.filter(({ isLost }) => isLost === true).map(({ id }) => id));
  const plans = new Map(groups.map((plan) => [plan.group, plan]));
  // The moves of a later round are worthwhile only after those of the first.
  const changed = balancedPlacements(cluster, statuses, 1).filter(({ group, home, members }) => {
    const now = plans.get(group);
    if (now === undefined) return false;
    // A group without a survivor has nothing to copy, and its move would keep other groups from moving.
    if (now.wanted === undefined && now.members.every((id) => lost.has(id))) return false;
    if (now.wanted !== undefined) return isStuck(now, nodes) && !areSame(now.wanted, members);
    return now.home !== home || !areSame(now.members, members);
  });
  const mayLead = (id: NodeId) => nodes.some((node) => node.id === id && isInLeaderSite(node, leaderSites));
  const isNeeded = ({ group, home, members }: Placement) => {
    const now = plans.get(group);
    if (now === undefined || !areSame(now.members, members) || !members.includes(now.home)) return true;
    return mayLead(home) && !mayLead(now.home);
  };
  return groups.some(({ wanted }) => wanted !== undefined) || changed.some(isNeeded) ? changed : [];
}

/** The largest total size of data files that any replica of the group reports. */
export function sizeOf(group: GroupNumber, statuses: ReadonlyMap<NodeId, NodeStatus | undefined>): number {
  return Math.max(0, ...Array.from(statuses.values(), (status) => replicaIn(status, group)?.fileBytes ?? 0));
}
