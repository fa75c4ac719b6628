import { addressOf } from "@ringtide/cli";
import { connect, fetchRing } from "@ringtide/client";
import { letTimePass } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { caughtUp, filesEverywhere, NO_TIMEOUTS } from "../support/cluster.ts";
import { digestOfResult, writeRandomRows } from "../support/long-results.ts";
import { Writer } from "../support/writers.ts";
import { releasedNodes } from "./support/released-nodes.ts";

const DEVICES = Array.from({ length: 240 }, (_, i) => `root.large.d${i}`);
/** About 1.3 MB for each of three groups, and half of that after a split. */
const SIZE = { rows: 480_000, columns: 1 };
const FLAGS = ["--group_split_bytes", "900000"];
/** The meta leader compares the sizes every 10 s. */
const ONE_CHECK_MS = 11_000;
const SQL = "SELECT s0 FROM root.large.* ALIGN BY DEVICE";

it("large groups of version 7e4ced9c split once the last node is upgraded, under writes", async () => {
  const { nodes } = await releasedNodes("7e4ced9c");
  const [first, second, last] = nodes as [NodeProcess, NodeProcess, NodeProcess];
  await Promise.all(nodes.map((node) => node.startAs("released")));
  const addresses = nodes.map(({ rpc }) => rpc);
  await writeRandomRows(addresses, DEVICES, SIZE);
  const session = await connect({ addresses, ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  await session.execute("FLUSH");
  await filesEverywhere(addresses);
  const before = await digestOfResult(first.rpc, SQL);
  expect(before.rows).toBe(SIZE.rows);
  const groups = async () => (await fetchRing(addressOf(first.rpc))).groups.length;
  const restart = async (node: NodeProcess, version: "released" | "today") => {
    await node.stop();
    await node.startAs(version, version === "today" ? FLAGS : []);
    await caughtUp(addresses);
  };

  await restart(first, "today");
  await restart(second, "today");
  // This leaves the meta group to an upgraded leader.
  await restart(last, "released");
  await letTimePass(ONE_CHECK_MS);
  expect(await groups()).toBe(3);

  const writer = new Writer("root.live.d", addresses, 20, NO_TIMEOUTS);
  await writer.start();
  await restart(last, "today");
  await expect.poll(groups).toBe(6);
  await writer.stop();
  expect(nodes.map(({ output }) => output).join("")).toContain("groups split by size");
  expect((await digestOfResult(last.rpc, SQL)).digest).toBe(before.digest);
  const [row] = await (await session.execute(`SELECT count(v) FROM ${writer.device}`)).toArray();
  expect(Number(row?.values[0])).toBe(writer.acknowledged.size);
});
