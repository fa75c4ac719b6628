import { SEED, SeededRandom } from "@ringtide/testkit/testing";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { DeviceBlock } from "../src/api.ts";
import { encodeCommand, markPathsNest } from "../src/commands/commands.ts";
import { block, range, type TestColumn } from "./support/blocks.ts";
import { useHosts } from "./support/fixtures.ts";

const start = useHosts();

const A: TestColumn = ["a", DataType.INT64, [1n]];
const B: TestColumn = ["b", DataType.DOUBLE, [2]];
const MODELS: readonly (readonly TestColumn[])[] = [
  [A, B],
  [A, B],
  [A, B],
  [A],
  [B, A],
  [A, ["b", DataType.INT32, [3]]],
];

// Only entries that allow nested series create a device in one step. Both ways must assign the same ids.
it(`creates whole devices exactly as it would create their series one by one (SEED=${SEED})`, async () => {
  const random = new SeededRandom(SEED);
  const below = (limit: number) => Math.floor(random.unit() * limit);
  const [whole, single] = [await start(), await start()];
  for (const entry of range(0, 200)) {
    const blocks = range(0, 1 + below(6)).map((): DeviceBlock => {
      const made = block(`root.sg.d${2 * entry + below(6)}`, [1n], ...(MODELS[below(MODELS.length)] ?? []));
      return below(5) > 0
        ? made
        : { ...made, meanings: made.measurements.map((name) => (name === "a" ? "TIMESTAMP" : undefined)) };
    });
    for (const host of [whole, single]) {
      const payload = encodeCommand(undefined, { kind: "insertBlocks", blocks, isAligned: entry % 3 === 0 });
      markPathsNest(payload, host === whole);
      host.append(payload);
    }
  }
  expect(whole.outcomes).toEqual(single.outcomes);
  expect(new Set(whole.outcomes.map((outcome) => outcome?.ok))).toEqual(new Set([true, false]));
  for (const host of [whole, single]) await host.flushMemtable();
  expect(await whole.records()).toEqual(await single.records());
  whole.apply({ kind: "deleteSeries", patterns: ["root.sg"] });
  expect(whole.engine.schema.sizeBytes).toBe(0);
});
