import { DataType, type Value } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { RankedValues } from "../src/functions/object-accumulators.ts";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

/** The keys of `points` are seconds. */
function series(path: string, type: DataType, points: Readonly<Record<number, Value>>): NaiveSeries {
  const dot = path.lastIndexOf(".");
  return {
    ...{ device: path.slice(0, dot), measurement: path.slice(dot + 1), type, tags: new Map([["site", "x"]]) },
    points: Object.entries(points).map(([second, value]) => ({ time: 1000n * BigInt(second), value })),
  };
}

const BIG = 2n ** 60n;
const SERIES = [
  series("root.a.d1.s", DataType.DOUBLE, { 0: 4, 5: 8, 12: 1, 18: 8, 35: 1, 40: 6 }),
  series("root.b.d2.s", DataType.DOUBLE, { 2: 1, 4: 9 }),
  series("root.a.d1.big", DataType.INT64, { 1: 5n, 2: BIG + 3n, 3: BIG + 1n }),
  series("root.a.d1.odd", DataType.DOUBLE, { 1: 1e300, 2: Number.NaN, 3: 1, 4: 3, 5: 5 }),
  series("root.a.d1.distinct", DataType.TEXT, { 1: "a", 2: "b", 3: "a" }),
  series("root.a.d1.max", DataType.INT32, { 1: 7 }),
  series("root.b.d2.max", DataType.DOUBLE, { 1: 0.5 }),
];

async function linesOf(sql: string): Promise<readonly string[]> {
  const { names, rows } = await TestCluster.naive(SERIES, ["root.a", "root.b"], 2).rows(sql);
  const lines = rows.map(({ time, values }) =>
    [...(time === undefined ? [] : [time]), ...values].map(String).join(" "),
  );
  return [names.join(" | ").replaceAll("root.a.d1.", ""), ...lines];
}

describe("statistics, rates and running sums", () => {
  it.each([
    [
      "median(s), percentile(s, 50), percentile(s, 5), spread(s), time_of_min(s), time_of_max(s) FROM root.a.d1",
      [
        "median(s) | percentile(s, 50) | percentile(s, 5) | spread(s) | time_of_min(s) | time_of_max(s)",
        "5 4 null 7 12000 5000",
      ],
    ],
    ["percentile(big, 67) AS p, median(odd) AS m FROM root.a.d1", ["p | m", `${BIG + 1n} 4`]],
    ["spread(big) FROM root.a.d1 WHERE time > 1000", ["spread(big)", "2"]],
    [
      "MAX(max), max_value(max), min(s), mean(s * 3) FROM root.a.d1",
      ["max(max) | max_value(max) | min(s) | mean(s * 3)", "7 7 1 14"],
    ],
    [
      "count(DISTINCT distinct), count(distinct), count(distinct(s)) FROM root.a.d1",
      ["count_distinct(distinct) | count(distinct) | count_distinct(s)", "2 3 4"],
    ],
    ["integral(s), integral(s, 500ms) FROM root.a.d1", ["integral(s) | integral(s, 500ms)", "182.5 365"]],
    [
      "integral(s) FROM root.a.d1 WHERE time != 18000 GROUP BY ([0, 50000), 10s)",
      ["integral(s)", "0 57.5", "10000 12", "20000 null", "30000 32.5", "40000 null"],
    ],
    [
      "median(s), percentile(s, 100), integral(s), count_distinct(s), time_of_min(s) FROM root.*.* GROUP BY TAGS(site)",
      [
        "site | median(s) | percentile(s, 100) | integral(s) | count_distinct(s) | time_of_min(s)",
        "x 5 9 192.5 5 2000",
      ],
    ],
    [
      "derivative(s, 10s), non_negative_derivative(s, 500us, 'ignoreDecreases'='true') FROM root.a.d1 LIMIT 2",
      [
        'derivative(s, 10s) | non_negative_derivative(s, 500us, "ignoreDecreases"="true")',
        "5000 8 0.0004",
        "12000 -10 null",
      ],
    ],
    [
      "moving_average(s, 2), cumulative_sum(s) FROM root.a.d1 ORDER BY TIME DESC LIMIT 2",
      ["moving_average(s, 2) | cumulative_sum(s)", "40000 3.5 28", "35000 4.5 22"],
    ],
    ["moving_average(odd, 2) AS m FROM root.a.d1", ["m", "2000 NaN", "3000 NaN", "4000 2", "5000 4"]],
    ["pow(2, s), log2(s), atan2(0, s) FROM root.a.d1 LIMIT 1", ["pow(2, s) | log2(s) | atan2(0, s)", "0 16 2 0"]],
  ])("SELECT %s", async (rest, expected) => {
    expect(await linesOf(`SELECT ${rest}`)).toEqual(expected);
  });

  it.each([
    ["percentile(s) FROM root.a.d1", "percentile needs the parameter 'percent': percentile(s, 95)"],
    ["percentile(s, 101) FROM root.a.d1", "must be a number from 0 to 100"],
    ["percentile(s, 5, 'percent'='5') FROM root.a.d1", "given twice"],
    ["moving_average(s, '1h') FROM root.a.d1", "the second argument of moving_average must be a number or a duration"],
    ["moving_average(s, 2.5) FROM root.a.d1", "must be a whole number from 1 to 100000"],
    ["derivative(s, s) FROM root.a.d1", "the second argument of derivative must be a duration"],
    ["derivative(s, -1) FROM root.a.d1", "must be a positive number"],
    ["integral(s, 1mo) FROM root.a.d1", "must have a fixed length above 0"],
    ["integral(s, 0s) FROM root.a.d1", "must have a fixed length above 0"],
    ["median(distinct) FROM root.a.d1", "median needs numbers"],
  ])("refuses SELECT %s", async (rest, message) => {
    await expect(linesOf(`SELECT ${rest}`)).rejects.toThrow(message);
  });

  it.each(["median(s)", "percentile(s, 95)", "count_distinct(s)"])(
    "charges the values of %s to the query",
    async (call) => {
      const points = Object.fromEntries(Array.from({ length: 20_000 }, (_, at) => [at, at]));
      const cluster = TestCluster.naive([series("root.a.d1.s", DataType.DOUBLE, points)], ["root.a"], 500);
      cluster.maxMemoryBytes = 150_000;
      await expect(cluster.rows(`SELECT ${call} FROM root.a.d1`)).rejects.toThrow("hold the values that they read");
      const { rows } = await cluster.rows(`SELECT ${call} FROM root.a.d1 GROUP BY COUNT(s, 500)`);
      expect(rows).toHaveLength(40);
    },
  );

  it.each<[string, (at: number) => number]>([
    ["descending", (at) => -at],
    ["rising and falling", (at) => Math.min(at, 3000 - at)],
    ["few distinct", (at) => (at * 7) % 3],
  ])("finds each rank among %s values", (_, valueAt) => {
    const values = Float64Array.from({ length: 3000 }, (_unused, at) => valueAt(at + 1));
    const sorted = values.toSorted();
    for (const percent of [1, 37, 50, 99, 100]) {
      const ranked = new RankedValues(() => undefined, percent);
      ranked.add({ column: { type: DataType.DOUBLE, values, present: undefined } }, 0, values.length);
      expect(ranked.value()).toBe(sorted[30 * percent - 1]);
    }
  });
});
