import { expect, it } from "vitest";
import { runScript } from "../support/scripts.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import type { UpgradableNode } from "./support/upgradable-node.ts";

it("an archive is refused, and no ordinary task created, until the last node of 24583581 is upgraded", async () => {
  const { nodes, home } = await releasedNodes("24583581");
  const [first, second, last] = nodes as [UpgradableNode, UpgradableNode, UpgradableNode];
  await Promise.all([first.start("today"), second.start("today"), last.start("released")]);
  const words = ["create", "-t", "root.a", "-m", "2", "--archive", "-d", `file://${home}/lake`];
  const create = ({ address }: UpgradableNode) => runScript("synctool-helper.sh", ["-h", address, ...words]);
  expect((await create(first)).err).toMatch(/^UNSUPPORTED: an export can be an archive once all nodes/);
  expect((await create(last)).err).toMatch(/^UNSUPPORTED: the node runs an earlier release/);

  await last.stop();
  await last.start("today");
  await expect.poll(async () => (await create(last)).out).toContain("FULL_AND_CONTINUOUS, archive");
});
