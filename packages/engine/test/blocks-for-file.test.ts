import { Pacer } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { columnFromValues, DataType, encodeBlock, openBlock } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { blockSource } from "../src/sources/source.ts";
import { entriesOf, mergedBlocks } from "../src/writing/blocks-for-file.ts";

/**
 * Builds a block of two rows, each with a value of one series only. Returns the blocks written after deleting series 1.
 */
async function fileBlocks(isDeleted: boolean) {
  const columns = [
    columnFromValues(DataType.DOUBLE, [1.5, undefined]),
    columnFromValues(DataType.DOUBLE, [undefined, 2.5]),
  ];
  const bytes = encodeBlock({ rows: 2, times: { base: 0n, offsets: Float64Array.of(1, 2) }, columns });
  const block = blockSource(1, [1, 2], openBlock(bytes), bytes);
  const deletion = { index: 2, deviceId: 1, seriesIds: new Set([1]), from: 0n, to: 10n };
  const input = {
    blocks: [block],
    deletions: isDeleted ? [deletion] : [],
    blockRows: 1000,
    encoderVersion: 2,
  } as const;
  const entries = [];
  const pacer = new Pacer(systemClock);
  for await (const entry of entriesOf(mergedBlocks(input, pacer), pacer)) entries.push(entry);
  return entries.flatMap(({ seriesIds, blocks }) => blocks.map((one) => ({ seriesIds, rows: openBlock(one).rows })));
}

it("drops rows with no values left, also from a block that is not merged with others", async () => {
  expect(await fileBlocks(false)).toEqual([{ seriesIds: [1, 2], rows: 2 }]);
  expect(await fileBlocks(true)).toEqual([{ seriesIds: [2], rows: 1 }]);
});
