import { describe, expect, it } from "vitest";
import type { RaftCore } from "../src/index.ts";
import { settle, startNode, three } from "./support/one-node.ts";
import { defaultLimits, GROUP, type SimNode } from "./support/sim-node.ts";

const { heartbeatTicks, electionTicksMin, electionTicksMax } = defaultLimits;
const limits = { firstElectionTicks: electionTicksMax };

/** Counts the node's pre-vote requests. */
function asked(node: SimNode, ticks: number): number {
  const core = node.core as RaftCore;
  let count = 0;
  for (let tick = 0; tick < ticks; tick++) {
    core.tick(0);
    count += settle(node).filter((message) => message.type === "vote" && message.to === 2).length;
  }
  return count;
}

describe("a preferred leader that starts", () => {
  it("starts a pre-vote at each heartbeat interval, and later only at each election timeout", () => {
    const node = startNode(three, limits);
    expect(asked(node, heartbeatTicks)).toBe(1);
    expect(asked(node, electionTicksMax - heartbeatTicks)).toBeGreaterThan(electionTicksMax / heartbeatTicks / 2);
    expect(asked(node, electionTicksMin)).toBe(1);
    expect(node.core?.status()).toMatchObject({ term: 0, leader: 0 });
  });

  it("starts no pre-vote while there is a leader", () => {
    const node = startNode(three, limits);
    node.core?.tick(0);
    const heartbeat = { type: "heartbeat", group: GROUP, from: 2, to: 1, term: 1, commit: 0, allMatch: 0 } as const;
    node.core?.step({ ...heartbeat, readContext: 1, quiesce: false });
    settle(node);
    expect(asked(node, electionTicksMin - 1)).toBe(0);
    expect(node.core?.status()).toMatchObject({ term: 1, leader: 2 });
  });

  it("waits for an election timeout if its options say so", () => {
    expect(asked(startNode(three), electionTicksMin - 1)).toBe(0);
  });
});
