import type { NodeId } from "@ringtide/common";
import { areSame, type DataGroupPlan, type NodeRecord } from "../../src/base/members.ts";
import type { NodeStatus, ReplicaStatus } from "../../src/base/status.ts";
import { balancedPlacements, duePlacements } from "../../src/tasks/due-placements.ts";
import type { Placement } from "../../src/tasks/place-replicas.ts";

export const GIB = 1024 ** 3;

type Mutable<T> = { -readonly [Key in keyof T]: T[Key] };
type TestNode = Mutable<NodeRecord> & { isDown?: boolean; diskBytes?: number; otherBytes?: number; maxSeries?: number };
type TestGroup = Mutable<DataGroupPlan> & {
  slots: number;
  bytes: number;
  series: number;
  reported?: Partial<ReplicaStatus>;
};

/** A cluster plan with the statuses that its nodes would report. Its groups begin on a ring, as at formation. */
export class TestPlan {
  readonly nodes: TestNode[] = [];
  readonly groups: TestGroup[];
  replicas: number;

  constructor(locations: readonly string[], replicas: number, sizes: readonly number[]) {
    for (const location of locations) this.addNode({ location });
    this.replicas = Math.min(replicas, locations.length);
    const firstSlot = (i: number): number => Math.floor((10_000 * i) / sizes.length);
    this.groups = sizes.map((bytes, i) => ({
      group: i + 1,
      home: (i % locations.length) + 1,
      members: Array.from({ length: this.replicas }, (_, step) => ((i + step) % locations.length) + 1),
      slots: firstSlot(i + 1) - firstSlot(i),
      bytes,
      series: 100,
    }));
  }

  addNode(fields: Partial<TestNode> = {}): void {
    const id = this.nodes.length + 1;
    const addresses = { host: `host${id}`, metaPort: 1, dataPort: 2, clientPort: 3 };
    this.nodes.push({ id, uuid: `uuid ${id}`, addresses, ...fields });
  }

  node(id: NodeId): TestNode {
    return this.nodes[id - 1] as TestNode;
  }

  group(group: number): TestGroup {
    return this.groups[group - 1] as TestGroup;
  }

  groupsOn(id: NodeId): readonly TestGroup[] {
    return this.groups.filter(({ members }) => members.includes(id));
  }

  bytesOn(id: NodeId): number {
    return this.groupsOn(id).reduce((sum, { bytes }) => sum + bytes, 0);
  }

  get counts(): readonly number[] {
    return this.nodes.map(({ id }) => this.groupsOn(id).length);
  }

  get statuses(): ReadonlyMap<NodeId, NodeStatus | undefined> {
    return new Map(this.nodes.map((node) => [node.id, node.isDown || node.isDead ? undefined : this.#statusOf(node)]));
  }

  #statusOf({ id, diskBytes = 1e6 * GIB, otherBytes = 0, maxSeries = 1e9 }: TestNode): NodeStatus {
    const own = this.groupsOn(id);
    const freeBytes = diskBytes - otherBytes - this.bytesOn(id);
    return {
      node: id,
      longestTurnMs: 0,
      oldestPendingSyncMs: 0,
      diskLevel: 0,
      diskFreeBytes: freeBytes,
      disks: [{ directory: "data", freeBytes, totalBytes: diskBytes, level: 0, replicas: own }],
      series: { count: own.reduce((sum, { series }) => sum + series, 0), limit: maxSeries },
      replicas: own.map(
        ({ group, epoch, bytes, series, reported }) =>
          ({ group, epoch, fileBytes: bytes, series, serves: true, ...reported }) as ReplicaStatus,
      ),
    };
  }

  /** The due placements that change members. */
  moves(): readonly Placement[] {
    return duePlacements(this, this.statuses).filter(
      ({ group, members }) => !areSame(members, this.group(group).members),
    );
  }

  /** Carries out one whole plan. */
  place(): void {
    for (const placement of balancedPlacements(this, this.statuses))
      Object.assign(this.group(placement.group), placement);
  }

  /**
   * Starts a due move or finishes a running one, and plans again, until nothing is left. `choose` returns an index below
   * its argument. Returns the number of replicas copied.
   */
  settle(choose: (count: number) => number = () => 0, afterStep: () => void = () => undefined): number {
    let copies = 0;
    for (let step = 0; step < 20 * this.groups.length * this.replicas; step++) {
      const running = this.groups.filter(({ wanted }) => wanted !== undefined);
      const due = running.length < 3 ? this.moves() : [];
      if (due.length + running.length === 0) return copies;
      const chosen = choose(due.length + running.length);
      const move = due[chosen];
      if (move === undefined) {
        const group = running[chosen - due.length] as TestGroup;
        const { wanted = [] } = group;
        copies += wanted.filter((id) => !group.members.includes(id)).length;
        group.members = wanted;
        delete group.wanted;
      } else Object.assign(this.group(move.group), { home: move.home, wanted: move.members });
      afterStep();
    }
    throw new Error("the moves do not end");
  }
}
