import { ByteWriter, hasCode, hexBytes, hexText } from "@ringtide/common";
import fc from "fast-check";
import { expect, it } from "vitest";
import {
  batchOfRow,
  decodePlainRows,
  encodeBlock,
  encodePlainRows,
  onlyRowOf,
  PlainRow,
  packValues,
  plainBytes,
  plainRow,
  SeriesType,
  type Value,
} from "../src/index.ts";

const { BOOLEAN, INT32, INT64, FLOAT, DOUBLE, TEXT, STRING, DATE, TIMESTAMP, BLOB } = SeriesType;

function rowOf(
  device: string,
  time: bigint,
  cells: readonly (readonly [SeriesType, Value | null])[],
  names?: readonly string[],
) {
  const measurements = names ?? cells.map((_, i) => `s${i}`);
  return plainRow(
    { device, measurements, types: cells.map(([type]) => type) },
    time,
    cells.map(([, value]) => value),
  );
}

const int64 = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n });
const text = fc.string({ unit: "binary" }).map((some) => `t${some}`);
const cell = fc.oneof(
  fc.tuple(fc.constant(BOOLEAN), fc.boolean()),
  fc.tuple(fc.constant(INT32), fc.integer()),
  fc.tuple(fc.constantFrom(INT64, TIMESTAMP), int64),
  fc.tuple(fc.constant(FLOAT), fc.float({ noNaN: true })),
  fc.tuple(fc.constant(DOUBLE), fc.double({ noNaN: true })),
  fc.tuple(fc.constantFrom(TEXT, STRING), text),
  fc.tuple(fc.constant(DATE), fc.constantFrom(1000_01_01, 2024_02_29, 9999_12_31)),
);
const row = fc
  .tuple(text, int64, fc.array(cell, { minLength: 1, maxLength: 3 }))
  .map((parts) => rowOf(...parts) as PlainRow);
const rows = fc.array(row, { minLength: 1 });

const contentOf = ({ device, time, layout, values, textUnits }: PlainRow) => ({
  device,
  time,
  layout,
  values,
  textUnits,
});

it("a row returns the values that it was made of", () => {
  fc.assert(
    fc.property(fc.array(cell, { minLength: 1 }), (cells) => {
      expect(rowOf("root.a", 1n, cells)?.values).toEqual(cells.map(([, value]) => value));
    }),
  );
});

it("rows of all types round-trip through bytes and through a batch", () => {
  fc.assert(
    fc.property(rows, (sent) => {
      const bytes = encodePlainRows(sent);
      expect(decodePlainRows(bytes).map(contentOf)).toEqual(sent.map(contentOf));
      expect(bytes.length).toBeLessThanOrEqual(4 + plainBytes(sent));
      for (const one of sent) {
        const back = onlyRowOf({ device: one.device, ...one.layout }, batchOfRow(one)) as PlainRow;
        expect(contentOf(back)).toEqual(contentOf(one));
      }
    }),
  );
});

it("a row has these bytes, and the next one does not repeat its layout", () => {
  const cells = [
    [DOUBLE, 1.5],
    [TEXT, "ä"],
  ] as const;
  const sent = [rowOf("root.a", 1n, cells), rowOf("root.b", -1n, cells)] as PlainRow[];
  const values = "000000000000f83f" + "02000000c3a4";
  const layout = "0e000000" + "02000000733004" + "02000000733105";
  const first = `06000000726f6f742e61${layout}0100000000000000${values}`;
  const second = `06000000726f6f742e6200000000ffffffffffffffff${values}`;
  expect(hexText(encodePlainRows(sent))).toBe(`02000000${first}${second}`);
});

it.each([
  ["a null", [[DOUBLE, null]]],
  ["a NaN, whose bits a number need not keep", [[FLOAT, Number.NaN]]],
  ["a BLOB", [[BLOB, "0x00"]]],
  ["a number that is no day", [[DATE, 2023_02_29]]],
  ["a text with a byte order mark", [[TEXT, "\uFEFFa"]]],
  ["half of a character", [[TEXT, "\uD83D"]]],
  ["a long text", [[TEXT, "a".repeat(30_000)]]],
  ["no value", []],
  ["more values than a block has columns", Array.from({ length: 4097 }, () => [BOOLEAN, true] as const)],
] as const)("a row with %s needs a block", (_, cells) => {
  expect(rowOf("root.a", 1n, cells)).toBeUndefined();
});

it("so does a row that names a measurement twice", () => {
  expect(
    rowOf(
      "root.a",
      1n,
      [
        [INT32, 1],
        [INT32, 2],
      ],
      ["s", "s"],
    ),
  ).toBeUndefined();
});

it.each([
  ["a NaN", "010000007304", "000000000000f87f"],
  ["a BLOB", "01000000730a", "00000000"],
  ["an unknown type", "010000007306", "00"],
  ["a boolean of 2", "010000007300", "02"],
  ["a number that is no day", "010000007309", "01000000"],
  ["a text that is no UTF-8", "010000007305", "01000000ff"],
  ["a byte order mark", "010000007305", "03000000efbbbf"],
  ["a measurement twice", "010000007300010000007300", "0101"],
  ["no layout", "", "01"],
  ["too many bytes", "010000007305", `00000800${"61".repeat(0x80000)}`],
])("a row that arrives with %s is refused", (_, layout, values) => {
  const bytes = new ByteWriter().u32(1).text("root.a").bytes(hexBytes(layout)).i64(1n).raw(hexBytes(values)).view();
  expect(() => decodePlainRows(bytes)).toThrow(expect.objectContaining({ code: "FRAME_MALFORMED" }));
});

it.each([
  ["too many rows", 2001, "s"],
  ["a layout that is too large for so many rows", 100, "s".repeat(16_000)],
])("a list with %s is refused, however few bytes it has", (_, length, name) => {
  const one = rowOf("root.a", 1n, [[BOOLEAN, true]], [name]) as PlainRow;
  const bytes = encodePlainRows(Array.from({ length }, () => one));
  expect(bytes.length).toBeLessThan(50_000);
  expect(() => decodePlainRows(bytes)).toThrow(/send fewer at a time/);
});

it("a list within the limits can be read without the previous row, which the leader may omit", () => {
  const names = ["s".repeat(16_000)];
  const small = rowOf("root.a", 1n, [[TEXT, ""]], names) as PlainRow;
  const long = new PlainRow(small.device, 1n, small.layout, packValues([TEXT], ["a".repeat(65_000)]));
  const [, large] = decodePlainRows(encodePlainRows([small, long]));
  expect(decodePlainRows(encodePlainRows([large as PlainRow])).map(contentOf)).toEqual([contentOf(long)]);
});

it("changed bytes are refused, or are rows that can be encoded as a block", () => {
  fc.assert(
    fc.property(rows, fc.nat(), fc.nat(255), (sent, place, byte) => {
      const bytes = encodePlainRows(sent);
      bytes[place % bytes.length] = byte;
      try {
        for (const one of decodePlainRows(bytes)) encodeBlock(batchOfRow(one));
        return true;
      } catch (error) {
        return hasCode(error, "FRAME_MALFORMED");
      }
    }),
    { numRuns: 1000 },
  );
});
