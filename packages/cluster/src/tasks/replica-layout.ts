/* The planner's working state: which node has which replicas, and whether a replica may go to a node. */

import type { GroupNumber, NodeId } from "@ringtide/common";
import { placesIn } from "../base/spread.ts";

/** How much more a node can store. */
export interface Room {
  readonly bytes: number;
  readonly series: number;
}

export interface PlaceableNode {
  readonly id: NodeId;
  /** Whether the node can take new replicas: it is up, has disk space, and is neither leaving nor dead. */
  readonly isOpen: boolean;
  /** Whether all its replicas must move away. */
  readonly isLeaving: boolean;
  /** Whether its replicas should move away where that is safe. */
  readonly isDead?: boolean;
  readonly isDown?: boolean;
  /** The node may go down soon, because it is in maintenance or on probation. Necessary moves prefer other nodes. */
  readonly isUnreliable?: boolean;
  /** The node's location: `site/rack/machine`, or a prefix of that. Nodes in one location may fail together. */
  readonly place: string;
  /** If false, the node is the preferred leader only of groups that have no member in a leader site. */
  readonly isInLeaderSite?: boolean;
  /** Default: 1. */
  readonly weight?: number;
  /** The room for moves that improve the spread or the balance. Default: unlimited. */
  readonly room?: Room;
  /** The room for the replicas of dead nodes. Default: unlimited. */
  readonly recoveryRoom?: Room;
  /** The groups whose files the node has refused for lack of space. */
  readonly refusedGroups?: readonly GroupNumber[];
  /** The node's load cannot be compared with that of the others now, so balancing gives it nothing. */
  readonly isLoadUnknown?: boolean;
}

export interface PlaceableGroup {
  readonly group: GroupNumber;
  readonly home: NodeId;
  readonly members: readonly NodeId[];
  /** The bytes to copy for a new replica. */
  readonly sizeBytes: number;
  readonly series?: number;
  /** The size for balancing, if it is assumed instead of measured. */
  readonly assumedBytes?: number;
  /** No member responds, so there is no replica to copy. */
  readonly isOffline?: boolean;
  /** The group's spread is only the number of its sites, however unevenly they share its members. */
  readonly countsOnlySites?: boolean;
}

export interface LayoutNode {
  readonly id: NodeId;
  readonly given: PlaceableNode;
  readonly weight: number;
  /** Nodes in the same failure domain have the same number. */
  readonly site: number;
  readonly rack: number;
  readonly machine: number;
  readonly groups: Set<LayoutGroup>;
  /** The sum over `groups`. */
  loadBytes: number;
  /** What the plan copies to the node. Replicas that leave free nothing, because they may be the last to move. */
  addedBytes: number;
  addedSeries: number;
}

export interface LayoutGroup {
  readonly given: PlaceableGroup;
  /** The size for balancing. */
  readonly loadBytes: number;
  /** A member was dead when planning began. */
  readonly isRecovering: boolean;
  readonly members: LayoutNode[];
}

const MORE_THAN_MEMBERS = 1000;

export class ReplicaLayout {
  readonly nodes: readonly LayoutNode[];
  readonly groups: readonly LayoutGroup[];
  /** No group counts with its measured size. */
  readonly areSizesAssumed: boolean;
  readonly #hasDeadNode: boolean;

  constructor(groups: readonly PlaceableGroup[], nodes: readonly PlaceableNode[]) {
    const domains = new Map(nodes.flatMap(({ place }) => placesIn(place)).map((domain, i) => [domain, i]));
    this.nodes = nodes.map((given) => {
      const [site = 0, rack = 0, machine = 0] = placesIn(given.place).map((domain) => domains.get(domain));
      return {
        id: given.id,
        given,
        weight: given.weight ?? 1,
        site,
        rack,
        machine,
        groups: new Set(),
        loadBytes: 0,
        addedBytes: 0,
        addedSeries: 0,
      };
    });
    this.areSizesAssumed = groups.every(({ assumedBytes }) => assumedBytes !== undefined);
    this.#hasDeadNode = this.nodes.some(isDead);
    const byId = new Map(this.nodes.map((node) => [node.id, node]));
    this.groups = groups.map((given) => {
      const members = given.members.flatMap((id) => byId.get(id) ?? []);
      const group: LayoutGroup = {
        given,
        loadBytes: given.assumedBytes ?? given.sizeBytes,
        isRecovering: members.some(isDead),
        members: [],
      };
      for (const node of members) this.add(group, node);
      return group;
    });
  }

  add(group: LayoutGroup, node: LayoutNode): void {
    group.members.push(node);
    node.groups.add(group);
    updateSums(group, node, 1);
  }

  remove(group: LayoutGroup, node: LayoutNode): void {
    group.members.splice(group.members.indexOf(node), 1);
    node.groups.delete(group);
    updateSums(group, node, -1);
  }

  move(group: LayoutGroup, from: LayoutNode, to: LayoutNode): void {
    this.remove(group, from);
    this.add(group, to);
  }

  /** The rules for every move that no operator has requested. */
  mayMove(group: LayoutGroup, from: LayoutNode, to: LayoutNode): boolean {
    if (!accepts(to, group) || group.members.includes(to) || group.given.isOffline === true) return false;
    if (this.#hasDeadNode && givesMajority(group, from, to)) return false;
    if (group.isRecovering && !fits(group, to, to.given.recoveryRoom)) return false;
    return isDead(from) || fits(group, to, to.given.room);
  }
}

function updateSums(group: LayoutGroup, node: LayoutNode, sign: 1 | -1): void {
  node.loadBytes += sign * group.loadBytes;
  if (!needsCopy(group, node)) return;
  node.addedBytes += sign * group.given.sizeBytes;
  node.addedSeries += sign * (group.given.series ?? 0);
}

/** Whether the move gives a site a majority of the group that it does not have yet. */
function givesMajority({ members }: LayoutGroup, from: LayoutNode, to: LayoutNode): boolean {
  const inSite = members.filter(({ site }) => site === to.site).length;
  return from.site !== to.site && inSite === Math.floor(members.length / 2);
}

export function accepts({ given }: LayoutNode, group: LayoutGroup): boolean {
  return given.isOpen && given.refusedGroups?.includes(group.given.group) !== true;
}

export function isDead({ given }: LayoutNode): boolean {
  return given.isDead === true;
}

export function needsCopy({ given }: LayoutGroup, node: LayoutNode): boolean {
  return !given.members.includes(node.id);
}

export function fits(group: LayoutGroup, node: LayoutNode, room: Room | undefined): boolean {
  if (room === undefined || !needsCopy(group, node)) return true;
  const { sizeBytes, series = 0 } = group.given;
  return node.addedBytes + sizeBytes <= room.bytes && node.addedSeries + series <= room.series;
}

/** The node's bytes per weight, after it has received `moreBytes`. */
export function loadOf({ loadBytes, weight }: LayoutNode, moreBytes = 0): number {
  return (loadBytes + moreBytes) / weight;
}

/**
 * Scores how many members, other than `without`, share the node's site, then its rack, then its machine. Exchanging a
 * member for a node with a lower score is exactly what `compareSpread` calls better. This form allocates nothing.
 */
export function crowding({ given, members }: LayoutGroup, node: LayoutNode, without: LayoutNode = node): number {
  let inSite = 0;
  let inRack = 0;
  let onMachine = 0;
  for (const member of members) {
    if (member === without) continue;
    if (member.site === node.site) inSite++;
    if (member.rack === node.rack) inRack++;
    if (member.machine === node.machine) onMachine++;
  }
  if (given.countsOnlySites === true) return Math.min(inSite, 1);
  return (inSite * MORE_THAN_MEMBERS + inRack) * MORE_THAN_MEMBERS + onMachine;
}
