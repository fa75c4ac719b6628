/* A scan by source must return each visible point once, wherever its versions lie. */

import { assert } from "@ringtide/common";
import { DataType, ERA_SPAN, plainRow, RowBuilder } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { encodeCommand } from "../src/index.ts";
import type { ScanRequest } from "../src/scans.ts";
import { scanned } from "./scan-results.ts";
import { range } from "./support/blocks.ts";
import { ALWAYS, useHosts } from "./support/fixtures.ts";
import type { Host } from "./support/host.ts";

const start = useHosts();
const { signal } = new AbortController();
const { DOUBLE } = DataType;
const DEVICES = range(0, 6).map((n) => `root.sg.d${n}`);
const [FIRST, SECOND, THIRD] = DEVICES as [string, string, string];
const NAMES = ["a", "b"];
const SERIES = NAMES.map((measurement) => ({ measurement, type: DOUBLE }));

/** Writes single rows, and remembers the newest value of each point. */
class Fleet {
  readonly host: Host;
  readonly #rows = new Map(DEVICES.map((device) => [device, new Map<bigint, Map<string, number>>()]));
  #value = 0;

  constructor(host: Host) {
    this.host = host;
  }

  /** Writes one batch, time after time. */
  write(times: readonly (number | bigint)[], devices: readonly string[] = DEVICES, measurements = NAMES): void {
    const rows = times.map(BigInt).flatMap((time) =>
      devices.map((device) => {
        const own = this.#rows.get(device)?.get(time) ?? new Map<string, number>();
        for (const name of measurements) own.set(name, ++this.#value);
        this.#rows.get(device)?.set(time, own);
        const values = measurements.map((name) => own.get(name) as number);
        const row = plainRow({ device, measurements, types: measurements.map(() => DOUBLE) }, time, values);
        assert(row !== undefined, "the row has all values");
        return row;
      }),
    );
    const sequence = this.host.log.length + 1;
    const request = { session: 1, sequence, acknowledged: sequence - 1, retry: false };
    this.host.append(
      encodeCommand(undefined, { kind: "insertBatches", inserts: [{ request, batch: RowBuilder.batchOf(rows) }] }),
    );
  }

  delete(device: string, measurement: string, time: bigint): void {
    this.host.apply({ kind: "deleteData", patterns: [`${device}.${measurement}`], from: time, to: time });
    this.forget(device, measurement, time);
  }

  forget(device: string, measurement: string, time: bigint): void {
    this.#rows.get(device)?.get(time)?.delete(measurement);
  }

  expected({ range: { from, to } = ALWAYS, floors }: Partial<ScanRequest> = {}) {
    return DEVICES.map((device) => {
      const floor = floors?.find(({ path }) => path === device)?.from ?? from;
      return Array.from(
        this.#rows.get(device) ?? [],
        ([time, own]) => [time, ...NAMES.map((name) => own.get(name) ?? null)] as const,
      )
        .filter(
          ([time, ...values]) => time >= from && time >= floor && time <= to && values.some((one) => one !== null),
        )
        .sort(([a], [b]) => Number(a - b));
    });
  }

  async read(more: Partial<ScanRequest>, afterBatch?: () => Promise<void>) {
    const request = { devices: DEVICES, seriesOf: () => SERIES, range: ALWAYS, signal, ...more };
    const found = (await scanned(this.host.engine, request, afterBatch)).map(({ rows }) => rows);
    if (more.isUnordered === true)
      for (const rows of found) rows.sort((a, b) => Number((a[0] as bigint) - (b[0] as bigint)));
    return more.descending === true ? found.map((rows) => rows.toReversed()) : found;
  }

  /** The second unordered scan uses what the first one has cached. */
  async check(more: Partial<ScanRequest> = {}): Promise<void> {
    for (const order of [{ isUnordered: true }, { isUnordered: true }, {}, { descending: true }])
      expect(await this.read({ ...more, ...order }), JSON.stringify(order)).toEqual(this.expected(more));
  }

  /** Checks the scans now, after a flush, and after a compaction of the newest files. */
  async checkEverywhere(more: Partial<ScanRequest> = {}): Promise<void> {
    await this.check(more);
    await this.host.flushMemtable();
    await this.check(more);
    this.write([1_000_000], [SECOND]);
    await this.host.flushMemtable();
    await this.host.compact(
      this.host.engine
        .files()
        .slice(-2)
        .map(({ index }) => index),
    );
    await this.check(more);
  }
}

/** Each device has the times 10, 20 and 30 in a pack, and 40 and 50 in memory. */
async function openFleet(): Promise<Fleet> {
  const fleet = new Fleet(await start({ cacheBytes: 16 << 20 }));
  fleet.write([10, 20, 30]);
  await fleet.host.flushMemtable();
  fleet.write([40, 50]);
  return fleet;
}

describe.each([
  ["in a file", 20],
  ["in memory", 40],
  ["that is the latest", 50],
])("a row %s", (_, time) => {
  it("counts once after it is overwritten", async () => {
    const fleet = await openFleet();
    fleet.write([15, 45]);
    await fleet.check();
    fleet.write([time], [FIRST]);
    await fleet.checkEverywhere();
  });

  it("keeps the values that a newer version lacks", async () => {
    const fleet = await openFleet();
    fleet.write([time], [FIRST], ["b"]);
    await fleet.checkEverywhere();
  });

  it("loses its deleted points", async () => {
    const fleet = await openFleet();
    fleet.delete(FIRST, "a", BigInt(time));
    for (const name of NAMES) fleet.delete(SECOND, name, BigInt(time));
    await fleet.checkEverywhere();
  });
});

it("finds an overwritten row behind other late rows, however many", async () => {
  for (const lateRows of [1, 100, 600]) {
    const fleet = await openFleet();
    fleet.write([5000]);
    fleet.write(range(1000, lateRows), [FIRST, THIRD]);
    fleet.write([40], [FIRST]);
    fleet.write([5000], [THIRD]);
    await fleet.check();
    await fleet.host.flushMemtable();
    fleet.write([...range(2000, lateRows), 5000], [SECOND]);
    await fleet.checkEverywhere();
  }
});

it("finds a row that overwrites one in a file while the device has no later row", async () => {
  const fleet = await openFleet();
  await fleet.host.flushMemtable();
  fleet.write([45]);
  await fleet.check();
  fleet.write([50], [FIRST]);
  await fleet.check();
});

it("finds an overwritten row in any range, after scans of ranges without it", async () => {
  const fleet = await openFleet();
  fleet.write([15]);
  await fleet.check({ range: { from: 12n, to: 17n } });
  fleet.write([20], [FIRST]);
  fleet.write([30], [SECOND]);
  for (const from of [31n, 30n, 21n, 20n, 0n])
    for (const to of [19n, 20n, 30n, 50n]) await fleet.check({ range: { from, to } });
});

it("does not merge late rows that overwrite none, unless the scan has an order", async () => {
  const fleet = await openFleet();
  fleet.write([15, 45]);
  const runsOf = async (isUnordered: boolean) => {
    const runs: number[] = [];
    const request = { devices: DEVICES, seriesOf: () => SERIES, range: ALWAYS, signal, isUnordered };
    for await (const batch of fleet.host.engine.scan(request)) if (batch.kind === "rows") runs.push(batch.runs.count);
    return runs;
  };
  expect(await runsOf(true)).toEqual([4 * DEVICES.length, DEVICES.length]);
  expect(await runsOf(false)).toEqual([DEVICES.length]);
});

it("returns a row once after its buffer has become a block", async () => {
  const fleet = await openFleet();
  fleet.write(range(100, 1100), [FIRST, SECOND]);
  await fleet.check();
});

it("sees no row that arrives after its start, and all that leave the memory meanwhile", async () => {
  const fleet = await openFleet();
  // The scan then pauses before it has read all pages.
  for (const time of range(100, 900)) fleet.write([time]);
  const expected = fleet.expected();
  let batches = 0;
  const release = fleet.host.engine.hold();
  const found = await fleet.read({ isUnordered: true }, async () => {
    if (batches++ > 0) return;
    fleet.write([20, ...range(5000, 200)]);
    await fleet.host.flushMemtable();
  });
  release();
  expect(batches).toBeGreaterThan(2);
  expect(found).toEqual(expected);
});

it.each(["memory", "files"])(
  "keeps its state while series are dropped and compacted, with most rows in %s",
  async (place) => {
    const fleet = await openFleet();
    fleet.write([15], [FIRST], ["b"]);
    await fleet.host.flushMemtable();
    fleet.write(place === "memory" ? range(100, 900) : [100]);
    const { host } = fleet;
    const expected = fleet.expected();
    let batches = 0;
    const release = host.engine.hold();
    const found = await fleet.read({ isUnordered: true }, async () => {
      if (batches++ > 0) return;
      fleet.delete(FIRST, "a", 20n);
      expect(host.apply({ kind: "deleteSeries", patterns: [`${SECOND}.a`, `${THIRD}.*`] }).ok).toBe(true);
      fleet.write([10, 100], [SECOND, THIRD], ["b", "a"]);
      await host.flushMemtable();
      await host.compact(host.engine.files().map(({ index }) => index));
    });
    release();
    expect(batches).toBeGreaterThan(2);
    expect(found).toEqual(expected);
  },
);

it("tells devices apart that have different series in one column", async () => {
  const fleet = new Fleet(await start());
  fleet.write([1], DEVICES.slice(0, 2));
  fleet.write([1], DEVICES.slice(2, 4), ["b", "a"]);
  // These have the same schema as the first two, and rows of the same width.
  fleet.write([0], DEVICES.slice(4));
  fleet.write([1, 2], DEVICES.slice(4), ["b", "a"]);
  await fleet.checkEverywhere();
  fleet.write([3], DEVICES.slice(0, 1), ["a"]);
  fleet.write([3], DEVICES.slice(1, 2), ["b"]);
  await fleet.checkEverywhere();
});

it("does not take the packed rows of a dropped series for those of a new one with its name", async () => {
  const fleet = new Fleet(await start({ cacheBytes: 16 << 20 }));
  for (const [at, device] of DEVICES.entries()) fleet.write([1], [device], [NAMES[at % 2] as string]);
  // In this order, the two ids of each device are differently far apart, so the columns are cached.
  fleet.write([2], DEVICES.toReversed());
  await fleet.host.flushMemtable();
  // The second scan finds members that the first one has not looked up.
  await fleet.read({ isUnordered: true, needsDevice: (at) => at > 2 });
  await fleet.check();
  expect(fleet.host.apply({ kind: "deleteSeries", patterns: [`${SECOND}.a`] }).ok).toBe(true);
  fleet.forget(SECOND, "a", 2n);
  fleet.write([3], [SECOND]);
  await fleet.check();
});

it("returns the devices that leave out values in one batch for each source", async () => {
  const fleet = new Fleet(await start());
  const orders = [["a"], ["b", "a"], ["b"], ["a", "b"]];
  for (const time of range(0, 3))
    for (const [at, device] of DEVICES.entries()) fleet.write([time], [device], orders[(at + time) % orders.length]);
  const request = { devices: DEVICES, seriesOf: () => SERIES, range: ALWAYS, signal, isUnordered: true };
  expect(await Array.fromAsync(fleet.host.engine.scan(request))).toHaveLength(1);
  await fleet.checkEverywhere();
  expect(await Array.fromAsync(fleet.host.engine.scan(request))).toHaveLength(1);
});

it("tells rows apart when a memtable has more layouts than it keeps the names of", async () => {
  const fleet = await openFleet();
  for (const n of range(0, 1300)) fleet.write([n], ["root.sg.other"], [`other${n}`]);
  for (const time of range(60, 3))
    for (const [at, device] of DEVICES.entries()) {
      const names = [["a"], ["b"], ["b", "a"]];
      fleet.write([2 * time, 2 * time + 1], [device], names[(at + time) % names.length]);
    }
  await fleet.check();
});

it("finds the series of buffered rows after a scan has forgotten their columns", async () => {
  const fleet = await openFleet();
  const lacking = DEVICES.slice(1);
  for (const time of range(60, 60)) {
    fleet.write([time], [FIRST], ["b", "a"]);
    for (const [at, device] of lacking.entries()) fleet.write([time], [device], at % 2 === 0 ? ["a"] : ["b"]);
  }
  // Each row of a device that lacks a series then adds a long list of columns.
  const wide = [...SERIES, ...range(0, 2000).map((n) => ({ measurement: `none${n}`, type: DOUBLE }))];
  const found = await fleet.read({ isUnordered: true, seriesOf: (at) => (at === 0 ? SERIES : wide) });
  expect(found.map((rows) => rows.map((row) => row.slice(0, 1 + NAMES.length)))).toEqual(fleet.expected());
});

it("does not take the buffered rows of a dropped series for those of a new one with its name", async () => {
  const fleet = await openFleet();
  for (const time of [10n, 20n, 30n, 40n, 50n]) fleet.forget(FIRST, "a", time);
  expect(fleet.host.apply({ kind: "deleteSeries", patterns: [`${FIRST}.a`] }).ok).toBe(true);
  await fleet.check();
  fleet.write([60], [FIRST], ["a"]);
  await fleet.check();
});

it.each([0, 1300])("skips buffered rows by their bounds, but never one that passes (%i other layouts)", async (n) => {
  const fleet = await openFleet();
  for (const other of range(0, n)) fleet.write([other], ["root.sg.other"], [`other${other}`]);
  const rowsFrom = async (least: number): Promise<number[]> => {
    const needsBlock: ScanRequest["needsBlock"] = (_, of) => Number(of(0)?.max ?? least) >= least;
    return (await fleet.read({ isUnordered: true, needsBlock })).flat().map(([, a]) => a as number);
  };
  for (const time of range(100, 900)) {
    fleet.write([time], DEVICES, ["b", "a"]);
    if (time % 50 !== 0) continue;
    const all = fleet.expected().flatMap((rows) => rows.map(([, a]) => a as number));
    const least = Math.max(...all);
    const found = await rowsFrom(least);
    expect(found).toContain(least);
    if (time >= 900) expect(found.length).toBeLessThan(all.length / 2);
  }
});

it("follows the schema and the request when it gets the same array of ids again", async () => {
  const fleet = new Fleet(await start());
  const { host } = fleet;
  fleet.write([1], DEVICES, ["a"]);
  const devices = Uint32Array.from(DEVICES.keys(), (at) => at + 1);
  await fleet.check({ devices });
  fleet.write([2], [SECOND]);
  await fleet.check({ devices });
  const onlyB = SERIES.slice(1);
  const found = await fleet.read({ devices, isUnordered: true, seriesOf: () => onlyB });
  expect(found[1]).toEqual([[2n, fleet.expected()[1]?.[1]?.[2]]]);
  await fleet.check({ devices });
  fleet.delete(SECOND, "b", 2n);
  expect(host.apply({ kind: "deleteSeries", patterns: [`${SECOND}.b`] }).ok).toBe(true);
  fleet.write([3], [SECOND]);
  await fleet.check({ devices });
});

it("cuts packs and buffered rows at the TTL of each device", async () => {
  const floors = [
    { path: FIRST, from: 20n },
    { path: SECOND, from: 41n },
  ];
  await (await openFleet()).checkEverywhere({ floors, range: { from: 11n, to: 2_000_000n } });
});

it("keeps eras apart", async () => {
  const fleet = await openFleet();
  fleet.write([ERA_SPAN + 20n], DEVICES.slice(0, 3));
  await fleet.host.flushMemtable();
  fleet.write([ERA_SPAN + 21n], DEVICES.slice(0, 2));
  fleet.write([21], DEVICES.slice(2, 4));
  fleet.write([21n - ERA_SPAN], DEVICES.slice(4));
  await fleet.check({ range: { from: 20n, to: ERA_SPAN + 20n } });
  await fleet.checkEverywhere();
});
