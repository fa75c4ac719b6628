import { expect, it } from "vitest";
import { draft, leaderAlone, leaderOfThree, settle } from "./support/one-node.ts";
import { GROUP } from "./support/sim-node.ts";

const acknowledgment = (from: number, index: number) =>
  ({
    type: "appendResponse",
    group: GROUP,
    from,
    to: 1,
    term: 1,
    reject: false,
    index,
    hintTerm: 0,
    rejectedPrevIndex: 0,
  }) as const;

it("the only replica keeps an entry in memory until it is applied", () => {
  const { node, core } = leaderAlone();
  core.propose([draft(1000)]);
  settle(node, false);
  core.tick(0);
  expect(core.status()).toMatchObject({ commit: 2, memoryFirstIndex: 2 });
  node.applyTo(2);
  expect(core.status()).toMatchObject({ memoryFirstIndex: 3, memoryBytes: 0 });
});

it("a leader keeps an applied entry in memory until all replicas have it", () => {
  const { node, core } = leaderOfThree();
  core.propose([draft(1000)]);
  settle(node);
  core.step(acknowledgment(2, 2));
  settle(node);
  core.tick(0);
  expect(core.status()).toMatchObject({ applied: 2, memoryFirstIndex: 1 });
  core.step(acknowledgment(3, 2));
  core.tick(0);
  expect(core.status()).toMatchObject({ memoryFirstIndex: 3, memoryBytes: 0 });
});

it("limits the bytes that it keeps for a lagging replica", () => {
  const { node, core } = leaderOfThree({ memoryBytesMax: 5000 });
  for (let index = 2; index <= 30; index++) {
    core.propose([draft(1000)]);
    settle(node);
    core.step(acknowledgment(2, index));
    settle(node);
    expect(core.status().applied).toBe(index);
    expect(core.status().memoryBytes).toBeLessThanOrEqual(5000);
  }
});

it("keeps an entry that both followers have until it is durable on the leader", () => {
  const { node, core } = leaderOfThree();
  core.step(acknowledgment(3, 1));
  settle(node);
  core.propose([draft(1000)]);
  node.accept(core.takeReady());
  for (const follower of [2, 3]) core.step(acknowledgment(follower, 2));
  core.tick(0);
  expect(core.status()).toMatchObject({ commit: 2, durableIndex: 1, memoryFirstIndex: 2 });
});
