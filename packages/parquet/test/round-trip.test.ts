import { RingtideError } from "@ringtide/common";
import { blobText, type Value } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { RowReader, timeColumn, valueColumn } from "../src/index.ts";
import { fileOf, readerOf } from "./support.ts";

const VALUES: Readonly<Record<string, readonly (Value | null)[]>> = {
  BOOLEAN: [true, null, false],
  INT32: [-(2 ** 31), null, 2 ** 31 - 1],
  INT64: [-(2n ** 63n), null, 2n ** 63n - 1n],
  FLOAT: [0.5, null, -0, Number.NaN],
  DOUBLE: [0.1, null, Number.NEGATIVE_INFINITY, Number.NaN],
  TEXT: ["水 \n", null, ""],
  BLOB: [blobText(Uint8Array.of(0xff, 0)), null],
  DATE: [-1, null, 20_000],
  TIMESTAMP: [-1n, null, 2n ** 60n + 1n],
};

describe("what was written is read back", () => {
  it.each(Object.entries(VALUES))("values and nulls of type %s", async (type, values) => {
    const reader = await readerOf(await fileOf([valueColumn("v", type)], [[values]]));
    expect(await reader.read("v", 0, values.length)).toEqual(values);
  });

  it.each(["ms", "us", "ns"] as const)("times in %s, as exact ticks", async (precision) => {
    const times = [-1n, 0n, 2n ** 60n + 1n];
    const reader = await readerOf(await fileOf([timeColumn("Time", precision)], [[times]]));
    expect(await reader.read("Time", 0, 3)).toEqual(times);
  });

  it.each([
    ["without nulls", 1],
    ["with nulls", null],
  ])("-0 and 0 in a column of few different values, %s", async (_, third) => {
    const values = Array.from({ length: 300 }, (_, row) => [0, -0, third][row % 3] ?? null);
    const reader = await readerOf(await fileOf([valueColumn("v", "DOUBLE")], [[values]]));
    expect(await reader.read("v", 0, values.length)).toEqual(values);
  });

  it("pieces in typed and ordinary arrays, in their order", async () => {
    const pieces = [[Float64Array.of(1, 2)], [[3]], [Float32Array.of(4.5)]];
    const reader = await readerOf(await fileOf([valueColumn("v", "DOUBLE")], pieces));
    expect(await reader.read("v", 0, 4)).toEqual([1, 2, 3, 4.5]);
  });

  it("any rows of one group, and the names of the columns", async () => {
    const columns = [valueColumn("a", "INT32"), valueColumn("b.c", "INT32")];
    const pieces = [0, 3, 6].map((from) => [1, -1].map((sign) => [1, 2, 3].map((row) => sign * (from + row))));
    const reader = await readerOf(await fileOf(columns, pieces, 12));
    expect([...reader.columns]).toEqual(["a", "b.c"]);
    expect(reader.groups).toEqual([
      { from: 0, to: 6 },
      { from: 6, to: 9 },
    ]);
    expect(await reader.read("b.c", 7, 9)).toEqual([-8, -9]);
  });

  it("a file without rows", async () => {
    const reader = await readerOf(await fileOf([timeColumn("Time", "ms")], []));
    expect([reader.groups, [...reader.columns]]).toEqual([[], ["Time"]]);
  });
});

describe("a file that cannot be opened", () => {
  it("is corrupt if it is truncated, and the error names it", async () => {
    const file = await fileOf([valueColumn("v", "INT32")], [[[1]]]);
    await expect(readerOf(file.subarray(0, -1))).rejects.toMatchObject({
      code: "DISK_CORRUPT",
      message: expect.stringContaining("rows.parquet is not a Parquet file"),
    });
  });

  it("is not called corrupt if its store has failed", async () => {
    const failure = new RingtideError("NET_UNREACHABLE", "the store is down");
    const opening = RowReader.open({ sizeBytes: 100, read: () => Promise.reject(failure) }, "rows.parquet");
    await expect(opening).rejects.toBe(failure);
  });
});
