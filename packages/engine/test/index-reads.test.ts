import { rmSync } from "node:fs";
import { join } from "node:path";
import type { Disk } from "@ringtide/common";
import { DataType, MAX_STATISTICS_TEXT_BYTES } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { lastOfDevice, scanDevice, statisticsOfDevice } from "../../../test/support/device-reads.ts";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import type { TimeRange } from "../src/api.ts";
import { block, collect, range, rowsOf, type TestColumn } from "./support/blocks.ts";
import { ALWAYS, DEVICE, expectedRows, insert, rowsFrom, useHosts } from "./support/fixtures.ts";
import type { Host, HostOptions } from "./support/host.ts";
import { overriding } from "./support/overriding.ts";

const { signal } = new AbortController();
const start = useHosts();

/** Starts a host. `readsOf` runs a call, and returns the position in the file list of each disk read that it makes. */
async function startCounting(options: HostOptions = {}) {
  const real = unsyncedDisk();
  const paths: string[] = [];
  const disk: Disk = overriding(real, {
    open: async (path, mode) => {
      const file = await real.open(path, mode);
      return overriding(file, {
        read: (into, offset) => {
          paths.push(path);
          return file.read(into, offset);
        },
      });
    },
  });
  const host = await start({ blockRows: 20, ...options, disk });
  const readsOf = async (call: () => Promise<unknown>): Promise<number[]> => {
    paths.length = 0;
    await call();
    return paths.map((path) => host.engine.files().findIndex(({ name }) => path.endsWith(name)));
  };
  return { host, readsOf };
}

/** Writes a file with 100 rows in five blocks. Smaller blocks would be joined in memory. */
async function addFile(host: Host, from: number): Promise<void> {
  for (const i of range(0, 5)) insert(host, rowsFrom(from + 20 * i, 20));
  await host.flushMemtable();
}

function between(from: number, to: number): TimeRange {
  return { from: BigInt(from), to: BigInt(to) };
}

async function rowsIn(host: Host, times: TimeRange, measurements = ["s"]) {
  return rowsOf(
    await collect(scanDevice(host.engine, { device: DEVICE, measurements, range: times, descending: false, signal })),
  );
}

/** The count of each part that statistics answer with. */
async function countsIn(host: Host, times: TimeRange, device = DEVICE, measurement = "s") {
  const [parts] = await statisticsOfDevice(host.engine, { device, measurements: [measurement], range: times });
  return parts?.map(({ statistics }) => statistics.count);
}

function compactAll(host: Host): Promise<void> {
  return host.compact(host.engine.files().map(({ index }) => index));
}

describe("a read of a time range", () => {
  it("touches only the files that overlap it", async () => {
    const { host, readsOf } = await startCounting({ cacheBytes: 0 });
    for (const from of [0, 100, 200, 300]) await addFile(host, from);
    const times = between(180, 219);
    for (const read of [
      async () => expect(await rowsIn(host, times)).toEqual(expectedRows(180, 40)),
      async () => expect(await countsIn(host, times)).toEqual([20, 20]),
      () => collect(host.engine.pieces({ device: DEVICE, measurement: "s", range: times, signal })),
    ])
      expect(new Set(await readsOf(read))).toEqual(new Set([1, 2]));
  });

  it("finds the rows at the ends of blocks and files", async () => {
    const host = await start({ blockRows: 20 });
    for (const from of [-100, 0]) await addFile(host, from);
    const ends = [-100, -81, -80, -1, 0, 19, 20, 99];
    for (const from of ends)
      for (const to of ends.filter((end) => end >= from))
        expect(await rowsIn(host, between(from, to))).toEqual(expectedRows(from, to - from + 1));
  });

  it("fails if a file with unknown times is missing", async () => {
    const host = await start();
    for (const from of [0, 100]) await addFile(host, from);
    const [oldest] = host.engine.files();
    await host.stop();
    rmSync(join(host.filesDirectory, oldest?.name ?? ""));
    await host.open();
    const corrupt = { code: "DISK_CORRUPT" };
    await expect(rowsIn(host, between(190, 199))).rejects.toMatchObject(corrupt);
    await expect(countsIn(host, between(190, 199))).rejects.toMatchObject(corrupt);
    await expect(lastOfDevice(host.engine, DEVICE, ["s"])).rejects.toMatchObject(corrupt);
  });

  it("uses one summary for each file that it covers, and blocks elsewhere", async () => {
    const host = await start({ blockRows: 20 });
    for (const from of [0, 100, 200]) await addFile(host, from);
    expect(await countsIn(host, ALWAYS)).toEqual([100, 100, 100]);
    expect(await countsIn(host, between(60, 219))).toEqual([20, 20, 100, 20]);
  });
});

describe("the index cache", () => {
  const columns = (count: number, times: readonly number[]): TestColumn[] =>
    range(0, count).map((c) => [`s${c}`, DataType.DOUBLE, times.map((time) => time + c)]);

  it("holds a block of ten series in 750 bytes", async () => {
    const devices = range(0, 4).map((i) => `root.sg.d${i}`);
    const { host, readsOf } = await startCounting({ cacheBytes: devices.length * 100 * 750 });
    for (const i of range(0, 100)) {
      const times = range(20 * i, 20);
      insert(host, ...devices.map((device) => block(device, times.map(BigInt), ...columns(10, times))));
    }
    await host.flushMemtable();
    const count = async () => {
      for (const device of devices)
        for (const c of range(0, 10)) expect(await countsIn(host, ALWAYS, device, `s${c}`)).toEqual([2000]);
    };
    expect(await readsOf(count)).toHaveLength(devices.length);
    expect(await readsOf(count)).toEqual([]);
  });

  it("counts the texts of a summary", async () => {
    // The index has the text four times. The summary has it twice more, counted at two bytes a character.
    const text = "x".repeat(MAX_STATISTICS_TEXT_BYTES);
    const { host, readsOf } = await startCounting({ cacheBytes: 6 * text.length });
    for (const from of [0, 20])
      insert(host, block(DEVICE, range(from, 20).map(BigInt), ["s", DataType.TEXT, new Array(20).fill(text)]));
    await host.flushMemtable();
    const oneBlock = () => countsIn(host, between(0, 19));
    await oneBlock();
    expect(await readsOf(oneBlock)).toEqual([]);
    expect(await countsIn(host, ALWAYS)).toEqual([40]);
    expect(await readsOf(oneBlock)).toEqual([0]);
  });

  it.each([3, 40])("keeps the columns of blocks with %i series apart", async (width) => {
    const host = await start({ blockRows: 20 });
    for (const times of [range(0, 20), range(20, 20)])
      insert(host, block(DEVICE, times.map(BigInt), ...columns(width, times)));
    await host.flushMemtable();
    for (const c of [...range(0, width), ...range(0, width)])
      expect(await rowsIn(host, ALWAYS, [`s${c}`])).toEqual(range(0, 40).map((time) => [BigInt(time), time + c]));
  });
});

describe("the last value", () => {
  const lastIs =
    (host: Host, time: number, value = time) =>
    async () =>
      expect(await lastOfDevice(host.engine, DEVICE, ["s"])).toEqual([{ time: BigInt(time), value }]);

  it("is searched from the latest file back", async () => {
    const { host, readsOf } = await startCounting({ cacheBytes: 0 });
    for (const from of [0, 200, 100]) await addFile(host, from);
    expect(await readsOf(lastIs(host, 299))).toEqual([1]);
  });

  it("is the newer version, even if the older file ends later", async () => {
    const host = await start();
    insert(host, rowsFrom(5, 1), rowsFrom(900, 1, "root.sg.other"));
    await host.flushMemtable();
    insert(
      host,
      rowsFrom(5, 1, DEVICE, () => 7),
    );
    await host.flushMemtable();
    await lastIs(host, 5, 7)();
  });

  it("stays cached across flushes and compactions", async () => {
    const { host, readsOf } = await startCounting();
    for (const from of [100, 200]) await addFile(host, from);
    await lastIs(host, 299)();
    await compactAll(host);
    expect(await readsOf(lastIs(host, 299))).toEqual([]);
    await addFile(host, 0);
    expect(await readsOf(lastIs(host, 299))).toEqual([]);
    await addFile(host, 300);
    expect(await readsOf(lastIs(host, 399))).toEqual([2]);
  });

  it("follows a deletion that was compacted away between two reads", async () => {
    const host = await start();
    await addFile(host, 0);
    await lastIs(host, 99)();
    host.apply({ kind: "deleteData", patterns: [`${DEVICE}.s`], from: 50n, to: 99n });
    await host.flushMemtable();
    await compactAll(host);
    await lastIs(host, 49)();
  });
});
