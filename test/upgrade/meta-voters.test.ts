import { addressOf } from "@ringtide/cli";
import { type LogsReport, operate } from "@ringtide/client";
import { expect, it } from "vitest";
import { releasedNodes } from "./support/released-nodes.ts";
import type { UpgradableNode } from "./support/upgradable-node.ts";

it("all nodes vote in the meta group until the last node of version 24583581 is upgraded", async () => {
  const { nodes } = await releasedNodes("24583581", 4);
  const [first, second, old, added] = nodes as [UpgradableNode, UpgradableNode, UpgradableNode, UpgradableNode];
  await Promise.all([first.start("today"), second.start("today"), old.start("released")]);
  const address = addressOf(first.address);
  await expect.poll(() => operate(address, { do: "pause", isPaused: true })).toBeDefined();
  await added.start("today");
  const counts = async () => {
    const [meta] = (await operate<LogsReport>(address, { do: "logs" })).groups;
    return { voters: meta?.voters.length, learners: meta?.learners.length };
  };
  await expect.poll(counts).toEqual({ voters: 4, learners: 0 });
  await old.stop();
  await old.start("today");
  await expect.poll(counts).toEqual({ voters: 3, learners: 1 });
});
