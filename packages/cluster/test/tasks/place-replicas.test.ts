import { checksSpeed } from "@ringtide/testkit/testing";
import { describe, expect, it } from "vitest";
import { nextMembers } from "../../src/tasks/members-task.ts";
import { placeReplicas } from "../../src/tasks/place-replicas.ts";
import type { PlaceableGroup, PlaceableNode } from "../../src/tasks/replica-layout.ts";

function nodes(count: number, changes: Readonly<Record<number, Partial<PlaceableNode>>> = {}): PlaceableNode[] {
  return Array.from({ length: count }, (_, i) => {
    const id = i + 1;
    const change = changes[id] ?? {};
    return { id, isOpen: change.isLeaving !== true, isLeaving: false, place: String(id), ...change };
  });
}

/** Groups on a ring, as a cluster forms them. */
function ring(count: number, replicas: number, groups = count): PlaceableGroup[] {
  return Array.from({ length: groups }, (_, i) => ({
    group: 16 * (i + 1),
    home: (i % count) + 1,
    members: Array.from({ length: replicas }, (_, step) => ((i + step) % count) + 1),
    sizeBytes: 100 - i,
    assumedBytes: 1000,
  }));
}

function loadsOf(placed: readonly { readonly members: readonly number[] }[], count: number): number[] {
  return Array.from({ length: count }, (_, i) => placed.filter(({ members }) => members.includes(i + 1)).length);
}

/** The number of replicas that have to be copied. */
function copies(before: readonly PlaceableGroup[], after: ReturnType<typeof placeReplicas>): number {
  return after.reduce(
    (sum, { members }, i) => sum + members.filter((id) => !before[i]?.members.includes(id)).length,
    0,
  );
}

describe("placeReplicas", () => {
  it("plans a large cluster without stalling the node", () => {
    const groups = ring(79, 3, 320);
    const sinceMs = performance.now();
    const placed = placeReplicas(groups, nodes(80), 3);
    // An event loop stall of 4 s costs the node its leaderships.
    if (checksSpeed) expect(performance.now() - sinceMs).toBeLessThan(2000);
    expect(loadsOf(placed, 80).every((load) => load === 12)).toBe(true);
  });

  it("leaves a cluster as it was formed", () => {
    for (const [count, replicas] of [
      [1, 1],
      [3, 3],
      [5, 3],
      [7, 2],
    ] as const) {
      const groups = ring(count, replicas);
      const placed = placeReplicas(groups, nodes(count), replicas);
      expect(placed).toEqual(groups.map(({ group, home, members }) => ({ group, home, members })));
    }
  });

  it("gives new nodes an equal share, and moves no more than that", () => {
    const groups = ring(3, 3, 12);
    const placed = placeReplicas(groups, nodes(5), 3);
    expect(loadsOf(placed, 5).sort()).toEqual([7, 7, 7, 7, 8]);
    expect(copies(groups, placed)).toBe(14);
    const homes = [1, 2, 3, 4, 5].map((id) => placed.filter(({ home }) => home === id).length);
    expect(Math.max(...homes) - Math.min(...homes)).toBeLessThanOrEqual(1);
    for (const { home, members } of placed) expect(members).toContain(home);
  });

  it("keeps the replicas on live nodes when the replica count is lowered", () => {
    const placed = placeReplicas(ring(3, 3), nodes(3, { 1: { isOpen: false }, 2: { isOpen: false } }), 1);
    expect(placed.map(({ members }) => members)).toEqual([[3], [3], [3]]);
  });

  it("puts replicas at different sites, else in different racks, else on different machines", () => {
    const stand = (places: readonly string[]) =>
      nodes(places.length, Object.fromEntries(places.map((place, i) => [i + 1, { place }])));
    const placed = (places: readonly string[], members: readonly number[]) =>
      placeReplicas(
        [{ group: 16, home: members[0] as number, members, sizeBytes: 1 }],
        stand(places),
        members.length,
      )[0]?.members;
    expect(placed(["a/1/x", "a/1/y", "a/2/x", "b/1/x"], [1, 2])).toEqual([1, 4]);
    expect(placed(["a/1/x", "a/1/y", "a/2/x"], [1, 2])).toEqual([1, 3]);
    expect(placed(["a/1/x", "a/1/x", "a/1/y"], [1, 2])).toEqual([1, 3]);
    expect(placed(["a", "a", "b/1/x", "b/2/x"], [1, 2, 3])).toEqual([1, 3, 4]);
  });

  it("empties a leaving node, even a dead one", () => {
    const groups = ring(4, 3);
    const placed = placeReplicas(groups, nodes(4, { 4: { isLeaving: true } }), 3);
    expect(loadsOf(placed, 4)).toEqual([4, 4, 4, 0]);
    expect(copies(groups, placed)).toBe(3);
  });

  it("keeps a replica on a leaving node while no other can take it", () => {
    const [group] = placeReplicas(ring(3, 3, 1), nodes(4, { 1: { isLeaving: true }, 4: { isOpen: false } }), 3);
    expect(group?.members.toSorted()).toEqual([1, 2, 3]);
  });

  it("adds replicas when nodes join, and removes some when fewer are wanted", () => {
    expect(placeReplicas(ring(1, 1), nodes(3), 3)[0]?.members).toEqual([1, 2, 3]);
    expect(placeReplicas(ring(3, 3), nodes(3), 1).map(({ members }) => members.length)).toEqual([1, 1, 1]);
  });

  it("puts replicas in different locations, and keeps them there when it balances", () => {
    const inTwo = { 1: { place: "a" }, 2: { place: "a" }, 3: { place: "b" }, 4: { place: "b" } };
    for (const { members } of placeReplicas(ring(4, 2, 8), nodes(4, inTwo), 2))
      expect(new Set(members.map((id) => (id <= 2 ? "a" : "b"))).size).toBe(2);
  });
});

describe("nextMembers", () => {
  const peer = (id: number, match: number) => ({ id, match, state: "replicate", recentActive: true });
  const status = (voters: number[], learners: number[], peers: ReturnType<typeof peer>[] = []) =>
    ({
      configuration: { voters, votersOutgoing: [], learners },
      configurationIndex: 5,
      commit: 1000,
      lastIndex: 1000,
      peers,
    }) as unknown as Parameters<typeof nextMembers>[0];

  it("adds learners first, and changes the voters when they have caught up", () => {
    expect(nextMembers(status([1, 2, 3], []), [2, 3, 4])).toEqual({ voters: [1, 2, 3], learners: [4] });
    expect(nextMembers(status([1, 2, 3], [4], [peer(4, 10)]), [2, 3, 4])).toBe("wait");
    expect(nextMembers(status([1, 2, 3], [4], [peer(4, 999)]), [2, 3, 4])).toEqual({ voters: [2, 3, 4], learners: [] });
    expect(nextMembers(status([2, 3, 4], []), [4, 3, 2])).toBe("done");
  });

  it("waits until a learner has the entry that made it one, because it cannot vote before", () => {
    const late = { ...status([1, 2, 3], [4], [peer(4, 990)]), configurationIndex: 995 };
    expect(nextMembers(late, [2, 3, 4])).toBe("wait");
    expect(nextMembers({ ...late, configurationIndex: 990 }, [2, 3, 4])).toEqual({ voters: [2, 3, 4], learners: [] });
  });

  it("lets a growing group continue without a node that is down", () => {
    const half = status([1], [2, 3], [peer(2, 999), peer(3, 0)]);
    expect(nextMembers(half, [1, 2, 3])).toEqual({ voters: [1, 2], learners: [3] });
  });

  it("removes learners that are no longer wanted, and waits for a change in progress", () => {
    expect(nextMembers(status([1, 2, 3], [4]), [1, 2, 3])).toEqual({ voters: [1, 2, 3], learners: [] });
    expect(nextMembers({ ...status([1, 2, 3], []), configurationIndex: 1001 }, [1, 2])).toBe("wait");
  });
});
