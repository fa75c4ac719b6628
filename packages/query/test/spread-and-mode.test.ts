import { DataType, type Value } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { TestCluster } from "./support/test-cluster.ts";

function cluster(values: readonly Value[], type: DataType = DataType.DOUBLE, devices = 1): TestCluster {
  const series = Array.from({ length: devices }, (_, device) => ({
    device: `root.sg.d${device}`,
    measurement: "s",
    type,
    points: values.flatMap((value, i) => (i % devices === device ? [{ time: BigInt(i), value }] : [])),
  }));
  return TestCluster.naive(series, ["root.sg"], 1000);
}

describe("the variance of numbers far from 0", () => {
  // With plain sums of squares, the squares of 1e9 would leave no precision for 0, 1 and 2.
  const values = Array.from({ length: 30_000 }, (_, i) => 1e9 + (i % 3));

  it.each([
    ["of one series", 1, "SELECT var_pop(s) FROM root.sg.d0"],
    ["over many series", 40, "SELECT var_pop(s) FROM root.sg.* GROUP BY LEVEL = 1"],
  ])("keeps its precision: %s", async (_, devices, sql) => {
    const { rows } = await cluster(values, DataType.DOUBLE, devices).rows(sql);
    expect(rows[0]?.values[0]).toBeCloseTo(2 / 3, 9);
  });
});

describe("mode", () => {
  it("gives the earliest of values that are equally frequent", async () => {
    const { rows } = await cluster([5n, 2n ** 60n, 7n, 7n, 2n ** 60n, 5n, 1n], DataType.INT64).rows(
      "SELECT mode(s) FROM root.sg.d0",
    );
    expect(rows[0]?.values).toEqual([5n]);
  });

  it("accepts 100,000 distinct values in a window, and refuses more", async () => {
    const values = Array.from({ length: 100_001 }, (_, i) => i);
    const numbers = cluster(values);
    const { rows } = await numbers.rows("SELECT mode(s) FROM root.sg.d0 WHERE time < 100000");
    expect(rows[0]?.values).toEqual([0]);
    await expect(numbers.rows("SELECT mode(s) FROM root.sg.d0")).rejects.toMatchObject({ code: "QUERY_TOO_LARGE" });
    expect(numbers.openStreams).toBe(0);
  });

  it("counts the memory of its texts", async () => {
    const texts = cluster(
      Array.from({ length: 2000 }, (_, i) => `${i}`.padStart(1000, "x")),
      DataType.TEXT,
    );
    texts.maxMemoryBytes = 1 << 20;
    await expect(texts.rows("SELECT mode(s) FROM root.sg.d0")).rejects.toMatchObject({ code: "QUERY_TOO_LARGE" });
    const { rows } = await texts.rows("SELECT mode(s) FROM root.sg.d0 WHERE time < 100");
    expect(rows[0]?.values).toEqual(["0".padStart(1000, "x")]);
  });
});
