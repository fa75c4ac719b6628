import { type NodeStatus, type ReplicaStatus, replicaIn } from "@ringtide/cluster";
import type { NodeId } from "@ringtide/common";
import type { Statuses } from "../readiness.ts";

/** Under load, a follower is always a few entries behind. */
const MAX_LAG_ENTRIES = 1000;

/**
 * Returns why a group would lose its majority if this node stopped now, or undefined if none would. /ready cannot show
 * this: a node stays ready while it is partitioned, has a full disk, or has a stopped or non-voting replica.
 */
export function stopProblem(self: NodeId, statuses: Statuses): string | undefined {
  // During a membership change, both the old and the new voters need a majority.
  for (const own of statuses.get(self)?.replicas ?? [])
    for (const voters of [own.voters ?? [], own.votersOutgoing ?? []]) {
      if (!voters.includes(self)) continue;
      const others = voters.filter((node) => node !== self);
      const unfit = others.flatMap((node) => {
        const reason = unfitReason(statuses.get(node), own);
        return reason === undefined ? [] : [`node ${node} ${reason}`];
      });
      if (others.length - unfit.length > voters.length / 2) continue;
      const why = others.length > voters.length / 2 ? unfit.join(", ") : "it has fewer than three replicas";
      return `${own.name} would lose its majority without this node: ${why}`;
    }
  return undefined;
}

/** Returns why another node could not acknowledge the group's writes, if there is a reason. */
function unfitReason(status: NodeStatus | undefined, { group, commitIndex }: ReplicaStatus): string | undefined {
  if (status === undefined) return "does not respond";
  const replica = replicaIn(status, group);
  if (replica === undefined) return "has not opened its replica";
  if (replica.stopped !== "") return "has stopped its replica";
  if (replica.mayVote === false) return "may not vote until its log is repaired";
  if (replica.differs !== undefined) return "has a replica that diverged from the others";
  if (status.diskLevel > 0) return "is low on disk space";
  if (replica.leader === 0) return "does not know the leader";
  const isBehind =
    !replica.serves || replica.incoming !== undefined || commitIndex - replica.durableIndex > MAX_LAG_ENTRIES;
  return isBehind ? "is catching up" : undefined;
}
