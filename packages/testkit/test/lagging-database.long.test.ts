import { META_GROUP } from "@ringtide/common";
import { expect, it } from "vitest";
import { SimCluster, type SimNode } from "../src/index.ts";
import { clientAddress } from "../src/sim/sim-config.ts";

const LIMIT_MS = 30_000;
/** A small integer creates a DOUBLE series, which cannot store this one. */
const LARGE = 2n ** 60n + 1n;

const row = (device: string, time: bigint, value: bigint) =>
  ({ device, time, measurements: ["s"], values: [{ kind: "integer", value }] }) as const;

async function start() {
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
  return { cluster, leader, lagging, creator, writer };
}

it("a node that has not heard of a new database yet accepts inserts into it, and only those", async () => {
  const { cluster, leader, lagging, creator, writer } = await start();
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

it("such a node accepts the values that only the existing series can store", async () => {
  const { cluster, leader, lagging, creator, writer } = await start();
  const cases = {
    INT64: `(1, 1), (2, ${LARGE})`,
    TEXT: "(1, true), (2, 'off')",
    TIMESTAMP: "(1, 2026-01-01T00:00:00Z)",
  };
  for (const [type, values] of Object.entries(cases)) {
    const database = `root.of_${type}`;
    cluster.world.network.cut(leader.name, lagging.name);
    await cluster.runFor(creator.execute(`CREATE TIMESERIES ${database}.d.s ${type}`), LIMIT_MS);
    expect(lagging.node?.cluster.metaState.storageGroups).not.toContain(database);
    const inserts = Promise.allSettled(
      [database, "root.absent"].map((path) => writer.execute(`INSERT INTO ${path}.d(time, s) VALUES ${values}`)),
    );
    await cluster.run(50);
    cluster.world.network.healAll();
    expect(await cluster.runFor(inserts, LIMIT_MS), type).toMatchObject([
      { status: "fulfilled" },
      { status: "rejected" },
    ]);
    await cluster.run(3000);
  }
  expect(leader.node?.cluster.metaState.storageGroups).not.toContain("root.absent");
});

it("a write that creates a database may also have such values for another database", async () => {
  const { cluster, leader, creator } = await start();
  await cluster.runFor(creator.execute("CREATE TIMESERIES root.old.d.s INT64"), LIMIT_MS);
  const rows = [row("root.new.d", 1n, 1n), row("root.old.d", 1n, 1n), row("root.old.d", 2n, LARGE)];
  const write = async () => leader.node?.cluster.data.write({ kind: "rows", rows }, undefined);
  expect(await cluster.runFor(write(), LIMIT_MS)).toMatchObject({ affected: 3 });
});

it("a write creates no database if one of its rows for another database is invalid under any schema", async () => {
  const { cluster, leader, creator } = await start();
  await cluster.runFor(creator.execute("CREATE TIMESERIES root.old.d.s INT64"), LIMIT_MS);
  const invalidRows = {
    TIME_OUT_OF_RANGE: row("root.old.d", LARGE, 1n),
    PATH_INVALID: { ...row("root.old.d", 1n, 1n), measurements: ["a.b"] },
    TABLET_SHAPE: { ...row("root.old.d", 1n, 1n), measurements: [], values: [] },
  };
  for (const [code, invalid] of Object.entries(invalidRows)) {
    const rows = [row("root.new.d", 1n, 1n), invalid];
    const write = async () => leader.node?.cluster.data.write({ kind: "rows", rows }, undefined);
    await expect(cluster.runFor(write(), LIMIT_MS)).rejects.toMatchObject({ code });
    expect(leader.node?.cluster.metaState.storageGroups).toEqual(["root.old"]);
  }
});
