import { assert } from "@ringtide/common";
import { expect, it } from "vitest";
import type { Message } from "../src/index.ts";
import { settle } from "./support/one-node.ts";
import { defaultLimits, SimNode } from "./support/sim-node.ts";

/** Node 1 leads five voters and 45 learners. */
function fiftyNodes() {
  const ids = Array.from({ length: 50 }, (_, i) => i + 1);
  const configuration = { voters: ids.slice(0, 5), votersOutgoing: [], learners: ids.slice(5) };
  const nodes = ids.map((id) => new SimNode(id, configuration, { ...defaultLimits, quiesceAfterTicks: 10 }, () => 0));
  for (const node of nodes) node.start(0);
  const leader = nodes[0]?.core;
  assert(leader !== undefined, "the node runs");
  /** Delivers messages until there are no more, and returns them. */
  const exchange = (): readonly Message[] => {
    const sent = nodes.flatMap((node) => settle(node));
    for (const message of sent) nodes[message.to - 1]?.core?.step(message);
    return sent.length === 0 ? [] : [...sent, ...exchange()];
  };
  const tick = (count: number): void => {
    for (let i = 0; i < count; i++) {
      for (const { core } of nodes) core?.tick(0);
      exchange();
    }
  };
  leader.campaign();
  exchange();
  return { leader, exchange, tick, statuses: () => nodes.map(({ core }) => core?.status()) };
}

it("a read takes eight messages among 50 members, also if it wakes the group", () => {
  const { leader, exchange, tick, statuses } = fiftyNodes();
  for (const context of [1, 3]) {
    tick(20);
    expect(statuses().filter((status) => status?.quiet)).toHaveLength(50);
    leader.readIndex(context, 0);
    expect(exchange()).toHaveLength(8);
    leader.readIndex(context + 1, 0);
    expect(exchange()).toHaveLength(8);
  }
});

it("learners keep their leader while reads take the place of all regular heartbeats", () => {
  const { leader, exchange, tick, statuses } = fiftyNodes();
  for (let context = 1; context <= 3 * defaultLimits.electionTicksMax; context++) {
    leader.readIndex(context, 0);
    exchange();
    tick(1);
    expect(statuses().filter((status) => status?.leader === 1)).toHaveLength(50);
    expect(leader.status().peers.filter(({ recentActive }) => recentActive)).toHaveLength(49);
  }
});
