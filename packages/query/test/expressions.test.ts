import type { Expression, TypeName } from "@ringtide/sql";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { type Cell, valueIn } from "@ringtide/testkit/sql-model/expressions";
import { MODELED_OF_ROWS } from "@ringtide/testkit/sql-model/modeled-functions";
import {
  BLOBS,
  DATES,
  type Ingredients,
  randomExpression,
  TEXTS,
} from "@ringtide/testkit/sql-model/random-expressions";
import { amount, seeds } from "@ringtide/testkit/testing";
import {
  type ColumnBatch,
  columnFromValues,
  seriesTypeNamed,
  timesFromBigints,
  type Value,
  valuesIn,
} from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { BoundExpression } from "../src/expressions/bound.ts";
import { programOf } from "../src/expressions/program.ts";
import { atOnce } from "../src/work.ts";

const SEEDS = seeds(amount(300, 10_000));

/** Two series of each type: `i1` has a value in every row, and `i2` has nulls. */
const SERIES: Ingredients["series"] = {
  BOOLEAN: ["b1", "b2"],
  INT32: ["i1", "i2"],
  INT64: ["l1", "l2"],
  FLOAT: ["f1", "f2"],
  DOUBLE: ["d1", "d2"],
  TEXT: ["t1", "t2"],
  STRING: ["s1", "s2"],
  DATE: ["y1", "y2"],
  TIMESTAMP: ["m1", "m2"],
  BLOB: ["o1", "o2"],
};
const NAMES = Object.entries(SERIES).flatMap(([type, names]) =>
  names.map((name) => ({ name, type: type as TypeName })),
);

const FLOATS = [0, -0, 1, -1.5, 0.5, 2.5, 1e30, Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY];

function randomValue(dice: Dice, type: TypeName): Value {
  switch (type) {
    case "BOOLEAN":
      return dice.chance(0.5);
    case "INT32":
      return dice.pick([0, 1, -1, 7, 2 ** 31 - 1, -(2 ** 31), dice.below(100)]);
    case "INT64":
    case "TIMESTAMP":
      return dice.pick([0n, 1n, -1n, 2n ** 32n, 2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 63n), BigInt(dice.below(100))]);
    case "FLOAT":
      return Math.fround(dice.pick([...FLOATS, 0.1, 16_777_216]));
    case "DOUBLE":
      return dice.pick([...FLOATS, 0.1, 2 ** 53, 2 ** 63, dice.next()]);
    case "DATE":
      return dice.pick(DATES);
    case "BLOB":
      return dice.pick(BLOBS);
    case "TEXT":
    case "STRING":
      return dice.pick(TEXTS);
  }
}

/** The rows of a batch, by the names of their series. */
interface RandomRows {
  readonly times: readonly bigint[];
  readonly cells: ReadonlyMap<string, readonly Cell[]>;
  readonly batch: ColumnBatch;
}

function randomRows(dice: Dice): RandomRows {
  const rows = dice.pick([1, 7, 8, 9, 40]);
  const start = dice.pick([0n, -5n, 2n ** 52n + 3n, 1_700_000_000_000_000_000n]);
  const times = Array.from({ length: rows }, (_, row) => start - (start < 0n ? 60n : 0n) + BigInt(row));
  const cells = new Map(
    NAMES.map(({ name, type }) => [
      name,
      times.map((): Cell => ({ type, value: name.endsWith("2") && dice.chance(0.3) ? null : randomValue(dice, type) })),
    ]),
  );
  const columns = NAMES.map(({ name, type }) =>
    columnFromValues(
      seriesTypeNamed(type),
      (cells.get(name) ?? []).map(({ value }) => value),
    ),
  );
  return { times, cells, batch: { rows, times: timesFromBigints(times), columns } };
}

/** Binds names to columns, as the planner does. */
function bind(expression: Expression): BoundExpression {
  switch (expression.kind) {
    case "constant":
      if (expression.value.kind === "ticks" || expression.value.kind === "now") throw new Error("no times here");
      return { kind: "constant", value: expression.value };
    case "time":
      return expression;
    case "series": {
      const { text } = expression.path;
      const at = NAMES.findIndex(({ name }) => name === text);
      return { kind: "column", at, type: seriesTypeNamed(NAMES[at]?.type ?? ""), name: text };
    }
    case "call":
      return {
        kind: "call",
        function: expression.function,
        inputs: expression.inputs.map(bind),
        parameters: expression.parameters ?? new Map(),
      };
  }
}

it("matches a naive row-by-row evaluation", () => {
  for (const seed of SEEDS) {
    const dice = new Dice(seed);
    const expression = randomExpression(dice, { series: SERIES, functions: MODELED_OF_ROWS });
    const run = programOf(bind(expression)).begin();
    for (const { times, cells, batch } of [randomRows(dice), randomRows(dice)]) {
      const expected = times.map((time, row) => {
        const series = new Map([...cells].map(([name, column]) => [name, column[row] as Cell]));
        return valueIn(expression, { time, series }).value;
      });
      const text = JSON.stringify(expression, (_, value) => (typeof value === "bigint" ? `${value}n` : value));
      expect(valuesIn(atOnce(run(batch))), `SEED=${seed}: ${text}`).toStrictEqual(expected);
    }
  }
  console.log(`expressions: seeds ${SEEDS[0]} to ${SEEDS.at(-1)}`);
});
