import { type Expression, entryOf, type FunctionName, type TypeName } from "@ringtide/sql";
import type { Dice } from "./dice.ts";
import { columnOf } from "./expand.ts";
import { randomExpression, TYPES } from "./random-expressions.ts";
import { SERIES_RULES } from "./series-functions.ts";
import { randomParameters } from "./series-parameters.ts";
import { ingredients, isSelectable, type Subject, until } from "./subject.ts";

/** Draws an expression over series, possibly with multi-point functions. */
export function ofRows(dice: Dice, subject: Subject, depth: number): Expression {
  const plainInput = (types: readonly TypeName[]) =>
    until(() => randomExpression(dice, ingredients(subject), { types, depth: dice.below(2) }), isSelectable);
  // Multi-point functions may be nested.
  const inputOf = (types: readonly TypeName[]) =>
    types.includes("INT64") && dice.chance(0.15)
      ? ofSeries(dice, ["zero_count", "time_difference"], plainInput)
      : plainInput(types);
  if (depth > 0 && dice.chance(0.3)) return ofSeries(dice, SERIES_FUNCTIONS, inputOf);
  return randomExpression(dice, ingredients(subject), { depth });
}

const SERIES_FUNCTIONS = Object.keys(SERIES_RULES) as FunctionName[];
/** Functions that are insensitive to small input changes, because aggregates may differ in their last digits. */
export const STEADY: readonly FunctionName[] = [
  "difference",
  "derivative",
  "diff",
  "time_difference",
  "moving_average",
  "cumulative_sum",
];

/** Draws a multi-point function, sometimes within another expression. */
export function ofSeries(
  dice: Dice,
  names: readonly FunctionName[],
  inputOf: (types: readonly TypeName[]) => Expression,
): Expression {
  const name = dice.pick(names);
  const input = inputOf(entryOf(name).takes[0]?.types ?? TYPES);
  // Sums of buckets may not fit the type of the series.
  const parameters = until(
    () => randomParameters(dice, name),
    ({ type }) => type !== "sum",
  );
  const call = { kind: "call", function: name, typed: name, inputs: [input] } as const;
  const gaps = name === "diff" && dice.chance(0.5) ? { ignoreNull: dice.pick(["false", "FALSE"]) } : {};
  const written = { ...call, parameters: new Map(Object.entries({ ...parameters, ...gaps })) };
  if (!["difference", "zero_count", "m4"].includes(name) || dice.chance(0.5)) return written;
  return { kind: "call", function: "+", typed: "+", inputs: [written, inputOf(["DOUBLE"])] };
}

/** Draws a multi-point function whose result has the type of its input. */
export function ofSameType(dice: Dice, { measurements }: Subject, type: TypeName): Expression {
  const names = SERIES_FUNCTIONS.filter((name) => {
    const { result, takes } = entryOf(name);
    return result === "input" && takes[0]?.types.includes(type) === true;
  });
  const name = dice.pick(names);
  const parameters = new Map(Object.entries(randomParameters(dice, name)));
  return { kind: "call", function: name, typed: name, inputs: [columnOf(dice.pick(measurements[type]))], parameters };
}
