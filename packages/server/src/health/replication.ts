/*
 * Computes how well each group is replicated, and how many nodes may fail. It counts the voters in the groups' own logs,
 * because the placement plan only says what should be. In doubt, the result is too low rather than too high.
 */

import {
  type DataGroupPlan,
  newestReplica,
  type PlannedCluster,
  plannedCluster,
  type ReplicaStatus,
  type RunningCluster,
  replicaIn,
  voterSets,
  votingMembers,
} from "@ringtide/cluster";
import { type GroupNumber, META_GROUP, type NodeId } from "@ringtide/common";
import type { Statuses } from "../readiness.ts";
import { type BrokenPair, brokenPairs, fullyConnected } from "./links.ts";
import { blockedReason, outdatedReason } from "./replica-health.ts";

export interface ReplicationFacts extends PlannedCluster {
  readonly statuses: Statuses;
  /** The statuses from at least one second earlier. They reveal a replica that is only slightly behind, but stuck. */
  readonly earlier?: Statuses;
  /** See `wantedMetaVoters`. */
  readonly wantedMetaVoters?: readonly NodeId[] | undefined;
}

export interface GroupReplication {
  readonly group: GroupNumber;
  /** The number of replicas that the group should have. */
  readonly configured: number;
  /** The voters that have the group's data. */
  readonly upToDate: readonly NodeId[];
  /** Why the other current and planned members do not count, as in "node 3 is catching up". */
  readonly reasons: readonly string[];
  readonly tolerableFailures: number;
  /** Whether the group would still accept writes without these nodes. */
  readonly survives: (lost: readonly NodeId[]) => boolean;
}

type Group = Pick<DataGroupPlan, "group" | "members" | "wanted">;

export function replicationFacts(cluster: RunningCluster, statuses: Statuses): ReplicationFacts {
  return { ...plannedCluster(cluster.metaState), statuses, wantedMetaVoters: wantedMetaVoters(cluster, statuses) };
}

/** Returns the nodes that should vote in the meta group. */
export function wantedMetaVoters(cluster: RunningCluster, statuses: Statuses): readonly NodeId[] {
  const silent = Array.from(statuses.keys()).filter(
    (node) => replicaIn(statuses.get(node), META_GROUP)?.stopped !== "",
  );
  return cluster.membersTask.wantedMetaVoters(
    votingMembers(statuses, { group: META_GROUP, members: cluster.metaVoters }),
    silent,
  );
}

/** Returns all groups, the meta group first. */
export function replicationOf(facts: ReplicationFacts): readonly GroupReplication[] {
  const present = facts.nodes.filter(({ isLost }) => isLost !== true);
  const staying = present.filter(({ isLeaving }) => isLeaving !== true).map(({ id }) => id);
  const meta = { group: META_GROUP, members: present.map(({ id }) => id), wanted: facts.wantedMetaVoters ?? staying };
  const broken = brokenPairs(facts.statuses);
  return [
    groupReplication(facts, meta, meta.wanted.length, broken),
    ...facts.groups.map((group) => groupReplication(facts, group, facts.replicas, broken)),
  ];
}

/** Returns the number of nodes, whichever they are, whose loss leaves every group writable. */
export function tolerableFailures(groups: readonly GroupReplication[]): number {
  return Math.min(...groups.map((group) => group.tolerableFailures));
}

export function missingReplicas({ configured, upToDate }: GroupReplication): number {
  return Math.max(0, configured - upToDate.length);
}

function groupReplication(
  facts: ReplicationFacts,
  plan: Group,
  configured: number,
  broken: readonly BrokenPair[],
): GroupReplication {
  const { statuses } = facts;
  const { group, members, wanted = members } = plan;
  const newest = newestReplica(statuses, group);
  const earlier = facts.earlier && newestReplica(facts.earlier, group);
  const voters = new Set(voterSets(newest, members).flat());
  const upToDate: NodeId[] = [];
  const reasons: string[] = [];
  for (const node of new Set([...voters, ...wanted])) {
    // The nodes respond at different times. Under load, only the earlier commit index is one that all should have.
    const reason =
      voters.has(node) || statuses.get(node) === undefined
        ? incompleteReason(facts, node, group, earlier ?? newest)
        : "is receiving a new replica";
    if (reason === undefined) upToDate.push(node);
    else reasons.push(`node ${node} ${reason}`);
  }
  if (newest?.role !== "leader")
    return { group, configured, upToDate, reasons, tolerableFailures: 0, survives: () => false };

  const available = upToDate.filter((node) => blockedReason(statuses.get(node), group) === undefined);
  // A follower that has not received the latest membership change would hold an election among the previous voters.
  const replicas = [newest, ...available.map((node) => replicaIn(statuses.get(node), group))];
  const current = replicas.flatMap((replica) => voterSets(replica, members));
  // A move continues after a failure. Its new members become voters only when they have caught up.
  const afterMove = [...available, ...wanted.filter((node) => !voters.has(node))];
  const spare = Math.min(
    ...current.map((set) => spareVoters(set, available, broken)),
    spareVoters(wanted, afterMove, broken),
    // After the replication factor was lowered, the surplus replicas may be dropped at any moment.
    configured - majorityOf(configured),
  );
  const survives = (lost: readonly NodeId[]): boolean => {
    const hasMajority = (set: readonly NodeId[], working: readonly NodeId[]): boolean => {
      const left = working.filter((node) => !lost.includes(node));
      return spareVoters(set, left, broken) >= 0;
    };
    return current.every((set) => hasMajority(set, available)) && hasMajority(wanted, afterMove);
  };
  return { group, configured, upToDate, reasons, tolerableFailures: Math.max(0, spare), survives };
}

/** Returns why a node lacks data that the `reference` replica has, if there is a reason. */
function incompleteReason(
  { statuses, earlier }: ReplicationFacts,
  node: NodeId,
  group: GroupNumber,
  reference: ReplicaStatus | undefined,
): string | undefined {
  const reason = outdatedReason(statuses.get(node), group, reference?.commitIndex ?? 0);
  const replica = replicaIn(statuses.get(node), group);
  if (reason !== undefined || replica === undefined) return reason;
  if ((replica.damagedFiles ?? 0) > 0) return "has damaged or missing data files";
  const isUnchanged = replica.durableIndex === replicaIn(earlier?.get(node), group)?.durableIndex;
  const lacksEntries = reference?.role === "leader" && replica.durableIndex < reference.durableIndex;
  return isUnchanged && lacksEntries ? "is not storing new log entries" : undefined;
}

/**
 * Returns how many of the voters may fail. The others must include a majority that reach each other, and a possible
 * leader that all nodes reach, because requests are not relayed.
 */
function spareVoters(voters: readonly NodeId[], available: readonly NodeId[], broken: readonly BrokenPair[]): number {
  const working = voters.filter((node) => available.includes(node));
  const candidates = working.filter((node) => !broken.some(({ nodes }) => nodes.includes(node)));
  return Math.min(fullyConnected(working, broken).length - majorityOf(voters.length), candidates.length - 1);
}

export function majorityOf(voters: number): number {
  return Math.floor(voters / 2) + 1;
}
