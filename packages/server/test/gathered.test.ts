import { blockBatch, type ColumnBatch, columnFromValues, DataType, encodeBlock, timeAt } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { gathered } from "../src/endpoints/gathered.ts";

function batch(first: number, rows: number, base = 0n): ColumnBatch {
  const numbers = Array.from({ length: rows }, (_, row) => first + row);
  return {
    rows,
    times: { base, offsets: Float64Array.from(numbers) },
    columns: [columnFromValues(DataType.INT32, numbers)],
  };
}

async function sizesOf(batches: readonly ColumnBatch[]): Promise<readonly number[]> {
  const source = (async function* () {
    yield* batches;
  })();
  const sizes: number[] = [];
  const times: bigint[] = [];
  for await (const { rows, times: own } of gathered(source)) {
    sizes.push(rows);
    for (let row = 0; row < rows; row++) if (own !== undefined) times.push(timeAt(own, row));
  }
  expect(times).toEqual(
    batches.flatMap(({ rows, times: own }) => Array.from({ length: rows }, (_, row) => own && timeAt(own, row))),
  );
  return sizes;
}

it("sends the first rows immediately, then ever larger batches", async () => {
  const small = Array.from({ length: 40 }, (_, at) => batch(at * 1000, 1000));
  expect(await sizesOf(small)).toEqual([1000, 1000, 2000, 4000, 8000, 9000, 9000, 6000]);
});

it("passes encoded blocks unchanged, and does not join rows of two eras", async () => {
  const block = blockBatch(encodeBlock(batch(30, 5)));
  const batches = [batch(0, 20), batch(20, 5), batch(25, 5), block, batch(40, 5), batch(0, 5, 1n << 52n)];
  expect(await sizesOf(batches)).toEqual([20, 10, 5, 5, 5]);
});

it("joins long texts only up to the ordinary message size", async () => {
  const text = "x".repeat(100_000);
  const texts = Array.from({ length: 200 }, (_, at) => ({
    ...batch(at * 5, 5),
    columns: [
      columnFromValues(
        DataType.TEXT,
        Array.from({ length: 5 }, () => text),
      ),
    ],
  }));
  expect(Math.max(...(await sizesOf(texts)))).toBe(20);
});

it("yields nothing for empty input", async () => {
  expect(await sizesOf([])).toEqual([]);
});
