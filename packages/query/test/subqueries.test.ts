import { asRingtideError } from "@ringtide/common";
import { OWN_SYNTAX, parse, type SelectStatement } from "@ringtide/sql";
import { amount } from "@ringtide/testkit/testing";
import { DataType } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { readPaths } from "../src/index.ts";
import { TestCluster } from "./support/test-cluster.ts";

const OPTIONS = { precision: "ms", zone: "UTC" } as const;
const HOUR_MS = 3_600_000;
const BY_DEVICE = "(SELECT v FROM root.a.* ALIGN BY DEVICE)";

/** Two devices whose values are their timestamps, read in batches of 7 rows. */
function clusterWith(first: number, step: number, length: number): TestCluster {
  const points = Array.from({ length }, (_, row) => ({ time: BigInt(first + row * step), value: first + row * step }));
  const series = ["root.a.d1", "root.a.d2"].map((device) => ({
    device,
    measurement: "v",
    type: DataType.DOUBLE,
    points,
  }));
  return TestCluster.naive(series, ["root.a"], 7);
}

it.each([
  [`SELECT w FROM ${BY_DEVICE}`, "no column w: its columns are Device, v"],
  ["SELECT v FROM (SELECT v FROM root.a.*)", "several columns of the subquery: root.a.d1.v, root.a.d2.v"],
  ["SELECT v FROM (SELECT 2 * v FROM root.a.d1)", "no column v"],
  ["SELECT v FROM (SELECT v FROM root.a.d1) ALIGN BY DEVICE", "Add ALIGN BY DEVICE to the subquery"],
  ["SELECT max(a) FROM (SELECT avg(v) AS a FROM root.a.d1) GROUP BY time(1s)", "needs rows with a time"],
  [`SELECT increase(v) FROM (SELECT v FROM ${BY_DEVICE})`, "the subquery mixes them"],
  [`SELECT count(v) FROM ${BY_DEVICE} GROUP BY SESSION(5ms)`, "ALIGN BY DEVICE in both queries"],
  ["SELECT v FROM (SELECT v INTO root.b.d(v) FROM root.a.d1)", "a subquery cannot have INTO"],
  [`${"SELECT v FROM (".repeat(9)}SELECT v FROM root.a.d1${")".repeat(9)}`, "deeper than 8"],
  [`SELECT LAST v FROM ${BY_DEVICE}`, "use last(x)"],
  ["SELECT avg(time_shift(v, 1s)) FROM root.a.d1", "write time_shift(avg(x), 1w)"],
  ["SELECT lag(v, 'ignoreNull'='false') INTO root.b.d(v) FROM root.a.d1", "counts its points"],
  ["SELECT locf(last(v)) FROM root.a.* GROUP BY TAGS(k)", "use FILL(previous)"],
  ["SELECT time_shift(v, 5) FROM root.a.d1", "a positive duration"],
  ["SELECT v FROM root.a.d1 WHERE v > time_shift(v, 1s)", "filter outside"],
  ["SELECT time_shift(avg(v), 15ms) FROM root.a.d1 GROUP BY time(10ms)", "does not move the windows onto each other"],
  ["SELECT v - time_shift(locf(v), 5ms) FROM root.a.d1", "apply locf outside"],
  [`SELECT DISTINCT * FROM ${BY_DEVICE}`, "name the columns"],
  [`SELECT *, -v FROM ${BY_DEVICE} ORDER BY 2`, "name the column"],
  ["SELECT d FROM (SELECT device AS d, v FROM root.a.* ALIGN BY DEVICE)", "rename it in the outer query"],
  [`SELECT min(time) FROM ${BY_DEVICE}`, "select time AS t"],
])("explains why it refuses %s", async (sql, message) => {
  await expect(async () => await clusterWith(0, 10, 20).rows(sql)).rejects.toThrow(message);
});

it.each([
  [`SELECT v FROM ${BY_DEVICE}`, "expected a path from root but found '('"],
  ["SELECT last(v) FROM root.a.d1", "use SELECT LAST"],
  ["SELECT v FROM root.a.* ORDER BY v ALIGN BY TAGS(k)", "only ORDER BY TIME"],
  ["SELECT avg(v) FROM root.a.* GROUP BY TAGS(k) HAVING avg(v) > 1", "cannot be combined with HAVING"],
])("keeps the error of other dialects for %s", (sql, message) => {
  expect(() => parse(sql, { ...OPTIONS, syntax: { ...OWN_SYNTAX, hasSubqueries: false } })).toThrow(message);
});

it.each([
  "SELECT x FROM (SELECT * FROM (SELECT v AS x FROM root.a.d1 WHERE w > 0))",
  "SELECT avg(v) FROM root.a.d1 ORDER BY line, time_shift(max(w), 1d) ALIGN BY TAGS(line)",
])("needs privileges for the series, and not the columns, of %s", (sql) => {
  expect(readPaths(parse(sql, OPTIONS) as SelectStatement)).toEqual(["root.a.d1.v", "root.a.d1.w"]);
});

it("sorts once by a repeated position, which would otherwise multiply the size of a statement", () => {
  const { orderBy } = parse("SELECT sum(v) FROM root.a.d1 ORDER BY 1 DESC, 1, 01", OPTIONS) as SelectStatement;
  expect(orderBy).toMatchObject([{ descending: true }]);
});

it("lag reaches across batches", async () => {
  const { rows } = await clusterWith(0, 1, 50).rows("SELECT v - lag(v, 20) FROM root.a.* ALIGN BY DEVICE");
  expect(rows.map(({ values }) => values[1])).toEqual(new Array(60).fill(20));
});

describe("time_shift", () => {
  async function inBerlin(item: string, from: string, to: string, clause = ""): Promise<readonly unknown[]> {
    const cluster = clusterWith(Date.parse(from.slice(0, 10)) - 800 * HOUR_MS, HOUR_MS, 2400);
    const { rows } = await cluster.rows(
      `SELECT ${item} FROM root.a.d1 WHERE time >= ${from} AND time < ${to} ${clause}`,
      "Europe/Berlin",
    );
    return rows.map(({ values }) => (values[0] === null ? null : Number(values[0])));
  }

  it("compares the same local times when clocks change", async () => {
    const hours = `(v - time_shift(v, 1d)) / ${HOUR_MS}, v`;
    expect(await inBerlin(hours, "2024-03-31", "2024-03-31T05:00:00")).toEqual([24, 24, 23, 23]);
    expect(await inBerlin(hours, "2024-04-01", "2024-04-01T04:00:00")).toEqual([23, 23, null, 24]);
    expect(await inBerlin(hours, "2024-10-27", "2024-10-27T04:00:00")).toEqual([24, 24, 24, null, 25]);
    expect(await inBerlin(hours, "2024-10-28", "2024-10-28T04:00:00")).toEqual([25, 25, 25, 24]);
  });

  it("compares whole days and months of different lengths", async () => {
    const monthBefore = "time_shift(count(v), 1mo)";
    expect(await inBerlin("time_shift(count(v), 1w)", "2024-04-06", "2024-04-09", "GROUP BY time(1d)")).toEqual([
      24, 23, 24,
    ]);
    expect(await inBerlin(monthBefore, "2023-03-27", "2023-03-31", "GROUP BY time(1d)")).toEqual([24, 24, null, null]);
    expect(await inBerlin(monthBefore, "2023-02-01", "2023-04-01", "GROUP BY time(1mo)")).toEqual([31 * 24, 28 * 24]);
  });

  it("moves points across time 0", async () => {
    const { rows } = await clusterWith(-20, 1, 40).rows("SELECT v - time_shift(v, 3ms) FROM root.a.* ALIGN BY DEVICE");
    expect(rows.map(({ values }) => values[1])).toEqual(new Array(74).fill(3));
  });
});

const QUERIES = [
  "v * 2 AS v FROM # WHERE v > 30",
  "v FROM # ORDER BY TIME DESC LIMIT 5 OFFSET 1",
  "v FROM # ORDER BY v DESC LIMIT 4",
  "sum(v) AS v FROM #",
  "last(v) AS v FROM #",
  "sum(difference(v)) AS v FROM #",
  "locf(v) AS v FROM # WHERE time = 35",
  "top_k(v, 'k'='2') AS v FROM #",
  "increase(v) AS v FROM # WHERE time >= 20 AND time < 95 GROUP BY time(30ms)",
  "rate(v) AS v FROM #",
  "time_weighted_avg(v) AS v FROM # WHERE time >= 15 AND time < 95",
  "avg(v) AS v FROM # WHERE time < 40 GROUP BY time(5ms) FILL(previous)",
  "max(v) AS v FROM # GROUP BY ([0, 200), 50ms, 20ms) HAVING v > 50 ORDER BY TIME DESC",
  "count(v) AS v FROM # GROUP BY VARIATION(v, 25)",
  "duration(v) AS d FROM # GROUP BY EPISODE(v > 50)",
  "v % 20 AS r, count(v) FROM # GROUP BY r, time(50ms)",
];

it.each(QUERIES)("gives the same rows over series and over a subquery of their points: %s", async (query) => {
  const cluster = clusterWith(-30, 10, 20);
  const rowsOf = async (from: string) =>
    (await cluster.rows(`SELECT ${query.replace("#", from)} ALIGN BY DEVICE`)).rows;
  const expected = await rowsOf("root.a.*");
  expect(await rowsOf(BY_DEVICE)).toEqual(expected);
  if (!query.includes("* 2")) expect(await rowsOf(`(SELECT * FROM ${BY_DEVICE} ORDER BY v DESC)`)).toEqual(expected);
});

it("runs or refuses each query over each other one", async () => {
  const cluster = clusterWith(-30, 10, 20);
  const others = [
    "* FROM #",
    "nothing AS v FROM #",
    "time_shift(v, 10ms) AS v FROM #",
    "time_shift(sum(v), 10ms) AS v FROM # ORDER BY v",
  ];
  const all = [...QUERIES, ...others].flatMap((query) =>
    ["", "ALIGN BY DEVICE", "ALIGN BY TAGS(k)", "GROUP BY TAGS(k)"].map((clause) => `SELECT ${query} ${clause}`),
  );
  const statements = all.flatMap((outer) =>
    all.map((inner) => outer.replace("#", `(${inner.replace("#", inner.endsWith(" ") ? "root.a.d1" : "root.a.*")})`)),
  );
  const failures: string[] = [];
  for (let at = 0; at < statements.length; at += amount(37, 5))
    await cluster.rows(statements[at] as string).catch((error: unknown) => {
      if (asRingtideError(error).code === "INTERNAL") failures.push(`${statements[at]}: ${String(error)}`);
    });
  expect(failures).toEqual([]);
  expect(cluster.memory.usedBytes).toBe(0);
});
