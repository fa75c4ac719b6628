import type { GroupNumber, NodeId } from "@ringtide/common";
import { balanceRound } from "./balance-replicas.ts";
import {
  accepts,
  crowding,
  fits,
  isDead,
  type LayoutGroup,
  type LayoutNode,
  loadOf,
  needsCopy,
  type PlaceableGroup,
  type PlaceableNode,
  ReplicaLayout,
} from "./replica-layout.ts";

export interface Placement {
  readonly group: GroupNumber;
  readonly home: NodeId;
  readonly members: readonly NodeId[];
}

interface Exchange {
  readonly from: LayoutNode;
  readonly to: LayoutNode;
  /** Positive if the group is spread better afterward. */
  readonly gain: number;
}

/**
 * Decides which nodes should have the replicas of each group, and which should be its preferred leader. A replica moves
 * only if its node is leaving or dead, its group has too few or too many, the group can be spread better, or its node
 * stores clearly more per weight than another. `maxRounds` limits the rounds of `balanceRound`.
 */
export function placeReplicas(
  groups: readonly PlaceableGroup[],
  nodes: readonly PlaceableNode[],
  replicas: number,
  maxRounds = Number.POSITIVE_INFINITY,
): readonly Placement[] {
  const layout = new ReplicaLayout(groups, nodes);
  for (const group of layout.groups) resize(layout, group, replicas);
  // If room is scarce, it goes to the groups that have lost the most replicas.
  const deadIn = ({ members }: LayoutGroup): number => members.filter(isDead).length;
  for (const group of layout.groups.toSorted((a, b) => deadIn(b) - deadIn(a))) replaceDead(layout, group);
  for (const group of layout.groups) spread(layout, group);
  // Each move lowers the higher of two loads, so the loop terminates.
  for (let round = 0; round < maxRounds; round++) if (!balanceRound(layout)) break;
  const placed = layout.groups.map(({ given: { group, home }, members }) => ({
    group,
    home,
    members: members.map(({ id }) => id),
  }));
  return withEvenHomes(placed, nodes);
}

function minimum<T>(items: readonly T[], compare: (a: T, b: T) => number): T | undefined {
  return items.length === 0 ? undefined : items.reduce((best, item) => (compare(item, best) < 0 ? item : best));
}

/** Orders targets that spread the group equally well: reliable, emptiest. */
function bestTargetFirst({ loadBytes }: LayoutGroup, a: LayoutNode, b: LayoutNode): number {
  return (
    Number(a.given.isUnreliable === true) - Number(b.given.isUnreliable === true) ||
    loadOf(a, loadBytes) - loadOf(b, loadBytes) ||
    a.id - b.id
  );
}

/** Orders members by how little the group needs them: dead, down or out of space, close to other members, fullest. */
function leastUsefulFirst(group: LayoutGroup, a: LayoutNode, b: LayoutNode): number {
  return (
    Number(isDead(b)) - Number(isDead(a)) ||
    Number(a.given.isOpen) - Number(b.given.isOpen) ||
    crowding(group, b) - crowding(group, a) ||
    loadOf(b) - loadOf(a) ||
    b.id - a.id
  );
}

/**
 * Gives the group the right number of replicas. A replica stays on a leaving node only while no other node can take it.
 * An operator has requested these moves, so room is only a preference.
 */
function resize(layout: ReplicaLayout, group: LayoutGroup, replicas: number): void {
  // If only some can leave, the running ones stay.
  const leaving = group.members
    .filter(({ given }) => given.isLeaving)
    .sort((a, b) => Number(a.given.isDown === true) - Number(b.given.isDown === true));
  for (const node of leaving) layout.remove(group, node);
  const lacksRoom = (node: LayoutNode): number => Number(!fits(group, node, node.given.room));
  while (group.members.length < replicas) {
    const best = minimum(
      layout.nodes.filter((node) => accepts(node, group) && !node.groups.has(group)),
      (a, b) => crowding(group, a) - crowding(group, b) || lacksRoom(a) - lacksRoom(b) || bestTargetFirst(group, a, b),
    );
    const next = best ?? leaving.shift();
    if (next === undefined) break;
    layout.add(group, next);
  }
  while (group.members.length > replicas)
    layout.remove(group, minimum(group.members, (a, b) => leastUsefulFirst(group, a, b)) as LayoutNode);
}

function replaceDead(layout: ReplicaLayout, group: LayoutGroup): void {
  for (;;) {
    const exchange = bestExchange(layout, group, group.members.filter(isDead), Number.NEGATIVE_INFINITY);
    if (exchange === undefined) return;
    layout.move(group, exchange.from, exchange.to);
  }
}

/** Exchanges members while that improves the spread. The result is a best one; see `compareSpread`. */
function spread(layout: ReplicaLayout, group: LayoutGroup): void {
  for (;;) {
    const crowded = group.members.filter((node) => crowding(group, node) > 0);
    const exchange = bestExchange(layout, group, crowded, 1);
    if (exchange === undefined) return;
    layout.move(group, exchange.from, exchange.to);
  }
}

function bestExchange(
  layout: ReplicaLayout,
  group: LayoutGroup,
  sources: readonly LayoutNode[],
  minGain: number,
): Exchange | undefined {
  const exchanges: Exchange[] = [];
  for (const from of sources) {
    const before = crowding(group, from);
    for (const to of layout.nodes) {
      const gain = before - crowding(group, to, from);
      if (gain >= minGain && layout.mayMove(group, from, to)) exchanges.push({ from, to, gain });
    }
  }
  const copies = ({ from, to }: Exchange): number => Number(needsCopy(group, to)) - Number(needsCopy(group, from));
  return minimum(
    exchanges,
    (a, b) =>
      b.gain - a.gain ||
      copies(a) - copies(b) ||
      bestTargetFirst(group, a.to, b.to) ||
      leastUsefulFirst(group, a.from, b.from),
  );
}

/** Chooses preferred leaders. A group keeps its own unless that node leads two groups more than another member. */
function withEvenHomes(groups: readonly Placement[], nodes: readonly PlaceableNode[]): readonly Placement[] {
  const homes = new Map<Placement, NodeId>();
  const counts = new Map<NodeId, number>();
  const led = (node: NodeId): number => counts.get(node) ?? 0;
  const least = (members: readonly NodeId[]): NodeId => minimum(members, (a, b) => led(a) - led(b) || a - b) as NodeId;
  const excluded = new Set(nodes.filter(({ isInLeaderSite }) => isInLeaderSite === false).map(({ id }) => id));
  const eligible = ({ members }: Placement): readonly NodeId[] => {
    const inLeaderSites = members.filter((id) => !excluded.has(id));
    return inLeaderSites.length > 0 ? inLeaderSites : members;
  };
  const lead = (group: Placement, home: NodeId): void => {
    const before = homes.get(group);
    if (before !== undefined) counts.set(before, led(before) - 1);
    counts.set(home, led(home) + 1);
    homes.set(group, home);
  };
  for (const group of groups) if (eligible(group).includes(group.home)) lead(group, group.home);
  for (const group of groups) if (!homes.has(group)) lead(group, least(eligible(group)));
  for (let isEven = false; !isEven; ) {
    isEven = true;
    for (const [group, home] of homes) {
      const better = least(eligible(group));
      if (led(home) - led(better) < 2) continue;
      lead(group, better);
      isEven = false;
    }
  }
  return groups.map((group) => ({ ...group, home: homes.get(group) as NodeId }));
}
