import { describe, expect, it } from "vitest";
import { draft, leaderOfThree, settle, startNode, three } from "./support/one-node.ts";
import { defaultLimits, GROUP } from "./support/sim-node.ts";

/**
 * Node 1 asked for votes in term 1, and node 3 refused its vote. Now node 1 is a candidate in term 2, and its vote is
 * on its way to disk.
 */
function candidateAgain() {
  const node = startNode(three);
  const { core } = node;
  if (core === undefined) throw new Error("the node is down");
  const answer = { type: "voteResponse", group: GROUP, to: 1 } as const;
  const grantPreVote = (term: number) =>
    core.step({ ...answer, from: 2, term, askedTerm: term, preVote: true, granted: true });
  core.campaign();
  settle(node);
  grantPreVote(1);
  settle(node);
  core.step({ ...answer, from: 3, term: 1, askedTerm: 1, preVote: false, granted: false });
  for (let count = 0; count < defaultLimits.electionTicksMax; count++) core.tick(0);
  settle(node);
  grantPreVote(2);
  expect(core.takeReady().hardState).toEqual({ term: 2, vote: 1 });
  /** The voter had entered term 2 before the request of term 1 reached it. */
  const refuseLate = (from: number) =>
    core.step({ ...answer, from, term: 2, askedTerm: 1, preVote: false, granted: false });
  return { core, refuseLate };
}

describe("a late refusal of an earlier vote request that carries the current term", () => {
  it("does not prove that the current vote is durable: acknowledgments still wait for it", () => {
    const { core, refuseLate } = candidateAgain();
    refuseLate(2);
    const append = { type: "append", group: GROUP, from: 3, to: 1, term: 2 } as const;
    core.step({ ...append, prevIndex: 0, prevTerm: 0, commit: 0, entries: [] });
    const { messages, messagesAfterPersist } = core.takeReady();
    expect(messages).toEqual([]);
    expect(messagesAfterPersist).toMatchObject([{ type: "appendResponse", to: 3, term: 2, reject: false }]);
  });

  it("does not count against the current campaign", () => {
    const { core, refuseLate } = candidateAgain();
    for (const voter of [2, 3]) refuseLate(voter);
    expect(core.status().role).toBe("candidate");
  });
});

describe("a late refusal of an append at the index that the follower has acknowledged", () => {
  it("triggers no snapshot if the hinted entry is truncated: the follower may have the first entry", () => {
    const { node, core } = leaderOfThree();
    core.propose([draft(1), draft(1), draft(1)]);
    settle(node);
    const answer = { type: "appendResponse", group: GROUP, to: 1, term: 1, rejectedPrevIndex: 0, hintTerm: 0 } as const;
    for (const from of [2, 3]) core.step({ ...answer, from, reject: false, index: 4 });
    settle(node);
    core.reportUnreachable(3);
    for (let count = 0; count < defaultLimits.electionTicksMin; count++) core.tick(0);
    core.step({ type: "heartbeatResponse", group: GROUP, from: 3, to: 1, term: 1, readContext: 1 });
    settle(node);
    node.cut(4);
    core.step({ ...answer, from: 3, reject: true, index: 1, hintTerm: 1, rejectedPrevIndex: 4 });
    const { messages, snapshotsNeeded } = core.takeReady();
    expect(snapshotsNeeded).toEqual([]);
    expect(messages).toMatchObject([{ type: "append", to: 3, prevIndex: 3 }]);
  });
});
