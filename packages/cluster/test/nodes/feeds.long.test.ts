import { type ClusterNode, NEWEST_CLUSTER_VERSION, replicaIn } from "@ringtide/cluster";
import { type Clock, type Disk, PathPattern, sleep, utf8Bytes } from "@ringtide/common";
import { type FeedPosition, type ImportItem, RangeReader } from "@ringtide/engine";
import { DataType, encodeBlock, openBlock } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { replicaOf, writeCommand } from "../support/nodes.ts";
import { VirtualNodes } from "../support/virtual-nodes.ts";

const GROUP = 16;
const FEED = 5;
const IDS = [1, 2, 3];

/** Three nodes, and a sync client that copies the rows of one group. */
class World {
  readonly nodes = new VirtualNodes();
  readonly #ports = new Map<number, { readonly disk: Disk; readonly clock: Clock }>();
  has: FeedPosition | undefined;

  async start(id: number): Promise<void> {
    await this.nodes.start(id, {
      disk: (disk, clock) => {
        this.#ports.set(id, { disk, clock });
        return disk;
      },
    });
  }

  node(id: number): ClusterNode {
    return this.nodes.running.get(id) as ClusterNode;
  }

  get leader(): number {
    const leader = IDS.find((id) => {
      const node = this.nodes.running.get(id);
      return node !== undefined && replicaOf(node, GROUP).raft.status().leaderReady;
    });
    if (leader === undefined) throw new Error("the group has a leader");
    return leader;
  }

  async isReady(): Promise<void> {
    await this.nodes.until("the newest version is in use", () =>
      IDS.every((id) => this.node(id).cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION),
    );
    await this.nodes.until("the group has a leader", () =>
      IDS.some((id) => replicaOf(this.node(id), GROUP).raft.status().leaderReady),
    );
  }

  async write(from: number, count: number): Promise<void> {
    const rows = Array.from({ length: count }, (_, i) => ({
      device: "root.a.d",
      time: BigInt(from + i),
      measurements: ["s"],
      values: [{ kind: "integer", value: 1n } as const],
    }));
    await writeCommand(this.node(this.leader), GROUP, { kind: "insertRows", rows });
  }

  /** Requests the next change range, as a node's sync client does. */
  async next(by: number, everyMs = 1): Promise<string> {
    const { has } = this;
    const { coordinator } = this.node(by).cluster;
    return (await coordinator.nextRange({ group: GROUP, id: FEED, has, note: undefined, everyMs })).state;
  }

  /** After this, any sync client may copy the group. */
  async turnEnds(): Promise<void> {
    const { clock } = this.#ports.get(1) ?? {};
    if (clock !== undefined) await sleep(clock, 10);
  }

  /** The end of the current range and its rows, read from a node's replica. */
  async read(id: number): Promise<{ readonly end: FeedPosition; readonly rows: number }> {
    const { storage } = replicaOf(this.node(id), GROUP);
    const end = storage.feeds()[0]?.end;
    if (end === undefined) throw new Error(`node ${id} knows no range`);
    await storage.settled();
    const directory = `${this.nodes.directory(id)}/range-${end.index}`;
    await storage.exportRange(FEED, end, directory);
    const { disk, clock } = this.#ports.get(id) ?? {};
    if (disk === undefined || clock === undefined) throw new Error(`node ${id} runs`);
    const reader = await RangeReader.open({
      ...{ disk, clock, group: GROUP, directory, blockRows: 100, encoderVersion: 2 },
      slotStrategy: { name: "device-hash", slotCount: 10_000, salt: 2333 },
    });
    let rows = 0;
    for await (const item of reader.items()) if (item.kind === "rows") rows += openBlock(item.block).rows;
    return { end, rows };
  }
}

it("gives a sync target the same ranges on every replica, whoever leads, and an idle group stays quiescent", async () => {
  const world = new World();
  const { nodes } = world;
  const during = <T>(work: Promise<T>) => nodes.during(work);
  await during(Promise.all(IDS.map((id) => world.start(id))));
  await world.isReady();
  await expect(during(world.next(2))).rejects.toMatchObject({ code: "BORDER_UNKNOWN" });
  const { coordinator } = world.node(1).cluster;
  await during(
    coordinator.writeMeta(undefined, { kind: "createFeed", id: FEED, name: "centre", settings: { kind: "sync" } }),
  );
  await nodes.until("all nodes know the feed", () =>
    IDS.every((id) => world.node(id).cluster.metaState.feeds.length > 0),
  );
  expect(await during(world.next(2))).toBe("idle");
  await during(world.write(0, 10));
  await during(world.turnEnds());
  expect(await during(world.next(3))).toBe("range");
  await during(world.write(10, 5));
  // A repeated request returns the same range, even under another leader.
  const first = await during(world.read(1));
  nodes.kill(world.leader);
  await nodes.until("another node leads", () =>
    Array.from(nodes.running.values()).some((node) => replicaOf(node, GROUP).raft.status().leaderReady),
  );
  const { leader } = world;
  expect(await during(world.next(leader))).toBe("range");
  expect(await during(world.read(leader))).toEqual(first);
  expect(first.rows).toBe(10);
  world.has = first.end;
  expect(await during(world.next(leader))).toBe("range");
  const second = await during(world.read(leader));
  expect(second.rows).toBe(5);
  world.has = second.end;
  expect(await during(world.next(leader))).toBe("idle");
  const { appliedIndex } = replicaOf(world.node(leader), GROUP).storage;
  expect(await during(world.next(leader))).toBe("idle");
  expect(replicaOf(world.node(leader), GROUP).storage.appliedIndex).toBe(appliedIndex);
  world.has = { index: second.end.index, name: 1 };
  await expect(during(world.next(leader))).rejects.toMatchObject({ code: "BORDER_UNKNOWN" });

  await during(world.node(leader).cluster.coordinator.writeMeta(undefined, { kind: "dropFeed", name: "centre" }));
  const { storage } = replicaOf(world.node(leader), GROUP);
  await nodes.until("the group has forgotten the feed", () => storage.feeds().length === 0, 120_000);
});

it("lets one sync client copy a group, preferring the leader's, and none while the target is paused", async () => {
  const world = new World();
  const { nodes } = world;
  const during = <T>(work: Promise<T>) => nodes.during(work);
  await during(Promise.all(IDS.map((id) => world.start(id))));
  await world.isReady();
  const { leader } = world;
  const [first = 0, second = 0] = IDS.filter((id) => id !== leader);
  const { coordinator } = world.node(leader).cluster;
  await during(
    coordinator.writeMeta(undefined, { kind: "createFeed", id: FEED, name: "c", settings: { kind: "sync" } }),
  );
  await nodes.until("all nodes know the feed", () =>
    IDS.every((id) => world.node(id).cluster.metaState.feeds.length > 0),
  );
  await during(world.write(0, 10));
  const next = (by: number) => during(world.next(by, 60_000));
  expect([await next(first), await next(second), await next(leader)]).toEqual(["range", "elsewhere", "elsewhere"]);
  const { end } = await during(world.read(leader));
  // A client's progress counts, whichever client copies the group by now.
  world.has = end;
  expect(await next(second)).toBe("elsewhere");
  const { storage } = replicaOf(world.node(leader), GROUP);
  expect(storage.feeds()).toMatchObject([{ done: end, end: undefined }]);
  expect(storage.feeds()[0]?.done?.flushedMs).toBeGreaterThan(0);
  expect([await next(first), await next(leader), await next(first)]).toEqual(["idle", "idle", "elsewhere"]);

  await during(world.write(10, 1));
  const pause = (isPaused: boolean) =>
    during(coordinator.writeMeta(undefined, { kind: "pauseFeed", name: "c", isPaused }));
  await pause(true);
  expect(await next(leader)).toBe("idle");
  await pause(false);
  // A client that only observes changes nothing.
  const entries = storage.appliedIndex;
  expect(await during(world.next(first, 0))).toBe("range");
  expect([storage.appliedIndex, storage.feeds()[0]?.end]).toEqual([entries, undefined]);
  expect(await next(leader)).toBe("range");
  expect(await during(world.next(first, 0))).toBe("range");
  expect(await next(leader)).toBe("range");
});

it("reports how far a sync target lags, and what it refused", async () => {
  const world = new World();
  const { nodes } = world;
  const during = <T>(work: Promise<T>) => nodes.during(work);
  const pass = (seconds: number) => nodes.world.scheduler.runUntil(() => false, nodes.world.nowMs + seconds * 1000);
  await during(Promise.all(IDS.map((id) => world.start(id))));
  await world.isReady();
  const { leader } = world;
  const { cluster } = world.node(leader);
  const { coordinator } = cluster;
  const statusAt = (id: number) => replicaIn(world.node(id).cluster.localStatus(), GROUP)?.feeds;
  expect(statusAt(leader)).toBeUndefined();
  await during(
    coordinator.writeMeta(undefined, { kind: "createFeed", id: FEED, name: "c", settings: { kind: "sync" } }),
  );
  expect(statusAt(leader)).toEqual([{ feed: FEED, bytesBehind: 0, secondsBehind: 0 }]);
  await during(world.write(0, 1000));
  const [status] = statusAt(leader) ?? [];
  expect(status).toEqual({ feed: FEED, bytesBehind: expect.any(Number) });
  expect(status?.bytesBehind).toBeGreaterThan(100);
  await during(world.next(leader));
  world.has = replicaOf(world.node(leader), GROUP).storage.feeds()[0]?.end;
  const refused = [1, 2, 3, 4].map((n) => ({ path: `root.a.d.s${n}`, reason: "another type" }));
  const note = utf8Bytes(JSON.stringify({ refused, moreRefused: 5 }));
  await during(coordinator.nextRange({ group: GROUP, id: FEED, has: world.has, note, everyMs: 1 }));
  const { index, name } = world.has ?? {};
  const complete = {
    ...{ feed: FEED, done: { index, name }, bytesBehind: 0, secondsBehind: 0, secondsSilent: 0 },
    refused: { count: 9, newest: refused.slice(1).reverse() },
  };
  expect(statusAt(leader)).toEqual([complete]);
  // The lag of a row after a long idle period does not include that period.
  await pass(100);
  await during(world.write(1000, 1));
  await pass(30);
  const behind = statusAt(leader)?.[0]?.secondsBehind;
  expect(behind).toBeGreaterThanOrEqual(29);
  expect(behind).toBeLessThan(45);
  for (const id of IDS) if (id !== leader) expect(statusAt(id)).toBeUndefined();
});

it("ingests what another cluster sends in all groups exactly once, whatever dies meanwhile", async () => {
  const world = new World();
  const { nodes } = world;
  await nodes.during(Promise.all(IDS.map((id) => world.start(id))));
  await world.isReady();
  const devices = Array.from({ length: 40 }, (_, i) => `root.far.d${i}`);
  const rows: readonly ImportItem[] = devices.map((device, i) => {
    const times = { base: 0n, offsets: new Float64Array([1, 2]) };
    const columns = [{ type: DataType.INT32, values: new Int32Array([3, 4]), present: undefined }];
    const place = { major: 2 + i, minor: 1 };
    return { kind: "rows", place, device, measurements: ["s"], block: encodeBlock({ rows: 2, times, columns }) };
  });
  const send = (by: number, items: readonly ImportItem[]) =>
    world.node(by).cluster.data.write(
      {
        kind: "import",
        origin: { feed: FEED, group: 7 },
        feedPosition: { index: 9, name: 8 },
        cut: 1,
        splits: [],
        items,
      },
      undefined,
    );
  await expect(nodes.during(send(1, rows))).rejects.toMatchObject({ code: "SESSION_UNKNOWN" });
  const { coordinator } = world.node(1).cluster;
  const source = { feed: FEED, clusterUuid: "edge", clusterName: "edge", targetPath: "root", passesOn: [] };
  await nodes.during(coordinator.writeMeta(undefined, { kind: "noteSource", ...source }));
  await nodes.until("all nodes know the source", () =>
    IDS.every((id) => world.node(id).cluster.metaState.sources.size > 0),
  );
  expect(await nodes.during(send(1, rows.slice(0, 30)))).toMatchObject({ affected: 60 });
  const dying = send(1, rows);
  nodes.kill(3);
  await nodes.during(dying);
  expect(await nodes.during(send(2, rows))).toMatchObject({ affected: 0 });
  const patterns = [new PathPattern("root.far.**")];
  expect(await nodes.during(world.node(1).cluster.data.delete({ kind: "series", patterns }, undefined))).toMatchObject({
    affected: 40,
  });
  expect(await nodes.during(send(1, rows))).toMatchObject({ affected: 0 });

  const range = { dropsSeries: true, from: 0n, to: 0n };
  const gone = { kind: "deletion", place: { major: 0, minor: 1 }, device: "root.gone.d", measurements: ["s"] } as const;
  await nodes.during(send(1, [{ ...gone, ...range }]));
  expect(world.node(1).cluster.metaState.storageGroups).toEqual(["root.far"]);

  const storages = () => Array.from(nodes.running.values(), (node) => replicaOf(node, GROUP).storage);
  await nodes.world.scheduler.runUntil(() => false, nodes.world.nowMs + 120_000);
  expect(storages().every((storage) => storage.sources().includes(FEED))).toBe(true);
  await nodes.during(coordinator.writeMeta(undefined, { kind: "forgetSource", feed: FEED }));
  await nodes.until("all groups forget it", () => storages().every((one) => one.sources().length === 0), 120_000);
});
