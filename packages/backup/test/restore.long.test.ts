import { NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { META_GROUP, parseAddress, utf8Bytes, utf8Text } from "@ringtide/common";
import { CLIENT_SERVICE, encodeMessage, OperateRequest } from "@ringtide/proto";
import { clientAddress, EPOCH_MS, SAFE, type SimCluster } from "@ringtide/testkit";
import { describe, expect, it } from "vitest";
import { backingUp, DEVICES, refusal } from "../../../test/support/backing-up.ts";

const HOUR_MS = 3_600_000;
const stateOf = (cluster: SimCluster) => cluster.node(0).node?.cluster.metaState;

describe("a restored cluster", () => {
  it("has users, privileges, storage groups and a new identity, but no change feeds or backup history", async () => {
    const at = await backingUp();
    await at.sql("CREATE USER reader 'secret'", "GRANT USER reader PRIVILEGES READ_TIMESERIES ON root.a.d1");
    const { coordinator } = at.cluster.node(0).node?.cluster ?? expect.unreachable();
    await at.during(
      coordinator.writeMeta(undefined, { kind: "createFeed", id: 7, name: "centre", settings: { kind: "sync" } }),
    );
    await at.during(coordinator.nextRange({ group: 16, id: 7, has: undefined, note: undefined, everyMs: 1000 }));
    await at.backUp();
    await at.backUp();
    const restored = await at.restored(3);
    const reader = await at.connect(restored, { user: "reader", password: "secret" });
    expect(await reader.rows("SELECT s FROM root.a.d1")).toEqual(["1 1"]);
    expect(await refusal(reader.rows("SELECT s FROM root.a.d2"))).toMatch(/^NO_PERMISSION/);
    expect(stateOf(restored)).toMatchObject({
      feeds: [],
      backups: {},
      storageGroups: ["root.a"],
      clusterVersion: NEWEST_CLUSTER_VERSION,
    });
    expect(stateOf(restored)?.backups.last).toBeUndefined();
    expect(at.cluster.node(0).node?.cluster.replica(16)?.storage?.feeds()).toHaveLength(1);
    expect(restored.node(0).node?.cluster.replica(16)?.storage?.feeds()).toEqual([]);
    const ids = [at.cluster, restored, await at.restored(3)].map((one) => stateOf(one)?.formation.clusterUuid);
    expect(new Set(ids).size).toBe(3);
    expect(await at.problems(restored)).toEqual(await at.problems());
  });

  it("continues the backups of the old one, and uploads no data file again", async () => {
    const at = await backingUp({ nodes: 1 });
    await at.backUp();
    const { backup, sent } = await at.backUp({}, await at.restored(1));
    expect([backup.number, sent.files], "only its state is new").toEqual([2, 1]);
  });

  it("fetches only a node's own replicas, moves none after its start, and numbers new parts after the old ones", async () => {
    const at = await backingUp({ changes: { minGroupsPerNode: 2 } });
    at.site.join(at.cluster.addNode(), { replace: false });
    await at.cluster.run(60_000);
    const rows = await at.rows();
    const { groups } = (await at.backUp()).backup;
    const restored = at.site.newCluster(6);
    const held = [];
    for (const node of restored.nodes) held.push((await at.restoreOn(node)).groups);
    expect(held).toEqual(Array(6).fill((groups.length * 3) / 6));
    await restored.form();
    const first = JSON.stringify(stateOf(restored)?.table.groups);
    await restored.run(20_000);
    expect(JSON.stringify(stateOf(restored)?.table.groups)).toBe(first);
    const joining = restored.addNode();
    joining.renew({ replace: false });
    joining.start();
    await restored.run(90_000);
    const all = stateOf(restored)?.table.groups.map(({ group }) => group) ?? [];
    expect(all.length).toBeGreaterThan(groups.length);
    expect(new Set(all).size).toBe(all.length);
    expect(
      joining.node?.cluster.localStatus().replicas.filter(({ group }) => group !== META_GROUP).length,
    ).toBeGreaterThan(0);
    expect(await (await at.connect(restored)).rows()).toEqual(rows);
  });

  it("splits the one group of a single node, so that five nodes share it", async () => {
    const at = await backingUp({ nodes: 1 });
    await at.backUp();
    const restored = await at.restored(5);
    await restored.run(60_000);
    for (const { node } of restored.nodes) expect(node?.cluster.localStatus().replicas.length).toBeGreaterThan(1);
    expect(await (await at.connect(restored)).rows()).toEqual(await at.rows());
  });

  it("reports the rows that a TTL hides, deletes none on its first day, and keeps all with --without-ttl", async () => {
    const at = await backingUp({ nodes: 1, flags: { expiry_interval_ms: "1000" } });
    await at.sql(`INSERT INTO root.b.d(time, s) VALUES (${EPOCH_MS}, 1)`, `SET TTL TO root.b ${HOUR_MS}`);
    await at.backUp();
    const later = async (nodes: number, choice = {}) => {
      const restored = at.site.newCluster(nodes);
      restored.node(0).machine.jumpWall(3 * HOUR_MS);
      await at.restoreOn(restored.node(0), choice);
      await restored.form();
      return { restored, ...(await at.connect(restored)) };
    };
    const kept = await later(1, { withoutTtl: true });
    expect(at.site.said).toEqual([expect.stringContaining("not encrypted")]);
    expect(await kept.rows("SELECT s FROM root.b.d")).toHaveLength(1);
    const { restored, rows, sql } = await later(1);
    expect(at.site.said.slice(1)).toEqual([
      expect.stringMatching(/^root.b has a TTL of 60 min: any rows before .* Use --without-ttl to keep them$/),
    ]);
    expect(await rows("SELECT s FROM root.b.d")).toEqual([]);
    const deletable = () => at.during(restored.node(0).node?.cluster.expiry.deletable(false) ?? expect.unreachable());
    await restored.run(30_000);
    expect(await deletable()).toEqual([]);
    await sql("UNSET TTL TO root.b");
    expect(await rows("SELECT s FROM root.b.d")).toHaveLength(1);
    await sql(`SET TTL TO root.b ${HOUR_MS}`);
    for (const [hours, count] of [
      [23, 0],
      [2, 1],
    ] as const) {
      restored.node(0).kill();
      restored.node(0).machine.jumpWall(hours * HOUR_MS);
      await restored.form();
      await at.confirmTime(restored);
      expect(await deletable()).toHaveLength(count);
    }
  });
});

describe("a restore", () => {
  it("reports damaged files, and restores the others with --accept-loss", async () => {
    const at = await backingUp();
    const sentBy = async (time: number) => {
      const before = at.objects();
      await at.sql(`INSERT INTO ${DEVICES[0]}(time, s) VALUES (${time}, ${time})`);
      await at.backUp();
      return at.objects().filter((url) => !before.includes(url));
    };
    await at.backUp();
    const newest = await sentBy(2);
    const rows = await at.rows();
    const lost = new Set<string>();
    for (const url of newest) {
      const bytes = at.store.objects.get(url) as Uint8Array;
      at.store.objects.set(url, bytes.with(20, (bytes[20] ?? 0) ^ 1));
      const restored = at.site.newCluster(5);
      const outcomes = [];
      for (const node of restored.nodes) outcomes.push(await refusal(at.restoreOn(node)));
      expect(outcomes.filter((text) => /^BACKUP_DAMAGED: .*--accept-loss/.test(text))).toHaveLength(3);
      expect(at.site.said.at(-1)).toContain(`${url.slice(SAFE.length + 1)} is corrupted`);
      const stopped = restored.node(outcomes.findIndex((text) => text !== "no error"));
      stopped.start();
      await restored.run(1000);
      expect(stopped.failure?.message).toMatch(/has only a part of a backup: run restore.sh again/);
      for (const node of restored.nodes)
        if (outcomes[restored.nodes.indexOf(node)] === "no error") node.machine.disk.clear();
      for (const node of restored.nodes) await at.restoreOn(node, { acceptsLoss: true });
      await restored.form();
      const client = await at.connect(restored);
      const left = await client.rows();
      expect(rows).toEqual(expect.arrayContaining(left));
      lost.add(rows.length - left.length === 1 ? "the row of the file" : "the rows of the group");
      expect(left.length).toBeGreaterThan(3);
      await client.sql(`INSERT INTO ${DEVICES[0]}(time, s) VALUES (3, 3)`, "FLUSH");
      for (const node of restored.nodes) node.kill();
      at.store.objects.set(url, bytes);
    }
    expect(lost.size).toBe(2);
  });

  it("is refused, before anything is written, for a wrong key, other settings, a newer release or too little disk space", async () => {
    const at = await backingUp({ nodes: 1 });
    at.site.key = utf8Bytes("k".repeat(32));
    await at.backUp();
    const said = async (flags = {}, change: (cluster: SimCluster) => void = () => undefined) => {
      const restored = at.site.newCluster(1, flags);
      change(restored);
      const text = await refusal(at.restoreOn(restored.node(0)));
      expect(restored.node(0).machine.disk.files("/")).toEqual([]);
      return text;
    };
    expect(await said({ timestamp_precision: "us", slot_count: "100" })).toBe(
      "CONFIG_CONFLICT: this backup requires timestamp_precision=ms, slot_count=10000 in the configuration of all nodes",
    );
    const shrink = (cluster: SimCluster) => {
      cluster.node(0).machine.disk.totalBytes = 4 * 1024 * 1024;
    };
    expect(await said({}, shrink)).toMatch(/^DISK_FULL: .*\/data needs 4.0 MiB, but only 4.0 MiB is free/);
    at.site.key = utf8Bytes("K".repeat(32));
    expect(await said()).toMatch(/^BACKUP_REFUSED: .*another key/);
    const marker = `${SAFE}/ringtide-backups.json`;
    at.store.objects.set(marker, utf8Bytes(utf8Text(at.store.objects.get(marker) as Uint8Array).replace(": 1", ": 2")));
    expect(await said()).toMatch(/^FORMAT_UNKNOWN: .*newer than this release/);
  });

  it("leaves a directory alone that has a node, another backup or other files", async () => {
    const at = await backingUp({ nodes: 1 });
    await at.backUp();
    await at.backUp();
    const restored = at.site.newCluster(1);
    const node = restored.node(0);
    expect(await at.restoreOn(node, { number: 1 })).toMatchObject({ isNew: true });
    expect(await at.restoreOn(node, { number: 1 })).toMatchObject({ isNew: false });
    expect(await refusal(at.restoreOn(node))).toMatch(
      /^BACKUP_REFUSED: \/data already contains backup 1 of .*: a restore/,
    );
    await restored.form();
    node.kill();
    expect(await refusal(at.restoreOn(node, { number: 1 }))).toMatch(
      /^BACKUP_REFUSED: \/data already belongs to a node/,
    );
    const other = at.site.newCluster(1).node(0);
    const { disk } = other.machine.start();
    await at.during(disk.mkdir("/data/photos"));
    other.kill();
    expect(await refusal(at.restoreOn(other))).toMatch(/^BACKUP_REFUSED: .*other files, such as photos/);
  });
});

describe("nodes that were restored", () => {
  const failures = async (cluster: SimCluster) => {
    for (const node of cluster.nodes) if (node.state !== "runs") node.start();
    await cluster.run(10_000);
    return cluster.nodes.flatMap(({ failure }) =>
      failure === undefined ? [] : [`${failure.code}: ${failure.message}`],
    );
  };

  it.each([
    ["another backup", { number: 1 }, /backup 1 of/],
    ["another flag", { withoutTtl: true }, /--without-ttl/],
    ["no backup", undefined, /''/],
  ])("form no cluster when one has %s, and say why", async (_, choice, why) => {
    const at = await backingUp({ nodes: 1 });
    await at.backUp();
    await at.backUp();
    const restored = at.site.newCluster(3);
    for (const node of restored.nodes.slice(0, 2)) await at.restoreOn(node);
    if (choice !== undefined) await at.restoreOn(restored.node(2), choice);
    const [said = ""] = await failures(restored);
    expect(said).toMatch(/^CONFIG_MISMATCH: what was restored must agree on all nodes: .*backup 2 of/);
    expect(said).toMatch(why);
    expect(restored.nodes.filter(({ state }) => state === "runs")).toEqual([]);
  });

  it("cannot join the cluster of an earlier attempt with the same arguments", async () => {
    const at = await backingUp({ nodes: 1 });
    await at.backUp();
    const restored = await at.restored(3);
    for (const node of restored.nodes.slice(0, 2)) {
      node.kill();
      node.machine.disk.clear();
      await at.restoreOn(node);
    }
    expect(await failures(restored)).toEqual([
      expect.stringMatching(/^ALREADY_FORMED/),
      expect.stringMatching(/^ALREADY_FORMED/),
    ]);
  });

  it("do not start with another name, or to join a cluster", async () => {
    const at = await backingUp({ nodes: 1 });
    await at.backUp();
    const restored = at.site.newCluster(1);
    const node = restored.node(0);
    await at.restoreOn(node);
    node.join = { replace: false };
    expect(await failures(restored)).toEqual([
      expect.stringMatching(/^DATA_DIR_FOREIGN: .*start its node with start-node.sh/),
    ]);
    node.join = undefined;
    Object.assign(node.config, { clusterName: "other" });
    expect(await failures(restored)).toEqual([
      "DATA_DIR_FOREIGN: /data was restored with cluster_name 'default', and the configuration says 'other'",
    ]);
  });
});

it("a restored cluster rejects a backup that started on the old one", async () => {
  const at = await backingUp({ nodes: 1 });
  const { backup } = await at.backUp();
  const restored = await at.restored(1);
  const how = { service: CLIENT_SERVICE, maxMessageBytes: 1_000_000, connectTimeoutMs: 5000, metadata: {} };
  const connection = at.process.net.connect(parseAddress(clientAddress(restored.node(0).name)), how);
  const [{ group = 0, epoch = 0, index = 0 } = {}] = backup.groups;
  for (const command of ["plan", "close", "link"]) {
    const json = JSON.stringify({ do: command, run: 1, group, epoch, index, clusterUuid: backup.cluster.uuid });
    const call = connection.unary("Backup", encodeMessage(OperateRequest, { json }), { timeoutMs: 60_000 });
    expect(await refusal(at.during(call))).toMatch(/^CLUSTER_MISMATCH/);
  }
});
