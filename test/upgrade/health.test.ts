import { expect, it } from "vitest";
import { runScript } from "../support/scripts.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import type { UpgradableNode } from "./support/upgradable-node.ts";

/** 0.1.0, whose nodes report the least, and 0.4.0, the last release without `nodetool wait`. */
const VERSIONS = ["7a5a97a", "24583581"];

it.each(VERSIONS)("health reports count the replicas on nodes of version %s", async (version) => {
  const { nodes } = await releasedNodes(version);
  const [first, second] = nodes as [UpgradableNode, UpgradableNode];
  await Promise.all(nodes.map((node) => node.start("released")));
  const askReleased = (command: string) => runScript("nodetool.sh", ["-h", second.address, command]);
  expect(await askReleased("wait")).toMatchObject({
    code: 1,
    err: expect.stringContaining("needs a node of release 0.5"),
  });
  expect(await askReleased("status")).toMatchObject({ code: 0, out: expect.not.stringContaining("may fail") });

  await first.stop();
  await first.start("today");
  expect(await askReleased("wait")).toMatchObject({ code: 0, out: expect.stringContaining("1 node may fail") });
  await expect.poll(async () => (await fetch(`http://${first.http}/ready?writes`)).text()).toBe("ready\n");
});
