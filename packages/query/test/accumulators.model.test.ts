/** However the points of a cell are divided, every aggregate equals that of the row-by-row model. */
import { AGGREGATES, type AggregateName, aggregateResultType, type Call, callOf, entryOf } from "@ringtide/sql";
import { aggregated } from "@ringtide/testkit/sql-model/aggregates";
import { amount, SeededRandom, seeds } from "@ringtide/testkit/testing";
import {
  aggregateRange,
  type Column,
  columnFromValues,
  DataType,
  ERA_SPAN,
  SeriesType,
  type SeriesTypeName,
  type TimeVector,
  type Value,
  valueAt,
} from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { Accumulators, type AggregateCall } from "../src/functions/accumulators.ts";
import { finishPartials, mergePartials, needsAllPoints, partsOf, usedPartsOf } from "../src/functions/aggregates.ts";

/** The INT64 values set the top bit of the low word, or differ by less than a double can tell. */
const VALUES: Partial<Record<SeriesTypeName, readonly Value[]>> = {
  BOOLEAN: [false, true],
  INT32: [0, 7, -7, 2 ** 31 - 1, -(2 ** 31)],
  INT64: [-1n, 5n, 2n ** 31n, 2n ** 53n, 2n ** 53n + 1n, 2n ** 63n - 1n, 2n ** 63n - 2n, -(2n ** 63n), 1n - 2n ** 63n],
  FLOAT: [0, 1.5, -2.25, 1024, Number.NaN],
  DOUBLE: [0, 0.1, -0.1, 3.7, 1e9 + 0.5, Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY],
  STRING: ["", "a", "ab", "\uffff", "😀"],
  BLOB: ["0x", "0x00", "0xff"],
};

/** These need the rows of one series, in time order. */
const SEQUENTIAL: readonly AggregateName[] = ["integral", "count_if"];
const PARAMETERS = new Map([
  ["percent", "70"],
  ["unit", "1000"],
]);
const CELL = Uint32Array.of(2);

/** The rows [from, to) of a batch belong to the cell, and the others do not. */
interface Piece {
  readonly column: Column;
  readonly times: TimeVector;
  readonly from: number;
  readonly to: number;
}

function randomSeries(random: SeededRandom, type: SeriesTypeName, values: readonly (Value | null)[]): Piece[] {
  return [-ERA_SPAN, 0n, 5n * ERA_SPAN]
    .filter(() => random.chance(0.5))
    .flatMap((base) => {
      const rows = 1 + random.below(random.chance(0.1) ? 700 : 8);
      const column = columnFromValues(
        SeriesType[type],
        Array.from({ length: rows }, () => random.pick(values)),
      );
      const times = {
        base,
        offsets: Float64Array.from({ length: rows }, (_, row) => 2 ** 31 + 2 * row + random.below(2)),
      };
      const pieces: Piece[] = [];
      for (let from = 0, to = 0; from < rows; from = to + random.below(2)) {
        to = from + 1 + random.below(rows - from);
        pieces.push({ column, times, from, to });
      }
      return pieces;
    });
}

function callFor(name: AggregateName, type: SeriesTypeName): AggregateCall {
  const inputs = name.endsWith("_by") || name === "corr" ? [0, 0] : [0];
  return { name, inputs, parameters: PARAMETERS, type: SeriesType[aggregateResultType(name, type)] };
}

function add(accumulators: Accumulators, { column, times, from, to }: Piece): void {
  accumulators.update([column], times, { count: 1, ids: CELL, from: Uint32Array.of(from), to: Uint32Array.of(to) });
}

/** Computes the aggregate in each way that a query may. */
function resultsOf(
  random: SeededRandom,
  name: AggregateName,
  type: SeriesTypeName,
  pieces: readonly Piece[],
): Record<string, Column | undefined> {
  let bufferedBytes = 0;
  const created: Accumulators[] = [];
  const filled = (names: readonly AggregateName[], own: readonly Piece[]): Accumulators => {
    const calls = names.map((one) => callFor(one, type));
    const accumulators = new Accumulators(calls, [SeriesType[type]], (bytes) => {
      bufferedBytes += bytes;
    });
    accumulators.resize(3);
    for (const piece of own) add(accumulators, piece);
    accumulators.resize(5);
    created.push(accumulators);
    return accumulators;
  };
  const shuffled = pieces
    .map((piece) => ({ piece, rank: random.unit() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ piece }) => piece);
  // The other functions share state and passes with this one.
  const mixed = filled(type === "DOUBLE" ? [name, "max_value", "min_time"] : [name], shuffled);
  mixed.release(CELL);
  for (const piece of SEQUENTIAL.includes(name) ? pieces : shuffled) {
    const { column, times, from, to } = piece;
    if (mixed.takesStatistics(0) && random.chance(0.4))
      mixed.updateFromStatistics(0, CELL[0] as number, times.base, aggregateRange(column, times, from, to));
    else add(mixed, piece);
  }
  const results: Record<string, Column | undefined> = {
    onePass: filled([name], pieces).finish(CELL)[0],
    reusedCell: mixed.finish(CELL)[0],
  };
  const groups = [[], ...Map.groupBy(shuffled, () => random.below(3)).values()];
  if (!needsAllPoints(name)) {
    const merged = filled([name], []);
    for (const group of groups) merged.merge(structuredClone(filled([name], group).state(CELL)), CELL);
    results.states = merged.finish(CELL)[0];
    const parts = partsOf(name).map((part) => {
      const sources = groups.map((group) => {
        const [values, ...using] = filled([part, ...usedPartsOf(part)], group).finish(CELL);
        return { values: values as Column, using };
      });
      return mergePartials(part, callFor(part, type).type, 1, sources);
    });
    results.partials = finishPartials(name, callFor(name, type).type, parts);
  }
  for (const accumulators of created) accumulators.release(CELL);
  expect(bufferedBytes, "released cells hold no memory").toBe(0);
  return results;
}

function check(random: SeededRandom, name: AggregateName, type: SeriesTypeName): void {
  const values = Array.from({ length: 3 }, () => random.pick([null, ...(VALUES[type] ?? [])]));
  const pieces = Array.from({ length: SEQUENTIAL.includes(name) ? 1 : 3 }, () =>
    randomSeries(random, type, values),
  ).flat();
  const rows = pieces.flatMap(({ column, times, from, to }) =>
    Array.from(times.offsets.subarray(from, to), (offset, at) => {
      const cell = { type, value: valueAt(column, from + at) };
      return { time: times.base + BigInt(offset), inputs: [cell, cell] };
    }),
  );
  const call = { ...callOf(name, []), parameters: PARAMETERS } as Call;
  const expected = aggregated(call, rows, (sum) => sum);
  const rounded = aggregated(call, rows, (sum, size) => sum + 1e-12 * size);
  for (const [way, column] of Object.entries(resultsOf(random, name, type, pieces))) {
    const actual = valueAt(column as Column, 0);
    const what = `${name}(${type}) by ${way}: ${actual} for ${expected}`;
    if (typeof actual === "number" && typeof expected === "number" && Number.isFinite(expected))
      expect(Math.abs(actual - expected), what).toBeLessThanOrEqual(Math.abs(Number(rounded) - expected));
    else expect(actual, what).toBe(expected);
  }
}

it.each(seeds(amount(4, 200)))("any split and merge of an aggregate equals one pass (seed %i)", (seed) => {
  const random = new SeededRandom(seed);
  for (const name of AGGREGATES.filter((one) => entryOf(one).reads === undefined))
    for (const type of Object.keys(VALUES) as SeriesTypeName[]) {
      const takes = entryOf(name).takes[name.endsWith("_by") ? 1 : 0];
      if (name === "count_if" ? type === "BOOLEAN" : takes?.types.includes(type)) check(random, name, type);
    }
});

it("merges partial results of INT32 and INT64 series without rounding", () => {
  const large = 2n ** 60n + 1n;
  const sources = [columnFromValues(DataType.INT32, [7, 7]), columnFromValues(DataType.INT64, [large, 3n])];
  const merged = mergePartials(
    "max_value",
    DataType.INT64,
    2,
    sources.map((values) => ({ values, using: [] })),
  );
  expect(merged).toEqual(columnFromValues(DataType.INT64, [large, 7n]));
});

it.each([2 ** 19 - 1, 2 ** 19, -(2 ** 19), -(2 ** 19) - 1, 2 ** 31 - 1])("sums long runs of the INT64 %i", (value) => {
  const rows = 20_000;
  const times = { base: 0n, offsets: new Float64Array(rows) };
  const runs = { count: 2, ids: Uint32Array.of(0, 1), from: Uint32Array.of(5000, 2), to: Uint32Array.of(rows, 10_002) };
  for (const step of [1, 2]) {
    const values = Array.from({ length: rows }, (_, row) => (row % step === 0 ? value : null));
    const sums = new Accumulators([{ name: "sum", inputs: [0], type: DataType.DOUBLE }], [DataType.INT64], () => {});
    sums.resize(2);
    sums.update([columnFromValues(DataType.INT64, values)], times, runs);
    const expected = [15_000, 10_000].map((count) => (count / step) * value);
    expect(sums.finish(runs.ids)).toEqual([columnFromValues(DataType.DOUBLE, expected)]);
  }
});
