import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { runScript } from "../support/scripts.ts";
import { releasedNodes } from "./support/released-nodes.ts";

it("nodes of 0.5.0, which neither pad nor echo pings, regain their links to newer nodes after a crash", async () => {
  const { nodes } = await releasedNodes("f7d665ff");
  const [newer, older, third] = nodes as [NodeProcess, NodeProcess, NodeProcess];
  await Promise.all([newer.startAs("today"), older.startAs("released"), third.startAs("released")]);
  for (const [crashed, survivor] of [
    [newer, older],
    [older, newer],
  ] as const) {
    await crashed.kill();
    await crashed.startAs(crashed.version);
    // The survivor counts the link as working only after the other release has answered its ping.
    const waited = await runScript("nodetool.sh", ["-h", survivor.rpc, "wait"]);
    expect(waited).toMatchObject({ code: 0, out: expect.stringContaining("1 node may fail") });
  }
  expect(newer.output).not.toContain("heartbeats arrive, but");
});
