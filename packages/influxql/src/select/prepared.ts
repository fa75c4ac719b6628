/*
 * Spares a repeated SELECT most of its checks and its translation. Its parameters are all in WHERE, so only that is
 * translated again. The rest depends on the names of the measurement, and is kept only as long as these are cached.
 */

import { preparedKeyOf, type SelectStatement } from "@ringtide/sql";
import type { Expression, Select } from "../ast.ts";
import type { Context, Measurement } from "../context.ts";
import { namesToKnow, type Query } from "./query.ts";
import { splitWhere } from "./time-range.ts";
import { withConditionOf } from "./translate.ts";

/** A statement over one measurement. Without a tree, it cannot have rows. */
interface Translated {
  readonly query: Query;
  readonly tree: SelectStatement | undefined;
}

const PREPARED = new WeakMap<Measurement, WeakMap<object, Translated & { readonly tree: SelectStatement }>>();

/** Returns what `queryOf` and `translate` would, or undefined if they must run. */
export function preparedTranslation(select: Select, context: Context): Translated | undefined {
  const key = preparedKeyOf(select);
  const [source] = select.sources;
  if (key === undefined || source?.kind !== "measurement") return undefined;
  const measurement = context.names.cached(source, []);
  const earlier = measurement && PREPARED.get(measurement)?.get(key);
  if (measurement === undefined || earlier === undefined) return undefined;
  const { now, precision } = context;
  const { range, rest: where } = splitWhere(select.where, { now, precision, zone: select.zone });
  const hasSameStart = (range.from === undefined) === (earlier.query.range.from === undefined);
  if (!hasSameStart || !hasAllNames(measurement, where === undefined ? [] : [where], [])) return undefined;
  const query = { ...earlier.query, select, range, where };
  return { query, tree: withConditionOf(query, measurement.name, earlier.tree, context) };
}

/** Keeps a translation if the range and the condition decide nothing but what `withConditionOf` replaces. */
export function keepTranslation(query: Query, tree: SelectStatement): void {
  const { select, measurements } = query;
  const key = preparedKeyOf(select);
  const [measurement, other] = Array.from(measurements.values()).flat();
  if (key === undefined || measurement === undefined || other !== undefined || select.sources.length > 1) return;
  const { subqueries, rowTime, pick } = tree.alignByTags ?? {};
  if ((subqueries ?? rowTime ?? pick) !== undefined) return;
  const written = select.fields.map(({ expression }) => expression);
  if ([...written, ...select.dimensions].some(readsClock) || !hasAllNames(measurement, written, select.dimensions))
    return;
  const ofMeasurement = PREPARED.get(measurement) ?? new WeakMap();
  PREPARED.set(measurement, ofMeasurement.set(key, { query, tree }));
}

/** A wildcard or an unknown name needs the current names, which may be more than the cached ones. */
function hasAllNames(
  { tags, fields }: Measurement,
  expressions: readonly Expression[],
  dimensions: readonly Expression[],
): boolean {
  return namesToKnow(expressions, dimensions)?.every((name) => tags.has(name) || fields.has(name)) === true;
}

function readsClock(expression: Expression): boolean {
  if (expression.kind === "binary") return readsClock(expression.left) || readsClock(expression.right);
  return expression.kind === "call" && (expression.name === "now" || expression.inputs.some(readsClock));
}
