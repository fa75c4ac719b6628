import { type ColumnStatistics, computeStatistics, type Value } from "@ringtide/tsfile";
import { expect } from "vitest";
import { lastOfDevice, scanDevice, statisticsOfDevice } from "../../../../test/support/device-reads.ts";
import type { SeriesPiece, TimeRange } from "../../src/api.ts";
import type { Engine } from "../../src/engine.ts";
import { collect, rowsOf } from "./blocks.ts";
import type { Model } from "./model.ts";
import type { SeededRandom } from "./random.ts";
import { randomRange } from "./workload.ts";

const { signal } = new AbortController();

type Extreme = number | bigint | undefined;

/** NaN is neither the least nor the greatest value, and −0 is less than 0. */
function least(a: Extreme, b: Extreme): Extreme {
  if (b === undefined || Number.isNaN(b)) return a;
  return a === undefined || b < a || (b === a && Object.is(b, -0)) ? b : a;
}

function greatest(a: Extreme, b: Extreme): Extreme {
  if (b === undefined || Number.isNaN(b)) return a;
  return a === undefined || b > a || (b === a && Object.is(a, -0)) ? b : a;
}

interface Summary {
  count: number;
  sum: number;
  min: number | bigint | undefined;
  max: number | bigint | undefined;
  first: readonly [bigint, Value | undefined] | undefined;
  last: readonly [bigint, Value | undefined] | undefined;
}

function add(into: Summary, base: bigint, one: ColumnStatistics): void {
  if (one.count === 0) return;
  into.count += one.count;
  into.sum += one.sum;
  into.min = least(into.min, one.min);
  into.max = greatest(into.max, one.max);
  into.first ??= [base + BigInt(one.firstTime), one.first];
  into.last = [base + BigInt(one.lastTime), one.last];
}

function summaryOf(pieces: readonly SeriesPiece[]): Summary {
  const summary: Summary = { count: 0, sum: 0, min: undefined, max: undefined, first: undefined, last: undefined };
  for (const piece of pieces) {
    if (piece.kind === "statistics") {
      add(summary, piece.base, piece.statistics);
      continue;
    }
    const [column] = piece.batch.columns;
    if (column !== undefined && piece.batch.times !== undefined)
      add(summary, piece.batch.times.base, computeStatistics(column, piece.batch.times));
  }
  return summary;
}

function summaryOfPoints(points: readonly (readonly [bigint, Value])[]): Summary {
  const numbers = points.flatMap(([, value]) =>
    typeof value === "number" || typeof value === "bigint" ? [value] : [],
  );
  return {
    count: points.length,
    sum: numbers.reduce<number>((sum, value) => sum + Number(value), 0),
    min: numbers.reduce<Extreme>(least, undefined),
    max: numbers.reduce<Extreme>(greatest, undefined),
    first: points[0],
    last: points.at(-1),
  };
}

/** Sums may be added in another order, so they may differ by rounding. */
function expectSummary({ sum, ...summary }: Summary, points: readonly (readonly [bigint, Value])[]): void {
  const { sum: expected, ...others } = summaryOfPoints(points);
  expect(summary).toEqual(others);
  const size = points.reduce(
    (total, [, value]) => total + (typeof value === "string" ? 0 : Math.abs(Number(value))),
    0,
  );
  if (Number.isFinite(expected)) expect(Math.abs(sum - expected)).toBeLessThanOrEqual(size * 1e-12);
  else expect(sum).toBe(expected);
}

/** Compares everything that can be read of a device with the model. */
export async function compareDevice(engine: Engine, model: Model, device: string, random: SeededRandom): Promise<void> {
  const all = model.measurements(device);
  expect(
    engine.schema
      .ofDevice(device)
      .map(({ measurement }) => measurement)
      .sort(),
  ).toEqual(all.toSorted());
  // A compaction may replace files during these reads.
  const release = engine.hold();
  const measurements = all.filter(() => random.chance(70));
  const range = randomRange(random);
  const rows = model.rows(device, measurements, range);
  for (const descending of [false, true]) {
    const batches = await collect(scanDevice(engine, { device, measurements, range, descending, signal }));
    expect(rowsOf(batches)).toEqual(descending ? rows.toReversed() : rows);
  }
  for (const measurement of all) await compareSeries(engine, model, device, measurement, range);
  release();
}

async function compareSeries(engine: Engine, model: Model, device: string, measurement: string, range: TimeRange) {
  const points = model.points(device, measurement, range);
  for (const useStatistics of [undefined, () => true, (first: bigint) => first % 2n === 0n]) {
    const request = { device, measurement, range, signal, ...(useStatistics && { useStatistics }) };
    const pieces = await collect(engine.pieces(request));
    expectSummary(summaryOf(pieces), points);
  }
  const [parts] = await statisticsOfDevice(engine, { device, measurements: [measurement], range });
  if (parts !== undefined) expectSummary(summaryOf(parts.map((part) => ({ kind: "statistics", ...part }))), points);
  const last = model.points(device, measurement, { from: -(2n ** 63n), to: 2n ** 63n - 1n }).at(-1);
  expect(await lastOfDevice(engine, device, [measurement])).toEqual([last && { time: last[0], value: last[1] }]);
}
