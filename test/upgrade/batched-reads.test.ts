import { addressOf } from "@ringtide/cli";
import { operate } from "@ringtide/client";
import { expect, it } from "vitest";
import { caughtUp, ledAtHome } from "../support/cluster.ts";
import { digestOfResult, writeRandomRows } from "../support/long-results.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import type { UpgradableNode } from "./support/upgradable-node.ts";

const DEVICES = Array.from({ length: 24 }, (_, device) => `root.long.d${device}`);
const SQL = "SELECT * FROM root.long";
const FLAGS = ["--multi_raft_factor", "3"];

it("a query over several groups per node has the same result with nodes of version 24583581, and after their upgrade", async () => {
  const { nodes } = await releasedNodes("24583581");
  const [asked, ...others] = nodes as [UpgradableNode, ...UpgradableNode[]];
  const addresses = nodes.map(({ address }) => address);
  const upgrade = async (node: UpgradableNode) => {
    await node.stop();
    await node.start("today", FLAGS);
    await caughtUp(addresses);
  };
  await Promise.all(nodes.map((node) => node.start("released", FLAGS)));
  await writeRandomRows(addresses, DEVICES, { rows: 4800, columns: 2 });
  const expected = await digestOfResult(asked.address, SQL);
  expect(expected.rows).toBe(4800);

  await upgrade(asked);
  expect(await digestOfResult(asked.address, SQL)).toEqual(expected);

  for (const node of others) await upgrade(node);
  // This command needs cluster version 5.
  await expect.poll(() => operate(addressOf(asked.address), { do: "setLeaderSites", sites: [] })).toBeDefined();
  await ledAtHome(addresses);
  expect(await digestOfResult(asked.address, SQL)).toEqual(expected);
});
