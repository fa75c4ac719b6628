import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { runScript } from "../support/scripts.ts";
import { releasedNodes } from "./support/released-nodes.ts";

/** 0.1.0, whose nodes report the least, and 0.4.0, the last release without `nodetool wait`. */
const VERSIONS = ["7a5a97a", "24583581"];

it.each(VERSIONS)("health reports count the replicas on nodes of version %s", async (version) => {
  const { nodes } = await releasedNodes(version);
  const [first, second] = nodes as [NodeProcess, NodeProcess];
  await Promise.all(nodes.map((node) => node.startAs("released")));
  const askReleased = (command: string) => runScript("nodetool.sh", ["-h", second.rpc, command]);
  expect(await askReleased("wait")).toMatchObject({
    code: 1,
    err: expect.stringContaining("needs a node of release 0.5"),
  });
  expect(await askReleased("status")).toMatchObject({ code: 0, out: expect.not.stringContaining("may fail") });

  await first.stop();
  await first.startAs("today");
  expect(await askReleased("wait")).toMatchObject({ code: 0, out: expect.stringContaining("1 node may fail") });
  await expect.poll(async () => (await fetch(`http://${first.http}/ready?writes`)).text()).toBe("ready\n");
});
