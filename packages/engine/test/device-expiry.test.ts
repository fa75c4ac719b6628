import { SEED, SeededRandom } from "@ringtide/testkit/testing";
import { DataType } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { lastOfDevice, statisticsOfDevice } from "../../../test/support/device-reads.ts";
import type { EmptyDevices, SeriesDefinition } from "../src/api.ts";
import { encodeCommand } from "../src/commands/commands.ts";
import { collect, range } from "./support/blocks.ts";
import { ALWAYS, expectedRows, insert, rows, rowsFrom, useHosts } from "./support/fixtures.ts";
import type { Host } from "./support/host.ts";

const start = useHosts();
const CUTOFF = 100n;
const [OLD, LIVE] = ["root.sg.old", "root.sg.live"];

function find(host: Host, feeds: readonly number[] = [], cutoff = CUTOFF): Promise<EmptyDevices[]> {
  return collect(
    host.engine.findEmptyDevices({ cutoffOf: (path) => (path.endsWith("kept") ? undefined : cutoff), feeds }),
  );
}

async function emptyPaths(host: Host, feeds: readonly number[] = []): Promise<string[]> {
  return (await find(host, feeds)).flatMap(({ devices }) => devices.map(({ path }) => path)).sort();
}

function expire(host: Host, devices: readonly string[], flushIndex = host.engine.checkpointIndex) {
  return host.append(encodeCommand(undefined, { kind: "expireDevices", devices, flushIndex }));
}

function create(host: Host, path: string, extras: Partial<SeriesDefinition> = {}): void {
  const series = [{ path, type: DataType.DOUBLE, encoding: "", compression: "", ...extras }];
  expect(host.apply({ kind: "createSeries", series }).ok).toBe(true);
}

async function flushForFeed(host: Host, feedPosition: number, has?: { index: number; name: number }): Promise<void> {
  host.append({ close: { feedPosition, flushedMs: 0, news: [{ id: 7, has, note: undefined }], gone: [] } });
  await host.engine.settled();
}

describe("the search for empty devices", () => {
  it("finds those with no point from the cutoff on, in files or in memory", async () => {
    const host = await start();
    insert(host, rowsFrom(0, 100, OLD), rowsFrom(0, 101, LIVE), rowsFrom(0, 1, "root.sg.kept"));
    insert(host, rowsFrom(0, 1, "root.sg.flushing"), rowsFrom(0, 1, "root.sg.open"));
    create(host, "root.sg.unused.s");
    expect(await emptyPaths(host)).toEqual([]);
    await host.flushMemtable();
    insert(host, rowsFrom(100, 1, "root.sg.flushing"));
    host.append("close");
    insert(host, rowsFrom(100, 1, "root.sg.open"));
    expect(await emptyPaths(host)).toEqual([OLD, "root.sg.unused"]);
  });

  it("finds a device with the units of a birth only on request, because earlier replicas would keep it", async () => {
    const host = await start();
    create(host, `${OLD}.s`);
    const alteration = { kind: "birthUnits", pairs: new Map([["s", "bar"]]) } as const;
    expect(host.apply({ kind: "alterSeries", path: `${OLD}.s`, alteration })).toEqual({ ok: true, affected: 1 });
    await host.flushMemtable();
    await host.restart();
    expect(await emptyPaths(host)).toEqual([]);
    const search = host.engine.findEmptyDevices({ cutoffOf: () => CUTOFF, feeds: [], takesBirthUnits: true });
    expect(await collect(search)).toMatchObject([{ devices: [{ path: OLD }] }]);
  });

  it("leaves out devices in a file that a feed lacks", async () => {
    const host = await start();
    insert(host, rowsFrom(0, 1, OLD));
    await host.flushMemtable();
    expect(await emptyPaths(host, [7])).toEqual([]);
    await flushForFeed(host, 5);
    const feedPosition = { index: host.engine.checkpointIndex, name: 5 };
    expect(await emptyPaths(host)).toEqual([]);
    await flushForFeed(host, 0, feedPosition);
    expect(await emptyPaths(host, [7])).toEqual([OLD]);
  });

  it("returns batches of at most 1,024, and sees rows that were flushed between two of them", async () => {
    const host = await start();
    const paths = range(0, 1100).map((i) => `root.sg.d${i}`);
    insert(host, ...paths.map((path) => rowsFrom(0, 1, path)));
    await host.flushMemtable();
    const search = host.engine.findEmptyDevices({ cutoffOf: () => CUTOFF, feeds: [] });
    const first = (await search.next()).value as EmptyDevices;
    expect(first.devices).toHaveLength(1024);
    const [revived = "", ...rest] = paths.filter((path) => !first.devices.some((one) => one.path === path));
    insert(host, rowsFrom(100, 1, revived));
    await host.flushMemtable();
    const [second] = await collect(search);
    expect(second?.devices.map(({ path }) => path).sort()).toEqual(rest.sort());
    expect(second?.flushIndex).toBe(host.engine.checkpointIndex);
  });
});

describe("expireDevices", () => {
  it("removes a device but not those below it, and a new one with its path starts empty", async () => {
    const host = await start();
    insert(host, rowsFrom(0, 5, OLD), rowsFrom(0, 5, `${OLD}.below`));
    await host.flushMemtable();
    expect(expire(host, [OLD, OLD, "root.sg.none"])).toEqual({ ok: true, affected: 1 });
    for (const prepare of [() => host.restart(), () => host.flushMemtable(), () => host.restart()]) {
      await prepare();
      expect(host.engine.schema.deviceCount).toBe(1);
      expect(await rows(host, `${OLD}.below`)).toEqual(expectedRows(0, 5));
    }
    insert(host, rowsFrom(200, 1, OLD));
    expect(await rows(host, OLD)).toEqual(expectedRows(200, 1));
  });

  it("does nothing after a later FLUSH, even one whose file is not written yet", async () => {
    const host = await start();
    insert(host, rowsFrom(0, 1, OLD));
    await host.flushMemtable();
    const covered = host.engine.checkpointIndex;
    insert(host, rowsFrom(200, 1, OLD));
    host.append("close");
    expect(expire(host, [OLD], covered)).toEqual({ ok: true, affected: 0 });
    await host.restart();
    expect(await rows(host, OLD)).toHaveLength(2);
  });

  it("skips devices with new rows, new series or a property", async () => {
    const host = await start();
    const pairs = new Map([["k", "v"]]);
    const extras = [
      { alias: "a" },
      { tags: pairs },
      { attributes: pairs },
      { settings: pairs },
      { template: "t" },
      { isAligned: true },
    ];
    const paths = extras.map((_, i) => `root.sg.d${i}`);
    for (const [i, path] of paths.entries()) create(host, `${path}.s`, extras[i]);
    insert(host, rowsFrom(0, 1, OLD), rowsFrom(0, 1, LIVE));
    await host.flushMemtable();
    insert(host, rowsFrom(200, 1, LIVE));
    create(host, `${OLD}.new`);
    expect(expire(host, [...paths, OLD, LIVE])).toEqual({ ok: true, affected: 0 });
    host.apply({ kind: "alterSeries", path: "root.sg.d1.s", alteration: { kind: "drop", keys: ["k"] } });
    await host.flushMemtable();
    expect(await emptyPaths(host)).toEqual(["root.sg.d1", OLD]);
  });

  it("leaves a device that reads take as empty, also once it is back with other series", async () => {
    const host = await start();
    insert(host, rowsFrom(0, 5, OLD));
    await host.flushMemtable();
    expire(host, [OLD]);
    const { engine } = host;
    const asked = { device: OLD, range: ALWAYS, signal: new AbortController().signal };
    for (const prepare of [() => undefined, () => create(host, `${OLD}.other`)]) {
      prepare();
      expect(await rows(host, OLD)).toEqual([]);
      expect(await collect(engine.pieces({ ...asked, measurement: "s" }))).toEqual([]);
      expect(await statisticsOfDevice(engine, { ...asked, measurements: ["s"] })).toEqual([[]]);
      expect(await lastOfDevice(engine, OLD, ["s"])).toEqual([undefined]);
    }
  });

  it("is not retained for feeds", async () => {
    const host = await start();
    insert(host, rowsFrom(0, 1, OLD));
    await flushForFeed(host, 5);
    await flushForFeed(host, 0, { index: host.engine.checkpointIndex, name: 5 });
    expect(expire(host, [OLD])).toEqual({ ok: true, affected: 1 });
    await host.flushMemtable();
    expect(host.engine.hasNewsAfter(host.engine.feeds()[0]?.done)).toBe(false);
  });

  it("loses no live point however late it arrives, and has the same effect on a replica that restarts", async () => {
    const random = new SeededRandom(SEED);
    const [leader, follower] = [await start(), await start()];
    const live = new Map<string, number>();
    let proposed: EmptyDevices[] = [];
    for (let step = 0; step < 200; step++) {
      const [dice, path] = [random.unit(), `root.sg.d${Math.floor(random.unit() * 40)}`];
      if (dice < 0.3) insert(leader, rowsFrom(0, 1, path));
      else if (dice < 0.5) {
        insert(leader, rowsFrom(100 + step, 1, path));
        live.set(path, (live.get(path) ?? 0) + 1);
      } else if (dice < 0.6) leader.append("close");
      else if (dice < 0.8) proposed = await find(leader);
      else
        for (const { devices, flushIndex } of proposed)
          expire(
            leader,
            devices.map((one) => one.path),
            flushIndex,
          );
      for (const entry of leader.log.slice(follower.log.length)) follower.append(entry);
      if (step % 20 === 0) await follower.restart();
    }
    for (const host of [leader, follower]) await host.flushMemtable();
    expect(follower.outcomes).toEqual(leader.outcomes);
    expect(follower.engine.stateDigests.at(-1)).toEqual(leader.engine.stateDigests.at(-1));
    for (const [path, count] of live)
      expect((await rows(leader, path)).filter(([time]) => (time as bigint) >= CUTOFF)).toHaveLength(count);
  });
});
