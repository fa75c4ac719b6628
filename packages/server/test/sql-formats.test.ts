/* The rows of /sql are written into bytes. They must equal the texts that the shell and /live format value by value. */

import { ByteCache, type Precision } from "@ringtide/common";
import { amount } from "@ringtide/testkit/testing";
import {
  type Column,
  type ColumnBatch,
  columnFromValues,
  DataType,
  SeriesType,
  sliceBatch,
  TagColumn,
  timesFromBigints,
  typeName,
  type Value,
} from "@ringtide/tsfile";
import { csvLines, jsonOf, type ResultShape, shownRow, TextBuffer } from "@ringtide/tsfile/text";
import fc from "fast-check";
import { expect, it } from "vitest";
import { formatOf, type ResultStyle, timeWriter } from "../src/sql-route/formats.ts";

const STYLE: ResultStyle = { format: "json", timeFormat: "ms", zone: "UTC", forSpreadsheets: false, precision: "ms" };

/** Returns the text of the rows, and whether it has a formula. */
function written(shape: ResultShape, batches: readonly ColumnBatch[], style: ResultStyle): [string, boolean] {
  const format = formatOf(shape, style);
  const out = new TextBuffer();
  let text = "";
  for (const batch of batches) {
    const writer = format.rowsOf(batch);
    for (let row = 0; row < batch.rows; text += String(Buffer.from(out.take())))
      row = writer.write(out, row, batch.rows);
  }
  return [text, format.notes().length > 0];
}

function expected(shape: ResultShape, batches: readonly ColumnBatch[], style: ResultStyle): [string, boolean] {
  const { forSpreadsheets, format, timeFormat } = style;
  let hasFormulas = false;
  const onFormula = () => {
    hasFormulas = true;
  };
  const csvOf = csvLines({ hasTime: shape.hasTime, isPrintable: false, forSpreadsheets, onFormula });
  const types = [...(shape.hasTime ? ["TIMESTAMP"] : []), ...shape.columns.map(({ type }) => type)];
  const fieldOf = (value: Value | null, at: number) =>
    types[at] === "TIMESTAMP" && timeFormat !== "iso" ? String(value) : jsonOf(value);
  const rows = batches.flatMap((batch) =>
    Array.from({ length: batch.rows }, (_, row) => shownRow(shape, batch, row, timeWriter(style))),
  );
  const lines = rows.map((values) => (format === "csv" ? csvOf(values) : `[${values.map(fieldOf).join()}]\n`));
  return [lines.join(""), hasFormulas && !forSpreadsheets];
}

const decimals = fc
  .tuple(fc.integer(), fc.integer({ min: 0, max: 9 }), fc.integer({ min: -12, max: 22 }))
  .map(([digits, dropped, exponent]) => Number(`${Math.trunc(digits / 10 ** dropped)}e${exponent}`));
const quotients = fc.tuple(fc.integer(), fc.integer({ min: 1, max: 99_999 })).map(([a, b]) => a / b);
const integers = (bits: number) =>
  fc
    .tuple(fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n), fc.integer({ min: 64 - bits, max: 63 }))
    .map(([value, shift]) => value >> BigInt(shift));
const CHARACTERS = [...'abc01 ",;=+-@\\\n\r\t\0\x7f\xa0é°\u2028\u3000\uff1d\ufeff温🌡'];
const texts = fc.oneof(
  fc.string({ unit: fc.constantFrom(...CHARACTERS), maxLength: 9 }),
  fc.tuple(fc.constantFrom(0, 1, 2, 3, 70, 3000), fc.constantFrom(...CHARACTERS)).map(([n, c]) => "x".repeat(n) + c),
);

const VALUES: readonly (readonly [SeriesType, fc.Arbitrary<Value>])[] = [
  [SeriesType.BOOLEAN, fc.boolean()],
  [SeriesType.INT32, integers(32)],
  [SeriesType.INT64, fc.oneof(integers(64), fc.constantFrom(2n ** 53n + 1n, -(2n ** 53n) - 1n, 2n ** 31n, 10n ** 9n))],
  [SeriesType.INT64, fc.oneof({ arbitrary: fc.bigInt(-1n, 1000n), weight: 9 }, fc.constant(2n ** 32n + 5n))],
  [SeriesType.FLOAT, fc.oneof(fc.float(), decimals, quotients)],
  [SeriesType.DOUBLE, fc.oneof(fc.double(), decimals, quotients, fc.constantFrom(0, -0, 1e21, 1e-6, 999_999.9995))],
  [SeriesType.TEXT, texts],
  [SeriesType.DATE, fc.constant(20_240_229)],
  [SeriesType.TIMESTAMP, integers(64)],
  [SeriesType.BLOB, fc.constantFrom("0x", "0xcafe")],
];

const ROWS = 40;
const ofRows = <T>(one: fc.Arbitrary<T>) => fc.array(one, { minLength: ROWS, maxLength: ROWS });
const columns = fc.oneof(
  ...VALUES.map(([type, values]) =>
    fc.oneof(ofRows(values), ofRows(fc.option(values))).map((all) => ({ type, column: columnFromValues(type, all) })),
  ),
);
const styles = fc.record<ResultStyle>({
  format: fc.constantFrom("csv", "json"),
  timeFormat: fc.constantFrom("iso", "s", "ms", "us", "ns"),
  zone: fc.constantFrom("UTC", "-03:30", "Europe/Berlin", "Africa/Monrovia"),
  forSpreadsheets: fc.boolean(),
  precision: fc.constantFrom<Precision>("ms", "us", "ns"),
});
const RUNS = { numRuns: amount(200, 5000), seed: 1 };

it("writes values of every type", () => {
  const property = fc.property(fc.array(columns, { maxLength: 5 }), styles, (all, style) => {
    const shape = { hasTime: false, columns: all.map(({ type }) => ({ name: "c", type: typeName(type) })) };
    const batch = { rows: ROWS, times: undefined, columns: all.map(({ column }) => column) };
    const batches = [sliceBatch(batch, 0, 3), sliceBatch(batch, 3, ROWS)];
    expect(written(shape, batches, style)).toEqual(expected(shape, batches, style));
  });
  fc.assert(property, RUNS);
});

it("writes times in every form, zone and precision", () => {
  // Berlin's clocks were put forward at the second of these times.
  const starts = fc.oneof(integers(64), fc.constantFrom(0n, 1_711_846_800_000n, -(10n ** 12n), 253_402_300_800_000n));
  const steps = fc.constantFrom(0n, 1n, 999n, 1000n, 1_800_000n, 10n ** 10n);
  const property = fc.property(fc.array(fc.tuple(starts, steps), { maxLength: 3 }), styles, (runs, style) => {
    const times = runs.flatMap(([start, step]) =>
      [-2n, -1n, 0n, 1n, 0n].map((n) => BigInt.asIntN(64, start + n * step)),
    );
    const batches = times.map((time) => ({ rows: 1, times: timesFromBigints([time]), columns: [] }));
    const shape = { hasTime: true, columns: [] };
    expect(written(shape, batches, style)).toEqual(expected(shape, batches, style));
  });
  fc.assert(property, RUNS);
});

it("writes tags like their texts, also from the cache and when their list grows", () => {
  const devices = fc.array(fc.tuple(texts, texts), { minLength: 2, maxLength: 6 });
  const property = fc.property(devices, ofRows(fc.nat()), fc.array(styles), (all, picks, inTurns) => {
    const cache = new ByteCache<unknown>(1 << 20);
    const value = (device: number, key: string) => all[device]?.[Number(key)] || undefined;
    const batchOf = (count: number, isPlain: boolean): ColumnBatch => {
      const deviceOfRow = Uint32Array.from(picks, (pick) => pick % count);
      const rows = { tags: { id: 1, count, value }, deviceOfRow, cache, cacheKey: "selection" };
      const textsOf = (key: string) => Array.from(deviceOfRow, (device) => value(device, key));
      const tag = (key: string): Column =>
        isPlain ? columnFromValues(DataType.TEXT, textsOf(key)) : new TagColumn(rows, key);
      return { rows: ROWS, times: undefined, columns: [tag("0"), tag("1"), { ...tag("0") }, tag("1")] };
    };
    const shape = { hasTime: false, columns: Array.from({ length: 4 }, () => ({ name: "t", type: "TEXT" })) };
    const batchesOf = (isPlain: boolean) => [batchOf(1, isPlain), batchOf(all.length, isPlain)];
    for (const style of [STYLE, ...inTurns.slice(0, 3)])
      expect(written(shape, batchesOf(false), style)).toEqual(expected(shape, batchesOf(true), style));
  });
  fc.assert(property, { ...RUNS, numRuns: amount(40, 500) });
});
