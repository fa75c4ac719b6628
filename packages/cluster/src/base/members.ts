import type { GroupNumber, NodeId, Precision, SlotStrategy } from "@ringtide/common";
import type { SlotRun, SplitPart } from "@ringtide/engine";

/** The host and ports of a node. Host names are kept unresolved. */
export interface NodeAddresses {
  readonly host: string;
  readonly metaPort: number;
  readonly dataPort: number;
  readonly clientPort: number;
}

export interface MemberRecord {
  readonly id: NodeId;
  readonly uuid: string;
  readonly addresses: NodeAddresses;
}

/** A member as the meta group knows it. */
export interface NodeRecord extends MemberRecord {
  /** The node is being removed: its replicas move to other nodes. */
  readonly isLeaving?: true;
  /** The node's failure domain: `site/rack/machine`, or a prefix of it. Nodes in one location may fail together. */
  readonly location?: string;
  /** The node's share of the data, relative to the other nodes. Absent if it is 1. */
  readonly weight?: number;
  /** The node never returns: it was fenced or replaced. Its addresses are free once it is also leaving. */
  readonly isLost?: true;
  /** The node has been silent for so long that its replicas move to other nodes. It stays a member, and may return. */
  readonly isDead?: true;
  /** The node is not marked as dead before this cluster time, at which the meta leader removes the field. */
  readonly maintenanceUntilMs?: number;
  readonly probation?: Probation;
}

/** How often a node has recently returned after being dead, and the cluster time until which rebalancing avoids it. */
export interface Probation {
  readonly returns: number;
  readonly untilMs: number;
}

/** A mistyped duration must not disable the replacement of a node for good. */
export const MAX_MAINTENANCE_DAYS = 30;

export function isOnProbation({ probation }: NodeRecord, nowMs: number): boolean {
  return probation !== undefined && probation.returns > 1 && nowMs < probation.untilMs;
}

/** The settings that the nodes agree on when the cluster forms. Every member stores them in its data directory. */
export interface FormationRecord {
  readonly clusterUuid: string;
  readonly clusterName: string;
  readonly members: readonly MemberRecord[];
  readonly replicas: number;
  readonly groupsPerHeader: number;
  readonly slotStrategy: SlotStrategy;
  readonly precision: Precision;
  /** The newest cluster version that the first seed supported. Absent if release 0.2 or earlier formed the cluster. */
  readonly formedAtVersion?: number | undefined;
  /** Set if the cluster was restored from a backup. `formedAtVersion` is then that of the original cluster. */
  readonly restored?: Restored;
  /** The newest cluster version that the first seed of a restored cluster supported. Absent before version 7. */
  readonly restoredAtVersion?: number;
}

/** The state that a new cluster inherits from a backup. */
export interface Restored {
  /** The UUID of the cluster in which the data originated. */
  readonly firstUuid: string;
  readonly groups: readonly StoredGroup[];
  /** The last group created by a split. Absent if no group has split. */
  readonly lastPart?: GroupNumber | undefined;
}

export function memberOf<M extends MemberRecord>(members: readonly M[], nodeUuid: string): M | undefined {
  return members.find((member) => member.uuid === nodeUuid);
}

export function addressText(addresses: NodeAddresses): string {
  return `${addresses.host}:${addresses.metaPort}:${addresses.dataPort}:${addresses.clientPort}`;
}

export interface DataGroupPlan {
  readonly group: GroupNumber;
  /** The preferred leader. */
  readonly home: NodeId;
  readonly members: readonly NodeId[];
  /** The members after the current move. Undefined unless replicas are being moved. */
  readonly wanted?: readonly NodeId[];
  /** The log index of the group's last split. Undefined if it has never split. */
  readonly epoch?: number;
  /** The parts of a planned split. The first part keeps the group's number. */
  readonly parts?: readonly SplitPart[];
  /** The group from which this one split off, the log index of the split, and the members at that time. */
  readonly origin?: { readonly group: GroupNumber; readonly index: number; readonly members: readonly NodeId[] };
}

/** A data group as stored in a meta checkpoint: its plan, and its slots as half-open ranges [first, end). */
export interface StoredGroup extends DataGroupPlan {
  readonly slots: readonly SlotRun[];
}

/** Returns the nodes that have a replica of the group or are about to receive one. */
export function holdersOf({ members, wanted = [] }: DataGroupPlan): readonly NodeId[] {
  return [...new Set([...members, ...wanted])];
}

export function areSame(some: readonly NodeId[], others: readonly NodeId[]): boolean {
  return some.length === others.length && some.every((id) => others.includes(id));
}

/** The first part of a node's location, or undefined if it has none. */
export function siteOf({ location }: NodeRecord): string | undefined {
  return location?.split("/", 1)[0];
}

/** True for every node if no leader sites are set. */
export function isInLeaderSite(node: NodeRecord, leaderSites: readonly string[] = []): boolean {
  return leaderSites.length === 0 || leaderSites.some((site) => site === siteOf(node));
}
