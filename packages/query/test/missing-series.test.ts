import { CALLED, entryOf, isAggregate } from "@ringtide/sql";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { TestCluster } from "./support/test-cluster.ts";

const series = { device: "root.a.d", measurement: "x", type: DataType.INT32, points: [{ time: 1n, value: 1 }] };
const cluster = TestCluster.naive([series, { ...series, device: "root.a.e" }], ["root.a"]);
const exampleOf = (name: (typeof CALLED)[number]) => entryOf(name).example ?? "";

it.each([
  ...CALLED.filter((name) => !isAggregate(name)).map((name) => `x, ${exampleOf(name)}`),
  ...CALLED.filter(isAggregate).map((name) => `count(x), ${exampleOf(name)}`),
  "count(x), count_if(b)",
  "count(x), count_if(change_points(b))",
  "count(x), count_if(CASE WHEN x > 1 THEN b END)",
  "count(x), count_if(change_points(CASE WHEN x > 1 THEN b END))",
  "count(x), upper(max_by(t, x))",
  "x, CASE WHEN b THEN x ELSE s END",
  "x, CASE s WHEN x THEN t ELSE 'a' END",
  "x, t BETWEEN t AND 'a'",
  "x, round(s, s)",
  "x, substring(t, s, s)",
  "x, substring(t, abs(s))",
  "x, upper(CASE WHEN x > 1 THEN t ELSE t END)",
  // Computed columns are read differently from series.
  "sum(x * 2), lower(first_value(t))",
])("ALIGN BY DEVICE accepts %s for series that the device does not have", async (items) => {
  const { names, rows } = await cluster.rows(`SELECT ${items} FROM root.a.d ALIGN BY DEVICE`);
  expect(names).toHaveLength(3);
  expect(rows).toHaveLength(1);
});

it("wildcards without a match produce no columns, even in count_time", async () => {
  const { names } = await cluster.rows("SELECT count_time(y), count(y), max_value(x) FROM root.a.d*");
  expect(names).toEqual(["max_value(root.a.d.x)"]);
});

it("combines FROM paths for IoTDB clients in one order, whatever the aggregates", async () => {
  const itemsOf = async (first: string) => {
    const { names } = await cluster.rows(`SELECT ${first} + min_time(x) FROM root.a.d, root.a.e`, "UTC", "iotdb-1");
    return names.map((name) => name.replaceAll(/^.*\(root.a.(.).*min_time\(root.a.(.).x\)$/g, "$1$2"));
  };
  expect(await itemsOf("max_value(x)")).toEqual(["dd", "de", "ed", "ee"]);
  expect(await itemsOf("count_if(x > 0)")).toEqual(["dd", "de", "ed", "ee"]);
});

it("rows with values only in the filter's series are not returned, wherever the filter runs", async () => {
  const condition = { ...series, measurement: "c", points: [1n, 2n].map((time) => ({ time, value: 1 })) };
  const other = TestCluster.naive([series, condition], ["root.a"]);
  const sql = "SELECT const(x, time, 'value'='7', 'type'='INT32') FROM root.a.d WHERE c + 1 = 2 ALIGN BY DEVICE";
  for (const computesHere of [false, true]) {
    other.computesHere = computesHere;
    expect((await other.rows(sql)).rows.map(({ time }) => time)).toEqual([1n]);
  }
});

it.each(["x NOT BETWEEN 2 AND y", "NOT (x BETWEEN y AND 0)", "NOT (time BETWEEN 2 AND y)"])(
  "one bound of %s decides if the device does not have the series of the other",
  async (condition) => {
    const { rows } = await cluster.rows(`SELECT x FROM root.a.d WHERE ${condition} ALIGN BY DEVICE`);
    expect(rows.map(({ time }) => time)).toEqual([1n]);
  },
);

it.each(["CASE WHEN x > 0 THEN b END", "CASE WHEN c THEN b END AND x > 0"])(
  "no row passes %s if the device has none of its result series",
  async (condition) => {
    expect((await cluster.rows(`SELECT x FROM root.a.d WHERE ${condition} ALIGN BY DEVICE`)).rows).toEqual([]);
  },
);

it.each(["percentile(code, 100)", "max(abs(code))"])(
  "an empty column for a missing series does not change the type of its level in %s",
  async (item) => {
    const value = 2n ** 53n + 1n;
    const code = { ...series, measurement: "code", type: DataType.INT64, points: [{ time: 1n, value }] };
    const other = TestCluster.naive([code, { ...series, device: "root.a.e" }], ["root.a"]);
    other.keepsMissing = true;
    for (const from of ["root.a.d, root.a.e", "root.a.e, root.a.d"]) {
      const { rows } = await other.rows(`SELECT ${item} FROM ${from} GROUP BY LEVEL = 1`);
      expect(rows.map(({ values }) => values)).toEqual([[value]]);
    }
  },
);
