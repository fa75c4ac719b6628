import { DataType, type Value } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

function series(device: string, measurement: string, type: DataType, values: readonly (Value | null)[]): NaiveSeries {
  const points = values.flatMap((value, at) => (value === null ? [] : [{ time: BigInt(at + 1), value }]));
  return { device, measurement, type, points };
}

/** The devices are spread over several groups. */
function cluster(): TestCluster {
  return TestCluster.naive(
    [
      series("root.a.d1", "s", DataType.INT32, [5, 7, null, 3, 0, 0, 9, 0]),
      series("root.a.d1", "t", DataType.TEXT, ["a", null, "a", "b"]),
      series("root.a.d2", "s", DataType.INT32, [null, 1, 2, null, null, 4]),
      series("root.a.d3", "s", DataType.INT32, [0, 0, 1]),
    ],
    ["root.a"],
    2,
  );
}

async function rowsOf(sql: string): Promise<unknown[][]> {
  const { rows } = await cluster().rows(sql);
  return rows.map(({ time, values }) => [...(time === undefined ? [] : [Number(time)]), ...values]);
}

describe("preceding-row functions", () => {
  it("skip null rows, and omit rows without any result", async () => {
    expect(await rowsOf("SELECT difference(s) FROM root.a.d1")).toEqual([
      [2, 2],
      [4, -4],
      [5, -3],
      [6, 0],
      [7, 9],
      [8, -9],
    ]);
    expect(await rowsOf("SELECT t, time_difference(s) FROM root.a.d1 WHERE time < 5")).toEqual([
      [1, "a", null],
      [2, null, 1n],
      [3, "a", null],
      [4, "b", 2n],
    ]);
  });

  it("give the same values in descending order, and with LIMIT", async () => {
    expect(await rowsOf("SELECT difference(s) FROM root.a.d1 ORDER BY TIME DESC LIMIT 2 OFFSET 1")).toEqual([
      [7, 9],
      [6, 0],
    ]);
    expect(await rowsOf("SELECT difference(s) FROM root.a.d1 LIMIT 1 OFFSET 1")).toEqual([[4, -4]]);
  });

  it("choose no point twice, even if other values are NaN", async () => {
    const values = series("root.a.d1", "s", DataType.INT32, [-1, -1, -1, 36, 25]);
    const sql = "SELECT equal_size_bucket_m4_sample(sqrt(s), 'proportion'='0.3') FROM root.a.d1";
    const { rows } = await TestCluster.naive([values], ["root.a"]).rows(sql);
    expect(rows.map(({ time }) => time)).toEqual([1n, 4n, 5n]);
  });

  it("read only the last rows for the last values", async () => {
    const many = series(
      "root.a.d1",
      "s",
      DataType.INT32,
      Array.from({ length: 100_000 }, (_, at) => (at * at) % 1009),
    );
    const large = TestCluster.naive([many], ["root.a"], 1000);
    const { rows } = await large.rows("SELECT s, difference(s) FROM root.a.d1 ORDER BY TIME DESC LIMIT 2");
    const valueAt = (at: number) => (at * at) % 1009;
    expect(rows.map(({ values }) => values)).toEqual(
      [99_999, 99_998].map((at) => [valueAt(at), valueAt(at) - valueAt(at - 1)]),
    );
    expect(large.messages).toBeLessThan(5);
  });

  it("restart with each device", async () => {
    const answer = [
      [2, "root.a.d1", 2],
      [3, "root.a.d2", 1],
      [6, "root.a.d2", 2],
    ];
    expect(
      await rowsOf(
        "SELECT difference(s) FROM root.a.d1, root.a.d2 WHERE s > 0 AND time < 7 AND s != 3 ALIGN BY DEVICE",
      ),
    ).toEqual(answer);
  });

  it("can require a value in the preceding row", async () => {
    expect(await rowsOf("SELECT t, diff(s, 'ignoreNull'='false') FROM root.a.d1 WHERE time < 6")).toEqual([
      [1, "a", null],
      [2, null, 2],
      [3, "a", null],
      [4, "b", null],
      [5, null, -3],
    ]);
  });

  it("look at the preceding windows", async () => {
    expect(await rowsOf("SELECT difference(sum(s)) FROM root.a.d1 GROUP BY ([1, 9), 2ms)")).toEqual([
      [1, null],
      [3, -9],
      [5, -3],
      [7, 9],
    ]);
  });
});

describe("whole-series functions", () => {
  it("return their values at timestamps of the series", async () => {
    expect(await rowsOf("SELECT top_k(s, 'k'='2') FROM root.a.d1")).toEqual([
      [2, 7],
      [7, 9],
    ]);
    expect(await rowsOf("SELECT zero_count(s), bottom_k(s, 'k'='1') FROM root.a.d1, root.a.d3")).toEqual([
      [1, null, 2n, null, 0],
      [5, 2n, null, 0, null],
      [8, 1n, null, null, null],
    ]);
  });

  it("can be selected along with other columns", async () => {
    expect(await rowsOf("SELECT s, zero_count(s) * 10, t FROM root.a.d1 WHERE time >= 3")).toEqual([
      [3, null, null, "a"],
      [4, 3, null, "b"],
      [5, 0, 20, null],
      [6, 0, null, null],
      [7, 9, null, null],
      [8, 0, 10, null],
    ]);
  });

  it("can be nested", async () => {
    expect(await rowsOf("SELECT top_k(zero_duration(s), 'k'='1') + s FROM root.a.d1")).toEqual([[5, 1]]);
  });

  it("work per device, in descending order, and over windows", async () => {
    expect(await rowsOf("SELECT top_k(s, 'k'='1') FROM root.a.* ORDER BY TIME DESC ALIGN BY DEVICE")).toEqual([
      [7, "root.a.d1", 9],
      [6, "root.a.d2", 4],
      [3, "root.a.d3", 1],
    ]);
    expect(await rowsOf("SELECT top_k(sum(s), 'k'='1') FROM root.a.d1 GROUP BY ([1, 9), 4ms)")).toEqual([
      [1, 15],
      [5, null],
    ]);
  });

  it("buffer only what they need", async () => {
    const many = series(
      "root.a.d1",
      "s",
      DataType.INT32,
      Array.from({ length: 40_000 }, (_, at) => at % 1000),
    );
    const large = TestCluster.naive([many], ["root.a"], 1000);
    large.maxMemoryBytes = 200_000;
    const { rows } = await large.rows("SELECT top_k(s, 'k'='2'), m4(s, 'windowSize'='40000') FROM root.a.d1");
    expect(rows.map(({ time }) => Number(time))).toEqual([1, 1000, 2000, 40_000]);
    expect((await large.rows("SELECT s, zero_count(s) FROM root.a.d1")).rows).toHaveLength(40_000);
    await expect(large.rows("SELECT s, top_k(s, 'k'='2') FROM root.a.d1")).rejects.toThrow(
      /more than 200000 bytes of memory: select top_k without other columns/,
    );
  });
});

it.each(["difference(s) > 1", "top_k(s, 'k'='2') > 1", "NOT avg(s) = 5"])("WHERE %s is refused", async (condition) => {
  for (const clause of ["", " ALIGN BY DEVICE"])
    await expect(rowsOf(`SELECT s FROM root.a.d1 WHERE ${condition}${clause}`)).rejects.toMatchObject({
      code: "SQL_SEMANTIC",
      message: expect.stringContaining("is not allowed in WHERE, because it needs several rows"),
    });
});

it("a query that ends early closes what it reads", async () => {
  for (const select of ["s, top_k(s, 'k'='2')", "difference(s), zero_count(s)", "m4(s, 'windowSize'='2')"]) {
    for (const clause of ["", " ORDER BY TIME DESC", " ALIGN BY DEVICE"]) {
      for (const read of [0, 1, 2]) {
        const asked = cluster();
        const result = await asked.query(`SELECT ${select} FROM root.a.*${clause}`);
        const batches = result.batches[Symbol.asyncIterator]();
        for (let batch = 0; batch < read; batch++) await batches.next();
        await batches.return?.();
        expect(asked.openStreams, `${select}${clause} after ${read} batches`).toBe(0);
      }
    }
  }
});
