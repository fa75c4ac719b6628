import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { runScript } from "../support/scripts.ts";
import { releasedNodes } from "./support/released-nodes.ts";

it("an archive is refused, and no ordinary task created, until the last node of 24583581 is upgraded", async () => {
  const { nodes, home } = await releasedNodes("24583581");
  const [first, second, last] = nodes as [NodeProcess, NodeProcess, NodeProcess];
  await Promise.all([first.startAs("today"), second.startAs("today"), last.startAs("released")]);
  const words = ["create", "-t", "root.a", "-m", "2", "--archive", "-d", `file://${home}/lake`];
  const create = ({ rpc }: NodeProcess) => runScript("synctool-helper.sh", ["-h", rpc, ...words]);
  expect((await create(first)).err).toMatch(/^UNSUPPORTED: an export can be an archive once all nodes/);
  expect((await create(last)).err).toMatch(/^UNSUPPORTED: the node runs an earlier release/);

  await last.stop();
  await last.startAs("today");
  await expect.poll(async () => (await create(last)).out).toContain("FULL_AND_CONTINUOUS, archive");
});
