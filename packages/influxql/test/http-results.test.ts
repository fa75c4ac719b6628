import type { Precision } from "@ringtide/common";
import type { PartitionedBatch } from "@ringtide/query";
import type { TypeName } from "@ringtide/sql";
import { amount } from "@ringtide/testkit/testing";
import { columnFromValues, SeriesType, timesFromBigints, type Value } from "@ringtide/tsfile";
import fc from "fast-check";
import { expect, it } from "vitest";
import type { Table } from "../src/context.ts";
import { indenter } from "../src/http/indenter.ts";
import { ResultWriter } from "../src/http/results.ts";

interface Style {
  readonly precision?: Precision;
  readonly epochNs?: number | undefined;
  readonly chunkRows?: number;
}

type Rows = Omit<Table, "batches"> & { readonly batches: readonly PartitionedBatch[] };

function print(tables: readonly Rows[], { precision = "ms", epochNs, chunkRows }: Style = {}): string {
  const writer = new ResultWriter(precision, { epochNs, chunkRows });
  const pieces: Uint8Array[] = [];
  writer.beginStatement();
  for (const table of tables) {
    writer.beginTable(table);
    for (const batch of table.batches) for (const _ of writer.write(batch)) pieces.push(writer.take().slice());
    writer.endTable(table);
  }
  writer.endStatement([]);
  writer.end();
  return Buffer.concat([...pieces, writer.take()]).toString();
}

const valuesIn = (text: string): string | undefined => /"values":\[(.*)\]\}\]\}\]\}\n$/s.exec(text)?.[1];

/** A batch without values, from the times of each set. */
function batchOf(sets: Readonly<Record<string, readonly bigint[]>>): PartitionedBatch {
  const lists = Object.values(sets);
  const ends = lists.map((_, at) => lists.slice(0, at + 1).flat().length);
  return {
    rows: ends.at(-1) ?? 0,
    times: timesFromBigints(lists.flat()),
    columns: [],
    partitions: Object.keys(sets),
    ends,
  };
}

const TIMES = { name: "m", columns: ["time"], types: [] };

it.each<[TypeName, readonly (Value | null)[], string]>([
  ["DOUBLE", [0, 10, -0.5, 0.1 + 0.2, 1e12, 1e21, 5e-324], "0,10,-0.5,0.30000000000000004,1000000000000,1e+21,5e-324"],
  ["DOUBLE", [Number.NaN, Number.NEGATIVE_INFINITY, null], "null,null,null"],
  ["FLOAT", [0.1, 100, 1 / 3, 3e38], "0.1,100,0.33333334,3e+38"],
  ["INT32", [0, -(2 ** 31)], "0,-2147483648"],
  ["INT64", [10n ** 9n, 1n - 2n ** 53n, 2n ** 53n + 1n], "1000000000,-9007199254740991,9007199254740993"],
  ["BOOLEAN", [true, false], "true,false"],
  ["TEXT", ['"\\\n\0°🌡', ""], String.raw`"\"\\\n\u0000°🌡",""`],
  ["DATE", [20_240_229], '"2024-02-29"'],
  ["TIMESTAMP", [1500n], "1500"],
  ["BLOB", ["0xcafe"], '"0xcafe"'],
])("prints values of %s", (type, values, json) => {
  const batch = { ...batchOf({ "": values.map(() => 0n) }), columns: [columnFromValues(SeriesType[type], values)] };
  const rows = valuesIn(print([{ ...TIMES, types: [type], batches: [batch] }], { epochNs: undefined }));
  expect(rows?.replaceAll('["1970-01-01T00:00:00Z",', "").replaceAll("]", "")).toBe(json);
});

it("prints random rows as JSON.stringify does", () => {
  const text = fc.string({ unit: fc.constantFrom(...'abcdefgh !#[]\x7f\x1f\0\\"é€🌡'), maxLength: 70 });
  const average = fc.tuple(fc.integer(), fc.integer({ min: 1, max: 1e6 })).map(([sum, count]) => sum / count);
  const double = fc.oneof(average, fc.double({ min: 1e-6, max: 1e17 }), fc.float({ min: 1, max: 2 ** 30 }));
  const integer = fc.oneof(fc.integer(), fc.integer({ min: -101, max: 101 }), fc.maxSafeInteger());
  const row = fc.tuple(
    fc.option(fc.oneof(text, fc.string({ minLength: 52, maxLength: 60 }))),
    fc.option(integer),
    double,
  );
  const property = fc.property(fc.array(row, { minLength: 50, maxLength: 100 }), (rows) => {
    const columns = [
      columnFromValues(
        SeriesType.TEXT,
        rows.map(([value]) => value),
      ),
      columnFromValues(
        SeriesType.INT64,
        rows.map(([, value]) => (value === null ? null : BigInt(value))),
      ),
      columnFromValues(
        SeriesType.DOUBLE,
        rows.map(([, , value]) => value),
      ),
    ];
    const batches = [{ ...batchOf({ "": rows.map(() => 0n) }), columns }];
    const printed = valuesIn(print([{ ...TIMES, batches }], { epochNs: 1 }));
    expect(`[${printed}]`).toBe(JSON.stringify(rows.map((values) => [0, ...values])));
  });
  fc.assert(property, { numRuns: amount(50, 10_000) });
});

it.each<[Precision, bigint, string | undefined, string]>([
  ["ms", -1n, undefined, "1969-12-31T23:59:59.999Z"],
  ["us", 1_700_000_000_000_010n, undefined, "2023-11-14T22:13:20.00001Z"],
  ["ns", 2n ** 63n - 1n, undefined, "2262-04-11T23:47:16.854775807Z"],
  ["ns", -(2n ** 63n), undefined, "1677-09-21T00:12:43.145224192Z"],
  ["ms", 1_729_990_799_000n, "Europe/Berlin", "2024-10-27T02:59:59+02:00"],
  ["ms", 1_729_990_800_000n, "Europe/Berlin", "2024-10-27T02:00:00+01:00"],
  ["ms", 0n, "America/St_Johns", "1969-12-31T20:30:00-03:30"],
  ["ms", 0n, "Africa/Monrovia", "1969-12-31T23:16:00-00:44"],
])("prints the time %s %s in %s as text and in every unit", (precision, time, zone, text) => {
  const tables = [{ ...TIMES, zone, batches: [batchOf({ "": [time] })] }];
  expect(valuesIn(print(tables, { precision }))).toBe(`["${text}"]`);
  const nanoseconds = time * { ms: 1_000_000n, us: 1000n, ns: 1n }[precision];
  for (const epochNs of [1, 1e3, 1e6, 1e9, 60e9, 3600e9])
    expect(valuesIn(print(tables, { precision, epochNs }))).toBe(`[${nanoseconds / BigInt(epochNs)}]`);
});

it("prints the first and the last time of a cluster in milliseconds", () => {
  const tables = [{ ...TIMES, batches: [batchOf({ "": [-(2n ** 63n)] }), batchOf({ "": [2n ** 63n - 1n] })] }];
  expect(valuesIn(print(tables, { epochNs: 1e6 }))).toBe("[-9223372036854775808],[9223372036854775807]");
  expect(JSON.parse(print(tables)).results[0].series[0].values).toHaveLength(2);
});

const TAGGED: readonly Rows[] = [
  {
    ...TIMES,
    keys: ["a", "b"],
    batches: [batchOf({ "\0x": [1n, 2n], "y\0": [], "z\0": [3n] }), batchOf({ "z\0": [4n, 5n] })],
  },
  { ...TIMES, name: "none", batches: [] },
  { ...TIMES, name: undefined, keepsEmpty: true, batches: [] },
];
const series = (a: string, b: string, ...times: number[]) => {
  return { name: "m", tags: { a, b }, columns: ["time"], values: times.map((time) => [time]) };
};

it("joins a set that continues in the next batch, and leaves out series without rows", () => {
  const all = [series("", "x", 1, 2), series("z", "", 3, 4, 5), { columns: ["time"] }];
  expect(print(TAGGED, { epochNs: 1e6 })).toBe(`${JSON.stringify({ results: [{ statement_id: 0, series: all }] })}\n`);
});

it("marks a chunk as partial if more follows, and its series if that continues", () => {
  const chunks = [
    { series: [series("", "x", 1, 2)], partial: true },
    { series: [{ ...series("z", "", 3, 4), partial: true }], partial: true },
    { series: [series("z", "", 5)], partial: true },
    { series: [{ columns: ["time"] }] },
  ];
  const lines = chunks.map((chunk) => `${JSON.stringify({ results: [{ statement_id: 0, ...chunk }] })}\n`);
  expect(print(TAGGED, { epochNs: 1e6, chunkRows: 2 })).toBe(lines.join(""));
});

it("indents JSON wherever its pieces end", () => {
  const value = { 'a"[,': [{ b: "\\" }, [1, null]], "°": ":" };
  const indent = indenter();
  const pieces = Array.from(Buffer.from(JSON.stringify(value)), (byte) => indent(Uint8Array.of(byte)));
  expect(Buffer.concat(pieces).toString()).toBe(JSON.stringify(value, null, 4));
});
