import { addressOf } from "@ringtide/cli";
import { fetchStatus, operate } from "@ringtide/client";
import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { caughtUp } from "../support/cluster.ts";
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
