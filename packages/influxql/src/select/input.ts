/* What a statement reads: the devices of a measurement, or the rows of subqueries. */

import { callOf, type SelectStatement, type Expression as Sql, seriesIn } from "@ringtide/sql";
import type { Name } from "../ast.ts";
import type { Measurement } from "../context.ts";
import { type Condition, conditionOf, joined, splitByTags } from "./condition.ts";
import type { Clock } from "./constants.ts";
import { nameOf } from "./fields.ts";
import { nameTestsIn, withMeasurement } from "./measurement-name.ts";
import type { Query } from "./query.ts";
import { inBoth, type Range, timeConditions } from "./time-range.ts";
import { type Order, type Parts, treeOf } from "./trees.ts";
import { asType, column, NULL, seriesOf, type Typed, tag, text, typesIn } from "./values.ts";

export interface Input {
  /** Translates a name. */
  operand(name: Name): Typed;
  /** True if rows can be read for this translated name alone. A tag of a measurement has no points. */
  hasPoints(operand: Typed): boolean;
  /**
   * Returns a SELECT of the rows in a range that satisfy WHERE, or undefined if there can be none. With `driving`, only
   * rows in which one of these has a value are needed.
   */
  read(range: Range, parts: Parts, driving?: readonly Sql[]): SelectStatement | undefined;
}

function seriesLimits({ select: { seriesLimit, seriesOffset } }: Query): Partial<Parts> {
  return {
    ...(seriesLimit > 0 && { columnLimit: seriesLimit }),
    ...(seriesOffset > 0 && { columnOffset: seriesOffset }),
  };
}

function allOf(conditions: readonly Condition[]): Sql | undefined {
  const all = joined("and", conditions);
  return typeof all === "boolean" ? undefined : all;
}

/** No points are read outside `readable`, whatever the range. */
export function measurementInput(
  query: Query,
  found: readonly Measurement[],
  order: Order,
  readable: Range,
  clock: Clock,
): Input {
  const first = found[0] as Measurement;
  const measurement =
    found.length === 1 ? first : { ...first, fields: new Map(found.flatMap(({ fields }) => [...fields])) };
  const from = [...new Set(found.flatMap(({ devices }) => devices))].map((text) => ({
    text,
    place: query.select.place,
  }));
  const operand = (name: Name): Typed => {
    const type = query.typeOf(name);
    return { sql: type === "unknown" ? NULL : seriesOf(measurement, name, type), type };
  };
  const hasOwnName = measurement.tags.has("_name") || measurement.fields.has("_name");
  const testsName = !hasOwnName && nameTestsIn(query.where).length > 0;
  const where = query.where === undefined || !testsName ? query.where : withMeasurement(query.where, first.name);
  const condition = conditionOf(where, (name) => {
    const own = operand(name);
    // A name that is not a field of this measurement is a tag, which all its series may lack.
    const isTag = name.cast === undefined && own.type === "unknown";
    if (isTag) return { sql: tag(name.name), type: "tag" };
    if (seriesIn(own.sql).length === 0) return { sql: NULL, type: "unknown" };
    return own.type === "tag" ? own : { ...own, types: typesIn(measurement, name.name) };
  });
  const { tags, rows } = typeof condition === "boolean" ? { tags: [], rows: [] } : splitByTags(condition);
  const tagCondition = allOf(tags);
  return {
    operand,
    hasPoints: ({ sql, type }) => type !== "tag" && seriesIn(sql).length > 0,
    read: (range, parts) =>
      condition === false || from.length === 0
        ? undefined
        : treeOf(order, {
            ...parts,
            ...seriesLimits(query),
            ...(tagCondition && { tagCondition }),
            from,
            where: allOf([...timeConditions(inBoth(range, readable), clock), ...rows]),
            byTags: { ...parts.byTags, countsEmptySets: true },
          }),
  };
}

/** `treesIn` translates the subqueries for a range. Their columns have the names of their fields. */
export function subqueryInput(
  query: Query,
  treesIn: (range: Range) => readonly SelectStatement[],
  order: Order,
  keepsOrder: boolean,
): Input {
  const columns = new Set(query.subqueries.flatMap(({ fields }) => fields.map(nameOf)));
  const tagOrEmpty = (name: string): Typed => ({
    sql: callOf("case", [callOf("is null", [tag(name)]), text(""), tag(name)]),
    type: "tag",
  });
  const operand = (name: Name): Typed => {
    const type = query.typeOf(name);
    if (type === "unknown") return { sql: NULL, type };
    if (!columns.has(name.name))
      return type === "tag" ? tagOrEmpty(name.name) : { sql: asType({ sql: NULL, type: "unknown" }, type), type };
    const own = { sql: column(name.name), type: query.typeOf({ kind: "name", name: name.name, place: name.place }) };
    return { sql: asType(own, type), type };
  };
  // Here a tag is just a string, so two missing tags are equal.
  const condition = conditionOf(query.where, (name) =>
    columns.has(name.name) ? operand(name) : { ...tagOrEmpty(name.name), type: "string" },
  );
  return {
    operand,
    hasPoints: ({ sql }) => seriesIn(sql).length > 0,
    read: (range, parts, driving) => {
      const selects = condition === false ? [] : treesIn(range);
      if (selects.length === 0) return undefined;
      const hasValue = driving?.map((one) => callOf("not", [callOf("is null", [one])])) ?? [true];
      return treeOf(order, {
        ...parts,
        ...seriesLimits(query),
        where: allOf([condition, joined("or", hasValue)]),
        byTags: { ...parts.byTags, subqueries: { selects, joins: false, keepsOrder } },
      });
    },
  };
}
