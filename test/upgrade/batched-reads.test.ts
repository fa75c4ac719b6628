import { addressOf } from "@ringtide/cli";
import { operate } from "@ringtide/client";
import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { caughtUp, ledAtHome } from "../support/cluster.ts";
import { digestOfResult, writeRandomRows } from "../support/long-results.ts";
import { releasedNodes } from "./support/released-nodes.ts";

const DEVICES = Array.from({ length: 24 }, (_, device) => `root.long.d${device}`);
const SQL = "SELECT * FROM root.long";
const FLAGS = ["--multi_raft_factor", "3"];

it("a query over several groups per node has the same result with nodes of version 24583581, and after their upgrade", async () => {
  const { nodes } = await releasedNodes("24583581");
  const [asked, ...others] = nodes as [NodeProcess, ...NodeProcess[]];
  const addresses = nodes.map(({ rpc }) => rpc);
  const upgrade = async (node: NodeProcess) => {
    await node.stop();
    await node.startAs("today", FLAGS);
    await caughtUp(addresses);
  };
  await Promise.all(nodes.map((node) => node.startAs("released", FLAGS)));
  await writeRandomRows(addresses, DEVICES, { rows: 4800, columns: 2 });
  const expected = await digestOfResult(asked.rpc, SQL);
  expect(expected.rows).toBe(4800);

  await upgrade(asked);
  expect(await digestOfResult(asked.rpc, SQL)).toEqual(expected);

  for (const node of others) await upgrade(node);
  // This command needs cluster version 5.
  await expect.poll(() => operate(addressOf(asked.rpc), { do: "setLeaderSites", sites: [] })).toBeDefined();
  await ledAtHome(addresses);
  expect(await digestOfResult(asked.rpc, SQL)).toEqual(expected);
});
