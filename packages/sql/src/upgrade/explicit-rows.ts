/* Up to 0.6.0, an aggregate of `locf` described the rows of its query. A condition that names those rows keeps that meaning. */

import { hasWildcard, nameOfNode } from "@ringtide/common";
import type { IToken } from "chevrotain";
import type { Call, PathText, SelectStatement } from "../ast/ast.ts";
import { callsIn, expressionsOf, seriesIn } from "../ast/expressions.ts";
import { hasEpisodes } from "../ast/group-keys.ts";
import { entryOf, isAggregate } from "../catalogue/functions.ts";
import { isFullPath } from "../checks/references.ts";
import { CloseRound, Comma, Identifier, K, lengthOf, OpenRound, RootPath } from "../grammar/tokens.ts";
import type { Edit } from "./edited-text.ts";

/** Adds the condition to the query at `level`, which is 0 for the outermost. Undefined if no condition gives its rows. */
export function explicitRows(
  sql: string,
  tokens: readonly IToken[],
  select: SelectStatement,
  level: number,
): Edit | undefined {
  const names = rowSeriesOf(select)?.map(({ place }) => sql.slice(place.offset, place.offset + place.length));
  const from = tokens.filter(({ tokenType }) => tokenType === K.FROM)[level];
  if (names === undefined || from === undefined) return undefined;
  const clauses = outsideParentheses(tokens.slice(tokens.indexOf(from) + 1));
  // The condition is added with AND, which binds more tightly.
  if (clauses.some(({ image }) => /^(?:or|\|\|?)$/i.test(image))) return undefined;

  const tests = [...new Set(names)].map((name) => `${name} IS NOT NULL`);
  const condition = tests.length === 1 ? tests[0] : `(${tests.join(" OR ")})`;
  const where = clauses.find(({ tokenType }) => tokenType === K.WHERE);
  const before = where ?? endOfSource(clauses);
  const text = where === undefined ? ` WHERE ${condition}` : ` ${condition} AND`;
  const offset = before.startOffset + lengthOf(before);
  return { offset, length: 0, text: /[\w"`]/.test(sql.charAt(offset)) ? `${text} ` : text };
}

/** Returns the series whose points were the rows. Undefined if there were other rows, or a name cannot be tested. */
function rowSeriesOf(select: SelectStatement): readonly PathText[] | undefined {
  const calls = expressionsOf(select).flatMap(callsIn);
  const addsRows = calls.some(({ function: name }) => entryOf(name).reads !== undefined || name === "time_shift");
  // A subquery may have rows in which all of these columns are null.
  const fillsNulls = select.subquery !== undefined && calls.some((call) => call.function === "locf");
  if (addsRows || fillsNulls || hasEpisodes(select)) return undefined;
  const aliases = new Set(select.items.map(({ alias }) => alias));
  const selected = textsOf(select.items.flatMap(({ expression }) => seriesIn(expression)));
  const series = expressionsOf(select)
    .flatMap(seriesIn)
    .filter(({ isTag, text }) => isTag !== true && (selected.has(text) || !aliases.has(nameOfNode(text))));
  // In GROUP BY TAGS, aggregates of different series did not always share their rows.
  const aggregates = calls.filter((call) => isAggregate(call.function));
  const readsAll = (call: Call): boolean => textsOf(seriesIn(call)).isSupersetOf(textsOf(series));
  if (select.groupByTags !== undefined && !aggregates.every(readsAll)) return undefined;
  return series.some((path) => hasWildcard(path.text) || isFullPath(path)) ? undefined : series;
}

function textsOf(paths: readonly PathText[]): ReadonlySet<string> {
  return new Set(paths.map(({ text }) => text));
}

/** Returns the tokens up to the end of their query. Of a part in parentheses, only the closing one remains. */
function outsideParentheses(tokens: readonly IToken[]): readonly IToken[] {
  const outside: IToken[] = [];
  let depth = 0;
  for (const token of tokens) {
    if (token.tokenType === OpenRound || token.image === "[") depth++;
    else if (token.tokenType === CloseRound || token.image === "]") depth--;
    if (depth < 0) break;
    if (depth === 0) outside.push(token);
  }
  return outside;
}

/** Returns the last token of the paths after FROM, or of the subquery and its name. */
function endOfSource(clauses: readonly IToken[]): IToken {
  const [first, second, third] = clauses as readonly [IToken, ...IToken[]];
  if (first.tokenType === CloseRound) {
    if (second?.tokenType === K.AS) return third ?? second;
    return second?.tokenType === Identifier ? second : first;
  }
  const end = clauses.findIndex(({ tokenType }) => tokenType !== RootPath && tokenType !== Comma);
  return clauses.at(end < 0 ? -1 : end - 1) ?? first;
}
