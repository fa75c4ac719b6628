/* The last points of a fleet that arrive as rows must be the same as those that arrive one by one. */

import { assert } from "@ringtide/common";
import { DataType, MAX_PACK_COLUMNS, type Point, plainRow, RowBuilder, timeAt, valueAt } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { CACHED_LAST_DEVICES, encodeCommand } from "../src/index.ts";
import type { DevicesRequest, ScanBatch } from "../src/scans.ts";
import { lastOf } from "./scan-results.ts";
import { block, range } from "./support/blocks.ts";
import { ALWAYS, insert, useHosts } from "./support/fixtures.ts";
import type { Host } from "./support/host.ts";

const start = useHosts();
const { DOUBLE } = DataType;
const DEVICES = range(0, CACHED_LAST_DEVICES + 1).map((n) => `root.sg.d${n}`);
const FIRST = DEVICES[0] as string;
const SERIES = ["a", "b"].map((measurement) => ({ measurement, type: DOUBLE }));

function writeRow(host: Host, device: string, time: number, measurements = ["a", "b"]): void {
  const layout = { device, measurements, types: measurements.map(() => DOUBLE) };
  const values = measurements.map(
    (name) => 1000 * DEVICES.indexOf(device) + host.log.length / 1024 + name.charCodeAt(0),
  );
  const row = plainRow(layout, BigInt(time), values);
  assert(row !== undefined, "the row has all values");
  const sequence = host.log.length + 1;
  const request = { session: 1, sequence, acknowledged: sequence - 1, retry: false };
  host.append(
    encodeCommand(undefined, { kind: "insertBatches", inserts: [{ request, batch: RowBuilder.batchOf([row]) }] }),
  );
}

/** Returns how many devices have arrived as rows. */
async function compare({ engine }: Host, options: Partial<DevicesRequest> = {}): Promise<number> {
  const { signal } = new AbortController();
  const request = { devices: DEVICES, seriesOf: () => SERIES, range: ALWAYS, signal, ...options };
  // The engine searches the points one by one if a request lists a device twice.
  const expected = (await lastOf(engine, { ...request, devices: [...DEVICES, FIRST] })).slice(0, -1);
  const found = DEVICES.map((): Point[] => []);
  let asRows = 0;
  const rows = ({ runs, times, columns }: ScanBatch): void => {
    for (const [run, device] of runs.ids.entries()) {
      const row = runs.from[run] as number;
      const time = timeAt(times, row);
      expect(time).toBeLessThanOrEqual(request.range.to);
      found[device] = columns.map((column) => ({ time, value: valueAt(column, row) as number }));
      asRows++;
    }
  };
  await engine.last(request, {
    rows,
    point: (device, series, time, value) => {
      (found[device] as Point[])[series] = { time, value };
    },
  });
  expect(found).toEqual(expected);
  return asRows;
}

describe.each(["memory", "a pack"])("last rows in %s", (place) => {
  /** All devices have rows at the times 10 and 20, and then get `more`. */
  async function fleet(more?: (host: Host) => void): Promise<Host> {
    const host = await start({ cacheBytes: 16 << 20 });
    for (const time of [10, 20]) for (const device of DEVICES) writeRow(host, device, time);
    more?.(host);
    if (place !== "memory") await host.flushMemtable();
    return host;
  }

  it("arrive as rows, also after a late or an overwritten one", async () => {
    const host = await fleet((host) => {
      writeRow(host, FIRST, 20);
      writeRow(host, FIRST, 15);
    });
    expect(await compare(host)).toBe(DEVICES.length);
  });

  it("do not hide the earlier point of a series that the row lacks", async () => {
    await compare(await fleet((host) => writeRow(host, FIRST, 30, ["a"])));
    const withNull = block(FIRST, [30n, 31n], ["a", DOUBLE, [1, 2]], ["b", DOUBLE, [3, undefined]]);
    await compare(await fleet((host) => insert(host, withNull)));
  });

  it("may lack a series for a visitor that allows it, unless an older version of the row has it", async () => {
    const [, second = "", third = ""] = DEVICES;
    const host = await fleet();
    for (const device of [FIRST, second, third]) writeRow(host, device, 30, ["b"]);
    await host.flushMemtable();
    for (const device of [FIRST, second, third]) writeRow(host, device, device === second ? 30 : 40, ["a"]);
    if (place !== "memory") await host.flushMemtable();
    const asPoints = new Set<number>();
    const request = { devices: DEVICES, seriesOf: () => SERIES, range: ALWAYS, signal: new AbortController().signal };
    await host.engine.last(request, {
      takesPartialRows: true,
      rows: () => undefined,
      point: (device) => void asPoints.add(device),
    });
    expect(Array.from(asPoints)).toEqual([1]);
  });

  it("respect a deletion, a TTL and the end of the range", async () => {
    const host = await fleet();
    expect(await compare(host, { floors: [{ path: FIRST, from: 21n }] })).toBe(DEVICES.length - 1);
    expect(await compare(host, { range: { from: 0n, to: 19n } })).toBe(0);
    host.apply({ kind: "deleteData", patterns: [`${FIRST}.b`], from: 20n, to: 20n });
    expect(await compare(host)).toBe(DEVICES.length - 1);
  });

  it("come from an older file if that has a later row", async () => {
    const host = await fleet();
    await host.flushMemtable();
    for (const device of DEVICES) writeRow(host, device, device === FIRST ? 15 : 30);
    if (place !== "memory") await host.flushMemtable();
    expect(await compare(host)).toBe(DEVICES.length);
  });
});

it("finds the only wanted row of a wide pack that is not cached", async () => {
  const host = await start({ cacheBytes: 0 });
  const wide = ["a", "b", ...range(0, MAX_PACK_COLUMNS - 2).map((n) => `s${n}`)];
  for (const [at, device] of DEVICES.slice(0, 2).entries()) {
    const valuesOf = (column: number): number[] => [1, 2].map((row) => Math.sqrt(column + row / 3 + at / 7));
    insert(host, block(device, [10n, 20n], ...wide.map((name, column) => [name, DOUBLE, valuesOf(column)] as const)));
  }
  for (const device of DEVICES.slice(2)) writeRow(host, device, 20);
  await host.flushMemtable();
  for (const device of DEVICES.slice(1)) writeRow(host, device, 20);
  expect(await compare(host)).toBe(DEVICES.length);
});
