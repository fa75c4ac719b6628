import { completeParameters, entryOf, type FunctionName } from "@ringtide/sql";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import type { TypeName } from "@ringtide/testkit/sql-model/model";
import { type Parameters, type Point, SERIES_RULES } from "@ringtide/testkit/sql-model/series-functions";
import { randomParameters } from "@ringtide/testkit/sql-model/series-parameters";
import { amount, seeds } from "@ringtide/testkit/testing";
import {
  type Column,
  type ColumnBatch,
  columnAt,
  columnFromValues,
  timesFromBigints,
  typeOf,
  type Value,
  valuesIn,
} from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { MemoryBudget } from "../src/budget.ts";
import { CHOICE_FUNCTIONS } from "../src/functions/choice-functions.ts";
import { NEIGHBOUR_FUNCTIONS, type NeighbourFunctionName } from "../src/functions/neighbour-functions.ts";
import { type Points, pointsIn, timeColumn, timesIn, valuesOf } from "../src/functions/points.ts";

const SEEDS = seeds(amount(2000, 50_000));

/** These functions see only the stored types. */
const TYPES: readonly TypeName[] = ["BOOLEAN", "INT32", "INT64", "FLOAT", "DOUBLE", "TEXT"];

/** `extremes` is how often a value is the maximum or minimum of its type, and how often a gap spans millennia. */
function randomValue(dice: Dice, type: TypeName, extremes: number): Value {
  const small = dice.pick([0, 0, 1, -1, 2, dice.below(20) - 10]);
  const isExtreme = dice.chance(extremes);
  switch (type) {
    case "BOOLEAN":
      return dice.chance(0.5);
    case "INT32":
      return isExtreme ? dice.pick([2 ** 31 - 1, -(2 ** 31)]) : small;
    case "INT64":
      return isExtreme ? dice.pick([2n ** 63n - 1n, -(2n ** 63n), 2n ** 53n + 1n]) : BigInt(small);
    case "FLOAT":
      return Math.fround(isExtreme ? dice.pick([Number.NaN, 1e30, 0.1]) : small);
    case "DOUBLE":
      return isExtreme ? dice.pick([Number.NaN, 1e300, 0.1, Number.NEGATIVE_INFINITY]) : small;
    case "TEXT":
      return dice.pick(["", "a", "ab", "b", "é", "zebra"]);
  }
}

/** Returns rows with gaps, split at random into batches that each stay within one era. */
function randomBatches(
  dice: Dice,
  type: TypeName,
  extremes: number,
): { readonly points: Point[]; readonly batches: ColumnBatch[] } {
  const batches: ColumnBatch[] = [];
  const points: Point[] = [];
  let time = dice.pick([0n, -40n, 2n ** 52n - 20n, 1_700_000_000_000_000_000n]);
  for (let left = dice.below(8); left > 0; left--) {
    const times: bigint[] = [];
    const values: (Value | null)[] = [];
    for (let rows = dice.pick([0, 1, 2, 8, 9, 30]); rows > 0; rows--) {
      time += BigInt(dice.pick([1, 1, 1, 7]));
      if (times.length > 0 && time >> 52n !== (times[0] as bigint) >> 52n) break;
      const value = dice.chance(0.2) ? null : randomValue(dice, type, extremes);
      times.push(time);
      values.push(value);
      if (value !== null) points.push([time, value]);
    }
    batches.push({
      rows: times.length,
      times: timesFromBigints(times),
      columns: [columnFromValues(typeOf(type), values)],
    });
    if (dice.chance(extremes)) time += 2n ** 55n + 1n;
  }
  return { points, batches };
}

function pointsOf(found: Points): Point[] {
  const values = valuesIn(valuesOf(found));
  return [...timesIn(found)].map((time, at) => [time, values[at] as Value]);
}

function computed(name: FunctionName, type: TypeName, batches: readonly ColumnBatch[], given: Parameters): Point[] {
  const parameters = completeParameters(name, new Map(Object.entries(given)));
  if (name in NEIGHBOUR_FUNCTIONS) {
    const compute = NEIGHBOUR_FUNCTIONS[name as NeighbourFunctionName](parameters);
    return batches.flatMap((batch) =>
      pointsOf(
        pointsIn(
          batch,
          compute(columnAt(batch, 0), () => timeColumn(batch)),
        ),
      ),
    );
  }
  const budget = new MemoryBudget(1 << 20);
  const chooser = CHOICE_FUNCTIONS[name as keyof typeof CHOICE_FUNCTIONS](typeOf(type), parameters, budget);
  const found = batches.flatMap((batch) => {
    const column = columnAt(batch, 0) as Column;
    return chooser.add(pointsIn(batch, column)) ?? [];
  });
  const points = [...found, ...[chooser.end() ?? []].flat()].flatMap(pointsOf);
  expect(budget.usedBytes, `${name} gives its memory back`).toBe(0);
  return points;
}

it("matches, batch by batch, a naive evaluation of the whole series", () => {
  for (const seed of SEEDS) {
    const dice = new Dice(seed);
    const name = dice.pick(Object.keys(SERIES_RULES)) as FunctionName;
    const type = dice.pick(TYPES.filter((one) => entryOf(name).takes[0]?.types.includes(one)));
    // Bucket functions refuse sums that overflow, and measure distances in doubles.
    const { points, batches } = randomBatches(dice, type, name.startsWith("equal_size") ? 0 : 0.05);
    const parameters = randomParameters(dice, name);
    const expected = SERIES_RULES[name]?.(points, parameters, type);
    const text = `SEED=${seed}: ${name}(${type}) ${JSON.stringify(parameters)}`;
    expect(computed(name, type, batches, parameters), text).toEqual(expected);
  }
  console.log(`functions of series: seeds ${SEEDS[0]} to ${SEEDS.at(-1)}`);
});
