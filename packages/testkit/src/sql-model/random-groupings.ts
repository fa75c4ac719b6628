import type { TypeName } from "@ringtide/sql";
import type { Dice } from "./dice.ts";
import { textOf } from "./expression-text.ts";
import { randomExpression, TYPES } from "./random-expressions.ts";
import { ofSameType } from "./random-series-calls.ts";
import { ingredients, isCondition, isSelectable, type Subject, until } from "./subject.ts";

export interface Grouping {
  readonly kind: "time" | "rows" | "levels";
  readonly sql: string;
  /** The clause has a LEVEL, possibly in addition to windows. */
  readonly joinsLevels: boolean;
}

interface Result {
  readonly byDevice: boolean;
  /** Each name resolves to one column. */
  readonly isFewDevices: boolean;
  readonly levelShare: number;
}

export function randomGrouping(dice: Dice, subject: Subject, { byDevice, isFewDevices, levelShare }: Result): Grouping {
  const levels = `LEVEL = ${dice.chance(0.6) ? dice.below(4) : `${dice.below(4)}, ${dice.below(4)}`}`;
  const joinsLevels = !byDevice && dice.chance(levelShare);
  if (joinsLevels && dice.chance(0.4)) return { kind: "levels", sql: `GROUP BY ${levels}`, joinsLevels };
  if (!joinsLevels && isFewDevices && dice.chance(0.35))
    return { kind: "rows", sql: `GROUP BY ${rowWindows(dice, subject)}`, joinsLevels };
  return {
    kind: "time",
    sql: `GROUP BY ${timeWindows(dice, subject)}${joinsLevels ? `, ${levels}` : ""}`,
    joinsLevels,
  };
}

export function timeWindows(dice: Dice, { times, unit }: Subject): string {
  const first = (times.length === 0 ? 0n : dice.pick(times)) - BigInt(dice.below(20)) * unit;
  const last = first + BigInt(1 + dice.below(60)) * unit;
  const range = dice.chance(0.5) ? `[${first}, ${last})` : `(${first}, ${last}]`;
  const interval = randomDuration(dice, unit, 20);
  return `(${range}, ${interval}, ${dice.pick([interval, randomDuration(dice, unit, 25)])})`;
}

/** Draws a duration. Days and months follow the calendar. */
function randomDuration(dice: Dice, unit: bigint, most: number): string {
  if (unit > 1n && dice.chance(0.7)) return dice.pick(["1d", "1d", "2d", "1w", "24h", "1d12h", "1mo"]);
  return `${BigInt(1 + dice.below(most)) * unit}ms`;
}

function rowWindows(dice: Dice, subject: Subject): string {
  const decider = (types: readonly TypeName[]) =>
    textOf(
      dice.chance(0.15)
        ? ofSameType(dice, subject, dice.pick(types))
        : until(
            () => randomExpression(dice, ingredients(subject), { types, depth: dice.pick([0, 0, 1]) }),
            types.length === 1 ? isCondition : isSelectable,
          ),
    );
  const rows = 1 + dice.below(4);
  const options = dice.pick(["", ", ignoreNull=true", ", ignoreNull=false"]);
  const keep = dice.chance(0.5) ? `, KEEP ${dice.pick(["<", "<=", ">", ">=", "=", "!="])} ${rows}` : "";
  return dice.pick([
    () => `VARIATION(${decider(TYPES)}${options})`,
    () => `VARIATION(${decider(["INT32", "INT64", "FLOAT", "DOUBLE"])}, ${dice.pick([0, 1, 2.5])}${options})`,
    () => `CONDITION(${decider(["BOOLEAN"])}${keep}${options})`,
    () => `SESSION(${BigInt(rows) * subject.unit}ms)`,
    () => `COUNT(${decider(TYPES)}, ${rows}${options})`,
  ])();
}
