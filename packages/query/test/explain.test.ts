import { DataType } from "@ringtide/tsfile";
import { expect, it, onTestFinished } from "vitest";
import { Engines } from "./support/engines.ts";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

function cluster(): TestCluster {
  const series = ["root.a.d1", "root.a.d2", "root.a.d3"].flatMap((device) =>
    ["a", "b"].map((measurement): NaiveSeries => {
      const points = Array.from({ length: 10 }, (_, at) => ({ time: BigInt(at), value: at }));
      return { device, measurement, type: DataType.DOUBLE, points };
    }),
  );
  return TestCluster.naive(series, ["root.a"]);
}

async function explained(sql: string) {
  const asked = cluster();
  const { names, rows } = await asked.rows(sql);
  expect(asked.openStreams).toBe(0);
  return { names, rows: rows.map(({ values }) => values) };
}

it("EXPLAIN shows the steps, where each runs, and the number of series", async () => {
  expect(await explained("EXPLAIN SELECT a * 2 + b FROM root.a.d1 WHERE a > 3 LIMIT 5")).toEqual({
    names: ["step", "where", "series"],
    rows: [
      ["scan", "a replica of 1 group", 2n],
      ["filter", "a replica of 1 group", null],
      ["merge by time", "this node", null],
      ["compute", "this node", null],
      ["take 5 rows", "this node", null],
    ],
  });
  const { rows } = await explained("EXPLAIN SELECT avg(a) FROM root.a.* GROUP BY ([0, 10), 2ms) ALIGN BY DEVICE");
  expect(rows).toEqual([
    ["scan", "replicas of 3 groups", 3n],
    ["aggregate avg in 5 windows", "replicas of 3 groups", null],
    ["merge by device", "this node", null],
  ]);
});

it("EXPLAIN shows where expressions are aggregated by level", async () => {
  const { rows } = await explained(
    "EXPLAIN SELECT avg(a + 1) FROM root.a.* GROUP BY ([0, 10), 2ms), LEVEL = 1 LIMIT 1",
  );
  expect(rows.map(([step]) => step)).toContain("aggregate avg by level in 5 windows");
  expect(rows.at(-1)?.[0]).toBe("take 1 row");
});

it("EXPLAIN ANALYZE runs the query, and adds rows, bytes and times", async () => {
  const { names, rows } = await explained("EXPLAIN ANALYZE SELECT a * 2 + b FROM root.a.d1 WHERE a > 3 LIMIT 5");
  expect(names).toEqual(["step", "where", "series", "blocksRead", "blocksSkipped", "rows", "bytes", "ms"]);
  expect(rows.map(([step, , , , , count]) => [step, count])).toEqual([
    ["scan", null],
    ["filter", null],
    ["merge by time", 6n],
    ["compute", 6n],
    ["take 5 rows", 5n],
  ]);
  expect(Number(rows[0]?.[6])).toBeGreaterThan(100);
  for (const row of rows.slice(2)) expect(Number(row[7])).toBeGreaterThanOrEqual(0);
});

it("EXPLAIN ANALYZE reports how many blocks were read and how many were skipped", async () => {
  const engines = await Engines.open();
  onTestFinished(() => engines.close());
  // Later versions put so few rows into a pack, whose members have no statistics.
  engines.encoderVersion = 2;
  const points = Array.from({ length: 200 }, (_, at) => ({ time: BigInt(at), value: at }));
  for (const part of [points.slice(0, 100), points.slice(100)]) {
    engines.insertPoints({ device: "root.a.d1", measurement: "s", type: DataType.DOUBLE, points: part });
    await engines.flush();
  }
  const asked = new TestCluster(engines.engines, ["root.a"]);
  const blocksOf = async (select: string) => {
    const { rows } = await asked.rows(`EXPLAIN ANALYZE ${select}`);
    return rows[0]?.values.slice(3, 5);
  };
  expect(await blocksOf("SELECT s FROM root.a.d1")).toEqual([2n, 0n]);
  expect(await blocksOf("SELECT s FROM root.a.d1 WHERE s > 150")).toEqual([1n, 1n]);
  expect(await blocksOf("SELECT count(s) FROM root.a.d1")).toEqual([0n, 2n]);
});
