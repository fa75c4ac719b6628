import { quotedNode } from "@ringtide/common";
import {
  type Call,
  type Expression,
  NOWHERE,
  type ParseOptions,
  type PathText,
  type Place,
  type SelectItem,
} from "../ast/ast.ts";
import { callsIn, seriesIn } from "../ast/expressions.ts";
import { isGroupKey } from "../ast/group-keys.ts";
import { isAggregate } from "../catalogue/functions.ts";
import { type Operand, pathOf, suffixAt, unquote } from "../grammar/operand.ts";
import { quote, refuse } from "../grammar/tokens.ts";
import { timeCallIn } from "../time/time-items.ts";
import { inputOf } from "./calls.ts";

/** Returns the expression of a select item. A bare value is a series name: `SELECT 5`. */
export function selectedOf(operand: Operand, options: ParseOptions): Expression {
  const path = pathOf(operand);
  if (path !== undefined) return { kind: "series", path };
  if (operand.kind === "string" && options.syntax?.selectsTexts === true)
    return { kind: "series", path: suffixAt(operand.place, quotedNode(`'${unquote(operand.token)}'`)) };
  const { expression } = inputOf(operand, options);
  if (seriesIn(expression).length > 0 || timeCallIn(expression) !== undefined) return expression;
  return refuse(operand.place, "the expression must refer to at least one series");
}

/** Throws if the select items are incompatible or repeat an alias. */
export function checkItems(items: readonly SelectItem[]): void {
  checkRows(items);
  const aliases = new Set<string>();
  for (const { alias, expression } of items) {
    if (alias === undefined) continue;
    if (aliases.has(alias)) {
      const [series] = seriesIn(expression);
      refuse(series?.place ?? NOWHERE, `alias ${quote(alias)} is given twice`);
    }
    aliases.add(alias);
  }
}

/** A source of rows: an aggregate or a raw series. */
type Source = Call | PathText;

function isCall(source: Source): source is Call {
  return "function" in source;
}

/** Calls `see` for each aggregate and each series outside aggregates, in source order. */
function forEachSource(expression: Expression, see: (source: Source) => void): void {
  if (expression.kind === "series") see(expression.path);
  else if (expression.kind === "call") {
    if (isAggregate(expression.function)) see(expression);
    else for (const input of expression.inputs) forEachSource(input, see);
  }
}

export function isAggregated({ expression }: Pick<SelectItem, "expression">): boolean {
  let isFound = false;
  if (expression.kind === "call")
    forEachSource(expression, (source) => {
      isFound ||= isCall(source);
    });
  return isFound;
}

/** Throws if the items mix raw series with aggregates, or nest aggregates. */
export function checkRows(
  items: readonly { readonly expression: Expression; readonly alias?: string | undefined }[],
): void {
  let first: Source | undefined;
  const see = (source: Source) => {
    if (isCall(source)) checkAggregate(source);
    first ??= source;
    if (isCall(first) === isCall(source)) return;
    const [aggregate, series] = isCall(source) ? [source, first] : [first, source];
    let advice = nameOf(series).toLowerCase() === "time" ? "; remove it, since windows have a Time column" : "";
    if (items.some((item) => item.alias === nameOf(series) && isAggregated(item)))
      advice = "; to compute with the alias, repeat its expression or define it in a subquery";
    if (items.flatMap(({ expression }) => callsIn(expression)).some((call) => call.function === "over"))
      advice = "; OVER combines the rows of the result, so give it an aggregate, as in sum(sum(x)) OVER ()";
    refuse(
      placeOf(source),
      `series and aggregates cannot be selected together: ${nameOf(series)} returns a row per point, but ${nameOf(aggregate)} combines many rows${advice}`,
      { rule: "seriesWithAggregates" },
    );
  };
  for (const { expression } of items) forEachSource(expression, see);
}

function checkAggregate({ inputs, function: name }: Call): void {
  for (const input of inputs) {
    if (input.kind !== "series")
      forEachSource(input, (source) => {
        if (isCall(source)) refuse(placeOf(source), `${name} takes series, but ${nameOf(source)} is an aggregate`);
      });
  }
}

function placeOf(source: Source): Place {
  // Errors about an aggregate point at its series.
  const [series] = isCall(source) ? seriesIn(source) : [source];
  return series?.place ?? source.place ?? NOWHERE;
}

function nameOf(source: Source): string {
  if (!isCall(source)) return source.text;
  const [series] = seriesIn(source);
  if (isGroupKey(source)) return source.typed;
  return `${source.function}(${series?.text ?? ""})`;
}
