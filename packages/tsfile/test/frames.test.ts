import { describe, expect, it } from "vitest";
import { encodeBlock, openHeader } from "../src/block/block.ts";
import { decodeNarrow, takeNarrow } from "../src/block/narrow-columns.ts";
import { columnFromValues, wordsOf } from "../src/columns.ts";
import { decodeInt32s, decodeInt64s, encodeInt64s } from "../src/encoding/integers.ts";
import { Sink, Source } from "../src/encoding/streams.ts";
import * as shared from "../src/loops.ts";
import { FRAME_VALUES, type Loops, PlainLoops } from "../src/plain-loops.ts";
import { rowNumbers, takeColumn } from "../src/rows.ts";
import { DataType, MAX_BLOCK_ROWS } from "../src/types.ts";

const noise = (row: number): number => Math.imul(Math.imul(row + 1, 0x9e3779b1) >>> 3, 0x85ebca6b) ^ (row << 9);

interface Frames {
  readonly bytes: Uint8Array;
  readonly values: Int32Array;
}

/** Writes frames bit by bit, as the file format specifies them. Every `patchStep`th value has a patch. */
function framesOf(count: number, width: number, patchBytes: number, patchStep = 37): Frames {
  const sink = new Sink(1024);
  const values = new Int32Array(count);
  for (let from = 0; from < count; from += FRAME_VALUES) {
    const size = Math.min(FRAME_VALUES, count - from);
    const base = noise(from + width);
    const patched = Array.from({ length: patchBytes === 0 ? 0 : Math.ceil(size / patchStep) }, (_, p) => p * patchStep);
    sink.u8(width);
    sink.u8(patchBytes);
    sink.u16(patched.length);
    sink.i32(base);
    const bits = Buffer.alloc(Math.ceil((size * width) / 8));
    for (let i = 0; i < size; i++) {
      const low = (noise(from + i) >>> 0) % 2 ** width;
      values[from + i] = base + low;
      for (let b = 0, bit = i * width; b < width; b++, bit++)
        bits[bit >> 3] = (bits[bit >> 3] as number) | (((low >>> b) & 1) << (bit & 7));
    }
    sink.raw(bits);
    for (const i of patched) sink.u16(i);
    for (const i of patched) {
      const patch = noise(i + 5) >> (32 - 8 * patchBytes);
      sink.raw(new Uint8Array(Int32Array.of(patch).buffer, 0, patchBytes));
      values[from + i] = (values[from + i] as number) + (patch << width);
    }
  }
  return { bytes: sink.bytes.slice(0, sink.length), values };
}

function integrated(first: readonly number[], differences: Int32Array): Int32Array {
  const values = Int32Array.from([...first, ...differences]);
  for (let start = first.length; start > 0; start--)
    for (let i = start; i < values.length; i++) values[i] = (values[i] as number) + (values[i - 1] as number);
  return values;
}

function firstDifference(expected: Int32Array, end: number): number {
  return expected.subarray(0, end).findIndex((value, i) => shared.numbers[i] !== value);
}

describe.each<[string, Loops]>([
  ["WebAssembly", shared.loops],
  ["JavaScript", new PlainLoops(shared)],
])("frames in %s", (_, loops) => {
  it("decodes each width and order, with patches and a short last frame, as far as any row", () => {
    for (let width = 0; width <= 32; width++)
      for (const patchBytes of width === 32 ? [0] : [0, 1, 2, 4]) {
        const { bytes, values } = framesOf(FRAME_VALUES + 1 + ((width + patchBytes) % 17), width, patchBytes);
        for (const first of [[], [-7], [2 ** 31 - 1, 12345]]) {
          const expected = integrated(first, values);
          for (const end of [1, 2, 3, 9, 1024, 1025, Math.min(1027, expected.length), expected.length]) {
            shared.numbers.fill(0x55555555, 0, 2 * FRAME_VALUES).set(first);
            shared.packed.fill(0xff, 0, 3 * bytes.length).set(bytes);
            expect(loops.decodeFrames(first.length, expected.length, end)).toBe(1);
            expect(firstDifference(expected, end), `width ${width}, patches of ${patchBytes}, to ${end}`).toBe(-1);
          }
        }
      }
  });

  it("decodes the largest column", () => {
    const { bytes, values } = framesOf(MAX_BLOCK_ROWS, 31, 4, 1);
    shared.packed.set(bytes);
    expect(loops.decodeFrames(0, MAX_BLOCK_ROWS, MAX_BLOCK_ROWS)).toBe(1);
    expect(firstDifference(values, MAX_BLOCK_ROWS)).toBe(-1);
  });

  it("refuses a patch behind a short frame", () => {
    shared.packed.set([0, 1, 1, 0, 0, 0, 0, 0, 5, 0, 1]);
    expect(loops.decodeFrames(0, 5, 5)).toBe(0);
    expect(loops.decodeFrames(0, 6, 6)).toBe(1);
  });
});

it.each([
  ["invalid width of 33 bits", [33, 0, 0, 0, 0, 0, 0, 0]],
  ["invalid patches of 3 bytes", [0, 3, 1, 0, 0, 0, 0, 0, 0, 0, 1, 1, 1]],
  ["3 patches in a frame of only 2 values", [0, 1, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 1, 1]],
  ["a patch lies outside its frame", [0, 1, 1, 0, 0, 0, 0, 0, 2, 0, 1]],
  ["2 bytes expected, 1 left", [8, 0, 0, 0, 0, 0, 0, 0, 1]],
])("reports %s", (message, frame) => {
  const source = new Source(Uint8Array.from([0, ...frame])).open(0, frame.length + 1, () => "the column");
  expect(() => decodeInt32s(source, new Int32Array(2), 2)).toThrow(message);
});

it.each([28, 29, 30, 31, 32])("INT64 values that alternate around ±2^%i round-trip in each order", (bits) => {
  for (const beyond of [0n, 1n])
    for (const order of [0, 1, 2] as const) {
      const limit = 2n ** BigInt(bits) + beyond;
      const values = BigInt64Array.from({ length: 40 }, (_, row) => (row % 2 === 0 ? -limit : limit - 1n));
      const sink = new Sink(1024);
      encodeInt64s(sink, wordsOf(values), values.length, order);
      const read = new BigInt64Array(values.length);
      const source = new Source(sink.bytes).open(0, sink.length, () => "the column");
      decodeInt64s(source, wordsOf(read), read.length);
      expect(read).toEqual(values);
    }
});

describe("narrow columns", () => {
  const ROWS = 2100;

  function narrowValues(type: DataType, of: (row: number) => number | undefined, end: number): number[] | undefined {
    const values = Array.from({ length: ROWS }, (_, row) => of(row));
    const bytes = encodeBlock({ rows: ROWS, times: undefined, columns: [columnFromValues(type, values)] }, 1);
    const { header } = openHeader(bytes);
    const source = new Source(bytes).open(header.sizeBytes, bytes.length, () => "the column");
    const power = decodeNarrow(source, header, 0, end);
    return power === undefined ? undefined : Array.from(shared.numbers.subarray(0, end), (number) => number / power);
  }

  it.each([
    ["noise", (row: number) => noise(row) >> 20],
    ["a ramp to the greatest value", (row: number) => 2 ** 31 - 1 - 300 * (ROWS - 1 - row)],
    ["a parabola from the least value", (row: number) => row * row - 2 ** 31],
  ])("decodes %s", (_, of) => {
    for (const type of [DataType.INT32, DataType.INT64])
      for (const end of [0, 1, 1025, ROWS])
        expect(narrowValues(type, of, end)).toEqual(Array.from({ length: end }, (_, row) => of(row)));
  });

  it.each([
    ["INT32", DataType.INT32, (row: number) => noise(row) >> 20],
    ["INT64", DataType.INT64, (row: number) => noise(row) >> 20],
    ["decimals", DataType.DOUBLE, (row: number) => (noise(row) >> 20) / 100],
    ["distinct texts", DataType.TEXT, (row: number) => `${noise(row)}`],
    ["repeated texts", DataType.TEXT, (row: number) => "text".repeat(row % 4)],
  ])("takes rows of %s between nulls", (_, type, of) => {
    const values = Array.from({ length: ROWS }, (_, row) => (noise(row) % 5 === 0 ? undefined : of(row)));
    const column = columnFromValues(type, values);
    const bytes = encodeBlock({ rows: ROWS, times: undefined, columns: [column] }, 1);
    const { header } = openHeader(bytes);
    for (const step of [1, 7, 1000, ROWS - 1]) {
      const rows = rowNumbers(0, ROWS).filter((row) => row % step === 0);
      const source = new Source(bytes).open(header.sizeBytes, bytes.length, () => "the column");
      expect(takeNarrow(source, header, 0, rows)).toEqual(takeColumn(column, rows));
    }
  });

  it("decodes decimals", () => {
    expect(narrowValues(DataType.DOUBLE, (row) => row / 100, 3)).toEqual([0, 0.01, 0.02]);
  });

  it.each([
    ["a null", (row: number) => (row === 9 ? undefined : row)],
    ["a value above 32 bits", (row: number) => 2 ** 31 - ROWS + 1 + row],
    ["a value below 32 bits", (row: number) => row - 2 ** 31 - 1],
    ["a difference of 33 bits", (row: number) => (row < 1500 ? 300 * row - 2 ** 31 : 2 ** 31 - 10 ** 6 + 300 * row)],
  ])("declines INT64 with %s", (_, of) => {
    expect(narrowValues(DataType.INT64, of, ROWS)).toBeUndefined();
  });
});
