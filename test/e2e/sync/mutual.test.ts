import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import type { CopySource } from "@ringtide/proto";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { askToCopy, beginCopy } from "../../support/copy-client.ts";
import { Script } from "../../support/scripts.ts";

/* Two clusters that back each other up. */

let clusters: readonly [LocalClusterState, LocalClusterState];
beforeAll(async () => {
  const start = (cluster_name: string) => startTestCluster({ nodes: 1, flags: { cluster_name } });
  clusters = await Promise.all([start("north"), start("south")]);
});
afterAll(async () => {
  await Promise.all(clusters.map(endTestCluster));
});

function dataOf({ nodes }: LocalClusterState): string {
  return nodes[0]?.dataDirectory ?? "";
}

/** Syncs a cluster's own data, in root.own, to the other cluster. */
async function send(name: string, from: LocalClusterState, to: LocalClusterState): Promise<void> {
  const { host, port } = addressOf(to.nodes[0]?.sync ?? "");
  const own = ["--data_dirs", dataOf(from), "--home", from.directory, "--server_ip", host, "--server_port", `${port}`];
  const what = ["--target_path", `root.${name}`, "--sync_storage_groups", "root.own"];
  expect(await new Script("start-sync-client.sh", [...own, ...what, "--once"]).finished()).toMatchObject({ code: 0 });
}

async function sourcesOf(cluster: LocalClusterState) {
  const { sources } = await askToCopy<CopySource>(dataOf(cluster), { do: "greet" });
  return sources.map(({ path }) => path);
}

it("two clusters can sync their own rows to each other repeatedly", async () => {
  const [north, south] = clusters;
  for (const cluster of clusters) {
    await beginCopy(dataOf(cluster), "another");
    const session = await connect({ addresses: [cluster.nodes[0]?.rpc ?? ""] });
    await session.execute("INSERT INTO root.own.d(time, s) VALUES (1, 1.5)");
    await session.close();
  }
  for (let round = 0; round < 2; round++) {
    await send("north", north, south);
    await send("south", south, north);
  }
  // A cluster must not get itself back as a source from the other's greeting, or each round would grow the list.
  expect(await sourcesOf(north)).toEqual(["root.south"]);
  expect(await sourcesOf(south)).toEqual(["root.north"]);
});
