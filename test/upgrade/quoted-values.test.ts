import { renameSync } from "node:fs";
import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import { at } from "./support/tags.ts";

it("a node that version baef76a0c stored under a name with quotes does not start without its data", async () => {
  const [node] = (await releasedNodes("baef76a0c", 1)).nodes as [NodeProcess];
  const { directory } = node.spec;
  const args = ["--default_replica_num", "1", "--data_dirs", '"big disk"'];
  const rows = (sql: string) => at(node.rpc, async (session) => (await session.execute(sql)).toArray());
  await node.startAs("released", args);
  await rows("INSERT INTO root.g.d(time, s) VALUES (1, 1)");
  await node.stop();

  expect(await node.runToExit({ args })).toMatchObject({ code: 1 });
  expect(node.output).toContain(`${directory}/"big disk" exists`);

  renameSync(`${directory}/"big disk"`, `${directory}/big disk`);
  await node.startAs("today", args);
  expect(await rows("SELECT s FROM root.g.d")).toHaveLength(1);
});
