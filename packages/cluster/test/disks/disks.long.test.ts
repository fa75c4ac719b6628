import { type ClusterOptions, NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { asRingtideError, type Disk, groupName, META_GROUP, utf8Bytes, wrapDisk } from "@ringtide/common";
import { DiskImage, NodeFiles } from "@ringtide/testkit";
import { expect, it } from "vitest";
import { scanDevice } from "../../../../test/support/device-reads.ts";
import { GROUP } from "../support/nodes.ts";
import { formSmall, range, SHORT, timesAt, writeLarge } from "../support/small-logs.ts";
import { simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

const SECOND = "/second";
const ROWS = 40;

function startWith(nodes: VirtualNodes, id: number, others: readonly string[], more: Partial<ClusterOptions> = {}) {
  return nodes.start(id, { changes: { otherDataDirectories: others, ...more } });
}

function refusal(start: Promise<unknown>): Promise<string> {
  return start.then(
    () => "started",
    (error: unknown) => `${asRingtideError(error).code}: ${asRingtideError(error).message}`,
  );
}

async function untilWhole(nodes: VirtualNodes, id: number): Promise<void> {
  const isWhole = () => nodes.replica(id).raft.serves && nodes.replica(id).storage.damagedFiles().length === 0;
  await nodes.until("the replica has all its files", isWhole);
}

/** Forms a cluster with one disk per node. Then the last node gets a second one, and GROUP moves there. */
async function withSecondDisk(nodes: VirtualNodes, count = 3): Promise<NodeFiles> {
  await formSmall(nodes, count, SHORT);
  for (const time of range(ROWS)) await writeLarge(nodes.node(1), time);
  await nodes.node(1).cluster.coordinator.flush(GROUP);
  await nodes.stop(count);
  const disk = nodes.machine(count).addDisk(SECOND);
  const { cluster } = await startWith(nodes, count, [SECOND]);
  await nodes.until("the version is agreed", () => cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION);
  await untilWhole(nodes, count);
  await cluster.moveReplica(GROUP, SECOND);
  await untilWhole(nodes, count);
  return new NodeFiles(disk, SECOND);
}

it("keeps the layout of earlier releases with one directory", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3);
    expect(nodes.files(1).exists("disk.json")).toBe(false);
    expect(JSON.parse(nodes.files(1).read("identity.json").toString())).not.toHaveProperty("disks");
  }));

it("does not get the old folder of a moved replica back after a power failure", () =>
  simulate(async (nodes) => {
    await withSecondDisk(nodes);
    nodes.kill(3);
    nodes.machine(3).losePower();
    expect(nodes.files(3).exists(`groups/${GROUP}`)).toBe(false);
  }));

it("gets no folder back after a power failure, when a replica has changed its disk and then left the node", () =>
  simulate(async (nodes) => {
    const second = await withSecondDisk(nodes);
    await nodes.node(1).cluster.coordinator.writeMeta(undefined, { kind: "setReplicas", replicas: 2 });
    const hasLeft = () => nodes.logged("removed a replica").some(({ fields }) => fields["group"] === "data(1,0)");
    await nodes.until("the replica has left", hasLeft);
    nodes.kill(3);
    nodes.machine(3).losePower();
    expect([nodes.files(3), second].filter((files) => files.exists(`groups/${GROUP}`))).toEqual([]);
  }));

it("refuses a list of directories that would lose or mix up files, and says what to do", () =>
  simulate(async (nodes) => {
    await withSecondDisk(nodes);
    await nodes.stop(3);
    const machine = nodes.machine(3);
    const first = nodes.directory(3);
    const refused = (others: readonly string[], more: Partial<ClusterOptions> = {}) =>
      refusal(startWith(nodes, 3, others, more));
    expect(await refused([])).toMatch(
      /^CONFIG_INVALID_VALUE: data_dirs does not list \/second, which is still mounted/,
    );
    expect(await refused([SECOND, SECOND])).toMatch(/^CONFIG_INVALID_VALUE: data_dirs lists \/second twice/);
    expect(await refused([`${first}/more`])).toMatch(/^CONFIG_INVALID_VALUE: .* which contains it/);
    expect(await refused([first], { dataDirectory: SECOND })).toMatch(/^DATA_DIR_FOREIGN: .* must begin with/);
    machine.disk.prepareDirectory("/empty");
    expect(await refused([SECOND], { dataDirectory: "/empty" })).toMatch(
      /^DISK_NOT_FOUND: .* mount the disk of \/empty/,
    );
    expect(await refused([first, SECOND], { dataDirectory: "/empty" })).toMatch(
      /^DATA_DIR_FOREIGN: .* must begin with it: list \/empty after it/,
    );
    expect(await refused([SECOND, "/start/~/disk3"])).toMatch(/^CONFIG_INVALID_VALUE: .* write the full path/);
    expect(machine.disk.tree.directory("list", "/empty").names.size).toBe(0);
    machine.disk.prepareDirectory("/used/snapshots");
    expect(await refused([SECOND, "/used"])).toMatch(/^DATA_DIR_FOREIGN: \/used .* contains snapshots/);
    await nodes.stop(2);
    machine.mounts.set(nodes.directory(2), nodes.machine(2).disk);
    expect(await refused([SECOND, nodes.directory(2)])).toMatch(/first data directory of another node/);
    nodes.machine(2).mounts.set(SECOND, machine.diskAt(SECOND));
    expect(await refusal(startWith(nodes, 2, [SECOND]))).toMatch(/^DATA_DIR_FOREIGN: \/second belongs to another node/);

    await startWith(nodes, 3, [SECOND]);
    expect(nodes.replica(3).storage.damagedFiles()).toEqual([]);
    await untilWhole(nodes, 3);
    expect(await timesAt(nodes.node(3))).toEqual(range(ROWS));
  }));

it("recognizes a disk at another path", () =>
  simulate(async (nodes) => {
    await withSecondDisk(nodes, 1);
    await nodes.stop(1);
    const machine = nodes.machine(1);
    const disk = machine.diskAt(SECOND);
    disk.rename(SECOND, "/elsewhere");
    machine.mounts.clear();
    machine.mounts.set("/elsewhere", disk);
    await startWith(nodes, 1, ["/elsewhere"]);
    await untilWhole(nodes, 1);
    expect(await timesAt(nodes.node(1))).toEqual(range(ROWS));
  }));

it("keeps a replica's folder that an operator moved to another disk, through any number of starts", () =>
  simulate(async (nodes) => {
    const second = await withSecondDisk(nodes);
    await nodes.stop(3);
    const [first, folder] = [nodes.files(3), `groups/${GROUP}`];
    const names = second.list(folder);
    expect(names).not.toEqual([]);
    for (const name of names) first.write(`${folder}/${name}`, second.read(`${folder}/${name}`));
    second.remove(folder);
    for (let start = 0; start < 2; start++) {
      await startWith(nodes, 3, [SECOND]);
      await untilWhole(nodes, 3);
      await nodes.stop(3);
      expect(first.list("unused").map((kept) => first.list(`unused/${kept}`))).toEqual([names]);
    }
  }));

it("accepts writes again once it has moved the last replica off a disk that stays full", () =>
  simulate(async (nodes) => {
    await withSecondDisk(nodes, 1);
    await nodes.stop(1);
    const space = async (path: string) => ({ freeBytes: path === SECOND ? 500 : 1e12, totalBytes: 1e12 });
    const changes = { otherDataDirectories: [SECOND], diskLowWaterBytes: 1000, diskReserveBytes: 100 };
    const { cluster } = await nodes.start(1, { changes, disk: (inner: Disk) => wrapDisk(inner, { space }) });
    await nodes.until("the node rejects inserts", () => cluster.localStatus().diskLevel === 1);
    await nodes.until("the node accepts inserts", () => cluster.localStatus().diskLevel === 0);
    expect(cluster.localStatus().disks?.[1]).toMatchObject({ level: 1, replicas: [] });
    await writeLarge(nodes.node(1), ROWS);
    expect(await timesAt(nodes.node(1))).toEqual(range(ROWS + 1));
  }));

it("refuses to force a replica while a move has closed it", () =>
  simulate(async (nodes) => {
    await withSecondDisk(nodes, 1);
    const { cluster } = nodes.node(1);
    const mayEnd = Promise.withResolvers<void>();
    const moved = cluster.replica(GROUP)?.relocate?.(() => mayEnd.promise);
    await nodes.until("the replica is closed", () => nodes.replica(1).raft.isSuspended);
    expect(await refusal(cluster.forceHere(GROUP, 1))).toMatch(/^OVERLOADED/);
    mayEnd.resolve();
    await moved;
    expect(await timesAt(nodes.node(1))).toEqual(range(ROWS));
  }));

it("refuses moves that cannot be made, and lets a read that has begun finish on the old disk", () =>
  simulate(async (nodes) => {
    const second = await withSecondDisk(nodes, 1);
    const { cluster } = nodes.node(1);
    const first = nodes.directory(1);
    expect(() => cluster.moveReplica(GROUP, "/nowhere")).toThrow(/not a data directory/);
    expect(() => cluster.moveReplica(META_GROUP, SECOND)).toThrow(/meta group stays/);
    const { storage } = nodes.replica(1);
    const release = storage.hold();
    const moved = cluster.moveReplica(GROUP, first);
    expect(() => cluster.moveReplica(GROUP, SECOND)).toThrow(/is being moved/);
    await moved;
    expect(second.exists(`groups/${GROUP}`)).toBe(false);
    storage.clearCache();
    const request = { device: "root.a.d", measurements: ["s"], range: { from: 0n, to: 1000n }, descending: false };
    const batches = await Array.fromAsync(scanDevice(storage, { ...request, signal: new AbortController().signal }));
    expect(batches.flatMap(({ times }) => Array.from(times?.offsets ?? []))).toHaveLength(ROWS);
    release();
    const disk = nodes.machine(1).diskAt(SECOND);
    await nodes.until("the old files are freed", () => disk.usedBytes < 1000);
    disk.totalBytes = disk.usedBytes + 10;
    await nodes.pass(1500);
    expect(() => cluster.moveReplica(GROUP, SECOND)).toThrow(/too little above disk_low_water_bytes/);
  }));

it("aborts a move whose target fills up between two measurements, and removes the copy", () =>
  simulate(async (nodes) => {
    await withSecondDisk(nodes, 1);
    await nodes.stop(1);
    const { cluster } = await startWith(nodes, 1, [SECOND], { diskLowWaterBytes: 2_000_000, diskReserveBytes: 1000 });
    await untilWhole(nodes, 1);
    const { disk } = nodes.machine(1);
    disk.device.onNext("write", "/moving/", () => {
      disk.totalBytes = disk.usedBytes + 2_000_000;
    });
    expect(await refusal(cluster.moveReplica(GROUP, nodes.directory(1)))).toMatch(/^DISK_FULL.*disk_low_water_bytes/);
    expect(cluster.localStatus().diskMoveFailure).toMatchObject({ group: GROUP, code: "DISK_FULL" });
    expect(nodes.files(1).list("moving")).toEqual([]);
    expect(await timesAt(nodes.node(1))).toEqual(range(ROWS));
  }));

it("does not move a damaged file unnoticed, and repairs it on its disk", () =>
  simulate(async (nodes) => {
    const second = await withSecondDisk(nodes);
    const { cluster } = nodes.node(3);
    second.flipBit(`groups/${GROUP}/${nodes.replica(3).storage.files()[0]?.name}`);
    await expect(cluster.moveReplica(GROUP, nodes.directory(3))).rejects.toMatchObject({ code: "DISK_CORRUPT" });
    expect(cluster.localStatus().diskMoveFailure).toMatchObject({ group: GROUP, code: "DISK_CORRUPT" });
    expect(nodes.files(3).list("moving")).toEqual([]);
    await nodes.until("the file is repaired", () => nodes.logged("data file repaired").length === 1);
    await cluster.moveReplica(GROUP, nodes.directory(3));
    await untilWhole(nodes, 3);
    expect(await timesAt(nodes.node(3))).toEqual(range(ROWS));
    expect(nodes.machine(3).crossings).toEqual([]);
  }));

it("links the files for a backup on the replica's disk", () =>
  simulate(async (nodes) => {
    const second = await withSecondDisk(nodes);
    const { backupLinks } = nodes.node(3).cluster;
    const { files } = await backupLinks.link({ run: 1, group: GROUP, epoch: 0, index: 1 });
    expect(second.list(`backup-links/${GROUP}-1`)).toEqual(expect.arrayContaining(files.map(({ name }) => name)));
    await nodes.node(3).cluster.moveReplica(GROUP, nodes.directory(3));
    const bytes = await backupLinks.read({ run: 1, group: GROUP, name: files[0]?.name ?? "", offset: 0 });
    expect(bytes).toHaveLength(files[0]?.sizeBytes ?? -1);
  }));

it("rebuilds a damaged key-value store with each replica on its disk", () =>
  simulate(async (nodes) => {
    const second = await withSecondDisk(nodes);
    await nodes.until("the log is truncated", () => nodes.replica(3).raft.status().firstIndex > 1);
    await nodes.stop(3);
    const store = nodes.machine(3).disk.kvIn(nodes.files(3).path("kv"));
    store.damage(utf8Bytes(`group/${GROUP}/`));
    await startWith(nodes, 3, [SECOND]);
    await untilWhole(nodes, 3);
    expect(nodes.logged("the key-value store was rebuilt")).toHaveLength(1);
    expect(await timesAt(nodes.node(3))).toEqual(range(ROWS));
    expect([nodes.files(3).exists(`groups/${GROUP}`), second.exists(`groups/${GROUP}`)]).toEqual([false, true]);
  }));

it("replaces a node whose first directory is stale, and reuses the files on its other disk", () =>
  simulate(async (nodes) => {
    const second = await withSecondDisk(nodes);
    await nodes.stop(3);
    const image = new DiskImage(nodes.machine(3).disk);
    await startWith(nodes, 3, [SECOND]);
    await nodes.pass(5000);
    const files = nodes.replica(3).storage.files().length;
    expect(files).toBeGreaterThan(0);
    nodes.kill(3);
    image.putBack(nodes.machine(3).disk);
    expect(await refusal(startWith(nodes, 3, [SECOND]))).toMatch(/^DATA_DIR_STALE/);
    const { cluster } = await startWith(nodes, 3, [SECOND], { join: { replace: true } });
    await nodes.until("the old node has left", () => cluster.members.every(({ id }) => id !== 3));
    expect(await timesAt(nodes.node(3))).toEqual(range(ROWS));
    const reuses = nodes.logged("reusing data files of the replaced node").map(({ fields }) => fields);
    expect(reuses).toContainEqual({ group: groupName(GROUP), files });
    await nodes.until("the old node's files are gone", () => !second.exists("replaced"));
    expect(nodes.machine(3).crossings).toEqual([]);
  }));

it("reports a lost disk until its files are back, or until their loss is accepted", () =>
  simulate(async (nodes) => {
    await withSecondDisk(nodes, 1);
    await nodes.stop(1);
    nodes.machine(1).mounts.clear();
    const { cluster } = await startWith(nodes, 1, []);
    expect(cluster.localStatus().lostDisks).toEqual([{ directory: SECOND, groups: [GROUP] }]);
    await nodes.untilNode1Leads();
    for (const { name: file } of nodes.replica(1).storage.damagedFiles()) {
      const { lossId } = await cluster.losses.accept({ file, lossId: undefined, losesOthers: false });
      await cluster.losses.accept({ file, lossId, losesOthers: false });
    }
    await untilWhole(nodes, 1);
    expect(cluster.localStatus().lostDisks).toBeUndefined();
    await writeLarge(nodes.node(1), ROWS);
    expect(await timesAt(nodes.node(1))).toEqual([ROWS]);
  }));
