/* The Arrow streams of /sql. test/e2e/python reads them with pandas and Polars. */

import { Pacer } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import {
  blockBatch,
  type ColumnBatch,
  columnFromValues,
  DataType,
  encodeBlock,
  sliceBatch,
  timesFromBigints,
} from "@ringtide/tsfile";
import type { ResultShape } from "@ringtide/tsfile/text";
import { type Table, tableFromIPC } from "@uwdata/flechette";
import fc from "fast-check";
import { expect, it } from "vitest";
import { arrowEncoding } from "../src/sql-route/arrow.ts";
import type { ResultStyle } from "../src/sql-route/formats.ts";

const STYLE: ResultStyle = { format: "arrow", timeFormat: "iso", zone: "Z", forSpreadsheets: false, precision: "ns" };

async function piecesOf(shape: ResultShape, batches: readonly ColumnBatch[], zone = "Z"): Promise<Uint8Array[]> {
  const summary = (rows: number) => ({ rows, affected: undefined, notes: [] });
  const pieces = arrowEncoding(shape, { ...STYLE, zone }).pieces(batches, summary, new Pacer(systemClock));
  const all: Uint8Array[] = [];
  for (;;) {
    const { value, done } = await pieces.next();
    all.push(value.slice());
    if (done === true) return all;
  }
}

function tableOf(pieces: readonly Uint8Array[]): Table {
  return tableFromIPC(new Uint8Array(Buffer.concat(pieces)), { useBigInt: true, useBigIntTimestamp: true });
}

it("has the times, values and nulls of any batches", async () => {
  const row = fc.tuple(
    fc.option(fc.boolean()),
    fc.option(fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n)),
    fc.option(fc.double()),
    fc.option(fc.string({ unit: "grapheme" })),
  );
  const types = ["BOOLEAN", "INT64", "DOUBLE", "TEXT"] as const;
  const shape = { hasTime: true, columns: types.map((type) => ({ name: type, type })) };
  // The times of a batch do not cross a multiple of 2^52.
  const bases = fc
    .tuple(fc.bigInt(-1000n, 1000n), fc.bigInt(0n, 2n ** 50n))
    .map(([era, rest]) => era * 2n ** 52n + rest);
  const steps = fc.tuple(bases, fc.bigInt(1n, 2n ** 45n));
  await fc.assert(
    fc.asyncProperty(
      fc.array(row, { minLength: 1, maxLength: 40 }),
      steps,
      fc.nat(),
      async (rows, [base, step], cut) => {
        const times = rows.map((_, at) => base + step * BigInt(at));
        const values = types.map((_, at) => rows.map((one) => one[at] ?? null));
        const columns = types.map((type, at) => columnFromValues(DataType[type], values[at] ?? []));
        const batch = { rows: rows.length, times: timesFromBigints(times), columns };
        const at = cut % rows.length;
        const table = tableOf(await piecesOf(shape, [sliceBatch(batch, 0, at), sliceBatch(batch, at, rows.length)]));
        expect(table.children.map((column) => [...column])).toEqual([times, ...values]);
      },
    ),
  );
});

it("has the values and nulls of small and large encoded blocks, which share their memory", async () => {
  const values: (number | null)[] = [];
  const blocks = [10, 40_000, 20, 30, 20_000, 20_000, 5].map((rows, block) => {
    const times = Array.from({ length: rows }, (_, row) => BigInt(values.length + row));
    const own = times.map((time) => (block === 5 || time % 3n === 0n ? null : Number(time) / 4));
    for (const value of own) values.push(value);
    const columns = [columnFromValues(DataType.DOUBLE, own)];
    return blockBatch(encodeBlock({ rows, times: timesFromBigints(times), columns }));
  });
  const table = tableOf(await piecesOf({ hasTime: true, columns: [{ name: "v", type: "DOUBLE" }] }, blocks));
  expect(table.children.map((column) => [...column])).toEqual([values.map((_, row) => BigInt(row)), values]);
});

it("ends each piece but the last inside a message", async () => {
  const batch = { rows: 1, times: undefined, columns: [columnFromValues(DataType.TEXT, ["x".repeat(1 << 20)])] };
  const pieces = await piecesOf({ hasTime: false, columns: [{ name: "s", type: "TEXT" }] }, [batch, batch]);
  expect(pieces.map((piece) => Buffer.from(piece.subarray(-4)).toString("hex"))).toEqual([
    "ffffffff",
    "ffffffff",
    "00000000",
  ]);
  expect(tableOf(pieces).numRows).toBe(2);
});

it("keeps the columns of an empty result, under distinct names", async () => {
  const columns = ["a", "a", "a.1", "Time"].map((name) => ({ name, type: "INT32" }));
  expect(tableOf(await piecesOf({ hasTime: true, columns }, [])).names).toEqual(["Time", "a", "a.2", "a.1", "Time.1"]);
});

it.for([
  ["Z", "UTC"],
  ["europe/berlin", "Europe/Berlin"],
  ["Asia/Kolkata", "Asia/Kolkata"],
  ["GMT-08", "-08:00"],
  ["+05:30", "UTC"],
] as const)("labels the times of the zone %s with %s", async ([zone, timezone]) => {
  const { schema } = tableOf(await piecesOf({ hasTime: true, columns: [] }, [], zone));
  expect(schema.fields[0]?.type).toMatchObject({ timezone });
});
