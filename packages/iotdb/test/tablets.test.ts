import { systemClock } from "@ringtide/common/node";
import { DataType, valuesIn } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { decompressTablet } from "../src/compressed/tablet.ts";
import { readRecords } from "../src/records.ts";
import { readTablet, type SentTablet } from "../src/tablets.ts";

const hex = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, "hex"));
const valuesOf = (tablet: SentTablet) => readTablet(tablet).columns.map(valuesIn);

/** Times 1 and 2 with the values of one column each. */
function tablet(types: readonly number[], values: string): SentTablet {
  const measurements = types.map((_, i) => `s${i}`);
  const times = hex("00000000000000010000000000000002");
  return { device: "root.a.d", measurements, types, rows: 2, times, values: hex(values) };
}

describe("a tablet", () => {
  it("has its values in column order, big-endian", () => {
    const all = `0100${"00000007fffffff9"}${"0020000000000001ffffffffffffffff"}${"3fc00000c0100000"}${"c0020000000000007ff8000000000000"}${"00000002c3a400000000"}`;
    expect(valuesOf(tablet([0, 1, 2, 3, 4, 5], all))).toEqual([
      [true, false],
      [7, -7],
      [9007199254740993n, -1n],
      [1.5, -2.25],
      [-2.25, Number.NaN],
      ["ä", ""],
    ]);
  });

  it("has null bitmaps after the columns from IoTDB 0.13 on, and discards the values of null rows", () => {
    const read = readTablet(tablet([1, 5], "0000000780000000000000016100000003626f6f01020101"));
    expect(read.columns.map(valuesIn)).toEqual([
      [7, null],
      [null, "boo"],
    ]);
    expect(read.columns[0]?.values).toEqual(Int32Array.of(7, 0));
    expect(read.columns[1]?.values).toMatchObject({ offsets: Uint32Array.of(0, 0, 3) });
  });

  it.each([1, 7, 8, 9, 15, 16, 17])("of %i rows has null maps of rows / 8 + 1 bytes", (rows) => {
    const column = Array.from({ length: rows }, (_, row) => row);
    const nullMapOf = (nullRow: number) =>
      Array.from({ length: Math.floor(rows / 8) + 1 }, (_, at) => (at === nullRow >> 3 ? 1 << (nullRow & 7) : 0));
    const ints = column.flatMap((value) => [0, 0, 0, value]);
    const sent = {
      ...tablet([1, 1], ""),
      rows,
      times: Uint8Array.from(column.flatMap((time) => [0, 0, 0, 0, 0, 0, 0, time])),
      values: Uint8Array.of(...ints, ...ints, 1, ...nullMapOf(0), 1, ...nullMapOf(rows - 1)),
    };
    const without = (nullRow: number) => column.map((value) => (value === nullRow ? null : value));
    expect(valuesOf(sent)).toEqual([without(0), without(rows - 1)]);
  });

  it("accepts the types of later releases that Ringtide supports", () => {
    const read = readTablet(tablet([8, 11], "000000000000000100000000000000020000000161000000016200"));
    expect(read.columns.map(({ type }) => type)).toEqual([DataType.INT64, DataType.TEXT]);
    expect(read.meanings).toEqual(["TIMESTAMP", "STRING"]);
    expect(() => readTablet(tablet([12], "00"))).toThrow(/data type 12/);
  });

  it.each([
    ["too few values", tablet([1], "00000007")],
    ["too many values", tablet([1], "0000000780000000000000")],
    ["a text of a wrong length", tablet([5], "ffffffff00000000")],
    ["a text that goes on behind the end", tablet([5], "0000000100000000")],
    ["no rows", { ...tablet([1], ""), rows: 0 }],
    ["more rows than times", { ...tablet([1], "000000070000000700000007"), rows: 3 }],
  ])("with %s is refused", (_, wrong) => {
    expect(() => readTablet(wrong)).toThrow(expect.objectContaining({ code: "TABLET_SHAPE" }));
  });
});

/** Ten rows of each type, as a Java client of release 2.0 has compressed them. */
const COMPRESSED = {
  device: "root.a.d",
  measurements: ["bo", "i", "l", "f", "d", "t"],
  types: [0, 1, 2, 3, 4, 5],
  rows: 10,
  encodings: [4, 2, 4, 4, 8, 8, 0],
  compression: 7,
  times: hex("56000000090001009001000000000000000100000018"),
  values: hex(
    "ff0f05010502aa80000000090000002080000006fffffff900000000fffffff40800090334004037ffdfff010031fe002014001101060004070012100e001204070012400700021500032200031500032200c1003fc00000c47ffbfeffbfef050062fc28ff80c0023800f018c08a0802817cd040140be68200a05f34100502f9a0802817cd040140be68200a05f34100502f9a2500f209c7bf540be40000000f4772c3bcc39f652c20e4b896e7958c49000f17004850000000000000000155",
  ),
};

describe("a compressed tablet", () => {
  it("has the same rows as an uncompressed one", () => {
    const { times, columns } = readTablet(decompressTablet(COMPRESSED, 1e6));
    expect(Array.from(times)).toEqual([1n, 2n, 3n, 4n, 5n, 6n, 7n, 8n, 9n, 10n]);
    const pairs = [
      [true, false],
      [-7, 2147483647],
      [9007199254740993n, -1n],
      [1.5, 0],
      [-2.25, 1e10],
      ["Grüße, 世界", ""],
    ];
    expect(columns.map(valuesIn)).toEqual(pairs.map((pair) => Array.from({ length: 10 }, (_, i) => pair[i % 2])));
  });

  /** One to eight times 1.5, by IoTDB's encoder. Each is a bit longer than the one before. */
  const gorillas = [
    "3fc00000c208",
    "3fc000006104",
    "3fc000003082",
    "3fc00000184100",
    "3fc000000c2080",
    "3fc00000061040",
    "3fc00000030820",
    "3fc00000018410",
  ];

  it.each(gorillas)("finds the column after a floating-point one, at whichever bit that ends: %s", (column) => {
    const rows = gorillas.indexOf(column) + 1;
    const values = hex(`${column}${column}0000`);
    const shape = { measurements: ["a", "b"], types: [3, 3], encodings: [8, 8], rows };
    const { columns } = readTablet({ device: "root.a.d", ...shape, times: new Uint8Array(8 * rows), values });
    expect(columns.map(valuesIn)).toEqual([0, 1].map(() => new Array(rows).fill(1.5)));
  });

  it("whose bytes are damaged gives other values or an error, and nothing else", () => {
    for (let at = 0; at < COMPRESSED.values.length; at++)
      for (const change of [1, 0x55, 0xff]) {
        const values = COMPRESSED.values.slice();
        values[at] = (values[at] as number) ^ change;
        try {
          readTablet(decompressTablet({ ...COMPRESSED, values }, 1e5));
        } catch (error) {
          expect(error).toMatchObject({ code: expect.stringMatching(/MALFORMED|TABLET|UNSUPPORTED/) });
        }
      }
  });

  it("is rejected if it is too large, or not compressed with the clients' defaults", () => {
    expect(() => decompressTablet(COMPRESSED, 100)).toThrow(/but the limit is 100$/);
    expect(() => decompressTablet({ ...COMPRESSED, compression: 2 }, 1e6)).toThrow(/use LZ4/);
    expect(() => readTablet(decompressTablet({ ...COMPRESSED, encodings: [4, 0, 4, 4, 8, 8, 0] }, 1e6))).toThrow(
      /enableIoTDBRpcCompression/,
    );
  });
});

describe("records", () => {
  const record = (time: bigint, values: string, measurements = ["a", "b"]) => {
    return { device: "root.a.d", measurements, values: hex(values), time };
  };

  it("with the same measurements and types share their columns", async () => {
    const rows = await readRecords(
      systemClock,
      [
        record(1n, "01000000070500000001c3"),
        record(2n, "0100000008050000000162"),
        record(3n, "013f8000000300000000"),
      ].map((one, i) => (i === 0 ? record(1n, "010000000705000000016c") : one)),
    );
    expect(rows.map(({ times, columns }) => [Array.from(times), columns.map(valuesIn)])).toEqual([
      [
        [1n, 2n],
        [
          [7, 8],
          ["l", "b"],
        ],
      ],
      [[3n], [[1065353216], [0]]],
    ]);
  });

  it("omit nulls, and are rejected when bytes are missing", async () => {
    expect(await readRecords(systemClock, [record(1n, "fe0001")])).toMatchObject([{ measurements: ["b"] }]);
    expect(await readRecords(systemClock, [record(1n, "fefe")])).toEqual([]);
    for (const wrong of ["", "01000000", "0100000007", "0001057fffffff"])
      await expect(readRecords(systemClock, [record(1n, wrong)])).rejects.toThrow(/too few bytes/);
  });
});
