import { assert } from "@ringtide/common";
import type { CreatedExport, ExportsReport } from "@ringtide/proto";
import { EPOCH_MS, LAKE, rowsOfCluster, Troubles } from "@ringtide/testkit";
import { describe, expect, it } from "vitest";
import { exporting, insert } from "./support/exporting.ts";

const TTL_MS = 30_000;
/** After this long, a new row has expired, and is deleted unless something delays that. */
const EXPIRY_MS = TTL_MS + 15_000;

/** A cluster whose database root.a has a TTL, and an archive with the value 1. */
async function archiving({ nodes = 1, path = "root.a.**", ttlPath = "root.a", flags = {} } = {}) {
  const all = await exporting({
    nodes,
    flags: { expiry_interval_ms: "2000", ...(ttlPath !== "root.a" && { undo_hours: "0" }), ...flags },
  });
  const { site, cluster, session, during, sql, table, until } = all;
  const write = (value: number, device = "root.a.d") =>
    sql(insert(device, Math.floor(EPOCH_MS + cluster.world.nowMs), value), "FLUSH");
  const values = async () => (await table("root.a")).map((row) => Number(row.split("=")[1]));
  /** Waits until the table has a value, and returns all its values. */
  const archived = async (value: number) => {
    await until(`the table has ${value}`, async () => (await values()).includes(value));
    return values();
  };
  if (ttlPath === "root.a") await sql(`CREATE DATABASE root.a WITH TTL=${TTL_MS}`);
  else await sql("CREATE DATABASE root.a", `SET TTL TO ${ttlPath} ${TTL_MS}`);
  await write(1);
  await all.create({ path, isArchive: true });
  await archived(1);
  await cluster.run(5000);
  return {
    ...all,
    write,
    archived,
    stopTool: () => site.toolMachines[0]?.process?.pause(),
    resumeTool: () => site.toolMachines[0]?.process?.resume(),
    /** Counts the rows that the cluster still stores, including expired ones. */
    storedRows: async (database = "root.a") => {
      await sql(`UNSET TTL TO ${database}`);
      return (await during(rowsOfCluster(session, database))).size;
    },
  };
}

describe("expiry", () => {
  it("waits for a stopped exporter, but only on its path", async () => {
    const { cluster, sql, write, archived, stopTool, resumeTool, storedRows, problems } = await archiving({ nodes: 3 });
    await sql(`CREATE DATABASE root.b WITH TTL=${TTL_MS}`);
    stopTool();
    await write(2);
    await write(2, "root.b.d");
    await cluster.run(EXPIRY_MS);
    expect(await problems()).toMatchObject([{ problem: "export-behind", text: expect.stringContaining("archive") }]);
    expect(await storedRows("root.b")).toBe(0);
    resumeTool();
    expect(await archived(2)).toEqual([1, 2]);
    await cluster.run(15_000);
    expect(await problems()).toEqual([]);
    expect(await storedRows()).toBe(0);
  });

  it("waits for an archive of one series under a TTL with a wildcard", async () => {
    const { cluster, write, archived, stopTool, resumeTool } = await archiving({
      path: "root.a.d.s",
      ttlPath: "root.a.**",
    });
    stopTool();
    await write(2);
    await cluster.run(EXPIRY_MS);
    resumeTool();
    expect(await archived(2)).toEqual([1, 2]);
  });

  it("waits between two runs of export-parquet, until the archive is deleted", async () => {
    const { cluster, ask, sql, create, write, archived, storedRows, problems } = await archiving();
    const pauseAndWrite = async (value: number) => {
      await ask({ do: "deleteExport", path: "root.a", isPaused: true });
      await write(value);
      await cluster.run(EXPIRY_MS);
    };
    await pauseAndWrite(2);
    expect(await problems()).toMatchObject([{ advice: expect.stringContaining("export-parquet") }]);
    await expect(create()).rejects.toThrow("add --archive");
    await create({ isArchive: true });
    await write(3);
    expect(await archived(3)).toEqual([1, 2, 3]);

    await ask({ do: "deleteExport", path: "root.a", isPaused: true });
    await sql("DELETE FROM root.a.d.s");
    await write(4);
    await create({ isArchive: true });
    expect(await archived(4)).toEqual([1, 2, 4]);

    await pauseAndWrite(5);
    await ask({ do: "deleteExport", path: "root.a" });
    expect((await ask<ExportsReport>({ do: "exports" })).pausedArchives).toEqual([]);
    await cluster.run(15_000);
    expect(await storedRows()).toBe(0);
  });

  it("spares an expired row that is in the log, but not applied yet", async () => {
    const { cluster, session, during, write, archived } = await archiving({ nodes: 3 });
    const writtenMs = Math.floor(cluster.world.nowMs);
    await write(2);
    await archived(2);
    // The file with the value 2 becomes deletable while the followers' disks delay the commit.
    await cluster.run(writtenMs + TTL_MS + 1500 - cluster.world.nowMs);
    const disks = cluster.nodes.flatMap(({ node, machine }) => {
      const replica = node?.cluster.replica(node.cluster.data.placeOf("root.a.d").group);
      return replica?.raft.status().role === "leader" ? [] : machine.disk.device;
    });
    for (const disk of disks) disk.stall();
    const late = session.execute(insert("root.a.d", EPOCH_MS + writtenMs - 1, 3));
    await cluster.run(3000);
    for (const disk of disks) disk.heal();
    await during(late);
    await write(4);
    expect(await archived(4)).toEqual([1, 3, 2, 4]);
  });

  it("stops waiting when disk space is low, and reports the loss", async () => {
    const { cluster, write, stopTool, task, problems } = await archiving();
    stopTool();
    await write(2);
    await cluster.run(EXPIRY_MS);
    const node = cluster.node(0);
    new Troubles(cluster).fillDisk(node, node.config.diskLowWaterBytes * 1.2);
    await task("rows are lost", ({ lost }) => lost !== undefined);
    expect(await problems()).toContainEqual(expect.objectContaining({ problem: "export-lost" }));
  });
});

describe("deletions", () => {
  it("remove only visible rows, and UNDO returns them even after they have expired", async () => {
    const { cluster, sql, write, archived } = await archiving();
    await cluster.run(EXPIRY_MS);
    await write(2);
    await archived(2);
    await sql("DELETE FROM root.a.d.s");
    await write(3);
    expect(await archived(3)).toEqual([1, 3]);
    await cluster.run(EXPIRY_MS);
    await sql("UNDO DELETION 1");
    expect(await archived(2)).toEqual([1, 2, 3]);
  });

  it.each(["DELETE FROM root.a.d.s", "DELETE TIMESERIES root.a.d.s", "DROP DATABASE root.a"])(
    "cost no row that a stopped exporter lacks if they are undone: %s",
    async (statement) => {
      const { cluster, sql, write, archived, stopTool, resumeTool } = await archiving();
      stopTool();
      await write(2);
      await cluster.run(EXPIRY_MS);
      await write(3);
      await sql(statement, "FLUSH", "FULL MERGE");
      await cluster.run(5000);
      await sql("UNDO DELETION 1", "FLUSH");
      await cluster.run(EXPIRY_MS);
      resumeTool();
      expect(await archived(3)).toEqual([1, 2, 3]);
    },
  );

  it.each(["DELETE FROM root.a.d.s", "DELETE TIMESERIES root.a.d.s", "DROP DATABASE root.a"])(
    "cost no expired row that a stopped exporter lacks: %s",
    async (statement) => {
      const { cluster, sql, write, archived, stopTool, resumeTool } = await archiving();
      stopTool();
      await write(2);
      await cluster.run(EXPIRY_MS);
      await write(3);
      await sql(statement, "FLUSH", "FULL MERGE");
      await cluster.run(5000);
      resumeTool();
      expect(await archived(2)).toEqual([1, 2]);
    },
  );

  it.each([true, false])("are reported as a loss only if their trash is gone: %s", async (isGone) => {
    const { site, cluster, during, ask, sql, write, archived, stopTool, resumeTool, problems } = await archiving();
    stopTool();
    await write(2);
    await cluster.run(EXPIRY_MS);
    await sql("DELETE FROM root.a.d.s", "FLUSH", "FULL MERGE");
    const node = cluster.node(0);
    const { disk } = node.machine.process ?? {};
    const trash = node.node?.cluster.trash;
    assert(disk !== undefined && trash !== undefined, "the node runs");
    if (isGone) for (const { directory } of trash.folders) await during(disk.removeDir(directory));
    node.kill();
    node.start();
    await cluster.run(15_000);
    site.startCollectors();
    await write(3);
    resumeTool();
    expect(await archived(3)).toEqual(isGone ? [1, 3] : [1, 2, 3]);
    await cluster.run(15_000);
    expect(await problems()).toMatchObject(isGone ? [{ problem: "export-lost" }] : []);
    await ask({ do: "retryExport", path: "root.a.**" });
    await write(4);
    await archived(4);
    expect(await problems()).toEqual([]);
  });

  it("leave the newest value of each expired point in the table", async () => {
    const { cluster, sql, archived, stopTool, resumeTool } = await archiving({ nodes: 3 });
    const writeOld = (value: number, ...offsets: number[]) =>
      sql(...offsets.map((offset) => insert("root.a.d", EPOCH_MS - 100_000 + offset, value)));
    stopTool();
    await writeOld(2, 1, 2, 3, 4);
    await sql("DELETE FROM root.a.d.s WHERE time < now() - 1m", "FLUSH");
    await writeOld(3, 2, 3, 4);
    await sql("DELETE TIMESERIES root.a.d.s");
    await writeOld(4, 3, 4);
    await sql("DELETE FROM root.a.d.s");
    await writeOld(5, 3);
    await cluster.run(5000);
    resumeTool();
    expect(await archived(5)).toEqual([2, 3, 5, 4, 1]);
  });

  it("of a visible point also apply to its expired value in the trash", async () => {
    const { cluster, sql, archived, stopTool, resumeTool } = await archiving();
    const time = EPOCH_MS - 100_000;
    stopTool();
    await sql(insert("root.a.e", time, 2), insert("root.a.e", time + 1, 3), "DELETE TIMESERIES root.a.e.s");
    await sql("UNSET TTL FROM root.a", insert("root.a.e", time, 4), "DELETE FROM root.a.e.s");
    await cluster.run(5000);
    resumeTool();
    expect(await archived(3)).toEqual([1, 3]);
  });

  it("stay in the trash beyond undo_hours until the archive has their expired rows", async () => {
    const { cluster, ask, create, sql, write, archived } = await archiving({
      flags: { undo_hours: "1", expiry_interval_ms: "60000" },
    });
    const listed = () => cluster.node(0).node?.cluster.metaState.deletions.list.length;
    await ask({ do: "deleteExport", path: "root.a", isPaused: true });
    await write(2);
    await cluster.run(EXPIRY_MS);
    await sql("DELETE FROM root.a.d.s", "FLUSH");
    await cluster.run(3_700_000);
    await create({ isArchive: true });
    expect(await archived(2)).toEqual([1, 2]);
    await cluster.run(600_000);
    expect(listed()).toBe(0);
  });

  it("by tag remove only the visible rows of the chosen devices", async () => {
    const { cluster, sql, write, archived } = await archiving();
    await write(2, "root.a.m.host:a");
    await cluster.run(EXPIRY_MS);
    await write(3, "root.a.m.host:a");
    await write(4, "root.a.m.host:b");
    await cluster.run(5000);
    await archived(3);
    await sql("DELETE FROM root.a.m.** WHERE TAGS(host) = 'a'");
    await write(5, "root.a.m.host:a");
    expect(await archived(5)).toEqual([1, 2, 5, 4]);
  });

  it("of series remove nothing, although the cluster records their visible rows for a sync target", async () => {
    const { cluster, during, sql, write, archived } = await archiving();
    const feed = { kind: "createFeed", id: 7, name: "target", settings: { kind: "sync" } } as const;
    const running = cluster.node(0).node?.cluster;
    assert(running !== undefined, "the node runs");
    await during(running.coordinator.writeMeta(undefined, feed));
    await sql("DELETE TIMESERIES root.a.d.s");
    await write(2);
    await archived(2);
    await sql("DELETE FROM root.a.d.s");
    await write(3);
    expect(await archived(3)).toEqual([1, 3]);
  });
});

describe("an archive", () => {
  it("keeps expired rows through a full comparison", async () => {
    const { cluster, ask, tasks, write, archived } = await archiving();
    await cluster.run(EXPIRY_MS);
    const [task] = await tasks();
    assert(task !== undefined, "the task exists");
    await ask({ do: "renewExport", id: task.id, feed: task.feed });
    await write(2);
    expect(await archived(2)).toEqual([1, 2]);
  });

  it.each([
    ["supportsDeviceTags", { isArchive: true }, "older than"],
    ["keepsExpiredRows", {}, "too old"],
  ])("waits while its collector is of a release without %s", async (field, order, reason) => {
    const { site, cluster, sql, create, table, task } = await exporting({ starts: false });
    site.startCollectors();
    const net = cluster.node(0).machine.beside?.net;
    assert(net !== undefined, "the collector runs");
    // Renames the field on the network. The length of the message stays the same.
    const asReleased = (request: Uint8Array) =>
      Buffer.from(Buffer.from(request).toString("latin1").replace(field, "x".repeat(field.length)), "latin1");
    const connect = net.connect.bind(net);
    net.connect = (...target) => {
      const connection = connect(...target);
      const unary = connection.unary.bind(connection);
      connection.unary = (method, request, options) => unary(method, asReleased(request), options);
      return connection;
    };
    site.startTool(0);
    await sql(insert("root.a.d", 1, 1));
    await create(order);
    await task("it waits", ({ subtasks }) => subtasks.every((subtask) => subtask.reason?.includes(reason)));
    expect(await table("root.a")).toEqual([]);
  });

  it("continues an ordinary export, and its tables then refuse one", async () => {
    const { cluster, ask, sql, create, follows, table, task } = await exporting();
    await sql(insert("root.a.d", 1, 1));
    const { path, mode } = await create();
    await follows();
    await ask({ do: "deleteExport", path });
    await sql("SET TTL TO root.a 1000", "DELETE FROM root.a.d.s");
    const created = await ask<CreatedExport>({ do: "createExport", path, mode, destination: LAKE, isArchive: true });
    expect(created).toMatchObject({ task: { start: "exact" }, archiveNote: expect.stringContaining("may stay") });
    await cluster.run(10_000);
    expect(await table("root.a")).toEqual(["root.a.d 1000 s=1"]);
    // The cluster does not remember a finished task.
    await ask({ do: "finishExport", id: created.task.id });
    await create();
    const { failure } = await task("the task is refused", ({ isAccepted }) => isAccepted === false);
    expect(failure?.text).toContain("root.a is an archive");
  });
});
