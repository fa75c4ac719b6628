import { zstdDecompressSync } from "node:zlib";
import { blobText } from "@ringtide/tsfile";
import { parquetMetadata, parquetReadObjects } from "hyparquet";
import { describe, expect, it } from "vitest";
import { RowWriter, timeColumn, valueColumn } from "../src/index.ts";
import { fileOf } from "./support.ts";

const bufferOf = (file: Uint8Array): ArrayBuffer => Uint8Array.from(file).buffer;
const compressors = { ZSTD: (bytes: Uint8Array) => new Uint8Array(zstdDecompressSync(bytes)) };

describe("another reader", () => {
  it.each([
    ["ms", 1n],
    ["us", 1000n],
    ["ns", 1_000_000n],
  ] as const)("sees ticks in %s as the same moment", async (precision, perMs) => {
    const time = new Date("2026-03-01T12:00:00.123Z");
    const file = bufferOf(await fileOf([timeColumn("Time", precision)], [[[BigInt(time.getTime()) * perMs]]]));
    expect(await parquetReadObjects({ file, compressors })).toEqual([{ Time: time }]);
  });

  it("sees texts, dates, timestamps and bytes as such", async () => {
    const columns = ["TEXT", "DATE", "TIMESTAMP", "BLOB"].map((type) => valueColumn(type, type));
    const file = bufferOf(await fileOf(columns, [[["水"], [1], [7000n], [blobText(Uint8Array.of(0xff, 0))]]]));
    expect(await parquetReadObjects({ file, compressors, utf8: false })).toEqual([
      { TEXT: "水", DATE: new Date("1970-01-02"), TIMESTAMP: new Date(7), BLOB: Uint8Array.of(0xff, 0) },
    ]);
  });

  it("finds minimum and maximum for each group, except where a column has a NaN", async () => {
    const pieces = [[[2, 1]], [[3, Number.NaN]], [[null, Number.NaN, 4]], [[null, 5]]];
    const { row_groups } = parquetMetadata(bufferOf(await fileOf([valueColumn("v", "DOUBLE")], pieces, 2)));
    const statistics = row_groups.map(({ columns }) => columns[0]?.meta_data?.statistics);
    expect(statistics.map((each) => [each?.min_value, each?.max_value])).toEqual([
      [1, 2],
      [undefined, undefined],
      [undefined, undefined],
      [5, 5],
    ]);
  });
});

describe("a writer", () => {
  it.each([
    ["values", "INT32", [1, 2], 4],
    ["rows", "DOUBLE", new Float64Array(60_000), undefined],
    ["characters", "TEXT", ["x".repeat(16 * 1024 * 1024)], undefined],
    ["characters for a small group", "TEXT", ["x".repeat(8000)], 1000],
  ])("writes a group when it holds too many %s, and keeps none of its bytes", async (_, type, half, groupValues) => {
    let writtenBytes = 0;
    const write = async (bytes: Uint8Array): Promise<void> => {
      writtenBytes += bytes.length;
    };
    const writer = new RowWriter([valueColumn("v", type)], write, groupValues);
    await writer.add(half.length, [half]);
    expect(writtenBytes).toBe(0);
    await writer.add(half.length, [half]);
    expect(writtenBytes).toBeGreaterThan(0);
    expect([writer.rows, writer.sizeBytes]).toEqual([2 * half.length, writtenBytes]);
    await writer.end();
    expect(writer.sizeBytes).toBe(writtenBytes);
  });

  it("fails with the error of its destination", async () => {
    const writer = new RowWriter([valueColumn("v", "INT32")], () => Promise.reject(new Error("disk full")), 1);
    await expect(writer.add(1, [[1]])).rejects.toThrow("disk full");
  });
});

it("refuses a column of an unknown type", () => {
  expect(() => valueColumn("v", "VECTOR")).toThrow(expect.objectContaining({ code: "UNSUPPORTED" }));
});
