import { DataType } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

const SERIES = ["d1", "d2"].map(
  (device): NaiveSeries => ({
    ...{ device: `root.a.${device}`, measurement: "s", type: DataType.INT32 },
    tags: new Map([
      ["site", "north"],
      ["name", device],
    ]),
    points: [1, 2, 11].map((time) => ({ time: BigInt(time), value: time })),
  }),
);

it.each([
  [
    "SELECT __endTime, count(s) FROM root.a.d1 GROUP BY ([0, 25), 10ms)",
    ["__endTime count(root.a.d1.s)", "0 9 2", "10 19 1", "20 24 0"],
  ],
  [
    "SELECT count(s), __endTime AS e, sum(s + 1) FROM root.a.d1 GROUP BY ((0, 25], 10ms) ORDER BY TIME DESC LIMIT 2",
    ["count(root.a.d1.s) e sum(root.a.d1.s + 1)", "25 0 25 ", "20 1 20 12"],
  ],
  [
    "SELECT count(s), __endTime FROM root.a.* GROUP BY ([0, 20), 10ms) HAVING count(s) < 2 ALIGN BY DEVICE",
    ["Device count(s) __endTime", "10 root.a.d1 1 19", "10 root.a.d2 1 19"],
  ],
  [
    "SELECT __endTime, count(s) FROM root.a.* GROUP BY ([0, 20), 10ms), LEVEL = 1 SLIMIT 1",
    ["__endTime count(root.a.*.s)", "0 9 4", "10 19 2"],
  ],
  [
    "SELECT __endTime, count(s) FROM root.a.d1 GROUP BY ([1970-01-01, 1970-03-01), 1mo)",
    ["__endTime count(root.a.d1.s)", "0 2678399999 3", "2678400000 5097599999 0"],
  ],
])("__endTime is the last time of a window: %s", async (sql, expected) => {
  const { names, rows } = await TestCluster.naive(SERIES, ["root.a"], 2).rows(sql);
  expect([names.join(" "), ...rows.map(({ time, values }) => [time, ...values].join(" "))]).toEqual(expected);
});

describe("__endTime in the other clauses of time windows", () => {
  const cluster = TestCluster.naive(SERIES, ["root.a"], 2);
  const windows = "GROUP BY ([0, 38), 8ms)";
  const endsOf = async (items: string, clauses: string) => {
    const { rows } = await cluster.rows(`SELECT ${items}, __endTime AS e FROM root.a.d1 ${clauses}`);
    return rows.map(({ values }) => Number(values.at(-1)));
  };
  const PLANS = [
    ["count(s)", windows, ""],
    ["count(atan(s))", windows, ""],
    ["count_distinct(locf(s))", windows, ""],
    ["count(s)", windows, "ALIGN BY DEVICE"],
    ["count(s)", "WHERE time >= 0 AND time < 38 GROUP BY time(8ms)", ""],
    ["count(s)", `${windows}, LEVEL = 1`, ""],
    ["count(atan(s))", `${windows}, LEVEL = 1`, ""],
    ["count(s)", windows, "ALIGN BY TAGS(site)"],
    ["count(s)", `${windows}, TAGS(site)`, ""],
    ["count(atan(s))", `${windows}, TAGS(site)`, ""],
    ["count(s), time_shift(count(s), 8ms)", windows, ""],
  ] as const;

  it.each(PLANS)("sorts %s %s %s", async (items, groupBy, align) => {
    const all = await endsOf(items, `${groupBy} ${align}`);
    expect(await endsOf(items, `${groupBy} ORDER BY e DESC LIMIT 2 ${align}`)).toEqual(all.toReversed().slice(0, 2));
  });

  const OF_RANGES = PLANS.filter(([, groupBy]) => groupBy.startsWith(windows));
  it.each(OF_RANGES)("sorts windows with the same end by the next key: %s %s %s", async (items, groupBy, align) => {
    const overlapping = groupBy.replace("[0, 38), 8ms", "[0, 38), 40ms, 8ms");
    const timesOf = async (keys: string) => {
      const sql = `SELECT ${items}, __endTime AS e FROM root.a.d1 ${overlapping} ORDER BY ${keys} ${align}`;
      return (await cluster.rows(sql)).rows.map(({ time }) => Number(time));
    };
    expect((await timesOf("e DESC")).slice(0, 2)).toEqual([0, 8]);
    expect((await timesOf("e, time DESC")).slice(-2)).toEqual([8, 0]);
  });

  it.each(["ALIGN BY DEVICE", "ALIGN BY TAGS(name)"])("sorts across devices with %s", async (align) => {
    const sql = `SELECT count(s), __endTime AS e FROM root.a.* ${windows} ORDER BY e LIMIT 3 ${align}`;
    expect((await cluster.rows(sql)).rows.map(({ values }) => Number(values.at(-1)))).toEqual([7, 7, 15]);
  });

  // The last row of the second window is at 11, and the later windows are empty.
  it.each(PLANS)("filters %s %s %s", async (items, groupBy, align) => {
    const all = await endsOf(items, `${groupBy} ${align}`);
    expect(all.slice(0, 4)).toEqual([7, 15, 23, 31]);
    const having = (condition: string, rest = "") => endsOf(items, `${groupBy} HAVING ${condition} ${rest} ${align}`);
    expect(await having("e > 12")).toEqual(all.slice(1));
    expect(await having("e > 12", "ORDER BY TIME DESC")).toEqual(all.slice(1).toReversed());
    expect(await having("e = 15 AND count(s) = 1 AND e - time = 7")).toEqual([15]);
    expect(await having("difference(e) = 8 AND time < 20")).toEqual([15, 23]);
  });

  it.each(PLANS)("cannot be aggregated, shifted or checked for null: %s %s %s", async (items, groupBy, align) => {
    for (const clause of [
      "WITHOUT NULL ANY(e)",
      "HAVING max(e) > 12",
      "HAVING time_shift(e, 8ms) > 12",
      "HAVING locf(e) > 1",
    ])
      await expect(endsOf(items, `${groupBy} ${clause} ${align}`), clause).rejects.toMatchObject({
        code: "SQL_SEMANTIC",
      });
  });

  it("filters the windows of a subquery, and windows over a subquery", async () => {
    const inner = `SELECT count(s) AS n, __endTime AS e FROM root.a.d1 ${windows} HAVING e > 12`;
    const outer = `SELECT count(s) AS n, __endTime AS e FROM (SELECT s FROM root.a.d1) ${windows} HAVING e > 12`;
    for (const sql of [`SELECT n, e FROM (${inner})`, outer]) {
      const { rows } = await cluster.rows(sql);
      expect(
        rows.map(({ values }) => Number(values.at(-1))),
        sql,
      ).toEqual([15, 23, 31, 37]);
    }
  });
});
