import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { hasCode } from "@ringtide/common";
import fc from "fast-check";
import { expect, it } from "vitest";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import {
  BlockCursor,
  type ColumnBatch,
  columnFromValues,
  DataType,
  encodeBlock,
  FileReader,
  FileWriter,
  openBlock,
  type Range,
  timesFromBigints,
} from "../src/index.ts";
import { anyBatch, batchBits } from "./arbitraries.ts";

const disk = unsyncedDisk();
const DEVICE = 9;
const FIRST_ID = 100;

interface Written {
  readonly bytes: Uint8Array;
  readonly index: Range;
}

/** Writes a file with one device. Each entry has consecutive blocks of the same series, with ids from FIRST_ID on. */
async function written(entries: readonly (readonly ColumnBatch[])[]): Promise<Written> {
  const directory = await mkdtemp(join(tmpdir(), "tsfile-"));
  try {
    const writer = await FileWriter.create(disk, directory, "a", { group: 16, index: 1, encoderVersion: 2 });
    for (const [at, batches] of entries.entries()) {
      const types = batches[0]?.columns.map(({ type }) => type) ?? [];
      const ids = types.map((_, column) => FIRST_ID * (at + 1) + column);
      const blocks = batches.map((batch) => encodeBlock(batch));
      await writer.addDevice(5, DEVICE, ids, types, blocks);
    }
    await writer.finish();
    const reader = await FileReader.open(disk, join(directory, "a"));
    const index = reader.indexOf(DEVICE) as Range;
    await reader.close();
    return { bytes: new Uint8Array(await readFile(join(directory, "a"))), index };
  } finally {
    await rm(directory, { recursive: true });
  }
}

function cursorOn({ bytes, index }: Written): BlockCursor {
  const cursor = new BlockCursor();
  cursor.useIndex(bytes);
  cursor.useBodies(bytes);
  cursor.open(index.start, index.length, "a");
  return cursor;
}

function decoded(cursor: BlockCursor, columns: number): ColumnBatch {
  const { rows, bodyOffset } = cursor;
  const all = Array.from({ length: columns }, (_, column) => cursor.column(bodyOffset, column));
  return { rows, times: cursor.times(bodyOffset), columns: all };
}

function rowsAt(start: bigint): ColumnBatch {
  const columns = [
    columnFromValues(DataType.TEXT, ["a", "grün", null]),
    columnFromValues(DataType.DOUBLE, [1.5, Math.PI, -2]),
  ];
  return { rows: 3, times: timesFromBigints([start, start + 1n, start + 9n]), columns };
}

const SEVERAL = [rowsAt(-50n), rowsAt(0n), rowsAt(20n), rowsAt(2n ** 52n)];

it("returns what the blocks of any batches hold", async () => {
  const property = fc.asyncProperty(fc.array(anyBatch(40, 1), { minLength: 1, maxLength: 4 }), async (batches) => {
    const cursor = cursorOn(await written(batches.map((batch) => [batch])));
    for (const [at, batch] of batches.entries()) {
      const block = openBlock(encodeBlock(batch));
      const { rows, base, firstTime, lastTime } = block;
      expect(cursor.next()).toBe(true);
      expect(cursor).toMatchObject({ rows, base, firstTime, lastTime });
      const columns = batch.columns.map((_, column) => block.column(column));
      expect(batchBits(decoded(cursor, columns.length))).toEqual(batchBits({ rows, times: block.times(), columns }));
      for (const column of columns.keys()) {
        const statistics = block.statistics(column);
        for (const guess of [0, column, 9]) expect(cursor.columnOf(FIRST_ID * (at + 1) + column, guess)).toBe(column);
        expect(cursor.statistics(column)).toEqual(statistics);
        expect(cursor.count(column)).toBe(statistics.count);
        if (statistics.count === 0) continue;
        expect([cursor.lastTimeOf(column), cursor.lastValueOf(column)]).toEqual([statistics.lastTime, statistics.last]);
      }
      expect(cursor.columnOf(FIRST_ID - 1, 0)).toBe(-1);
    }
    expect(cursor.next()).toBe(false);
  });
  await fc.assert(property, { numRuns: 40 });
});

it("walks the blocks of one entry across eras, and can be reopened in the middle", async () => {
  const file = await written([SEVERAL]);
  const cursor = cursorOn(file);
  cursor.next();
  cursor.open(file.index.start, file.index.length, "a");
  const batches: unknown[] = [];
  while (cursor.next()) batches.push(batchBits(decoded(cursor, 2)));
  expect(batches).toEqual(SEVERAL.map(batchBits));
});

function readAll(file: Written): void {
  for (const cursor = cursorOn(file); cursor.next(); ) decoded(cursor, 2);
}

it("detects every changed byte of a body", async () => {
  const { bytes, index } = await written([SEVERAL]);
  const cursor = cursorOn({ bytes, index });
  cursor.next();
  expect(cursor.bodyOffset).toBeLessThan(index.start);
  for (let at = cursor.bodyOffset; at < index.start; at++) {
    const changed = bytes.with(at, (bytes[at] as number) ^ 1);
    expect(() => readAll({ bytes: changed, index })).toThrow(expect.objectContaining({ code: "DISK_CORRUPT" }));
  }
});

it("rejects every truncated index", async () => {
  const { bytes, index } = await written([SEVERAL]);
  for (let length = 1; length < index.length; length++) {
    const read = () => readAll({ bytes, index: { ...index, length } });
    expect(read).toThrow(expect.objectContaining({ code: "BLOCK_MALFORMED" }));
  }
});

it("reports an invalid index only as damage", async () => {
  const { bytes, index } = await written([SEVERAL.slice(0, 2)]);
  const errors: unknown[] = [];
  for (let at = index.start; at < index.start + index.length; at++)
    for (const value of [0, 1, 255])
      try {
        readAll({ bytes: bytes.with(at, value), index });
      } catch (error) {
        errors.push(error);
      }
  expect(errors.length).toBeGreaterThan(0);
  expect(errors.filter((error) => !hasCode(error, "BLOCK_MALFORMED", "DISK_CORRUPT"))).toEqual([]);
});
