import type { ClusterNode, JobParts } from "@ringtide/cluster";
import { type Disk, utf8Bytes, wrapDisk } from "@ringtide/common";
import { expect, it } from "vitest";
import { GROUP, replicaOf } from "../support/nodes.ts";
import { VirtualNodes } from "../support/virtual-nodes.ts";
import { insertRow, leaderOf } from "../support/written-rows.ts";

const ALL = [1, 2, 3];
const FILES = 8;
const TEXT = "x".repeat(4000);

/** Three nodes with the same data files. At this rate, a job takes several seconds. */
async function withFiles(diskOf?: (disk: Disk) => Disk) {
  const nodes = new VirtualNodes({ compactionFiles: 1000 });
  await nodes.during(Promise.all(ALL.map((id) => nodes.start(id, { disk: id === 3 ? diskOf : undefined }))));
  const leads = ({ cluster }: ClusterNode) => cluster.replica(GROUP)?.raft.status().leaderReady === true;
  await nodes.until("the group has a leader", () => [...nodes.running.values()].some(leads));
  for (let time = 1n; time <= FILES; time++) {
    await nodes.during(insertRow(leaderOf(nodes), "root.a.d", time, { s: { kind: "text", value: `${time}${TEXT}` } }));
    await nodes.during(leaderOf(nodes).cluster.coordinator.flush(GROUP));
  }
  const node = (id: number) => nodes.running.get(id) as ClusterNode;
  const files = (id: number) => replicaOf(node(id), GROUP).storage.files();
  await nodes.until("all have the files", () => ALL.every((id) => files(id).length === FILES));
  const bytes = files(1).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const rot = (id: number, file: number) => {
    const { name = "", sizeBytes = 0 } = files(1)[file] ?? {};
    nodes.machine(id).disk.flipBit(`${nodes.directory(id)}/groups/${GROUP}/${name}`, Math.floor(sizeBytes / 2), 0);
    return name;
  };
  const parts = (id: number) => nodes.during(node(id).cluster.jobs.parts());
  const ended = async (by: number): Promise<JobParts> => {
    for (let second = 0; second < 300; second++) {
      const found = await parts(by);
      if (ALL.every((id) => found.get(id) != null && found.get(id)?.state !== "runs")) return found;
      await nodes.pass(1000);
    }
    throw new Error("the job does not end");
  };
  return { nodes, node, bytes, rot, parts, ended };
}

const order = { kind: "partial", nodes: ALL, groups: [GROUP] } as const;

it("finds the damage on each node, and finishes when it is repaired", async () => {
  const { nodes, node, bytes, rot, ended } = await withFiles();
  const [first, second] = [rot(2, 1), rot(3, 5)];
  await nodes.during(node(1).cluster.jobs.begin(order));
  const parts = await ended(3);
  const found = (id: number) => parts.get(id)?.damages;
  expect(found(1)).toEqual([]);
  expect(found(2)).toEqual([{ what: "file", group: GROUP, text: first, isMended: true }]);
  expect(found(3)).toEqual([{ what: "file", group: GROUP, text: second, isMended: true }]);
  for (const id of ALL) expect(parts.get(id)).toMatchObject({ state: "done", doneBytes: bytes, leftBytes: 0 });
});

it("resumes after kill -9 of the node that started it and of another one, and repeats no finished work", async () => {
  const { nodes, node, bytes, rot, parts, ended } = await withFiles();
  rot(1, FILES - 1);
  rot(3, FILES - 1);
  await nodes.during(node(1).cluster.jobs.begin({ ...order, bytesPerSecond: bytes / 40 }));
  await nodes.pass(20_000);
  const done = (await parts(2)).get(3)?.doneBytes ?? 0;
  expect(done).toBeGreaterThan(bytes / 4);
  nodes.kill(1);
  nodes.kill(3);
  await nodes.pass(5000);
  expect((await parts(2)).get(1)).toBeUndefined();
  const againMs = nodes.world.nowMs;
  await nodes.during(Promise.all([nodes.start(1), nodes.start(3)]));
  const after = await ended(2);
  for (const id of [1, 3]) {
    expect(after.get(id)?.damages).toMatchObject([{ isMended: true }]);
    expect(after.get(id)?.doneBytes).toBe(bytes);
  }
  expect(nodes.world.nowMs - againMs, "less than the full job takes").toBeLessThan(36_000);
});

it("rejects a second job and names the first, until that is stopped through any node", async () => {
  const { nodes, node, bytes, ended } = await withFiles();
  const { jobs } = node(1).cluster;
  const first = await nodes.during(jobs.begin({ ...order, kind: "verify", bytesPerSecond: bytes / 100 }));
  const second = nodes.during(node(2).cluster.jobs.begin(order));
  await expect(second).rejects.toMatchObject({
    code: "JOB_RUNNING",
    message: expect.stringMatching(/nodetool verify --deep has been running since/),
  });
  nodes.kill(3);
  await nodes.during(node(2).cluster.jobs.stop(first));
  await nodes.during(nodes.start(3));
  const parts = await ended(1);
  for (const id of ALL) expect(parts.get(id)).toMatchObject({ state: "stopped", job: { id: first.id } });
  await nodes.during(jobs.begin(order));
  for (const part of (await ended(1)).values()) expect(part).toMatchObject({ state: "done" });
});

it("starts only one of two concurrent jobs", async () => {
  const { nodes, node, bytes, parts } = await withFiles();
  const slow = { ...order, bytesPerSecond: bytes / 100 };
  const both = [1, 2].map((id) => node(id).cluster.jobs.begin(slow));
  const outcomes = await nodes.during(Promise.allSettled(both));
  expect(outcomes.map(({ status }) => status).sort()).toEqual(["fulfilled", "rejected"]);
  const running = Array.from((await parts(3)).values(), (part) => part?.job.id);
  expect(new Set(running).size).toBe(1);
});

it("includes a node that was down when the job began", async () => {
  const { nodes, node, rot, ended } = await withFiles();
  rot(3, 2);
  nodes.kill(3);
  await nodes.during(node(1).cluster.jobs.begin(order));
  await nodes.pass(20_000);
  await nodes.during(nodes.start(3));
  expect((await ended(1)).get(3)?.damages).toMatchObject([{ isMended: true }]);
});

it("includes a node that was partitioned when the job began, which also learns that it was stopped", async () => {
  const { nodes, node, bytes, parts } = await withFiles();
  const { jobs } = node(1).cluster;
  const cutOff = async (order: () => Promise<unknown>) => {
    nodes.world.network.partition(["n1", "n2"], ["n3"]);
    await nodes.during(order());
    nodes.world.network.healAll();
    await nodes.pass(70_000);
    return (await parts(1)).get(3)?.state;
  };
  await nodes.pass(5000);
  expect(await cutOff(() => jobs.begin({ ...order, bytesPerSecond: bytes / 1000 }))).toBe("runs");
  expect(await cutOff(() => jobs.stopAll())).toBe("stopped");
});

it("lets each side keep its job when both started one during a partition", async () => {
  const { nodes, node, parts } = await withFiles();
  await nodes.pass(5000);
  nodes.world.network.partition(["n1"], ["n2", "n3"]);
  const one = await nodes.during(node(1).cluster.jobs.begin(order));
  const other = await nodes.during(node(2).cluster.jobs.begin(order));
  nodes.world.network.healAll();
  await nodes.pass(70_000);
  expect(Array.from((await parts(1)).values(), (part) => part?.job.id)).toEqual([one.id, other.id, other.id]);
});

it("does not report a file as damaged whose replica has moved to another node", async () => {
  const { nodes, node, rot, ended } = await withFiles();
  rot(3, 2);
  await nodes.during(node(1).cluster.jobs.begin(order));
  await ended(1);
  const { coordinator } = node(1).cluster;
  const move = { kind: "moveGroup", group: GROUP, home: 1, wanted: [1, 2] } as const;
  await nodes.during(coordinator.writeMeta(undefined, move));
  await nodes.until("node 3 gives its replica up", () => node(3).cluster.replica(GROUP) === undefined, 60_000);
  expect((await ended(1)).get(3)?.damages).toMatchObject([{ isMended: true }]);
});

it("waits for disk space for the repaired file, reports that, and resumes automatically", async () => {
  let freeBytes = 1e9;
  const { nodes, node, rot, parts, ended } = await withFiles((disk) =>
    wrapDisk(disk, { space: async (path) => ({ ...(await disk.space(path)), freeBytes }) }),
  );
  const file = rot(3, 2);
  freeBytes = 100;
  await nodes.pass(5000);
  await nodes.during(node(1).cluster.jobs.begin(order));
  await nodes.pass(30_000);
  const waitsFor = expect.stringMatching(
    new RegExp(`^${file} needs \\d+ bytes to be repaired, but the disk has 100 above`),
  );
  expect((await parts(1)).get(3)).toMatchObject({ state: "runs", waitsFor, damages: [{ isMended: false }] });
  freeBytes = 1e9;
  expect((await ended(1)).get(3)?.damages).toMatchObject([{ isMended: true }]);
});

it("immediately retries a file that no node had intact", async () => {
  const { nodes, node, rot, ended } = await withFiles();
  for (const id of ALL) rot(id, 2);
  await nodes.during(node(1).cluster.jobs.begin(order));
  expect((await ended(1)).get(2)?.damages).toMatchObject([{ isMended: false }]);
  await nodes.pass(100_000);
  rot(1, 2); // flips the bit back
  await nodes.during(node(1).cluster.jobs.begin(order));
  expect((await ended(1)).get(2)?.damages).toMatchObject([{ isMended: true }]);
});

it("reports why the snapshot fails that should replace a file which the others have compacted", async () => {
  let freeBytes = 1e9;
  const diskOf = (disk: Disk) =>
    wrapDisk(disk, { space: async (path) => ({ ...(await disk.space(path)), freeBytes }) });
  const { nodes, node, bytes, rot, parts, ended } = await withFiles(diskOf);
  nodes.kill(3);
  rot(3, 2);
  await nodes.during(node(1).cluster.coordinator.compactFiles(GROUP, true));
  await nodes.until("they are compacted", () =>
    [1, 2].every((id) => replicaOf(node(id), GROUP).storage.files().length === 1),
  );
  freeBytes = Math.round(bytes / 4);
  await nodes.during(nodes.start(3, { disk: diskOf }));
  await nodes.during(node(1).cluster.jobs.begin(order));
  await nodes.pass(20_000);
  const waitsFor = expect.stringMatching(/^node \d has compacted .* and the transfer of its snapshot failed: .*bytes/);
  expect((await parts(1)).get(3)).toMatchObject({ state: "runs", waitsFor });
  freeBytes = 1e9;
  expect((await ended(1)).get(3)?.damages).toMatchObject([{ isMended: true }]);
});

it("finds damage in the key-value store and the log, which the node's next start repairs", async () => {
  const { nodes, node, ended } = await withFiles();
  const { disk } = nodes.machine(2);
  disk.kvIn(`${nodes.directory(2)}/kv`).damage(utf8Bytes("group/16/"));
  disk.flipBit(`${nodes.directory(2)}/log/segment-0000000001.log`, 5000);
  await nodes.during(node(1).cluster.jobs.begin({ kind: "verify", nodes: ALL }));
  const found = (await ended(1)).get(2)?.damages;
  expect(found).toMatchObject([
    { what: "store", isMended: false, text: expect.stringMatching(/kv is damaged/) },
    {
      what: "log",
      isMended: false,
      text: expect.stringMatching(/segment-0000000001.log: at byte \d+: a record is damaged/),
    },
  ]);
  nodes.kill(2);
  await nodes.during(nodes.start(2));
  expect((await ended(1)).get(2)?.damages.map(({ isMended }) => isMended)).toEqual([true, true]);
  await nodes.during(node(1).cluster.jobs.begin({ kind: "verify", nodes: ALL }));
  expect((await ended(1)).get(2)?.damages).toEqual([]);
});

it("also stops an earlier job that a partitioned node is still running", async () => {
  const { nodes, node, bytes, parts } = await withFiles();
  const { jobs } = node(1).cluster;
  await nodes.during(jobs.begin({ ...order, bytesPerSecond: bytes / 1000 }));
  nodes.world.network.partition(["n1", "n2"], ["n3"]);
  await nodes.during(jobs.stopAll());
  await nodes.during(jobs.begin(order));
  nodes.world.network.healAll();
  await nodes.pass(20_000);
  await expect(nodes.during(jobs.begin(order))).rejects.toMatchObject({ code: "JOB_RUNNING" });
  await nodes.during(jobs.stopAll());
  expect((await parts(1)).get(3)).toMatchObject({ state: "stopped" });
});
