import { expect, it } from "vitest";
import { backingUp, DEVICES, refusal } from "../../../test/support/backing-up.ts";
import { EPOCH_MS } from "../src/ports/sim-clock.ts";
import { clientAddress } from "../src/sim/sim-config.ts";

const REFUSED = "READ_ONLY: the cluster is read-only until SET SYSTEM TO WRITABLE";
const INSERT = "INSERT INTO root.a.d0(time, s) VALUES (2, 2)";

it("every node refuses writes as soon as the cluster is read-only, and everything else continues", async () => {
  const at = await backingUp();
  const { cluster } = at;
  const nodes = [];
  for (const { name } of cluster.nodes) nodes.push(await at.connect(cluster, { addresses: [clientAddress(name)] }));
  const before = await at.rows();
  await at.sql("SET SYSTEM TO READONLY");
  expect(cluster.nodes.map(({ node }) => node?.cluster.metaState.isReadOnly)).toEqual([true, true, true]);
  for (const node of nodes)
    for (const sql of [
      INSERT,
      "INSERT INTO root.new.d(time, s) VALUES (1, 1)",
      "SELECT s INTO root.a.copy(s) FROM root.a.d0",
      "CREATE TIMESERIES root.a.d0.t INT32",
      "DELETE FROM root.a.d0.s",
      "DELETE TIMESERIES root.a.d0.s",
      "CREATE DATABASE root.other",
      "DELETE DATABASE root.a",
      "SET TTL TO root.a 1ms",
    ])
      expect(await refusal(node.sql(sql)), sql).toMatch(/^READ_ONLY: /);
  await at.sql("FLUSH", "FULL MERGE", "CREATE USER ada 'secret'");
  expect([await at.rows(), await at.rows("SHOW DATABASES")]).toEqual([before, ["root.a"]]);
  expect(await at.problems()).toContainEqual(expect.objectContaining({ problem: "read-only" }));
  expect(await refusal(at.sql("SET SYSTEM TO READONLY ON LOCAL"))).toMatch(/^UNSUPPORTED: a single node/);

  await at.backUp();
  const restored = await at.connect(await at.restored(1, {}, { default_replica_num: "1" }));
  await restored.sql(INSERT);

  await at.sql("SET SYSTEM TO WRITABLE");
  for (const node of nodes) await node.sql(INSERT);
  expect(await at.problems()).not.toContainEqual(expect.objectContaining({ problem: "read-only" }));
  const stored = new TextDecoder().decode(cluster.node(0).node?.cluster.metaState.encode(new Uint8Array(0)));
  expect(stored).not.toContain("isReadOnly");
});

it("the mode does not wait for a node that is away, and outlasts a loss of power", async () => {
  const at = await backingUp();
  const { cluster } = at;
  const away = cluster.node(2);
  away.kill();
  await at.sql("SET SYSTEM TO READONLY");
  for (const node of cluster.nodes.slice(0, 2)) node.losePower();
  for (const node of cluster.nodes) node.start();
  await cluster.runUntil(() => away.node !== undefined, 60_000, "the node is back");
  const late = await at.connect(cluster, { addresses: [clientAddress(away.name)] });
  for (const device of DEVICES)
    expect(await refusal(late.sql(`INSERT INTO ${device}(time, s) VALUES (2, 2)`))).toBe(REFUSED);
});

it("expired points leave the disk of a read-only cluster", async () => {
  const at = await backingUp({ nodes: 1, flags: { undo_hours: "0", expiry_interval_ms: "1000" } });
  await at.sql(`INSERT INTO root.a.fresh(time, s) VALUES (${EPOCH_MS}, 1)`, "FLUSH");
  await at.sql("SET TTL TO root.a 86400000", "SET SYSTEM TO READONLY");
  await at.cluster.run(30_000);
  await at.sql("SET SYSTEM TO WRITABLE", "UNSET TTL TO root.a");
  expect(await at.rows()).toEqual([`${EPOCH_MS} root.a.fresh 1`]);
});

it("a storage group that was deleted just before loses its series", async () => {
  const at = await backingUp({ nodes: 1 });
  const { coordinator } = at.cluster.node(0).node?.cluster ?? expect.unreachable();
  await at.during(
    Promise.all([
      coordinator.writeMeta(undefined, { kind: "deleteStorageGroups", paths: ["root.a"] }),
      coordinator.writeMeta(undefined, { kind: "setMode", isReadOnly: true }),
    ]),
  );
  await at.cluster.run(10_000);
  expect(await at.rows("COUNT TIMESERIES")).toEqual(["0"]);
});
