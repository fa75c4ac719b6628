import { ByteWriter } from "@ringtide/common";
import { expect, it } from "vitest";
import { BlockHeader } from "../src/block/header.ts";
import type { EncodedPack } from "../src/file/pack-builder.ts";
import {
  blockBatch,
  type Column,
  columnFromValues,
  DataType,
  DecodeBuffer,
  encodeBlock,
  Pack,
  PackBuilder,
  PackRows,
  timesFromBigints,
  valueAt,
} from "../src/index.ts";

const { DOUBLE, INT64, TEXT } = DataType;
const VERSION = 3;
const MEMBERS = [
  {
    id: 4_000_000_000,
    series: [4_294_967_295, 7],
    times: [10, 20, 35],
    numbers: [1.5, null, -0],
    texts: ["a", "b", null],
  },
  { id: 2, series: [8, 9], times: [5], numbers: [Number.NaN], texts: [""] },
  { id: 3, series: [3, 2], times: [0, 2 ** 52 - 1], numbers: [2, 3], texts: ["ä", "z"] },
];

function encoded(): EncodedPack {
  const builder = new PackBuilder(0n, [DOUBLE, TEXT]);
  for (const [slot, { id, series, times, numbers, texts }] of MEMBERS.entries()) {
    const columns = [columnFromValues(DOUBLE, numbers), columnFromValues(TEXT, texts)];
    const batch = { rows: times.length, times: timesFromBigints(times.map(BigInt)), columns };
    builder.add({ id, slot }, series, [{ batch, from: 0, to: batch.rows }]);
  }
  return builder.finish(VERSION);
}

/** Reads a pack as a file would hold it. */
function open({ base, table, values }: EncodedPack): PackRows {
  const { sizeBytes } = new BlockHeader(values, true);
  const entry = new ByteWriter().u53(0).u32(0).i64(base).bytes(table).raw(values.subarray(0, sizeBytes));
  return new PackRows(Pack.read(entry.finish(), "file", 0), values.subarray(sizeBytes), "file");
}

/** Encodes a block again with one value changed, so that all its checksums are right. */
function changed(block: Uint8Array, column: number, row: number, value: number): Uint8Array {
  const batch = blockBatch(block);
  const columns = batch.columns.map((one): Column => ({ ...one }));
  const old = columns[column] as Column;
  const values = Array.from({ length: batch.rows }, (_, at) => (at === row ? value : valueAt(old, at)));
  return encodeBlock(
    { rows: batch.rows, times: undefined, columns: columns.with(column, columnFromValues(old.type, values)) },
    VERSION,
  );
}

it("a pack returns the series, times and values of each member", () => {
  const rows = open(encoded());
  const { pack } = rows;
  const found = MEMBERS.map(({ id }) => {
    const member = pack.memberOf(id);
    const times = Array.from(rows.timesOf(member));
    const valuesOf = (column: number) =>
      times.map((_, row) => valueAt(rows.column(column), (pack.starts[member] ?? 0) + row));
    return { id, series: pack.seriesIdsOf(member), times, numbers: valuesOf(0), texts: valuesOf(1) };
  });
  expect(found).toEqual(MEMBERS);
  expect(pack.memberOf(1)).toBe(-1);
});

it.each([0, 1])("a scan gets each member's own times, if members are alike and one time is off by %i", (jitter) => {
  const spaced = (first: number, step: number, length: number) =>
    Array.from({ length }, (_, row) => first + row * step);
  const usual = spaced(0, 4, 101);
  const others = [usual.with(1, 4 + jitter), spaced(0, 2, 201), spaced(200, 2, 101), spaced(0, 2, 101)];
  const members = others.flatMap((other) => [usual, usual, other]);
  const builder = new PackBuilder(0n, [DOUBLE]);
  for (const [slot, times] of members.entries()) {
    const columns = [columnFromValues(DOUBLE, times)];
    const batch = { rows: times.length, times: timesFromBigints(times.map(BigInt)), columns };
    builder.add({ id: slot + 1, slot }, [slot + 1], [{ batch, from: 0, to: batch.rows }]);
  }
  const rows = open(builder.finish(VERSION));
  for (const first of [0, 1]) {
    const times = rows.decodeTimes(first, members.length, new DecodeBuffer().allocate);
    expect(Array.from(times)).toEqual(members.slice(first).flat());
  }
  for (const [member, own] of members.entries())
    expect(Array.from(rows.decodeTimes(member, member + 1, new DecodeBuffer().allocate))).toEqual(own);
});

const INTEGERS: Record<string, (row: number) => bigint> = {
  "small integers": (row) => BigInt(((row * 37) % 101) - 50),
  "a counter": (row) => BigInt(row * row),
  "the limits of 32 bits": (row) => (row % 3 === 0 ? -(2n ** 31n) : 2n ** 31n - 1n),
  "a counter that passes 32 bits": (row) => 2n ** 31n + BigInt(row - 1500),
};

it.each(Object.entries(INTEGERS))("a scan decodes %s, with any share of nulls", (_, integerAt) => {
  const times = timesFromBigints(Array.from({ length: 3001 }, (_, row) => BigInt(row)));
  for (const nullEvery of [1, 2, 10, 3000, Number.POSITIVE_INFINITY]) {
    const values = Array.from(times.offsets, (row) => ((row + 1) % nullEvery === 0 ? null : integerAt(row)));
    const builder = new PackBuilder(0n, [INT64, DOUBLE]);
    const columns = [columnFromValues(INT64, values), columnFromValues(DOUBLE, Array.from(times.offsets))];
    builder.add({ id: 1, slot: 0 }, [1, 2], [{ batch: { rows: values.length, times, columns }, from: 0, to: 3001 }]);
    const rows = open(builder.finish(VERSION));
    for (const [from, to] of [
      [0, 3001],
      [7, 2000],
      [2990, 3001],
    ] as const) {
      const column = rows.decodeRows(0, from, to, new DecodeBuffer().allocate);
      const expected = values.slice(from, to);
      expect(expected.map((_, row) => valueAt(column, row))).toEqual(expected);
    }
  }
});

it.each([
  ["rows that do not add up", "table", 1, 0, 4],
  ["a member without rows", "table", 1, 1, 0],
  ["a first time that is a fraction", "table", 2, 0, 0.5],
  ["a time beyond the era", "table", 2, 2, 1],
  ["a span too short for its rows", "table", 3, 0, 1],
  ["a single row with a span", "table", 3, 1, 1],
  ["times that do not ascend", "values", 0, 1, 100],
  ["a first time that differs from the table", "values", 0, 0, 1],
  ["a last time that differs from the table", "values", 0, 2, 7],
] as const)("a pack with %s is refused", (_, part, column, row, value) => {
  const pack = encoded();
  expect(() => open({ ...pack, [part]: changed(pack[part], column, row, value) }).all()).toThrow(
    expect.objectContaining({ code: "DISK_CORRUPT" }),
  );
});
