import type { ClusterNode } from "@ringtide/cluster";
import { encodeCommand, type ReplicaStorage } from "@ringtide/engine";
import { amount } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { GROUP, replicaOf } from "../support/nodes.ts";
import { insertRow, leaderOf, startNodes } from "../support/written-rows.ts";

const ALL = [1, 2, 3];
const FILES = 6;
/** Offsets from the start of a job, in ms of virtual time. With so little data, the job takes about 1 s. */
const MOMENTS = [0, 2, 5, 10, 20, 35, 60, 100, 160, 250, 400, 700, 1100].filter((_, i) => i % amount(4, 1) === 0);

/** Three nodes with the same data files. */
async function withFiles(device = "root.a.d") {
  const nodes = await startNodes({ compactionFiles: 1000 });
  const node = (id: number) => nodes.running.get(id) as ClusterNode;
  const storage = (id: number) => replicaOf(node(id), GROUP).storage;
  let time = 0n;
  const write = async () => {
    const value = `${++time}`.padEnd(4000, "x");
    await nodes.during(insertRow(leaderOf(nodes), device, time, { s: { kind: "text", value } }));
    await nodes.during(leaderOf(nodes).cluster.coordinator.flush(GROUP));
    const index = storage(leaderOf(nodes).cluster.self).checkpointIndex;
    await nodes.until("all have the file", () =>
      Array.from(nodes.running.keys()).every((id) => storage(id).checkpointIndex >= index),
    );
  };
  for (let i = 0; i < FILES; i++) await write();
  const contents = (id: number) =>
    storage(1)
      .files()
      .map(({ name }) => Buffer.from(nodes.machine(id).disk.content(`${nodes.directory(id)}/groups/${GROUP}/${name}`)));
  const bytes = () =>
    storage(1)
      .files()
      .reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const part = async (by: number, of: number) => (await nodes.during(node(by).cluster.jobs.parts())).get(of);
  const ended = async (by: number, of: readonly number[]) => {
    for (let second = 0; second < 300; second++) {
      const parts = await nodes.during(node(by).cluster.jobs.parts());
      if (of.every((id) => parts.get(id)?.state === "done")) return parts;
      await nodes.pass(1000);
    }
    throw new Error(`the job does not end: ${JSON.stringify(await part(by, of[0] ?? 0))}`);
  };
  return { nodes, node, storage, write, contents, bytes, part, ended };
}

const full = { kind: "full", nodes: [2], groups: [GROUP] } as const;

it("replaces a replica from scratch, including files with undetected damage, and keeps its vote", async () => {
  const { nodes, node, storage, write, contents, bytes, ended } = await withFiles();
  for (const { name } of storage(2).files())
    nodes.machine(2).disk.flipBit(`${nodes.directory(2)}/groups/${GROUP}/${name}`, 100);
  await nodes.during(node(1).cluster.jobs.begin(full));
  const parts = await ended(3, [2]);
  expect(parts.get(2)).toMatchObject({ doneBytes: bytes(), leftBytes: 0, damages: [] });
  expect(contents(2)).toEqual(contents(1));
  expect(replicaOf(node(2), GROUP).raft.status().mayVote).toBe(true);
  await write();
  expect(storage(2).stateDigests.at(-1)).toEqual(storage(1).stateDigests.at(-1));
});

it("also replaces the replicas of groups that have never flushed", async () => {
  const { nodes, node, ended } = await withFiles();
  await nodes.during(node(1).cluster.jobs.begin({ kind: "full", nodes: [2] }));
  await ended(1, [2]);
  for (const { group } of node(2).cluster.metaState.table.groups)
    expect(nodes.hasInstalledSnapshot(2, group)).toBe(true);
});

it("resumes after kill -9 of the receiving node, and fetches no file twice", async () => {
  const { nodes, node, contents, bytes, part, ended } = await withFiles();
  await nodes.during(node(1).cluster.jobs.begin({ ...full, bytesPerSecond: bytes() / 20 }));
  await nodes.pass(10_000);
  expect((await part(1, 2))?.doneBytes).toBeGreaterThan(bytes() / 4);
  nodes.kill(2);
  await nodes.pass(1000);
  const againMs = nodes.world.nowMs;
  await nodes.during(nodes.start(2));
  await ended(1, [2]);
  expect(nodes.world.nowMs - againMs, "less than the full job takes").toBeLessThan(18_000);
  expect(contents(2)).toEqual(contents(1));
});

it.each(MOMENTS)("finishes after kill -9 of the receiver, and then of a sender, %i ms after it began", async (ms) => {
  const { nodes, node, storage, contents, ended } = await withFiles();
  for (const order of [full, { ...full, kind: "partial" }] as const) {
    for (const { name } of storage(2).files())
      nodes.machine(2).disk.flipBit(`${nodes.directory(2)}/groups/${GROUP}/${name}`, 200);
    await nodes.during(node(1).cluster.jobs.begin(order));
    for (const id of [2, 3]) {
      await nodes.pass(ms);
      nodes.kill(id);
      await nodes.during(nodes.start(id));
    }
    await ended(1, [2]);
    expect(
      contents(2).every((content, i) => content.equals(contents(1)[i] as Buffer)),
      order.kind,
    ).toBe(true);
  }
});

it("waits while the group has no majority of intact replicas without this one", async () => {
  const { nodes, node, part, ended } = await withFiles();
  nodes.kill(3);
  await nodes.pass(5000);
  await nodes.during(node(1).cluster.jobs.begin(full));
  await nodes.pass(20_000);
  expect(await part(1, 2)).toMatchObject({
    state: "runs",
    waitsFor: expect.stringMatching(/would not have an intact majority of its 3 replicas/),
  });
  await nodes.during(nodes.start(3));
  await ended(1, [2]);
});

it("replaces all parts of a group that splits meanwhile", async () => {
  const { nodes, node, storage, bytes, ended } = await withFiles("root.a.d2");
  for (const { name } of storage(2).files())
    nodes.machine(2).disk.flipBit(`${nodes.directory(2)}/groups/${GROUP}/${name}`, 100);
  await nodes.during(node(1).cluster.jobs.begin({ kind: "full", nodes: [2], bytesPerSecond: bytes() / 20 }));
  await nodes.pass(5000);
  await nodes.during(node(1).cluster.coordinator.writeMeta(undefined, { kind: "splitGroups", parts: 6 }));
  await nodes.until("the group has split", () => storage(2).epoch > 0);
  await ended(1, [2]);
  let files = 0;
  for (const { group } of node(2).cluster.metaState.table.groups) {
    const part = replicaOf(node(2), group).storage;
    await nodes.during(part.verify(new AbortController().signal));
    expect(part.damagedFiles(), String(group)).toEqual([]);
    files += part.files().length;
  }
  expect(files, "the device is in a part").toBeGreaterThan(0);
});

it("takes no longer than an election for a quiescent group", async () => {
  const { nodes, node, ended } = await withFiles();
  await nodes.pass(60_000);
  expect(node(2).cluster.replica(GROUP)?.raft.isQuiet).toBe(true);
  const beganMs = nodes.world.nowMs;
  await nodes.during(node(1).cluster.jobs.begin(full));
  await ended(1, [2]);
  expect(nodes.world.nowMs - beganMs).toBeLessThan(5000);
});

it("keeps a replica unchanged when the job is stopped, even if its node was down then", async () => {
  const { nodes, node, storage, write, bytes } = await withFiles();
  const slow = { ...full, bytesPerSecond: bytes() / 100 };
  const before = storage(2);
  const first = await nodes.during(node(1).cluster.jobs.begin(slow));
  await nodes.pass(5000);
  await nodes.during(node(1).cluster.jobs.stop(first));
  await write();
  await nodes.pass(120_000);
  expect(storage(2), "nothing replaces it any more").toBe(before);
  expect(node(2).cluster.snapshots.pinnedIndex(GROUP), "its log may be truncated").toBeUndefined();

  const second = await nodes.during(node(1).cluster.jobs.begin(slow));
  await nodes.pass(5000);
  nodes.kill(2);
  await nodes.during(node(1).cluster.jobs.stop(second));
  await nodes.during(nodes.start(2));
  await nodes.pass(10_000);
  expect((await nodes.during(node(1).cluster.jobs.parts())).get(2)).toMatchObject({ state: "stopped" });
  expect(node(2).cluster.snapshots.pinnedIndex(GROUP)).toBeUndefined();
});

it("returns a replica to service that was out because it differed twice within a day", async () => {
  const { nodes, node, storage, write, part } = await withFiles();
  const states = () => new Set(ALL.map((id) => storage(id).stateDigests.at(-1)?.digest)).size;
  const isOut = () => node(1).cluster.peers.livenessOf(2)?.unfitReasons?.has(GROUP) === true;
  const spoil = async () => {
    const apply = storage(2).apply.bind(storage(2));
    const values = [{ kind: "integer", value: 2n } as const];
    const rows = [{ device: "root.a.d", time: 2n, measurements: ["n"], values }];
    storage(2).apply = (index) => apply(index, encodeCommand(undefined, { kind: "insertRows", rows }));
    await write();
    storage(2).apply = apply;
    await nodes.until("the others hear of it", isOut, 120_000);
  };
  await spoil();
  await nodes.until("it is repaired", () => states() === 1 && !isOut(), 120_000);
  await spoil();
  await nodes.pass(120_000);
  expect([states(), isOut()]).toEqual([2, true]);
  const old = storage(2);
  await nodes.during(node(1).cluster.jobs.begin(full));
  await nodes.until("it has another state", () => storage(2) !== old);
  await write(); // the replica serves immediately when its group is not quiescent
  for (let look = 0; look < 600 && (await part(2, 2))?.state !== "done"; look++) await nodes.pass(100);
  const { replicas } = node(2).cluster.localStatus();
  expect(replicas.find(({ group }) => group === GROUP)?.differs, "a verification may follow at once").toBeUndefined();
  await nodes.until("it is back", () => states() === 1 && !isOut(), 120_000);
});

/** Makes each of these nodes apply the next entries differently. */
function divert(storage: (id: number) => ReplicaStorage, ids: readonly number[]): void {
  for (const id of ids) {
    const apply = storage(id).apply.bind(storage(id));
    const values = [{ kind: "integer", value: BigInt(id) } as const];
    const rows = [{ device: "root.a.d", time: BigInt(id), measurements: ["n"], values }];
    storage(id).apply = (index) => apply(index, encodeCommand(undefined, { kind: "insertRows", rows }));
  }
}

it("takes the state of the node that the operator declares good, when all replicas differ", async () => {
  const { nodes, node, storage, write, ended } = await withFiles();
  divert(storage, [2, 3]);
  await write();
  const states = () => new Set(ALL.map((id) => storage(id).stateDigests.at(-1)?.digest)).size;
  expect(states()).toBe(3);
  const order = { kind: "partial", nodes: ALL, groups: [GROUP] } as const;
  await nodes.during(node(2).cluster.jobs.begin(order));
  await ended(2, ALL);
  expect(states(), "nobody guesses").toBe(3);
  await nodes.during(node(2).cluster.jobs.begin({ ...order, from: 1 }));
  await ended(2, ALL);
  await write();
  expect(states()).toBe(1);
});

it("does not wait for a node outside the job, when all replicas differ", async () => {
  const { nodes, node, storage, write, ended } = await withFiles();
  divert(storage, [2, 3]);
  await write();
  await nodes.during(node(2).cluster.jobs.begin({ kind: "partial", nodes: [3], groups: [GROUP], from: 1 }));
  await ended(2, [3]);
  expect(storage(3).stateDigests.at(-1)).toEqual(storage(1).stateDigests.at(-1));
});
