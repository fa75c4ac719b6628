import { DataType, type Value } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { TestCluster } from "./support/test-cluster.ts";

const { INT32, TEXT } = DataType;

function series(measurement: string, type: DataType, values: Readonly<Record<number, Value>>) {
  const points = Object.entries(values).map(([time, value]) => ({ time: BigInt(time), value }));
  return { device: "root.a.d", measurement, type, points };
}

const cluster = TestCluster.naive(
  [
    series("s", INT32, { 1: 1, 2: 2, 3: 3 }),
    series("t", TEXT, { 1: "b", 2: "c", 3: "a" }),
    series("u", INT32, { 1: 3, 2: 1, 3: 2, 4: 0 }),
    series("v", INT32, { 1: 0, 5: 0 }),
    series("w", INT32, { 3: 0 }),
  ],
  ["root.a"],
);

async function answer(sql: string): Promise<unknown> {
  const { names, rows } = await cluster.rows(sql);
  expect(cluster.openStreams).toBe(0);
  return { names, times: rows.map(({ time }) => Number(time ?? -1)), values: rows.map(({ values }) => values[0]) };
}

describe("SLIMIT", () => {
  it("keeps the ordering by a column that it excludes", async () => {
    const byText = { names: ["x"], times: [3, 1, 2], values: [3, 1, 2] };
    expect(await answer("SELECT s AS x, t AS y FROM root.a.d ORDER BY y SLIMIT 1")).toEqual(byText);
    // A series with the same name as the alias also exists.
    expect(await answer("SELECT s AS x, t AS u FROM root.a.d ORDER BY u SLIMIT 1")).toEqual(byText);
  });

  it("keeps the ordering by a column that it excludes, also with ALIGN BY DEVICE and computed columns", async () => {
    for (const end of ["u SLIMIT 1 ALIGN BY DEVICE", "t SLIMIT 1 SOFFSET 2 ALIGN BY DEVICE"]) {
      const { names, rows } = await cluster.rows(`SELECT s, t, u FROM root.a.d ORDER BY ${end}`);
      const [first] = end;
      expect([names, rows.map(({ values }) => values[1])]).toEqual(
        first === "u"
          ? [
              ["Device", "s"],
              [2, 3, 1],
            ]
          : [
              ["Device", "u"],
              [2, 3, 1, 0],
            ],
      );
    }
    expect(await answer("SELECT s + 1 AS x, u * 2 AS y FROM root.a.d ORDER BY y SLIMIT 1")).toEqual({
      names: ["x"],
      times: [2, 3, 1],
      values: [3, 4, 2],
    });
  });

  it("keeps the data-driven windows that all series determine", async () => {
    // The points of `w` fall between those of `v`.
    expect(await answer("SELECT count(v), count(w) FROM root.a.d GROUP BY SESSION(2ms) SLIMIT 1")).toEqual({
      names: ["count(root.a.d.v)"],
      times: [1],
      values: [2n],
    });
  });

  it("counts an aggregate of several series as one column", async () => {
    expect(await answer("SELECT count_time(*) FROM root.a.d SLIMIT 1")).toEqual({
      names: ["count_time(*)"],
      times: [-1],
      values: [5n],
    });
  });
});
