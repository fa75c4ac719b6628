import type { GroupNumber, NodeId, Precision, SlotStrategy } from "@ringtide/common";
import type { SlotRun, SplitPart } from "@ringtide/engine";

/** Where a node's doors are reached. Host names are kept as written. */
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
  /** Where the node stands: `site/rack/machine`, or only the first of them. What stands in one place may fail together. */
  readonly location?: string;
  /** The data directory is gone, and another node has the addresses. */
  readonly isLost?: true;
}

/** What the nodes agree on when the cluster forms. Every member keeps it in its data directory. */
export interface FormationRecord {
  readonly clusterUuid: string;
  readonly clusterName: string;
  readonly members: readonly MemberRecord[];
  readonly replicas: number;
  readonly groupsPerHeader: number;
  readonly slotStrategy: SlotStrategy;
  readonly precision: Precision;
  /** The newest cluster version that the first node knew. Missing where release 0.2 or an earlier one formed the cluster. */
  readonly formedAtVersion?: number | undefined;
  /** The cluster began with the rows of a backup. `formedAtVersion` is then that of the cluster which had them first. */
  readonly restored?: Restored;
}

/** What a cluster takes over from a backup when it forms. */
export interface Restored {
  /** The UUID of the cluster that had the rows first. */
  readonly firstUuid: string;
  readonly groups: readonly StoredGroup[];
  /** The last group that split off from another. Missing before the first. */
  readonly lastPart?: GroupNumber | undefined;
}

/** The member with this node UUID. Undefined when there is none. */
export function memberOf<M extends MemberRecord>(members: readonly M[], nodeUuid: string): M | undefined {
  return members.find((member) => member.uuid === nodeUuid);
}

export function addressText(addresses: NodeAddresses): string {
  return `${addresses.host}:${addresses.metaPort}:${addresses.dataPort}:${addresses.clientPort}`;
}

/** What the meta group has planned for a data group. */
export interface DataGroupPlan {
  readonly group: GroupNumber;
  /** The preferred leader. */
  readonly home: NodeId;
  /** The nodes that have a replica. */
  readonly members: readonly NodeId[];
  /** The nodes that will have one. Undefined while the group does not move. */
  readonly wanted?: readonly NodeId[];
  /** The log index of the group's last split. Undefined while it has never split. */
  readonly epoch?: number;
  /** The group is to split: it keeps the slots of the first part, which has its number. */
  readonly parts?: readonly SplitPart[];
  /** The group from which this one split off, the log index of the split, and the members at that time. */
  readonly origin?: { readonly group: GroupNumber; readonly index: number; readonly members: readonly NodeId[] };
}

/** A data group as a checkpoint of the meta state stores it: its plan, and its slots as runs [first, after the last]. */
export interface StoredGroup extends DataGroupPlan {
  readonly slots: readonly SlotRun[];
}

/** All nodes that have a replica of the group or get one. */
export function holdersOf({ members, wanted = [] }: DataGroupPlan): readonly NodeId[] {
  return [...new Set([...members, ...wanted])];
}

export function areSame(some: readonly NodeId[], others: readonly NodeId[]): boolean {
  return some.length === others.length && some.every((id) => others.includes(id));
}
