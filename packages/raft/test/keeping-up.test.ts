import { expect, it } from "vitest";
import { draft, leaderOfThree, settle } from "./support/one-node.ts";
import { GROUP } from "./support/sim-node.ts";

it("counts a follower as keeping up while it is less than a tick behind, and is replicating", () => {
  const { node, core } = leaderOfThree();
  const acknowledge = (from: number, index: number) => {
    const answer = { type: "appendResponse", group: GROUP, to: 1, term: 1, reject: false } as const;
    core.step({ ...answer, from, index, hintTerm: 0, rejectedPrevIndex: 0 });
    settle(node);
  };
  const commitWith2 = () => {
    const { firstIndex } = core.propose([draft(10)]);
    settle(node);
    acknowledge(2, firstIndex);
    return firstIndex;
  };
  const keepingUp = () => core.status().peers.flatMap(({ id, keepsUp }) => (keepsUp ? [id] : []));
  acknowledge(3, 1);
  core.tick(0);
  for (let round = 0; round < 5; round++) {
    const index = commitWith2();
    core.tick(0);
    commitWith2();
    expect(keepingUp()).toEqual([2, 3]);
    acknowledge(3, index);
  }
  core.reportUnreachable(3);
  expect(keepingUp()).toEqual([2]);
  acknowledge(3, core.status().lastIndex);
  commitWith2();
  core.tick(0);
  expect(keepingUp()).toEqual([2, 3]);
  core.tick(0);
  expect(keepingUp()).toEqual([2]);
});
