import type { TypeName } from "@ringtide/sql";
import { AGGREGATES, type Call, type Expression, entryOf, type FunctionName } from "@ringtide/sql";
import type { Dice } from "./dice.ts";
import { columnOf } from "./expand.ts";
import { isModeled } from "./modeled-functions.ts";
import { randomExpression, TYPES } from "./random-expressions.ts";
import { ofSameType } from "./random-series-calls.ts";
import { ingredients, isCondition, isSelectable, type Subject, until } from "./subject.ts";

/** Aggregates that depend on adjacent rows or on several series. GROUP BY LEVEL does not support them. */
const COLLECTED: readonly FunctionName[] = ["count_if", "count_time", "max_by", "min_by", "corr"];
const RANKED: readonly TypeName[] = ["INT32", "INT64", "FLOAT", "DOUBLE", "STRING", "DATE", "TIMESTAMP"];

const MODELED = AGGREGATES.filter(isModeled);

function namesFor(joinsLevels: boolean): readonly FunctionName[] {
  return joinsLevels ? MODELED.filter((name) => !COLLECTED.includes(name)) : MODELED;
}

function takes(name: FunctionName, type: TypeName): boolean {
  return entryOf(name).takes[0]?.types.includes(type) === true;
}

/** Draws an aggregate of plain series, most of which are pushed down to replicas. */
export function plainAggregate(dice: Dice, subject: Subject, joinsLevels: boolean): Call {
  const type = dice.pick(TYPES);
  const series = (of: TypeName) => columnOf(dice.pick(subject.measurements[of]));
  const name = dice.pick(namesFor(joinsLevels).filter((one) => takes(one, type)));
  const isOfAll = (name === "count" || name === "count_time") && dice.chance(0.3);
  return called(dice, name, [isOfAll ? columnOf("*") : series(type)], (of) => series(dice.pick(of)));
}

/** Draws an aggregate with the given result type. Its input may be an expression, except with GROUP BY LEVEL. */
export function aggregateOf(dice: Dice, subject: Subject, type: TypeName, joinsLevels: boolean): Expression {
  const name = dice.pick(
    namesFor(joinsLevels).filter((one) => {
      const { result } = entryOf(one);
      return result === type || (result === "input" && takes(one, type));
    }),
  );
  const { result, takes: inputs } = entryOf(name);
  const types = result === "input" ? [type] : (inputs[0]?.types ?? []);
  const inputOf = (of: readonly TypeName[]) =>
    until(
      () => randomExpression(dice, ingredients(subject), { types: of, depth: joinsLevels ? 0 : dice.pick([0, 0, 2]) }),
      (one) => isSelectable(one) && (name !== "count_if" || isCondition(one)),
    );
  const looksAround = !joinsLevels && dice.chance(0.1);
  return called(dice, name, [looksAround ? ofSameType(dice, subject, dice.pick(types)) : inputOf(types)], inputOf);
}

function called(
  dice: Dice,
  name: FunctionName,
  [first]: [Expression],
  second: (types: readonly TypeName[]) => Expression,
): Call {
  const call = { kind: "call", function: name, typed: name } as const;
  if (name === "max_by" || name === "min_by") return { ...call, inputs: [first, second(RANKED)] };
  if (name === "corr") return { ...call, inputs: [first, second(entryOf(name).takes[1]?.types ?? [])] };
  if (name === "percentile") {
    const percent = dice.pick(["0", "10", "50", "62.5", "95", "100"]);
    return { ...call, inputs: [first], parameters: new Map([["percent", percent]]) };
  }
  if (name === "integral" && dice.chance(0.7))
    return { ...call, inputs: [first], parameters: new Map([["unit", dice.pick(["0.5", "3", "3600000"])]]) };
  if (name !== "count_if" || dice.chance(0.4)) return { ...call, inputs: [first] };
  if (dice.chance(0.4)) return { ...call, inputs: [first], parameters: new Map([["keep", `>=${1 + dice.below(3)}`]]) };
  const keep = `${dice.pick(["<", "<=", ">", ">=", "=", "!="])}${1 + dice.below(3)}`;
  const parameters = new Map([
    ["keep", keep],
    ["ignoreNull", String(dice.chance(0.5))],
  ]);
  return { ...call, inputs: [first], parameters };
}
