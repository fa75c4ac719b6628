/*
 * Double quotes are part of a stored name, so `"flow"` and `flow` can be different series, and only the schema tells which
 * one a statement means. The lookups see only the series that the user may read.
 */

import { withoutNeedlessQuotes } from "@ringtide/common";
import { expressionsOf, mapExpressions, mapSeries, type PathText, type SelectStatement, seriesIn } from "@ringtide/sql";
import { OWN_RULES, type QueryCluster, type QueryOptions, type QueryStatement } from "../api.ts";
import { Catalog } from "../coordinator/catalog.ts";
import { choiceOf, patternsOfPath } from "../plan/select.ts";
import { bindClauses, outlineOf } from "./clauses.ts";
import { measurementsIn, namesOf } from "./names.ts";

/** Front ends take their paths from the schema, and give them no place in a text. */
function isNeedlesslyQuoted({ text, place, isTag }: PathText): boolean {
  return place.length > 0 && isTag !== true && withoutNeedlessQuotes(text) !== text;
}

/** True if `resolveQuotes` may change the statement. */
export function hasNeedlessQuotes(statement: QueryStatement, options: QueryOptions): boolean {
  if (!(options.rules ?? OWN_RULES).ignoresNeedlessQuotes) return false;
  if (statement.kind === "explain") return hasNeedlessQuotes(statement.select, options);
  if (statement.kind !== "select")
    return "path" in statement && statement.path !== undefined && isNeedlesslyQuoted(statement.path);
  if (statement.subquery !== undefined) return hasNeedlessQuotes(statement.subquery.select, options);
  if (statement.rowMarker !== undefined) return false;
  return (
    statement.from.some(isNeedlesslyQuoted) ||
    expressionsOf(statement).some((one) => seriesIn(one).some(isNeedlesslyQuoted))
  );
}

/** Removes the needless quotes of each path that matches series only without them. */
export async function resolveQuotes(
  statement: QueryStatement,
  cluster: QueryCluster,
  options: QueryOptions,
): Promise<QueryStatement> {
  if (statement.kind === "select") return await resolveSelectQuotes(statement, cluster, options);
  if (statement.kind === "explain")
    return { ...statement, select: await resolveSelectQuotes(statement.select, cluster, options) };
  if (!("path" in statement) || statement.path === undefined) return statement;
  const written = statement.path;
  const path = unquoted(written);
  return await Catalog.ask(cluster, options, async (catalog) =>
    !(await catalog.hasSeries([written.text])) && (await catalog.hasSeries([path.text]))
      ? { ...statement, path }
      : statement,
  );
}

export async function resolveSelectQuotes(
  select: SelectStatement,
  cluster: QueryCluster,
  options: QueryOptions,
): Promise<SelectStatement> {
  if (!hasNeedlessQuotes(select, options)) return select;
  if (select.subquery !== undefined)
    return { ...select, subquery: { select: await resolveSelectQuotes(select.subquery.select, cluster, options) } };
  const spellingsOf = (path: PathText): readonly PathText[] => [path, unquoted(path)];
  const patternsOf = (from: readonly PathText[], names: readonly PathText[]): readonly string[] =>
    namesOf(names).flatMap((name) => patternsOfPath(name, outlineOf({ ...select, from }), options));
  const names = expressionsOf(select).flatMap(measurementsIn).flatMap(spellingsOf);
  const patterns = [...new Set(patternsOf(select.from.flatMap(spellingsOf), names))];
  const found = await Catalog.ask(cluster, options, (catalog) =>
    catalog.types(patterns, choiceOf(bindClauses(select, options))),
  );
  const choose = (path: PathText, patternsWith: (spelling: PathText) => readonly string[]): PathText => {
    const exists = (spelling: PathText) => patternsWith(spelling).some((one) => (found.get(one) ?? []).length > 0);
    return path.isTag !== true && path.text.includes('"') ? (spellingsOf(path).find(exists) ?? path) : path;
  };
  const relative = names.filter(({ text }) => !text.startsWith("root."));
  const from = select.from.map((path) => choose(path, (spelling) => patternsOf([spelling], relative)));
  return mapExpressions({ ...select, from }, (expression) =>
    mapSeries(expression, (path) => choose(path, (spelling) => patternsOf(from, [spelling]))),
  );
}

function unquoted(path: PathText): PathText {
  return { ...path, text: withoutNeedlessQuotes(path.text) };
}
