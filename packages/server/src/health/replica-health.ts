/* Decides whether one replica counts toward its group's redundancy. Each reason completes the phrase "node N …". */

import { type NodeStatus, replicaIn } from "@ringtide/cluster";
import type { GroupNumber } from "@ringtide/common";

/** Under load, a follower is always a few entries behind. */
const MAX_LAG_ENTRIES = 1000;
/** A slower disk sync delays writes noticeably. */
export const SLOW_SYNC_MS = 1000;

/** Returns why a node has no running replica that is close to `commitIndex`, if there is a reason. */
export function outdatedReason(
  status: NodeStatus | undefined,
  group: GroupNumber,
  commitIndex: number,
): string | undefined {
  if (status === undefined) return "does not respond";
  const replica = replicaIn(status, group);
  if (replica === undefined) return "has not opened its replica";
  if (replica.stopped !== "") return "has stopped its replica";
  if (replica.mayVote === false) return "may not vote until its log is repaired";
  if (replica.differs !== undefined) return "has a replica that diverged from the others";
  const isBehind =
    !replica.serves || replica.incoming !== undefined || commitIndex - replica.durableIndex > MAX_LAG_ENTRIES;
  return isBehind ? "is catching up" : undefined;
}

/** Returns why a node could not acknowledge the group's next write, even if its replica is up to date. */
export function blockedReason(status: NodeStatus | undefined, group: GroupNumber): string | undefined {
  if (status === undefined) return "does not respond";
  if (status.diskLevel > 0) return "is low on disk space";
  if (status.oldestPendingSyncMs >= SLOW_SYNC_MS) return "has a stalled disk";
  return replicaIn(status, group)?.leader === 0 ? "does not know the leader" : undefined;
}
