import { type GroupNumber, META_GROUP, type NodeId } from "@ringtide/common";
import type { DataGroupPlan } from "./members.ts";
import { type NodeStatus, type ReplicaStatus, replicaIn } from "./status.ts";

/* Finds a group's voters in what its replicas report. The plan only says what they should be. */

type Statuses = ReadonlyMap<NodeId, NodeStatus | undefined>;

/** Returns the leader of the highest term, or else the replica of that term with the longest log. */
export function newestReplica(statuses: Statuses, group: GroupNumber): ReplicaStatus | undefined {
  const leads = ({ role }: ReplicaStatus): number => Number(role === "leader");
  return Array.from(statuses.values())
    .flatMap((status) => replicaIn(status, group) ?? [])
    .filter(({ stopped }) => stopped === "")
    .sort((a, b) => b.term - a.term || leads(b) - leads(a) || b.lastIndex - a.lastIndex)[0];
}

/** Returns the sets of voters that each need a majority: two during a membership change. */
export function voterSets(
  replica: Pick<ReplicaStatus, "voters" | "votersOutgoing"> | undefined,
  members: readonly NodeId[],
): readonly (readonly NodeId[])[] {
  const { voters = members, votersOutgoing = [] } = replica ?? {};
  return votersOutgoing.length === 0 ? [voters] : [voters, votersOutgoing];
}

/** Returns a group's members without its permanent learners, which only the meta group has. */
export function votingMembers(
  statuses: Statuses,
  { group, members }: Pick<DataGroupPlan, "group" | "members">,
): readonly NodeId[] {
  return group === META_GROUP ? [...new Set(voterSets(newestReplica(statuses, group), members).flat())] : members;
}
