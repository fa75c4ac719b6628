import { existsSync, globSync } from "node:fs";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { caughtUp, filesEverywhere } from "../../support/cluster.ts";
import type { LocalCluster } from "../../support/local-cluster.ts";

export function storageScenarios(cluster: LocalCluster): void {
  const dataFiles = () => globSync("node-*/*/groups/*/*.tsfile", { cwd: cluster.directory });

  it("undoes the drop of a database, and keeps a newer write", async () => {
    const db = await cluster.connect();
    await db.run("INSERT INTO root.mistake.d(time, v) VALUES (1, 1), (2, 2)");
    const { notes } = await db.session.execute("DROP DATABASE root.mistake");
    await db.run("INSERT INTO root.mistake.d(time, v) VALUES (2, 20)");
    const [undo = ""] = /UNDO DELETION \d+/.exec(notes.join()) ?? [];
    expect(await db.rows(undo)).toEqual([[1n, 1n, 0n, 0n, 0n, 0n]]);
    expect(await db.rows("SELECT sum(v) FROM root.mistake.d")).toEqual([[21]]);
  });

  it("keeps overwrites and deletions through flushes and a compaction, in every replica", async () => {
    const db = await cluster.connect();
    const expected = new Map<number, number>();
    const write = async (from: number, to: number, factor: number) => {
      const times = Array.from({ length: to - from }, (_, row) => from + row);
      const values = times.map((time) => time * factor);
      await db.session.insert({ device: "root.compaction.d", times, columns: [{ name: "v", type: "DOUBLE", values }] });
      for (const time of times) expected.set(time, time * factor);
    };
    const remove = async (from: number, to: number) => {
      await db.run(`DELETE FROM root.compaction.d.v WHERE time >= ${from} AND time < ${to}`);
      for (let time = from; time < to; time++) expected.delete(time);
    };
    const compare = async (stage: string) => {
      const rows = [...expected].sort(([a], [b]) => a - b);
      const totals = [BigInt(rows.length), rows.reduce((sum, [, value]) => sum + value, 0)];
      await caughtUp(cluster.addresses);
      for (const address of cluster.addresses) {
        const node = await cluster.connect({ addresses: [address] });
        const select = (items: string) => node.rows(`SELECT ${items} FROM root.compaction.d`, { consistency: "weak" });
        expect(await select("v"), `${stage}, at ${address}`).toEqual(rows);
        expect(await select("count(v), sum(v)"), `${stage}, at ${address}`).toEqual([totals]);
      }
    };

    const earlier = dataFiles();
    await write(0, 1000, 1);
    await db.run("FLUSH");
    await write(500, 1500, 2);
    await remove(400, 600);
    await db.run("FLUSH");
    await write(2000, 2100, 3);
    await write(450, 460, 4);
    await remove(1499, 2001);
    await compare("in files and memory");

    await db.run("FLUSH");
    await filesEverywhere(cluster.addresses);
    const flushed = dataFiles().filter((file) => !earlier.includes(file));
    expect(flushed).not.toEqual([]);
    await compare("in files");

    await db.run("FULL MERGE");
    await eventually("compaction has replaced the files", () =>
      flushed.every((file) => !existsSync(`${cluster.directory}/${file}`)),
    );
    await compare("after compaction");
  });

  it("does not bring back the rows of a deleted series or storage group", async () => {
    const db = await cluster.connect();
    await db.run("INSERT INTO root.dropped.d(time, a, b) VALUES (1, 1, 2)", "FLUSH");
    await db.run("DELETE TIMESERIES root.dropped.d.a", "INSERT INTO root.dropped.d(time, a) VALUES (2, 'text now')");
    expect(await db.rows("SELECT a, b FROM root.dropped.d")).toEqual([
      [1, null, 2],
      [2, "text now", null],
    ]);
    await db.run("DELETE STORAGE GROUP root.dropped");
    expect(await db.rows("SHOW STORAGE GROUP root.dropped")).toEqual([]);
    await db.run("INSERT INTO root.dropped.d(time, b) VALUES (3, 3)");
    expect(await db.rows("SELECT * FROM root.dropped.d")).toEqual([[3, 3]]);
  });

  it("refuses writes while the cluster is read-only", async () => {
    const db = await cluster.connect();
    const insert = (value: number) => db.run(`INSERT INTO root.frozen.d(time, s) VALUES (${value}, ${value})`);
    await insert(1);
    await db.run("SET SYSTEM TO READONLY");
    try {
      await caughtUp(cluster.addresses);
      await expect(insert(2)).rejects.toMatchObject({ code: "READ_ONLY" });
    } finally {
      await db.run("SET SYSTEM TO WRITABLE");
    }
    await caughtUp(cluster.addresses);
    await insert(3);
    expect((await db.rows("SELECT s FROM root.frozen.d")).map(([time]) => time)).toEqual([1, 3]);
  });

  it("hides points that are older than the TTL", async () => {
    const db = await cluster.connect();
    const values = async () => (await db.rows("SELECT s FROM root.ttl.d")).map(([, value]) => value);
    await db.run("INSERT INTO root.ttl.d(time, s) VALUES (now() - 3d, 1), (now() - 1h, 2)");
    await db.run("SET TTL TO root.ttl 86400000");
    expect(await db.rows("SHOW TTL ON root.ttl")).toEqual([["root.ttl", 86_400_000n]]);
    await expect.poll(values).toEqual([2]);
    await db.run("UNSET TTL TO root.ttl");
    await expect.poll(values).toEqual([1, 2]);
  });
}
