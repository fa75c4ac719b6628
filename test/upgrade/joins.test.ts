import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { releasedNodes, SEEDS } from "./support/released-nodes.ts";
import { PREVIOUS } from "./support/releases.ts";
import { at } from "./support/tags.ts";

const FLAGS = { released: [], today: ["--hold_upgrade_at", PREVIOUS.number] };

it.each([
  ["today", "released"],
  ["released", "today"],
] as const)("a node (%s) joins members of the other version (%s)", async (ofJoining, ofMembers) => {
  const { nodes } = await releasedNodes(PREVIOUS.commit, SEEDS + 1);
  const [first, joining] = [nodes[0], nodes[SEEDS]] as [NodeProcess, NodeProcess];
  await Promise.all(nodes.slice(0, SEEDS).map((node) => node.startAs(ofMembers, FLAGS[ofMembers])));
  await at(first.rpc, (session) => session.execute("INSERT INTO root.plant.pump(time, v) VALUES (1, 1.5)"));

  await joining.startAs(ofJoining, FLAGS[ofJoining]);
  const rows = await at(joining.rpc, async (session) => {
    await session.execute("INSERT INTO root.plant.pump(time, v) VALUES (2, 2.5)");
    return (await session.execute("SELECT v FROM root.plant.pump")).toArray();
  });
  expect(rows.map(({ values }) => values[0])).toEqual([1.5, 2.5]);
});
