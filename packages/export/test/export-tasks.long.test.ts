import type { ExportHistory, ExportsReport } from "@ringtide/proto";
import { LAKE, SeededRandom, TableReader } from "@ringtide/testkit";
import { amount } from "@ringtide/testkit/testing";
import { describe, expect, it } from "vitest";
import { exporting, insert } from "./support/exporting.ts";

describe("modes", () => {
  it("FULL ends automatically, moves from the status to the history, and releases its feed", async () => {
    const { cluster, sql, create, tasks, until, table, ask } = await exporting();
    await sql(insert("root.a.d", 1, 5));
    await create({ mode: "FULL" });
    await until("it ends", async () => (await tasks()).length === 0);
    await sql(insert("root.a.d", 2, 6));
    await cluster.run(10_000);
    expect(await table("root.a")).toEqual(["root.a.d 1000 s=5"]);
    expect((await ask<ExportHistory>({ do: "exportHistory" })).tasks).toMatchObject([{ outcome: "SUCCESS" }]);
    expect(cluster.node(0).node?.cluster.metaState.feeds).toEqual([]);
  });

  it("FULL that was deleted midway and recreated also exports the rows written in between", async () => {
    const { site, cluster, store, sql, create, tasks, until, table, ask } = await exporting();
    await sql(insert("root.a.d", 1, 1));
    await create({ mode: "FULL" });
    await cluster.runUntil(() => site.sentBytes > 0, 10_000, "its range has begun");
    store.refusal = "NET_UNREACHABLE";
    await ask({ do: "deleteExport", path: "root.a" });
    await cluster.run(3000);
    store.refusal = undefined;
    await sql(insert("root.a.d", 2, 2));
    expect(await create({ mode: "FULL" })).toMatchObject({ start: "exact" });
    await until("it ends", async () => (await tasks()).length === 0);
    expect(await table("root.a")).toEqual(["root.a.d 1000 s=1", "root.a.d 2000 s=2"]);
  });

  it.each(["20", "1970-01-01T00:00:00.020Z"])("INCREMENTAL_BY_TIMESTAMP has the rows from %s on", async (from) => {
    const { sql, create, until, table } = await exporting();
    await sql("INSERT INTO root.a.d(time, s) VALUES (19, 1), (20, 2), (21, 3)");
    await create({ mode: "INCREMENTAL_BY_TIMESTAMP", from });
    await until("old rows", async () => (await table("root.a")).length > 0);
    await sql("INSERT INTO root.a.d(time, s) VALUES (5, 4), (30, 5)");
    await until("new rows", async () => (await table("root.a")).length > 2);
    expect(await table("root.a")).toEqual(["root.a.d 20000 s=2", "root.a.d 21000 s=3", "root.a.d 30000 s=5"]);
  });

  it.each(["**", "*.a"])("accepts a path that begins with a wildcard: %s", async (path) => {
    const { sql, create, tasks, until, table } = await exporting();
    await sql(insert("root.a.d", 1, 5));
    await create({ path, mode: "FULL" });
    await until("it ends", async () => (await tasks()).length === 0);
    expect(await table("root.a")).toEqual(["root.a.d 1000 s=5"]);
  });

  it("exports only the series of its path, each storage group into a table of its own", async () => {
    const { sql, create, until, table } = await exporting();
    await sql("INSERT INTO root.a.d(time, s, t) VALUES (1, 1, 2), (2, null, 3)", insert("root.b.d", 1, 4));
    await create({ path: "root.*.d.s" });
    await until("both", async () => (await table("root.a")).length > 0 && (await table("root.b")).length > 0);
    expect([await table("root.a"), await table("root.b")]).toEqual([["root.a.d 1000 s=1"], ["root.b.d 1000 s=4"]]);
  });
});

describe("a table that follows", () => {
  it("has new rows within two intervals, and causes no commits or log entries while idle", async () => {
    const { cluster, store, sql, create, table, follows } = await exporting({ nodes: 3 });
    await create();
    for (let time = 1; time <= 6; time++) {
      await sql(insert(`root.a.d${time}`, time, time));
      await cluster.run(2 * 2000);
      expect(await table("root.a")).toHaveLength(time);
    }
    await follows();
    await cluster.run(10_000);
    const now = () => [
      store.objects.size,
      cluster
        .node(0)
        .node?.cluster.localStatus()
        .replicas.map((one) => one.lastIndex),
    ];
    const before = now();
    await cluster.run(30_000);
    expect(now()).toEqual(before);
  });

  it("follows DELETE FROM, and keeps what is dropped or has expired", async () => {
    const { cluster, sql, create, table, follows, until } = await exporting({
      flags: { undo_hours: "0", expiry_interval_ms: "2000" },
    });
    await sql(...["gone", "dropped", "expired"].map((name) => insert(`root.a.${name}`, 1, 7)));
    await create();
    await follows();
    await sql("DELETE FROM root.a.gone.s WHERE time <= 1");
    await sql("DELETE TIMESERIES root.a.dropped.s", "SET TTL TO root.a 1000");
    await cluster.run(15_000);
    await sql("DELETE FROM root.a.expired.s WHERE time <= 1", "DELETE STORAGE GROUP root.a");
    await until("the deletion", async () => (await table("root.a")).length < 3);
    expect(await table("root.a")).toEqual(["root.a.dropped 1000 s=7", "root.a.expired 1000 s=7"]);
    // The row is new to the cluster, but not to the table.
    await sql(insert("root.a.dropped", 1, "'again'"));
    await until("the new series", async () => (await table("root.a")).join().includes("again"));
    expect(await table("root.a")).toEqual(["root.a.dropped 1000 s_text=again", "root.a.expired 1000 s=7"]);
  });

  it("follows a deletion by value", async () => {
    const { sql, create, table, follows } = await exporting();
    await sql(...[-127, 5, -127, 6].map((value, time) => insert("root.a.d", time, value)));
    await create();
    await follows();
    await sql("DELETE FROM root.a.d WHERE s = -127");
    await follows();
    expect(await table("root.a")).toEqual(["root.a.d 1000 s=5", "root.a.d 3000 s=6"]);
  });

  it("resumes exactly when its task is deleted and created again", async () => {
    const { cluster, store, sql, create, ask, follows, table } = await exporting();
    await sql(insert("root.a.d", 1, 1), insert("root.b.d", 1, 1));
    await create({ path: "root.**" });
    await follows("root.b");
    await ask({ do: "deleteExport", path: "root" });
    await cluster.run(3000);
    await sql("DELETE FROM root.a.d.s WHERE time <= 1", insert("root.a.d", 2, 2));
    await cluster.run(10_000);
    expect(await table("root.a")).toEqual(["root.a.d 1000 s=1"]);
    expect(await create({ path: "root.**" })).toMatchObject({ start: "exact" });
    await follows();
    const untouched = new TableReader(store, `${LAKE}/root.b`);
    await untouched.rows();
    expect(untouched.version).toBe(0);
  });

  it("compares all rows once when a task has ended for good before", async () => {
    const { sql, create, tasks, until, follows } = await exporting();
    await sql(insert("root.a.d", 1, 1), insert("root.a.d", 2, 2));
    await create({ mode: "FULL" });
    await until("it ends", async () => (await tasks()).length === 0);
    await sql(insert("root.a.d", 2, 20), insert("root.a.d", 3, 3));
    expect(await create()).toMatchObject({ start: "compared" });
    await follows();
  });

  it("does not restart from scratch when a large first export is killed near its end", async () => {
    const DEVICES = 50;
    const bytesRead = async (isKilled: boolean) => {
      const { site, cluster, store, sql, create, follows } = await exporting({ settings: { commitBytes: 300 } });
      for (let i = 0; i < DEVICES; i++) await sql(insert(`root.a.d${i}`, 1, i));
      await create();
      const reader = new TableReader(store, `${LAKE}/root.a`);
      while ((await reader.rows()).size < 0.9 * DEVICES) await cluster.run(20);
      // The next slot batch is read, but not committed.
      const sent = site.sentBytes;
      await cluster.runUntil(() => site.sentBytes > sent, 10_000, "more is read");
      if (isKilled) site.toolMachines[0]?.kill();
      site.startTool(1);
      await follows();
      await reader.rows();
      expect(reader.replacedFiles).toBe(0);
      return site.sentBytes;
    };
    const [once, killed] = [await bytesRead(false), await bytesRead(true)];
    console.log(`killed at 90 %: ${killed - once} of ${once} bytes were read twice`);
    expect(killed).toBeGreaterThan(once);
    expect(killed).toBeLessThan(1.1 * once);
  });

  it("uses no disk space on the nodes while its destination is down for a day", async () => {
    const HOURS = amount(2, 24);
    const usedBytes = async (hasTask: boolean) => {
      const { cluster, store, sql, create, follows } = await exporting({ settings: { commitIntervalMs: 300_000 } });
      const random = new SeededRandom(1);
      await sql(insert("root.a.d0", 0, 1));
      if (hasTask) await create().then(() => follows());
      store.refusal = "NET_UNREACHABLE";
      for (let minute = 1; minute <= HOURS * 60; minute++) {
        const rows = Array.from({ length: 60 }, (_, second) => `(${(minute * 60 + second) * 1000}, ${random.unit()})`);
        await sql(`INSERT INTO root.a.d${minute % 4}(time, s) VALUES ${rows.join()}`);
        // Time passes sixty times as fast.
        await cluster.run(1000);
      }
      await sql("FLUSH");
      await cluster.run(300_000);
      // The size of the log's open segment depends on when the last one ended. A log that is held has older segments.
      const { disk } = cluster.node(0).machine;
      const segments = disk.files("/data/log").filter(({ path }) => path.includes("/segment-"));
      const open = segments.reduce((newest, segment) => (segment.path > newest.path ? segment : newest));
      return disk.usedBytes - open.sizeBytes;
    };
    const [without, away] = [await usedBytes(false), await usedBytes(true)];
    console.log(`after ${HOURS} hours of rows a node has ${without} bytes, and ${away} with a task that waits`);
    expect(away).toBeLessThan(1.05 * without);
  });
});

describe("programs", () => {
  it("are waited for, reported by the doctor after five minutes, and the task resumes automatically", async () => {
    const { site, cluster, sql, create, task, follows, problems } = await exporting({ starts: false });
    await sql(insert("root.a.d", 1, 1));
    await create();
    const reasons = (text: string) =>
      task(text, ({ subtasks }) => subtasks.every(({ reason }) => reason?.includes(text)));
    expect(await reasons("no SyncTool is running")).toMatchObject({ state: "INIT", failedSubtasks: 0 });
    expect(await problems()).toEqual([]);
    await cluster.run(300_000);
    expect(await problems()).toMatchObject([{ problem: "export-waits", text: expect.stringContaining("no SyncTool") }]);
    site.startTool(0);
    await reasons("no collector is running");
    site.startCollectors();
    await follows();
    await task("it runs", ({ state }) => state === "RUNNING");
    cluster.node(0).machine.killBeside();
    await task("its collector is missed", ({ state }) => state === "REASSIGNING");
    site.startCollectors();
    await task("it runs again", ({ state }) => state === "RUNNING");
    expect(await problems()).toEqual([]);
  });

  it.each(Array.from({ length: amount(4, 50) }, (_, i) => i + 1))("start in any order, seed %i", async (seed) => {
    const { site, cluster, sql, create, follows } = await exporting({ seed, starts: false });
    const random = new SeededRandom(seed);
    const steps: (() => unknown)[] = [
      ...[() => site.startTool(0), () => site.startTool(1), () => site.startCollectors()],
      ...[create, () => sql(insert("root.a.d", 1, 1))],
    ];
    while (steps.length > 0) {
      await steps.splice(random.below(steps.length), 1)[0]?.();
      await cluster.run(random.between(0, 3000));
    }
    await follows();
  });

  it("corrupt nothing when a SyncTool is suspended for minutes during a commit, and another takes over", async () => {
    const { site, cluster, store, sql, create, follows, ask, table } = await exporting();
    await sql(insert("root.a.d", 1, 1));
    await create();
    await follows();
    site.startTool(1);
    const roles = async () =>
      (await ask<ExportsReport>({ do: "exports" })).tools.map((one) => `${one.address} ${one.role}`);
    await cluster.run(3000);
    expect(await roles()).toEqual(["tool1:8848 active", "tool2:8848 standby"]);
    const before = store.objects.size;
    await sql(insert("root.a.d", 2, 2));
    await cluster.runUntil(() => store.objects.size > before, 10_000, "its file is there, and no commit yet");
    const sleeper = site.toolMachines[0]?.process;
    sleeper?.pause();
    await sql("DELETE FROM root.a.d.s WHERE time = 2", insert("root.a.d", 3, 3));
    await cluster.run(180_000);
    expect(await roles()).toEqual(["tool2:8848 active"]);
    sleeper?.resume();
    await cluster.run(10_000);
    expect(await table("root.a")).toEqual(["root.a.d 1000 s=1", "root.a.d 3000 s=3"]);
    await sql(insert("root.a.d", 4, 4));
    await follows();
    expect((await roles()).filter((role) => role.endsWith("active"))).toHaveLength(1);
  });
});
