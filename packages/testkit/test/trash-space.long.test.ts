import { type OperatorCommand, operate, parseAddress, type RemovalReport, type UsageReport } from "@ringtide/client";
import { expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";
import { clientAddress, SeededRandom } from "../src/index.ts";

const KIB = 1024;
const HOUR_MS = 3_600_000;
const LOW_WATER_BYTES = 256 * KIB;
/** Leaders search for deleted points every minute. */
const SEARCH_MS = 70_000;
const ROWS = 40;

/** A cluster with about 800 KiB of incompressible rows in the files of root.big. */
async function withRows(nodes = 1, replicas = nodes) {
  const flags = {
    disk_low_water_bytes: String(LOW_WATER_BYTES),
    disk_reserve_bytes: String(32 * KIB),
    default_replica_num: String(replicas),
    expiry_interval_ms: "5000",
  };
  const at = await backingUp({ nodes, flags, changes: { minGroupsPerNode: 1 } });
  const { cluster, during } = at;
  const random = new SeededRandom(1);
  const fill = async (database: string, rows = ROWS) => {
    for (let time = 0; time < rows; time++) {
      const text = Buffer.from(Array.from({ length: 15 * KIB }, () => 256 * random.unit())).toString("base64");
      await at.sql(`INSERT INTO ${database}.d(time, s) VALUES (${time}, '${text}')`);
    }
    await at.sql("FLUSH");
  };
  await fill("root.big");
  const { session } = await during(cluster.connect());
  const diskOf = (node: number) => cluster.node(node).machine.disk;
  return {
    ...at,
    fill,
    diskOf,
    notesOf: async (statement: string) => (await during(session.execute(statement))).notes,
    count: async (database = "root.big") =>
      Number((await at.rows(`SELECT count(s) FROM ${database}.d`))[0]?.split(" ").at(-1)),
    states: async () => (await at.rows("SHOW DELETIONS")).map((row) => /available|partial|gone|undone/.exec(row)?.[0]),
    bytesIn: (folder: string, node = 0) =>
      diskOf(node)
        .files(`/data/${folder}`)
        .reduce((sum, { path }) => sum + diskOf(node).content(path).length, 0),
    leaveFree: (bytes: number, node = 0) => {
      diskOf(node).totalBytes = diskOf(node).usedBytes + bytes;
      return cluster.run(3000);
    },
    ask: <T>(command: OperatorCommand) =>
      during(operate<T>(parseAddress(clientAddress(cluster.node(0).name)), command, { net: at.process.net })),
  };
}

it("deleting frees a full disk, and says that it cannot be undone", async () => {
  const { cluster, sql, notesOf, leaveFree, bytesIn, states, remarks } = await withRows();
  const insert = "INSERT INTO root.a.d0(time, s) VALUES (2, 2)";
  await leaveFree(0.7 * LOW_WATER_BYTES);
  const startMs = cluster.world.nowMs;
  expect(await notesOf("DELETE FROM root.**")).toEqual([
    "this statement cannot be undone: free disk space is below disk_low_water_bytes",
  ]);
  expect(cluster.world.nowMs - startMs).toBeLessThan(200);
  await cluster.run(SEARCH_MS);
  expect(bytesIn("groups") + bytesIn("trash")).toBeLessThan(20 * KIB);
  await sql(insert);
  expect(await states()).toEqual(["gone"]);
  expect(await remarks()).toContainEqual(expect.objectContaining({ remark: "trash-lost" }));
});

it("leaves a file that the trash links alone until space is low", async () => {
  const { cluster, sql, leaveFree, bytesIn, ask } = await withRows();
  const before = bytesIn("groups");
  await sql("DELETE FROM root.big.d.s WHERE time < 30", "FLUSH", "DROP DATABASE root.big", "FLUSH");
  await cluster.run(SEARCH_MS);
  expect(bytesIn("groups")).toBe(before);
  const { trash } = await ask<UsageReport>({ do: "usage" });
  expect(trash).toMatchObject([{ node: 1, sharedBytes: before }]);
  expect(trash?.[0]?.bytes).toBeLessThan(4 * KIB);
  await leaveFree(3 * LOW_WATER_BYTES);
  await cluster.run(5000);
  expect(bytesIn("groups") + bytesIn("trash")).toBeLessThan(20 * KIB);
});

it("releases the oldest trash first, and only as much as necessary", async () => {
  const { cluster, sql, fill, leaveFree, states, count, notesOf } = await withRows();
  await sql("DROP DATABASE root.big", "FULL MERGE");
  await fill("root.bigger", 2 * ROWS);
  await sql("DROP DATABASE root.bigger", "FULL MERGE");
  await cluster.run(3000);
  await leaveFree(5.5 * LOW_WATER_BYTES);
  expect(await states()).toEqual(["available", "available"]);
  await leaveFree(4.5 * LOW_WATER_BYTES);
  expect(await states()).toEqual(["gone", "available"]);

  expect(await refusal(sql("UNDO DELETION 2"))).toMatch(/^DISK_FULL: .*no room for a second copy/);
  await leaveFree(100 * LOW_WATER_BYTES);
  await sql("UNDO DELETION 2");
  expect(await count("root.bigger")).toBe(2 * ROWS);

  await leaveFree(1.5 * LOW_WATER_BYTES);
  await leaveFree(3 * LOW_WATER_BYTES);
  expect(await notesOf("SET TTL TO root.a 1d")).toContainEqual(expect.stringContaining("disk space is low on node 1"));
});

it("a compaction that lacks room releases trash", async () => {
  const { cluster, sql, fill, leaveFree, states, diskOf } = await withRows();
  await sql("DROP DATABASE root.big", "FULL MERGE");
  await fill("root.live", 2 * ROWS);
  await leaveFree(5.2 * LOW_WATER_BYTES);
  expect(await states()).toEqual(["available"]);
  await sql("FULL MERGE");
  await cluster.run(5000);
  expect(await states()).toEqual(["gone"]);
  expect(diskOf(0).files("/data/groups")).toHaveLength(1);
});

it("a repair that lacks room releases trash, and UNDO uses another node's copy", async () => {
  const { cluster, sql, fill, leaveFree, bytesIn, diskOf, count, remarks } = await withRows(2);
  await sql("DROP DATABASE root.big", "FULL MERGE");
  await fill("root.live", 2 * ROWS);
  await leaveFree(5.2 * LOW_WATER_BYTES, 1);
  expect(bytesIn("trash", 1)).toBeGreaterThan(600 * KIB);
  cluster.node(1).kill();
  const disk = diskOf(1);
  for (const { path } of disk.files("/data/groups")) disk.flipBit(path, disk.content(path).length - 1, 0);
  cluster.node(1).start();
  await cluster.run(15_000);
  expect(bytesIn("trash", 1)).toBeLessThan(20 * KIB);
  expect(await remarks()).toContainEqual(expect.objectContaining({ remark: "trash-lost" }));
  for (const { path } of disk.files("/data/groups"))
    expect(Buffer.compare(disk.content(path), diskOf(0).content(path))).toBe(0);
  await leaveFree(100 * LOW_WATER_BYTES, 1);
  await sql("UNDO DELETION 1");
  expect(await count()).toBe(ROWS);
});

it("a TTL can be undone after 23 hours and a restart, and frees its space after 24", async () => {
  const { cluster, sql, count, bytesIn, confirmTime } = await withRows();
  const restartAfter = async (ms: number) => {
    cluster.node(0).kill();
    await cluster.run(ms);
    await cluster.form();
    await confirmTime();
    await cluster.run(30_000);
  };
  await sql("SET TTL TO root.big 1d");
  await restartAfter(23 * HOUR_MS);
  await sql("FULL MERGE");
  expect(await count()).toBe(0);
  await sql("UNDO DELETION 1");
  expect(await count()).toBe(ROWS);
  await sql("SET TTL TO root.big 1d");
  await restartAfter(24 * HOUR_MS);
  expect(bytesIn("groups")).toBeLessThan(20 * KIB);
});

it("says that low disk space has deleted the points of a shortened TTL, also after space is free again", async () => {
  const { cluster, sql, rows, count, leaveFree, notesOf } = await withRows();
  await sql("SET TTL TO root.big 1d");
  await leaveFree(3 * LOW_WATER_BYTES);
  await cluster.run(10_000);
  await leaveFree(100 * LOW_WATER_BYTES);
  expect((await rows("SHOW DELETIONS")).join()).toMatch(/partial .*disk space was low/);
  expect((await notesOf("UNDO DELETION 1")).join()).toContain("disk space was low");
  expect(await count()).toBe(0);
  expect((await rows("SHOW DELETIONS")).join()).toMatch(/undone .*disk space was low/);
});

it("warns of removing the node with the last copy, whose trash then works on another node", async () => {
  const { cluster, sql, ask, diskOf, count, states } = await withRows(2, 1);
  await sql("DROP DATABASE root.big", "FLUSH");
  const { warning } = await ask<RemovalReport>({ do: "remove", node: 2 });
  expect(warning).toContain("needs the trash of node 2 for deletion 1");
  await cluster.run(30_000);
  expect(await states()).toEqual(["partial"]);
  cluster.node(0).kill();
  const disk = diskOf(0);
  for (const { path } of diskOf(1).files("/data/trash")) {
    disk.tree.mkdir(path.slice(0, path.lastIndexOf("/")));
    disk.write(disk.create("open", path), path, [diskOf(1).content(path)], 0);
  }
  cluster.node(0).start();
  await cluster.run(5000);
  await sql("UNDO DELETION 1");
  expect(await count()).toBe(ROWS);
});
