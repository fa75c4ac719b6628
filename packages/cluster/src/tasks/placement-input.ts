import { trashBytesIn } from "../base/status.ts";
/* Derives the planner's input from the cluster plan and the nodes' statuses: the size of each group, and each node's room. */

import type { NodeId } from "@ringtide/common";
import { type DataGroupPlan, isInLeaderSite, isOnProbation, type NodeRecord } from "../base/members.ts";
import { placeOf } from "../base/spread.ts";
import { type NodeStatus, type ReplicaStatus, replicaIn } from "../base/status.ts";
import { roomiest } from "../disks/balance.ts";
import { NEAR_MAX_SERIES } from "../health/node-series.ts";
import type { MetaState } from "../meta/state.ts";
import type { PlaceableGroup, PlaceableNode, Room } from "./replica-layout.ts";

type Statuses = ReadonlyMap<NodeId, NodeStatus | undefined>;
type PlannedGroup = DataGroupPlan & { readonly slots: number };

/** The part of the cluster's plan that says where replicas should be. */
export interface PlannedCluster {
  readonly nodes: readonly NodeRecord[];
  readonly replicas: number;
  readonly leaderSites?: readonly string[];
  /** The cluster time. Without it, every probation counts as over. */
  readonly nowMs?: number;
  readonly groups: readonly PlannedGroup[];
}

interface MeasuredGroup {
  readonly plan: PlannedGroup;
  readonly sizeBytes: number;
  readonly series: number;
  /** `sizeBytes` includes data of the other parts of a split. */
  readonly isUncleaned: boolean;
  readonly isUnreported: boolean;
}

/** A group with the average number of slots counts as at least this large. Smaller sizes mostly show when it flushed. */
export const YOUNG_GROUP_BYTES = 1024 ** 3;
const MAX_DISK_USE = 0.85;
/** On a disk that other files have filled, such as a laptop's, young groups may still take this share of the rest. */
const SMALL_SHARE = 0.1;
const NOTHING: Room = { bytes: 0, series: 0 };

export function plannedCluster({ plan, table }: Pick<MetaState, "plan" | "table">): PlannedCluster {
  const groups = table.groups.map((group) => ({ ...group, slots: table.slotsOf(group.group) }));
  return { nodes: plan.nodes, replicas: plan.replicas, leaderSites: plan.leaderSites, groups };
}

export function placementInput(
  cluster: PlannedCluster,
  statuses: Statuses,
): { readonly groups: readonly PlaceableGroup[]; readonly nodes: readonly PlaceableNode[] } {
  const measured = cluster.groups.map((plan) => measure(plan, statuses));
  const areGroupsYoung = measured.every(({ sizeBytes }) => sizeBytes <= YOUNG_GROUP_BYTES);
  const usesBytes = !areGroupsYoung && !measured.some(({ isUncleaned }) => isUncleaned);
  const meanSlots = cluster.groups.reduce((sum, { slots }) => sum + slots, 0) / cluster.groups.length;
  const groups = measured.map(({ plan, sizeBytes, series }): PlaceableGroup => {
    // Slot counts that differ only by rounding are no reason for a move.
    const share = Math.abs(plan.slots - meanSlots) >= 1 ? plan.slots / meanSlots : 1;
    const assumedBytes = Math.round(share * YOUNG_GROUP_BYTES);
    const members = plan.wanted ?? plan.members;
    return {
      group: plan.group,
      home: plan.home,
      members,
      sizeBytes,
      series,
      isOffline: members.every((id) => statuses.get(id) === undefined),
      ...(!(usesBytes && sizeBytes > assumedBytes) && { assumedBytes }),
    };
  });
  // A group without a running replica may be of any size, and would change what counts as balanced.
  const isAnyOffline = groups.some(({ isOffline }) => isOffline);
  const unknown = new Set(areGroupsYoung ? [] : nodesOfUnknownLoad(measured));
  const incoming = incomingOf(measured, statuses);
  const { nowMs = Number.POSITIVE_INFINITY } = cluster;
  const nodes = cluster.nodes.map((node): PlaceableNode => {
    const status = statuses.get(node.id);
    const isLeaving = node.isLeaving === true || node.isLost === true;
    return {
      id: node.id,
      isLeaving,
      isDead: node.isDead === true && !isLeaving,
      isOpen: !isLeaving && node.isDead !== true && status?.diskLevel === 0,
      refusedGroups: status?.spaceShortages?.map(({ group }) => group) ?? [],
      isDown: status === undefined,
      isUnreliable: node.maintenanceUntilMs !== undefined || isOnProbation(node, nowMs),
      place: placeOf(node),
      isInLeaderSite: isInLeaderSite(node, cluster.leaderSites),
      weight: node.weight ?? 1,
      isLoadUnknown: isAnyOffline || unknown.has(node.id),
      ...(status !== undefined && roomsOf(status, incoming.get(node.id) ?? NOTHING, areGroupsYoung)),
    };
  });
  return { groups, nodes };
}

/** Replicas have identical files, so one that has cleaned them after a split shows the size of all. */
function measure(plan: PlannedGroup, statuses: Statuses): MeasuredGroup {
  const reports = plan.members.flatMap((id) => replicaIn(statuses.get(id), plan.group) ?? []);
  const isClean = ({ epoch, filesToClean }: ReplicaStatus): boolean =>
    epoch === plan.epoch && filesToClean === undefined;
  const clean = reports.filter(isClean);
  const isUncleaned = clean.length < reports.length && !clean.some(({ serves }) => serves);
  const counted = isUncleaned ? reports : clean;
  return {
    plan,
    sizeBytes: Math.max(0, ...counted.map(({ fileBytes = 0 }) => fileBytes)),
    series: Math.max(0, ...counted.map(({ series = 0 }) => series)),
    isUncleaned,
    isUnreported: reports.length === 0,
  };
}

/**
 * While a split's files are uncleaned, slots stand in for all sizes. That is good enough to fill a new node, but among
 * the nodes that had data before the split it would undo the balance by bytes.
 */
function nodesOfUnknownLoad(groups: readonly MeasuredGroup[]): readonly NodeId[] {
  const isCleaning = groups.some(({ isUncleaned }) => isUncleaned);
  return groups.flatMap(({ plan, isUnreported }) => {
    if (isUnreported || plan.parts !== undefined) return plan.members;
    return isCleaning ? (plan.origin?.members ?? []) : [];
  });
}

/** Returns what the running moves have yet to add to each node. */
function incomingOf(groups: readonly MeasuredGroup[], statuses: Statuses): ReadonlyMap<NodeId, Room> {
  const incoming = new Map<NodeId, Room>();
  for (const { plan, sizeBytes, series } of groups)
    for (const id of plan.wanted ?? []) {
      if (plan.members.includes(id)) continue;
      const replica = replicaIn(statuses.get(id), plan.group);
      const receivedBytes = replica?.incoming?.receivedBytes ?? replica?.fileBytes ?? 0;
      const sum = incoming.get(id) ?? NOTHING;
      incoming.set(id, {
        bytes: sum.bytes + Math.max(0, sizeBytes - receivedBytes),
        series: sum.series + Math.max(0, series - (replica?.series ?? 0)),
      });
    }
  return incoming;
}

/** Only the disk on which the node would put its next replica counts. A later plan sees the room on its other disks. */
function roomsOf(
  status: NodeStatus,
  incoming: Room,
  areGroupsYoung: boolean,
): { readonly room: Room; readonly recoveryRoom: Room } {
  const lowWaterBytes = status.settings?.diskLowWaterBytes ?? 0;
  const disks = status.disks ?? [{ directory: "", freeBytes: status.diskFreeBytes, totalBytes: null, replicas: [] }];
  const { roomBytes, belowLimitBytes } = roomiest(
    disks.map((disk) => {
      const freeBytes = (disk.freeBytes ?? Number.POSITIVE_INFINITY) + trashBytesIn(status, disk.directory);
      const reserveBytes = Math.max(lowWaterBytes, (1 - MAX_DISK_USE) * (disk.totalBytes ?? 0));
      return {
        replicas: disk.replicas.length,
        roomBytes: freeBytes - lowWaterBytes,
        belowLimitBytes: freeBytes - reserveBytes,
      };
    }),
  );
  const smallBytes = areGroupsYoung ? SMALL_SHARE * roomBytes : 0;
  const { count = 0, limit = Number.POSITIVE_INFINITY } = status.series ?? {};
  const seriesBelow = (maxSeries: number): number => Math.max(0, maxSeries - count - incoming.series);
  return {
    room: {
      bytes: Math.max(belowLimitBytes, smallBytes) - incoming.bytes,
      series: seriesBelow(NEAR_MAX_SERIES * limit),
    },
    recoveryRoom: { bytes: belowLimitBytes - incoming.bytes, series: seriesBelow(limit) },
  };
}
