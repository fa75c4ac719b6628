import { systemClock } from "@ringtide/common/node";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { seeds } from "@ringtide/testkit/testing";
import { type ColumnBatch, columnFromValues, DataType, type Value, valueAt } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { MemoryBudget, QueryPacer } from "../src/budget.ts";
import { type SortKey, sortRows } from "../src/operators/sort.ts";

const { DOUBLE, INT32, INT64, TEXT } = DataType;

/** Yields batches of these columns, followed by a column with each row's number. */
async function* batchesOf(types: readonly DataType[], rows: readonly (readonly (Value | null)[])[], most: number) {
  for (let from = 0; from < rows.length; from += most) {
    const part = rows.slice(from, from + most);
    const columns = types.map((type, at) =>
      columnFromValues(
        type,
        part.map((row) => row[at] ?? undefined),
      ),
    );
    const numbers = columnFromValues(
      INT32,
      part.map((_, at) => from + at),
    );
    yield { rows: part.length, times: undefined, columns: [...columns, numbers] } satisfies ColumnBatch;
  }
}

async function sorted(
  batches: AsyncIterable<ColumnBatch>,
  keys: readonly SortKey[],
  maxRows: number | undefined,
  budget = new MemoryBudget(1 << 30),
): Promise<unknown[]> {
  const pacer = new QueryPacer(systemClock, new AbortController().signal);
  const numbers: unknown[] = [];
  for await (const { rows, columns } of sortRows(batches, { keys, maxRows, budget, pacer })) {
    const last = columns.at(-1);
    for (let row = 0; row < rows; row++) numbers.push(last && valueAt(last, row));
  }
  return numbers;
}

/** NaN is the largest number. Texts of the test are ASCII, so their order is that of their bytes. */
function compare(a: Value, b: Value): number {
  if (Number.isNaN(a) || Number.isNaN(b)) return Number(Number.isNaN(a)) - Number(Number.isNaN(b));
  return a < b ? -1 : Number(a > b);
}

const VALUES: Readonly<Record<number, (dice: Dice) => Value>> = {
  [DOUBLE]: (dice) => dice.pick([Number.NaN, Infinity, -Infinity, 0, -0, dice.below(9) / 2, dice.next() * 1e6]),
  [INT32]: (dice) => dice.below(9) - 4,
  [INT64]: (dice) => 2n ** 60n + BigInt(dice.below(40)),
  [TEXT]: (dice) => "abcdefghijklmnop".slice(0, dice.below(16)) + dice.below(3),
};

it.each(seeds(20))("the first rows are those of a plain sort (SEED=%i)", async (seed) => {
  const dice = new Dice(seed);
  const types = [DOUBLE, INT32, INT64, TEXT].slice(0, 1 + dice.below(4));
  const order = dice.shuffled(types.map((_, at) => at)).slice(0, 1 + dice.below(3));
  const keys = order.map((column) => ({ column, descending: dice.chance(0.5), nullsFirst: dice.chance(0.5) }));
  const rows = Array.from({ length: dice.pick([1, 50, 40_000]) }, () =>
    types.map((type) => (dice.chance(0.05) ? null : (VALUES[type]?.(dice) ?? null))),
  );
  const maxRows = dice.pick([1, 10, 3000, undefined]);
  const expected = rows
    .map((row, number) => ({ row, number }))
    .sort((a, b) => {
      for (const { column, descending, nullsFirst } of keys) {
        const [x, y] = [a.row[column] ?? null, b.row[column] ?? null];
        if (x === null && y === null) continue;
        if (x === null || y === null) return (x === null) === nullsFirst ? -1 : 1;
        const difference = compare(x, y);
        if (difference !== 0) return descending ? -difference : difference;
      }
      return 0;
    })
    .map(({ number }) => number)
    .slice(0, maxRows);
  expect(await sorted(batchesOf(types, rows, dice.pick([7, 1000, 16_384])), keys, maxRows)).toEqual(expected);
});

it.each([
  { what: "in no order", numberOf: (row: number) => (row * 7919) % 100_003 },
  { what: "that get better and better", numberOf: (row: number) => -row },
  { what: "that are all the same", numberOf: () => 5 },
])("the first ten of many rows take little memory: rows $what", async ({ numberOf }) => {
  const rows = Array.from({ length: 200_000 }, (_, row) => [numberOf(row)]);
  const key = { column: 0, descending: false, nullsFirst: false };
  const budget = new MemoryBudget(1 << 20);
  expect(await sorted(batchesOf([DOUBLE], rows, 1000), [key], 10, budget)).toHaveLength(10);
});

it("the first rows with long texts take little more memory than the result", async () => {
  const text = "x".repeat(10_000);
  const rows = Array.from({ length: 3000 }, (_, row) => [-row, text]);
  const key = { column: 0, descending: false, nullsFirst: false };
  const budget = new MemoryBudget(8 << 20);
  expect(await sorted(batchesOf([DOUBLE, TEXT], rows, 50), [key], 200, budget)).toHaveLength(200);
});
