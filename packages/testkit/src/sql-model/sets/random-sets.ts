import { CALLED, callOf, type Expression, entryOf, NOWHERE } from "@ringtide/sql";
import type { Clauses } from "../clauses.ts";
import type { Dice } from "../dice.ts";
import { columnOf } from "../expand.ts";
import { isModeled, MODELED_OF_ROWS } from "../modeled-functions.ts";
import { type Asked, modelSeries } from "../random-answers.ts";
import { type Question, selectWith } from "../random-selects.ts";
import type { RandomData } from "../random-series.ts";
import { ofSeries } from "../random-series-calls.ts";
import { isChosen, randomTagCondition } from "../random-tags.ts";
import { matching, seriesTexts } from "../selects.ts";
import type { Subject } from "../subject.ts";
import { rangeOf } from "./clock-windows.ts";
import type { SetRules } from "./expected-sets.ts";
import { type ClockOptions, specified, withClock } from "./random-clock.ts";
import { CONFLICTING, randomKey, SET_MEASUREMENTS } from "./random-set-data.ts";

const WILDCARDS = ["root.**", "root.**", "root.*.cpu.**", "root.a.**", "root.*.*.*"];

/** Draws a SELECT with ALIGN BY TAGS over the data of `randomSetData`. */
export function randomSetQuestion(dice: Dice, data: RandomData, options: ClockOptions & SetRules): Asked {
  const subject: Subject = {
    devices: [...new Set(data.series.map(({ device }) => device))],
    wildcards: WILDCARDS,
    wide: [],
    measurements: SET_MEASUREMENTS,
    functions: MODELED_OF_ROWS,
    times: data.series.flatMap(({ points }) => points.map(({ time }) => time)),
    unit: data.unit,
  };
  // The kind is drawn once, so that kinds whose results are often unspecified do not become rare.
  const outline = { isAggregated: dice.chance(0.6), byDevice: true, devices: 1, levelShare: 0, timeShare: 0.3 };
  const looksBack = dice.chance(0.15);
  const { mixesSets = false } = options;
  const draw = (): Question | undefined => {
    const from = dice.chance(0.75) ? [dice.pick(WILDCARDS)] : randomPaths(dice, subject);
    const drawn = selectWith(dice, subject, { ...outline, from, isPlain: dice.chance(0.4) });
    if (drawn.grouping?.kind === "rows") return undefined;
    const hasClock = drawn.grouping !== undefined && dice.chance(0.5);
    const question = withSets(dice, looksBack ? withPrecedingRows(dice, drawn) : drawn);
    if (!isAllowed(question, data, mixesSets)) return undefined;
    return hasClock ? withClock(dice, question, subject, options) : question;
  };
  return specified(data, draw, { mixesSets });
}

/** The paths may overlap. */
function randomPaths(dice: Dice, { devices }: Subject): readonly string[] {
  return [...dice.shuffled(devices).slice(0, 1 + dice.below(5)), ...(dice.chance(0.3) ? [dice.pick(WILDCARDS)] : [])];
}

const OF_PRECEDING_ROWS = CALLED.filter((name) => isModeled(name) && entryOf(name).kind === "neighbours");

/** Selects only a function of preceding rows. With one operand, the result is often determined even if times repeat. */
function withPrecedingRows(dice: Dice, question: Question): Question {
  const item = ofSeries(dice, OF_PRECEDING_ROWS, () => columnOf(dice.pick(["d1", "d1", "i1", "l1", "n1"])));
  const items = [question.isAggregated ? callOf(dice.pick(["count", "sum", "last_value"] as const), [item]) : item];
  return { ...question, items, having: undefined };
}

function withSets(dice: Dice, question: Question): Question {
  const { items, where, isAggregated, grouping } = question;
  const tagKeys = [...new Set(Array.from({ length: dice.pick([0, 1, 1, 1, 2, 2, 3]) }, () => randomKey(dice)))];
  const others = dice.chance(0.25) ? [otherItem(dice, isAggregated)] : [];
  return {
    ...question,
    byDevice: false,
    tagKeys,
    items: dice.shuffled([...items, ...others]),
    where: where !== undefined && dice.chance(0.3) ? withTagTest(dice, where) : where,
    tagCondition: dice.chance(0.25) ? randomTagCondition(dice) : undefined,
    clauses: randomSetClauses(dice, question.clauses, !isAggregated || grouping !== undefined),
  };
}

/** Draws a tag, an expression with one, a measurement that no device has, or one whose types may conflict. */
function otherItem(dice: Dice, isAggregated: boolean): Expression {
  const odd = columnOf(dice.pick(["nothing", CONFLICTING]));
  if (isAggregated) return callOf(dice.pick(["count", "last_value"] as const), [odd]);
  const tag: Expression = {
    kind: "series",
    path: { text: randomKey(dice), place: NOWHERE, isTag: true },
  };
  return dice.pick([odd, tag, tag, callOf("length", [tag]), callOf("strcmp", [columnOf("t1"), tag])]);
}

/** Joins a test of tags to the condition in a way that cannot choose series. */
function withTagTest(dice: Dice, where: Expression): Expression {
  const inputs = dice.shuffled([randomTagCondition(dice), where]);
  return dice.chance(0.7) ? callOf("or", inputs) : callOf("not", [callOf("and", inputs)]);
}

function randomSetClauses(dice: Dice, { fill }: Clauses, hasTime: boolean): Clauses {
  return {
    fill: dice.chance(0.5) ? fill : [],
    orderBy: hasTime && dice.chance(0.4) ? [{ by: "time", descending: dice.chance(0.8), nullsFirst: false }] : [],
    ...(dice.chance(0.35) && { limit: 1 + dice.below(8) }),
    ...(dice.chance(hasTime ? 0.2 : 0.03) && { offset: dice.below(6) }),
    ...(dice.chance(0.25) && { columns: { limit: 1 + dice.below(4), offset: dice.pick([0, 0, 1, 2, 7]) } }),
  };
}

function partsOf(expression: Expression): readonly Expression[] {
  return [expression, ...(expression.kind === "call" ? expression.inputs.flatMap(partsOf) : [])];
}

/** False for queries that are refused, and for those whose result depends on the type of a series that does not exist. */
function isAllowed(question: Question, data: RandomData, mixesSets: boolean): boolean {
  const { items, having, where, tagCondition, from, clauses, isAggregated } = question;
  const parts = [...items, ...(having ? [having] : [])].flatMap(partsOf);
  const calls = parts.filter((part) => part.kind === "call");
  // Only Ringtide's SQL has `lag`.
  if (calls.some(({ function: name }) => entryOf(name).kind === "choice" || (mixesSets && name === "lag")))
    return false;
  const tests = where === undefined ? [] : partsOf(where);
  const namesIn = (all: readonly Expression[]) =>
    all.flatMap((part) => (part.kind === "series" && !part.path.isTag ? [part.path.text] : []));
  const chosen = modelSeries(data).filter((series) => isChosen(tagCondition, series));
  const isThere = (name: string) => from.some((path) => matching(chosen, path, name).length > 0);
  const missing = [...new Set(namesIn([...parts, ...tests]))].filter((name) => !isThere(name));
  const hasConstant = clauses.fill.some(({ method }) => !/^previous|^linear/.test(method));
  if (missing.some((name) => hasConstant || (name !== "nothing" && name !== CONFLICTING))) return false;
  const range = isAggregated || clauses.fill.length === 0 ? undefined : rangeOf(where);
  const isOneTime = range?.from !== undefined && range.from === range.to;
  // The item `*` also finds devices below those of FROM. Whether other names read their series is unspecified.
  const findsNested = items.flatMap(seriesTexts).includes("*") && !from.every((path) => path.endsWith("**"));
  return !isOneTime && !(findsNested && namesIn([...parts, ...tests]).some((name) => name !== "*"));
}
