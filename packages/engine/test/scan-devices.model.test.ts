import { amount, seeds } from "@ringtide/testkit/testing";
import { type DataType, MAX_TIME } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { lastOfDevice, scanDevice } from "../../../test/support/device-reads.ts";
import type { Engine } from "../src/engine.ts";
import type { DevicesRequest } from "../src/scans.ts";
import { ANY_STATISTICS, lastOf, type ScannedDevice, scanned } from "./scan-results.ts";
import { collect, rowsOf } from "./support/blocks.ts";
import { useHosts } from "./support/fixtures.ts";
import { Model } from "./support/model.ts";
import { SeededRandom } from "./support/random.ts";
import { randomCommand, randomRange, widenSometimes } from "./support/workload.ts";

const start = useHosts();
const { signal } = new AbortController();

/** Some series of each device in any order, some of them twice, and sometimes a TTL. */
function randomRequest(random: SeededRandom, model: Model): DevicesRequest {
  const devices = model.devices();
  const series = devices.map((device) =>
    Array.from({ length: 1 + random.below(4) }, () => {
      const measurement = random.pick(model.measurements(device));
      return { measurement, type: model.type(device, measurement) as DataType };
    }),
  );
  const floors = Array.from(new Set(devices.filter(() => random.chance(30))), (device) => ({
    path: `${device}!`,
    from: randomRange(random).from,
  }));
  const seriesOf = (at: number) => series[at] ?? [];
  return { devices, seriesOf, range: randomRange(random), floors, signal };
}

/** The count, the first point and the last point of a series. */
function summaryOf({ stored, computed }: ScannedDevice, series: number): unknown {
  const spans = [...stored, ...computed]
    .filter((span) => span.series === series && span.statistics.count > 0)
    .sort((a, b) => Number(a.base - b.base) || a.statistics.firstTime - b.statistics.firstTime);
  const [first] = spans;
  // A run may have the rows before and after a block that statistics replace.
  const [last] = spans.toSorted((a, b) => Number(b.base - a.base) || b.statistics.lastTime - a.statistics.lastTime);
  return [
    spans.reduce((count, { statistics }) => count + statistics.count, 0),
    first && [first.base + BigInt(first.statistics.firstTime), first.statistics.first],
    last && [last.base + BigInt(last.statistics.lastTime), last.statistics.last],
  ];
}

/** Returns how many statistics and last points were compared. */
async function compare(engine: Engine, model: Model, request: DevicesRequest): Promise<[number, number]> {
  const release = engine.hold();
  const withRows = await scanned(engine, request);
  const withStatistics = await scanned(engine, { ...request, statistics: ANY_STATISTICS });
  const lasts = await lastOf(engine, request);
  for (const [at, device] of (request.devices as readonly string[]).entries()) {
    const measurements = request.seriesOf(at).map(({ measurement }) => measurement);
    const floor = request.floors?.find(({ path }) => path === `${device}!`)?.from ?? request.range.from;
    const range = { ...request.range, ...(floor > request.range.from && { from: floor }) };
    expect(withRows[at]?.rows).toEqual(model.rows(device, measurements, range));
    const alone = scanDevice(engine, { device, measurements, range, descending: false, signal });
    expect(withRows[at]?.rows).toEqual(rowsOf(await collect(alone)));
    for (const [series, measurement] of measurements.entries()) {
      const points = model.points(device, measurement, range);
      expect(summaryOf(withStatistics[at] as ScannedDevice, series)).toEqual([points.length, points[0], points.at(-1)]);
      const last = model.points(device, measurement, { from: range.from, to: MAX_TIME }).at(-1);
      expect(lasts[at]?.[series]).toEqual(last && { time: last[0], value: last[1] });
      if (last !== undefined) expect([lasts[at]?.[series]]).toEqual(await lastOfDevice(engine, device, [measurement]));
    }
  }
  release();
  const statistics = withStatistics.flatMap((one) => one.stored);
  return [statistics.length, lasts.flat().length];
}

it.each(seeds(amount(1, 20)))("reads of many devices equal those of single ones, seed %i", async (seed) => {
  const random = new SeededRandom(seed);
  const model = new Model();
  const host = await start({ blockRows: 16 });
  const counts: [number, number][] = [];
  for (let step = 1; step <= 200; step++) {
    const command = randomCommand(random, model);
    if (host.apply(command).ok) model.apply(command);
    widenSometimes(random, model, [host]);
    if (random.chance(12)) host.append("close");
    if (random.chance(8)) await host.engine.settled();
    if (step % 50 === 0) {
      await host.flushMemtable();
      const files = host.engine.files().map(({ index }) => index);
      await host.compact(step % 100 === 0 ? files : files.slice(0, -1));
    }
    for (let left = step % 50 === 0 ? 10 : random.below(2); left > 0; left--)
      counts.push(await compare(host.engine, model, randomRequest(random, model)));
  }
  expect(counts.some(([statistics]) => statistics > 0)).toBe(true);
  expect(counts.some(([, lasts]) => lasts > 0)).toBe(true);
});
