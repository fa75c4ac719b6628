import type { ResultSet } from "@ringtide/query";
import { DIALECTS } from "@ringtide/session";
import { parse } from "@ringtide/sql";
import { type Column, columnFromValues, DataType, timesFromNumbers } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { ClientNames } from "../src/client-names.ts";
import { ownZone } from "../src/connection.ts";
import { Cursor } from "../src/cursor.ts";
import { looseValue } from "../src/loose.ts";
import { blocksOf, rowsOf } from "../src/pages.ts";

const { BOOLEAN, INT32, DOUBLE, TEXT } = DataType;

function batch(times: readonly number[], ...columns: readonly Column[]) {
  return { rows: times.length, times: timesFromNumbers(times), columns };
}

const numbers = (...values: readonly (number | null)[]) => columnFromValues(INT32, values);
const toHex = (bytes: Uint8Array | undefined) => Buffer.from(bytes ?? []).toString("hex");

it("rows have packed values, and a bit for each row, the first one highest", () => {
  const rows = rowsOf(
    [
      batch([1, 2], numbers(null, 5), columnFromValues(TEXT, ["a", "bc"])),
      batch([3], numbers(6), columnFromValues(TEXT, [null])),
    ],
    [0, 1],
  );
  expect(toHex(rows.times)).toBe("000000000000000100000000000000020000000000000003");
  expect(rows.values.map(toHex)).toEqual(["0000000500000006", "0000000161000000026263"]);
  expect(rows.present.map(toHex)).toEqual(["60", "c0"]);
});

it("blocks have the layout of each column, nulls as set bits, and a bit for each BOOLEAN", () => {
  const [block] = blocksOf(
    [batch([7, 8], columnFromValues(BOOLEAN, [true, null]), columnFromValues(DOUBLE, [1.5, 2]), numbers(null, 3))],
    [0, 1, 2],
  );
  expect(toHex(block)).toBe(
    [
      "00000003000401", // three columns: BOOLEAN, DOUBLE, INT32
      "0000000202000201", // two rows, and the layouts of the times and the columns
      "0000000000000000070000000000000008",
      "014080", // the second row is null, the first is true
      "003ff80000000000004000000000000000",
      "018000000003",
    ].join(""),
  );
});

it("pages have as many rows as asked for, wherever batches end, and name each column once", async () => {
  const columns = ["a", "b", "a"].map((name) => ({ name, type: INT32 }));
  const all = [batch([1, 2, 3], numbers(1, 2, 3)), batch([4], numbers(4)), batch([5, 6, 7], numbers(5, 6, 7))];
  const result: ResultSet = {
    ...{ columns, hasTime: true, descending: false, timesOrdered: true, operation: "QUERY" },
    batches: (async function* () {
      yield* all;
    })(),
  };
  const statement = parse("SELECT a, b, a FROM root.d", { precision: "ms", zone: "Z" });
  const cursor = new Cursor(result, new ClientNames(statement, result, DIALECTS["iotdb-0.13"].syntax));
  expect([cursor.columns, cursor.places]).toEqual([
    [0, 1],
    new Map([
      ["a", 0],
      ["b", 1],
    ]),
  ]);
  const pages: number[][] = [];
  for (let page = await cursor.next(2); page.length > 0; page = await cursor.next(2))
    pages.push(page.flatMap(({ times }) => Array.from(times?.offsets ?? [])));
  expect(pages).toEqual([[1, 2], [3, 4], [5, 6], [7]]);
  expect(cursor.isDone).toBe(true);
});

it("Java's names of time zones are understood", () => {
  expect(["Z", "GMT+08:00", "UTC-3", "Asia/Shanghai"].map(ownZone)).toEqual([
    "UTC",
    "+08:00",
    "-03:00",
    "Asia/Shanghai",
  ]);
});

it("texts are parsed as numbers and booleans, and keep their original spelling", () => {
  expect(["12", "1.50", "TRUE", "NaN", "9223372036854775808", "12a", ""].map(looseValue)).toEqual([
    { kind: "integer", value: 12n, text: "12" },
    { kind: "decimal", value: 1.5, text: "1.50" },
    { kind: "boolean", value: true, text: "TRUE" },
    { kind: "decimal", value: Number.NaN, text: "NaN" },
    { kind: "decimal", value: 2 ** 63, text: "9223372036854775808" },
    undefined,
    undefined,
  ]);
});
