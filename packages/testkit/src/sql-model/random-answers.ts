import { hasCode } from "@ringtide/common";
import { callsIn } from "@ringtide/sql";
import type { Answer } from "./clauses.ts";
import { Dice } from "./dice.ts";
import { type DialectRules, differenceBetween, expectedAnswer } from "./expected-answer.ts";
import { MODELED_OF_ROWS } from "./modeled-functions.ts";
import { aliasOf } from "./random-properties.ts";
import { type Question, randomSelect, smallerQuestions, typedSql, withoutSpaces } from "./random-selects.ts";
import { DEVICES, MEASUREMENTS, type RandomData, typeNameOf, underAllNames } from "./random-series.ts";
import { matching, type Series, seriesTexts } from "./selects.ts";
import { closestTo } from "./sets/equal-times.ts";
import { expectedSets, type SetRules } from "./sets/expected-sets.ts";
import { Unspecified } from "./sets/unspecified.ts";
import type { Subject } from "./subject.ts";

/** A query and the data that it runs on. */
export interface Asked {
  readonly question: Question;
  readonly data: RandomData;
  /** Transforms the expected result before the comparison. Default: no change. */
  readonly shaped?: (answer: Answer) => Answer;
  readonly rules?: DialectRules & SetRules;
}

const WITH_ALIASES = Object.fromEntries(
  Object.entries(MEASUREMENTS).map(([type, names]) => [type, [...names, aliasOf(names[0])]]),
) as unknown as Subject["measurements"];

/** Returns the devices, series and functions that random queries on this data can use. */
export function subjectOf({ series, unit }: RandomData): Subject {
  const times = series.flatMap(({ points }) => points.map(({ time }) => time));
  return {
    devices: DEVICES,
    wildcards: ["root.b.*", "root.*.d1"],
    wide: ["root", "root.a.*", "root.a.**"],
    measurements: series.some(({ alias }) => alias !== undefined) ? WITH_ALIASES : MEASUREMENTS,
    functions: MODELED_OF_ROWS,
    times,
    unit,
  };
}

/** Draws a query whose result the manual specifies. */
export function randomQuestion(dice: Dice, data: RandomData): Question {
  const subject = subjectOf(data);
  for (;;) {
    const question = randomSelect(dice, subject);
    const isThere = (name: string) =>
      modelSeries(data).some(({ device, measurement }) => measurement === name && question.from.includes(device));
    if (question.byDevice && namesTooLittle(question, isThere)) continue;
    // Evaluating is slow, and only overlapping windows of months can have the same time.
    if (question.grouping?.sql.includes("], 1mo,") !== true || canBeJudged({ question, data })) return question;
  }
}

/** Types half of the queries without spaces around operators. */
export function withRandomSpacing(dice: Dice, question: Question, data: RandomData): Question {
  const isThere = (name: string) => question.from.some((path) => matching(modelSeries(data), path, name).length > 0);
  return dice.chance(0.5) ? withoutSpaces(question, isThere) : question;
}

function canBeJudged(asked: Asked): boolean {
  try {
    expectedOf(asked);
    return true;
  } catch (error) {
    if (error instanceof Unspecified) return false;
    throw error;
  }
}

/**
 * True if the result is unspecified. ALIGN BY DEVICE accepts names that no device has. Their type is unknown, so it is
 * unspecified which constants fill their columns, and the model cannot tell the type of `coalesce` with them. If a query selects only such names and has a condition, whether it is
 * rejected depends on where the condition runs.
 */
export function namesTooLittle({ items, where, clauses }: Question, isFound: (name: string) => boolean): boolean {
  const isThere = (name: string) => name.startsWith("_") || isFound(name);
  const names = items.flatMap(seriesTexts);
  const isConstant = clauses.fill.some(({ method }) => !["previous", "previousUntilLast", "linear"].includes(method));
  const needsTypes = isConstant || items.flatMap(callsIn).some((call) => call.function === "coalesce");
  return (needsTypes && !names.every(isThere)) || (where !== undefined && !names.some(isThere));
}

/** Each name expands to a series per FROM path. The server rejects queries with too many combinations. */
const TOO_MANY = /stands for \d+ combinations of series/;

/** The outcome for a query whose result depends on the rounding of a sum. */
export const UNDECIDED = "the last digits of a sum decide";

/** Compares a result with the model's. Returns the difference, or undefined if they are equal. */
export async function differenceOf(asked: Asked, ask: (sql: string) => Promise<Answer>): Promise<string | undefined> {
  const { question } = asked;
  const expected = expectedOf(asked);
  try {
    const actual = await ask(typedSql(question));
    if (typeof expected === "string") return `an answer, not ${expected}`;
    const difference = differenceBetween(actual, closestTo(actual, expected));
    return difference !== undefined && hangsOnDigits(expected, asked) ? UNDECIDED : difference;
  } catch (error) {
    const isExpected = typeof expected === "string" ? hasCode(error, expected) : TOO_MANY.test(String(error));
    return isExpected ? undefined : String(error);
  }
}

type Expected = ReturnType<typeof expectedAnswer | typeof expectedSets>;

const answers = new WeakMap<Asked, { readonly answer: Expected }>();

/** Returns the model's result. It is cached because the same query may be run in several ways. */
export function expectedOf(asked: Asked): Expected {
  const known = answers.get(asked) ?? { answer: answerWith(asked) };
  answers.set(asked, known);
  return known.answer;
}

function answerWith({ question, data, shaped, rules }: Asked, nearly: Nearly = (sum) => sum): Expected {
  const options = { precision: "ms", zone: data.zone, nearly, ...rules } as const;
  const answer =
    question.tagKeys === undefined
      ? expectedAnswer(question, modelSeries(data), options)
      : expectedSets(question, modelSeries(data), options);
  return typeof answer === "string" || shaped === undefined ? answer : shaped(answer);
}

type Nearly = (sum: number, size: number) => number;

/** The relative error of sums that the manual allows. */
const ALLOWED_ERROR = 1e-12;
const TRIES = 30;

/** True if slightly different sums change an order, a selection or a string in the result. */
export function hangsOnDigits(expected: Answer, asked: Asked): boolean {
  const dice = new Dice(1);
  let hasSums = false;
  const nearly: Nearly = (sum, size) => {
    hasSums = true;
    return sum + size * ALLOWED_ERROR * (2 * dice.next() - 1);
  };
  // Random errors never make two sums equal that differ in their last digits.
  const rounded: Nearly = (sum) => Number(sum.toPrecision(13));
  return [...Array.from({ length: TRIES }, () => nearly), rounded].some((changed, tried) => {
    if (tried > 0 && !hasSums) return false;
    const other = answerWith(asked, changed);
    return typeof other !== "string" && differenceBetween(other, expected) !== undefined;
  });
}

const seriesOf = new WeakMap<RandomData, readonly Series[]>();

/** Returns the data in the model's form. It is cached because many queries share it. */
export function modelSeries(data: RandomData): readonly Series[] {
  const known = seriesOf.get(data);
  if (known !== undefined) return known;
  const series = underAllNames(data).map((one) => ({
    ...one,
    path: `${one.device}.${one.measurement}`,
    type: typeNameOf(one),
    points: new Map(one.points.map(({ time, value }) => [time, value])),
  }));
  series.sort((a, b) => (a.path < b.path ? -1 : 1));
  seriesOf.set(data, series);
  return series;
}

const MOST_TRIES = 500;

/** Shrinks a failing query and its data while the result stays wrong, and returns the smallest case as text. */
export async function told<One extends Asked>(
  asked: One,
  difference: string,
  {
    smallerThan,
    differenceOf,
  }: {
    readonly smallerThan: (one: One) => Iterable<One>;
    readonly differenceOf: (one: One) => Promise<string | undefined>;
  },
): Promise<string> {
  let [least, found] = [asked, difference];
  let triesLeft = MOST_TRIES;
  for (let next: One | undefined = asked; next !== undefined; ) {
    next = undefined;
    for (const smaller of smallerThan(least)) {
      if (triesLeft-- === 0) break;
      const left = await differenceOf(smaller).catch(() => undefined);
      // A different kind of error would only show that the smaller query is invalid.
      if (left === undefined || kindOf(left) !== kindOf(difference)) continue;
      [next, least, found] = [smaller, smaller, left];
      break;
    }
  }
  const { question, data } = least;
  const sql = typedSql(question);
  const rows = modelSeries(data)
    .filter(({ device, measurement }) => {
      return sql.includes(measurement) && question.from.some((path) => path.includes("*") || path === device);
    })
    .map(({ path, points }) => `${path}: ${[...points].map(([time, value]) => `${time} ${value}`).join(", ")}`);
  return `${sql}\n${found}\n${data.zone}\n${rows.join("\n")}`;
}

/** The difference without its numbers and names. */
function kindOf(difference: string): string {
  const words = difference.replaceAll(/\S*[\d.'"]\S*/g, "").slice(0, 40);
  return words.split(" ", 6).join(" ");
}

export function* withSmallerQuestion<One extends Asked>(asked: One): Generator<One> {
  for (const question of smallerQuestions(asked.question)) yield { ...asked, question };
}
