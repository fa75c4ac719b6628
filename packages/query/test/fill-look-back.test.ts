/* The edges and the cost of the value from before the range. `fill-look-back.model.test.ts` has the general rule. */

import { DataType, type Value } from "@ringtide/tsfile";
import { expect, it, onTestFinished } from "vitest";
import { Engines } from "./support/engines.ts";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { collect, TestCluster } from "./support/test-cluster.ts";

class CountingCluster extends TestCluster {
  requests = 0;

  override run(...call: Parameters<TestCluster["run"]>): ReturnType<TestCluster["run"]> {
    this.requests++;
    return super.run(...call);
  }
}

function seriesOf(device: string, measurement: string, values: Readonly<Record<number, number>>): NaiveSeries {
  const points = Object.entries(values).map(([time, value]) => ({ time: BigInt(time), value }));
  return { device, measurement, type: DataType.DOUBLE, points: points.sort((a, b) => Number(a.time - b.time)) };
}

function clusterOf(series: readonly NaiveSeries[]): CountingCluster {
  return new CountingCluster([...TestCluster.naive(series, ["root.p"]).readers.values()], ["root.p"]);
}

const DEVICE = [
  seriesOf("root.p.d", "valve", { 3: 1, 12: 2, 14: 4, 35: 8 }),
  seriesOf("root.p.d", "flow", { 3: 9, 12: 0, 14: 0, 20: 5, 30: 6 }),
];
const RANGE = "FROM root.p.d WHERE time >= 15 AND time < 40";

async function firstColumn(cluster: TestCluster, sql: string, dialect?: "iotdb-1"): Promise<(Value | null)[]> {
  return (await cluster.rows(sql, "UTC", dialect)).rows.map(({ values }) => values[0] ?? null);
}

it.each([
  [`SELECT valve, flow ${RANGE} FILL(previous)`, [4, 4, 8]],
  [`SELECT valve, flow ${RANGE} FILL(previous, 6ms)`, [4, null, 8]],
  [`SELECT valve, flow ${RANGE} FILL(previous, 5ms)`, [null, null, 8]],
  [`SELECT valve, flow ${RANGE} AND flow > 0 FILL(previous)`, [1, 1]],
  [`SELECT valve, flow ${RANGE} FILL(previous) LIMIT 1 OFFSET 1`, [4]],
  [`SELECT valve * 2, flow ${RANGE} FILL(previous) ORDER BY valve`, [8, 8, 16]],
  [`SELECT avg(valve) ${RANGE} GROUP BY time(10ms) FILL(previous)`, [3, 3, 8]],
  ["SELECT avg(valve) FROM root.p.d WHERE time = 20 GROUP BY time(10ms) FILL(previous)", [3]],
  ["SELECT avg(valve) FROM root.p.d WHERE time = 20 GROUP BY time(10ms), LEVEL = 1 FILL(previous)", [3]],
  [`SELECT sum(valve) FROM (SELECT valve, flow ${RANGE} FILL(previous))`, [16]],
  [`SELECT valve FROM (SELECT valve, flow ${RANGE}) FILL(previous)`, [null, null, 8]],
  [`SELECT valve, flow ${RANGE} FILL(linear)`, [null, null, 8]],
  [`SELECT valve, difference(flow) ${RANGE} FILL(previous)`, [null, 8]],
  [`SELECT valve, flow FROM root.p.d WHERE time = 20 OR time = 30 FILL(previous)`, [null, null]],
])("%s", async (sql, expected) => {
  expect(await firstColumn(clusterOf(DEVICE), sql)).toEqual(expected);
});

it.each(["ORDER BY site", "ORDER BY avg(valve) DESC, time", "WITHOUT NULL ANY", "SLIMIT 1"])(
  "%s does not change the values of GROUP BY TAGS",
  async (clause) => {
    const cluster = clusterOf([seriesOf("root.p.site:a", "valve", { 3: 1, 12: 2, 35: 1 })]);
    const clauses = clause.startsWith("SLIMIT") ? `${clause} FILL(previous)` : `FILL(previous) ${clause}`;
    for (const windows of ["WHERE time >= 20 AND time < 40 GROUP BY time(10ms)", "GROUP BY ([20, 40), 10ms)"]) {
      const { rows } = await cluster.rows(`SELECT avg(valve) FROM root.p.* ${windows}, TAGS(site) ${clauses}`);
      expect(rows.map(({ time, values }) => `${time} ${values}`)).toEqual(["20 a,2", "30 a,1"]);
    }
  },
);

it.each([
  ["NOT time < 15 AND time < 40", [4, 4, 8]],
  ["NOT 14 >= time", [4, 4, 8]],
  ["NOT (NOT time >= 15)", [4, 4, 8]],
  ["NOT (time < 15 OR time > 30)", [4, 4]],
  ["NOT (time NOT BETWEEN 15 AND 30)", [4, 4]],
  ["NOT (time < 15 OR flow <= 0)", [1, 1]],
  ["NOT (flow > 7 OR time < 15 OR flow <= 0)", [null, null]],
  // Neither of these is a bound.
  ["NOT (time < 15 AND time > 0)", [null, null, 8]],
  ["NOT time = 3", [2, 4, 4, 4, 8]],
])("NOT does not hide a lower bound: %s", async (where, expected) => {
  const sql = `SELECT valve, flow FROM root.p.d WHERE ${where} FILL(previous)`;
  expect(await firstColumn(clusterOf(DEVICE), sql)).toEqual(expected);
});

it.each([
  ["*, valve", "", "DEVICE"],
  ["valve, *", "", "DEVICE"],
  ["*, valve * 2", "", "DEVICE"],
  ["*, valve", "", "TAGS()"],
  ["last_value(*), last_value(valve)", "GROUP BY time(5ms)", "DEVICE"],
  ["avg(*), avg(valve)", "GROUP BY time(5ms)", "DEVICE"],
])("a nested device gets no value in the column of a name: %s %s %s", async (items, windows, alignment) => {
  const nested = [seriesOf("root.p.d.m", "valve", { 5: 7, 36: 9 }), seriesOf("root.p.d.m", "flow", { 21: 1 })];
  const cluster = clusterOf([...DEVICE, ...nested]);
  for (const paths of ["root.p.d", "root.p.d*", "root.p.d, root.p.other"]) {
    const rowsFrom = async (from: number) => {
      const range = `WHERE time >= ${from} AND time < 40`;
      const sql = `SELECT ${items} FROM ${paths} ${range} ${windows} FILL(previous) ALIGN BY ${alignment}`;
      return (await cluster.rows(sql)).rows.filter(({ time = 0n }) => time >= 15n);
    };
    expect(await rowsFrom(15), paths).toEqual(await rowsFrom(0));
  }
});

it("IoTDB's clients get no value from before the range", async () => {
  const sql = `SELECT valve, flow ${RANGE} FILL(previous)`;
  expect(await firstColumn(clusterOf(DEVICE), sql, "iotdb-1")).toEqual([null, null, 8]);
});

it("a series that the user may not read fills nothing", async () => {
  const hidden = seriesOf("root.p.secret", "valve", { 14: 99 });
  const cluster = clusterOf([...DEVICE, hidden]);
  const sql =
    "SELECT max(valve) FROM root.p.* WHERE time >= 20 AND time < 40 GROUP BY time(10ms) FILL(previous) ALIGN BY TAGS()";
  expect(await firstColumn(cluster, sql)).toEqual([99, 8]);
  cluster.visible = ["root.p.d"];
  expect(await firstColumn(cluster, sql)).toEqual([4, 8]);
});

it("an expired point fills nothing", async () => {
  const engines = await Engines.open();
  onTestFinished(() => engines.close());
  for (const series of DEVICE) engines.insertPoints(series);
  const cluster = new TestCluster(engines.engines, ["root.p"]);
  const sql = `SELECT valve, flow ${RANGE} FILL(previous)`;
  cluster.expiredNow = [{ path: "root.p", from: 14n }];
  expect(await firstColumn(cluster, sql)).toEqual([4, 4, 8]);
  cluster.expiredNow = [{ path: "root.p", from: 15n }];
  expect(await firstColumn(cluster, sql)).toEqual([null, null, 8]);
});

it("a longer history costs no more blocks", async () => {
  const engines = await Engines.open();
  onTestFinished(() => engines.close());
  const cluster = new TestCluster(engines.engines, ["root.p"]);
  const writeHour = async (hour: number): Promise<void> => {
    const start = hour * 3_600_000;
    for (const name of ["valve", "flow"])
      engines.insertPoints(seriesOf("root.p.d", name, { [start]: 1, [start + 1_800_000]: 2 }));
    await engines.flush();
  };
  const blocksOf = async (items: string, clauses: string): Promise<number | undefined> => {
    const sql = `EXPLAIN ANALYZE SELECT ${items} FROM root.p.* WHERE time >= 0 AND time < 40 ${clauses}`;
    const result = await cluster.query(sql);
    await collect(result);
    return result.received().blocks?.inRange;
  };
  const costs = async (): Promise<readonly (number | undefined)[]> => [
    await blocksOf("valve, flow", "FILL(previous)"),
    await blocksOf("valve, flow", "AND flow > 0 FILL(previous) ALIGN BY DEVICE"),
    await blocksOf("avg(valve), max(flow)", "GROUP BY time(20ms) FILL(previous) ALIGN BY TAGS()"),
    await blocksOf("avg(valve)", "GROUP BY time(1m), LEVEL = 1 FILL(previous)"),
    await blocksOf("avg(valve)", "GROUP BY time(20ms), LEVEL = 1 FILL(previous)"),
  ];
  engines.insertPoints(seriesOf("root.p.d", "flow", { 20: 5 }));
  for (let hour = -1; hour >= -5; hour--) await writeHour(hour);
  const short = await costs();
  for (let hour = -6; hour >= -20; hour--) await writeHour(hour);
  expect(Math.min(...short.map(Number))).toBeGreaterThan(1);
  expect(await costs()).toEqual(short);
});

it.each([
  [`SELECT flow ${RANGE} FILL(previous)`, 1],
  [`SELECT valve, flow ${RANGE} FILL(previous)`, 2],
  [`SELECT last_value(valve) ${RANGE} GROUP BY time(5ms) FILL(previous)`, 2],
  [`SELECT avg(valve) ${RANGE} GROUP BY time(5ms) FILL(previous)`, 3],
])("%s sends %i requests", async (sql, requests) => {
  const cluster = clusterOf(DEVICE);
  await cluster.rows(sql);
  expect(cluster.requests).toBe(requests);
});

const DEVICES = 600;
const FLEET = Array.from({ length: DEVICES }, (_, at) => [
  seriesOf(`root.p.host:h${at}`, "valve", { [-100 * at]: at }),
  seriesOf(`root.p.host:h${at}`, "flow", { 25: 1 }),
]).flat();

it.each([
  ["valve, flow", "FILL(previous) ALIGN BY DEVICE", 6],
  ["valve, flow", "FILL(previous) ORDER BY TIME DESC ALIGN BY TAGS(host)", 6],
  ["avg(valve), count(flow)", "GROUP BY time(10ms) FILL(previous) ALIGN BY DEVICE", 40],
  ["avg(valve), count(flow)", "GROUP BY time(10ms) FILL(previous) ALIGN BY TAGS(host)", 40],
])("a fleet shares its requests: %s %s", async (items, clauses, maxRequests) => {
  const cluster = clusterOf(FLEET);
  const { rows } = await cluster.rows(`SELECT ${items} FROM root.p.* WHERE time >= 20 AND time < 30 ${clauses}`);
  expect(rows).toHaveLength(DEVICES);
  for (const { values } of rows) expect(values[1]).toBe(Number(/\d+$/.exec(String(values[0]))));
  expect(cluster.requests).toBeLessThanOrEqual(maxRequests);
});

it.each([
  ["root.p.d, root.p.d.e", [2, 1]],
  ["root.p.d.e, root.p.d", [1, 2]],
])("each column of a series below both of %s gets the last window that passes for it", async (from, expected) => {
  const cluster = clusterOf([
    seriesOf("root.p.d", "flow", { 300: 1, 1000: 1 }),
    seriesOf("root.p.d.e", "flow", { 200: 1 }),
    seriesOf("root.p.d.e", "valve", { 200: 1, 300: 2, 500: 3 }),
  ]);
  const sql = `SELECT sum(*) FROM ${from} WHERE flow > 0 AND time >= 1000 AND time < 1010 GROUP BY time(10ms) FILL(previous)`;
  const { names, rows } = await cluster.rows(sql);
  expect(rows[0]?.values.filter((_, at) => names[at]?.includes("valve"))).toEqual(expected);
});
