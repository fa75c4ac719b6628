import { expect, test } from "vitest";
import { engineLimits } from "../src/index.ts";

const MIB = 2 ** 20;

test.each([
  [1, 2, 256],
  [2, 2, 1024],
  [4, 2, 1024],
  [8, 3, 1045],
  [16, 4, 1728],
  [64, 4, 7872],
])("a machine with %i GiB gets %i engines of %i MiB", (machineGib, maxEngines, engineMib) => {
  expect(engineLimits(machineGib * 1024 * MIB)).toEqual({ maxEngines, engineMemoryBytes: engineMib * MIB });
});

test("a flag is kept, and does not lower the other limit", () => {
  expect(engineLimits(16_384 * MIB, 8)).toEqual({ maxEngines: 8, engineMemoryBytes: 1024 * MIB });
  expect(engineLimits(16_384 * MIB, undefined, 3072 * MIB)).toEqual({ maxEngines: 4, engineMemoryBytes: 3072 * MIB });
  expect(engineLimits(1024 * MIB, 8, 3072 * MIB)).toEqual({ maxEngines: 8, engineMemoryBytes: 3072 * MIB });
});
