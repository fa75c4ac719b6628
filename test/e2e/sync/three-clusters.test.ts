import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { askToCopy, beginCopy } from "../../support/copy-client.ts";
import { Script } from "../../support/scripts.ts";

/* A plant syncs to its region and to the head office, and the region syncs to the head office too. */

let plant: LocalClusterState;
let region: LocalClusterState;
let head: LocalClusterState;
beforeAll(async () => {
  const start = async (cluster_name: string) => {
    const cluster = await startTestCluster({ nodes: 1, flags: { cluster_name } });
    // Wait until the cluster supports sync.
    const { name } = await beginCopy(dataOf(cluster));
    await askToCopy(dataOf(cluster), { do: "end", name });
    return cluster;
  };
  [plant, region, head] = await Promise.all([start("plant"), start("region"), start("head")]);
});
afterAll(async () => {
  await Promise.all([plant, region, head].map(endTestCluster));
});

function dataOf({ nodes }: LocalClusterState): string {
  return nodes[0]?.dataDirectory ?? "";
}

async function send(from: LocalClusterState, to: LocalClusterState, targetPath: string): Promise<void> {
  const { host, port } = addressOf(to.nodes[0]?.sync ?? "");
  const own = ["--data_dirs", dataOf(from), "--home", from.directory, "--server_ip", host, "--server_port", `${port}`];
  const client = new Script("start-sync-client.sh", [...own, "--target_path", targetPath, "--once"]);
  expect(await client.finished()).toMatchObject({ code: 0 });
}

/** Returns the rows of the result, each as its time and values. */
async function execute({ nodes }: LocalClusterState, sql: string): Promise<unknown[]> {
  const session = await connect({ addresses: [nodes[0]?.rpc ?? ""] });
  try {
    return (await (await session.execute(sql)).toArray()).map(({ time, values }) => [Number(time), ...values]);
  } finally {
    await session.close();
  }
}

it("sends rows, updates and deletions to two targets independently, and along a chain", async () => {
  const [direct, passedOn] = ["SELECT s FROM root.plant.a.d", "SELECT s FROM root.region.plant.a.d"];
  await execute(plant, "INSERT INTO root.a.d(time, s) VALUES (1, 1.5), (2, 2.5)");
  await send(plant, region, "root.plant");
  await Promise.all([send(plant, head, "root.plant"), send(region, head, "root.region")]);
  const first = [
    [1, 1.5],
    [2, 2.5],
  ];
  expect(await execute(head, direct)).toEqual(first);
  expect(await execute(head, passedOn)).toEqual(first);

  await execute(plant, "DELETE FROM root.a.d.s WHERE time <= 1");
  await execute(plant, "INSERT INTO root.a.d(time, s) VALUES (2, -2.5), (3, 3.5)");
  const second = [
    [2, -2.5],
    [3, 3.5],
  ];
  await send(plant, region, "root.plant");
  expect(await execute(region, direct)).toEqual(second);
  expect(await execute(head, direct)).toEqual(first);
  // The plant has kept the deletion for the target that has not received it yet.
  await Promise.all([send(plant, head, "root.plant"), send(region, head, "root.region")]);
  expect(await execute(head, direct)).toEqual(second);
  expect(await execute(head, passedOn)).toEqual(second);
});
