import { callOf, type Expression, type TypeName } from "@ringtide/sql";
import { type Clauses, clausesText, randomClauses, smallerClauses } from "./clauses.ts";
import type { Dice } from "./dice.ts";
import { columnOf } from "./expand.ts";
import { textOf } from "./expression-text.ts";
import { literal } from "./model.ts";
import { pairsSeries } from "./modeled-functions.ts";
import { aggregateOf, plainAggregate } from "./random-aggregates.ts";
import { randomExpression, TYPES } from "./random-expressions.ts";
import { type Grouping, randomGrouping } from "./random-groupings.ts";
import { ofRows, ofSeries, STEADY } from "./random-series-calls.ts";
import { seriesTexts } from "./selects.ts";
import { ingredients, isCondition, isSelectable, type Subject, until } from "./subject.ts";

/** A SELECT in separate parts, so that a failing one can be shrunk. */
export interface Question {
  readonly items: readonly Expression[];
  readonly from: readonly string[];
  readonly where: Expression | undefined;
  readonly tagCondition?: Expression | undefined;
  readonly grouping: Grouping | undefined;
  readonly having: Expression | undefined;
  readonly byDevice: boolean;
  /** The keys of ALIGN BY TAGS. */
  readonly tagKeys?: readonly string[];
  readonly isAggregated: boolean;
  readonly clauses: Clauses;
  /** Arithmetic on measurements and numbers is typed without spaces. */
  readonly isCompact?: boolean;
}

/** An item becomes a column for each combination of its series. */
export const MOST_COMBINATIONS = 40;

/** The choices that the rest of a SELECT depends on. */
export interface Outline extends Pick<Question, "from" | "byDevice" | "isAggregated"> {
  /** Items are series or aggregates of series, without expressions. */
  readonly isPlain: boolean;
  /** The number of devices that FROM can match. */
  readonly devices: number;
  /** The probability that a GROUP BY has a LEVEL, if it may have one. */
  readonly levelShare: number;
  /** The probability that a condition is only on time. */
  readonly timeShare: number;
}

/** Draws a SELECT whose functions come from the catalog. */
export function randomSelect(dice: Dice, subject: Subject): Question {
  const isAggregated = dice.chance(0.5);
  const isPlain = dice.chance(0.3);
  const byDevice = dice.chance(0.3);
  const paths = randomFrom(dice, subject, isPlain && !byDevice);
  return selectWith(dice, subject, { isAggregated, isPlain, byDevice, ...paths, levelShare: 0.2, timeShare: 0.2 });
}

export function selectWith(dice: Dice, subject: Subject, outline: Outline): Question {
  const { isAggregated, isPlain, byDevice, from, devices, levelShare, timeShare } = outline;
  const isFewDevices = byDevice || devices === 1;
  const hasFew = (one: Expression) =>
    devices ** seriesTexts(one).length <= MOST_COMBINATIONS && (isFewDevices || !pairsSeries(one));
  const grouping =
    isAggregated && dice.chance(0.7)
      ? randomGrouping(dice, subject, { byDevice, isFewDevices, levelShare })
      : undefined;
  const joinsLevels = grouping?.joinsLevels === true;
  const makeItem = (): Expression => {
    if (grouping?.kind === "rows" && dice.chance(0.15)) return columnOf("__endTime");
    if (!isPlain && !isAggregated && dice.chance(0.1)) return arithmetic(dice, subject);
    if (isPlain) return isAggregated ? plainAggregate(dice, subject, joinsLevels) : plainItem(dice, subject);
    return isAggregated ? ofAggregates(dice, subject, joinsLevels) : ofRows(dice, subject, 2);
  };
  const fits = (item: Expression) => isSelectable(item) && hasFew(item);
  const items = [
    // `__endTime` alone would select no series.
    until(makeItem, (item) => fits(item) && textOf(item) !== "__endTime"),
    ...Array.from({ length: dice.below(3) }, () => until(makeItem, fits)),
  ].filter(
    (item, at, all) => textOf(item) !== "__endTime" || all.findIndex((one) => textOf(one) === "__endTime") === at,
  );
  const having =
    grouping !== undefined && dice.chance(0.3)
      ? until(() => randomHaving(dice, subject, joinsLevels), hasFew)
      : undefined;
  const hasTime = !isAggregated || (grouping !== undefined && grouping.kind !== "levels");
  const isSingle = isFewDevices && !items.flatMap(seriesTexts).includes("*");
  const texts = items.map(textOf);
  const isKey = (one: Expression) =>
    fits(one) && !texts.includes(textOf(one)) && !["*", "__endTime"].some((name) => seriesTexts(one).includes(name));
  const others = isSingle && dice.chance(0.3) ? [until(makeItem, isKey)] : [];
  const clauses = randomClauses(dice, {
    items: texts,
    others: others.map(textOf),
    byDevice,
    hasTime,
    isSingle,
    unit: subject.unit,
  });
  const condition = randomCondition(dice, subject, { hasFew, byDevice, timeShare });
  const looksBack = !isAggregated && clauses.fill.some(({ method }) => method.startsWith("previous"));
  const where = looksBack && dice.chance(0.3) ? withLowerBound(dice, subject, condition) : condition;
  // With FILL, such a query returns a row at that time even without points. The fixed questions cover that.
  const isOneTime =
    !isAggregated &&
    where?.kind === "call" &&
    where.function === "=" &&
    where.inputs.some(({ kind }) => kind === "time");
  const filled = isOneTime ? { ...clauses, fill: [] } : clauses;
  return { items, from, where, grouping, having, byDevice, isAggregated, clauses: filled };
}

/** Draws FROM paths, and returns the number of devices that they can match. */
function randomFrom(dice: Dice, { devices, wildcards, wide }: Subject, isWide: boolean) {
  if (isWide && dice.chance(0.3)) {
    const from = Array.from({ length: 1 + dice.below(2) }, () => dice.pick([...devices, ...wildcards, ...wide]));
    return { from, devices: devices.length * from.length };
  }
  if (dice.chance(0.2)) return { from: [dice.pick(wildcards)], devices: 3 };
  const from = dice.shuffled(devices).slice(0, dice.pick([1, 1, 2]));
  return { from, devices: from.length };
}

function randomCondition(
  dice: Dice,
  subject: Subject,
  {
    hasFew,
    byDevice,
    timeShare,
  }: Pick<Outline, "byDevice" | "timeShare"> & { readonly hasFew: (one: Expression) => boolean },
): Expression | undefined {
  if (dice.chance(0.4)) return undefined;
  const isFull = !byDevice && dice.chance(0.2);
  const ofTime = timeCondition(dice, subject);
  if (dice.chance(timeShare)) return ofTime;
  const depth = dice.pick([1, 3]);
  const isNegated = dice.chance(0.15);
  const condition = until(
    () =>
      isNegated
        ? negatedTest(dice, subject)
        : randomExpression(dice, ingredients(subject), { types: ["BOOLEAN"], depth }),
    (one) => isCondition(one) && hasFew(one),
  );
  // If a full path matches several series, one of them is enough for NOT.
  const paths = isNegated ? subject.wildcards : subject.devices;
  const full = isFull ? ofDevice(condition, dice.pick(paths)) : condition;
  if (dice.chance(0.7)) return full;
  const name = dice.pick(["and", "and", "or"] as const);
  return { kind: "call", function: name, typed: name, inputs: dice.shuffled([full, ofTime]) };
}

/** Random expressions are rarely as simple as a negated comparison. */
function negatedTest(dice: Dice, { measurements }: Subject): Expression {
  const series = columnOf(dice.pick(measurements[dice.pick(["INT32", "INT64", "DOUBLE"] as const)]));
  const limit: Expression = { kind: "constant", value: { kind: "integer", value: BigInt(dice.below(5)) } };
  return callOf("not", [callOf(dice.pick(["<", ">=", "="] as const), [series, limit])]);
}

/** Rewrites the condition with the full paths of a device, which may be in another group than those of FROM. */
function ofDevice(part: Expression, device: string): Expression {
  if (part.kind === "series") return columnOf(`${device}.${part.path.text}`);
  return part.kind === "call" ? { ...part, inputs: part.inputs.map((input) => ofDevice(input, device)) } : part;
}

function nearPoint(dice: Dice, { times, unit }: Subject): Expression {
  const near = (times.length === 0 ? 0n : dice.pick(times)) + BigInt(dice.below(7) - 3) * unit;
  return { kind: "constant", value: { kind: "integer", value: near } };
}

function withLowerBound(dice: Dice, subject: Subject, condition: Expression | undefined): Expression {
  const bound = callOf(dice.pick([">", ">="] as const), [{ kind: "time" }, nearPoint(dice, subject)]);
  return condition === undefined ? bound : callOf("and", dice.shuffled([bound, condition]));
}

function timeCondition(dice: Dice, subject: Subject): Expression {
  const constant = (): Expression => nearPoint(dice, subject);
  const name = dice.pick(["<", "<=", ">", ">=", ">=", "=", "!=", "in", "not in"] as const);
  const constants = name.endsWith("in") ? [constant(), constant(), constant()] : [constant()];
  const test = { kind: "call", function: name, typed: name, inputs: [{ kind: "time" }, ...constants] } as const;
  return dice.chance(0.2) ? { kind: "call", function: "not", typed: "not", inputs: [test] } : test;
}

export function sqlOf(question: Question): string {
  const { items, from, where, tagCondition, grouping, having, byDevice, tagKeys, clauses } = question;
  const conditions = [tagCondition, where].flatMap((condition) => (condition ? [textOf(condition)] : []));
  return [
    `SELECT ${items.map(textOf).join(", ")} FROM ${from.join(", ")}`,
    ...(conditions.length === 0 ? [] : [`WHERE ${conditions.join(" AND ")}`]),
    ...(grouping === undefined ? [] : [grouping.sql]),
    ...(having === undefined ? [] : [`HAVING ${textOf(having)}`]),
    ...(byDevice ? ["ALIGN BY DEVICE"] : []),
    clausesText(clauses),
    ...(tagKeys === undefined ? [] : [`ALIGN BY TAGS(${tagKeys.map(literal).join(", ")})`]),
  ].join(" ");
}

const ARITHMETIC = /\(([a-z][12x]|\d+(?:\.\d+)?) ([-+*/%]) ([a-z][12x]|\d+(?:\.\d+)?)\)/g;

/** The text that is sent. Unlike that of `sqlOf`, it may need the schema to be parsed. */
export function typedSql(question: Question): string {
  return question.isCompact === true ? sqlOf(question).replaceAll(ARITHMETIC, "($1$2$3)") : sqlOf(question);
}

/** Removes the spaces around operators, unless the result would name a series because an operand does not exist. */
export function withoutSpaces(question: Question, isThere: (name: string) => boolean): Question {
  const operands = Array.from(sqlOf(question).matchAll(ARITHMETIC), ([, a = "", , b = ""]) => [a, b]).flat();
  return { ...question, isCompact: operands.every((operand) => /^\d/.test(operand) || isThere(operand)) };
}

/** Yields every variant of the query with one part removed. */
export function* smallerQuestions(question: Question): Generator<Question> {
  const { items, from, where, clauses, tagKeys = [] } = question;
  if (items.length > 1) for (const at of items.keys()) yield { ...question, items: items.toSpliced(at, 1) };
  if (from.length > 1) for (const at of from.keys()) yield { ...question, from: from.toSpliced(at, 1) };
  for (const smaller of smallerClauses(clauses)) yield { ...question, clauses: smaller };
  if (question.having !== undefined) yield { ...question, having: undefined };
  else if (question.grouping !== undefined) yield { ...question, grouping: undefined };
  if (question.tagCondition !== undefined) yield { ...question, tagCondition: undefined };
  if (question.byDevice) yield { ...question, byDevice: false };
  for (const at of tagKeys.keys()) yield { ...question, tagKeys: tagKeys.toSpliced(at, 1) };
  if (where !== undefined) {
    yield { ...question, where: undefined };
    for (const smaller of smallerExpressions(where)) if (isCondition(smaller)) yield { ...question, where: smaller };
  }
  for (const [at, item] of items.entries())
    for (const smaller of smallerExpressions(item))
      if (isSelectable(smaller)) yield { ...question, items: items.with(at, smaller) };
}

/** The expression with one of its calls replaced by an input of that call. */
function* smallerExpressions(expression: Expression): Generator<Expression> {
  if (expression.kind !== "call") return;
  const { inputs } = expression;
  yield* inputs;
  for (const [at, input] of inputs.entries())
    for (const smaller of smallerExpressions(input)) yield { ...expression, inputs: inputs.with(at, smaller) };
}

function plainItem(dice: Dice, { measurements }: Subject): Expression {
  return columnOf(dice.chance(0.2) ? "*" : dice.pick(measurements[dice.pick(TYPES)]));
}

function arithmetic(dice: Dice, { measurements }: Subject): Expression {
  const operand = () => columnOf(dice.pick(measurements[dice.pick(["INT32", "FLOAT", "DOUBLE"] as const)]));
  const number: Expression = { kind: "constant", value: { kind: "decimal", value: 1.5 } };
  const inputs = dice.shuffled([operand(), dice.chance(0.7) ? operand() : number]);
  return callOf(dice.pick(["+", "-", "*", "/"] as const), inputs);
}

/** Draws an aggregate, or an expression over several. */
function ofAggregates(dice: Dice, subject: Subject, joinsLevels: boolean): Expression {
  const aggregate = (types: readonly TypeName[]) => aggregateOf(dice, subject, dice.pick(types), joinsLevels);
  if (dice.chance(0.5)) return aggregate(TYPES);
  if (dice.chance(0.2)) return ofSeries(dice, STEADY, aggregate);
  // Series of a random expression become aggregates of their type.
  const replaced = (part: Expression): Expression => {
    if (part.kind === "call") return { ...part, inputs: part.inputs.map(replaced) };
    if (part.kind !== "series") return part;
    return aggregate([TYPES.find((one) => subject.measurements[one].includes(part.path.text)) ?? "DOUBLE"]);
  };
  return replaced(
    until(
      () => randomExpression(dice, ingredients(subject), { depth: 2 }),
      (one) => !hasTime(one),
    ),
  );
}

function randomHaving(dice: Dice, subject: Subject, joinsLevels: boolean): Expression {
  if (dice.chance(0.7)) return until(() => ofAggregates(dice, subject, joinsLevels), isCondition);
  const change = ofSeries(dice, STEADY, (types) => aggregateOf(dice, subject, dice.pick(types), joinsLevels));
  const name = dice.pick(["<", ">="] as const);
  const limit = { kind: "constant", value: { kind: "decimal", value: 0.123 } } as const;
  return { kind: "call", function: name, typed: name, inputs: [change, limit] };
}

function hasTime(expression: Expression): boolean {
  return expression.kind === "time" || (expression.kind === "call" && expression.inputs.some(hasTime));
}
