import type { ClusterNode } from "@ringtide/cluster";
import { type Clock, type Disk, type DiskFile, sleep, wrapDisk, wrapFile } from "@ringtide/common";
import { encodeCommand } from "@ringtide/engine";
import { expect, it } from "vitest";
import { replicaOf } from "../support/nodes.ts";
import { VirtualNodes } from "../support/virtual-nodes.ts";

const GROUP = 16;
const AWAY = 3;
/** Longer than a snapshot is held for a receiver that is silent. */
const FILE_READ_MS = 70_000;
const FILES = 5;
const HOUR_MS = 3_600_000;

/** Small enough that the log is truncated after a few writes, even while a node is down. */
const SMALL = {
  segmentBytes: 100_000,
  memtableCloseBytes: 100_000,
  logCloseBytes: 200_000,
  logRetainBytes: 200_000,
  logRetainEntries: 20,
  memoryEntriesMin: 4,
  memoryEntriesMax: 8,
  catchUpTimeoutMs: 100_000,
};

async function write(node: ClusterNode, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const value = { kind: "text", value: "x".repeat(20_000) } as const;
    const rows = [{ device: "root.a.d", time: BigInt(i), measurements: ["s"], values: [value] }];
    const payload = encodeCommand(undefined, { kind: "insertRows", rows });
    await node.cluster.coordinator.write(GROUP, undefined, () => payload);
  }
}

/** Starts three nodes. One was down until the others had truncated the entries that it needs. */
async function withOneBehind() {
  const nodes = new VirtualNodes(SMALL);
  await nodes.during(Promise.all([1, 2, AWAY].map((id) => nodes.start(id))));
  const leader = nodes.running.get(1) as ClusterNode;
  await nodes.until("node 1 leads its group", () => replicaOf(leader, GROUP).raft.status().leaderReady);
  for (let i = 0; i < FILES; i++) {
    await nodes.during(write(leader, 1));
    await nodes.during(leader.cluster.coordinator.flush(GROUP));
  }
  const behind = nodes.running.get(AWAY) as ClusterNode;
  const { checkpointIndex } = replicaOf(leader, GROUP).storage;
  await nodes.until("it has all files", () => replicaOf(behind, GROUP).storage.checkpointIndex === checkpointIndex);
  nodes.kill(AWAY);
  await nodes.during(write(leader, 60));
  await nodes.until("the log is truncated without it", () =>
    [...nodes.running.values()].every((node) => replicaOf(node, GROUP).raft.status().firstIndex > checkpointIndex + 1),
  );
  return { nodes, leader };
}

function failures({ world }: VirtualNodes) {
  return world.logs.lines.filter(({ message }) => message.startsWith("snapshot transfer failed"));
}

/** A disk that takes a long time to read a whole data file of the group. */
function slowlyRead(reads: string[]) {
  return (disk: Disk, clock: Clock): Disk =>
    wrapDisk(disk, {
      open: async (path, mode) => {
        const file = await disk.open(path, mode);
        return path.includes(`/groups/${GROUP}/`) && mode === "read" ? slow(file, path, clock, reads) : file;
      },
    });
}

function slow(file: DiskFile, path: string, clock: Clock, reads: string[]): DiskFile {
  return wrapFile(file, {
    read: async (into, position) => {
      if (position === 0 && into.length === (await file.sizeBytes())) {
        reads.push(path);
        await sleep(clock, FILE_READ_MS);
      }
      return await file.read(into, position);
    },
  });
}

it("recovers a replica that takes longer than any timeout to read its files, and reads each file once", async () => {
  const { nodes, leader } = await withOneBehind();
  const reads: string[] = [];
  const back = await nodes.during(nodes.start(AWAY, { disk: slowlyRead(reads) }));
  const { commit } = replicaOf(leader, GROUP).raft.status();
  await nodes.until("it catches up", () => replicaOf(back, GROUP).raft.status().applied >= commit, HOUR_MS);
  expect(new Set(reads).size).toBe(FILES);
  expect(reads).toHaveLength(FILES);
  expect(failures(nodes)).toEqual([]);
});

it("does not read files again for a second snapshot when the sender of the first has died", async () => {
  const { nodes, leader } = await withOneBehind();
  const reads: string[] = [];
  const back = await nodes.during(nodes.start(AWAY, { disk: slowlyRead(reads) }));
  const { commit } = replicaOf(leader, GROUP).raft.status();
  await nodes.until("it reads the last file", () => reads.length === FILES, HOUR_MS);
  nodes.kill(1);
  await nodes.until("it catches up", () => replicaOf(back, GROUP).raft.status().applied >= commit, HOUR_MS);
  expect(failures(nodes)).toHaveLength(1);
  expect(reads).toHaveLength(FILES);
});

it("stops a node that is reading its files for a snapshot without waiting for the rest", async () => {
  const { nodes } = await withOneBehind();
  const reads: string[] = [];
  const back = await nodes.during(nodes.start(AWAY, { disk: slowlyRead(reads) }));
  await nodes.until("it reads", () => reads.length > 0);
  await nodes.during(back.close(), FILE_READ_MS + 10_000);
  expect(reads).toHaveLength(1);
});

it("removes the files of an unfinished snapshot when the replica no longer needs them", async () => {
  const { nodes, leader } = await withOneBehind();
  const gathered = () => nodes.machine(AWAY).disk.files(`${nodes.directory(AWAY)}/incoming/`);
  const hangs = (disk: Disk): Disk =>
    wrapDisk(disk, {
      // Only for this group: another one may need a snapshot too, and snapshots are pulled one at a time.
      removeDir: (path) => (path.endsWith(`/incoming/${GROUP}`) ? new Promise(() => undefined) : disk.removeDir(path)),
    });
  const first = await nodes.during(nodes.start(AWAY, { disk: hangs }));
  const { commit } = replicaOf(leader, GROUP).raft.status();
  await nodes.until("it catches up", () => replicaOf(first, GROUP).raft.status().applied >= commit);
  nodes.kill(AWAY);
  expect(gathered()).not.toEqual([]);

  await nodes.during(nodes.start(AWAY));
  await nodes.until("it has removed the files", () => gathered().length === 0);
});
