import { expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";
import { SeededRandom } from "../src/index.ts";

const KIB = 1024;
/** The defaults, with KiB in place of MiB. */
const LOW_WATER_BYTES = 1024 * KIB;
const RESERVE_BYTES = 256 * KIB;
const FREE_BYTES = 200 * KIB;
const ROWS = 40;

/**
 * A cluster with four files, each with 100 KiB of incompressible rows of 1970 in root.x and 20 KiB in root.y. That is too
 * few files for a compaction.
 */
async function withRows(nodes: number) {
  const flags = {
    disk_low_water_bytes: String(LOW_WATER_BYTES),
    disk_reserve_bytes: String(RESERVE_BYTES),
    default_replica_num: String(nodes),
    compaction_files: "10",
  };
  const at = await backingUp({ nodes, flags, changes: { minGroupsPerNode: 1 } });
  const random = new SeededRandom(1);
  const insert = (database: string, time: number, bytes: number) => {
    const text = Buffer.from(Array.from({ length: bytes }, () => 256 * random.unit())).toString("base64");
    return at.sql(`INSERT INTO ${database}.d(time, s, v) VALUES (${time}, '${text}', ${time})`);
  };
  for (let time = 0; time < ROWS; time++) {
    await insert("root.x", time, 7.5 * KIB);
    await insert("root.y", time, 1.5 * KIB);
    if (time % 10 === 9) await at.sql("FLUSH");
  }
  // FLUSH waits only for the leader's file.
  await at.cluster.run(3000);
  const disks = Array.from({ length: nodes }, (_, node) => at.cluster.node(node).machine.disk);
  return {
    ...at,
    count: async (database: string) => (await at.rows(`SELECT s FROM ${database}.*`)).length,
    /** The bytes of data files and trash on each node. */
    storedBytes: () =>
      disks.map((disk) =>
        [...disk.files("/data/groups"), ...disk.files("/data/trash")].reduce(
          (sum, { path }) => sum + disk.content(path).length,
          0,
        ),
      ),
    leaveFree: (bytes: number) => {
      for (const disk of disks) disk.totalBytes = disk.usedBytes + bytes;
      return at.cluster.run(8000);
    },
  };
}

it.each([
  { statement: "DELETE FROM root.x.d.*", nodes: 3, freed: 0.75, left: [0, ROWS] },
  { statement: "DELETE FROM root.x.d.* WHERE time < 15", nodes: 1, freed: 0.25, left: [25, ROWS] },
  { statement: "DELETE FROM root.x.d.* WHERE v < 15", nodes: 1, freed: 0.25, left: [25, ROWS] },
  { statement: "DELETE TIMESERIES root.x.d.s", nodes: 1, freed: 0.75, left: [0, ROWS] },
  { statement: "DROP DATABASE root.x", nodes: 3, freed: 0.75, left: [0, ROWS] },
  { statement: "DROP DATABASE root.y", nodes: 1, freed: 0.1, left: [ROWS, 0] },
  { statement: "SET TTL TO root.x 1d", nodes: 3, freed: 0.75, left: [0, ROWS] },
  { statement: "SET TTL TO root.y.** 1d", nodes: 1, freed: 0.1, left: [ROWS, 0] },
  { statement: "ALTER DATABASE root.x WITH TTL=86400000", nodes: 1, freed: 0.75, left: [0, ROWS] },
])("$statement frees space below the reserve, on $nodes nodes", async ({ statement, nodes, freed, left }) => {
  const { cluster, sql, count, storedBytes, leaveFree } = await withRows(nodes);
  const [before = 0] = storedBytes();
  await leaveFree(FREE_BYTES);
  await sql(statement);
  await cluster.run(75_000);
  for (const bytes of storedBytes()) expect(bytes).toBeLessThan(before * (1 - freed));
  expect([await count("root.x"), await count("root.y")]).toEqual(left);
});

it("keeps the reserve from statements that free nothing, but lets the operator leave read-only mode", async () => {
  const { sql, leaveFree } = await withRows(1);
  await sql("SET SYSTEM TO READONLY");
  await leaveFree(FREE_BYTES);
  await sql("SET SYSTEM TO RUNNING", "DELETE FROM root.y.d.s", "PURGE DELETIONS");
  for (const statement of ["CREATE DATABASE root.c", "CREATE TIMESERIES root.x.d.x WITH DATATYPE=INT32"])
    expect(await refusal(sql(statement))).toMatch(/disk_reserve_bytes/);
});

it("a deletion lets a compaction go on that was waiting for space", async () => {
  const { cluster, sql, storedBytes, leaveFree } = await withRows(1);
  const [before = 0] = storedBytes();
  await leaveFree(0.8 * LOW_WATER_BYTES);
  await sql("FULL MERGE");
  await sql("DROP DATABASE root.x");
  await cluster.run(75_000);
  expect(storedBytes()[0]).toBeLessThan(before / 4);
});

it("FULL MERGE on a full disk starts nothing that would hold up a later deletion", async () => {
  const { cluster, sql, storedBytes, leaveFree } = await withRows(1);
  const [before = 0] = storedBytes();
  await leaveFree(FREE_BYTES);
  await sql("FULL MERGE");
  await sql("DROP DATABASE root.x");
  await cluster.run(75_000);
  expect(storedBytes()[0]).toBeLessThan(before / 4);
});

it.each([1, 3])("without any space, %i nodes refuse deletions, serve reads, and resume", async (nodes) => {
  const { cluster, sql, count, storedBytes, leaveFree } = await withRows(nodes);
  const [before = 0] = storedBytes();
  await leaveFree(0);
  for (const statement of ["DELETE FROM root.x.d.*", "DROP DATABASE root.x", "SET TTL TO root.x 1d"])
    expect(await refusal(sql(statement))).toMatch(/DISK_FULL/);
  await cluster.run(75_000);
  expect(await count("root.x")).toBe(ROWS);
  await leaveFree(FREE_BYTES);
  await sql("DROP DATABASE root.x");
  await cluster.run(75_000);
  for (const bytes of storedBytes()) expect(bytes).toBeLessThan(before / 4);
  expect(await count("root.y")).toBe(ROWS);
});
