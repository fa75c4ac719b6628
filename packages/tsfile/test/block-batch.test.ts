import { RingtideError } from "@ringtide/common";
import { expect, it } from "vitest";
import {
  blockBatch,
  blockOf,
  type ColumnBatch,
  columnAt,
  columnCountOf,
  columnFromValues,
  DataType,
  DecodeBuffer,
  decodedBytesOfBlock,
  decodeInto,
  encodeBlock,
  hasFullColumn,
  isBlock,
  selectFromBlock,
  sliceBatch,
  timesFromNumbers,
  typeAt,
  valueAt,
} from "../src/index.ts";

const batch: ColumnBatch = {
  rows: 3,
  times: timesFromNumbers([1, 2, 4]),
  columns: [columnFromValues(DataType.DOUBLE, [1.5, null, 3]), columnFromValues(DataType.TEXT, ["a", "b", "c"])],
};

function valuesIn({ rows, columns }: ColumnBatch) {
  return columns.map((column) => Array.from({ length: rows }, (_, i) => valueAt(column, i)));
}

it("a batch of a block has the same rows, and encoding it returns the same block", () => {
  const bytes = encodeBlock(batch);
  const same = blockBatch(bytes);
  expect([same.rows, same.times, same.columns]).toEqual([batch.rows, batch.times, batch.columns]);
  expect([columnCountOf(same), typeAt(same, 1), columnAt(same, 0)]).toEqual([2, DataType.TEXT, batch.columns[0]]);
  expect(hasFullColumn(same)).toBe(true);
  expect([isBlock(same), blockOf(same)]).toEqual([true, bytes]);
  expect(sliceBatch(same, 0, 3)).toBe(same);
});

it("a batch that is derived from it is not an encoded block", () => {
  const same = blockBatch(encodeBlock(batch));
  const { columns } = batch;
  for (const changed of [{ ...same, columns: columns.slice(1) }, sliceBatch(same, 0, 2)]) {
    expect(isBlock(changed)).toBe(false);
    expect(valuesIn(blockBatch(blockOf(changed)))).toEqual(valuesIn(changed));
  }
});

it("a spread keeps its times and columns", () => {
  expect({ ...blockBatch(encodeBlock(batch)) }).toMatchObject(batch);
});

it.each([[[1, 0]], [[1]]])("its columns %j are a block too", (places) => {
  const expected = { ...batch, columns: places.map((at) => columnAt(batch, at)) };
  const bytes = encodeBlock(expected);
  const selected = selectFromBlock(blockBatch(encodeBlock(batch)), places) as ColumnBatch;
  expect([isBlock(selected), blockOf(selected)]).toEqual([true, bytes]);
  expect(decodedBytesOfBlock(selected)).toBe(decodedBytesOfBlock(blockBatch(bytes)));
  expect(selected).toMatchObject(expected);
});

it("clearing the memory that it was decoded into does not change it", () => {
  const whole = blockBatch(encodeBlock(batch));
  const memory = new DecodeBuffer();
  for (const same of [selectFromBlock(whole, [0, 1]) as ColumnBatch, whole]) {
    expect(decodeInto(same, memory.allocate)).toEqual(batch);
    memory.clear();
    expect(same).toMatchObject(batch);
  }
});

it("only requested columns are decoded, and only they report damage", () => {
  const bytes = encodeBlock(batch);
  bytes[bytes.length - 1] = (bytes.at(-1) as number) ^ 1;
  const damaged = blockBatch(bytes, () => new RingtideError("DISK_CORRUPT", "as the caller says"));
  expect(columnAt(damaged, 0)).toEqual(batch.columns[0]);
  expect(() => columnAt(damaged, 1)).toThrow("as the caller says");
  expect(() => damaged.columns).toThrow("as the caller says");
});
