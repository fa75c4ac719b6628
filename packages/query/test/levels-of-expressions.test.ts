import { AGGREGATES, entryOf } from "@ringtide/sql";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { amount, seeds } from "@ringtide/testkit/testing";
import { DataType } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { needsCoordinator } from "../src/functions/aggregates.ts";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { answerOf } from "./support/questions.ts";
import { TestCluster } from "./support/test-cluster.ts";

const PLACES = ["root.a", "root.b"];

function series(device: string, measurement: string, points: Readonly<Record<number, number>>): NaiveSeries {
  const type = DataType.DOUBLE;
  return {
    ...{ device, measurement, type },
    points: Object.entries(points).map(([time, value]) => ({ time: BigInt(time), value })),
  };
}

describe("GROUP BY LEVEL", () => {
  it.each([
    ["SELECT sum(s + 1) FROM root.*.* GROUP BY LEVEL = 1", ["sum(root.a.*.s + 1) sum(root.b.*.s + 1)", " 43 8"]],
    // Both paths match the series of root.a.d1, which still count once.
    ["SELECT sum(s + 1) FROM root.a.*, root.*.d1 GROUP BY LEVEL = 0", ["sum(root.*.*.s + 1)", " 51"]],
    ["SELECT sum(s + t) FROM root.b.*, root.b.d1 GROUP BY LEVEL = 0", ["sum(root.*.*.s + root.*.*.t)", " 10"]],
    ["SELECT count_if(s > 0, 1) AS x FROM root.a.*, root.a.d1 GROUP BY LEVEL = 0", ["x", " 2"]],
    ["SELECT sum(s + 1) * 2 AS x FROM root.a.* GROUP BY LEVEL = 1", ["x", " 86"]],
    // Only one device has both.
    ["SELECT sum(s + t) FROM root.*.* GROUP BY LEVEL = 0", ["sum(root.*.*.s + root.*.*.t)", " 10"]],
    [
      "SELECT avg(s * 2), count(s) FROM root.a.* GROUP BY ([0, 20), 10ms), LEVEL = 1 HAVING count(s) > 2",
      ["avg(root.a.*.s * 2) count(root.a.*.s)", "0 8.666666666666666 3"],
    ],
    [
      "SELECT max_value(s + 1) FROM root.*.* GROUP BY ([0, 20), 10ms), LEVEL = 1 ORDER BY TIME DESC",
      ["max_value(root.a.*.s + 1) max_value(root.b.*.s + 1)", "10 21 ", "0 11 8"],
    ],
    [
      "SELECT last_value(s + 1) FROM root.*.* GROUP BY ([5, 15), 5ms), LEVEL = 1 FILL(previous)",
      ["last_value(root.a.*.s + 1) last_value(root.b.*.s + 1)", "5 3 8", "10 21 8"],
    ],
  ])("%s", async (sql, expected) => {
    const all = [
      series("root.a.d1", "s", { 1: 1, 2: 2, 11: 5 }),
      series("root.a.d2", "s", { 1: 10, 12: 20 }),
      series("root.b.d1", "s", { 2: 7 }),
      series("root.b.d1", "t", { 2: 3 }),
    ];
    const { names, rows } = await TestCluster.naive(all, PLACES, 2).rows(sql);
    expect([names.join(" "), ...rows.map(({ time, values }) => [time, ...values].join(" "))]).toEqual(expected);
  });

  it.each(["min(s), max(abs(s)), sum(s * 2)", "last(s), spread(s), percentile(s, 50), max(s + 1)"])(
    "gives each streamed level the type of its own series: %s",
    async (items) => {
      const types = [DataType.INT32, DataType.INT64, DataType.FLOAT, DataType.DOUBLE];
      const all = types.map((type, at): NaiveSeries => {
        const points = [-3, 2].map((value, time) => ({
          time: BigInt(time),
          value: type === DataType.INT64 ? BigInt(value) : value,
        }));
        return { device: `root.a.d${at}`, measurement: "s", type, points };
      });
      const cluster = TestCluster.naive(all, PLACES);
      const sql = `SELECT ${items} FROM root.a.* GROUP BY LEVEL = 2`;
      const byColumns = await answerOf(cluster, sql, "UTC");
      cluster.maxFleetColumns = 0;
      expect(await answerOf(cluster, sql, "UTC")).toEqual(byColumns);
    },
  );

  it.each([
    "count_if(s > 0 OR t > 0)",
    "count_if(s > 0 OR t > 0, 2)",
    "count_if(NOT (s > 0 AND t > 0))",
    "count_if(s IS NULL AND t > 0)",
    "count(s BETWEEN 0 AND t)",
    "count(concat(cast(s AS TEXT), cast(t AS TEXT)))",
    "sum(CASE WHEN s > 0 THEN t ELSE 1 END)",
    "max(CASE s WHEN 1 THEN 7 ELSE t END)",
    "median(coalesce(s, 0) + t)",
  ])("has the devices that lack an operand, as a tag set does: %s", async (item) => {
    for (const seed of seeds(amount(5, 200))) {
      const dice = new Dice(seed);
      const all = ["d1.s", "d1.t", "d2.s", "d3.t"].map((path) => {
        const times = [0, 1, 2, 3, 4, 5].filter((time) => time === 0 || dice.chance(0.6));
        const points = Object.fromEntries(times.map((time) => [time, dice.below(5) - 2]));
        return series(`root.a.${path.slice(0, 2)}`, path.slice(3), points);
      });
      const cluster = TestCluster.naive(all, PLACES, 2);
      const rowsWith = async (clause: string) => (await cluster.rows(`SELECT ${item} FROM root.a.* ${clause}`)).rows;
      expect(await rowsWith("GROUP BY LEVEL = 1"), `SEED=${seed}`).toEqual(await rowsWith("ALIGN BY TAGS()"));
    }
  });

  it("gives the same result for `s + 0` as for `s`", async () => {
    const names = AGGREGATES.filter((name) => !needsCoordinator(name) && entryOf(name).reads === undefined);
    for (const seed of seeds(amount(40, 1000))) {
      const dice = new Dice(seed);
      const devices = ["root.a.x.d1", "root.a.y.d1", "root.b.x.d1", "root.b.x.d2"].slice(0, 1 + dice.below(4));
      const all = devices.map((device) => {
        const times = Array.from({ length: 60 }, (_, time) => time).filter(() => dice.chance(0.3));
        return series(device, "s", Object.fromEntries(times.map((time) => [time, dice.below(9) - 4])));
      });
      const cluster = TestCluster.naive(all, PLACES, 1 + dice.below(20));
      const windows = dice.chance(0.5) ? `([0, 60), ${dice.pick([7, 20, 60])}ms), ` : "";
      const from = dice.pick(["root.**", "root.*.x.*, root.a.**", "root.**, root.a.x.d1"]);
      const end = `FROM ${from} GROUP BY ${windows}LEVEL = ${dice.pick(["0", "1", "2", "1, 2", "3"])}`;
      const valuesOf = async (input: string) => {
        const { rows } = await cluster.rows(`SELECT ${names.map((name) => `${name}(${input})`).join(", ")} ${end}`);
        return rows.map(({ values }) => values.map((value) => (value === null ? null : Number(value).toPrecision(10))));
      };
      expect(await valuesOf("s + 0"), `seed ${seed}: ${end}`).toEqual(await valuesOf("s"));
    }
  });
});

it.each([
  [Number.NaN, 0.5],
  [0.5, Number.NaN],
])("mode chooses between equally frequent values of one time whatever their order: %d, %d", async (...values) => {
  const all = values.map((value, at) => series(`root.a.d${at}`, "x", { 1: value }));
  const { rows } = await TestCluster.naive(all, PLACES).rows("SELECT mode(x) FROM root.a.* GROUP BY LEVEL = 1");
  expect(rows.map((row) => row.values)).toEqual([[Number.NaN]]);
});
