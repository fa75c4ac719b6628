/* Decides which of the planned moves start now. */

import type { GroupNumber, NodeId } from "@ringtide/common";
import { type DataGroupPlan, holdersOf } from "../base/members.ts";
import { type NodeStatus, replicaIn } from "../base/status.ts";
import type { Placement } from "./place-replicas.ts";

type Statuses = ReadonlyMap<NodeId, NodeStatus | undefined>;

/**
 * The most moves that a node sends, and the most that it receives. A node pulls one snapshot at a time. The second move
 * keeps it busy during the membership changes of the first, and proceeds if the first is stuck.
 */
export const MOVES_PER_NODE = 2;

/** A group's current plan, and the placement that it should have. */
export interface DueMove {
  readonly plan: DataGroupPlan;
  readonly placement: Placement;
}

interface Transfer {
  readonly sender: NodeId;
  readonly receivers: readonly NodeId[];
  readonly liveReplicas: number;
}

/** Returns the moves whose sender and receivers have capacity, those of groups with the fewest live replicas first. */
export function scheduleMoves(
  due: readonly DueMove[],
  groups: readonly DataGroupPlan[],
  statuses: Statuses,
): readonly Placement[] {
  const replanned = new Set(due.map(({ plan }) => plan.group));
  const running = groups.flatMap((plan) =>
    plan.wanted === undefined || replanned.has(plan.group) || !hasMajority(plan, statuses)
      ? []
      : [transferOf(plan, plan.wanted, statuses)],
  );
  const queue = due
    .map(({ plan, placement }) => ({ placement, transfer: transferOf(plan, placement.members, statuses) }))
    .sort((a, b) => a.transfer.liveReplicas - b.transfer.liveReplicas);
  const waiting: Transfer[] = [];
  const started: Placement[] = [];
  for (const { placement, transfer } of queue) {
    // A more endangered group that waits for one of its nodes keeps its place at the others.
    const ahead = waiting.filter(({ liveReplicas }) => liveReplicas < transfer.liveReplicas);
    if (hasCapacity(transfer, [...running, ...ahead])) {
      running.push(transfer);
      started.push(placement);
    } else waiting.push(transfer);
  }
  return started;
}

function hasCapacity({ sender, receivers }: Transfer, others: readonly Transfer[]): boolean {
  if (receivers.length === 0) return true;
  const sending = others.filter((other) => other.sender === sender && other.receivers.length > 0).length;
  const receiving = receivers.map((node) => others.filter((other) => other.receivers.includes(node)).length);
  return Math.max(sending, ...receiving) < MOVES_PER_NODE;
}

/** A target that is silent or out of space receives nothing, so it uses none of the sender's capacity. */
function transferOf(plan: DataGroupPlan, wanted: readonly NodeId[], statuses: Statuses): Transfer {
  const { group, members, home } = plan;
  const targets = wanted.filter((id) => !members.includes(id));
  return {
    sender: leaderOf(plan, statuses) ?? home,
    receivers: liveAmong(targets, group, statuses).filter((id) => statuses.get(id)?.diskLevel === 0),
    liveReplicas: liveAmong(members, group, statuses).length,
  };
}

/** A group without a majority cannot change its members. After `force-quorum`, one member may be a majority. */
export function hasMajority(plan: DataGroupPlan, statuses: Statuses): boolean {
  const { group, members } = plan;
  return leaderOf(plan, statuses) !== undefined || liveAmong(members, group, statuses).length * 2 > members.length;
}

function leaderOf(plan: DataGroupPlan, statuses: Statuses): NodeId | undefined {
  const live = liveAmong(holdersOf(plan), plan.group, statuses);
  return live.find((id) => replicaIn(statuses.get(id), plan.group)?.role === "leader");
}

function liveAmong(nodes: readonly NodeId[], group: GroupNumber, statuses: Statuses): readonly NodeId[] {
  return nodes.filter((id) => statuses.get(id) !== undefined && !replicaIn(statuses.get(id), group)?.stopped);
}
