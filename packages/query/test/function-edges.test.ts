import { DataType, type Value } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

/** A series with the values at these times. */
function series(path: string, values: Readonly<Record<number, Value>>): NaiveSeries {
  const points = Object.entries(values).map(([time, value]) => ({ time: BigInt(time), value }));
  const dot = path.lastIndexOf(".");
  return { device: path.slice(0, dot), measurement: path.slice(dot + 1), type: DataType.DOUBLE, points };
}

async function shown(all: readonly NaiveSeries[], sql: string, computesHere = false): Promise<readonly string[]> {
  const cluster = TestCluster.naive(all, ["root.a"]);
  cluster.computesHere = computesHere;
  return (await cluster.rows(sql)).rows.map(({ time, values }) => [time, ...values].map(String).join(" "));
}

it.each([
  ["difference(s) IS NULL", ["1 true", "2 false", "3 false", "4 false"]],
  ["change_points(s) IS NULL", ["1 false", "2 true", "3 false", "4 false"]],
  ["CASE WHEN top_k(s, 'k'='1') IS NULL THEN 0 ELSE 1 END", ["1 0", "2 0", "3 1", "4 0"]],
  ["diff(top_k(s, 'k'='3'), 'ignoreNull'='FALSE')", ["4 -1"]],
])("%s sees the rows in which the inner function is null, in both orders", async (item, expected) => {
  const all = [series("root.a.d.s", { 1: 1, 2: 1, 3: 5, 4: 4 })];
  expect(await shown(all, `SELECT ${item} FROM root.a.d`)).toEqual(expected);
  expect(await shown(all, `SELECT ${item} FROM root.a.d ORDER BY TIME DESC`)).toEqual(expected.toReversed());
});

it.each([
  ["'keep'='2'", 1],
  ["'keep'='< 2'", 1],
  ["1, 'ignoreNull'='FALSE'", 3],
])("count_if(…, %s) counts %i runs", async (parameters, runs) => {
  const all = [series("root.a.d.s", { 1: 1, 3: 1, 4: 0, 5: 1 }), series("root.a.d.u", { 2: 1 })];
  const sql = `SELECT count_if(s > 0, ${parameters}), count(u) FROM root.a.d`;
  expect(await shown(all, sql)).toEqual([`undefined ${runs} 1`]);
});

it("last_value by level does not depend on which series has the NaN", async () => {
  for (const [one, other] of [[1, Number.NaN] as const, [Number.NaN, 1] as const]) {
    const all = [series("root.a.d1.s", { 1: one }), series("root.a.d2.s", { 1: other })];
    expect(await shown(all, "SELECT last_value(s) FROM root.a.* GROUP BY LEVEL = 1")).toEqual(["undefined NaN"]);
  }
});

it.each([
  ["SELECT count(*) FROM root.a.* WHERE x > 0 ALIGN BY DEVICE", true, "undefined root.a.d1 1 null"],
  ["SELECT count(*), sum(x + 1) FROM root.a.* ALIGN BY DEVICE", false, "undefined root.a.d1 1 null 2"],
])("count(*) by device has no column for an alias that is also read: %s", async (sql, computesHere, first) => {
  const all = [{ ...series("root.a.d1.s", { 1: 1 }), alias: "x" }, series("root.a.d2.x", { 1: 1 })];
  expect((await shown(all, sql, computesHere))[0]).toBe(first);
});

it.each([0, 5, 12])("FILL takes a value from overlapping windows that begin before WHERE time >= %i", async (from) => {
  // Only windows that end between 12 and 14 have their least `u` where `s` has a value.
  const all = [series("root.a.d.s", { 12: 7 }), series("root.a.d.u", { 12: 1, 14: 0 })];
  const sql = `SELECT min_by(s, u) FROM root.a.d WHERE time >= ${from} GROUP BY ([10, 20), 12ms, 2ms) FILL(previous)`;
  expect((await shown(all, sql))[0]).toBe("10 7");
});
