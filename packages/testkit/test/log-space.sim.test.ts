import { expect, it } from "vitest";
import { SimCluster } from "../src/index.ts";

const KIB = 1024;
const SEGMENT_BYTES = 400 * KIB;
const ROW_BYTES = 20 * KIB;
const LIMIT_MS = 60_000;

/** A cluster that flushes only on request. It retains five segments, and a truncation ends one at a quarter of its size. */
async function start(nodes: number, flags: Record<string, string> = {}) {
  const cluster = new SimCluster({
    seed: 1,
    nodes,
    flags: { default_replica_num: String(nodes), ...flags },
    changes: { maxRaftLogPersistDataSizePerFile: SEGMENT_BYTES, minGroupsPerNode: 0 },
  });
  await cluster.form();
  const { session } = await cluster.runFor(cluster.connect(), LIMIT_MS);
  const sql = (text: string) => cluster.runFor(session.execute(text), LIMIT_MS);
  let time = 0;
  const write = async (device: string, rows: number) => {
    for (let row = 0; row < rows; row++)
      await sql(`INSERT INTO ${device}(time, s) VALUES (${time++}, '${"x".repeat(ROW_BYTES)}')`);
  };
  const status = (position: number) => {
    const { node } = cluster.node(position);
    if (node === undefined) throw new Error(`node ${position} is not running`);
    return node.cluster.localStatus();
  };
  return { cluster, sql, write, status };
}

it("frees the log after FLUSH, although its segment is not full", async () => {
  const { cluster, sql, write, status } = await start(1);
  await write("root.a.d", 15);
  expect(status(0).logBytes).toBeGreaterThan(15 * ROW_BYTES);
  await sql("FLUSH");
  await cluster.run(5000);
  expect(status(0).logBytes).toBeLessThan(ROW_BYTES);
});

it("flushes an idle group that pins old segments, but not one with a short pause", async () => {
  const { cluster, write, status } = await start(1);
  await write("root.a.d", 30);
  await cluster.run(40_000);
  expect(status(0).logBytes).toBeGreaterThan(30 * ROW_BYTES);
  await cluster.run(30_000);
  expect(status(0).logBytes).toBeLessThan(ROW_BYTES);
});

it("retains the configured size of log for an offline replica, whatever the size of the segments", async () => {
  const { cluster, sql, write, status } = await start(3);
  await write("root.a.d", 1);
  cluster.node(2).kill();
  for (let round = 0; round < 8; round++) {
    await write("root.a.d", 8);
    await sql("FLUSH");
    await cluster.run(2000);
  }
  for (const position of [0, 1]) expect(status(position).logBytes).toBeGreaterThan(64 * ROW_BYTES);

  cluster.node(2).start();
  const isFreed = () => (status(0).logBytes ?? Number.NaN) < SEGMENT_BYTES;
  await cluster.runUntil(isFreed, LIMIT_MS, "the log is freed once the replica has caught up");
});
