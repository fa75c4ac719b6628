import {
  type DataGroupPlan,
  type PlannedCluster,
  type ReplicaStatus,
  type RunningCluster,
  replicaIn,
  type SourcePlan,
} from "@ringtide/cluster";
import { type GroupNumber, groupName, META_GROUP, type NodeId, type Precision, RingtideError } from "@ringtide/common";
import type { CopyFeed, ExportTask, LastBackup } from "@ringtide/proto";
import type { ContinuousState } from "@ringtide/session";
import type { Statuses } from "../readiness.ts";

/** What the node that is asked knows of the cluster: the plan, and what each node reports. */
export interface ClusterFacts extends PlannedCluster {
  readonly groups: readonly (DataGroupPlan & { readonly slots: number })[];
  readonly isPaused: boolean;
  /** Nobody is asked for a password. */
  readonly isOpen: boolean;
  readonly statuses: Statuses;
  /** Copies of the cluster's rows elsewhere. */
  readonly copies: readonly CopyFeed[];
  /** Clusters that send their rows here. */
  readonly sources: readonly SourcePlan[];
  readonly exports: readonly ExportTask[];
  /** Those of the exports. They are not among `copies`. */
  readonly exportFeeds: readonly CopyFeed[];
  readonly ttls: readonly { readonly path: string; readonly ttlMs: number }[];
  readonly nowMs: number;
  readonly precision: Precision;
}

/** What the doctor looks at. */
export interface Evidence extends ClusterFacts {
  /** What the nodes reported a second before, to tell what goes on from what stands still. */
  readonly earlier: Statuses;
  readonly continuousQueries?: readonly ContinuousState[];
  readonly lastBackup?: LastBackup | undefined;
  /** Of the node that is asked. */
  readonly backupMaxAgeHours?: number;
  readonly isReadOnly?: boolean;
}

/** Asks all nodes. One that does not answer costs a second. */
export async function collectFacts(cluster: RunningCluster): Promise<ClusterFacts> {
  const statuses = await cluster.clusterStatus();
  const { plan, table, access, feeds, sources, exports, ttls } = cluster.metaState;
  const groups = table.groups.map((group) => ({ ...group, slots: table.slotsOf(group.group) }));
  return {
    nodes: plan.nodes,
    replicas: plan.replicas,
    isPaused: plan.isPaused,
    isOpen: access.isOpen,
    groups,
    statuses,
    // Feeds that send ahead are a part of another one.
    copies: feeds.filter(({ settings }) => settings.kind !== "ahead" && settings.kind !== "table"),
    exports: exports.tasks,
    exportFeeds: feeds.filter(({ settings }) => settings.kind === "table"),
    ttls,
    nowMs: cluster.time.nowMs,
    sources: Array.from(sources.values()),
    precision: cluster.record.precision,
  };
}

export function replicaOf({ statuses }: Pick<ClusterFacts, "statuses">, group: GroupNumber, node: NodeId) {
  return replicaIn(statuses.get(node), group);
}

/** NODE_UNKNOWN names the data groups that there are. */
export function groupNamed({ groups }: Pick<ClusterFacts, "groups">, name: string): ClusterFacts["groups"][number] {
  const found = groups.find(({ group }) => groupName(group) === name);
  if (found !== undefined) return found;
  const known = groups.map(({ group }) => groupName(group)).join(", ");
  throw new RingtideError("NODE_UNKNOWN", `there is no data group '${name}': ${known}`);
}

/** The replicas of a group that were reported. */
export function replicasOf({ statuses }: Pick<ClusterFacts, "statuses">, group: GroupNumber): readonly ReplicaStatus[] {
  return Array.from(statuses.values()).flatMap((status) => replicaIn(status, group) ?? []);
}

/** The leader that the replicas of the highest term name, if it answers. 0: there is none. */
export function leaderOf(facts: Pick<ClusterFacts, "statuses">, group: GroupNumber): NodeId {
  const replicas = replicasOf(facts, group);
  const term = Math.max(...replicas.map((replica) => replica.term));
  const leader = replicas.find((replica) => replica.term === term && replica.leader !== 0)?.leader ?? 0;
  return facts.statuses.get(leader) === undefined ? 0 : leader;
}

/** Size of the group's data files, as the replica says that has the most. */
export function bytesOf(facts: Pick<ClusterFacts, "statuses">, group: GroupNumber): number {
  return Math.max(0, ...replicasOf(facts, group).map(({ fileBytes = 0 }) => fileBytes));
}

/** All groups, the meta group first. */
export function allGroups({ groups, nodes }: ClusterFacts): readonly Pick<DataGroupPlan, "group" | "members">[] {
  const members = nodes.filter(({ isLost }) => isLost !== true).map(({ id }) => id);
  return [{ group: META_GROUP, members }, ...groups];
}
