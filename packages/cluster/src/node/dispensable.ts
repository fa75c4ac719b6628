/*
 * The checks before the cluster gives up a node. A removal and a replacement pass all of them. `force-quorum` is how an
 * operator overrides them, but it gives up a group's last copy only with --accept-loss. A dead node is not given up: it
 * stays a member, and its replicas move only by the decision of their groups.
 */

import { groupName, HELD_VERSIONS, listed, META_GROUP, type NodeId, RingtideError, VERSION } from "@ringtide/common";
import type { DataGroupPlan, NodeRecord } from "../base/members.ts";
import { type NodeStatus, replicaIn } from "../base/status.ts";
import { newestReplica, voterSets, votingMembers } from "../base/voters.ts";
import { groupsWithoutSurvivor } from "./lost-groups.ts";

type Group = Pick<DataGroupPlan, "group" | "members" | "wanted">;

/** The cluster's plan, and the status of each member that responds. */
export interface MemberFacts {
  readonly nodes: readonly NodeRecord[];
  readonly groups: readonly Group[];
  readonly clusterVersion?: number;
  readonly statuses: ReadonlyMap<NodeId, NodeStatus | undefined>;
}

const MAX_LISTED_GROUPS = 5;

/** Throws unless every group of the node can move its replica to another node without losing data. */
export function requireDispensable(facts: MemberFacts, node: NodeId): void {
  requireOtherCopies(facts, [node]);
  const present = facts.nodes.filter(({ isLost }) => isLost !== true).map(({ id }) => id);
  for (const plan of [{ group: META_GROUP, members: present }, ...facts.groups]) {
    const isVoter = voterSets(newestReplica(facts.statuses, plan.group), []).some((set) => set.includes(node));
    if (!plan.members.includes(node) && !(isVoter && plan.wanted?.includes(node))) continue;
    const sets = decidingVoters(facts, plan);
    for (const voters of sets) requireMajority(facts, plan, voters, node);
    // A fenced node cannot help with a repair.
    if (present.includes(node)) requireIntactFiles(facts, plan, sets.flat(), node);
  }
}

/** Throws if a group would have no copy left without the nodes in `givenUp`, because none of them responds. */
export function requireOtherCopies({ nodes, groups, statuses }: MemberFacts, givenUp: readonly NodeId[]): void {
  const isGone = (id: NodeId): boolean => givenUp.includes(id) || nodes.some((node) => node.id === id && node.isLost);
  const lost = groupsWithoutSurvivor(groups, statuses).filter(
    ({ members }) => members.every(isGone) && members.some((id) => givenUp.includes(id)),
  );
  if (lost.length === 0) return;
  const holders = givenUp.filter((id) => lost.some(({ members }) => members.includes(id)));
  const subject = holders.length === 1 ? `node ${holders[0]} has` : `nodes ${holders.join(", ")} have`;
  const names = listed(
    lost.map(({ group }) => groupName(group)),
    MAX_LISTED_GROUPS,
  );
  throw new RingtideError(
    "NO_LEADER",
    `${subject} the only copy of ${names}, so nothing was changed. Start such a node with its newest data directory, or with a stale copy and add-node.sh --accept-stale. If no directory is left, give up those rows: nodetool force-quorum --lost ${givenUp.join(",")} --accept-loss`,
  );
}

/**
 * Returns the sets of voters that each need a majority. The leader's voters count, because after `force-quorum` a group
 * has fewer than the plan lists. So does a replica that is about to lead because it needs no other vote.
 */
function decidingVoters({ statuses }: MemberFacts, plan: Group): readonly (readonly NodeId[])[] {
  const newest = newestReplica(statuses, plan.group);
  const sets = voterSets(newest, plan.members);
  const [only = 0, ...others] = sets.flat();
  const isOnlyVoter = others.length === 0 && replicaIn(statuses.get(only), plan.group) === newest;
  if (newest?.role === "leader" || (isOnlyVoter && newest?.mayVote !== false)) return sets;
  // A replica that lags or has lost its log may report a configuration from before the group grew.
  return [votingMembers(statuses, plan), ...sets].filter((voters) => voters.length > 0);
}

function requireMajority({ statuses }: MemberFacts, { group }: Group, voters: readonly NodeId[], node: NodeId): void {
  // A replica that has lost log entries gets them back only from a leader.
  const hasLeader = newestReplica(statuses, group)?.role === "leader";
  const absent = voters.filter((id) => {
    const replica = replicaIn(statuses.get(id), group);
    return replica?.stopped !== "" || (replica.mayVote === false && !hasLeader);
  });
  if (absent.length < voters.length / 2) return;
  throw new RingtideError(
    "NO_LEADER",
    `giving up node ${node} could lose data: ${groupName(group)} needs a majority of the nodes ${voters.join(", ")}, and ${absent.join(", ")} ${absent.length === 1 ? "is" : "are"} unavailable. Start ${absent.length === 1 ? "it" : "them"} first. If the data is permanently lost, run: nodetool force-quorum`,
  );
}

function requireIntactFiles(
  { statuses }: MemberFacts,
  { group }: Group,
  voters: readonly NodeId[],
  node: NodeId,
): void {
  const damaged = voters.find((id) => id !== node && (replicaIn(statuses.get(id), group)?.damagedFiles ?? 0) > 0);
  if (damaged === undefined) return;
  throw new RingtideError(
    "MOVE_PENDING",
    `giving up node ${node} could lose data: node ${damaged} is repairing data files of ${groupName(group)} and may need node ${node} for that. Wait until it is done. If node ${node} is permanently lost, run: nodetool force-quorum --lost ${node}`,
  );
}

/** Throws if the cluster would switch to newer formats without `node`, which holds the upgrade at `heldVersion`. */
export function requireOtherHolder(facts: MemberFacts, node: NodeId, heldVersion: number | undefined): void {
  const { clusterVersion = 1, nodes, statuses } = facts;
  const staying = nodes.filter(({ isLeaving }) => !isLeaving).map(({ id }) => id);
  if (heldVersion === undefined || clusterVersion > heldVersion || !staying.includes(node)) return;
  const others = staying.filter((id) => id !== node).flatMap((id) => statuses.get(id) ?? []);
  if (others.some((status) => preventsSwitch(status, heldVersion))) return;
  throw new RingtideError(
    "CONFIG_MISMATCH",
    `removing node ${node} would finish the upgrade, which cannot be undone: no other running node has hold_upgrade_at with the same release. Set that key on another node, and run LOAD CONFIGURATION there`,
  );
}

/** True if a node keeps the cluster at or below `clusterVersion`, by its hold or by its release. */
function preventsSwitch({ heldVersion, version = VERSION }: NodeStatus, clusterVersion: number): boolean {
  const limit = heldVersion ?? HELD_VERSIONS[version];
  return limit === undefined ? version !== VERSION : limit <= clusterVersion;
}
