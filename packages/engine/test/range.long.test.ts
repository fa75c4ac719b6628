import { join } from "node:path";
import { type Disk, wrapDisk, wrapFile } from "@ringtide/common";
import { createDisk, systemClock } from "@ringtide/common/node";
import { DataType, NEWEST_ENCODER_VERSION } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { FeedPosition, ImportItem } from "../src/api.ts";
import { divideItem, ITEM_ROOM } from "../src/commands/divide.ts";
import { RangeReader } from "../src/snapshot/range-reader.ts";
import { insert, rowsFrom, useDirectories, useHosts } from "./support/fixtures.ts";
import { GROUP, type Host, SLOT_STRATEGY } from "./support/host.ts";

const start = useHosts();
const directories = useDirectories();
const FEED = 7;

/** Flushes with a new feed position, and reports the consumer's position to the group. */
async function close(host: Host, name: number, has?: FeedPosition): Promise<FeedPosition> {
  host.append({ close: { feedPosition: name, news: [{ id: FEED, has, note: undefined }], flushedMs: 0, gone: [] } });
  await host.engine.settled();
  return { index: host.log.length, name };
}

async function itemsOf(directory: string): Promise<readonly ImportItem[]> {
  const options = { disk: createDisk(), clock: systemClock, group: GROUP, directory, slotStrategy: SLOT_STRATEGY };
  const reader = await RangeReader.open({ ...options, blockRows: 100, encoderVersion: NEWEST_ENCODER_VERSION });
  return Array.fromAsync(reader.items());
}

it("yields items in ascending position, also when an older device has gained a series", async () => {
  const host = await start();
  const series = (path: string) => ({ path, type: DataType.INT32, encoding: "PLAIN", compression: "" });
  for (const path of ["root.a.s", "root.b.s", "root.c.s", "root.a.t", "root.b.t"])
    host.apply({ kind: "createSeries", series: [series(path)] });
  insert(host, rowsFrom(0, 5, "root.d"), rowsFrom(0, 5, "root.e"));
  const end = await close(host, 1);
  const directory = join(directories(), "range");
  await host.engine.exportRange(FEED, end, directory);
  const places = (await itemsOf(directory)).map(({ place }) => place);
  expect(places).toHaveLength(9);
  expect(places).toEqual(places.toSorted((a, b) => a.major - b.major || a.minor - b.minor));
});

it("exports no range that its feed has passed while the files were hard-linked", async () => {
  const host = await start();
  insert(host, rowsFrom(0, 5));
  const first = await close(host, 1);
  host.apply({ kind: "deleteData", patterns: ["root.**"], from: 0n, to: 1n });
  const second = await close(host, 2, first);
  const exported = host.engine.exportRange(FEED, second, join(directories(), "range"));
  // Another client has transferred the same range meanwhile, so the group drops its deletions.
  await close(host, 3, second);
  await expect(exported).rejects.toMatchObject({ code: "BORDER_UNKNOWN" });
});

/** A disk that counts the bytes that are read. */
function countingDisk(): { readonly disk: Disk; readonly read: () => number } {
  const disk = createDisk();
  let bytes = 0;
  const open: Disk["open"] = async (path, mode) => {
    const file = await disk.open(path, mode);
    return wrapFile(file, {
      read: async (into, position) => {
        bytes += into.length;
        return file.read(into, position);
      },
    });
  };
  return { disk: wrapDisk(disk, { open }), read: () => bytes };
}

/** Rows with values that take their full size. */
function noise(from: number, count: number, device: string) {
  return rowsFrom(from, count, device, (time) => Math.sin(time) * time);
}

it("reports the same progress after a restart as without one", async () => {
  const host = await start({ blockRows: 512 });
  // Each file has other devices, and one device takes most of the last file.
  for (const device of ["root.a", "root.b", "root.c"]) {
    insert(host, noise(0, 512, device), noise(0, 512, `${device}2`));
    await host.flushMemtable();
  }
  for (let at = 0; at < 8; at++) insert(host, noise(at * 512, 512, "root.d"));
  const end = await close(host, 1);
  const directory = join(directories(), "range");
  await host.engine.exportRange(FEED, end, directory);
  const options = { disk: createDisk(), clock: systemClock, group: GROUP, directory, slotStrategy: SLOT_STRATEGY };
  const progressAfter = async (after?: ImportItem["place"]) => {
    const reader = await RangeReader.open({ ...options, blockRows: 512, encoderVersion: NEWEST_ENCODER_VERSION });
    const steps = [];
    for await (const { kind, place } of reader.items({ after }))
      if (kind === "rows") steps.push({ place, percent: Math.round((100 * reader.doneBytes) / reader.totalBytes) });
    return steps;
  };
  const whole = await progressAfter();
  for (const [i, { place }] of whole.entries()) expect(await progressAfter(place)).toEqual(whole.slice(i + 1));
  const percents = whole.map(({ percent }) => percent);
  expect(percents).toEqual(percents.toSorted((a, b) => a - b));
  expect(percents.at(-1)).toBeGreaterThan(90);
});

it("resumes after any position, and reads little of what precedes it", async () => {
  const host = await start({ blockRows: 64 });
  // Blocks that overlap nothing are copied, the others are merged.
  for (let at = 0; at < 40; at++) insert(host, noise(at * 640, 640, "root.a"), rowsFrom(at, 30, "root.b"));
  host.apply({ kind: "deleteData", patterns: ["root.b"], from: 5n, to: 9n });
  await close(host, 1);
  const first = { index: host.log.length, name: 1 };
  for (let at = 0; at < 40; at++) insert(host, noise(at * 640, 640, "root.c"), rowsFrom(at, 30, "root.b"));
  host.apply({ kind: "deleteData", patterns: ["root.a"], from: 5n, to: 9n });
  host.apply({ kind: "deleteData", patterns: ["root.b", "root.c"], from: 5n, to: 9n });
  const end = await close(host, 2, first);
  const directory = join(directories(), "range");
  await host.engine.exportRange(FEED, end, directory);

  const { disk, read } = countingDisk();
  const options = { disk, clock: systemClock, group: GROUP, directory, slotStrategy: SLOT_STRATEGY };
  const reader = await RangeReader.open({ ...options, blockRows: 64, encoderVersion: NEWEST_ENCODER_VERSION });
  const opened = read();
  const all = await Array.fromAsync(reader.items());
  const whole = read() - opened;
  expect(
    Map.groupBy(all, ({ kind }) => kind)
      .keys()
      .toArray(),
  ).toEqual(["deletion", "series", "rows"]);
  expect(reader.doneBytes).toBe(reader.totalBytes);
  for (const [i, { place }] of all.entries())
    expect(await Array.fromAsync(reader.items({ after: place }))).toEqual(all.slice(i + 1));
  const before = read();
  expect(await Array.fromAsync(reader.items({ after: all.at(-1)?.place ?? { major: 0, minor: 0 } }))).toEqual([]);
  expect(read() - before).toBeLessThan(whole / 4);
  const only = await Array.fromAsync(reader.items({ takes: (device) => device === "root.b" }));
  expect(only).toEqual(all.filter(({ device }) => device === "root.b"));
  const again = await RangeReader.open({ ...options, blockRows: 64, encoderVersion: NEWEST_ENCODER_VERSION });
  expect(again.cut).toBe(reader.cut);
});

it("yields a partly applied item again, also the last one of a device", async () => {
  const host = await start({ blockRows: 64 });
  insert(host, noise(0, 640, "root.a"), noise(0, 30, "root.b"));
  host.apply({ kind: "deleteData", patterns: ["root.*"], from: 5n, to: 9n });
  const end = await close(host, 1);
  const directory = join(directories(), "range");
  await host.engine.exportRange(FEED, end, directory);
  const options = { disk: createDisk(), clock: systemClock, group: GROUP, directory, slotStrategy: SLOT_STRATEGY };
  const reader = await RangeReader.open({ ...options, blockRows: 64, encoderVersion: NEWEST_ENCODER_VERSION });
  const all = await Array.fromAsync(reader.items());
  const rowsAt = all.findIndex(({ kind }) => kind === "rows");
  expect(all.length - rowsAt).toBeGreaterThan(3);
  for (const [i, item] of all.entries()) {
    if (i < rowsAt) continue;
    for (let [first, rest] = divideItem(item) ?? []; first !== undefined; [first, rest] = divideItem(rest) ?? []) {
      expect(await Array.fromAsync(reader.items({ after: first.place }))).toEqual(all.slice(i));
      if (rest === undefined) break;
    }
  }
});

it("has another `cut` when the group has dropped some retained deletions", async () => {
  const host = await start();
  // One deletion of this device takes a MiB, and the group keeps 64.
  const names = Array.from({ length: 1024 }, (_, i) => `s${i}`.padEnd(1000, "x"));
  const series = names.map((name) => ({
    ...{ path: `root.a.${name}`, type: DataType.INT32, encoding: "", compression: "" },
  }));
  host.apply({ kind: "createSeries", series });
  const forget = (to: bigint) => host.apply({ kind: "deleteData", patterns: ["root.a"], from: 0n, to });
  const first = await close(host, 1);
  for (let to = 1n; to <= 8n; to++) forget(to);
  const end = await close(host, 2, first);
  const deletionsIn = async (name: string) => {
    const directory = join(directories(), name);
    await host.engine.exportRange(FEED, end, directory);
    const reader = await RangeReader.open({
      ...{ disk: createDisk(), clock: systemClock, group: GROUP, directory, slotStrategy: SLOT_STRATEGY },
      encoderVersion: NEWEST_ENCODER_VERSION,
    });
    return { cut: reader.cut, items: await Array.fromAsync(reader.items()) };
  };
  const before = await deletionsIn("before");
  expect(before.items).toHaveLength(8);
  for (let to = 9n; to <= 68n; to++) forget(to);
  await close(host, 3);
  const after = await deletionsIn("after");
  expect(after.items).toEqual(
    before.items.slice(5).map((item, i) => ({ ...item, place: { major: 0, minor: (i + 1) * ITEM_ROOM } })),
  );
  // Otherwise a consumer that has three deletions would mistake these for the same ones, and skip them.
  expect(after.cut).not.toBe(before.cut);
});
