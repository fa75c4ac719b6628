import type { GroupNumber, NodeId } from "@ringtide/common";
import { PLACE_PARTS, placesIn } from "../base/spread.ts";

export interface PlaceableNode {
  readonly id: NodeId;
  /** Whether the node can take new replicas: it is up, has disk space, and is not leaving. */
  readonly isOpen: boolean;
  /** Whether all its replicas must move away. */
  readonly isLeaving: boolean;
  /** The node's location: `site/rack/machine`, or a prefix of that. Nodes in one location may fail together. */
  readonly place: string;
  /** If false, the node is the preferred leader only of groups that have no member in a leader site. */
  readonly isInLeaderSite?: boolean;
}

export interface PlaceableGroup {
  readonly group: GroupNumber;
  readonly home: NodeId;
  readonly members: readonly NodeId[];
  /** The bytes to copy for a new replica. */
  readonly sizeBytes: number;
}

export interface Placement {
  readonly group: GroupNumber;
  readonly home: NodeId;
  readonly members: readonly NodeId[];
}

const MORE_THAN_MEMBERS = 1000;

/**
 * Decides which nodes should have the replicas of each group, and which should be its preferred leader. A replica moves
 * only if its node is leaving, its group has too few or too many, two replicas share a location, or its node has at
 * least two more than another. The cheapest move is chosen first.
 */
export function placeReplicas(
  groups: readonly PlaceableGroup[],
  nodes: readonly PlaceableNode[],
  replicas: number,
): readonly Placement[] {
  const placing = new Placing(groups, nodes);
  for (const group of groups) placing.fill(group, replicas);
  for (const group of groups) placing.spread(group);
  while (placing.balanceOnce()) {
    // Each step makes the loads more even, so the loop terminates.
  }
  return placing.result();
}

class Placing {
  readonly #groups: readonly PlaceableGroup[];
  readonly #nodes: readonly PlaceableNode[];
  /** The site, rack and machine of each node, as `placesIn` returns them. */
  readonly #places: ReadonlyMap<NodeId, readonly string[]>;
  readonly #members = new Map<GroupNumber, readonly NodeId[]>();
  /** The number of replicas on each node. */
  readonly #loads = new Map<NodeId, number>();

  constructor(groups: readonly PlaceableGroup[], nodes: readonly PlaceableNode[]) {
    this.#groups = groups;
    this.#nodes = nodes;
    this.#places = new Map(nodes.map(({ id, place }) => [id, placesIn(place)]));
    for (const { group, members } of groups) this.#put(group, members);
  }

  #of(group: GroupNumber): readonly NodeId[] {
    return this.#members.get(group) ?? [];
  }

  #put(group: GroupNumber, members: readonly NodeId[]): void {
    for (const id of this.#of(group)) this.#loads.set(id, this.#load(id) - 1);
    for (const id of members) this.#loads.set(id, this.#load(id) + 1);
    this.#members.set(group, members);
  }

  #load(node: NodeId): number {
    return this.#loads.get(node) ?? 0;
  }

  /** Scores how widely the members are spread: by the number of sites first, then racks, then machines. */
  #spreadOf(members: readonly NodeId[]): number {
    let spread = 0;
    for (let part = 0; part < PLACE_PARTS; part++) {
      const places = members.map((id) => this.#places.get(id)?.[part]);
      spread = spread * MORE_THAN_MEMBERS + new Set(places).size;
    }
    return spread;
  }

  /** The nodes that can take a replica of the group, ordered by distance from its members and then by load. */
  #candidates(members: readonly NodeId[]): readonly PlaceableNode[] {
    const spreadWith = new Map(this.#nodes.map(({ id }) => [id, this.#spreadOf([...members, id])]));
    const farther = (a: NodeId, b: NodeId) => (spreadWith.get(b) ?? 0) - (spreadWith.get(a) ?? 0);
    return this.#nodes
      .filter(({ id, isOpen }) => isOpen && !members.includes(id))
      .sort((a, b) => farther(a.id, b.id) || this.#load(a.id) - this.#load(b.id) || a.id - b.id);
  }

  /**
   * Gives the group the right number of replicas. A replica stays on a leaving node only while no other node can take
   * it.
   */
  fill({ group }: PlaceableGroup, replicas: number): void {
    const leaving = new Set(this.#nodes.filter(({ isLeaving }) => isLeaving).map(({ id }) => id));
    let members: readonly NodeId[] = this.#of(group).filter((id) => this.#places.has(id));
    const staying = () => members.filter((id) => !leaving.has(id));
    while (staying().length < replicas) {
      const [next] = this.#candidates(members);
      if (next === undefined) break;
      members = [...members, next.id];
      this.#put(group, members);
    }
    if (staying().length >= Math.min(replicas, members.length)) members = staying();
    while (members.length > replicas) members = this.#without(members);
    this.#put(group, members);
  }

  /**
   * Removes the least useful replica. It prefers a node that is down or out of space, then one that shares its location
   * with another member, then the one with the most replicas.
   */
  #without(members: readonly NodeId[]): readonly NodeId[] {
    const rest = (id: NodeId) => members.filter((other) => other !== id);
    const open = new Set(this.#nodes.filter(({ isOpen }) => isOpen).map(({ id }) => id));
    const [worst] = members.toSorted(
      (a, b) =>
        Number(open.has(a)) - Number(open.has(b)) ||
        this.#spreadOf(rest(b)) - this.#spreadOf(rest(a)) ||
        this.#load(b) - this.#load(a) ||
        b - a,
    );
    return rest(worst as NodeId);
  }

  /** Moves replicas that share a location to a location that has none. */
  spread({ group }: PlaceableGroup): void {
    for (;;) {
      const members = this.#of(group);
      const [next] = this.#candidates(members);
      if (next === undefined || this.#spreadOf([...members, next.id]) === this.#spreadOf(members)) return;
      const changed = this.#without([...members, next.id]);
      if (this.#spreadOf(changed) <= this.#spreadOf(members)) return;
      this.#put(group, changed);
    }
  }

  /** Moves one replica to a node that has at least two fewer. Returns false when there is nothing to move. */
  balanceOnce(): boolean {
    const byLoad = this.#nodes.toSorted((a, b) => this.#load(a.id) - this.#load(b.id) || a.id - b.id);
    for (const to of byLoad) {
      if (!to.isOpen) continue;
      for (const from of byLoad.toReversed()) {
        if (this.#load(from.id) - this.#load(to.id) < 2) break;
        const moved = this.#cheapestMove(from.id, to.id);
        if (moved === undefined) continue;
        this.#put(moved, [...this.#of(moved).filter((id) => id !== from.id), to.id]);
        return true;
      }
    }
    return false;
  }

  #cheapestMove(from: NodeId, to: NodeId): GroupNumber | undefined {
    const fits = this.#groups.filter(({ group }) => {
      const members = this.#of(group);
      if (!members.includes(from) || members.includes(to)) return false;
      return this.#spreadOf([...members.filter((id) => id !== from), to]) >= this.#spreadOf(members);
    });
    // A replica that is already moving adds no cost.
    const costOf = ({ members, sizeBytes }: PlaceableGroup) => (members.includes(from) ? sizeBytes : 0);
    return fits.sort((a, b) => costOf(a) - costOf(b) || a.group - b.group)[0]?.group;
  }

  result(): readonly Placement[] {
    const homes = this.#homes();
    return this.#groups.map(({ group }) => ({ group, home: homes.get(group) as NodeId, members: this.#of(group) }));
  }

  /** Chooses preferred leaders. A group keeps its own unless that node leads two groups more than another member. */
  #homes(): ReadonlyMap<GroupNumber, NodeId> {
    const homes = new Map<GroupNumber, NodeId>();
    const counts = new Map<NodeId, number>();
    const led = (node: NodeId) => counts.get(node) ?? 0;
    const least = (members: readonly NodeId[]) => members.toSorted((a, b) => led(a) - led(b) || a - b)[0] as NodeId;
    const excluded = new Set(this.#nodes.filter(({ isInLeaderSite }) => isInLeaderSite === false).map(({ id }) => id));
    const eligible = (group: GroupNumber) => {
      const inLeaderSites = this.#of(group).filter((id) => !excluded.has(id));
      return inLeaderSites.length > 0 ? inLeaderSites : this.#of(group);
    };
    const lead = (group: GroupNumber, home: NodeId) => {
      const before = homes.get(group);
      if (before !== undefined) counts.set(before, led(before) - 1);
      counts.set(home, led(home) + 1);
      homes.set(group, home);
    };
    for (const { group, home } of this.#groups) if (eligible(group).includes(home)) lead(group, home);
    for (const { group } of this.#groups) if (!homes.has(group)) lead(group, least(eligible(group)));
    for (let isEven = false; !isEven; ) {
      isEven = true;
      for (const [group, home] of homes) {
        const better = least(eligible(group));
        if (led(home) - led(better) < 2) continue;
        lead(group, better);
        isEven = false;
      }
    }
    return homes;
  }
}
