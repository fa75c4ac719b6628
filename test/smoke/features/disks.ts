import { existsSync } from "node:fs";
import { expect, it } from "vitest";
import { placesOf } from "../../support/disks.ts";
import type { LocalCluster } from "../../support/local-cluster.ts";

const GROUP = { name: "data(1,0)", folder: "groups/16" };

export function diskScenarios(cluster: LocalCluster): void {
  it("moves a replica to the node's other data directory", async () => {
    const node = cluster.node(2);
    const db = await cluster.connect({ addresses: [node.rpc] });
    const devices = Array.from({ length: 12 }, (_, i) => `root.moved.d${i}`);
    await db.run(...devices.map((device) => `INSERT INTO ${device}(time, s) VALUES (1, 1)`), "FLUSH");
    const from = (await placesOf(node)).get(GROUP.name);
    const to = from === node.dataDirectory ? node.dataDirectory.replace(/data$/, "disk2") : node.dataDirectory;
    expect(await cluster.run("nodetool.sh", ["move-disk", GROUP.name, "2", to])).toMatchObject({ code: 0 });
    expect([from, to].map((directory) => existsSync(`${directory}/${GROUP.folder}`))).toEqual([false, true]);
    await expect
      .poll(() => db.rows("SELECT s FROM root.moved.*", { consistency: "weak" }))
      .toEqual([[1, ...devices.map(() => 1)]]);
  });
}
