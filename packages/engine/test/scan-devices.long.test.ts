import { rmSync } from "node:fs";
import { join } from "node:path";
import { type Clock, RingtideError, wrapDisk, wrapFile } from "@ringtide/common";
import { DataType } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import type { ScanBatch, ScanRequest } from "../src/scans.ts";
import { ANY_STATISTICS, lastOf, scanned } from "./scan-results.ts";
import { block, range } from "./support/blocks.ts";
import { HastyClock } from "./support/clocks.ts";
import { flipByte, regionsOf } from "./support/damage.ts";
import { ALWAYS, expectedRows, insert, noise, rowsFrom, useHosts } from "./support/fixtures.ts";
import type { Host, HostOptions } from "./support/host.ts";
import { overriding } from "./support/overriding.ts";

const start = useHosts();
const { signal } = new AbortController();
const S = [{ measurement: "s", type: DataType.DOUBLE }];

/** Encoder version 2 writes no packs, so each device has blocks of its own. */
const OWN_BLOCKS: HostOptions = { encoderVersionAt: () => 2 };

const devicesOf = (count: number) => range(0, count).map((at) => `root.sg.d${at}`);

function requestOf(devices: readonly string[], more: Partial<ScanRequest> = {}): ScanRequest {
  return { devices, seriesOf: () => S, range: ALWAYS, signal, ...more };
}

function insertAll(host: Host, devices: readonly string[], from: number): void {
  insert(host, ...devices.map((device) => rowsFrom(from, 3, device)));
}

/** Each file has three rows of each device. */
async function fleet(devices: readonly string[], files: number, options: HostOptions = {}): Promise<Host> {
  const host = await start(options);
  for (let file = 0; file < files; file++) {
    insertAll(host, devices, 3 * file);
    await host.flushMemtable();
  }
  return host;
}

describe("disk reads", () => {
  let reads = 0;
  let readBytes = 0;
  const real = unsyncedDisk();
  const disk = wrapDisk(real, {
    open: async (path, mode) => {
      const file = await real.open(path, mode);
      const read: typeof file.read = (into, offset) => {
        reads++;
        readBytes += into.length;
        return file.read(into, offset);
      };
      return wrapFile(file, { read });
    },
  });

  async function readsOf(count: number, options: HostOptions): Promise<Record<string, number>> {
    const devices = devicesOf(count);
    const { engine } = await fleet(devices, 3, { ...options, disk });
    const counted = async (read: () => Promise<unknown>, isCold = true) => {
      if (isCold) engine.clearCache();
      reads = 0;
      await read();
      return reads;
    };
    return {
      rows: await counted(() => scanned(engine, requestOf(devices))),
      again: await counted(() => scanned(engine, requestOf(devices)), false),
      statistics: await counted(() => scanned(engine, requestOf(devices, { statistics: ANY_STATISTICS }))),
      unneeded: await counted(() => scanned(engine, requestOf(devices, { needsBlock: () => false }))),
      recent: await counted(() => scanned(engine, requestOf(devices, { range: { from: 7n, to: 99n } }))),
      last: await counted(() => lastOf(engine, requestOf(devices))),
    };
  }

  it.each([
    [20, 0],
    [300, 6],
  ])("are two per needed file for %i devices, and %i in all when repeated", async (count, again) => {
    expect(await readsOf(count, OWN_BLOCKS)).toEqual({
      rows: 6,
      again,
      statistics: 3,
      unneeded: 3,
      recent: 2,
      last: 1,
    });
  });

  it("stay few if a scan needs only a small column of each device", async () => {
    const devices = devicesOf(1100);
    const times = range(0, 800);
    const host = await start({ ...OWN_BLOCKS, disk });
    const rows = block(
      "",
      times.map(BigInt),
      ["s", DataType.DOUBLE, times.map(() => 1)],
      ["large", DataType.DOUBLE, times.map(noise())],
    );
    for (const device of devices) insert(host, { ...rows, device });
    await host.flushMemtable();
    reads = 0;
    await scanned(host.engine, requestOf(devices, { range: { from: 0n, to: 1n } }));
    expect(reads).toBeGreaterThan(0);
    expect(reads).toBeLessThan(20);
  });

  it("do not repeat a directory that is not cached for each slice of a scan", async () => {
    const devices = devicesOf(1100);
    const { engine } = await fleet(devices, 1, { ...OWN_BLOCKS, disk, cacheBytes: 0 });
    // A slice has fewer devices if they have many series.
    const wide = [...S, ...range(0, 2000).map((at) => ({ measurement: `s${at}`, type: DataType.DOUBLE }))];
    const bytesOf = async (series: typeof S): Promise<number> => {
      readBytes = 0;
      await scanned(engine, requestOf(devices, { seriesOf: () => series, needsBlock: () => false }));
      return readBytes;
    };
    expect(await bytesOf(wide)).toBe(await bytesOf(S));
  });

  it.each([20, 300])("are two per needed pack for %i devices, and none when repeated", async (count) => {
    expect(await readsOf(count, {})).toEqual({ rows: 6, again: 0, statistics: 6, unneeded: 3, recent: 2, last: 2 });
  });
});

describe("a damaged file", () => {
  const devices = devicesOf(5);

  it.each(["header", "blocks", "index", "directory", "trailer"] as const)(
    "fails the reads that need its %s, and is marked for repair",
    async (region) => {
      const host = await fleet(devices, 2, OWN_BLOCKS);
      const name = host.engine.files()[1]?.name ?? "";
      const path = join(host.filesDirectory, name);
      const [from, to] = regionsOf(path)[region];
      const corrupt = { code: "DISK_CORRUPT", details: { file: name } };
      const damaged = () => host.engine.damagedFiles().map((file) => file.name);
      for (const at of [from, to - 1]) {
        flipByte(path, at);
        await host.restart();
        await expect(scanned(host.engine, requestOf(devices))).rejects.toMatchObject(corrupt);
        expect(damaged()).toEqual([name]);
        await host.restart();
        const last = lastOf(host.engine, requestOf(devices));
        if (region === "blocks") expect(await last).toEqual(devices.map(() => [{ time: 5n, value: 5 }]));
        else await expect(last).rejects.toMatchObject(corrupt);
        expect(damaged()).toEqual(region === "blocks" ? [] : [name]);
        flipByte(path, at);
      }
    },
  );

  it.each(["blocks", "index"] as const)("fails the reads that need the %s of a pack", async (region) => {
    const host = await fleet(devices, 2);
    const name = host.engine.files()[1]?.name ?? "";
    const path = join(host.filesDirectory, name);
    flipByte(path, regionsOf(path)[region][1] - 1);
    for (const read of [scanned, lastOf]) {
      await host.restart();
      const corrupt = { code: "DISK_CORRUPT", details: { file: name } };
      await expect(read(host.engine, requestOf(devices))).rejects.toMatchObject(corrupt);
      expect(host.engine.damagedFiles().map((file) => file.name)).toEqual([name]);
    }
  });

  it("that could not be opened is not skipped by time", async () => {
    const host = await fleet(devices, 1);
    insertAll(host, devices, 100);
    rmSync(join(host.filesDirectory, host.engine.files()[0]?.name ?? ""));
    await host.restart();
    const request = requestOf(devices, { range: { from: 100n, to: 200n } });
    await expect(scanned(host.engine, request)).rejects.toMatchObject({ code: "DISK_CORRUPT" });
    await expect(lastOf(host.engine, request)).rejects.toMatchObject({ code: "DISK_CORRUPT" });
  });
});

it("sees each device at one moment while rows are deleted, flushed and compacted", async () => {
  // More than a scan captures at a time.
  const devices = devicesOf(4200);
  const host = await fleet(devices, 1);
  insertAll(host, devices, 3);
  const release = host.engine.hold();
  let changed: Promise<void> | undefined;
  const change = async () => {
    host.apply({ kind: "deleteData", patterns: ["root.sg.*.s"], from: 2n, to: 3n });
    await host.flushMemtable();
    await host.compact(host.engine.files().map(({ index }) => index));
  };
  const found = await scanned(host.engine, requestOf(devices), () => {
    changed ??= change();
    return changed;
  });
  release();
  expect(host.engine.files()).toHaveLength(1);
  const states = new Set(found.map((one) => one?.rows.join(" ")));
  expect(states).toEqual(new Set([expectedRows(0, 6).join(" "), "0,0 1,1 4,4 5,5"]));
});

it("returns each pack as one batch, and the rows in memory as another", async () => {
  const devices = devicesOf(5);
  const host = await fleet(devices, 2);
  insertAll(host, devices, 6);
  const batches: string[] = [];
  for await (const batch of host.engine.scan(requestOf(devices, { range: { from: 1n, to: 6n } }))) {
    const { runs, rows } = batch as ScanBatch;
    batches.push(`${Array.from(runs.from, (from, run) => `${from}-${runs.to[run]}`).join(" ")} of ${rows}`);
  }
  expect(batches).toEqual([
    "1-3 4-6 7-9 10-12 13-15 of 15",
    "0-3 3-6 6-9 9-12 12-15 of 15",
    "0-1 1-2 2-3 3-4 4-5 of 5",
  ]);
});

it("finds no rows of a missing device, a missing series, or a series with another type", async () => {
  const { engine } = await fleet(devicesOf(2), 1);
  const series = [S, [{ measurement: "t", type: DataType.DOUBLE }], [{ measurement: "s", type: DataType.TEXT }], S];
  const devices = ["root.sg.none", "root.sg.d0", "root.sg.d0", "root.sg.d0"];
  const request = requestOf(devices, { seriesOf: (at) => series[at] ?? [] });
  expect((await scanned(engine, request)).map((one) => one?.rows)).toEqual([[], [], [], expectedRows(0, 3)]);
  expect(await lastOf(engine, request)).toEqual([[], [], [], [{ time: 2n, value: 2 }]]);
});

it("stops reading devices that are no longer needed, and throws the reason of an abort", async () => {
  const devices = devicesOf(5);
  const { engine } = await fleet(devices, 2);
  let needed = 3;
  const found = await scanned(engine, requestOf(devices, { needsDevice: (at) => at < needed }), async () => {
    needed = 1;
  });
  expect(found.map(({ rows }) => rows.length)).toEqual([6, 3, 3, 0, 0]);
  const reason = new RingtideError("QUERY_CANCELLED", "enough");
  const aborted = requestOf(devices, { signal: AbortSignal.abort(reason) });
  await expect(scanned(engine, aborted)).rejects.toBe(reason);
  await expect(lastOf(engine, aborted)).rejects.toBe(reason);
});

it("leaves no gap in a device with a late row that is no longer needed", async () => {
  const host = await start();
  for (let first = 0; first < 6 * 4096; first += 4096) insert(host, rowsFrom(first, 4096, "root.sg.d0"));
  await host.flushMemtable();
  insert(host, rowsFrom(5000, 1, "root.sg.d0"));
  let isNeeded = true;
  const [found] = await scanned(host.engine, requestOf(devicesOf(1100), { needsDevice: () => isNeeded }), async () => {
    isNeeded = false;
  });
  const rows = found?.rows ?? [];
  expect(rows.at(-1)?.[0]).toBe(BigInt(rows.length - 1));
});

describe("a device with much data is read by itself, after the others", () => {
  const times = (count: number) => range(0, count).map(BigInt);
  const texts = range(0, 30).map((at) => `${at}`.padEnd(50_000, "x"));
  const numbers = range(0, 200).map((at) => [`s${at}`, DataType.DOUBLE, range(0, 1000)] as const);

  it.each([
    ["many rows", [["s", DataType.DOUBLE, range(0, 50_000)] as const]],
    ["many series", numbers],
    ["long texts", [["s", DataType.TEXT, texts] as const]],
  ] as const)("%s, in memory or in a file", async (_, columns) => {
    const host = await start();
    insert(host, block("root.sg.d0", times(columns[0]?.[2].length ?? 0), ...columns));
    insert(
      host,
      block("root.sg.d1", [0n], ...columns.map(([name, type, values]) => [name, type, values.slice(0, 1)] as const)),
    );
    const series = columns.map(([measurement, type]) => ({ measurement, type }));
    const expectSeparate = async () => {
      const rows = new Map<string, number>();
      // A request for few long devices would read all of them one at a time.
      for await (const batch of host.engine.scan(requestOf(devicesOf(1001), { seriesOf: () => series })))
        if (batch.kind === "rows") rows.set(batch.runs.ids.join(), (rows.get(batch.runs.ids.join()) ?? 0) + batch.rows);
      expect(Array.from(rows)).toEqual([
        ["1", 1],
        ["0", columns[0]?.[2].length],
      ]);
    };
    await expectSeparate();
    await host.flushMemtable();
    await expectSeparate();
  });
});

it("yields to the event loop between wide devices, also if none is needed", async () => {
  let [taken, mostTaken] = [0, 0];
  const hasty = new HastyClock({ isStill: true, lookMs: 10 });
  const clock = overriding<Clock>(hasty, {
    nextTurn: (callback) => {
      taken = 0;
      hasty.nextTurn(callback);
    },
  });
  const host = await start({ clock });
  insertAll(host, devicesOf(100), 0);
  const wide = range(0, 2000).map((at) => ({ measurement: `s${at}`, type: DataType.DOUBLE }));
  const seriesOf = () => {
    taken += wide.length;
    mostTaken = Math.max(mostTaken, taken);
    return wide;
  };
  const found = await scanned(host.engine, requestOf(devicesOf(100), { seriesOf, needsDevice: () => false }));
  expect(found.flatMap(({ rows }) => rows)).toEqual([]);
  expect(mostTaken).toBeLessThan(50_000);
});
