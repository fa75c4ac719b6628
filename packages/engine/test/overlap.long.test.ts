import { Pacer } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { amount } from "@ringtide/testkit/testing";
import {
  type Column,
  columnFromValues,
  DataType,
  encodeBlock,
  isBlock,
  openBlock,
  rowsOf,
  timeAt,
  valueAt,
} from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { mergeSources, partsNeeded } from "../src/sources/merge.ts";
import { blockSource, type StoredBlock } from "../src/sources/source.ts";
import { entriesOf, mergedBlocks } from "../src/writing/blocks-for-file.ts";
import { range } from "./support/blocks.ts";

const MIB = 1024 * 1024;
const pacer = new Pacer(systemClock);

/** Makes rows of `columns`, one per tick, from time `first` on. */
function blockOf(index: number, first: number, columns: readonly Column[]): StoredBlock {
  const rows = rowsOf(columns[0] as Column);
  const times = { base: 0n, offsets: Float64Array.from(range(first, rows)) };
  const bytes = encodeBlock({ rows, times, columns });
  const seriesIds = columns.map((_, i) => i + 1);
  return blockSource(index, seriesIds, openBlock(bytes), bytes);
}

/** Makes `count` columns that have `value` in all of `rows` rows: a few bytes that take megabytes when decoded. */
function constants(count: number, rows: number, value: number): Column[] {
  const column: Column = { type: DataType.DOUBLE, values: new Float64Array(rows).fill(value), present: undefined };
  return range(0, count).map(() => column);
}

describe("many versions of the same times", () => {
  const rows = amount(10_000, 40_000);
  const wanted = range(1, 10).map((id) => ({ id, type: DataType.DOUBLE }));
  // Version v begins v rows later. So row t has the value of the newest version that has begun by then.
  const versions = range(0, 40).map((v) => blockOf(v + 1, v, constants(10, rows, v)));
  const total = rows + 39;
  const newest = (time: number) => Math.min(time, 39);

  it("are split into parts that fit in memory together", () => {
    expect(partsNeeded(versions.slice(0, 9), wanted)).toBe(1);
    expect(partsNeeded(versions, wanted)).toBe(Math.ceil((40 * rows * 11 * 8) / (32 * MIB)));
    const later = range(0, 40).map((v) => ({
      ...(versions[v] as StoredBlock),
      first: v * rows,
      last: (v + 1) * rows - 1,
    }));
    expect(partsNeeded(later, wanted)).toBe(1);
  });

  it.each([false, true])("give the newest value of each time; descending: %s", async (descending) => {
    const all = { from: 0, to: total, descending, targetRows: 4096, pacer };
    const seen: number[] = [];
    for await (const batch of mergeSources({ ...all, sources: versions, wanted, deletions: [] })) {
      const part = range(0, batch.rows).map((row) => {
        const time = batch.times?.offsets[row] as number;
        if (batch.columns.some((column) => valueAt(column, row) !== newest(time))) throw new Error(`wrong at ${time}`);
        return time;
      });
      seen.push(...(descending ? part.toReversed() : part));
    }
    const times = range(0, total);
    expect(seen).toEqual(descending ? times.toReversed() : times);
  });
});

it("a large block stays encoded if it overlaps no other and the request allows its rows", async () => {
  const sources = [0, 10_000, 30_000, 35_000].map((first, at) => blockOf(at + 1, first, constants(1, 10_000, at)));
  const wanted = [{ id: 1, type: DataType.DOUBLE }];
  const request = { from: 0, to: 50_000, descending: false, targetRows: 4096, deletions: [], sources, wanted, pacer };
  const batches = await Array.fromAsync(mergeSources({ ...request, maxAloneRows: 10_000 }));
  expect(batches.filter(isBlock).map(({ rows }) => rows)).toEqual([10_000, 10_000]);
  expect(batches.reduce((sum, { rows }) => sum + rows, 0)).toBe(35_000);
  expect((await Array.fromAsync(mergeSources({ ...request, maxAloneRows: 9999 }))).some(isBlock)).toBe(false);
});

it("series that were written in separate blocks are merged in batches of some hundred rows", async () => {
  const [series, rows] = [200, 1000];
  const sources = range(0, series).map((i) => ({ ...blockOf(i + 1, 0, constants(1, rows, i)), seriesIds: [i + 1] }));
  const wanted = range(1, series).map((id) => ({ id, type: DataType.DOUBLE }));
  for (const descending of [false, true]) {
    const request = { from: 0, to: rows, descending, targetRows: 655, deletions: [], sources, wanted, pacer };
    const found = [];
    for await (const batch of mergeSources(request)) {
      found.push(batch.rows);
      expect(batch.columns.map((column) => valueAt(column, 0))).toEqual(range(0, series));
    }
    expect(found.reduce((sum, some) => sum + some, 0)).toBe(rows);
    expect(found.length).toBeLessThan(12);
  }
});

describe("a file", () => {
  async function fileBlocksOf(blocks: readonly StoredBlock[], blockRows = 4096) {
    const found = [];
    for await (const entry of entriesOf(
      mergedBlocks({ blocks, deletions: [], blockRows, encoderVersion: 2 }, pacer),
      pacer,
    ))
      found.push(...entry.blocks.map((bytes) => ({ seriesIds: entry.seriesIds, view: openBlock(bytes) })));
    return found;
  }

  it("has blocks that take bounded memory, however long the texts are", async () => {
    const text = "x".repeat(MIB);
    const rowsOfText = range(0, 12).map((i) =>
      blockOf(i + 1, 2 * i, [columnFromValues(DataType.TEXT, [`${text}${i}`])]),
    );
    const found = await fileBlocksOf(rowsOfText);
    expect(found.reduce((rows, { view }) => rows + view.rows, 0)).toBe(12);
    for (const { view } of found) expect(view.decodedBytes).toBeLessThanOrEqual(4 * MIB);
  });

  it("is written also if many rows of some series overlap one row of all series", async () => {
    const row = blockOf(1, 5, constants(300, 1, 0));
    const blocks = range(0, 9).map((i) => ({
      ...blockOf(i + 2, 0, constants(7, 65_536, i)),
      seriesIds: range(1 + i * 7, 7),
    }));
    const found = await fileBlocksOf([row, ...blocks]);
    expect(found.reduce((rows, { view }) => rows + view.rows, 0)).toBe(65_536);
    const points = ({ view }: (typeof found)[0]) =>
      range(0, view.columnCount).reduce((sum, c) => sum + view.count(c), 0);
    expect(found.reduce((sum, one) => sum + points(one), 0)).toBe(9 * 7 * 65_536 + 300 - 63);
  });

  it("joins blocks of different series if another block has series of both", async () => {
    const point = (index: number, time: number, seriesIds: readonly number[]): StoredBlock => {
      const block = blockOf(index, time, constants(seriesIds.length, 1, index));
      return { ...block, seriesIds };
    };
    const found = await fileBlocksOf([
      point(1, 1, [7]),
      point(2, 2, [8]),
      point(3, 3, [5]),
      point(4, 4, [8, 7]),
      point(5, 5, [6]),
    ]);
    expect(found.map(({ seriesIds, view }) => [seriesIds, view.rows])).toEqual([
      [[7, 8], 3],
      [[5], 1],
      [[6], 1],
    ]);
    const times = found[0]?.view.times();
    expect(times && range(0, 3).map((row) => timeAt(times, row))).toEqual([1n, 2n, 4n]);
  });
});
