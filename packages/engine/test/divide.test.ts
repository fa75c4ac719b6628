import { SEED } from "@ringtide/testkit/testing";
import { DataType, openBlock } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { ImportItem } from "../src/api.ts";
import { divideItem, ITEM_ROOM } from "../src/commands/divide.ts";
import { block } from "./support/blocks.ts";
import { DEVICE, expectedRows, rows, rowsFrom, useHosts } from "./support/fixtures.ts";
import { partsOf } from "./support/parts.ts";
import { SeededRandom } from "./support/random.ts";

const start = useHosts();

const ITEM: ImportItem = { kind: "rows", place: { major: 2, minor: 3 * ITEM_ROOM }, ...rowsFrom(0, 50) };

it("divides an item into parts with ascending positions after the previous item", () => {
  const random = new SeededRandom(1);
  const minors = partsOf(ITEM, random).map(({ place }) => place.minor);
  expect(minors.length).toBeGreaterThan(1);
  expect(minors).toEqual([...new Set(minors)].sort((a, b) => a - b));
  expect(minors[0]).toBeGreaterThan(2 * ITEM_ROOM);
  expect(minors.at(-1)).toBe(3 * ITEM_ROOM);
});

it("loses nothing when parts are resent with another division after an interruption", async () => {
  const random = new SeededRandom(SEED);
  for (let run = 0; run < 20; run++) {
    const host = await start();
    for (let attempts = 0, isWhole = false; !isWhole; attempts++) {
      const parts = partsOf(ITEM, random);
      const sent = random.chance(50) || attempts > 5 ? parts.length : random.below(parts.length);
      for (const part of parts.slice(0, sent)) {
        const origin = { feed: 9, group: 3 };
        const range = { origin, feedPosition: { index: 5, name: 1 }, cut: 1, splits: [] };
        expect(host.apply({ kind: "import", ...range, items: [part] })).toMatchObject({ ok: true });
      }
      isWhole = sent === parts.length;
    }
    expect(await rows(host), `SEED=${SEED}`).toEqual(expectedRows(0, 50));
  }
});

it("divides single rows and deletions by their series, and cannot divide one value", () => {
  const { place, device } = ITEM;
  const common = { place, device, measurements: ["a", "b", "c"] };
  const deletion: ImportItem = { ...common, kind: "deletion", dropsSeries: false, from: 0n, to: 9n };
  expect(divideItem(deletion)?.map(({ measurements, place: at }) => [measurements, 3 * ITEM_ROOM - at.minor])).toEqual([
    [["a"], 2],
    [["b", "c"], 0],
  ]);
  const row = block(DEVICE, [7n], ["a", DataType.DOUBLE, [1]], ["b", DataType.TEXT, ["x"]]);
  const parts = divideItem({ ...ITEM, ...row });
  expect(parts?.map((part) => [part.measurements, part.kind === "rows" && openBlock(part.block).columnCount])).toEqual([
    [["a"], 1],
    [["b"], 1],
  ]);
  expect(parts?.map(divideItem)).toEqual([undefined, undefined]);
  // A faulty sync client leaves no free position.
  expect(divideItem({ ...ITEM, place: { major: 2, minor: 1 } })).toBeUndefined();
});
