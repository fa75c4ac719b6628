import { quotedNode } from "@ringtide/common";
import type { Call, Expression, ParseOptions, PathText, Place, SelectItem } from "./ast.ts";
import { inputOf } from "./calls.ts";
import { seriesIn } from "./expressions.ts";
import { isAggregate } from "./functions.ts";
import { type Operand, pathOf, suffixAt, unquote } from "./operand.ts";
import { quote, refuse } from "./tokens.ts";

/** What an item of SELECT gives. A value alone is the name of a series: `SELECT 5`. */
export function selectedOf(operand: Operand, options: ParseOptions): Expression {
  const path = pathOf(operand);
  if (path !== undefined) return { kind: "series", path };
  if (operand.kind === "string" && options.syntax?.selectsTexts === true)
    return { kind: "series", path: suffixAt(operand.place, quotedNode(`'${unquote(operand.token)}'`)) };
  const { expression } = inputOf(operand, options);
  if (seriesIn(expression).length > 0) return expression;
  return refuse(operand.place, "SELECT takes series and what is made of them; this has no series");
}

/** Throws when the items do not fit together. */
export function checkItems(items: readonly SelectItem[]): void {
  checkRows(items);
  const aliases = new Set<string>();
  for (const { alias, expression } of items) {
    if (alias === undefined) continue;
    if (aliases.has(alias)) {
      const [series] = seriesIn(expression);
      refuse(series?.place ?? { offset: 0, length: 0 }, `alias ${quote(alias)} is given twice`);
    }
    aliases.add(alias);
  }
}

/** What has rows of its own. */
type Source = Call | PathText;

function isCall(source: Source): source is Call {
  return "function" in source;
}

/** Calls `see` for each series and aggregate, in the order in which they stand. */
function forEachSource(expression: Expression, see: (source: Source) => void): void {
  if (expression.kind === "series") see(expression.path);
  else if (expression.kind === "call") {
    if (isAggregate(expression.function)) see(expression);
    else for (const input of expression.inputs) forEachSource(input, see);
  }
}

/** True for an item that is made of aggregates. */
export function isAggregated({ expression }: Pick<SelectItem, "expression">): boolean {
  let isFound = false;
  if (expression.kind === "call")
    forEachSource(expression, (source) => {
      isFound ||= isCall(source);
    });
  return isFound;
}

/** Throws when some have rows of their own, and others are made of many rows. */
export function checkRows(items: readonly Pick<SelectItem, "expression">[]): void {
  let first: Source | undefined;
  const see = (source: Source) => {
    if (isCall(source)) checkAggregate(source);
    first ??= source;
    if (isCall(first) === isCall(source)) return;
    const [aggregate, series] = isCall(source) ? [source, first] : [first, source];
    refuse(
      placeOf(source),
      `series and aggregates cannot be selected together, because their rows are different: ${nameOf(series)} has its own, and ${nameOf(aggregate)} is made of many`,
      { rule: "seriesWithAggregates" },
    );
  };
  for (const { expression } of items) forEachSource(expression, see);
}

function checkAggregate({ inputs, function: name }: Call): void {
  for (const input of inputs) {
    if (input.kind !== "series")
      forEachSource(input, (source) => {
        if (isCall(source)) refuse(placeOf(source), `${name} takes series, and ${nameOf(source)} is an aggregate`);
      });
  }
}

function placeOf(source: Source): Place {
  // An aggregate is shown at its series.
  const [series] = isCall(source) ? seriesIn(source) : [source];
  return series?.place ?? source.place ?? { offset: 0, length: 0 };
}

function nameOf(source: Source): string {
  if (!isCall(source)) return source.text;
  const [series] = seriesIn(source);
  return `${source.function}(${series?.text ?? ""})`;
}
