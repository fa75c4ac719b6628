import { type DataGroupPlan, stateDifference } from "@ringtide/cluster";
import { groupName, type NodeId } from "@ringtide/common";
import type { Problem } from "@ringtide/proto";
import { nodetool } from "./commands.ts";
import { type Evidence, leaderOf, replicaOf, replicasOf } from "./facts.ts";

/** Finds repairs that wait for an operator, although the running replicas show no dispute. */
export function repairProblems(evidence: Evidence): readonly Problem[] {
  return evidence.groups.flatMap((plan) => {
    const leader = leaderOf(evidence, plan.group);
    // A dispute is reported as `state-differs`.
    if (leader === 0 || stateDifference(evidence.statuses, plan.group, plan.members)?.hasMajority === false) return [];
    const refused = refusedSnapshots(evidence, plan, leader);
    return refused.length > 0 ? refused : unconfirmedCopies(evidence, plan, leader);
  });
}

function refusedSnapshots(evidence: Evidence, { group, members }: DataGroupPlan, leader: NodeId): readonly Problem[] {
  const { firstIndex = 0, isSuspect = false, damagedFiles = 0 } = replicaOf(evidence, group, leader) ?? {};
  const isDamaged = damagedFiles > 0;
  if (!isSuspect && !isDamaged) return [];
  const needsSnapshot = (node: NodeId): boolean => {
    const replica = replicaOf(evidence, group, node);
    return replica !== undefined && replica.lastIndex + 1 < firstIndex;
  };
  const name = groupName(group);
  const reason = isDamaged ? "has damaged files" : "differed from another replica and may be wrong";
  return members.filter(needsSnapshot).map((node) => ({
    problem: "repair-blocked",
    text: `the replica of ${name} on node ${node} needs a snapshot, but the leader's replica on node ${leader} ${reason}`,
    advice: `start the group's nodes that are down. If the problem persists, copy the data directory of node ${node}, and run: nodetool repair --full --node ${node} --from ${leader}${isDamaged ? " --allow-damaged" : ""} --group '${name}'`,
    commands: [nodetool(evidence, "verify")],
  }));
}

/** Replicas that may be copies of each other stay suspect until all members agree, which a dead member prevents. */
function unconfirmedCopies(evidence: Evidence, { group, members }: DataGroupPlan, leader: NodeId): readonly Problem[] {
  const replicas = replicasOf(evidence, group);
  const absent = members.find((node) => replicaOf(evidence, group, node) === undefined);
  const isBlocked = replicas.some(({ isSuspect }) => isSuspect) && replicas.some((one) => one.gaveUncompared);
  if (absent === undefined || !isBlocked) return [];
  const name = groupName(group);
  return [
    {
      problem: "repair-blocked",
      text: `replicas of ${name} differed, and those that run may only be copies of each other, so they refuse snapshots, backups, sync and exports`,
      advice: `start node ${absent}. If it is lost, accept the remaining state: nodetool repair --from ${leader} --group '${name}'`,
      commands: [nodetool(evidence, "verify")],
    },
  ];
}
