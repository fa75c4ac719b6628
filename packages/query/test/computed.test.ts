import { DataType, type Value } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

const { DOUBLE, INT32, TEXT } = DataType;

function series(device: string, measurement: string, type: DataType, values: readonly (Value | null)[]): NaiveSeries {
  const points = values.flatMap((value, at) => (value === null ? [] : [{ time: BigInt(at + 1), value }]));
  return { device, measurement, type, points };
}

function cluster(): TestCluster {
  return TestCluster.naive(
    [
      series("root.a.d1", "a", DOUBLE, [1, 2, null, 4]),
      series("root.a.d1", "b", INT32, [10, null, 30, 40]),
      series("root.a.d2", "a", DOUBLE, [100, 200, 300, null, 500]),
      series("root.a.d2", "t", TEXT, ["x"]),
    ],
    ["root.a"],
  );
}

async function answer(sql: string, asked = cluster()) {
  const { names, rows } = await asked.rows(sql);
  return { names, rows: rows.map(({ time, values }) => [time === undefined ? undefined : Number(time), ...values]) };
}

describe("computed columns", () => {
  it("have a value where all operands have one, and all-null rows are dropped", async () => {
    expect(await answer("SELECT a * 2 + b FROM root.a.d1")).toEqual({
      names: ["(root.a.d1.a * 2) + root.a.d1.b"],
      rows: [
        [1, 12],
        [4, 48],
      ],
    });
  });

  it("may be null where CASE returns NULL", async () => {
    expect(
      await answer(
        "SELECT a, CASE WHEN a > 1 THEN NULL ELSE a END AS n, CASE a WHEN 2 THEN NULL ELSE 'x' END AS t FROM root.a.d1",
      ),
    ).toEqual({
      names: ["root.a.d1.a", "n", "t"],
      rows: [
        [1, 1, 1, "x"],
        [2, 2, null, null],
        [4, 4, null, "x"],
      ],
    });
    expect((await answer("SELECT a FROM root.a.d1 WHERE CASE WHEN a > 1 THEN NULL ELSE true END")).rows).toEqual([
      [1, 1],
    ]);
  });

  it("are all combinations of the series of different wildcards, the left operand outermost", async () => {
    const { names } = await answer("SELECT d*.a + *.a FROM root.a");
    expect(names).toEqual([
      "root.a.d1.a + root.a.d1.a",
      "root.a.d1.a + root.a.d2.a",
      "root.a.d2.a + root.a.d1.a",
      "root.a.d2.a + root.a.d2.a",
    ]);
  });

  it("can be computed from aggregates, or be aggregated", async () => {
    expect(await answer("SELECT avg(a * 2) + 1, count(a) FROM root.a.*")).toEqual({
      names: ["avg(root.a.d1.a * 2) + 1", "avg(root.a.d2.a * 2) + 1", "count(root.a.d1.a)", "count(root.a.d2.a)"],
      rows: [[undefined, 17 / 3, 551, 3n, 4n]],
    });
    expect(await answer("SELECT sum(a) * 2, count(a * 2) FROM root.a.* ALIGN BY DEVICE")).toEqual({
      names: ["Device", "sum(a) * 2", "count(a * 2)"],
      rows: [
        [undefined, "root.a.d1", 14, 3n],
        [undefined, "root.a.d2", 2200, 4n],
      ],
    });
  });

  it("include all texts that a function receives as numbered parameters", async () => {
    const targets = `'target1'='y', 'target2'='z'`;
    const { rows } = await answer(
      `SELECT concat(t, ${targets}), concat(t, ${targets}, 'series_behind'='true') FROM root.a.d2`,
    );
    expect(rows).toEqual([[1, "xyz", "yzx"]]);
  });

  it("are refused when there would be too many, before any row is read", async () => {
    const small = cluster();
    small.maxMemoryBytes = 60_000;
    await expect(
      answer("SELECT a.d*.a + a.*.a + a*.*.a + a*.d*.a + *a.*.a + a.*d*.a FROM root", small),
    ).rejects.toMatchObject({
      code: "QUERY_TOO_LARGE",
      message: expect.stringContaining("30 or more combinations of series"),
    });
    expect(small.openStreams).toBe(0);
  });

  it("filter the rows of deeper devices", async () => {
    const all = "SELECT * FROM root.* WHERE t LIKE 'x%' ALIGN BY DEVICE";
    expect((await answer(all)).rows).toHaveLength(1);
  });

  it("are null where ALIGN BY DEVICE finds no such series", async () => {
    const { names, rows } = await answer("SELECT a + nosuch, a FROM root.a.d1 ALIGN BY DEVICE LIMIT 1");
    expect({ names, rows }).toEqual({ names: ["Device", "a + nosuch", "a"], rows: [[1, "root.a.d1", null, 1]] });
  });
});

describe("computed conditions", () => {
  it.each([{ computesHere: false }, { computesHere: true }])(
    "keep the rows in which they are true: %o",
    async (how) => {
      const rowsOf = async (sql: string) => (await answer(sql, Object.assign(cluster(), how))).rows;
      expect(await rowsOf("SELECT a, b FROM root.a.d1 WHERE a * 20 > b")).toEqual([
        [1, 1, 10],
        [4, 4, 40],
      ]);
      expect(await rowsOf("SELECT count(a) FROM root.a.d1 WHERE NOT a * 20 > b")).toEqual([[undefined, 0n]]);
      expect(await rowsOf("SELECT a FROM root.a.* WHERE root.a.*.a * 20 > 50 AND time < 5")).toEqual([]);
      expect(await rowsOf("SELECT a, b FROM root.a.* WHERE a * 20 > b AND time > 1 ALIGN BY DEVICE")).toEqual([
        [4, "root.a.d1", 4, 40],
      ]);
      const counted = [
        [undefined, "root.a.d1", 2n],
        [undefined, "root.a.d2", 0n],
      ];
      expect(await rowsOf("SELECT count(a) FROM root.a.* WHERE a * 20 > b ALIGN BY DEVICE")).toEqual(counted);
      // Replicas of earlier versions do not support the aggregate in ORDER BY.
      expect(await rowsOf("SELECT count(a) FROM root.a.* WHERE b < 50 ORDER BY mode(a) ALIGN BY DEVICE")).toEqual(
        counted,
      );
    },
  );
});

it.each([
  ["b", "root.a.d1.b is INT32: it cannot be compared with true or false"],
  ["b = 'x'", "root.a.d1.b is INT32: it cannot be compared with a string"],
])("reports what is wrong with WHERE %s", async (condition, message) => {
  await expect(answer(`SELECT b FROM root.a.d1 WHERE ${condition}`)).rejects.toThrow(message);
});
