import { assert } from "@ringtide/common";
import { type Comparison, type FunctionName, isComparison } from "../catalogue/functions.ts";
import type { Call, Expression, Literal, PathText, SelectClauses, SelectItem, TimeExpression } from "./ast.ts";

export function callOf(name: FunctionName, inputs: readonly Expression[], typed: string = name): Call {
  return { kind: "call", function: name, typed, inputs };
}

/** Returns the series that an expression reads, in source order. */
export function seriesIn(expression: Expression | undefined): readonly PathText[] {
  const series: PathText[] = [];
  if (expression !== undefined) collectSeries(expression, series);
  return series;
}

function collectSeries(expression: Expression, series: PathText[]): void {
  if (expression.kind === "series") series.push(expression.path);
  else if (expression.kind === "call") for (const input of expression.inputs) collectSeries(input, series);
}

/** Returns the calls of an expression, each before those in its inputs. */
export function callsIn(expression: Expression): readonly Call[] {
  const calls = expression.kind === "call" ? [expression] : [];
  for (const { inputs } of calls) for (const input of inputs) if (input.kind === "call") calls.push(input);
  return calls;
}

/** Replaces each series, in source order. */
export function mapSeries(expression: Expression, map: (path: PathText) => PathText): Expression {
  if (expression.kind === "series") return { kind: "series", path: map(expression.path) };
  if (expression.kind !== "call") return expression;
  return { ...expression, inputs: expression.inputs.map((input) => mapSeries(input, map)) };
}

/** Returns the expressions of all clauses, without those of subqueries. */
export function expressionsOf(select: SelectClauses): readonly Expression[] {
  const { items, where, having, groupByRows, withoutNull, orderBy = [] } = select;
  const columns = [...items, ...(withoutNull?.columns ?? []), ...orderBy].map(({ expression }) => expression);
  return [...columns, where, having, groupByRows?.decider].filter((expression) => expression !== undefined);
}

/** Replaces the full paths of this device's series with bare measurement names. */
export function withMeasurements(expression: Expression, device: string): Expression {
  return mapSeries(expression, (path) =>
    path.isTag || !path.text.startsWith(`${device}.`) ? path : { ...path, text: path.text.slice(device.length + 1) },
  );
}

/** Returns the first series of a select item. Every item has one. */
export function selectedSeries({ expression }: SelectItem): PathText {
  const [path] = seriesIn(expression);
  assert(path !== undefined, "an item of SELECT reads a series");
  return path;
}

/** True for the name of the column that ALIGN BY DEVICE adds. */
export function isDevice(expression: Expression): boolean {
  return expression.kind === "series" && expression.path.text.toLowerCase() === "device";
}

/** True for the select item `time`. It is parsed as a series, which may have that name. */
export function isTimeName(expression: Expression): boolean {
  return (
    expression.kind === "series" && expression.path.isTag !== true && /^time(?:stamp)?$/i.test(expression.path.text)
  );
}

/** Returns the constant that `time` is compared with. */
export function timeIn(expression: Expression | undefined): TimeExpression {
  const value = expression?.kind === "constant" ? expression.value : undefined;
  assert(value?.kind === "ticks" || value?.kind === "now", "time is compared with times");
  return value;
}

/** Returns the constant that a series is compared with. */
export function literalIn(expression: Expression | undefined): Literal {
  const value = expression?.kind === "constant" ? expression.value : undefined;
  assert(value !== undefined && value.kind !== "ticks" && value.kind !== "now", "series are compared with values");
  return value;
}

/** Returns the operator and time of a comparison such as `time > T`, or undefined for any other condition. */
export function timeLimitOf(
  condition: Expression | undefined,
): { readonly comparison: Comparison; readonly time: TimeExpression } | undefined {
  if (condition?.kind !== "call" || !isComparison(condition.function)) return undefined;
  const [subject, time] = condition.inputs;
  return subject?.kind === "time" && time?.kind === "constant"
    ? { comparison: condition.function, time: timeIn(time) }
    : undefined;
}

/** Returns T for `WHERE time = T`, or undefined for any other condition. */
export function singleTime(condition: Expression | undefined): TimeExpression | undefined {
  const limit = timeLimitOf(condition);
  return limit?.comparison === "=" ? limit.time : undefined;
}

/** Replaces the outermost expressions in a part of a syntax tree, whichever clauses they belong to. */
export function mapExpressions<Tree>(tree: Tree, map: (expression: Expression) => Expression): Tree {
  if (Array.isArray(tree)) return tree.map((part: unknown) => mapExpressions(part, map)) as Tree;
  if (typeof tree !== "object" || tree === null || tree instanceof Set || tree instanceof Map) return tree;
  // A continuous query recognizes RANGE_OF_RUN by its identity.
  if ("kind" in tree && tree.kind === "now") return tree;
  if ("kind" in tree && (tree.kind === "series" || tree.kind === "call")) return map(tree as Expression) as Tree;
  return Object.fromEntries(Object.entries(tree).map(([key, part]) => [key, mapExpressions(part, map)])) as Tree;
}
