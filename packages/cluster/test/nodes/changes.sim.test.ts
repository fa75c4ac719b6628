import {
  type ChangeReader,
  type ClusterNode,
  type ClusterOptions,
  NEWEST_CLUSTER_VERSION,
  type Position,
} from "@ringtide/cluster";
import { MIN_TIME } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { AwaitedReaders } from "../../src/data/awaited-readers.ts";
import { ALL_SERIES, deletePoints, readPoints, within, writePoints } from "../support/changes.ts";
import { FAST_ELECTIONS, GROUP, newRequest } from "../support/nodes.ts";
import { simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

const HOUR = 3_600_000n;
const A = "root.db.a";
const B = "root.db.b";

async function form(nodes: VirtualNodes, count: number, changes: Partial<ClusterOptions> = {}): Promise<ClusterNode> {
  await nodes.form(count, { ...FAST_ELECTIONS, ...changes });
  await nodes.until("all know the version", () =>
    nodes.all.every(
      ({ cluster }) => cluster.metaState.clusterVersion === (changes.clusterVersion ?? NEWEST_CLUSTER_VERSION),
    ),
  );
  return nodes.node(1);
}

it("reports the changes of all groups through any node, and stays exact after a failover", () =>
  simulate(async (nodes) => {
    const one = await form(nodes, 3);
    const reader: ChangeReader = { name: "reader", prefixes: ["root"], position: undefined };
    for (const { cluster } of nodes.all) cluster.changes.addReaders(() => [reader]);
    const devices = Array.from({ length: 12 }, (_, i) => `root.db.d${i}`);
    const rowsAt = (time: bigint) => devices.map((device) => [device, time] as const);
    await writePoints(one, rowsAt(HOUR));
    await nodes.pass(2500);
    const position = await one.cluster.changes.now(within(nodes));
    await writePoints(one, rowsAt(HOUR + 1n));
    await deletePoints(one, "root.db.d0", HOUR + 1n, HOUR + 1n);
    nodes.kill(1);

    const { changes } = nodes.node(2).cluster;
    const found = await changes.since({ position, patterns: ALL_SERIES }, within(nodes));
    const spans = [{ from: HOUR + 1n, to: HOUR + 1n }];
    expect(new Set(found.devices)).toEqual(new Set(devices.map((device) => ({ device, spans, isExact: true }))));
    expect(found).toMatchObject({ deletions: [{ kind: "delete", devices: [{ path: "root.db.d0" }] }], gaps: [] });
    const next = await changes.since({ position: found.position, patterns: ALL_SERIES }, within(nodes));
    expect(next).toMatchObject({ devices: [], deletions: [], gaps: [] });
    expect(await changes.horizons(ALL_SERIES, within(nodes))).toEqual([]);
  }));

it("follows each part of a split from its own position", () =>
  simulate(async (nodes) => {
    const one = await form(nodes, 1);
    const { changes, coordinator, data, metaState } = one.cluster;
    const beforeSplit = await changes.now(within(nodes));
    await coordinator.writeMeta(undefined, { kind: "splitGroups", parts: 2 });
    await nodes.until("the group has split", () => metaState.table.groups.length === 2);
    const devices = Array.from({ length: 20 }, (_, i) => `root.db.d${i}`);
    const inParent = devices.find((device) => data.placeOf(device).group === GROUP) as string;
    const inPart = devices.find((device) => data.placeOf(device).group !== GROUP) as string;
    for (let time = 0n; time < 10n; time++) await writePoints(one, [[inParent, time]]);
    const afterSplit = await changes.now(within(nodes));
    await writePoints(one, [[inPart, 1n]]);
    const devicesSince = async (position: Position) =>
      (await changes.since({ position, patterns: ALL_SERIES }, within(nodes))).devices.map(({ device }) => device);
    expect(await devicesSince(beforeSplit)).toEqual([inParent, inPart]);
    expect(await devicesSince(afterSplit)).toEqual([inPart]);
  }));

it("sends changes and horizons that exceed a page", () =>
  simulate(async (nodes) => {
    const one = await form(nodes, 1);
    const { changes } = one.cluster;
    const devices = Array.from({ length: 150 }, (_, i) => `root.db.${"d".repeat(8000)}${i}`);
    const position = await changes.now(within(nodes));
    const points = devices.map((device) => [device, 5n] as const);
    await writePoints(one, points);
    for (const to of [5n, 6n]) await deletePoints(one, "root.db", MIN_TIME, to);
    const found = await changes.since({ position, patterns: ALL_SERIES }, within(nodes));
    const numberOf = (path: string): number => devices.indexOf(path);
    const numbers = Array.from(devices.keys());
    const sorted = (paths: readonly string[]) => paths.map(numberOf).sort((a, b) => a - b);
    expect(sorted(found.devices.map(({ device }) => device))).toEqual(numbers);
    for (const to of [5n, 6n]) {
      const deletions = found.deletions.filter((deletion) => deletion.to === to);
      expect(sorted(deletions.flatMap((deletion) => deletion.devices.map(({ path }) => path)))).toEqual(numbers);
    }
    expect(found.gaps).toEqual([{ device: undefined, from: 5n, to: 5n, cause: "trimmed" }]);
    expect(sorted((await changes.horizons(ALL_SERIES, within(nodes))).map(({ path }) => path))).toEqual(numbers);
  }));

it("refuses the requests that a fence has acknowledged", () =>
  simulate(async (nodes) => {
    const one = await form(nodes, 1);
    await writePoints(one, [[A, 1n]]);
    const earlier = newRequest();
    await one.cluster.changes.fence({ ...earlier, sequence: 101, acknowledged: 100 });
    const rows = [{ device: A, time: 2n, measurements: ["s"], values: [{ kind: "integer", value: 1n } as const] }];
    await expect(one.cluster.data.write({ kind: "rows", rows }, earlier)).rejects.toMatchObject({
      code: "OUTCOME_UNKNOWN",
    });
    expect(await readPoints(nodes, one, A)).toHaveLength(1);
  }));

/** Writes an old row for two devices in a file each, and lets both expire. */
async function withExpiredRows(
  nodes: VirtualNodes,
  readerOf: (between: ChangeReader["position"], old: bigint) => ChangeReader,
) {
  const one = await form(nodes, 1);
  const { changes, coordinator, data } = one.cluster;
  const old = BigInt(nodes.clock.wallMs()) - 2400n * HOUR;
  await writePoints(one, [[A, old]]);
  await data.flush();
  const position = await changes.now(within(nodes));
  await writePoints(one, [[B, old + HOUR]]);
  await data.flush();
  const readers = [readerOf(position, old)];
  changes.addReaders(() => readers);
  await coordinator.writeMeta(newRequest(), { kind: "setTtl", path: "root.db", ttlMs: Number(HOUR) });
  await nodes.poll("the first row has expired", async () => (await readPoints(nodes, one, A)).length === 0);
  await nodes.pass(5000);
  return { one, position, readers };
}

it("lets expiry wait for the rows that a reader has not seen, however old they are", () =>
  simulate(async (nodes) => {
    const { one, position, readers } = await withExpiredRows(nodes, (between) => ({
      name: "reader",
      prefixes: ["root.db"],
      position: between,
    }));
    const { changes } = one.cluster;
    expect(await readPoints(nodes, one, B)).toHaveLength(1);
    const found = await changes.since({ position, patterns: ALL_SERIES }, within(nodes));
    expect(found).toMatchObject({ devices: [{ device: B }], deletions: [], gaps: [] });

    readers[0] = { name: "reader", prefixes: ["root.db"], position: found.position };
    await nodes.poll("the second row has expired", async () => (await readPoints(nodes, one, B)).length === 0);
    expect((await changes.since({ position: found.position, patterns: ALL_SERIES }, within(nodes))).gaps).toEqual([]);
    const { gaps } = await changes.since({ position, patterns: ALL_SERIES }, within(nodes));
    expect(gaps).toMatchObject([{ device: B, cause: "expired" }]);
    expect((await changes.horizons(ALL_SERIES, within(nodes))).map(({ path }) => path)).toEqual([A, B]);
  }));

it("lets expiry wait for the windows that a reader has not computed", () =>
  simulate(async (nodes) => {
    const { one, readers } = await withExpiredRows(nodes, (_, old) => ({
      name: "reader",
      prefixes: ["root.db"],
      position: undefined,
      needsFrom: old + HOUR,
    }));
    expect(await readPoints(nodes, one, B)).toHaveLength(1);
    readers[0] = { name: "reader", prefixes: ["root.other"], position: undefined, needsFrom: MIN_TIME };
    await nodes.poll("the second row has expired", async () => (await readPoints(nodes, one, B)).length === 0);
  }));

it("stops waiting for a reader that has not moved for 7 days, and waits again once it moves", () =>
  simulate(async (nodes) => {
    const one = await form(nodes, 1);
    const first = await one.cluster.changes.now(within(nodes));
    await writePoints(one, [[A, 1n]]);
    const second = await one.cluster.changes.now(within(nodes));
    await writePoints(one, [[A, 2n]]);
    let uptimeMs = 0;
    let reader: ChangeReader = { name: "reader", prefixes: ["root"], position: first, needsFrom: 5n };
    const awaited = new AwaitedReaders({
      clock: { monotonicMs: () => uptimeMs },
      storage: () => nodes.replica(1).storage,
      readers: () => [reader],
      slots: () => [[0, 10_000]],
    });
    const stateAfter = (days: number) => {
      uptimeMs = days * 86_400_000;
      return [awaited.indexes().length, awaited.limit([{ path: "root.db", from: 100n }])[0]?.from];
    };
    expect(stateAfter(100)).toEqual([1, 5n]);
    expect(stateAfter(106.9)).toEqual([1, 5n]);
    expect(stateAfter(107)).toEqual([0, 100n]);
    reader = { ...reader, position: second, needsFrom: 6n };
    expect(stateAfter(108)).toEqual([1, 6n]);
  }));

it("compacts files across a saved position only for FULL MERGE", () =>
  simulate(async (nodes) => {
    const one = await form(nodes, 1, { compactionFiles: 4 });
    const { changes, data } = one.cluster;
    for (let time = 0n; time < 6n; time++) {
      const position = time === 2n ? await changes.now(within(nodes)) : undefined;
      if (position !== undefined) changes.addReaders(() => [{ name: "reader", prefixes: ["root"], position }]);
      await writePoints(one, [[A, time]]);
      await data.flush();
      await nodes.pass(1100);
    }
    const { storage } = nodes.replica(1);
    await nodes.until("a tier is compacted", () => storage.files().length < 6);
    expect(storage.files()).toMatchObject([{ points: 1 }, { points: 1 }, { points: 4 }]);
    await data.compactFiles(true);
    await storage.compacted();
    expect(storage.files()).toMatchObject([{ points: 6 }]);
  }));

it("stores nothing new before version 7, and then puts the horizons at the first points", () =>
  simulate(async (nodes) => {
    const one = await form(nodes, 1, { clusterVersion: 6 });
    await writePoints(one, [
      [A, 1n],
      [A, 20n],
    ]);
    await deletePoints(one, A, MIN_TIME, 9n);
    await expect(one.cluster.changes.now(within(nodes))).rejects.toMatchObject({ code: "UNSUPPORTED" });
    expect(await nodes.replica(1, GROUP).storage.changes.horizons(ALL_SERIES)).toEqual([]);

    await nodes.stop(1);
    const upgraded = await nodes.start(1, { changes: { clusterVersion: NEWEST_CLUSTER_VERSION } });
    await nodes.until("the group has a history", () => nodes.replica(1).storage.changes.hasBegun);
    await writePoints(upgraded, [
      [A, 15n],
      [B, 15n],
    ]);
    expect(await upgraded.cluster.changes.horizons(ALL_SERIES, within(nodes))).toEqual([{ path: A, time: 20n }]);
  }));
