import { expect, it } from "vitest";
import { Coverage } from "../src/sim/coverage.ts";

it("minimum counts scale with the number of seeds, and do not apply below 100", () => {
  const coverage = new Coverage();
  expect(coverage.belowFloor(99)).toEqual([]);
  expect(coverage.table(5)).toContain("apply from 100 seeds; this run has 5");
  expect(coverage.belowFloor(100)).toContain("restart");
  coverage.add("restart", 1000);
  expect(coverage.belowFloor(100)).not.toContain("restart");
  expect(coverage.belowFloor(10_000)).toContain("restart");
});
