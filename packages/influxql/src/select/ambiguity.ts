/*
 * Refuses the statements that the copies of other clusters would make wrong: those that read a site whose default policy is
 * unknown, and those that merge the measurements of a source that syncs to a path such as `root.f7`. Only for such
 * measurements, an additional query counts the points that the statement reads, by the first names of their paths.
 */

import { isPrefixPath, nodesOf, RingtideError, siteOf } from "@ringtide/common";
import { partitioned, valuesOfSet } from "@ringtide/query";
import { LEVEL_TAG } from "@ringtide/sql";
import { valuesIn } from "@ringtide/tsfile";
import { type Expression, type Name, subexpressionsOf } from "../ast.ts";
import type { Context, Measurement } from "../context.ts";
import { unknownDefault } from "../names/databases.ts";
import { operandsOf } from "./calls.ts";
import { chainOf } from "./condition.ts";
import { nameOf } from "./fields.ts";
import type { Query } from "./query.ts";
import { inBoth, type Range } from "./time-range.ts";
import { readableRange, translate } from "./translate.ts";

/** What the statements around a subquery pass to it. */
interface Outer {
  readonly keys: readonly string[];
  /** The tags by which a reader of the whole result can tell rows apart. */
  readonly shownTags: readonly string[];
  readonly range: Range;
  readonly conditions: readonly Expression[];
}

/** The read of one measurement name. Its query has the range, the conditions and the shown tags of the whole statement. */
interface Read {
  readonly query: Query;
  readonly name: string;
  readonly found: readonly Measurement[];
}

/** The fields that have points below a path, in one series of the result. */
interface Counted {
  readonly series: string;
  readonly path: string;
  readonly fields: readonly string[];
}

/** Throws if the result would be wrong or incomplete. In a `copy` by SELECT INTO, a selected tag keeps no points apart. */
export async function refuseAmbiguous(query: Query, use: "answer" | "copy", context: Context): Promise<void> {
  for (const read of readsOf(query, use === "answer")) {
    await refuseMerging(read, context);
    await refuseUndecided(read, context);
  }
}

/** False for most statements, which need no check. */
export function mayBeAmbiguous({ measurements, subqueries }: Query): boolean {
  return measurements.values().some((found) => found.some(isAmbiguous)) || subqueries.some(mayBeAmbiguous);
}

function isAmbiguous({ undecided, mergedTrees }: Measurement): boolean {
  return undecided !== undefined || mergedTrees !== undefined;
}

function* readsOf(query: Query, showsColumns: boolean, outer?: Outer): Generator<Read> {
  const keys = [...new Set([...(outer?.keys ?? []), ...query.keys])];
  const ownTags = [...new Set([...keys, ...(showsColumns ? tagColumnsOf(query) : [])])];
  const shownTags = ownTags.filter((tag) => outer?.shownTags.includes(tag) ?? true);
  const range = outer === undefined ? readableRange(query) : inBoth(query.range, outer.range);
  const isPassedOn = (name: Name): boolean => ownTags.includes(name.name) && query.typeOf(name) === "tag";
  const conditions = [
    ...(outer?.conditions.filter((condition) => namesIn(condition).every(isPassedOn)) ?? []),
    ...(query.where === undefined ? [] : chainOf(query.where, "and", [])),
  ];
  for (const subquery of query.subqueries) yield* readsOf(subquery, true, { keys, shownTags, range, conditions });
  const whole = { ...query, keys: shownTags, range, where: allOf(conditions) };
  for (const [name, found] of query.measurements) if (found.some(isAmbiguous)) yield { query: whole, name, found };
}

/** Returns the tags that a statement without calls selects under their own names. */
function tagColumnsOf({ fields }: Query): readonly string[] {
  if (fields.some(({ expression }) => operandsOf(expression).some(({ kind }) => kind === "call"))) return [];
  return fields.flatMap((field) =>
    field.type === "tag" && field.expression.kind === "name" && nameOf(field) === field.expression.name
      ? [field.expression.name]
      : [],
  );
}

function namesIn(expression: Expression): readonly Name[] {
  return subexpressionsOf(expression).filter((one) => one.kind === "name");
}

function allOf([first, ...others]: readonly Expression[]): Expression | undefined {
  if (first === undefined) return undefined;
  return others.reduce((left, right) => ({ kind: "binary", operator: "and", left, right, place: right.place }), first);
}

async function refuseUndecided({ query, name, found }: Read, context: Context): Promise<void> {
  const ofSites = found.flatMap((one) => (one.undecided === undefined ? [] : { ...one, devices: one.undecided }));
  if (ofSites.length === 0) return;
  for await (const { path } of counted({ query: { ...query, keys: [] }, name, found: ofSites }, 1, context))
    throw unknownDefault(siteOf(path)?.path ?? path);
}

async function refuseMerging(read: Read, context: Context): Promise<void> {
  const trees = read.found.flatMap(({ mergedTrees = [] }) => mergedTrees);
  if (trees.length === 0) return;
  // A source's database and measurement follow its target path.
  const measurementLevel = (tree: string): number => nodesOf(tree).length + 1;
  let current = { series: "", measurements: new Map<string, string>() };
  for await (const { series, path, fields } of counted(read, Math.max(...trees.map(measurementLevel)), context)) {
    if (series !== current.series) current = { series, measurements: new Map() };
    for (const tree of trees.filter((one) => isPrefixPath(one, path))) {
      const measurement = nodesOf(path)
        .slice(0, measurementLevel(tree) + 1)
        .join(".");
      for (const field of fields) {
        const other = current.measurements.get(`${tree} ${field}`) ?? measurement;
        if (other !== measurement) throw merging(field, [other, measurement], tree);
        current.measurements.set(`${tree} ${field}`, measurement);
      }
    }
  }
}

function merging(field: string, measurements: readonly string[], tree: string): RingtideError {
  return new RingtideError(
    "SQL_SEMANTIC",
    `the statement would merge ${field} of ${measurements.join(" and ")}, which are different measurements in the cluster that syncs to ${tree}: group by device, choose one in WHERE, or move that cluster to a path such as root.site:NAME (docs/many-sites.md)`,
  );
}

/** Yields the paths with points that are read, series by series. Their nodes after `level` are `*`. */
async function* counted({ query, name, found }: Read, level: number, context: Context): AsyncGenerator<Counted> {
  const selected = query.fields
    .flatMap(({ expression }) => namesIn(expression))
    .filter((one) => query.typeOf(one) !== "tag" && found.some(({ fields }) => fields.has(one.name)));
  const names = Array.from(new Map(selected.map((one) => [one.name, one])).values());
  if (names.length === 0) return;
  const counting: Query = {
    ...query,
    select: { ...query.select, fill: "none", limit: 0, offset: 0, seriesLimit: 0, seriesOffset: 0 },
    fields: names.map((one) => ({
      expression: { kind: "call", name: "count", inputs: [one], place: one.place },
      alias: undefined,
      type: "integer",
    })),
    keys: [...query.keys, LEVEL_TAG + Array.from({ length: level }, (_, at) => at + 1).join()],
    interval: undefined,
    measurements: new Map([[name, found]]),
  };
  const tree = translate(counting, name, context);
  if (tree === undefined) return;
  for await (const batch of (await context.query(tree)).batches) {
    const { partitions, ends, columns } = partitioned(batch);
    const counts = columns.map((column) => valuesIn(column));
    for (const [at, set] of partitions.entries()) {
      const row = ends[at - 1] ?? 0;
      const fields = names.filter((_, column) => row < (ends[at] as number) && Number(counts[column]?.[row]) > 0);
      const values = valuesOfSet(set);
      const path = values.pop() as string;
      if (fields.length > 0) yield { series: JSON.stringify(values), path, fields: fields.map((one) => one.name) };
    }
    if (context.pacer.isDue) await context.pacer.pace();
  }
}
