/* Finds what `nodetool wait` is still waiting for. */

import { areSame, partsNeeded, votingMembers } from "@ringtide/cluster";
import { bytesText, counted, durationText, groupName, listed, META_GROUP } from "@ringtide/common";
import type { PendingReport } from "@ringtide/proto";
import { brokenPairs, brokenPairText } from "../health/links.ts";
import { blockedReason, outdatedReason } from "../health/replica-health.ts";
import { type GroupReplication, replicationOf, tolerableFailures } from "../health/replication.ts";
import type { Serving } from "../readiness.ts";
import { sampleTwice } from "./doctor.ts";
import { type ClusterFacts, leaderOf, replicaOf } from "./facts.ts";
import { movesReport } from "./moves.ts";
import { underReplicatedText } from "./replication-problems.ts";

/** The maximum number of groups that a message lists. */
const MAX_LISTED = 4;

export async function pendingReport(serving: Serving): Promise<PendingReport> {
  const { facts, earlier } = await sampleTwice(serving);
  const groups = replicationOf({ ...facts, earlier: earlier.statuses });
  const underReplicated = underReplicatedText(groups);
  const placement = [
    ...(isSplitDue(serving) ? ["the groups will split for the new nodes"] : []),
    ...placementChanges(facts),
  ];
  const pending = [
    ...(underReplicated === undefined ? [] : [underReplicated]),
    ...replicationObstacles(facts, groups),
    ...metaGroupChanges(facts),
    ...placement,
    ...(facts.isPaused && placement.length > 0 ? ["moves are paused: run nodetool moves --resume"] : []),
    ...diskMoves(facts),
  ];
  const { notices } = facts;
  return { pending, tolerableFailures: tolerableFailures(groups), ...(notices.length > 0 && { notices }) };
}

/** Returns what keeps new writes from reaching replicas that are up to date so far. */
function replicationObstacles(facts: ClusterFacts, groups: readonly GroupReplication[]): readonly string[] {
  const links = brokenPairs(facts.statuses).map(brokenPairText);
  const leaderless = groups
    .filter(({ group }) => replicaOf(facts, group, leaderOf(facts, group))?.role !== "leader")
    .map(({ group }) => groupName(group));
  if (leaderless.length > 0) return [...links, `no leader for ${listed(leaderless, MAX_LISTED)}`];
  const blocked = groups.flatMap(({ group, upToDate }) =>
    upToDate.flatMap((node) => {
      const reason = blockedReason(facts.statuses.get(node), group);
      return reason === undefined ? [] : [`node ${node} ${reason}`];
    }),
  );
  return [...links, ...new Set(blocked)];
}

/** A learner does not count toward replication, but its node needs the meta state to serve. */
function metaGroupChanges(facts: ClusterFacts): readonly string[] {
  const { nodes, statuses, wantedMetaVoters: wanted } = facts;
  if (wanted === undefined) return [];
  const voters = votingMembers(statuses, { group: META_GROUP, members: wanted });
  const commitIndex = replicaOf(facts, META_GROUP, leaderOf(facts, META_GROUP))?.commitIndex ?? 0;
  const learners = nodes.filter(({ id, isLost, isDead }) => !voters.includes(id) && isLost !== true && isDead !== true);
  const changes = learners.flatMap(({ id }) => {
    const reason = outdatedReason(statuses.get(id), META_GROUP, commitIndex);
    return reason === undefined ? [] : [`node ${id}, a learner of the meta group, ${reason}`];
  });
  if (!areSame(voters, wanted)) changes.push(`the voters of the meta group are changing to nodes ${wanted.join(", ")}`);
  return changes;
}

/** `PlacementTask` plans this split a few seconds after a node has joined. Until then, the plan shows no work. */
function isSplitDue({ cluster: { metaState }, config }: Serving): boolean {
  return partsNeeded(metaState, config.minGroupsPerNode) > 1;
}

function placementChanges(facts: ClusterFacts): readonly string[] {
  const { moves, waiting, splitting, leaving, missingBytes, msLeft } = movesReport(facts);
  const changes = leaving.map((node) => `node ${node} is being removed`);
  if (splitting.length > 0) changes.push(`${counted(splitting.length, "group")} to split`);
  const count = moves.length + waiting.length;
  if (count > 0)
    changes.push(
      `${counted(count, "group")} to move, ${bytesText(missingBytes)} to copy, about ${durationText(msLeft)}`,
    );
  return changes;
}

function diskMoves({ statuses }: ClusterFacts): readonly string[] {
  return Array.from(statuses).flatMap(([node, status]) => {
    const move = status?.diskMove;
    return move === undefined ? [] : [`node ${node} is moving ${groupName(move.group)} to ${move.to}`];
  });
}
