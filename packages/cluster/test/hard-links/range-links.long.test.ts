import type { ClusterNode } from "@ringtide/cluster";
import { NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { type Clock, type Disk, type GroupNumber, slotOf, wrapDisk } from "@ringtide/common";
import { encodeCommand, type FeedPosition, RangeReader } from "@ringtide/engine";
import { expect, it } from "vitest";
import { replicaOf, writeCommand } from "../support/nodes.ts";
import { VirtualNodes } from "../support/virtual-nodes.ts";

const GROUP = 16;
const FEED = 5;
const IDS = [1, 2, 3];
const SLOTS = { name: "device-hash", slotCount: 10_000, salt: 2333 } as const;
const MINUTE_MS = 60_000;
const MIB = 1024 * 1024;

interface Ports {
  readonly disk: Disk;
  readonly clock: Clock;
}

/** Starts three nodes with a change feed. The test controls their free disk space. */
async function start(options: { readonly diskReserveBytes?: number } = {}) {
  // Heartbeats are rare, because many minutes pass.
  const pace = { tickMs: 200, heartbeatMs: 1000, electionMinMs: 5000, electionMaxMs: 10_000 };
  const nodes = new VirtualNodes({ ...pace, diskLowWaterBytes: 100 * MIB, compactionFiles: 2, ...options });
  const room = { freeBytes: 1000 * MIB, totalBytes: 1000 * MIB };
  const ports = new Map<number, Ports>();
  const open = (id: number) =>
    nodes.start(id, {
      disk: (disk, clock) => {
        ports.set(id, { disk, clock });
        return wrapDisk(disk, { space: async () => ({ ...room }) });
      },
    });
  await nodes.during(Promise.all(IDS.map(open)));
  const node = (id: number) => nodes.running.get(id) as ClusterNode;
  const { coordinator, metaState } = node(1).cluster;
  await nodes.until("the newest version is in use", () => metaState.clusterVersion === NEWEST_CLUSTER_VERSION);
  const settings = { kind: "sync" } as const;
  await nodes.during(coordinator.writeMeta(undefined, { kind: "createFeed", id: FEED, name: "centre", settings }));

  const write = async (time: number, devices = ["root.a.d"]) => {
    const values = [{ kind: "integer", value: 1n } as const];
    const rows = devices.map((device) => ({ device, time: BigInt(time), measurements: ["s"], values }));
    await nodes.during(writeCommand(node(1), GROUP, { kind: "insertRows", rows }));
  };
  const ask = (has: FeedPosition | undefined) =>
    coordinator.nextRange({ group: GROUP, id: FEED, has, note: undefined, everyMs: 10_000 });
  /** Waits for the group's next change range, and returns its end. */
  const next = async (has: FeedPosition | undefined): Promise<FeedPosition> => {
    expect(await nodes.during(ask(has))).toMatchObject({ state: "range" });
    const ends = () => IDS.map((id) => replicaOf(node(id), GROUP).storage.feeds()[0]?.end);
    await nodes.until("all replicas know the range", () => ends().every((end) => end && end.index !== has?.index));
    return ends()[0] as FeedPosition;
  };
  const link = (id: number, end: FeedPosition, copy = "centre") =>
    node(id).cluster.rangeLinks.link({ feed: FEED, group: GROUP, end, copy }, 10_000);
  /** The devices of a range, read from its links as a sync client does. */
  const devicesIn = async (group: GroupNumber, directory: string) => {
    const { clock, disk } = ports.get(1) as Ports;
    const how = { slotStrategy: SLOTS, encoderVersion: 2 };
    const reader = await RangeReader.open({ clock, disk, group, directory, ...how });
    const items = await Array.fromAsync(reader.items());
    return items.flatMap(({ kind, device }) => (kind === "rows" ? [device] : []));
  };
  const isThere = async (id: number, path: string) =>
    (await nodes.during((ports.get(id) as Ports).disk.stat(path))) !== undefined;
  return { nodes, room, node, coordinator, write, ask, next, link, isThere, devicesIn };
}

it("links a range on any replica, and releases it 10 minutes after the last call", async () => {
  const { nodes, write, next, link, isThere } = await start();
  await write(1);
  const end = await next(undefined);
  const [first, ...others] = await nodes.during(Promise.all(IDS.map((id) => link(id, end))));
  expect(first).toMatchObject({ directory: `${nodes.directory(1)}/sync-client/centre/snapshot/${GROUP}` });
  expect(others.map(({ bytes }) => bytes)).toEqual([first?.bytes, first?.bytes]);
  const { directory = "" } = first ?? {};
  await nodes.pass(9 * MINUTE_MS);
  expect(await nodes.during(link(1, end))).toEqual(first);
  await nodes.pass(9 * MINUTE_MS);
  expect(await isThere(1, directory)).toBe(true);
  await nodes.pass(2 * MINUTE_MS);
  expect(await isThere(1, directory)).toBe(false);
  expect(await nodes.during(link(1, end))).toMatchObject({ directory });
  await expect(nodes.during(link(1, { ...end, name: end.name + 1 }))).rejects.toMatchObject({ code: "BORDER_UNKNOWN" });
});

it("waits for a lagging replica, and links nothing of a group that has moved away", async () => {
  const { nodes, node, write, ask, next, link, isThere } = await start();
  await write(1);
  const first = await next(undefined);
  const leader = IDS.find((id) => replicaOf(node(id), GROUP).raft.status().role === "leader") ?? 0;
  const slow = IDS.find((id) => id !== leader) ?? 0;
  const links = await nodes.during(link(slow, first));
  // The group continues without this replica.
  await nodes.during(node(slow).cluster.closeReplica(GROUP));
  await nodes.pass(2000);
  expect(await isThere(slow, links.directory)).toBe(false);
  await expect(nodes.during(link(slow, first))).rejects.toMatchObject({ code: "NOT_LEADER" });
  await write(2);
  await nodes.during(ask(first));
  const second = replicaOf(node(leader), GROUP).storage.feeds()[0]?.end as FeedPosition;
  const opened = node(slow).cluster.openReplica(GROUP);
  await nodes.during(opened);
  expect(replicaOf(node(slow), GROUP).storage.feeds()[0]?.end).not.toEqual(second);
  expect((await nodes.during(link(slow, second))).bytes).toBeGreaterThan(0);
});

/** Makes a node apply the writes of `during` differently, as a bug or a bit flip would. */
async function applyOtherwise(node: ClusterNode, during: () => Promise<void>): Promise<void> {
  const { storage } = replicaOf(node, GROUP);
  const apply = storage.apply.bind(storage);
  const values = [{ kind: "integer", value: 7n } as const];
  const rows = [{ device: "root.a.d", time: 77n, measurements: ["s"], values }];
  storage.apply = (index) => apply(index, encodeCommand(undefined, { kind: "insertRows", rows }));
  await during();
  storage.apply = apply;
}

it("links nothing of a replica that differs, even before a comparison, and correct files after its repair", async () => {
  const { nodes, node, write, next, link, devicesIn } = await start();
  await write(1);
  const first = await next(undefined);
  await nodes.during(link(1, first));
  await applyOtherwise(node(1), () => write(2));
  const second = await next(first);
  await expect(nodes.during(link(1, second))).rejects.toMatchObject({ code: "DISK_CORRUPT" });
  expect((await nodes.during(link(2, second))).bytes).toBeGreaterThan(0);
  const digests = () => IDS.map((id) => replicaOf(node(id), GROUP).storage.stateDigests.at(-1)?.digest);
  await nodes.until("node 1 agrees with the others", () => new Set(digests()).size === 1, 2 * MINUTE_MS);
  await nodes.pass(MINUTE_MS);
  const { directory, bytes } = await nodes.during(link(1, second));
  expect(bytes).toBe((await nodes.during(link(2, second))).bytes);
  expect(await nodes.during(devicesIn(GROUP, directory))).toEqual(["root.a.d"]);
});

it("links a range while other nodes are down, and does not wait for them if a majority is up", async () => {
  const { nodes, write, next, link } = await start();
  await write(1);
  const end = await next(undefined);
  nodes.kill(3);
  await nodes.pass(30_000);
  const beganMs = nodes.world.nowMs;
  expect((await nodes.during(link(1, end))).bytes).toBeGreaterThan(0);
  expect(nodes.world.nowMs - beganMs).toBeLessThan(500);
  nodes.kill(2);
  await nodes.pass(30_000);
  expect((await nodes.during(link(1, end, "another"))).bytes).toBeGreaterThan(0);
});

/** Links one range whose files the group has since compacted, and one whose files it still has. */
async function linkTwoRanges({ nodes, node, coordinator, write, next, link }: Awaited<ReturnType<typeof start>>) {
  for (const time of [1, 2]) {
    await write(time);
    await nodes.during(coordinator.flush(GROUP));
  }
  await write(3);
  const first = await next(undefined);
  const files = () => replicaOf(node(1), GROUP).storage.files();
  const linked = new Set(files().map(({ name }) => name));
  const old = await nodes.during(link(1, first, "old"));
  await write(4);
  const second = await next(first);
  const current = await nodes.during(link(1, second, "current"));
  await nodes.during(coordinator.compactFiles(GROUP, true));
  await nodes.until(
    "the files before the feed position are compacted",
    () => !files().some(({ name }) => linked.has(name)),
  );
  return [old.directory, current.directory] as const;
}

it("on a full disk, releases only links to files that the group no longer has", async () => {
  const world = await start();
  const { nodes, room, isThere } = world;
  const [old, current] = await linkTwoRanges(world);
  expect(await isThere(1, old)).toBe(true);
  room.freeBytes = 50 * MIB;
  await nodes.pass(3000);
  expect([await isThere(1, old), await isThere(1, current)]).toEqual([false, true]);
});

it("releases links to obsolete files before the lack of space forces rows to be deleted", async () => {
  const world = await start({ diskReserveBytes: 100 * MIB });
  const { nodes, room, isThere } = world;
  const [old] = await linkTwoRanges(world);
  await nodes.pass(3000);
  expect(await isThere(1, old)).toBe(true);
  // Inserts are still accepted, but the links take more than an eighth of this.
  room.freeBytes = 100 * MIB + 1000;
  await nodes.pass(3000);
  expect(await isThere(1, old)).toBe(false);
});

it("provides an intact copy of a file that the reader found damaged", async () => {
  const { nodes, node, write, next, link } = await start();
  await write(1);
  const end = await next(undefined);
  const { directory } = await nodes.during(link(1, end));
  const [file] = replicaOf(node(1), GROUP).storage.files();
  const { name = "", sizeBytes = 0 } = file ?? {};
  nodes.machine(1).disk.flipBit(`${directory}/${name}`, Math.floor(sizeBytes / 2));
  const again = () =>
    node(1).cluster.rangeLinks.link({ feed: FEED, group: GROUP, end, copy: "centre", damaged: name }, 10_000);
  await expect(nodes.during(again())).rejects.toMatchObject({ code: "DISK_CORRUPT" });
  const { storage } = replicaOf(node(1), GROUP);
  await nodes.until("the file is fetched again", () => storage.damagedFiles().length === 0);
  await nodes.during(again());
  const controller = new AbortController();
  await nodes.during(storage.verify(controller.signal));
  expect(storage.damagedFiles()).toEqual([]);
});

it("gives each part of a group that has split the rows of its own devices", async () => {
  const { nodes, node, coordinator, write, next, link, isThere, devicesIn } = await start();
  const { metaState } = node(1).cluster;
  const groupOf = (device: string) => metaState.table.groupOfSlot(slotOf(device, SLOTS));
  const devices = Array.from({ length: 60 }, (_, i) => `root.a.d${i}`).filter((device) => groupOf(device) === GROUP);
  await write(1, devices);
  const end = await next(undefined);
  const { directory } = await nodes.during(link(1, end));
  expect((await nodes.during(devicesIn(GROUP, directory))).sort()).toEqual(devices.toSorted());

  await nodes.during(coordinator.writeMeta(undefined, { kind: "splitGroups", parts: 2 }));
  const parts = () => metaState.table.groups.filter(({ group, origin }) => (origin?.group ?? group) === GROUP);
  await nodes.until("the group has split", () => parts().length === 2 && parts().every((plan) => !plan.parts));
  await nodes.until("the parts are here", () => parts().every(({ group }) => node(1).cluster.replica(group)));
  await nodes.pass(2000);
  expect(await isThere(1, directory)).toBe(false);
  const ranges = node(1).cluster.rangeLinks;
  for (const { group } of parts()) {
    const own = await nodes.during(ranges.link({ feed: FEED, group, end, copy: "centre" }, 10_000));
    const found = await nodes.during(devicesIn(group, own.directory));
    expect(found.sort()).toEqual(devices.filter((device) => groupOf(device) === group).sort());
  }
});
