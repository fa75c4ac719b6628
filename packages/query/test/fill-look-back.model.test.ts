/* A lower bound on the time removes rows from the result of FILL(previous), but changes none of the others. */

import { Dice } from "@ringtide/testkit/sql-model/dice";
import { amount, seeds } from "@ringtide/testkit/testing";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { type ResultRow, TestCluster } from "./support/test-cluster.ts";

const SECOND = 1000;
/** Both are starts of windows. */
const FIRST = -3000 * SECOND;
const START = 60 * SECOND;
const END = 72 * SECOND;

function randomSeries(dice: Dice): NaiveSeries[] {
  return ["x.site:p.d1", "x.site:p.d2", "x.site:q.d3", "y.site:q.d4", "y.d5"].flatMap((device, at) =>
    ["a", "b", "c"].flatMap((measurement) => {
      if (at > 0 && dice.chance(0.15)) return [];
      const ticks = [dice.pick([-2900, -200, 30, 50, 60]), 55, 61].flatMap((from) =>
        Array.from({ length: dice.pick([0, 1, 2, 6]) }, () => from + dice.pick([0, 1, 2, 3, 4, 5, 6, 7, 8])),
      );
      const times = Array.from(new Set(ticks)).sort((a, b) => a - b);
      const points = times.map((time) => ({ time: BigInt(time * SECOND), value: dice.pick([1, 2, 3, 4, 5]) }));
      return [{ device: `root.f.${device}`, measurement, type: at === 1 ? DataType.INT32 : DataType.DOUBLE, points }];
    }),
  );
}

const OF_ROWS = ["a, b", "*", "a + b, c", "coalesce(a, b), c", "CASE WHEN a IS NULL THEN 1 END, b", "nullif(a, 3), b"];
const OF_SERIES = [
  "last_value(a), last_value(b)",
  "avg(a), count(b), max_time(c)",
  "stddev_pop(a), first_value(*)",
  "avg(a), median(b)",
];
const OF_EXPRESSIONS = ["sum(a) + sum(b), min(c)", "sum(a * 2), max(b)", "var_samp(a)", "median(a), count_if(b > 2)"];
const FILLS = ["previous", "previous", "previous, 8s", "previous, 300s", "previousUntilLast"];

function randomStatement(dice: Dice): (from: number) => string {
  const grouping = dice.pick(["", "", "DEVICE", "DEVICE", "TAGS(site)", "TAGS()", "LEVEL", "pivot"]);
  const isByColumns = grouping === "LEVEL" || grouping === "pivot";
  const hasWindows = isByColumns || dice.chance(0.6);
  const aggregates = grouping === "pivot" ? OF_SERIES : [...OF_SERIES, ...OF_EXPRESSIONS];
  const items = dice.pick(hasWindows ? aggregates : OF_ROWS);
  const source =
    grouping === "" ? dice.pick(["root.f.x.site:p.d1", "root.f.x.site:p.d1", "root.f.x.*.*"]) : "root.f.**";
  const filter = dice.pick(["", "", " AND c > 3", " AND a != 2", " AND time != 58000", " AND TAGS(site) = 'p'"]);
  const keys = { LEVEL: ", LEVEL = 2", pivot: ", TAGS(site)" }[grouping] ?? "";
  const having = hasWindows && !isByColumns && dice.chance(0.2) ? " HAVING count(c) != 1" : "";
  const windows = hasWindows ? `GROUP BY time(${dice.pick(["2s", "6s"])})${keys}${having}` : "";
  const order = dice.pick(["", "", "ORDER BY TIME DESC"]);
  const alignment = grouping === "" || isByColumns ? "" : `ALIGN BY ${grouping}`;
  const clauses = `${filter} ${windows} FILL(${dice.pick(FILLS)}) ${order} ${alignment}`;
  return (from) => `SELECT ${items} FROM ${source} WHERE time >= ${from} AND time < ${END}${clauses}`;
}

function rounded({ time, values }: ResultRow): readonly unknown[] {
  return [time, ...values.map((value) => (typeof value === "number" ? value.toPrecision(10) : value))];
}

it.each(seeds(amount(2, 40)))("FILL(previous) gives the same rows with a later lower bound, seed %i", async (seed) => {
  const dice = new Dice(seed);
  const cluster = TestCluster.naive(randomSeries(dice), ["root.f"], 3);
  for (let count = 0; count < 40; count++) {
    cluster.listsDevices = dice.chance(0.3);
    const statementFrom = randomStatement(dice);
    const sql = statementFrom(START);
    const { rows, names } = await cluster.rows(sql);
    // A tag set without points in the range has no windows.
    const sets = new Set(rows.map(({ values }) => values[0]));
    const hasRows = ({ values }: ResultRow): boolean =>
      !/time\(.*ALIGN BY TAGS/.test(sql) || (names[0] === "site" ? sets.has(values[0]) : rows.length > 0);
    const all = (await cluster.rows(statementFrom(FIRST))).rows;
    const expected = all.filter((row) => (row.time as bigint) >= START && hasRows(row));
    expect(rows.map(rounded), sql).toEqual(expected.map(rounded));
    expect(cluster.openStreams).toBe(0);
  }
});

it.each(["time(10ms)", "time(1mo)"])("an empty range has no rows with GROUP BY %s", async (windows) => {
  const cluster = TestCluster.naive(randomSeries(new Dice(1)), ["root.f"], 3);
  const sql = `SELECT last_value(*) FROM root.f.* WHERE time >= 5 AND time < 5 GROUP BY ${windows} FILL(previous)`;
  expect((await cluster.rows(sql)).rows).toEqual([]);
});

const RANGES = ["[60000, 72000)", "(60000, 72000]", "[59500, 61000)", "(63000, 64500]"];
const INTERVALS = ["2s", "3s", "1s, 3s", "5s, 2s", "1d"];

it.each(seeds(amount(2, 40)))("sets of one device fill GROUP BY a range as devices do, seed %i", async (seed) => {
  const dice = new Dice(seed);
  const series = randomSeries(dice).filter(({ device }) => /d[13]$/.test(device));
  const cluster = TestCluster.naive(series, ["root.f"], 3);
  for (let count = 0; count < 25; count++) {
    const items = dice.pick(["last_value(a), avg(b)", "max_time(a)", "sum(a) + sum(b), min(c)", "var_samp(a * 2)"]);
    const where = dice.pick(["", "", "WHERE c > 2", "WHERE time >= 52500", "WHERE time < 63500 AND a != 2"]);
    const windows = `GROUP BY (${dice.pick(RANGES)}, ${dice.pick(INTERVALS)})`;
    const fill = `FILL(${dice.pick(["previous", "previous", "previous, 4s", "previous, 300s"])})`;
    const sql = `SELECT ${items} FROM root.f.** ${where} ${windows} ${fill} ${dice.pick(["", "ORDER BY TIME DESC"])}`;
    const { rows } = await cluster.rows(`${sql} ALIGN BY TAGS(site)`);
    // A tag set without points in the range has no windows.
    const sites = new Set(rows.map(({ values }) => values[0]));
    const expected = (await cluster.rows(`${sql} ALIGN BY DEVICE`)).rows
      .map(({ time, values }) => ({ time, values: values.with(0, /site:(.)/.exec(String(values[0]))?.[1] ?? null) }))
      .filter(({ values }) => sites.has(values[0]));
    expect(rows.map(rounded), sql).toEqual(expected.map(rounded));
  }
});

it("a wildcard that matches nothing does not fail the search by level", async () => {
  const points = [1n, 5n].map((time) => ({ time, value: 1 }));
  const cluster = TestCluster.naive(
    [{ device: "root.f.d", measurement: "v", type: DataType.DOUBLE, points }],
    ["root.f"],
  );
  const where = "WHERE time >= 4 AND time < 8 AND v > 9";
  const sql = `SELECT max(v * v), avg(no*ne) FROM root.f.* ${where} GROUP BY time(4ms), LEVEL = 2 FILL(previous)`;
  expect((await cluster.rows(sql)).rows).toEqual([{ time: 4n, values: [null] }]);
});
