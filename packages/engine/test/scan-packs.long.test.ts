import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { lastOfDevice, scanDevice } from "../../../test/support/device-reads.ts";
import type { ScanBatch } from "../src/scans.ts";
import { lastOf, scanned } from "./scan-results.ts";
import { block, collect, range, rowsOf } from "./support/blocks.ts";
import { ALWAYS, insert, useHosts } from "./support/fixtures.ts";

const start = useHosts();
const { signal } = new AbortController();
const { BOOLEAN, DOUBLE, INT64, TEXT } = DataType;

const DEVICES = range(0, 1300).map((at) => `root.sg.d${at}`);
const SERIES = [
  { measurement: "d", type: DOUBLE },
  { measurement: "e", type: DOUBLE },
  { measurement: "n", type: INT64 },
  { measurement: "t", type: TEXT },
  { measurement: "y", type: BOOLEAN },
];

/** The first file has regular times and no nulls. Some devices have two columns swapped, and some have fewer. */
function rowsIn(file: number, device: string, at: number) {
  const times = range(0, 1 + (at % 4)).map((row) => BigInt(10 * file + (file === 0 ? row : row * row)));
  const values = <T>(column: number, of: (row: number) => T) =>
    times.map((_, row) => (file > 0 && (at + row + column) % 3 === 0 ? undefined : of(row)));
  const [d, e] = at % 5 === 0 ? ["e", "d"] : ["d", "e"];
  const columns = [
    [d as string, DOUBLE, values(0, (row) => at + row / 4)],
    [e as string, DOUBLE, values(1, (row) => -row - file)],
    ["n", INT64, values(2, (row) => 2n ** 60n + BigInt(at + row))],
    ["t", TEXT, values(3, (row) => `${at}é${row}`)],
    ["y", BOOLEAN, values(4, (row) => (at + row) % 2 === 0)],
  ] as const;
  return block(device, times, ...columns.slice(0, at % 7 === 0 ? 2 : undefined));
}

it("scans of packs equal the reads of single devices, for all members and for a few", async () => {
  const host = await start({ blockRows: 1000 });
  for (const file of range(0, 3)) {
    insert(host, ...DEVICES.flatMap((device, at) => (at % 11 === file ? [] : [rowsIn(file, device, at)])));
    await host.flushMemtable();
  }
  const { engine } = host;
  const fewer = SERIES.slice(0, 2);
  const seriesOf = (device: string) => (engine.schema.find(device, "n") === undefined ? fewer : SERIES);
  for (const devices of [DEVICES, DEVICES.filter((_, at) => at % 60 === 0), DEVICES.slice(7, 8)])
    for (const times of [ALWAYS, { from: 1n, to: 21n }]) {
      const request = { devices, seriesOf: (at: number) => seriesOf(devices[at] as string), range: times, signal };
      engine.clearCache();
      const shared = await scanned(engine, request);
      const reversed = await scanned(engine, { ...request, descending: true });
      const lasts = await lastOf(engine, { ...request, range: ALWAYS });
      for (const [at, device] of devices.entries()) {
        const measurements = seriesOf(device).map(({ measurement }) => measurement);
        const rows = rowsOf(
          await collect(scanDevice(engine, { device, measurements, range: times, descending: false, signal })),
        );
        expect([shared[at]?.rows, reversed[at]?.rows.toReversed()]).toEqual([rows, rows]);
        expect(measurements.map((_, series) => lasts[at]?.[series])).toEqual(
          await lastOfDevice(engine, device, measurements),
        );
      }
    }
});

it("scans and compactions return all rows when the packs of many files and kinds do not fit into memory", async () => {
  const host = await start();
  const [files, rowsPerFile, kinds] = [20, 40, 4];
  const devices = DEVICES.slice(0, 400);
  const measurementsOf = (at: number) => range(0, 29 + (at % kinds)).map((column) => `s${column}`);
  // The first column tells the devices apart. The others only take memory.
  const valueFor = (at: number, time: number) => 1000 * at + time;
  for (const file of range(0, files)) {
    const times = range(file * rowsPerFile, rowsPerFile);
    const blockOf = (device: string, at: number) => {
      const [first, filler] = [times.map((time) => valueFor(at, time)), times.map(() => 0)];
      const columns = measurementsOf(at).map((name, column) => [name, DOUBLE, column === 0 ? first : filler] as const);
      return block(device, times.map(BigInt), ...columns);
    };
    insert(host, ...devices.map(blockOf));
    await host.flushMemtable();
  }
  const expectAllRows = async () => {
    const series = range(0, kinds).map((at) =>
      measurementsOf(at).map((measurement) => ({ measurement, type: DOUBLE })),
    );
    const rightRows = new Map<number, number>();
    // A request for few devices with so many points would read them one at a time, so it names some that do not exist.
    const request = { devices: DEVICES, seriesOf: (at: number) => series[at % kinds] ?? [], range: ALWAYS, signal };
    for await (const batch of host.engine.scan(request)) {
      const { runs, times, columns } = batch as ScanBatch;
      const values = columns[0]?.values as Float64Array;
      for (const [run, device] of runs.ids.entries())
        for (let row = runs.from[run] as number; row < (runs.to[run] as number); row++)
          if (values[row] === valueFor(device, times.offsets[row] ?? -1))
            rightRows.set(device, (rightRows.get(device) ?? 0) + 1);
    }
    expect(Array.from(rightRows.values())).toEqual(devices.map(() => files * rowsPerFile));
  };
  await expectAllRows();
  await host.compact(host.engine.files().map(({ index }) => index));
  await expectAllRows();
});
