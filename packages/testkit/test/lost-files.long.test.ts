import { asRingtideError, hasCode } from "@ringtide/common";
import { expect, it } from "vitest";
import { SimCluster, type SimNode } from "../src/index.ts";
import { amount, isFull, SEED } from "../src/testing/index.ts";

const DEVICES = Array.from({ length: 12 }, (_, i) => `root.g.d${i}`);
const ROWS = 20;
/** A byte of a data file that is in the first value column of its pack. */
const IN_FIRST_SERIES = 60;
/** The node dies after the n-th operation of a kind. */
const STEPS = amount(1, 12);

/** Creates a cluster with `count` data files in each group. Also returns the largest file. */
async function withFiles(seed: number, count: number) {
  const cluster = new SimCluster({ seed });
  await cluster.form();
  const { session } = await cluster.runFor(cluster.connect(), 10_000);
  const write = async (from: number) => {
    for (let row = from; row < from + ROWS; row++)
      for (const device of DEVICES)
        await session.execute(`INSERT INTO ${device}(time, s, t) VALUES (${row}, ${row / 7}, ${row / 9})`);
    await session.execute("FLUSH");
  };
  for (let file = 0; file < count; file++) await cluster.runFor(write(file * ROWS), 120_000);
  await cluster.run(5000);
  const files = cluster.node(0).machine.disk.files("/data/groups");
  const [{ path } = { path: "" }] = files
    .filter((one) => one.path.endsWith(".tsfile"))
    .sort((a, b) => b.sizeBytes - a.sizeBytes);
  return { cluster, path, file: path.slice(path.lastIndexOf("/") + 1) };
}

/** A cluster in which a data file is damaged at the same place on all nodes. */
async function withLoss(seed: number) {
  const { cluster, path, file } = await withFiles(seed, 1);
  for (const { machine } of cluster.nodes) machine.disk.flipBit(path, IN_FIRST_SERIES);
  return { cluster, file };
}

type Shown = Awaited<ReturnType<typeof accept>>;

function accept(cluster: SimCluster, file: string, lossId?: string, losesOthers = false) {
  const losses = cluster.nodes.find(({ state }) => state === "runs")?.node?.cluster.losses;
  if (losses === undefined) throw new Error("no node runs");
  return losses.accept({ file, lossId, losesOthers });
}

/** Retries the command until the file is gone, because an attempt fails when a node dies or a group has no leader. */
async function acceptAtLast(cluster: SimCluster, file: string, { lossId }: Shown): Promise<void> {
  for (let attempt = 0; attempt < 30; attempt++) {
    const attempted = accept(cluster, file, lossId).then(() => undefined, asRingtideError);
    // The calls of a node that died never end.
    const error = await cluster.runFor(attempted, 30_000).catch(asRingtideError);
    if (error === undefined || hasCode(error, "DISK_NOT_FOUND")) return;
    await cluster.run(2000);
  }
  throw new Error("the loss is not accepted");
}

/** The data files of all replicas of a node, as text, with their digests. */
function filesOf({ node }: SimNode): string {
  const replicas = node?.cluster.localStatus().replicas.map(({ group }) => node.cluster.replica(group)) ?? [];
  return JSON.stringify(replicas.map((replica) => replica?.storage?.files()));
}

const isWhole = ({ node }: SimNode) =>
  node?.cluster.localStatus().replicas.every(({ damagedFiles = 0, serves }) => serves && damagedFiles === 0) === true;

/** Checks that all nodes have the same intact files, and that only the rows reported as lost are missing. */
async function expectRest(cluster: SimCluster, file: string, { groups }: Shown, rows = ROWS): Promise<void> {
  const areSame = () => {
    const [first = "", ...others] = cluster.nodes.map(filesOf);
    return !first.includes(`"${file}"`) && others.every((files) => files === first) && cluster.nodes.every(isWhole);
  };
  await cluster.runUntil(areSame, 300_000, "all nodes have the same files");
  const lost = groups.flatMap(({ losses }) => losses.map(({ device }) => device));
  expect(lost.length, "the members of the damaged pack").toBeGreaterThan(1);
  const { session } = await cluster.runFor(cluster.connect(), 20_000);
  for (const device of DEVICES) {
    const result = await cluster.runFor(session.execute(`SELECT COUNT(s), COUNT(t) FROM ${device}`), 30_000);
    const [row] = await cluster.runFor(result.toArray(), 30_000);
    expect([device, row?.values.map(Number)]).toEqual([device, [lost.includes(device) ? rows - ROWS : rows, rows]]);
  }
}

it.for([
  ["link", 0],
  ["link", 1],
  ["rename", 0],
  ["rename", 1],
  ["fsync", 0],
  ["fsync", 2],
  ["unlink", 0],
  ["unlink", 2],
  ["datasync", 0],
  ["datasync", 1],
] as const)(
  "a loss of power after a %s on node %i leaves the old file or the new one",
  async ([operation, position], { skip }) => {
    skip(!isFull && (position === 0) === (SEED % 2 === 0), "a short run takes one of the two nodes, by its SEED");
    for (let step = 1; step <= STEPS; step++) {
      const { cluster, file } = await withLoss(step);
      const shown = await cluster.runFor(accept(cluster, file), 60_000);
      const node = cluster.node(position);
      let left = step;
      let cancel: () => void = () => undefined;
      const wait = () => {
        cancel = node.machine.disk.device.onNext(operation, "/data", () => {
          if (--left > 0) wait();
          else node.losePower();
        });
      };
      wait();
      const attempted = accept(cluster, file, shown.lossId).then(() => undefined, asRingtideError);
      await cluster.runFor(attempted, 30_000).catch(() => undefined);
      cancel();
      if (node.state === "off") node.start();
      await acceptAtLast(cluster, file, shown);
      await expectRest(cluster, file, shown);
    }
  },
);

it("a node that compacted its intact copy before it learned of the loss gets the others' files", async () => {
  const { cluster, path, file } = await withFiles(1, 2);
  const group = Number(path.split("/").at(-2));
  const storageOf = (position: number) => cluster.node(position).node?.cluster.replica(group)?.storage;
  const last = cluster.node(2);
  last.losePower();
  for (const position of [0, 1]) {
    cluster.node(position).machine.disk.flipBit(path, IN_FIRST_SERIES);
    await cluster.runFor(storageOf(position)?.verify(new AbortController().signal) ?? Promise.reject(), 20_000);
  }
  // The damaged replicas must postpone the compaction. The third compacts, and dies before it can repair them.
  const merge = cluster.node(0).node?.cluster.coordinator.compactFiles(group, true);
  await cluster.runFor(merge ?? Promise.reject(), 60_000);
  last.machine.disk.device.onNext("unlink", file, () => last.losePower());
  last.start();
  await cluster.runUntil(() => last.state === "off", 60_000, "the third node has compacted the file");
  expect([0, 1].map((position) => storageOf(position)?.damagedFiles().length)).toEqual([1, 1]);
  await expect(cluster.runFor(accept(cluster, file), 60_000)).rejects.toMatchObject({ code: "LOSS_REFUSED" });
  const shown = await cluster.runFor(accept(cluster, file, undefined, true), 60_000);
  const lastIndex = cluster.node(0).node?.cluster.replica(group)?.raft.status().lastIndex ?? 0;
  await cluster.runFor(accept(cluster, file, shown.lossId, true), 60_000);
  // The third node keeps the rows that the others have given up, until a comparison finds that.
  cluster.checks.differences.plant({ node: 3, group, index: lastIndex + 1 });
  last.start();
  await expectRest(cluster, file, shown, 2 * ROWS);
});

it("a loss is accepted although the leader hands over while it salvages the file", async () => {
  const { cluster, file } = await withLoss(1);
  const shown = await cluster.runFor(accept(cluster, file), 60_000);
  await cluster.run(5000);
  const raftOf = ({ node }: SimNode) => node?.cluster.replica(shown.groups[0]?.group ?? 0)?.raft;
  const leader = cluster.nodes.find((node) => raftOf(node)?.status().role === "leader") as SimNode;
  const next = cluster.nodes.find((node) => node !== leader)?.node?.cluster.self ?? 0;
  leader.machine.disk.device.onNext("write", ".salvaged", () => raftOf(leader)?.transferLeadership(next));
  await cluster.runFor(accept(cluster, file, shown.lossId), 60_000);
  await expectRest(cluster, file, shown);
});

it("a node that has restarted since the last call to it does not count as unreachable", async () => {
  const { cluster, file } = await withFiles(1, 1);
  const attempt = () => cluster.runFor(accept(cluster, file), 60_000);
  await expect(attempt()).rejects.toThrow("node 3 has an intact copy");
  // A power loss closes no connection, so the next call on an idle one is reset.
  cluster.node(2).losePower();
  cluster.node(2).start();
  await cluster.run(3000);
  await expect(attempt()).rejects.toThrow("node 3 has an intact copy");
});

it("the files of a node that has restarted since the last call to it are checked", async () => {
  const { cluster } = await withFiles(1, 1);
  const check = () =>
    cluster.runFor(Promise.resolve(cluster.node(0).node?.cluster.examination.all({ storageGroup: undefined })), 60_000);
  expect((await check())?.get(3)).toBeDefined();
  cluster.node(2).losePower();
  cluster.node(2).start();
  await cluster.run(3000);
  expect((await check())?.get(3)).toBeDefined();
});
