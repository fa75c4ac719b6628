import { type ClusterNode, NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { type Clock, wrapDisk } from "@ringtide/common";
import type { Feed } from "@ringtide/engine";
import { expect, it } from "vitest";
import { replicaOf, writeCommand } from "../support/nodes.ts";
import { VirtualNodes } from "../support/virtual-nodes.ts";

const GROUP = 16;
const FEED = 5;
const HOUR_MS = 3_600_000;
const HOURS = 10;
const IDS = [1, 2, 3];

/** Three nodes with a sync target that is missing one point for each of the last hours, each in its own file. */
class World {
  /** The space of each node's disk. Below 1 MB, rows are refused. */
  readonly space = { freeBytes: 1e9, totalBytes: 1e9 };
  readonly nodes: VirtualNodes;
  firstTime = 0n;
  /** False if no client has requested a range from the group. */
  isAsked = true;

  constructor(expiryIntervalMs = 1000) {
    this.nodes = new VirtualNodes({ diskLowWaterBytes: 1e6, diskReserveBytes: 1e5, expiryIntervalMs });
  }

  get leader(): ClusterNode {
    const leads = (node: ClusterNode) => replicaOf(node, GROUP).raft.status().leaderReady;
    return Array.from(this.nodes.running.values()).find(leads) as ClusterNode;
  }

  get feed(): Feed {
    return replicaOf(this.leader, GROUP).storage.feeds()[0] as Feed;
  }

  /** Points in the leader's files. */
  get points(): number {
    return replicaOf(this.leader, GROUP)
      .storage.files()
      .reduce((sum, { points }) => sum + points, 0);
  }

  during<T>(work: Promise<T>): Promise<T> {
    return this.nodes.during(work);
  }

  async start(kind: "sync" | "export" | "ahead", hours = HOURS, devices = hours): Promise<void> {
    const { nodes, space } = this;
    let clock: Clock | undefined;
    const start = (id: number) =>
      nodes.start(id, {
        disk: (disk, own) => {
          clock = own;
          return wrapDisk(disk, { space: async () => space });
        },
      });
    await this.during(Promise.all(IDS.map(start)));
    const all = Array.from(nodes.running.values());
    await nodes.until("the newest version is in use", () =>
      all.every(({ cluster }) => cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION),
    );
    await nodes.until("the group has a leader", () => this.leader !== undefined);
    const { coordinator } = this.leader.cluster;
    const settings = { kind };
    await this.during(coordinator.writeMeta(undefined, { kind: "createStorageGroup", path: "root.a" }));
    await this.during(coordinator.writeMeta(undefined, { kind: "createFeed", id: FEED, name: "c", settings }));
    const now = BigInt(Math.floor(clock?.wallMs() ?? 0));
    this.firstTime = now - BigInt((hours + 1) * HOUR_MS);
    for (let hour = 0; hour < hours; hour++) {
      const time = this.firstTime + BigInt(hour * HOUR_MS);
      const values = [{ kind: "integer", value: time }] as const;
      // Each device has its own block, even in compacted files.
      const row = { device: `root.a.d${hour % devices}`, time, measurements: ["s"], values };
      await this.during(writeCommand(this.leader, GROUP, { kind: "insertRows", rows: [row] }));
      await this.during(coordinator.flush(GROUP));
    }
    if (this.isAsked) expect(await this.next()).toBe("range");
    await this.during(coordinator.writeMeta(undefined, { kind: "setTtl", path: "root.a", ttlMs: HOUR_MS / 2 }));
  }

  async next(has?: Feed["end"]): Promise<string> {
    const { coordinator } = this.leader.cluster;
    const question = { group: GROUP, id: FEED, has, note: undefined, everyMs: 1000 };
    return (await this.during(coordinator.nextRange(question))).state;
  }

  async pass(minutes: number): Promise<void> {
    const { scheduler, nowMs } = this.nodes.world;
    await scheduler.runUntil(() => false, nowMs + minutes * 60_000);
  }
}

it("keeps expired points until another cluster has them, and then deletes them", async () => {
  const world = new World();
  await world.start("sync");
  await world.pass(2);
  expect(world.points).toBe(HOURS);
  expect(await world.next(world.feed.end)).toBe("idle");
  await world.nodes.until("they are gone", () => world.points === 0, 300_000);
  expect(world.feed.lost).toBeUndefined();
});

it("deletes the oldest of them when space is low, and records which times the target will never get", async () => {
  // Expiry normally runs every 15 minutes, but low disk space must not wait for that.
  const world = new World(900_000);
  await world.start("sync");
  world.space.freeBytes = 3.9e6;
  await world.nodes.until("some are gone", () => world.points < HOURS, 300_000);
  expect(world.points).toBeGreaterThan(0);
  const { firstTime } = world;
  expect(world.feed.lost?.from).toBe(firstTime);
  expect(world.feed.lost?.to).toBeLessThan(firstTime + BigInt((HOURS / 2 + 1) * HOUR_MS));
  world.space.freeBytes = 1e9;
  await world.pass(2);
  const left = world.points;
  await world.pass(2);
  expect(world.points).toBe(left);

  const { coordinator } = world.leader.cluster;
  const acknowledge = () =>
    world.during(
      coordinator.nextRange({
        ...{ group: GROUP, id: FEED, has: undefined, note: undefined, everyMs: 0 },
        acknowledgesLosses: true,
      }),
    );
  const { end } = world.feed;
  const { index } = await acknowledge();
  expect(world.feed).toMatchObject({ lost: undefined, done: undefined, end });
  expect((await acknowledge()).index, "an entry for nothing").toBe(index);
});

it("frees one file at a time while space stays low", async () => {
  const world = new World();
  await world.start("sync", 32, 1);
  world.space.freeBytes = 3.9e6;
  await world.nodes.until("all are gone", () => world.points === 0, 60_000);
});

it("does not wait for an export, and records what its files are missing", async () => {
  const world = new World();
  await world.start("export");
  await world.nodes.until("all are gone", () => world.points === 0, 300_000);
  expect(world.feed.lost).toMatchObject({ from: world.firstTime });
});

it.each(["sync", "export"] as const)("records losses even if no client has requested a range yet: %s", async (kind) => {
  const world = new World();
  world.isAsked = false;
  await world.start(kind);
  world.space.freeBytes = 3.9e6;
  await world.nodes.until("some are gone", () => world.points < HOURS, 300_000);
  const feedsAt = (node: ClusterNode) => replicaOf(node, GROUP).storage.feeds();
  const nodes = Array.from(world.nodes.running.values());
  const lacking = { id: FEED, done: undefined, lost: { from: world.firstTime } };
  for (const node of nodes) expect(feedsAt(node)).toMatchObject([lacking]);
  expect(await world.next()).toBe("range");
  expect(world.feed).toMatchObject(lacking);
});

it("records no losses for a feed that only sends ahead: it must begin at a position of the other feed", async () => {
  const world = new World();
  world.isAsked = false;
  await world.start("ahead");
  await world.nodes.until("all are gone", () => world.points === 0, 300_000);
  expect(world.feed).toBeUndefined();
});
