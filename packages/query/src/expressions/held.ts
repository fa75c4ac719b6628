/* Rewrites the functions of held values into series with a `Holding`, which are then read like any others. */

import { hasWildcard, RingtideError } from "@ringtide/common";
import {
  type Call,
  callOf,
  callsIn,
  type Expression,
  entryOf,
  type Holding,
  isChoice,
  mapSeries,
  nodesOfTarget,
  type PathText,
  seriesIn,
} from "@ringtide/sql";

/** How `locf` holds a value by default. */
export const LATEST_VALUE: Holding = { kind: "value", maxAge: Number.POSITIVE_INFINITY, rollover: 0 };

export function isHeldAggregate(expression: Expression): boolean {
  return expression.kind === "call" && entryOf(expression.function).reads !== undefined;
}

/** Replaces `locf`, and the series in the arguments of aggregates over held values. Throws SQL_SEMANTIC for misuse. */
export function withHeldSeries(expression: Expression): Expression {
  if (expression.kind !== "call") return expression;
  if (entryOf(expression.function).kind === "held") {
    const holding = { ...holdingOf(expression), shownParameters: expression.shownParameters ?? [] };
    return { kind: "series", path: { ...onlySeriesOf(expression), holding } };
  }
  const inputs = expression.inputs.map(withHeldSeries);
  if (!isHeldAggregate(expression)) return { ...expression, inputs };
  checkArgument(expression);
  const own = holdingOf(expression);
  const held = (path: PathText): PathText => {
    const maxAge = Math.min(own.maxAge, path.holding?.maxAge ?? own.maxAge);
    return { ...path, holding: { ...path.holding, ...own, maxAge, isPerDevice: true } };
  };
  return { ...expression, inputs: inputs.map((input) => fromFirstPoint(mapSeries(input, held))) };
}

/**
 * Makes an aggregate of `locf` see every interval of the range instead of only its points, and thus the value from
 * before a window. It takes a result of `withHeldSeries`.
 */
export function withHeldIntervals(aggregate: Call, isPerDevice: boolean): Call {
  const overTime = (path: PathText): PathText => {
    const { isPerDevice: _, ...holding } = path.holding ?? LATEST_VALUE;
    return { ...path, holding: { ...holding, isOverTime: true, ...(isPerDevice && { isPerDevice }) } };
  };
  const inputs = aggregate.function === "integral" ? aggregate.inputs.map(fromFirstPoint) : aggregate.inputs;
  return { ...aggregate, inputs: inputs.map((input) => mapSeries(input, overTime)) };
}

/** The `typed` name of the CASE that `fromFirstPoint` adds. Column names show only its result. */
export const FROM_FIRST_POINT = "from first point";

/**
 * Makes an argument such as `x IS NULL` null until one of its series has had a point. Otherwise it would count from the
 * first point of any series that the query reads.
 */
function fromFirstPoint(argument: Expression): Expression {
  if (!mayReplaceNull(argument) || (argument.kind === "call" && argument.typed === FROM_FIRST_POINT)) return argument;
  const paths = new Map(seriesIn(argument).flatMap((path) => (path.isTag === true ? [] : [[path.text, path]])));
  const tests = Array.from(paths.values(), (path) => {
    const latest: Expression = { kind: "series", path: { ...path, holding: { ...LATEST_VALUE, isPerDevice: true } } };
    return callOf("not", [callOf("is null", [latest])]);
  });
  const hasBegun = tests.length === 1 ? (tests[0] as Expression) : callOf("or", tests);
  return { ...callOf("case", [hasBegun, argument]), typed: FROM_FIRST_POINT };
}

function mayReplaceNull(argument: Expression): boolean {
  const hasNoSeries = (input: Expression): boolean => seriesIn(input).every(({ isTag }) => isTag === true);
  return callsIn(argument).some(
    ({ function: name, inputs }) =>
      ["is null", "case", "case of", "coalesce"].includes(name) || (name === "or" && inputs.some(hasNoSeries)),
  );
}

/** Lets the series that `locf` does not name hold too. Column names do not show that. */
export function withAllSeriesHeld(expression: Expression): Expression {
  return mapSeries(withHeldSeries(expression), (path) => ({ holding: LATEST_VALUE, ...path }));
}

const HOLDING_KINDS: Partial<Record<Call["function"], Holding["kind"]>> = {
  increase: "step",
  rate: "step",
  consumption: "meter",
  meter_defect: "defect",
};

function holdingOf({ function: name, parameters }: Call): Holding {
  const maxRate = parameters?.get("maxRate");
  return {
    kind: HOLDING_KINDS[name] ?? "value",
    ...(maxRate !== undefined && { maxRate: Number(maxRate) }),
    maxAge: Math.floor(Number(parameters?.get("maxAge") ?? LATEST_VALUE.maxAge)),
    rollover: Number(parameters?.get("rollover") ?? 0),
  };
}

function onlySeriesOf({ function: name, inputs: [input] }: Call): PathText {
  if (input?.kind === "series" && input.path.isTag !== true) return input.path;
  const fill = name === "locf" ? ". To repeat an aggregate in empty windows, use FILL(previous)" : "";
  throw new RingtideError(
    "SQL_SEMANTIC",
    `${name} takes a series: write ${name}(a) * 2 + ${name}(b) instead of ${name}(a * 2 + b)${fill}`,
  );
}

function checkArgument(call: Call): void {
  const name = call.function;
  if (entryOf(name).reads === "steps") onlySeriesOf(call);
  if (seriesIn(call).every(({ isTag }) => isTag === true))
    throw new RingtideError("SQL_SEMANTIC", `${name} needs a series: ${entryOf(name).example}`);
  const other = callsIn(call).find((inner) => isChoice(inner.function) || inner.function === "meter_defect");
  if (other !== undefined)
    throw new RingtideError("SQL_SEMANTIC", `${name} cannot contain ${other.function}: compute that in a subquery`);
}

/** Divides a path or pattern into its last node and the text before that, including the dot. */
export function splitLastNode(path: string): { readonly parent: string; readonly name: string } {
  const name = nodesOfTarget(path).at(-1) ?? "";
  return { parent: path.slice(0, path.length - name.length), name };
}

export function isSingleName({ text, isTag }: PathText): boolean {
  return isTag !== true && !hasWildcard(splitLastNode(text).name);
}

/** The calls that may be true although one of their series is missing. */
const ACCEPTS_NULL = ["or", "not", "is null", "case", "case of", "coalesce"];

/**
 * True if an aggregate or its argument has a result only for the devices that have its first series. A replica can then
 * compute it from each match of that series, and other series of that device.
 */
export function followsFirstSeries(expression: Expression): boolean {
  const [first, ...rest] = seriesIn(expression) as [PathText, ...PathText[]];
  const others = rest.filter(({ text, isTag }) => text !== first.text || isTag === true);
  if (others.length === 0) return true;
  const { parent } = splitLastNode(first.text);
  if (![first, ...others].every((path) => isSingleName(path) && splitLastNode(path.text).parent === parent))
    return false;
  return !callsIn(expression).some((inner) => ACCEPTS_NULL.includes(inner.function));
}
