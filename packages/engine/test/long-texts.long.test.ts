import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { Disk } from "@ringtide/common";
import { checksSpeed, SeededRandom, seeds } from "@ringtide/testkit/testing";
import { aggregateRange, blobText, blockOf, checkBlock, columnAt, DataType, type Point } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { lastOfDevice, scanDevice } from "../../../test/support/device-reads.ts";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import type { ScanRequest, StatisticsEntry } from "../src/scans.ts";
import { lastOf, type ScannedDevice, scanned } from "./scan-results.ts";
import { block, collect, range, rowsOf } from "./support/blocks.ts";
import { ALWAYS, DEVICE, insert, rows, scan, useHosts } from "./support/fixtures.ts";
import type { Host } from "./support/host.ts";
import { overriding } from "./support/overriding.ts";

/* The statistics of a block repeat its first and last text, so the index of long texts is twice as large as they are. */

const MIB = 1024 * 1024;
const TEXT_BYTES = 600_000;
const ROWS = 40;
const { signal } = new AbortController();
const start = useHosts();

type BytesType = typeof DataType.TEXT | typeof DataType.BLOB;

function longValue(type: BytesType, name: string, sizeBytes: number): string {
  const text = `\uFEFF${name}é`.padEnd(sizeBytes - name.length, "x") + name;
  return type === DataType.TEXT ? text : blobText(Buffer.from(text).fill(0xff, 0, 1));
}

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

function liveBufferBytes(): number {
  // The second collection waits until the first has freed its buffers.
  collectGarbage();
  collectGarbage();
  return process.memoryUsage().arrayBuffers;
}

/** Starts a host that lists the sizes of its reads, and calls `watch.onWrite` before each write. */
async function startWatched() {
  const real = unsyncedDisk();
  const reads: number[] = [];
  const watch = { onWrite: (): void => undefined };
  const disk: Disk = overriding(real, {
    open: async (path, mode) => {
      const file = await real.open(path, mode);
      return overriding(file, {
        read: (into, offset) => {
          reads.push(into.length);
          return file.read(into, offset);
        },
        write: (parts, offset) => {
          watch.onWrite();
          return file.write(parts, offset);
        },
      });
    },
  });
  const host = await start({ disk, compactionBytesPerSecond: 1024 * MIB });
  const readsOf = async (call: () => Promise<unknown>): Promise<number[]> => {
    reads.length = 0;
    await call();
    return reads.slice();
  };
  return { host, readsOf, watch };
}

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);
const digestsOf = (host: Host): string[] => host.engine.files().map(({ digest }) => digest);
const compactAll = (host: Host): Promise<void> => host.compact(host.engine.files().map(({ index }) => index));

function aggregateOf(devices: readonly string[], type: BytesType, windowTicks?: number): ScanRequest {
  const series = [{ measurement: "s", type }];
  const windowOf = (time: number): number => Math.floor(time / (windowTicks ?? Number.POSITIVE_INFINITY));
  const statistics: ScanRequest["statistics"] = {
    isOneWindow: windowTicks === undefined,
    takesSeries: () => true,
    takesSpan: (_, first, last) => windowOf(first) === windowOf(last),
  };
  return { devices, seriesOf: () => series, range: ALWAYS, signal, statistics };
}

/** Count, first value and last value. */
function aggregate(entries: readonly StatisticsEntry[]): readonly unknown[] {
  const all = entries.map(({ statistics }) => statistics).filter(({ count }) => count > 0);
  const first = all.toSorted((a, b) => a.firstTime - b.firstTime).at(0)?.first;
  const last = all.toSorted((a, b) => a.lastTime - b.lastTime).at(-1)?.last;
  return [sum(all.map(({ count }) => count)), first, last];
}

describe.each([
  ["TEXT", DataType.TEXT],
  ["BLOB", DataType.BLOB],
] as const)("long values of type %s", (_, type) => {
  const valueAt = (time: number): string => longValue(type, `row ${time}`, TEXT_BYTES);

  it("are read without their index", async () => {
    const { host, readsOf } = await startWatched();
    for (const time of range(0, ROWS)) insert(host, block(DEVICE, [BigInt(time)], ["s", type, [valueAt(time)]]));
    await host.flushMemtable();
    await host.restart();
    const readRow = (time: number) => async () => {
      const read = { device: DEVICE, measurements: ["s"], range: { from: BigInt(time), to: BigInt(time) } };
      expect(rowsOf(await collect(scanDevice(host.engine, read)))).toEqual([[BigInt(time), valueAt(time)]]);
    };
    expect(Math.max(...(await readsOf(readRow(7))))).toBeLessThan(MIB);
    // The index now fits the cache of 1 MiB.
    expect(sum(await readsOf(readRow(8)))).toBeLessThan(MIB);
    const readEnds = async () => {
      const [{ stored }] = (await scanned(host.engine, aggregateOf([DEVICE], type, ROWS))) as [ScannedDevice];
      expect(aggregate(stored)).toEqual([ROWS, valueAt(0), valueAt(ROWS - 1)]);
      expect(stored.filter(({ statistics }) => statistics.first ?? statistics.last)).toHaveLength(2);
    };
    expect(sum(await readsOf(readEnds))).toBeLessThan(2 * MIB);
    const count = aggregateOf([DEVICE], type);
    const statistics = count.statistics && { ...count.statistics, needsValues: () => false };
    expect(await readsOf(() => scanned(host.engine, { ...count, statistics }))).toEqual([]);
    const readLast = async () =>
      expect(await lastOfDevice(host.engine, DEVICE, ["s"])).toEqual([{ time: 39n, value: valueAt(39) }]);
    expect(sum(await readsOf(readLast))).toBeLessThan(MIB);
    // A scan of all rows reads only a few ahead.
    const batches = scan(host);
    for (let isDone = false; !isDone; ) {
      const readNext = async () => {
        isDone = (await batches.next()).done === true;
      };
      expect(sum(await readsOf(readNext))).toBeLessThan(12 * MIB);
    }
  });

  /** Writes a row for each time, in two files. */
  async function writeRows(host: Host, count: number, devices: number, sizeBytes: number): Promise<void> {
    for (const time of range(0, count)) {
      const value = longValue(type, `row ${time}`, sizeBytes);
      insert(host, block(`${DEVICE}${time % devices}`, [BigInt(time)], ["s", type, [value]]));
      if ((time + 1) % (count / 2) === 0) await host.flushMemtable();
    }
  }

  it("are compacted without holding the index, to the bytes that 0.6.0 writes", async () => {
    const { host, watch } = await startWatched();
    await writeRows(host, ROWS, 1, TEXT_BYTES);
    const beforeBytes = liveBufferBytes();
    let writes = 0;
    let bufferedBytes = 0;
    watch.onWrite = () => {
      if (writes++ % 8 === 0) bufferedBytes = Math.max(bufferedBytes, liveBufferBytes() - beforeBytes);
    };
    await compactAll(host);
    expect(digestsOf(host)).toEqual([type === DataType.TEXT ? "ce72e5556348caa9" : "6be2c5d246c4078a"]);
    // The index of the input and that of the output each take twice as much.
    if (checksSpeed) expect(bufferedBytes).toBeLessThan(ROWS * TEXT_BYTES);
  });

  it("in packs are compacted to the bytes that 0.6.0 writes", async () => {
    const host = await start({ compactionBytesPerSecond: 1024 * MIB });
    await writeRows(host, 120, 120, 450_000);
    await compactAll(host);
    expect(digestsOf(host)).toEqual([type === DataType.TEXT ? "ba8e70133814de2f" : "91859f95b0fd88fc"]);
    expect(await rows(host, `${DEVICE}3`)).toEqual([[3n, longValue(type, "row 3", 450_000)]]);
  });

  it("of many devices are not read for a visitor of last points that has no room for them", async () => {
    const { host, readsOf } = await startWatched();
    const [count, sizeBytes] = [300, 100_000];
    await writeRows(host, count, count, sizeBytes);
    await host.restart();
    const request = aggregateOf(
      range(0, count).map((device) => `${DEVICE}${device}`),
      type,
    );
    const seen: number[] = [];
    const point = (device: number): void => void seen.push(device);
    const skips = (device: number): boolean => seen.push(device) > 0;
    const reads = await readsOf(() => host.engine.last(request, { point, skips }));
    expect(seen.toSorted((a, b) => a - b)).toEqual(range(0, count));
    expect(sum(reads)).toBeLessThan((count * sizeBytes) / 2);
  });

  it.each(seeds(2))("give exact results with late rows, deletions and nulls (seed %i)", async (seed) => {
    const random = new SeededRandom(seed);
    const below = (end: number): number => Math.floor(random.unit() * end);
    const host = await start({ blockRows: 16 });
    const devices = range(0, 3).map((i) => `${DEVICE}${i}`);
    const model = devices.map(() => new Map<number, string>());
    for (const step of range(0, 60)) {
      // The last device has few rows, so that it stays in packs and in the scan by file.
      const at = below(12) === 0 ? 2 : below(2);
      const device = devices[at] as string;
      const points = model[at] as Map<number, string>;
      const from = below(3) === 0 ? below(10 * step) : 10 * step;
      if (below(6) === 0 && points.size > 0) {
        const to = from + below(30);
        host.apply({ kind: "deleteData", patterns: [`${device}.s`], from: BigInt(from), to: BigInt(to) });
        for (const time of range(from, to - from + 1)) points.delete(time);
      } else {
        const times = range(from, 1 + below(at === 2 ? 2 : 10));
        const sizes = [20, 3000, 5000, 9000, at === 2 ? 20 : 70_000];
        const values = times.map((time, i) =>
          i > 0 && below(4) === 0 ? undefined : longValue(type, `${step} ${time}`, sizes[below(5)] as number),
        );
        insert(host, block(device, times.map(BigInt), ["n", DataType.DOUBLE, times], ["s", type, values]));
        for (const [i, value] of values.entries()) if (value !== undefined) points.set(times[i] as number, value);
      }
      if (below(12) === 0) await host.flushMemtable();
      if (step === 40) await compactAll(host);
      if (step % 10 === 9) await expectPoints(host, devices, type, model);
    }
  });
});

async function expectPoints(
  host: Host,
  devices: readonly string[],
  type: BytesType,
  model: readonly ReadonlyMap<number, string>[],
): Promise<void> {
  const sorted = model.map((points) => Array.from(points).sort(([a], [b]) => a - b));
  const lasts = sorted.map((points) => points.slice(-1).map(([time, value]): Point => ({ time: BigInt(time), value })));
  expect(await lastOf(host.engine, aggregateOf(devices, type))).toEqual(lasts);
  for (const [at, device] of devices.entries()) {
    const expected = sorted[at]?.map(([time, value]) => [BigInt(time), value]);
    const batches = await collect(scan(host, device));
    expect(rowsOf(batches)).toEqual(expected);
    // A replica forwards blocks with their original statistics.
    expect(rowsOf(batches.map((batch) => checkBlock(blockOf(batch)).batch()))).toEqual(expected);
    expect((await lastOfDevice(host.engine, device, ["s"]))[0]).toEqual(lasts[at]?.[0]);
  }
  for (const ticks of [undefined, 100]) {
    const windowOf = (time: number): number => Math.floor(time / (ticks ?? Number.POSITIVE_INFINITY));
    const request = aggregateOf(devices, type, ticks);
    const entries = devices.map((): StatisticsEntry[] => []);
    for await (const batch of host.engine.scan(request)) {
      if (batch.kind === "statistics") for (const entry of batch.entries) entries[entry.device]?.push(entry);
      else
        for (const [run, device] of batch.runs.ids.entries())
          for (let row = batch.runs.from[run] as number; row < (batch.runs.to[run] as number); row++) {
            const statistics = aggregateRange(columnAt(batch, 0), batch.times, row, row + 1);
            entries[device]?.push({ device, series: 0, base: 0n, statistics });
          }
    }
    for (const [at, points] of sorted.entries())
      for (const window of range(0, 7)) {
        const values = points.filter(([time]) => windowOf(time) === window).map(([, value]) => value);
        const found = entries[at]?.filter(({ statistics }) => windowOf(statistics.firstTime) === window) ?? [];
        expect(aggregate(found)).toEqual([values.length, values.at(0), values.at(-1)]);
      }
  }
}
