import { rmSync } from "node:fs";
import { fetchStatus, parseAddress } from "@ringtide/client";
import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { caughtUp } from "../support/cluster.ts";
import { releasedNodes } from "./support/released-nodes.ts";

async function memberIds({ rpc }: NodeProcess): Promise<number[]> {
  return (await fetchStatus(parseAddress(rpc))).nodes.map(({ node }) => node);
}

it("a node replaces one of version baef76a0c once an upgraded member can check that", async () => {
  const { nodes } = await releasedNodes("baef76a0c");
  const [upgraded, released, lost] = nodes as [NodeProcess, NodeProcess, NodeProcess];
  await Promise.all(nodes.map((node) => node.startAs("released")));
  await lost.kill();
  rmSync(lost.spec.dataDirectory, { recursive: true });

  expect(await lost.runToExit({ replaces: true })).toMatchObject({ code: 1 });
  expect(lost.output).toMatch(/^UNSUPPORTED: .*upgrade a node in seed_nodes first/m);
  expect(await memberIds(released)).toEqual([1, 2, 3]);

  await upgraded.stop();
  await upgraded.startAs("today");
  lost.startWith({ replaces: true });
  await expect.poll(() => memberIds(released)).toEqual([1, 2, 4]);
  await caughtUp(nodes.map(({ rpc }) => rpc));
});
