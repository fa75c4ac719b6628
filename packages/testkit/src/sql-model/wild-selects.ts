import { entryOf, type FunctionName, isAggregate, isChoice } from "@ringtide/sql";
import type { Dice } from "./dice.ts";
import { ALL_FUNCTIONS, callText, FUNCTIONS } from "./function-places.ts";
import { isModeled } from "./modeled-functions.ts";
import { TYPES } from "./random-expressions.ts";

/* Generates syntactically valid SELECTs, whether or not they make sense. They read the series of `placesData`. */

const ODD_INPUTS =
  "time * ** nothing no* a1 device __endTime root.b.d1.i1 d1.i1 1 -0.5 'a' true X'61' now() NULL TAGS(site) TAGS(none)";
const WINDOWS = ["([0, 12), 3ms)", "((2, 9], 4ms, 1ms)", "([4, 6), 1ms, 1mo)", "([50, 60), 5ms)"];
const CLOCKS = ["time(30ms)", "time(70ms, -3ms)", "time(1d, 25h)", "time(1mo)", "time(1y, 1mo)", "time(0ms)"];
const RANGES = [
  "time = 3",
  "time >= 2 AND time < 9",
  "time > 5 AND time < 5",
  "time < 4 OR time > 9223372036854775806",
];
const TAG_TESTS = ["TAGS(site) = 'a'", "TAGS(none) IS NULL", "TAGS(site) != t1", "length(TAGS(site)) > 0"];
const ALIGNMENTS = ["DEVICE", "DEVICE", "DEVICE", "TAGS(site)", "TAGS(site)", "TAGS()", "TAGS(none, site)"];
const ODD_VALUES = ["", "0", "1", "-1", "0.5", "1e400", "9223372036854775807", "-9223372036854775808", "x1", "FALSE"];
const ODD_PARAMETERS = [...ODD_VALUES, "DATE", "BLOB", "timestamp", "SUM", ">=2", "<>1", "("];
const UNMODELED = ALL_FUNCTIONS.filter((name) => !isModeled(name));

/** The random source of a statement, and whether it may use the functions that the model lacks. */
interface Choices {
  readonly dice: Dice;
  readonly usesUnmodeled: boolean;
}

function isScalar(name: FunctionName): boolean {
  return !isAggregate(name) && !isChoice(name);
}

function pickFunction({ dice, usesUnmodeled }: Choices, isOfKind: (name: FunctionName) => boolean): FunctionName {
  const unmodeled = usesUnmodeled && dice.chance(0.5) ? UNMODELED.filter(isOfKind) : [];
  return dice.pick(unmodeled.length > 0 ? unmodeled : FUNCTIONS.filter(isOfKind));
}

function call(dice: Dice, name: FunctionName, input: (series: string) => string): string {
  const { takes, parameters = {}, example } = entryOf(name);
  const text = callText(name, dice.pick(dice.chance(0.9) ? (takes[0]?.types ?? TYPES) : TYPES), input);
  const keys = Object.keys(parameters);
  if (example === undefined || keys.length === 0 || dice.chance(0.7)) return text;
  const key = dice.pick(keys);
  const others = text.replace(new RegExp(`, '${key}'='[^']*'(?=[^()]*\\)$)`), "");
  return `${others.slice(0, -1)}, '${key}'='${dice.pick(ODD_PARAMETERS)}')`;
}

/** With `isAggregated`, series mostly appear inside aggregates. */
function expression(choices: Choices, isAggregated: boolean, depth: number, series = "i1"): string {
  const { dice } = choices;
  if (dice.chance(0.06)) return dice.pick(ODD_INPUTS.split(" "));
  const inner = (aggregated: boolean) => (one: string) => expression(choices, aggregated, depth - 1, one);
  if (depth > 0 && dice.chance(0.6))
    return call(dice, pickFunction(choices, dice.chance(0.4) ? isChoice : isScalar), inner(isAggregated));
  if (!isAggregated && dice.chance(0.98)) return series;
  return dice.chance(0.5)
    ? `last_value(${inner(false)(series)})`
    : call(dice, pickFunction(choices, isAggregate), inner(false));
}

export function wildSelect(dice: Dice, { usesUnmodeled } = { usesUnmodeled: true }): string {
  const isAggregated = dice.chance(0.6);
  const value = (aggregated = isAggregated) => expression({ dice, usesUnmodeled }, aggregated, dice.below(3));
  const test = (aggregated: boolean) => `${value(aggregated)}${dice.pick(["", " > 0", " IS NULL", " IS NOT NULL"])}`;
  const maybe = (share: number, text: () => string) => (dice.chance(share) ? text() : "");
  const windows = () => dice.pick(dice.chance(0.6) ? WINDOWS : CLOCKS);
  const condition = () =>
    dice.pick([
      () => test(false),
      () => test(false).replaceAll(/\b[a-z][12]\b/g, "(time + 0)"),
      () => dice.pick(RANGES),
      () => `${dice.pick(TAG_TESTS)} ${dice.pick(["AND", "OR"])} ${test(false)}`,
    ])();
  const grouping = () =>
    dice.pick([
      windows,
      windows,
      () => `${windows()}, LEVEL = ${dice.below(5)}`,
      () => `LEVEL = 1, ${dice.below(5)}`,
      () => `${dice.pick(["", `${windows()}, `])}TAGS(${dice.pick(["site", "none"])})`,
      () => `VARIATION(${value(false)}${dice.pick(["", ", 1", ", ignoreNull = false"])})`,
      () => `COUNT(${value(false)}, 2)`,
      () => `CONDITION(${test(false)})`,
      () => "SESSION(1ms)",
    ])();
  const isLast = !isAggregated && dice.chance(0.1);
  const items = [value(), maybe(0.3, () => `${value()} AS a1`), maybe(isAggregated ? 0.1 : 0, () => "__endTime")];
  const key = () => `${dice.chance(0.5) ? "time" : value()}${dice.pick(["", " DESC"])}`;
  return [
    maybe(0.05, () => dice.pick(["EXPLAIN", "EXPLAIN ANALYZE"])),
    `SELECT ${isLast ? "LAST i1" : items.filter((item) => item !== "").join(", ")}`,
    `FROM ${dice.pick(["root.a.d1", "root.a.d1", "root.a.d1", "root.*.d1", "root.a.d1, root.b.d1", "root.none.*"])}`,
    maybe(0.35, () => `WHERE ${condition()}`),
    maybe(isAggregated ? 0.8 : 0, () => `GROUP BY ${grouping()}`),
    maybe(isAggregated ? 0.3 : 0, () => `HAVING ${test(true)}`),
    maybe(0.2, () => `FILL(${dice.pick(["previous", "linear", "previousUntilLast", "1", "'a'", "previous, 2ms"])})`),
    maybe(0.1, () => `WITHOUT NULL ANY${maybe(0.5, () => ` (${value()})`)}`),
    maybe(0.3, () => `ORDER BY ${key()}${maybe(0.3, () => `, ${key()}`)}`),
    maybe(0.1, () => "LIMIT 2 OFFSET 1"),
    maybe(0.1, () => `SLIMIT 1 SOFFSET ${dice.below(2)}`),
    maybe(0.5, () => (dice.chance(0.15) ? "DISABLE ALIGN" : `ALIGN BY ${dice.pick(ALIGNMENTS)}`)),
  ].join(" ");
}
