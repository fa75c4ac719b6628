import { expect, test } from "vitest";
import { describeLimits, engineLimits } from "../src/index.ts";

const MIB = 2 ** 20;

test.each([
  [1, 2, 2, 1024],
  [2, 2, 2, 1024],
  [4, 2, 2, 1024],
  [8, 3, 1, 1045],
  [16, 4, 0, 1728],
  [64, 4, 0, 7872],
])("a machine with %i GiB gets %i engines and %i spare ones of %i MiB", (gib, maxEngines, spareEngines, engineMib) => {
  expect(engineLimits(gib * 1024 * MIB)).toEqual({ maxEngines, spareEngines, engineMemoryBytes: engineMib * MIB });
});

test.each([
  [16_384, 8, undefined, 8, 1024],
  [4096, 1, undefined, 1, 1728],
  [16_384, undefined, 3072, 4, 3072],
  [1024, 8, 3072, 8, 3072],
])("with %i MiB, the flags %s and %s give %i engines of %i MiB", (machineMib, engines, mib, maxEngines, engineMib) => {
  const expected = { maxEngines, spareEngines: 0, engineMemoryBytes: engineMib * MIB };
  expect(engineLimits(machineMib * MIB, engines, mib && mib * MIB)).toEqual(expected);
});

test("the limits are reported, with a warning if the machine is too small for one engine", () => {
  const report = (gib: number) => describeLimits(engineLimits(gib * 1024 * MIB), gib * 1024 * MIB);
  expect(report(64)).toEqual(["--max-engines is 4, and --engine-memory is 7.7 GiB"]);
  expect(report(4)).toEqual([expect.stringContaining("--max-engines is 2 (4 while unread results hold them)")]);
  expect(report(1)[1]).toMatch(/^warning: .* lower --engine-memory/);
});
