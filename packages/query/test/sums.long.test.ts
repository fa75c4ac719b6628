import { DataType, type Point } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

/**
 * In hundredths, so that whole numbers give the exact sum. Equal values are rounded in the same direction each time.
 */
const VALUES = Array.from({ length: 65_536 }, () => 2070);
const EXACT = VALUES.reduce((sum, value) => sum + value, 0) / 100;
const MAGNITUDES = VALUES.reduce((sum, value) => sum + Math.abs(value), 0) / 100;

function cluster(devices: number, batchRows: number): TestCluster {
  const series = Array.from({ length: devices }, (_, device): NaiveSeries => {
    const points = VALUES.flatMap((value, i): Point[] =>
      i % devices === device ? [{ time: BigInt(i), value: value / 100 }] : [],
    );
    return { device: `root.sg.d${device}`, measurement: "s", type: DataType.DOUBLE, points };
  });
  return TestCluster.naive(series, ["root.sg"], batchRows);
}

describe("sum and avg are right to 1e-12 of the sum of magnitudes", () => {
  it.each([
    ["in pieces of one row", 1, 1, "SELECT sum(s), avg(s) FROM root.sg.d0"],
    ["in blocks of 8,192 rows", 1, 8192, "SELECT sum(s), avg(s) FROM root.sg.d0"],
    ["over many series", 400, 300, "SELECT sum(s), avg(s) FROM root.sg.* GROUP BY LEVEL = 1"],
  ])("%s", async (_, devices, batchRows, sql) => {
    const { rows } = await cluster(devices, batchRows).rows(sql);
    const [sum, avg] = rows[0]?.values ?? [];
    expect(Math.abs(Number(sum) - EXACT)).toBeLessThan(1e-12 * MAGNITUDES);
    expect(Math.abs(Number(avg) - EXACT / VALUES.length)).toBeLessThan((1e-12 * MAGNITUDES) / VALUES.length);
  });
});
