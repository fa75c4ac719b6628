import { parse, type SelectStatement } from "@ringtide/sql";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { readPaths } from "../src/index.ts";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

/** The value of now() in a `TestCluster`. */
const NOW = 1000n;

function series(device: string, measurement: string, times: readonly number[]): NaiveSeries {
  const points = times.map((time) => ({ time: BigInt(time), value: time }));
  return { device: `root.a.${device}`, measurement, type: DataType.INT32, points };
}

const SERIES = [
  series("h:a", "s", [-15, 1, 4, 22, 45]),
  series("h:b", "s", [13, 24]),
  { ...series("h:b", "t", []), type: DataType.TEXT, points: [{ time: 3n, value: "x" }] },
  series("late", "v", [Number(NOW) - 15, Number(NOW), Number(NOW) + 1]),
];

async function lines(sql: string): Promise<string> {
  const { rows } = await TestCluster.naive(SERIES, ["root.a"], 2).rows(sql);
  return rows.map(({ time, values }) => [time, ...values].join(" ").trim()).join(", ");
}

const A = "FROM root.a.h:a WHERE";
const ALL = "FROM root.a.* WHERE";
const TENS = "GROUP BY time(10ms)";

it.each([
  [`SELECT sum(s) ${A} time >= 3 AND time < 25 ${TENS}`, "0 4, 10, 20 22"],
  [`SELECT count(s) ${A} time > 0 AND time <= 22 GROUP BY time(10ms, -8ms)`, "-8 1, 2 1, 12 0, 22 1"],
  [`SELECT __endTime, count(s) ${A} time BETWEEN 3 AND 14 ${TENS} ORDER BY TIME DESC`, "10 14 0, 0 9 1"],
  [`SELECT sum(s * 2) ${A} time >= 3 AND time < 25 ${TENS} HAVING count(s) > 0`, "0 8, 20 44"],
  [`SELECT sum(s) ${A} time >= 5 AND time < 40 ${TENS} FILL(previous)`, "0 5, 10 5, 20 22, 30 22"],
  [`SELECT sum(s) ${A} time >= 5 AND time < 40 ${TENS} FILL(linear)`, "0, 10, 20 22, 30"],
  [`SELECT count(s) ${ALL} time >= 3 AND time < 25 ${TENS}, LEVEL = 1`, "0 1, 10 1, 20 2"],
])("the windows cover the range of WHERE, and only its points count: %s", async (sql, expected) => {
  expect(await lines(sql)).toBe(expected);
});

it.each([
  [`SELECT count(s) ${A} time < 5 ${TENS}`, "-20 1, -10 0, 0 2"],
  [`SELECT count(s) ${A} time < 30 AND s > 4 ${TENS}`, "20 1"],
  [`SELECT count(s) ${ALL} time < 20 AND TAGS(h) = 'b' ${TENS}`, "10 1"],
  [`SELECT count(s) ${ALL} time < 0 ${TENS} SOFFSET 1`, ""],
  [`SELECT count(*) FROM root.a.h:b WHERE time < 20 ${TENS}, LEVEL = 1`, "0 0 1, 10 1 0"],
  [`SELECT sum(s) ${ALL} time < 30 AND s > 4 ${TENS}, TAGS(h)`, "10 a, 10 b 13, 20 a 22, 20 b 24"],
  [
    `SELECT sum(s) ${ALL} time < 30 AND s > 4 ${TENS} ALIGN BY DEVICE`,
    "10 root.a.h:a, 20 root.a.h:a 22, 10 root.a.h:b 13, 20 root.a.h:b 24",
  ],
])("without a lower bound, the windows start at the first point that passes: %s", async (sql, expected) => {
  expect(await lines(sql)).toBe(expected);
});

it("without an upper bound, the windows end at now()", async () => {
  expect(await lines(`SELECT count(v) FROM root.a.late ${TENS}`)).toBe(`${NOW - 20n} 1, ${NOW - 10n} 0, ${NOW} 1`);
});

it.each(["time < -100", "s > 99", "time > 5 AND time < 5", "time > now()"])(
  "WHERE %s gives the columns without rows",
  async (where) => {
    const { names, rows } = await TestCluster.naive(SERIES, ["root.a"]).rows(`SELECT count(s) ${A} ${where} ${TENS}`);
    expect({ names, rows }).toEqual({ names: ["count(root.a.h:a.s)"], rows: [] });
  },
);

it("EXPLAIN counts the windows from the first point", async () => {
  expect(await lines(`EXPLAIN SELECT count(s) ${A} time < 5 ${TENS}`)).toContain("aggregate count in 3 windows");
});

it("privileges are needed for the measurements beside a tag, but not for its key", () => {
  const sql = "SELECT TAGS(k), s FROM root.a.** WHERE TAGS('a b') = 'x' OR t > 1 ALIGN BY TAGS(h)";
  expect(readPaths(parse(sql, { precision: "ms", zone: "Z" }) as SelectStatement)).toEqual([
    "root.a.**.s",
    "root.a.**.t",
  ]);
});
