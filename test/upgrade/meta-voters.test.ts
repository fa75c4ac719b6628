import { addressOf } from "@ringtide/cli";
import { type LogsReport, operate } from "@ringtide/client";
import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { releasedNodes } from "./support/released-nodes.ts";

it("all nodes vote in the meta group until the last node of version 24583581 is upgraded", async () => {
  const { nodes } = await releasedNodes("24583581", 4);
  const [first, second, old, added] = nodes as [NodeProcess, NodeProcess, NodeProcess, NodeProcess];
  await Promise.all([first.startAs("today"), second.startAs("today"), old.startAs("released")]);
  const address = addressOf(first.rpc);
  await expect.poll(() => operate(address, { do: "pause", isPaused: true })).toBeDefined();
  await added.startAs("today");
  const counts = async () => {
    const [meta] = (await operate<LogsReport>(address, { do: "logs" })).groups;
    return { voters: meta?.voters.length, learners: meta?.learners.length };
  };
  await expect.poll(counts).toEqual({ voters: 4, learners: 0 });
  await old.stop();
  await old.startAs("today");
  await expect.poll(counts).toEqual({ voters: 3, learners: 1 });
});
