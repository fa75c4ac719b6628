/* Compares reference series with copies in each device, and OVER and moving averages with their definitions. */

import { Dice } from "@ringtide/testkit/sql-model/dice";
import { amount, seeds } from "@ringtide/testkit/testing";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { type ResultRow, TestCluster } from "./support/test-cluster.ts";

const DEVICES = ["root.a.site:x.d1", "root.a.site:x.d2", "root.a.site:y.d3"];
const STATION = "root.a.station";

function seriesOf(
  device: string,
  measurement: string,
  times: readonly number[],
  valueAt: (at: number) => number,
): NaiveSeries {
  const points = times.map((time, at) => ({ time: BigInt(time), value: valueAt(at) }));
  return { device, measurement, type: DataType.DOUBLE, points };
}

/** The points lie on both sides of time 0, where an era ends. The first precedes every range. */
function randomSeries(dice: Dice, device: string, measurement: string): NaiveSeries {
  const density = dice.pick([0.02, 0.2, 0.9]);
  const times = Array.from({ length: 80 }, (_, at) => at - 40).filter(() => dice.chance(density));
  return seriesOf(device, measurement, [-50, ...times], () => dice.below(5));
}

/** `@` is the path of the station, or nothing for the copies. */
const ITEMS = [
  "sum(v), count(v)",
  "time_weighted_avg(v), increase(v)",
  "duration_if(v > @r OR @s = 0, 6ms)",
  "corr(v, locf(@r)), max(@s)",
  "min(locf(v) - locf(@r))",
];
const CONDITIONS = ["", "AND locf(@r) > 1", "AND locf(@r, 4ms) > locf(@s)", "AND locf(v) < locf(@s)"];

it.each(seeds(amount(4, 200)))("a reference series acts like a copy in each device, seed %i", async (seed) => {
  const dice = new Dice(seed);
  const shared = ["r", "s"].map((name) => randomSeries(dice, STATION, name));
  const own = DEVICES.flatMap((device) => [
    randomSeries(dice, device, "v"),
    ...shared.map((one) => ({ ...one, device })),
  ]);
  const cluster = TestCluster.naive([...shared, ...own], ["root.a"], dice.pick([1, 7, 100]));
  const from = dice.below(60) - 45;
  const range = `time >= ${from} AND time < ${from + 1 + dice.below(70)}`;
  const source = (): string => `FROM root.a.*.* WHERE ${range} ${dice.pick(CONDITIONS)}`;
  const statements = [
    `SELECT v ${source()} ALIGN BY DEVICE`,
    `SELECT v, locf(@r) ${source()} ORDER BY TIME DESC ALIGN BY DEVICE`,
    `SELECT count(v) ${source()} GROUP BY EPISODE(@r > 1) ALIGN BY DEVICE`,
    `SELECT sum(v), duration(v) ${source()} HAVING count(v) > 0 ALIGN BY TAGS(site)`,
    ...ITEMS.map((items) => `SELECT ${items} ${source()} ${dice.pick(["", "GROUP BY time(9ms)"])} ALIGN BY DEVICE`),
  ];
  for (const sql of statements) {
    const { rows } = await cluster.rows(sql.replaceAll("@", `${STATION}.`));
    expect(rows, sql).toEqual((await cluster.rows(sql.replaceAll("@", ""))).rows);
  }
  expect(cluster.openStreams).toBe(0);
});

it("joins a reference series that is longer than a batch", async () => {
  const times = Array.from({ length: 20_000 }, (_, at) => at - 20_000);
  const own = DEVICES.map((device) => seriesOf(device, "v", [-20_000, -3], () => 1));
  const cluster = TestCluster.naive([seriesOf(STATION, "r", times, (at) => at % 2), ...own], ["root.a"], 5000);
  const { rows } = await cluster.rows(
    `SELECT duration_if(v > ${STATION}.r) FROM root.a.*.* WHERE time <= now() ALIGN BY DEVICE`,
  );
  expect(rows.map(({ values }) => values)).toEqual(DEVICES.map((device) => [device, 10]));
});

function meanOf(rows: readonly ResultRow[]): number {
  return rows.reduce((sum, { values }) => sum + Number(values[1]), 0) / rows.length;
}

it.each(seeds(amount(4, 200)))("OVER and moving_average combine the rows that they name, seed %i", async (seed) => {
  const dice = new Dice(seed);
  const series = DEVICES.map((device) => randomSeries(dice, device, "v"));
  const cluster = TestCluster.naive(series, ["root.a"], dice.pick([1, 7, 100]));
  const duration = 1 + dice.below(30);
  const { rows } = await cluster.rows(
    `SELECT v, avg(v) OVER (), avg(v) OVER (PARTITION BY time), avg(v) OVER (PARTITION BY device, v > 2),
       moving_average(v, ${duration}ms) FROM root.a.*.* ORDER BY TIME ${dice.pick(["ASC", "DESC"])} ALIGN BY DEVICE`,
  );
  expect(rows).toHaveLength(series.flatMap(({ points }) => points).length);
  for (const { time, values } of rows) {
    const own = rows.filter((row) => row.values[0] === values[0]);
    const ageOf = (row: ResultRow): number => Number(time) - Number(row.time);
    const combined = [
      rows,
      rows.filter((row) => row.time === time),
      own.filter((row) => Number(row.values[1]) > 2 === Number(values[1]) > 2),
      own.filter((row) => ageOf(row) >= 0 && ageOf(row) < duration),
    ];
    expect(values.slice(2)).toEqual(combined.map(meanOf));
  }
});

it("a moving average of two days covers two daily windows when the clock goes forward", async () => {
  const noons = [29, 30, 31, 32].map((day) => Date.UTC(2025, 2, day, 12));
  const cluster = TestCluster.naive([seriesOf(STATION, "v", noons, (at) => at)], ["root.a"]);
  const sql = `SELECT moving_average(sum(v), 2d) FROM ${STATION} GROUP BY ([2025-03-29, 2025-04-02), 1d)`;
  const { rows } = await cluster.rows(sql, "Europe/Berlin");
  expect(rows.flatMap(({ values }) => values)).toEqual([0, 0.5, 1.5, 2.5]);
});
