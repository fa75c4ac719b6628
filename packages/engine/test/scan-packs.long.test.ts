import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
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
  const seriesOf = (device: string) => SERIES.filter(({ measurement }) => engine.schema.find(device, measurement));
  for (const devices of [DEVICES, DEVICES.filter((_, at) => at % 60 === 0), DEVICES.slice(7, 8)])
    for (const times of [ALWAYS, { from: 1n, to: 21n }]) {
      const request = { devices, seriesOf: (at: number) => seriesOf(devices[at] as string), range: times, signal };
      engine.clearCache();
      const shared = await scanned(engine, request);
      const separate = await scanned(engine, request, { takesSharedRows: false });
      const lasts = await lastOf(engine, { ...request, range: ALWAYS });
      for (const [at, device] of devices.entries()) {
        const measurements = seriesOf(device).map(({ measurement }) => measurement);
        const rows = rowsOf(
          await collect(engine.scan({ device, measurements, range: times, descending: false, signal })),
        );
        expect([shared[at]?.rows, separate[at]?.rows]).toEqual([rows, rows]);
        expect(measurements.map((_, series) => lasts[at]?.[series])).toEqual(await engine.last(device, measurements));
      }
    }
});
