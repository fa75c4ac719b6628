import { OwnNode } from "@ringtide/client/internal";
import { parseAddress, slotOf, utf8Bytes } from "@ringtide/common";
import { ownsSlot } from "@ringtide/engine";
import { COLLECTOR_SERVICE, encodeMessage, OperateRequest } from "@ringtide/proto";
import type { SimCluster } from "@ringtide/testkit";
import { EPOCH_MS, LAKE, SeededRandom, Troubles, writeOwnerFiles } from "@ringtide/testkit";
import { describe, expect, it } from "vitest";
import { exporting, insert } from "./support/exporting.ts";

const failing = (code: string, text: string) => ({ code, message: expect.stringContaining(text) });
const ONE_REPLICA = { default_replica_num: "1" };

/** A device whose group is on the first node, and one whose group is on the second. */
function devicesOfTwoGroups(cluster: SimCluster): readonly [string, string] {
  const running = cluster.node(0).node?.cluster;
  const devices = Array.from({ length: 100 }, (_, i) => `root.a.d${i}`);
  const on = (position: number) => {
    const node = cluster.node(position).node?.cluster.self;
    const { slots = [] } = running?.metaState.table.store().find(({ members }) => members[0] === node) ?? {};
    return devices.find((device) => running && ownsSlot(slots, slotOf(device, running.record.slotStrategy))) ?? "";
  };
  return [on(0), on(1)];
}

describe("a task is refused", () => {
  it("by the cluster, for invalid arguments", async () => {
    const { create, store, tasks } = await exporting();
    for (const [order, code, text] of [
      [{ destination: "s3://key:secret@lake/x" }, "EXPORT_REFUSED", "user, password"],
      [{ destination: "s3://lake2" }, "EXPORT_REFUSED", "outside the SyncTool's allowed destinations"],
      [{ destination: "file:///etc" }, "EXPORT_REFUSED", "outside the SyncTool's allowed destinations"],
      [{ destination: `${LAKE}/${"a".repeat(3000)}` }, "EXPORT_REFUSED", "longer than 2000 characters"],
      [{ mode: "INCREMENTAL_BY_TIMESTAMP" }, "CONFIG_INVALID_VALUE", "needs -ts"],
      [{ mode: "INCREMENTAL_BY_TIMESTAMP", from: "soon" }, "SQL_SYNTAX", "is not a valid time"],
      [{ from: "5" }, "CONFIG_INVALID_VALUE", "applies only to mode 1"],
      [{ path: `root.${"a".repeat(3000)}` }, "PATH_INVALID", "the limit is 1024"],
      [{ path: "plant" }, "PATH_INVALID", "plant"],
    ] as const)
      await expect(create(order)).rejects.toMatchObject(failing(code, text));
    expect([await tasks(), store.objects.size]).toEqual([[], 0]);
    await create();
    await expect(create({ path: "root.a", destination: `${LAKE}/` })).rejects.toMatchObject(
      failing("EXPORT_REFUSED", "already"),
    );
  });

  it.each([
    ["has other files, such as root.a/report.csv", { "root.a/report.csv": "1,2" }],
    [
      "table of another program",
      { "root.a/_delta_log/00000000000000000000.json": '{"metaData":{"configuration":{}}}' },
    ],
    ["only if absent", {}],
  ])("by the SyncTool, which writes nothing: %s", async (text, objects) => {
    const { store, sql, create, task } = await exporting();
    for (const [name, content] of Object.entries(objects)) store.objects.set(`${LAKE}/${name}`, utf8Bytes(content));
    store.ignoresConditions = true;
    await sql(insert("root.a.d", 1, 1));
    await create();
    const found = await task("it is refused", ({ isAccepted }) => isAccepted === false);
    expect(found).toMatchObject({ state: "FAILED", failure: { text: expect.stringContaining(text) } });
    expect(store.objects.size).toBe(Object.keys(objects).length);
  });

  it("by the SyncTool, when the destination is a table itself", async () => {
    const { sql, create, follows, until, tasks } = await exporting();
    await sql(insert("root.a.d", 1, 1));
    await create();
    await follows();
    await create({ destination: `${LAKE}/root.a` });
    await until("it is judged", async () => (await tasks())[1]?.isAccepted !== undefined);
    expect((await tasks())[1]?.failure?.text).toContain(`${LAKE}/root.a is itself a table`);
  });

  it("by the SyncTool, when the table is that of another task", async () => {
    const { sql, create, follows, until, tasks } = await exporting();
    await sql(insert("root.a.d", 1, 1));
    await create();
    await follows();
    await create({ path: "root.a.d" });
    await until("it is refused", async () => (await tasks())[1]?.isAccepted === false);
    expect((await tasks())[1]?.failure?.text).toContain("another task, which exports root.a");
  });
});

describe("a task has FAILED, and says what to do,", () => {
  it("while its creator lacks a privilege", async () => {
    const { cluster, sql, create, task, follows, table, problems } = await exporting();
    await sql("CREATE USER ann 'secret'", "GRANT EXPORT TO USER ann", "GRANT READ ON root.a.** TO USER ann");
    await sql(insert("root.a.d", 1, 1));
    await create({}, { user: "ann", password: "secret" });
    await follows();
    await sql("REVOKE READ ON root.a.** FROM USER ann", insert("root.a.d", 2, 2));
    const { failure, failedSubtasks, subtasks } = await task("it fails", ({ state }) => state === "FAILED");
    expect(failure?.text).toContain("ann lacks the privilege READ_TIMESERIES on root.a: grant it");
    expect(failedSubtasks).toBe(subtasks.length);
    await cluster.run(10_000);
    expect([await table("root.a"), await problems()]).toMatchObject([
      ["root.a.d 1000 s=1"],
      [{ problem: "export-failed" }],
    ]);
    await sql("GRANT READ ON root.a.** TO USER ann");
    await follows();
  });

  it("when the destination denies it, until it is retried", async () => {
    const { cluster, store, sql, create, task, follows, ask, tasks } = await exporting();
    await sql(insert("root.a.d", 1, 1));
    await create();
    await follows();
    store.refusal = "NO_PERMISSION";
    await sql(insert("root.a.d", 2, 2));
    await task("it fails", ({ failure }) => failure?.code === "NO_PERMISSION");
    store.refusal = undefined;
    await cluster.run(10_000);
    expect(await tasks()).toMatchObject([{ state: "FAILED" }]);
    await ask({ do: "retryExport", path: "root.a.**" });
    await follows();
  });

  it("when a table would have more than 1,000 columns", async () => {
    const { sql, create, task, table } = await exporting();
    const names = Array.from({ length: 143 }, (_, i) => i);
    for (let d = 0; d < 7; d++)
      await sql(`INSERT INTO root.a.d${d}(time, ${names.map((i) => `s${d}_${i}`).join()}) VALUES (1, ${names.join()})`);
    await create();
    const { failure } = await task("it fails", ({ state }) => state === "FAILED");
    expect(failure?.text).toMatch(/more than 1000 columns.*narrower paths/);
    expect(await table("root.a")).toEqual([]);
  });

  it("when its table is gone, and exports all again only when it is retried", async () => {
    const { cluster, store, sql, create, task, follows, ask } = await exporting();
    await sql(insert("root.a.d", 1, 1));
    await create();
    await follows();
    await cluster.run(5000);
    store.objects.clear();
    await sql(insert("root.a.d", 2, 2));
    const { failure } = await task("it fails", ({ state }) => state === "FAILED");
    expect(failure?.text).toContain(`${LAKE}/root.a is missing`);
    expect(Array.from(store.objects.keys()).filter((name) => name.includes("_delta_log"))).toEqual([]);
    await ask({ do: "retryExport", path: "root.a.**" });
    await follows();
  });

  it.each(["runs on", "is restarted"])(
    "when its table is gone, and the next rows are the first of their group, while the SyncTool %s",
    async (what) => {
      const { site, cluster, store, sql, create, task, follows } = await exporting({ nodes: 2, flags: ONE_REPLICA });
      const [first, second] = devicesOfTwoGroups(cluster);
      await sql(insert(first, 1, 1));
      await create();
      await follows();
      await cluster.run(5000);
      if (what === "is restarted") {
        // Make the group that knows of the table unreachable.
        for (const machine of site.toolMachines) machine.kill();
        cluster.node(0).machine.killBeside();
      }
      store.objects.clear();
      await sql(insert(second, 2, 2));
      site.startTool(0);
      await cluster.run(30_000);
      site.startCollectors();
      const { failure } = await task("it fails", ({ state }) => state === "FAILED");
      expect(failure?.text).toContain(`${LAKE}/root.a is missing`);
    },
  );

  it("when its table is gone a second time, after it was put back and the task retried", async () => {
    const { cluster, store, sql, create, task, follows, ask } = await exporting();
    await sql(insert("root.a.d", 1, 1));
    await create();
    for (const time of [2, 3]) {
      await follows();
      await cluster.run(5000);
      const objects = Array.from(store.objects);
      store.objects.clear();
      await sql(insert("root.a.d", time, time));
      await task("it fails", ({ state }) => state === "FAILED");
      for (const [url, bytes] of objects) store.objects.set(url, bytes);
      await ask({ do: "retryExport", path: "root.a.**" });
    }
    await follows();
  });
});

describe("a task continues", () => {
  it.each(["NET_UNREACHABLE", "NET_TIMEOUT", "DISK_FULL"] as const)(
    "after its destination has returned %s",
    async (code) => {
      const { store, sql, create, task, follows } = await exporting();
      await sql(insert("root.a.d", 1, 1));
      await create();
      await follows();
      store.refusal = code;
      await sql(insert("root.a.d", 2, 2));
      const waiting = await task("it waits", ({ subtasks }) =>
        subtasks.some(({ waitingSeconds = 0 }) => waitingSeconds > 10),
      );
      expect(waiting).toMatchObject({ state: "RUNNING", subtasks: [{ reason: expect.stringContaining(LAKE) }] });
      store.refusal = undefined;
      await follows();
    },
  );

  it("with a new feed when its tables have a feed position that the group does not know", async () => {
    const { site, store, sql, create, task, follows } = await exporting();
    await sql(insert("root.a.d", 1, 1));
    const { feed } = await create();
    await follows();
    site.toolMachines[0]?.kill();
    // As after a forced quorum, the table is ahead of the group.
    const feedPosition = { txn: { appId: `ringtide:${feed}:0-9999`, version: 1_000_000 } };
    store.objects.set(`${LAKE}/root.a/_delta_log/00000000000000000001.json`, utf8Bytes(JSON.stringify(feedPosition)));
    await sql(insert("root.a.d", 1, 10), insert("root.a.d", 2, 2));
    site.startTool(0);
    await task("it has another feed", (now) => now.feed !== feed && now.start === "compared");
    await follows();
  });

  it("without rows whose times no reader supports, and counts them", async () => {
    const { sql, create, task, table } = await exporting();
    await sql(insert("root.a.d", -70_000_000_000_000, 1), insert("root.a.d", 2, 2));
    await create();
    await task("it is counted", ({ tables }) => tables[0]?.rowsLeftOut === 1);
    expect(await table("root.a")).toEqual(["root.a.d 2000 s=2"]);
  });

  it("whatever characters the names contain", async () => {
    const { store, sql, create, task } = await exporting();
    await sql("INSERT INTO root.`../a%2f'b`.`d\n1`(time, `x;y`, T, t, `device`) VALUES (1, 1, 2, 3, 4)");
    await create({ path: "root" });
    const { tables } = await task("there is a table", (now) => now.tables.length > 0);
    expect(tables[0]?.renamed.map(({ column }) => column).sort()).toEqual(["device_2", "t_2", "x_y"]);
    for (const url of store.objects.keys()) expect(url).toMatch(/^s3:\/\/lake\/root\.[\w.-]+\/[\w=-]+\/[\w.-]+$/);
  });

  it("after rows have expired unexported: the doctor warns at half their TTL, and the status lists them", async () => {
    const { cluster, store, sql, create, task, follows, problems, ask, tasks } = await exporting({
      flags: { undo_hours: "0", expiry_interval_ms: "2000" },
    });
    const now = () => Math.floor(EPOCH_MS + cluster.world.nowMs);
    await sql(insert("root.a.d", now(), 1), "SET TTL TO root.a 40000");
    await create();
    await follows();
    expect(await problems()).toEqual([]);
    await cluster.run(5000);
    store.refusal = "NET_UNREACHABLE";
    const time = now();
    await sql(insert("root.a.d", time, 2));
    await cluster.run(25_000);
    expect(await problems()).toMatchObject([{ problem: "export-behind" }]);
    const { lost } = await task("rows are lost", (one) => one.lost !== undefined);
    expect([Date.parse(lost?.from ?? "") <= time, Date.parse(lost?.to ?? "") >= time]).toEqual([true, true]);
    store.refusal = undefined;
    await ask({ do: "retryExport", path: "root.a" });
    expect((await tasks())[0]?.lost).toBeUndefined();
  });

  it("without reporting rows that expired outside its path or before its start time", async () => {
    const { cluster, store, sql, create, tasks, problems } = await exporting({
      flags: { undo_hours: "0", expiry_interval_ms: "2000" },
    });
    store.refusal = "NET_UNREACHABLE";
    await create();
    await create({ path: "root.b", mode: "INCREMENTAL_BY_TIMESTAMP", from: "2100-01-01" });
    await create({ path: "root.*.d" });
    await sql(insert("root.b.d", 1, 1), "FLUSH", "SET TTL TO root.b 1000000");
    await cluster.run(20_000);
    expect((await tasks()).map(({ lost }) => lost !== undefined)).toEqual([false, false, true]);
    expect(await problems()).toMatchObject([{ problem: "export-lost" }]);
  });
});

describe("a collector", () => {
  it("releases files that the group has replaced when the disk fills, and the range is read again", async () => {
    const { site, cluster, sql, create, follows } = await exporting({ settings: { commitBytes: 1e9 } });
    const [node, random] = [cluster.node(0), new SeededRandom(1)];
    const noise = () => Array.from({ length: 3000 }, () => random.unit().toString(36).slice(2)).join("");
    for (let time = 1; time <= 60; time++) await sql(insert(`root.a.d${time % 50}`, time, `'${noise()}'`));
    await create();
    const linked = () => node.machine.disk.files("/data/export").length;
    await cluster.runUntil(() => site.sentBytes > 0, 30_000, "rows are on their way");
    site.toolMachines[0]?.process?.pause();
    await sql("DELETE FROM root.a.** WHERE time > 10", "FLUSH", "FULL MERGE");
    await cluster.run(3000);
    expect(linked()).toBeGreaterThan(0);
    const makeRoom = new Troubles(cluster).fillDisk(node, node.config.diskLowWaterBytes / 2);
    await cluster.runUntil(() => linked() === 0, 5000, "the links are gone");
    makeRoom();
    site.toolMachines[0]?.process?.resume();
    await follows();
  });

  it("warns of an endpoint that other machines cannot reach, and names the address of the node", async () => {
    const { cluster, during } = await exporting({ starts: false });
    const process = cluster.node(0).machine.startBeside();
    await during(writeOwnerFiles(process, cluster.node(0)));
    const node = new OwnNode("/data", { ...process, netToNode: () => process.net });
    expect((await during(node.collect("127.0.0.1:8888"))).warning).toMatch(/127\.0\.0\.1:8888.* is node1/);
    expect(await during(node.collect("0.0.0.0:8888"))).toEqual({ node: 1, otherDirectories: [] });
  });

  it("keeps its other calls to the node when a caller's token is refused", async () => {
    const { cluster, during } = await exporting({ starts: false });
    const process = cluster.node(0).machine.startBeside();
    await during(writeOwnerFiles(process, cluster.node(0)));
    const node = new OwnNode("/data", { ...process, netToNode: () => process.net });
    let isRefused = false;
    const refusal = node.ticket("guess", 1).finally(() => {
      isRefused = true;
    });
    const keepCalling = async (): Promise<void> => {
      while (!isRefused) await node.greet();
    };
    await during(
      Promise.all([expect(refusal).rejects.toMatchObject({ code: "UNAUTHENTICATED" }), keepCalling(), keepCalling()]),
    );
  });

  it("serves only SyncTools, and rejects malformed requests", async () => {
    const { cluster, sql, create, during } = await exporting();
    await sql(insert("root.a.d", 1, 1));
    const { id, feed } = await create();
    const options = { service: COLLECTOR_SERVICE, metadata: {}, maxMessageBytes: 1e6, connectTimeoutMs: 5000 };
    const { net } = cluster.addClientProcess();
    const call = (json: string) => {
      const connection = net.connect(parseAddress("node1:8888"), options);
      return during(
        Array.fromAsync(connection.serverStream("Rows", encodeMessage(OperateRequest, { json }), { timeoutMs: 5000 })),
      );
    };
    const wanted = {
      task: id,
      feed,
      node: 1,
      group: 16,
      epoch: 0,
      fromSlot: 0,
      maxBytes: 1,
      has: [],
      takesOverlaps: true,
    };
    await expect(call(JSON.stringify({ ...wanted, token: "guess" }))).rejects.toMatchObject({
      code: "UNAUTHENTICATED",
    });
    for (const json of ["", "null", "{}", JSON.stringify({ ...wanted, token: "t", has: [1] })])
      await expect(call(json)).rejects.toMatchObject({ code: "FRAME_MALFORMED" });
  });
});
