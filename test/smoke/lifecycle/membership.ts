import { addressOf } from "@ringtide/cli";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { statusOf } from "../../support/cluster.ts";
import type { LocalCluster } from "../../support/local-cluster.ts";
import { portsFor } from "../../support/ports.ts";
import { PROJECT, Script } from "../../support/scripts.ts";
import { Load } from "../support/load.ts";
import { flagsOf, printed, scratchDirectory } from "../support/programs.ts";

export function membershipScenarios(cluster: LocalCluster): void {
  it("adds a node that takes over replicas, and removes it, without losing a row", async () => {
    const load = await Load.start(cluster, "root.elastic");
    const db = await cluster.connect();
    const devices = Array.from({ length: 24 }, (_, i) => `root.elastic.stored.d${String(i).padStart(2, "0")}`);
    await db.session.insert(
      devices.map((device, i) => ({
        device,
        times: [1],
        columns: [{ name: "s", type: "INT32" as const, values: [i] }],
      })),
    );
    await db.run("FLUSH");
    const [select, stored] = [
      "SELECT s FROM root.elastic.stored.* ALIGN BY DEVICE",
      devices.map((device, i) => [1, device, i]),
    ];

    const [ports] = await portsFor(1);
    if (ports === undefined) throw new Error("no ports were allocated");
    const { meta, data, rpc } = cluster.node(1);
    const added = new Script(
      "add-node.sh",
      flagsOf({
        ...{ conf: `${PROJECT}/conf`, home: scratchDirectory(), http_port: 0, rpc_port: 0 },
        ...{ internal_meta_port: ports.meta, internal_data_port: ports.data, cluster_rpc_port: ports.rpc },
        seed_nodes: `${meta}:${addressOf(data).port}:${addressOf(rpc).port}`,
      }),
    );
    onTestFinished(() => added.end());
    await printed(added, "ready: ");
    await eventually("the new node has taken over a replica", async () => {
      const { groups } = await statusOf(cluster.addresses);
      return groups.some(
        ({ group, replicas }) =>
          group !== "meta" && replicas.length === 3 && replicas.some(({ node, serves }) => node === 4 && serves),
      );
    });
    await load.progresses();
    const atNewNode = await cluster.connect({ addresses: [`127.0.0.1:${ports.rpc}`] });
    expect(await atNewNode.rows(select)).toEqual(stored);
    await expect.poll(() => atNewNode.rows(select, { consistency: "weak" })).toEqual(stored);

    const removal = await cluster.run("remove-node.sh", ["127.0.0.1", String(ports.meta)]);
    expect(removal).toMatchObject({ code: 0, out: "removed\n" });
    expect(await added.finished()).toMatchObject({ code: 0 });
    await expect.poll(async () => (await statusOf(cluster.addresses)).nodes.map(({ node }) => node)).toEqual([1, 2, 3]);
    await load.stopAndVerify();
    expect(await db.rows(select)).toEqual(stored);
  });
}
