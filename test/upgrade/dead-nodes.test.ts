import { addressOf } from "@ringtide/cli";
import { fetchStatus, operate } from "@ringtide/client";
import { expect, it } from "vitest";
import { caughtUp } from "../support/cluster.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import type { UpgradableNode } from "./support/upgradable-node.ts";

it("a node of version 24583581 is neither marked as dead nor put in maintenance", async () => {
  const { nodes } = await releasedNodes("24583581");
  const [first, second, last] = nodes as [UpgradableNode, UpgradableNode, UpgradableNode];
  const flags = ["--dead_node_after_ms", "1"];
  await Promise.all([first.start("today", flags), second.start("today", flags), last.start("released")]);
  await last.stop();
  const address = addressOf(first.address);
  await expect
    .poll(async () => (await fetchStatus(address)).notices)
    .toEqual([{ node: 3, state: "silent", text: expect.stringContaining("the upgrade to 0.5.0 is not finished") }]);
  await expect(operate(address, { do: "maintenance", node: 3, forMs: 1000 })).rejects.toMatchObject({
    code: "UNSUPPORTED",
  });
  // An entry that it does not know would stop its meta group.
  await last.start("released");
  await caughtUp(nodes.map((node) => node.address));
});
