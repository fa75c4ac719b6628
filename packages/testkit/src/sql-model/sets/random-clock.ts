import { callOf, type Expression } from "@ringtide/sql";
import type { Dice } from "../dice.ts";
import { type Asked, expectedOf, randomQuestion, subjectOf } from "../random-answers.ts";
import type { Question } from "../random-selects.ts";
import type { RandomData } from "../random-series.ts";
import type { Subject } from "../subject.ts";
import { withTagCondition } from "../tag-questions.ts";
import type { SetRules } from "./expected-sets.ts";
import { Unspecified } from "./unspecified.ts";

export interface ClockOptions {
  /** now() is 1000, so a range may lack its end. */
  readonly knowsNow: boolean;
}

const MOST_TRIES = 2000;

/** Draws queries until the manual determines the result of one. */
export function specified(data: RandomData, draw: () => Question | undefined, rules: SetRules = {}): Asked {
  for (let tried = 0; tried < MOST_TRIES; tried++) {
    try {
      const question = draw();
      if (question === undefined) continue;
      const asked = { question, data, rules };
      expectedOf(asked);
      return asked;
    } catch (error) {
      if (!(error instanceof Unspecified)) throw error;
    }
  }
  throw new Error("the data allows no query");
}

/** Draws a SELECT with GROUP BY time(): side by side, with LEVEL, or with ALIGN BY DEVICE. */
export function randomClockQuestion(dice: Dice, data: RandomData, options: ClockOptions): Asked {
  return specified(data, () => {
    const question = randomQuestion(dice, data);
    if (question.grouping?.kind !== "time") return undefined;
    return withTagCondition(dice, withClock(dice, question, subjectOf(data), options), data);
  });
}

/** Replaces the time windows of a query with GROUP BY time(), and usually adds a range to its condition. */
export function withClock(dice: Dice, question: Question, subject: Subject, options: ClockOptions): Question {
  const { grouping, where } = question;
  const levels = /, LEVEL.*/.exec(grouping?.sql ?? "")?.[0] ?? "";
  const tests = dice.shuffled([...randomBounds(dice, subject, options), ...(where ? [where] : [])]);
  return {
    ...question,
    grouping: { kind: "time", sql: `GROUP BY ${randomClock(dice, subject)}${levels}`, joinsLevels: levels !== "" },
    where: tests.length === 0 ? undefined : tests.reduce((all, test) => callOf("and", [all, test])),
  };
}

export function randomClock(dice: Dice, { unit }: Subject): string {
  const [interval, offset] =
    unit === 1n
      ? [`${1 + dice.below(20)}ms`, `${dice.below(50) - 25}ms`]
      : [
          dice.pick(["30m", "1h", "90m", "2h", "2h", "3h", "5h", "1d", "1d", "24h", "2d", "1w", "1mo"]),
          dice.pick(["30m", "1h", "2h", "150m", "-1h", "-90m", "6h", "4d"]),
        ];
  return dice.chance(0.4) ? `time(${interval}, ${offset})` : `time(${interval})`;
}

/** Draws the tests for both ends of a range. Either may be missing, and the range may be empty. */
export function randomBounds(dice: Dice, { times, unit }: Subject, { knowsNow }: ClockOptions): readonly Expression[] {
  const from = (times.length === 0 ? 0n : dice.pick(times)) - BigInt(dice.below(20)) * unit;
  const to = from + BigInt(dice.below(60) - 1) * unit;
  const test = (name: "<" | "<=" | ">" | ">=", value: bigint) =>
    callOf(name, [{ kind: "time" }, { kind: "constant", value: { kind: "integer", value } }]);
  if (knowsNow && from < 1000n && dice.chance(0.25)) return [];
  return [
    ...(dice.chance(0.25) ? [] : [test(dice.pick([">", ">="] as const), from)]),
    ...(knowsNow && dice.chance(from < 1100n ? 0.4 : 0.03) ? [] : [test(dice.pick(["<", "<="] as const), to)]),
  ];
}
