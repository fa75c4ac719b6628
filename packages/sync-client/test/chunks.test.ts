import { zstdCompression } from "@ringtide/common/node";
import { decodeItems, type ImportItem } from "@ringtide/engine";
import { columnFromValues, DataType, encodeBlock, openBlock, timesFromNumbers, type Value } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { chunksOf } from "../src/chunks.ts";

const MAX_BYTES = 64 * 1024;
const ROWS = 1000;

function rowsItem(minor: number, values: readonly Value[]): ImportItem {
  const columns = [columnFromValues(DataType.TEXT, values)];
  const block = encodeBlock({ rows: values.length, times: timesFromNumbers(values.map((_, i) => i)), columns });
  return { kind: "rows", place: { major: 2 ** 33, minor }, device: "root.sg.d", measurements: ["s"], block };
}

async function chunksFrom(items: readonly ImportItem[]) {
  const leftOut: ImportItem[] = [];
  const options = { compression: zstdCompression, wantedBytes: () => MAX_BYTES, maxBytes: MAX_BYTES };
  const chunks = await Array.fromAsync(chunksOf(items, { ...options, leaveOut: (item) => leftOut.push(item) }));
  const sent = await Promise.all(
    chunks.map(async ({ items: bytes, decompressedBytes }) =>
      decompressedBytes === 0 ? bytes : zstdCompression.decompress(bytes, decompressedBytes),
    ),
  );
  return { chunks, sent, items: sent.flatMap(decodeItems), leftOut };
}

it("divides items that exceed the target's limit, and drops only oversized single values", async () => {
  const texts = Array.from({ length: ROWS }, (_, i) => `${i} `.padEnd(500, "abc"));
  const withHuge = texts.with(300, "x".repeat(2 * MAX_BYTES));
  const { chunks, sent, items, leftOut } = await chunksFrom([rowsItem(2 ** 28, texts), rowsItem(2 ** 29, withHuge)]);
  expect(Math.max(...sent.map(({ length }) => length))).toBeLessThanOrEqual(MAX_BYTES);
  const rowsIn = (some: readonly ImportItem[]) =>
    some.map((item) => (item.kind === "rows" ? openBlock(item.block).rows : 0)).reduce((sum, rows) => sum + rows, 0);
  expect([rowsIn(items), rowsIn(leftOut)]).toEqual([2 * ROWS - 1, 1]);
  const minors = items.map(({ place }) => place.minor);
  expect(minors).toEqual([...new Set(minors)].sort((a, b) => a - b));
  expect(chunks.at(-1)?.place).toEqual({ major: 2 ** 33, minor: 2 ** 29 });
});
