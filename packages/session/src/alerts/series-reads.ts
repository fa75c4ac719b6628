/* Small queries about the series of a rule, which need no values of single rows. */

import { lastNodeOf } from "@ringtide/common";
import { type DialectRules, OWN_RULES } from "@ringtide/query";
import { callOf, type FunctionName, type PathText, type SelectStatement, seriesIn } from "@ringtide/sql";
import { type Column, type TimeVector, timeAt, type Value, valueAt, valuesIn } from "@ringtide/tsfile";
import type { WorkingQuery } from "../queries.ts";
import { pathOf, type Rule, seriesNamed, timeBound, timeRange } from "./definition.ts";

/** A longer list costs more than the rule's patterns. */
export const MAX_LISTED_DEVICES = 200;

const RULES: DialectRules = { ...OWN_RULES, fixesDepth: true, hasNotes: false, requiresSeries: false };

export interface NewestFilter {
  /** The time range `(after, upTo]`. */
  readonly after?: bigint;
  readonly upTo?: bigint;
  /** The devices of interest. If there are many, the others are visited too. */
  readonly devices?: readonly string[];
}

/** Returns each measurement and reference series of WHEN and UNTIL once. */
export function seriesOf({ statement: { when, until } }: Rule): readonly PathText[] {
  return [...new Map([when, until].flatMap(seriesIn).map((path) => [path.text, path])).values()];
}

/** Returns the measurements and reference series whose timestamps tell whether a device is on time. */
export function watchedSeriesOf(rule: Rule): readonly PathText[] {
  const names = new Set(seriesIn(rule.statement.when).map(({ text }) => text));
  // `*` would read every series of a fleet, although SILENT fires without any.
  if (names.size > 1) names.delete("*");
  return seriesOf(rule).filter(({ text }) => names.has(text));
}

/** Returns the pattern of each path of ON with this measurement, or the reference series. */
export function patternsOf(rule: Rule, { text, isReference }: PathText): readonly string[] {
  return isReference ? [text] : rule.statement.paths.map((path) => `${path.text}.${text}`);
}

/** Returns a query that selects this measurement of the rule's devices, or this reference series. */
function selectOf(rule: Rule, { text, isReference }: PathText): SelectStatement {
  const measurement = seriesNamed(isReference ? lastNodeOf(text) : text);
  const { alignByTags: _, tagCondition, ...select } = rule.selectAt(0n, [measurement]);
  return {
    ...select,
    alignByDevice: false,
    ...(isReference ? { from: [pathOf(deviceOf(text))] } : tagCondition && { tagCondition }),
  };
}

/** Visits the newest timestamp of each watched series. SELECT LAST costs the same however long their history is. */
export async function forEachNewest(
  query: WorkingQuery,
  rule: Rule,
  { after, upTo, devices }: NewestFilter,
  visit: (device: string, time: bigint) => void,
): Promise<void> {
  if (devices?.length === 0) return;
  const bounds = [
    ...(after === undefined ? [] : [timeBound(">", after)]),
    ...(upTo === undefined ? [] : [timeBound("<=", upTo)]),
  ];
  const where = bounds.length > 1 ? callOf("and", bounds) : bounds[0];
  for (const series of watchedSeriesOf(rule)) {
    const select = selectOf(rule, series);
    const isListed = devices !== undefined && devices.length <= MAX_LISTED_DEVICES && series.isReference !== true;
    const from = isListed ? devices.map(pathOf) : select.from;
    const { batches } = await query.open({ ...select, last: true, from, where }, { rules: RULES });
    for await (const { rows, times, columns } of batches)
      for (let row = 0; row < rows; row++)
        visit(deviceOf(valueAt(columns[0] as Column, row) as string), timeAt(times as TimeVector, row));
  }
}

/** Returns the newest timestamp of each device that has a point in the range. */
export async function newestTimes(
  query: WorkingQuery,
  rule: Rule,
  filter: NewestFilter,
): Promise<ReadonlyMap<string, bigint>> {
  const times = new Map<string, bigint>();
  await forEachNewest(query, rule, filter, (device, time) => {
    if (time >= (times.get(device) ?? time)) times.set(device, time);
  });
  return times;
}

/** Aggregates a series over all devices in `(after, upTo]`. Returns no value without points, and several for `*`. */
export async function aggregateAll(
  query: WorkingQuery,
  rule: Rule,
  aggregate: FunctionName,
  series: PathText,
  { after, upTo }: { readonly after: bigint; readonly upTo: bigint },
): Promise<readonly Value[]> {
  const select = selectOf(rule, series);
  const items = select.items.map((item) => ({ ...item, expression: callOf(aggregate, [item.expression]) }));
  const oneSet = { ...select, items, where: timeRange(after, upTo), alignByTags: { keys: [] } };
  const { batches } = await query.open(oneSet, { rules: RULES, takesSets: true });
  const values: Value[] = [];
  for await (const { columns } of batches)
    for (const column of columns) values.push(...valuesIn(column).filter((value) => value !== null));
  return values;
}

function deviceOf(series: string): string {
  return series.slice(0, -lastNodeOf(series).length - 1);
}
