import { voterSets } from "@ringtide/cluster";
import type { NodeId } from "@ringtide/common";
import { brokenPairs, brokenPairText, fullyConnected } from "../health/links.ts";
import { blockedReason, outdatedReason } from "../health/replica-health.ts";
import { majorityOf } from "../health/replication.ts";
import type { Statuses } from "../readiness.ts";

/**
 * Returns why a group would lose its majority if this node stopped now, or undefined if none would. /ready cannot show
 * this: a node stays ready while it is partitioned, has a full disk, or has a stopped or non-voting replica.
 */
export function stopProblem(self: NodeId, statuses: Statuses): string | undefined {
  const broken = brokenPairs(statuses);
  for (const own of statuses.get(self)?.replicas ?? [])
    for (const voters of voterSets(own, [])) {
      if (!voters.includes(self)) continue;
      const available: NodeId[] = [];
      const reasons: string[] = [];
      for (const node of voters.filter((voter) => voter !== self)) {
        const status = statuses.get(node);
        const reason = outdatedReason(status, own.group, own.commitIndex) ?? blockedReason(status, own.group);
        if (reason === undefined) available.push(node);
        else reasons.push(`node ${node} ${reason}`);
      }
      if (fullyConnected(available, broken).length >= majorityOf(voters.length)) continue;
      const why =
        voters.length < 3 ? "it has fewer than three replicas" : [...reasons, ...broken.map(brokenPairText)].join(", ");
      return `${own.name} would lose its majority without this node: ${why}`;
    }
  return undefined;
}
