import { votingMembers } from "@ringtide/cluster";
import { counted, groupName, listed, META_GROUP } from "@ringtide/common";
import type { Problem } from "@ringtide/proto";
import { type GroupReplication, missingReplicas, replicationOf } from "../health/replication.ts";
import { nodetool } from "./commands.ts";
import type { Evidence } from "./facts.ts";

/** The maximum number of groups, and of reasons, that a message lists. */
const MAX_LISTED = 4;

/** Reports all under-replicated groups as one problem, because they usually have the same cause. */
export function replicationProblems(evidence: Evidence): readonly Problem[] {
  const text = underReplicatedText(replicationOf(evidence).filter((group) => !isGrowing(evidence, group)));
  if (text === undefined) return [];
  return [
    {
      problem: "under-replicated",
      text,
      advice:
        "do not stop a node now. Replicas on running nodes catch up automatically, but a node that is down must be started or replaced. To follow the progress, run: nodetool wait",
      commands: [nodetool(evidence, "wait"), nodetool(evidence, "moves")],
    },
  ];
}

/** True for a group that a split has just created, and for a meta group that lacks only the votes of added nodes. */
function isGrowing(evidence: Evidence, { group, upToDate }: GroupReplication): boolean {
  const { forming = [], starting = [], wantedMetaVoters = [], statuses, groups } = evidence;
  if (group !== META_GROUP) return forming.includes(group);
  const voters = votingMembers(statuses, { group, members: wantedMetaVoters });
  const isJoining = (id: number): boolean =>
    !voters.includes(id) &&
    (statuses.get(id) !== undefined || starting.includes(id)) &&
    !groups.some(({ members }) => members.includes(id));
  return wantedMetaVoters.some(isJoining) && wantedMetaVoters.every((id) => upToDate.includes(id) || isJoining(id));
}

/** Describes the groups with fewer up-to-date replicas than configured, or returns undefined if there are none. */
export function underReplicatedText(all: readonly GroupReplication[]): string | undefined {
  const groups = all
    .filter((group) => missingReplicas(group) > 0)
    .sort((a, b) => a.upToDate.length - b.upToDate.length);
  if (groups.length === 0) return undefined;
  const byCount = Map.groupBy(
    groups,
    ({ upToDate, configured }) => `${upToDate.length} of ${counted(configured, "replica")}`,
  );
  const counts = Array.from(byCount, ([count, some]) => {
    const names = some.map(({ group }) => groupName(group));
    return `${listed(names, MAX_LISTED)} ${names.length === 1 ? "has" : "have"} ${count} up to date`;
  });
  const reasons = Array.from(new Set(groups.flatMap((group) => group.reasons)));
  return `${counts.join("; ")}: ${reasons.length === 0 ? "copying has not started" : listed(reasons, MAX_LISTED)}`;
}
