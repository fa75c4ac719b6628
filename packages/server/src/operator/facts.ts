import {
  type DataGroupPlan,
  type NodeRecord,
  type PlannedCluster,
  plannedCluster,
  type ReplicaStatus,
  type RunningCluster,
  replicaIn,
  type SavedContact,
  type SourcePlan,
} from "@ringtide/cluster";
import {
  type GroupNumber,
  groupName,
  META_GROUP,
  type NodeId,
  type PolicyMap,
  type Precision,
  RingtideError,
} from "@ringtide/common";
import type {
  ChangeFeed,
  DeletedExport,
  ExportTask,
  LastBackup,
  MqttRule,
  NodeNotice,
  SubscriptionReport,
} from "@ringtide/proto";
import type { AffectedObject, AlertState, ContinuousState } from "@ringtide/session";
import { nodeNotices } from "../health/node-notices.ts";
import { wantedMetaVoters } from "../health/replication.ts";
import type { Statuses } from "../readiness.ts";
import type { Installation } from "./commands.ts";

/** The queried node's view of the cluster: the placement plan, and the status that each node reports. */
export interface ClusterFacts extends PlannedCluster {
  readonly clusterVersion?: number;
  readonly isPaused: boolean;
  /** True if the cluster requires no passwords. */
  readonly isOpen: boolean;
  readonly statuses: Statuses;
  /** Undefined while all nodes vote in the meta group. */
  readonly wantedMetaVoters?: readonly NodeId[] | undefined;
  readonly notices: readonly NodeNotice[];
  /** The nodes that have just been added, and do not report their status yet. */
  readonly starting?: readonly NodeId[];
  /** The change feeds of sync targets. */
  readonly copies: readonly ChangeFeed[];
  /** The source clusters that sync their rows to this one. */
  readonly sources: readonly SourcePlan[];
  readonly sourceContacts?: ReadonlyMap<number, SavedContact>;
  readonly exports: readonly ExportTask[];
  readonly pausedArchives?: readonly DeletedExport[];
  /** The change feeds of exports. They are not included in `copies`. */
  readonly exportFeeds: readonly ChangeFeed[];
  readonly ttls: readonly { readonly path: string; readonly ttlMs: number }[];
  /** Whether the database of a path has EXPIRE_SERIES. Undefined if the path is in no database. */
  readonly expiresSeries?: (path: string) => boolean | undefined;
  readonly nowMs: number;
  readonly precision: Precision;
}

export interface Sample {
  readonly facts: ClusterFacts;
  /** When the nodes were asked, on the monotonic clock. */
  readonly atMs: number;
}

/** What `doctor` compares the facts with. */
export type EarlierFacts = Pick<ClusterFacts, "statuses" | "groups">;

/** A token that has an expiry, which may be far ahead or past. */
export interface ExpiringToken {
  readonly user: string;
  readonly name: string;
  readonly createdMs: number;
  readonly expiresMs: number;
}

/** A stored statement that could not keep the meaning that an earlier release gave it. */
export interface ChangedStatement {
  readonly kind: "continuous query" | "alert" | "panel";
  readonly name: string;
  readonly owner: string;
  /** A `MeaningChange`. */
  readonly change: string;
}

/** The input of the checks of `nodetool doctor`. */
export interface Evidence extends ClusterFacts {
  readonly changedStatements?: readonly ChangedStatement[];
  readonly expiringTokens?: readonly ExpiringToken[];
  /** The statuses from at least one second earlier, to distinguish progress from a stall. */
  readonly earlier: Statuses;
  /** The groups that a split has created since then, on nodes that all respond. They may still be electing a leader. */
  readonly forming?: readonly GroupNumber[];
  readonly continuousQueries?: readonly ContinuousState[];
  readonly alerts?: readonly AlertState[];
  readonly policies?: PolicyMap;
  readonly subscriptions?: readonly SubscriptionReport[];
  readonly affectedByDefaults?: readonly AffectedObject[];
  readonly lastBackup?: LastBackup | undefined;
  /** The setting of the queried node. */
  readonly backupMaxAgeHours?: number;
  /** See `ListedDeletions`. */
  readonly evictedUntilMs?: number | undefined;
  readonly mqttRules?: readonly MqttRule[];
  readonly isReadOnly?: boolean;
  readonly installation?: Installation;
}

/** Queries all nodes. A node that does not respond delays the result by 1 s. */
export async function collectFacts(cluster: RunningCluster): Promise<ClusterFacts> {
  const statuses = await cluster.clusterStatus();
  const { plan, access, feeds, sources, exports, ttls } = cluster.metaState;
  return {
    ...plannedCluster(cluster.metaState),
    clusterVersion: cluster.metaState.clusterVersion,
    isPaused: plan.isPaused,
    isOpen: access.isOpen,
    statuses,
    wantedMetaVoters: wantedMetaVoters(cluster, statuses),
    notices: nodeNotices(cluster, statuses),
    starting: plan.nodes.filter((node) => !statuses.get(node.id) && isStarting(cluster, node)).map(({ id }) => id),
    // An "ahead" feed, which sends the newest rows first, belongs to another feed and is not listed.
    copies: feeds.filter(({ settings }) => settings.kind !== "ahead" && settings.kind !== "table"),
    exports: exports.tasks,
    pausedArchives: exports.deleted.filter(({ isPaused }) => isPaused),
    exportFeeds: feeds.filter(({ settings }) => settings.kind === "table"),
    ttls,
    expiresSeries: (path) =>
      cluster.metaState.storageGroupOf(path) === undefined ? undefined : cluster.metaState.expiresSeries(path),
    nowMs: cluster.time.nowMs,
    sources: Array.from(sources.values()),
    sourceContacts: cluster.metaState.sourceContacts,
    precision: cluster.record.precision,
  };
}

/** After this time, an added node that has not sent its first heartbeat counts as down. */
const START_MS = 30_000;

/** A node becomes a member before it opens its ports, and sends heartbeats before it answers calls. */
function isStarting({ metaState, peers }: RunningCluster, node: NodeRecord): boolean {
  const { id, isDead, isLeaving, isLost, maintenanceUntilMs, probation } = node;
  if (isDead || isLeaving || isLost || maintenanceUntilMs !== undefined || probation !== undefined) return false;
  if (metaState.table.groups.some(({ members }) => members.includes(id))) return false;
  return peers.downtimeMs(id) === undefined ? peers.silentMs(id) < START_MS : peers.sendsHeartbeats(id);
}

export function replicaOf({ statuses }: Pick<ClusterFacts, "statuses">, group: GroupNumber, node: NodeId) {
  return replicaIn(statuses.get(node), group);
}

/** Finds a data group by name. Throws NODE_UNKNOWN with a list of the existing groups. */
export function groupNamed({ groups }: Pick<ClusterFacts, "groups">, name: string): ClusterFacts["groups"][number] {
  const found = groups.find(({ group }) => groupName(group) === name);
  if (found !== undefined) return found;
  const known = groups.map(({ group }) => groupName(group)).join(", ");
  throw new RingtideError("NODE_UNKNOWN", `there is no data group '${name}'; the groups are ${known}`);
}

export function replicasOf({ statuses }: Pick<ClusterFacts, "statuses">, group: GroupNumber): readonly ReplicaStatus[] {
  return Array.from(statuses.values()).flatMap((status) => replicaIn(status, group) ?? []);
}

/** Returns the leader named by the replicas with the highest term, or 0 if there is none or it does not respond. */
export function leaderOf(facts: Pick<ClusterFacts, "statuses">, group: GroupNumber): NodeId {
  const replicas = replicasOf(facts, group);
  const term = Math.max(...replicas.map((replica) => replica.term));
  const leader = replicas.find((replica) => replica.term === term && replica.leader !== 0)?.leader ?? 0;
  return facts.statuses.get(leader) === undefined ? 0 : leader;
}

/** Returns the size of the group's data files on its largest replica. */
export function bytesOf(facts: Pick<ClusterFacts, "statuses">, group: GroupNumber): number {
  return Math.max(0, ...replicasOf(facts, group).map(({ fileBytes = 0 }) => fileBytes));
}

/** All groups, the meta group first. */
export function allGroups({ groups, nodes }: ClusterFacts): readonly Pick<DataGroupPlan, "group" | "members">[] {
  const members = nodes.filter(({ isLost }) => isLost !== true).map(({ id }) => id);
  return [{ group: META_GROUP, members }, ...groups];
}
