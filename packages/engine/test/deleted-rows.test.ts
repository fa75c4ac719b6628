import { seeds } from "@ringtide/testkit/testing";
import { columnFromValues, DataType, type Value } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { loadWanted, type Source } from "../src/sources/source.ts";
import { range } from "./support/blocks.ts";
import { SeededRandom } from "./support/random.ts";

const ROWS = 300;
const VALUE_OF: Record<DataType, (row: number) => Value> = {
  [DataType.BOOLEAN]: (row) => row % 3 === 0,
  [DataType.INT32]: (row) => row + 1,
  [DataType.INT64]: (row) => BigInt(row + 1),
  [DataType.FLOAT]: (row) => row + 0.5,
  [DataType.DOUBLE]: (row) => row + 0.25,
  [DataType.TEXT]: (row) => "ä".repeat(row % 4),
  [DataType.BLOB]: (row) => `0x${"ff".repeat(row % 4)}`,
};
const TYPES = Object.values(DataType);

/** A block of times 1000, 1002, 1004…, with one series of each type, and some values missing. */
function source(): Source & { readonly values: readonly (readonly (Value | undefined)[])[] } {
  const values = TYPES.map((type) => range(0, ROWS).map((row) => (row % 7 === type ? undefined : VALUE_OF[type](row))));
  const columns = values.map((some, i) => columnFromValues(TYPES[i] as DataType, some));
  const times = { base: 0n, offsets: Float64Array.from(range(0, ROWS), (row) => 1000 + row * 2) };
  return {
    values,
    index: 1,
    seriesIds: range(0, TYPES.length),
    rows: ROWS,
    base: 0n,
    first: 1000,
    last: 1000 + (ROWS - 1) * 2,
    statistics: () => undefined,
    decodedBytes: () => 8 * ROWS,
    load: async (wanted) => ({ rows: ROWS, times, columns: wanted.map((i) => columns[i] as (typeof columns)[0]) }),
  };
}

const wanted = TYPES.map((type, id) => ({ id, type }));

it.each(seeds(4))(
  "deletions of any ranges and series remove the points in them and nothing else, seed %i",
  async (seed) => {
    const random = new SeededRandom(seed);
    const block = source();
    const deletions = range(0, 15 * (1 + (seed % 4))).map((i) => {
      const from = BigInt(990 + random.below(620));
      const seriesIds = new Set(block.seriesIds.filter(() => random.chance(50)));
      return { index: 2 + i, deviceId: 1, seriesIds, from, to: from + BigInt(random.below(20)) };
    });
    const { columns } = await loadWanted(block, wanted, deletions);
    const isDeleted = (id: number, time: bigint) =>
      deletions.some(({ seriesIds, from, to }) => seriesIds.has(id) && from <= time && to >= time);
    const expected = block.values.map((some, id) =>
      columnFromValues(
        TYPES[id] as DataType,
        some.map((value, row) => (isDeleted(id, BigInt(1000 + row * 2)) ? undefined : value)),
      ),
    );
    expect(columns).toEqual(expected);
  },
);

it("thousands of deletions copy a column only once", async () => {
  const block = source();
  const values = Float64Array.from(range(0, ROWS));
  let copies = 0;
  values.slice = (...ends) => {
    copies++;
    return Float64Array.prototype.slice.apply(values, ends);
  };
  const column = { type: DataType.DOUBLE, values, present: undefined };
  const load = async () => ({ ...(await block.load([])), columns: [column] });
  const deletions = range(0, 5000).map((i) => {
    const time = 1000n + BigInt(i);
    return { index: 2 + i, deviceId: 1, seriesIds: new Set([7]), from: time, to: time };
  });
  const { columns } = await loadWanted(
    { ...block, seriesIds: [7], load },
    [{ id: 7, type: DataType.DOUBLE }],
    deletions,
  );
  expect(columns).toEqual([columnFromValues(DataType.DOUBLE, new Array(ROWS).fill(undefined))]);
  expect(copies).toBe(1);
});
