import { type GroupNumber, RingtideError, type SentFragment } from "@ringtide/common";
import { DataType } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { clusterOf, mixedQuery, openEngines } from "./fleet-support.ts";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { collect, TestCluster } from "./support/test-cluster.ts";

const SERIES: readonly NaiveSeries[] = ["d1", "d2", "d3", "d4", "d5", "d6"].flatMap((name, d) =>
  ["s1", "s2"].map((measurement, s) => ({
    ...{ device: `root.g.${name}`, measurement, type: DataType.DOUBLE },
    points: Array.from({ length: 30 + 5 * d }, (_, i) => ({ time: BigInt(i * (s + 1) - 3), value: i * 10 + d })),
  })),
);

/** Each group has two replicas, which respond with different batch sizes. */
const replicas = (rows: readonly number[], series = [SERIES, SERIES]) =>
  rows.map((batchRows, i) => TestCluster.naive(series[i] ?? SERIES, ["root.g"], batchRows)) as [
    TestCluster,
    TestCluster,
  ];

/** The first replica of each group hits corrupted data after this many messages. The second then takes over. */
function damageAfter(messages: number, [first, second]: readonly [TestCluster, TestCluster]): TestCluster {
  const cluster = TestCluster.naive(SERIES, ["root.g"]);
  cluster.run = async function* (group: GroupNumber, fragment: SentFragment, options) {
    const { damage } = options as { readonly damage?: readonly RingtideError[] };
    if (damage?.length === 1) {
      yield* second.run(group, fragment, options);
      return;
    }
    let left = messages;
    for await (const message of first.run(group, fragment, options)) {
      if (left === 0) break;
      left--;
      yield message;
    }
    if (left === 0) throw new RingtideError("DISK_CORRUPT", "a checksum fails");
  };
  return cluster;
}

describe("a query resumes on another replica if the first one hits corrupted data", () => {
  it.each([
    "SELECT * FROM root.g.*",
    "SELECT s1 FROM root.g.* WHERE s1 > 55 ORDER BY TIME DESC",
    "SELECT * FROM root.g.* ALIGN BY DEVICE",
    "SELECT s2 FROM root.g.* ORDER BY TIME DESC LIMIT 31 OFFSET 9 ALIGN BY DEVICE",
    "SELECT count(s1), max_value(s2) FROM root.g.*",
    "SELECT avg(s1) FROM root.g.* GROUP BY ([0, 40), 1ms)",
    "SELECT avg(s1), count(s2) FROM root.g.* GROUP BY ([0, 40), 3ms) ALIGN BY DEVICE",
    "SELECT sum(s1) FROM root.g.* ALIGN BY DEVICE",
    "SELECT count(s1) FROM root.g.* GROUP BY LEVEL = 1",
  ])("%s", async (sql) => {
    const { rows, names } = await TestCluster.naive(SERIES, ["root.g"]).rows(sql);
    expect(rows.length).toBeGreaterThan(0);
    for (let messages = 0; messages < 12; messages++) {
      const answer = await damageAfter(messages, replicas([5, 3])).rows(sql);
      expect(answer.names).toEqual(names);
      expect(answer.rows, `damage after ${messages} messages`).toEqual(rows);
    }
  });
});

describe("streamed devices resume on a replica that divides them into other messages", () => {
  it.each([
    "SELECT * FROM root.g.* ALIGN BY DEVICE",
    "SELECT s1 FROM root.g.* WHERE s1 > 344 ORDER BY TIME DESC ALIGN BY DEVICE",
    "SELECT s2 FROM root.g.* LIMIT 70 OFFSET 9 ALIGN BY DEVICE",
    "SELECT s1 + 1 FROM root.g.* WHERE s1 > 344 ALIGN BY DEVICE",
    "SELECT count(s1) FROM root.g.* ALIGN BY DEVICE",
  ])("%s", async (sql) => {
    const engines = await openEngines();
    // A block cannot span eras, and the first points are before time 0.
    const series = SERIES.map((one) => ({ ...one, points: one.points.slice(3) }));
    for (const one of series) engines.insertPoints(one);
    // The naive replica sends a few rows per message, and the real one several devices.
    const [naive, real] = [TestCluster.naive(series, ["root.g"], 16), clusterOf(engines)];
    const { rows } = await naive.rows(sql);
    expect(rows.length).toBeGreaterThan(0);
    for (let messages = 1; messages < 8; messages++) {
      expect((await damageAfter(messages, [naive, real]).rows(sql)).rows).toEqual(rows);
      expect(await collect(await mixedQuery(damageAfter(messages, [naive, real]), sql))).toEqual(rows);
    }
    expect((await damageAfter(2, [real, naive]).rows(sql)).rows).toEqual(rows);
  });
});

it("COUNT by level resumes after the last node that it has delivered", async () => {
  const series = Array.from({ length: 4000 }, (_, d) => ({ ...(SERIES[0] as NaiveSeries), device: `root.g.d${d}` }));
  const sql = "COUNT TIMESERIES root.g GROUP BY LEVEL = 2";
  const both = replicas([5, 5], [series, series]);
  const { rows } = await both[1].rows(sql);
  expect(rows).toHaveLength(4000);
  expect(both[1].messages).toBeGreaterThan(3);
  expect((await damageAfter(1, both).rows(sql)).rows).toEqual(rows);
});

it("keeps the columns if the other replica has more series", async () => {
  const sql = "SELECT * FROM root.g.*";
  const more = [...SERIES, ...SERIES.map((series) => ({ ...series, measurement: "s0" }))];
  const cluster = damageAfter(2, replicas([5, 5], [[...SERIES], more]));
  expect((await cluster.rows(sql)).rows).toEqual((await TestCluster.naive(SERIES, ["root.g"]).rows(sql)).rows);
});

it("returns each last point once", async () => {
  const sql = "SELECT LAST * FROM root.g.*";
  const { rows } = await TestCluster.naive(SERIES, ["root.g"]).rows(sql);
  for (const messages of [1, 2]) expect((await damageAfter(messages, replicas([5, 5])).rows(sql)).rows).toEqual(rows);
});
