import { expect, it } from "vitest";
import { GIB, TestPlan } from "./planned-cluster.ts";

const equal = (count: number, bytes: number): number[] => Array(count).fill(bytes);
/** Two nodes with one replica per group. The groups alternate between them. */
const twoNodes = (...gib: number[]): TestPlan =>
  new TestPlan(
    ["a", "b"],
    1,
    gib.map((size) => size * GIB),
  );

it.each([0, 20 * GIB])("groups of %d bytes are divided by weight", (bytes) => {
  const plan = new TestPlan(["a", "b", "c"], 1, equal(12, bytes));
  plan.node(3).weight = 2;
  expect(plan.settle()).toBe(2);
  expect(plan.counts).toEqual([3, 3, 6]);
});

it("bytes are balanced, not only replica counts", () => {
  const plan = twoNodes(40, 10, 10, 10, 10, 10, 10, 20, 20, 20);
  expect(plan.settle()).toBe(1);
  expect([plan.bytesOn(1), plan.bytesOn(2)]).toEqual([80 * GIB, 80 * GIB]);
});

it("a move needs a gain of more than 10%", () => {
  expect(twoNodes(99, 45, 10, 45).moves()).toEqual([]);
  expect(twoNodes(101, 45, 10, 45).moves()).toMatchObject([{ group: 3, members: [2] }]);
});

it("tiny groups stay, whether they differ or share a node with a huge one", () => {
  expect(twoNodes(0.5, 0, 0.3, 0, 0.9, 0.001).moves()).toEqual([]);
  expect(twoNodes(100, 0, 0, 0, 0.1, 0).moves()).toEqual([]);
});

it("young groups count by their slots", () => {
  const plan = twoNodes(0, 0, 0, 0);
  for (const group of plan.groups) group.slots = group.group === 1 ? 5000 : 1666;
  plan.settle();
  expect(plan.counts).toEqual([1, 3]);
});

it.each([
  ["ample room", 10 * GIB, {}, 9],
  ["a small disk", 10 * GIB, { diskBytes: 55 * GIB }, 4],
  ["a low max_series", 10 * GIB, { maxSeries: 300 }, 2],
  ["a disk that is 90% full", 10 * GIB, { diskBytes: 1000 * GIB, otherBytes: 900 * GIB }, 0],
  ["such a disk and tiny groups", 1e6, { diskBytes: 1000 * GIB, otherBytes: 900 * GIB }, 9],
])("a new node with %s receives what fits, counting the running moves", (_, bytes, node, count) => {
  const plan = new TestPlan(["a", "b", "c"], 3, equal(12, bytes));
  plan.addNode(node);
  expect(plan.settle()).toBe(count);
  expect(plan.counts[3]).toBe(count);
});

it("the uncleaned files of a split move nothing between old nodes, and do not delay a new one", () => {
  const plan = twoNodes(30, 10, 30, 10, 10, 10, 10, 10);
  for (const group of [5, 7]) plan.group(group).members = [2];
  for (const group of plan.groups)
    Object.assign(group, { epoch: 9, origin: { group: 1, index: 9, members: group.members } });
  for (const group of [2, 4]) plan.group(group).reported = { fileBytes: 60 * GIB, filesToClean: 3 };
  expect(plan.moves()).toEqual([]);
  plan.addNode();
  expect(plan.moves().map(({ members }) => members)).toEqual([[3], [3], [3]]);
});

it("a dead node loses its replicas, and gets its share again when it returns", () => {
  const plan = new TestPlan([..."abcde"], 3, equal(10, 5 * GIB));
  plan.node(5).isDead = true;
  expect(plan.settle()).toBe(6);
  expect(plan.counts[4]).toBe(0);
  delete plan.node(5).isDead;
  expect(plan.settle()).toBe(6);
  expect(plan.counts).toEqual([6, 6, 6, 6, 6]);
});

it("the only node of a third site keeps its replicas when it is dead, but not when it is removed", () => {
  const plan = new TestPlan([..."aabbc"], 3, equal(6, 0));
  plan.place();
  plan.node(5).isDead = true;
  expect(plan.moves()).toEqual([]);
  plan.node(5).isLeaving = true;
  plan.settle();
  expect(plan.counts[4]).toBe(0);
});
