/*
 * With ALIGN BY DEVICE or TAGS, a full path names a *reference series*, such as the irradiation at a weather station.
 * The query runs as if each device had a copy of it.
 */

import { hasWildcard } from "@ringtide/common";
import type { Call, Expression, PathText } from "../ast/ast.ts";
import { callOf, seriesIn } from "../ast/expressions.ts";
import { isGroupKey } from "../ast/group-keys.ts";
import { nodesOfTarget } from "../ast/targets.ts";
import { entryOf, type FunctionName, isAggregate, isChoice } from "../catalogue/functions.ts";
import { quote, refuse } from "../grammar/tokens.ts";

/** The aggregates whose result does not grow with the number of copies. */
const IGNORES_COPIES: readonly FunctionName[] = [
  "avg",
  "time_weighted_avg",
  "median",
  "min_value",
  "max_value",
  "spread",
  "first_value",
  "last_value",
  "min_time",
  "max_time",
];

export const NEEDS_RELATIVE_PATH = "series in SELECT must be relative to the paths in FROM, not start with root";

export function isFullPath({ text, isTag }: PathText): boolean {
  return isTag !== true && text.startsWith("root.");
}

/**
 * Marks the reference series, and puts them in `locf` because they rarely share timestamps with a device. A function of
 * several rows that reads only reference series, such as `sum(root.site.rain.mm)`, gets their points instead.
 */
export function withReferences(expression: Expression, isByTags: boolean, needsLocf = true): Expression {
  if (expression.kind === "series") {
    if (!isFullPath(expression.path)) return expression;
    const reference = { kind: "series", path: referenceOf(expression.path) } as const;
    return needsLocf ? callOf("locf", [reference]) : reference;
  }
  if (expression.kind !== "call") return expression;
  const { function: name, inputs } = expression;
  const combinesRows = (isAggregate(name) && !isGroupKey(expression)) || isChoice(name);
  const readsPoints = combinesRows && seriesIn(expression).every(isFullPath);
  if (readsPoints && isByTags) checkCopies(expression);
  const holds = entryOf(name).kind === "held" || entryOf(name).reads !== undefined;
  return {
    ...expression,
    inputs: inputs.map((input) => withReferences(input, isByTags, needsLocf && !holds && !readsPoints)),
  };
}

function referenceOf(path: PathText): PathText {
  if (hasWildcard(path.text) || nodesOfTarget(path.text).length < 3)
    refuse(
      path.place,
      `${quote(path.text)} is not one series: name the measurements of each device without a path, and a reference series by its full path`,
    );
  return { ...path, isReference: true };
}

function checkCopies(call: Call): void {
  const [path] = seriesIn(call);
  if (path === undefined || !isAggregate(call.function) || IGNORES_COPIES.includes(call.function)) return;
  refuse(
    path.place,
    `${call.function} would count ${quote(path.text)} once for each device of a tag set: use avg, min or max, or ALIGN BY DEVICE`,
  );
}
