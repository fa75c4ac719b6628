import { addressOf } from "@ringtide/cli";
import { fetchStatus, operate } from "@ringtide/client";
import { letTimePass } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { caughtUp } from "../support/cluster.ts";
import { wallClockOptions } from "../support/wall-clock.ts";
import { releasedNodes } from "./support/released-nodes.ts";

it("a node of version 24583581 is neither marked as dead nor put in maintenance", async () => {
  const { nodes } = await releasedNodes("24583581");
  const [first, second, last] = nodes as [NodeProcess, NodeProcess, NodeProcess];
  const flags = ["--dead_node_after_ms", "1"];
  await Promise.all([first.startAs("today", flags), second.startAs("today", flags), last.startAs("released")]);
  await last.stop();
  const address = addressOf(first.rpc);
  await expect
    .poll(async () => (await fetchStatus(address)).notices)
    .toEqual([{ node: 3, state: "silent", text: expect.stringContaining("the upgrade to 0.5.0 is not finished") }]);
  await expect(operate(address, { do: "maintenance", node: 3, forMs: 1000 })).rejects.toMatchObject({
    code: "UNSUPPORTED",
  });
  // An entry that it does not know would stop its meta group.
  await last.startAs("released");
  await caughtUp(nodes.map((node) => node.rpc));
});

it("a probation that version f7d665ff began a day ahead is shortened only when the upgrade is finished", async () => {
  const { nodes } = await releasedNodes("f7d665ff");
  const [first, second, last] = nodes as [NodeProcess, NodeProcess, NodeProcess];
  const args = ["--dead_node_after_ms", "500"];
  const environment = { NODE_OPTIONS: wallClockOptions(Date.now() + 86_400_000) };
  const startAhead = (node: NodeProcess) => {
    node.startWith({ version: "released", args, environment });
    return node.prints("ready: clients on");
  };
  const states = async () => ((await fetchStatus(addressOf(first.rpc))).notices ?? []).map(({ state }) => state);
  await Promise.all(nodes.map(startAhead));
  for (let deaths = 0; deaths < 2; deaths++) {
    await last.kill();
    await expect.poll(states).toEqual(["dead"]);
    await startAhead(last);
    await expect.poll(states).not.toContain("dead");
  }
  await Promise.all(nodes.map((node) => node.stop()));

  // Any node may lead while the upgrade is held. An entry that the release does not know would stop its meta group.
  const held = [...args, "--hold_upgrade_at", "0.5.0"];
  await Promise.all(nodes.map((node) => node.startAs("today", held)));
  await expect.poll(states).toEqual(["probation"]);
  await letTimePass(3000);
  expect(await states()).toEqual(["probation"]);
  await second.stop();
  await second.startAs("released", args);
  await caughtUp(nodes.map((node) => node.rpc));

  await Promise.all(nodes.map((node) => node.stop()));
  await Promise.all(nodes.map((node) => node.startAs("today", args)));
  await expect.poll(states).toEqual([]);
});
