/* Properties of the planner on generated clusters. The oracle tries every set of nodes. */

import { amount } from "@ringtide/testkit/testing";
import fc from "fast-check";
import { expect, it } from "vitest";
import { canImproveSpread } from "../../src/base/spread.ts";
import { duePlacements } from "../../src/tasks/due-placements.ts";
import { GIB, TestPlan } from "./planned-cluster.ts";

const RUNS = { numRuns: amount(60, 3000) };

const anyLocation = fc
  .tuple(fc.constantFrom(..."aabbccd"), fc.array(fc.constantFrom("1", "2", "3"), { maxLength: 2 }))
  .map(([site, rest]) => [site, ...rest].join("/"));
const anySize = fc.oneof(
  fc.nat(1e6),
  fc.nat(3000).map((mib) => mib * 2 ** 20),
  fc.nat(100).map((gib) => gib * GIB),
);
const anyCluster = fc.record({
  nodes: fc.array(fc.tuple(anyLocation, fc.constantFrom(1, 1, 1, 0.5, 2, 10)), { minLength: 3, maxLength: 9 }),
  seeds: fc.integer({ min: 1, max: 9 }),
  replicas: fc.constantFrom<number>(5, 3, 5, 3, 1, 2, 4, 7),
  sizes: fc.array(anySize, { minLength: 1, maxLength: 20, size: "max" }),
});
type Generated = typeof anyCluster extends fc.Arbitrary<infer Value> ? Value : never;
/** A function that returns integers below its argument. */
const anyChoices = fc.infiniteStream(fc.noBias(fc.nat())).map(
  (stream) =>
    (count: number): number =>
      stream.next().value % count,
);

/** The first nodes form the cluster, and the others join it. */
function planOf({ nodes, seeds, replicas, sizes }: Generated): TestPlan {
  const locations = nodes.map(([location]) => location);
  const plan = new TestPlan(locations.slice(0, seeds), replicas, sizes);
  for (const location of locations.slice(seeds)) plan.addNode({ location });
  for (const [i, [, weight]] of nodes.entries()) plan.node(i + 1).weight = weight;
  plan.replicas = Math.min(replicas, nodes.length);
  return plan;
}

function subsets<T>(items: readonly T[], size: number): readonly (readonly T[])[] {
  if (size === 0) return [[]];
  return items.flatMap((item, at) => subsets(items.slice(at + 1), size - 1).map((rest) => [item, ...rest]));
}

function allChoices({ nodes, replicas }: TestPlan): readonly (readonly number[])[] {
  return subsets(
    nodes.filter(({ isLeaving }) => !isLeaving).map(({ id }) => id),
    replicas,
  );
}

function domainsOf(
  plan: TestPlan,
  members: readonly number[],
  depth: number,
): readonly (readonly [unknown, number[]])[] {
  return [...Map.groupBy(members, (id) => plan.node(id).location?.split("/", depth).join())];
}

function survivesAnySite(plan: TestPlan, members: readonly number[]): boolean {
  return domainsOf(plan, members, 1).every(([, lost]) => members.length - lost.length > members.length / 2);
}

/** The descending counts per site, rack and machine, as in `221 2111 11111`. A better spread sorts first. */
function spreadOf(plan: TestPlan, members: readonly number[]): string {
  const counts = (depth: number) => domainsOf(plan, members, depth).map(([, ids]) => ids.length);
  return [1, 2, 3]
    .map((depth) =>
      counts(depth)
        .sort((a, b) => b - a)
        .join(""),
    )
    .join(" ");
}

function bestSpread(plan: TestPlan): string | undefined {
  return allChoices(plan)
    .map((members) => spreadOf(plan, members))
    .sort()[0];
}

function expectBestSpread(plan: TestPlan): void {
  expect(new Set(plan.groups.map(({ members }) => spreadOf(plan, members)))).toEqual(new Set([bestSpread(plan)]));
}

it("if any placement survives the loss of any one site, the chosen one does, and none is spread better", () => {
  let survivable = 0;
  const property = fc.property(anyCluster, fc.boolean(), (generated, hasLeaving) => {
    const plan = planOf(generated);
    if (hasLeaving && plan.nodes.length > plan.replicas) plan.node(1).isLeaving = true;
    plan.place();
    const isPossible = allChoices(plan).some((members) => survivesAnySite(plan, members));
    survivable += Number(isPossible);
    expect(plan.groups.every(({ members }) => survivesAnySite(plan, members))).toBe(isPossible);
    expectBestSpread(plan);
  });
  fc.assert(property, RUNS);
  expect(survivable).toBeGreaterThan(0);
});

it("doctor finds a better placement exactly if there is one", () => {
  const property = fc.property(anyCluster, (generated) => {
    const plan = planOf({ ...generated, seeds: 9 });
    const places = generated.nodes.map(([location]) => location);
    const isBest = spreadOf(plan, plan.group(1).members) === bestSpread(plan);
    expect(canImproveSpread(places.slice(0, plan.replicas), places.slice(plan.replicas))).toBe(!isBest);
  });
  fc.assert(property, RUNS);
});

it("planning again moves nothing, also while any one node restarts", () => {
  const property = fc.property(anyCluster, (generated) => {
    const plan = planOf(generated);
    plan.place();
    expect(duePlacements(plan, plan.statuses)).toEqual([]);
    for (const down of plan.nodes) {
      for (const node of plan.nodes) node.isDown = node === down;
      expect(plan.moves()).toEqual([]);
    }
  });
  fc.assert(property, RUNS);
});

it("an upgraded cluster with the best spread, even replica counts and sizes within 4% of one value moves no data", () => {
  const anyMean = fc.constantFrom(1e4, GIB, 50 * GIB);
  const property = fc.property(anyCluster, anyMean, anyChoices, (generated, meanBytes, choose) => {
    const plan = planOf(generated);
    for (const node of plan.nodes) delete node.weight;
    const best = bestSpread(plan);
    const choices = allChoices(plan).filter((members) => spreadOf(plan, members) === best);
    // Like 0.4.0, the oracle rests when no group can move to nodes with fewer replicas.
    for (const group of plan.groups) group.members = choices[choose(choices.length)] ?? [];
    for (let isEven = false; !isEven; ) {
      isEven = true;
      for (const group of plan.groups) {
        const others = plan.counts.map((count, i) => count - Number(group.members.includes(i + 1)));
        const costOf = (members: readonly number[]) => members.reduce((sum, id) => sum + (others[id - 1] ?? 0), 0);
        const better = choices.find((members) => costOf(members) < costOf(group.members));
        isEven &&= better === undefined;
        group.members = better ?? group.members;
      }
    }
    for (const group of plan.groups) group.bytes = Math.round((meanBytes * (96 + choose(9))) / 100);
    expect(plan.moves()).toEqual([]);
  });
  fc.assert(property, RUNS);
});

it("moves converge a few at a time and in any order, while sizes grow and jitter", () => {
  const property = fc.property(anyCluster, anyChoices, (generated, choose) => {
    const plan = planOf(generated);
    let growth = 1;
    const jitter = (): void => {
      for (const [i, bytes] of generated.sizes.entries())
        plan.group(i + 1).bytes = Math.round((bytes * growth * (96 + choose(9))) / 100);
    };
    const replicas = plan.groups.length * plan.replicas;
    const copies = plan.settle(choose, () => {
      growth *= 1.005;
      jitter();
    });
    expect(copies).toBeLessThanOrEqual(3 * replicas);
    expectBestSpread(plan);

    // Jitter may tip a move that was nearly due, but never leads back to an earlier placement.
    const placement = (): string => JSON.stringify(plan.groups.map(({ members }) => members.toSorted((a, b) => a - b)));
    const seen = [placement()];
    for (let round = 0; round < 15; round++) {
      jitter();
      if (plan.settle(choose) > 0) seen.push(placement());
    }
    expect(new Set(seen).size).toBe(seen.length);
  });
  fc.assert(property, RUNS);
});

it("a dead node is replaced exactly where no site gains a majority and no disk exceeds 85%, until it returns", () => {
  const property = fc.property(anyCluster, anyChoices, (generated, choose) => {
    const plan = planOf({ ...generated, replicas: Math.max(3, generated.replicas) });
    plan.place();
    const limits = plan.nodes.map(({ id }) => plan.bytesOn(id) + (2 + choose(200)) * GIB + 0.5);
    for (const [i, limit] of limits.entries()) plan.node(i + 1).diskBytes = limit / 0.85;
    const fits = (id: number, bytes: number) => plan.bytesOn(id) + bytes <= (limits[id - 1] ?? 0);
    const majorityOf = (members: readonly number[]) =>
      domainsOf(plan, members, 1).find(([, ids]) => ids.length > members.length / 2)?.[0];
    const isSafe = (before: readonly number[], after: readonly number[]) =>
      [undefined, majorityOf(before)].includes(majorityOf(after));
    const dead = plan.node(1 + choose(plan.nodes.length));
    dead.isDead = true;
    plan.settle(choose, () => {
      for (const { members, wanted, bytes } of plan.groups) {
        if (wanted === undefined) continue;
        expect(isSafe(members, wanted)).toBe(true);
        expect(wanted.filter((id) => !members.includes(id) && !fits(id, bytes))).toEqual([]);
      }
    });
    for (const { members, bytes } of plan.groupsOn(dead.id)) {
      const targets = plan.nodes.filter(({ id }) => !members.includes(id) && fits(id, bytes));
      expect(targets.filter(({ id }) => isSafe(members, members.with(members.indexOf(dead.id), id)))).toEqual([]);
    }
    delete dead.isDead;
    for (const node of plan.nodes) delete node.diskBytes;
    plan.settle(choose);
    expectBestSpread(plan);
  });
  fc.assert(property, RUNS);
});
