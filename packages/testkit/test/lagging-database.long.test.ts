import { META_GROUP } from "@ringtide/common";
import { expect, it } from "vitest";
import { SimCluster, type SimNode } from "../src/index.ts";
import { clientAddress } from "../src/sim/sim-config.ts";

const LIMIT_MS = 30_000;

it("a node that has not heard of a new database yet accepts inserts into it, and only those", async () => {
  const cluster = new SimCluster({ seed: 1 });
  await cluster.form();
  await cluster.run(3000);
  const withRole = (role: string): SimNode =>
    cluster.nodes.find(({ node }) => node?.cluster.replica(META_GROUP)?.raft.status().role === role) as SimNode;
  const leader = withRole("leader");
  const lagging = withRole("follower");
  const connect = ({ name }: SimNode) =>
    cluster.runFor(cluster.connect({ addresses: [clientAddress(name)] }), LIMIT_MS);
  const { session: creator } = await connect(leader);
  const { session: writer } = await connect(lagging);
  // The second time, the node already knows a database below root.a.
  for (const database of ["root.a.b", "root.a.c"]) {
    cluster.world.network.cut(leader.name, lagging.name);
    await cluster.runFor(creator.execute(`CREATE DATABASE ${database}`), LIMIT_MS);
    expect(lagging.node?.cluster.metaState.storageGroups).not.toContain(database);
    const inserts = Promise.allSettled(
      ["root.a.outside", `${database}.d`].map((device) =>
        writer.execute(`INSERT INTO ${device}(time, s) VALUES (1, 1)`),
      ),
    );
    await cluster.run(50);
    cluster.world.network.healAll();
    expect(await cluster.runFor(inserts, LIMIT_MS)).toMatchObject([
      { reason: { code: "STORAGE_GROUP_EXISTS" } },
      { status: "fulfilled" },
    ]);
  }
});
