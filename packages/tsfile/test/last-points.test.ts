import {
  type Column,
  columnFromValues,
  DataType,
  lastNamesOf,
  lastPointsOf,
  lastRowsByDevice,
  lastRowsOf,
  SeriesType,
  typeName,
  type Value,
  valuesIn,
  valueText,
} from "@ringtide/tsfile";
import fc from "fast-check";
import { expect, it } from "vitest";

const typed = <T extends Value>(type: SeriesType, values: fc.Arbitrary<T>) => values.map((value) => ({ type, value }));

/** Short decimals of any magnitude, and numbers near the thresholds at which formatting changes. */
const decimals = fc.oneof(
  fc.tuple(fc.integer(), fc.integer({ min: -12, max: 12 })).map(([digits, power]) => Number(`${digits}e${power}`)),
  fc.tuple(fc.nat(1_000_001), fc.nat(9)).map(([digits, power]) => digits / 10 ** power),
  fc.constantFrom(-0, 1e-7, 1e-6, 999_999.5, 999_999.94, 1e6, 999_999_999.999_999, 1e9, 1e21, -1.2345678901234567e-6),
  fc.double(),
);

const values = fc.oneof(
  typed(SeriesType.DOUBLE, decimals),
  typed(SeriesType.FLOAT, fc.oneof(decimals.map(Math.fround), fc.float())),
  typed(SeriesType.INT32, fc.integer()),
  typed(SeriesType.INT64, fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n })),
  typed(SeriesType.TIMESTAMP, fc.bigInt({ min: -(2n ** 54n), max: 2n ** 54n })),
  typed(SeriesType.BOOLEAN, fc.boolean()),
  typed(SeriesType.DATE, fc.constantFrom(10000101, 20261231, 99991231)),
  typed(SeriesType.TEXT, fc.string({ unit: "grapheme" })),
  typed(SeriesType.BLOB, fc.constantFrom("0x", "0xcafe")),
);

function namesOf(types: readonly SeriesType[]) {
  const texts = [types.map((_, row) => `root.a.s${row}`), types.map((type) => typeName(type))];
  const columns = texts.map((column) => columnFromValues(DataType.TEXT, column));
  return lastNamesOf(0n, { rows: types.length, times: undefined, columns });
}

it("last points that travel as numbers have the texts of their values", () => {
  fc.assert(
    fc.property(fc.array(values, { minLength: 30, maxLength: 60 }), (rows) => {
      const points = rows.map(({ value }, row) => ({ time: BigInt(-row), value }));
      const { columns } = lastRowsOf(namesOf(rows.map(({ type }) => type)), lastPointsOf(rows, points));
      const [, texts, , times] = columns.map(valuesIn);
      expect(texts).toEqual(rows.map(({ type, value }) => valueText(type, value)));
      expect(times).toEqual(points.map(({ time }) => time));
    }),
    { numRuns: 1000 },
  );
});

it("points that do not match their names are refused", () => {
  const points = lastPointsOf([{ type: SeriesType.INT32 }], [{ time: 1n, value: 1 }]);
  expect(() => lastRowsOf(namesOf([SeriesType.INT32, SeriesType.INT32]), points)).toThrow(/do not match/);
  expect(() => lastNamesOf(0n, points)).toThrow(/missing paths/);
});

function byDevice(counts: readonly number[], positions: readonly number[]) {
  const batchOf = (rows: number, ...columns: Column[]) => ({ rows, times: undefined, columns });
  const texts = (...all: string[]) => columnFromValues(DataType.TEXT, all);
  return lastRowsByDevice({
    devices: batchOf(2, texts("root.a", "root.ü"), columnFromValues(DataType.INT32, counts)),
    measurements: batchOf(2, texts("s", "on"), texts("DOUBLE", "BOOLEAN")),
    points: batchOf(
      3,
      columnFromValues(DataType.INT32, positions),
      columnFromValues(DataType.INT64, [7n, 8n, 9n]),
      columnFromValues(DataType.DOUBLE, [1, 2, 0]),
    ),
  });
}

it("builds paths and texts from devices and measurements", () => {
  expect(byDevice([2, 1], [1, 0, 1]).columns.map(valuesIn)).toEqual([
    ["root.a.on", "root.a.s", "root.ü.on"],
    ["true", "2.0", "false"],
    ["BOOLEAN", "DOUBLE", "BOOLEAN"],
    [7n, 8n, 9n],
  ]);
});

it("rejects points that do not match their devices or measurements", () => {
  const malformed = expect.objectContaining({ code: "FRAME_MALFORMED" });
  expect(() => byDevice([2, 2], [0, 0, 0])).toThrow(malformed);
  expect(() => byDevice([4, -1], [0, 0, 0])).toThrow(malformed);
  expect(() => byDevice([2, 1], [0, 2, 0])).toThrow(malformed);
  expect(() => byDevice([2, 1], [0, -1, 0])).toThrow(malformed);
});
