import { writeFileSync } from "node:fs";
import { restartNode } from "@ringtide/cli";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { runScript } from "../../support/scripts.ts";
import { accessibilityProblems, hasChromium, openConsole } from "./support.ts";
import { card } from "./tables.ts";

it.skipIf(!hasChromium)("the console, status and doctor say which of two sites the cluster can lose", async () => {
  const cluster = await startTestCluster({ flags: { location: "east" } });
  onTestFinished(() => endTestCluster(cluster));
  const flags = { ...cluster.flags, location: "west/rack1", weight: "1.5" };
  writeFileSync(`${cluster.directory}/cluster.json`, JSON.stringify({ ...cluster, flags }));
  await restartNode(cluster.directory, 3);
  const stopped = "would stop meta, data(1,0), data(2,0), data(3,0)";

  const page = await openConsole(cluster, { fragment: "#/overview" });
  await card(page, "Sites").getByText("west (node 3): writes survive its loss").waitFor();
  await card(page, "Sites").getByText(`east (nodes 1 and 2): its loss ${stopped}`).waitFor();
  expect(await accessibilityProblems(page)).toEqual([]);

  const port = cluster.nodes[0]?.rpc.split(":")[1] as string;
  const nodetool = (command: string) => runScript("nodetool.sh", ["-h", "127.0.0.1", "-p", port, command]);
  const lines = `losing site east ${stopped}\nwrites survive the loss of site west\nwrites survive the loss of 1 node\n`;
  await expect.poll(() => nodetool("doctor")).toMatchObject({ code: 0, out: expect.stringContaining(lines) });
  await expect.poll(async () => (await nodetool("status")).out).toContain(lines);
  expect((await nodetool("status")).out).toMatch(/3\W+west\/rack1\W+1\.5/);
});
