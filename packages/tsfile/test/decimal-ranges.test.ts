import { expect, it } from "vitest";
import { encodeBlock, openHeader } from "../src/block/block.ts";
import { decodeDecimalRange } from "../src/block/decimal-ranges.ts";
import { columnFromValues, valuesIn } from "../src/columns.ts";
import { Source } from "../src/encoding/streams.ts";
import { DataType } from "../src/types.ts";

const ROWS = 3000;
const noise = (row: number) => (Math.imul(row + 1, 0x9e3779b1) >>> 7) % 1009;

function rangeOf(type: DataType, of: (row: number) => number | undefined, from: number, to: number) {
  const values = Array.from({ length: ROWS }, (_, row) => of(row));
  const column = columnFromValues(type, values);
  const bytes = encodeBlock({ rows: ROWS, times: undefined, columns: [column] }, 1);
  const { header } = openHeader(bytes);
  const source = new Source(bytes).open(header.sizeBytes, bytes.length, () => "the column");
  const range = decodeDecimalRange(source, header, 0, from, to);
  return { found: range && valuesIn(range), expected: valuesIn(column).slice(from, to) };
}

it.each([
  ["noise", (row: number) => noise(row) / 100],
  ["a ramp", (row: number) => (200 * row + (noise(row) % 3)) / 10],
  ["a parabola", (row: number) => (row * row) / 10],
])("decodes rows of %s around the ends of frames", (_, of) => {
  for (const type of [DataType.DOUBLE, DataType.FLOAT])
    for (const to of [1, 2, 3, 1024, 1025, 1026, 1027, 2050, 2051, ROWS]) {
      const { found, expected } = rangeOf(type, of, Math.max(0, to - 5), to);
      expect(found).toEqual(expected);
    }
});

it.each([
  ["a null", (row: number) => (row === 9 ? undefined : row / 10)],
  ["a patch", (row: number) => (row === 9 ? -0 : row / 10)],
  ["wide digits", (row: number) => 2 ** 40 + row / 2],
])("declines a column with %s", (_, of) => {
  expect(rangeOf(DataType.DOUBLE, of, 5, 15).found).toBeUndefined();
});
