import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { groupOf, TestCluster } from "./support/test-cluster.ts";

const series = (device: string, points: readonly (readonly [bigint, number])[]) => ({
  device,
  measurement: "s",
  type: DataType.INT32,
  points: points.map(([time, value]) => ({ time, value })),
});

it.each([
  ["root.a.d1.s IS NULL", [2n]],
  ["time > 1 OR root.a.d1.s = 7", [1n, 2n]],
  ["concat(cast(root.a.d1.s, 'type'='TEXT'), 'x') = 'x'", [2n]],
  ["CASE WHEN root.a.d1.s = 7 THEN false ELSE true END", [2n]],
  ["root.a.d1.s = 7", [1n]],
  ["NOT root.a.d1.s = 7", []],
])("finds rows where the series of %s has no value, also if it is in another group", async (condition, times) => {
  const all = [
    series("root.a.d1", [[1n, 7]]),
    series(
      "root.b.d1",
      [1n, 2n].map((time) => [time, 1] as const),
    ),
  ];
  expect(groupOf("root.a.d1")).not.toBe(groupOf("root.b.d1"));
  const cluster = TestCluster.naive(all, ["root.a", "root.b"]);
  for (const computesHere of [false, true]) {
    cluster.computesHere = computesHere;
    const { rows } = await cluster.rows(`SELECT s FROM root.b.d1 WHERE ${condition}`);
    expect(rows.map(({ time }) => time)).toEqual(times);
  }
});

it("filters the nested devices that * finds by their own series, with ALIGN BY DEVICE", async () => {
  const all = [series("root.a.d", [[1n, 7]]), series("root.a.d.in", [[2n, 7]]), series("root.a.d.out", [[1n, 0]])];
  const cluster = TestCluster.naive(all, ["root.a"]);
  for (const condition of ["s > 1", "s + 1 > 2"]) {
    const { rows } = await cluster.rows(`SELECT * FROM root.a.d WHERE ${condition} ALIGN BY DEVICE`);
    expect(rows.map(({ values }) => values[0])).toEqual(["root.a.d", "root.a.d.in"]);
  }
});
