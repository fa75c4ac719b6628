import {
  type DataGroupPlan,
  type NodeRecord,
  type NodeStatus,
  type ReplicaStatus,
  type RunningCluster,
  votingMembers,
} from "@ringtide/cluster";
import { groupName, isLoopback, META_GROUP, type NodeId } from "@ringtide/common";
import { nodeNotices } from "../health/node-notices.ts";
import { replicationFacts } from "../health/replication.ts";
import { toleranceOf } from "../health/sites.ts";
import type { Serving } from "../readiness.ts";
import { damageRemarks } from "./damage-problems.ts";
import { leaderOf } from "./facts.ts";
import { admitsOtherMachines } from "./password-problems.ts";

/** A group with the state of each replica. A member that does not respond has no state. */
interface GroupReport {
  readonly group: string;
  /** The leader named by the responding replicas with the highest term, or 0 if they name none. */
  readonly leader: number;
  readonly term: number;
  readonly replicas: readonly ({ readonly node: number; readonly alive: boolean; readonly isLearner?: true } & Partial<
    Omit<ReplicaStatus, "group" | "name">
  >)[];
}

/** The warning for a cluster that is reachable from other machines but requires no passwords. */
export const OPEN_TO_ALL =
  "this cluster is reachable from other machines, and anyone has full access: set a password for root (ALTER USER root SET PASSWORD '…'), see docs/users.md";

export async function statusReport({ cluster, sessions }: Serving) {
  const statuses = await cluster.clusterStatus();
  const { record, self, metaState, members } = cluster;
  const groups = [META_GROUP, ...metaState.table.groups.map(({ group }) => group)];
  const notices = nodeNotices(cluster, statuses);
  return {
    cluster: { uuid: record.clusterUuid, name: record.clusterName, replicas: metaState.plan.replicas },
    answeredBy: self,
    sessions: sessions.sessionCount,
    ...toleranceOf(replicationFacts(cluster, statuses)),
    warnings: [
      ...(metaState.access.isOpen && admitsOtherMachines(statuses) ? [OPEN_TO_ALL] : []),
      ...damageRemarks({ nodes: members, statuses }),
    ],
    ...(notices.length > 0 && { notices }),
    nodes: members.map((member) => {
      const status = statuses.get(member.id);
      return {
        node: member.id,
        ...member.addresses,
        alive: status !== undefined,
        version: status?.version ?? null,
        longestTurnMs: status?.longestTurnMs ?? null,
        oldestPendingSyncMs: status?.oldestPendingSyncMs ?? null,
        diskLevel: status?.diskLevel ?? null,
        diskFreeBytes: status?.diskFreeBytes ?? null,
        ...placeOf(member, metaState.table.groups),
        ...(member.weight !== undefined && { weight: member.weight }),
        ...(status !== undefined && loadOf(status)),
      };
    }),
    groups: groups.map((group) => groupReport(group, metaState.membersOf(group), statuses)),
  };
}

/** True if any node listens beyond loopback. */
export function isReachable(statuses: ReadonlyMap<NodeId, NodeStatus | undefined>): boolean {
  return Array.from(statuses.values()).some(
    (status) => status?.settings !== undefined && !isLoopback(status.settings.bindHost),
  );
}

/** Returns whether the node is joining or leaving, and its location. */
export function placeOf({ id, isLeaving, location }: NodeRecord, groups: readonly DataGroupPlan[]) {
  const isNew = !groups.some(({ members }) => members.includes(id));
  return {
    isLeaving: isLeaving === true,
    isJoining: isNew && isLeaving !== true && groups.some(({ wanted }) => wanted?.includes(id)),
    ...(location !== undefined && { location }),
  };
}

export function loadOf({ replicas, drains, logBytes }: NodeStatus) {
  const data = replicas.filter(({ group }) => group !== META_GROUP);
  return {
    ...(drains !== undefined && { drains }),
    replicas: data.length,
    leads: data.filter(({ role }) => role === "leader").length,
    fileBytes: data.reduce((sum, { fileBytes = 0 }) => sum + fileBytes, 0),
    ...(logBytes !== undefined && { logBytes }),
  };
}

function groupReport(
  group: number,
  members: readonly number[],
  statuses: ReadonlyMap<number, NodeStatus | undefined>,
): GroupReport {
  const voters = votingMembers(statuses, { group, members });
  const replicas = members.map((node) => {
    const member = { node, ...(!voters.includes(node) && { isLearner: true as const }) };
    const replica = statuses.get(node)?.replicas.find((candidate) => candidate.group === group);
    if (replica === undefined) return { ...member, alive: statuses.get(node) !== undefined };
    const { group: _group, name: _name, ...rest } = replica;
    return { ...member, alive: true, ...rest };
  });
  let term = 0;
  let leader = 0;
  for (const replica of replicas) {
    if (!("term" in replica)) continue;
    if (replica.term > term || (replica.term === term && leader === 0)) {
      term = replica.term;
      leader = replica.leader;
    }
  }
  return { group: groupName(group), leader, term, replicas };
}

/**
 * Implements `nodetool ring`: the nodes in ring order, and the number of slots per data group. Other nodes are queried
 * only if this one does not know all leaders, as happens when it has no replica of a group.
 */
export async function ringReport(cluster: RunningCluster) {
  const { record, metaState, members, coordinator } = cluster;
  const isKnown = metaState.table.groups.every(({ group }) => coordinator.leaderOf(group) !== 0);
  const statuses = isKnown ? new Map<NodeId, NodeStatus>() : await cluster.clusterStatus();
  return {
    cluster: { uuid: record.clusterUuid, name: record.clusterName },
    slotStrategy: record.slotStrategy,
    nodes: members.map((member) => ({ node: member.id, ...member.addresses })),
    groups: metaState.table.groups.map((plan) => ({
      group: groupName(plan.group),
      header: plan.home,
      members: plan.members,
      leader: coordinator.leaderOf(plan.group) || leaderOf({ statuses }, plan.group),
      slots: metaState.table.slotsOf(plan.group),
    })),
  };
}

export function nodesText(ids: readonly NodeId[]): string {
  return `node${ids.length === 1 ? "" : "s"} ${ids.join(", ")}`;
}
