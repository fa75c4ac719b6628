import type { ClusterNode, ClusterOptions } from "@ringtide/cluster";
import type { ReplicaStorage } from "@ringtide/engine";
import { expect, it } from "vitest";
import { GROUP, replicaOf, writeCommand } from "../support/nodes.ts";
import { simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

const ROWS_PER_WRITE = 100;
/** Far more writes than the memtables of the test can hold. */
const MAX_WRITES = 5000;
const LARGE = 1024 * 1024 * 1024;

async function startThree(nodes: VirtualNodes, changes: Partial<ClusterOptions>): Promise<ClusterNode> {
  await nodes.form(3, changes);
  await nodes.untilNode1Leads();
  return nodes.node(1);
}

async function writeRows(node: ClusterNode, from: number, writes: number): Promise<void> {
  for (let at = from; at < from + writes; at++) {
    const rows = Array.from({ length: ROWS_PER_WRITE }, (_, i) => ({
      device: "root.a.d",
      time: BigInt(at * ROWS_PER_WRITE + i),
      measurements: ["s"],
      values: [{ kind: "decimal" as const, value: i + 0.5 }],
    }));
    await writeCommand(node, GROUP, { kind: "insertRows", rows });
  }
}

const points = (storage: ReplicaStorage): number => storage.files().reduce((sum, file) => sum + file.points, 0);

/** Checks that all replicas flushed at the same log positions, and that no rows are left only in memory. */
async function expectSameFiles(nodes: VirtualNodes, rows: number): Promise<void> {
  const storages = nodes.all.map((node) => replicaOf(node, GROUP).storage);
  await nodes.until("every replica has all rows in files", () => storages.every((storage) => points(storage) === rows));
  const [first, ...others] = storages.map((storage) => storage.files());
  for (const files of others) expect(files).toEqual(first);
  for (const { name, digest } of first ?? []) {
    expect(name).not.toBe("");
    expect(digest).not.toBe("");
  }
}

it("flushes a full memtable automatically, at the same entry on every replica", () =>
  simulate(async (nodes) => {
    const writer = await startThree(nodes, { memtableCloseBytes: 20_000, logCloseBytes: LARGE });
    const checkpoints = () => nodes.all.map((node) => replicaOf(node, GROUP).storage.checkpointIndex);
    let writes = 0;
    for (let round = 0; round < 2; round++) {
      const before = Math.max(...checkpoints());
      const haveMoved = () => checkpoints().every((index) => index > before);
      for (; !haveMoved() && writes < MAX_WRITES; writes++) await writeRows(writer, writes, 1);
      expect(haveMoved()).toBe(true);
    }
    // The remaining rows are too few to trigger a flush.
    await writer.cluster.coordinator.flush(GROUP);
    await expectSameFiles(nodes, writes * ROWS_PER_WRITE);
    expect(replicaOf(writer, GROUP).storage.files().length).toBeGreaterThan(1);
  }));

it("flushes the memtable of every group that pins too much of the log, even without rows", () =>
  simulate(async (nodes) => {
    const writer = await startThree(nodes, { memtableCloseBytes: LARGE, logCloseBytes: 20_000 });
    const idle = [32, 48];
    await nodes.until("the other groups have leaders", () =>
      idle.every((group) => nodes.all.some((node) => replicaOf(node, group).raft.status().leaderReady)),
    );
    await writeRows(writer, 0, 50);
    for (const group of [GROUP, ...idle]) {
      await nodes.until(`every checkpoint of group ${group} moves`, () =>
        nodes.all.every((node) => replicaOf(node, group).storage.checkpointIndex > 0),
      );
    }
    await writer.cluster.coordinator.flush(GROUP);
    await expectSameFiles(nodes, 50 * ROWS_PER_WRITE);
    for (const node of nodes.all) for (const group of idle) expect(replicaOf(node, group).storage.files()).toEqual([]);
  }));

it("compacts under steady writes whose memtables are always flushed before they are full, as for a sync client", () =>
  simulate(async (nodes) => {
    const writer = await startThree(nodes, { memtableCloseBytes: LARGE, logCloseBytes: LARGE, compactionFiles: 3 });
    const { storage } = replicaOf(writer, GROUP);
    const rounds = 20;
    let mostFiles = 0;
    for (let round = 0; round < rounds; round++) {
      const before = storage.checkpointIndex;
      const flushed = writer.cluster.coordinator.flush(GROUP);
      // A row follows the FLUSH at once, so that the memtable is never empty.
      for (let n = 0; n === 0 || (storage.checkpointIndex === before && n < 9); n++) await writeRows(writer, round, 1);
      await flushed;
      await writeRows(writer, round, 1);
      await nodes.pass(1000);
      await writeRows(writer, round, 1);
      mostFiles = Math.max(mostFiles, storage.files().length);
    }
    expect(mostFiles).toBeLessThan(rounds / 2);
  }));

it("compacts all files on request, even while due files are being compacted", () =>
  simulate(async (nodes) => {
    const writer = await startThree(nodes, { memtableCloseBytes: LARGE, logCloseBytes: LARGE, compactionFiles: 3 });
    const { coordinator } = writer.cluster;
    const { storage } = replicaOf(writer, GROUP);
    for (let round = 0; round < 5; round++) {
      for (let file = 0; file < 4; file++) {
        await writeRows(writer, round * 4 + file, 1);
        await coordinator.flush(GROUP);
      }
      await Promise.all([coordinator.compactFiles(GROUP, false), coordinator.compactFiles(GROUP, true)]);
      await nodes.until("no compaction is pending", () => storage.pendingCompactions === 0);
      expect(storage.files()).toMatchObject([{ points: (round + 1) * 4 * ROWS_PER_WRITE }]);
    }
  }));
