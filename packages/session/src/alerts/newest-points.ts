/* Reads the newest timestamps of a rule's series. SELECT LAST costs the same however long their history is. */

import { parentOf } from "@ringtide/common";
import { OWN_RULES } from "@ringtide/query";
import { callOf, type Expression, nodesOfTarget, type PathText, type SelectStatement, seriesIn } from "@ringtide/sql";
import { type Column, type TimeVector, timeAt, valueAt } from "@ringtide/tsfile";
import type { WorkingQuery } from "../queries.ts";
import type { Rule } from "./definition.ts";

/** A longer list costs more than the rule's patterns. */
export const MAX_LISTED_DEVICES = 200;

const RULES = { ...OWN_RULES, fixesDepth: true, hasNotes: false, requiresSeries: false };

export interface NewestFilter {
  /** The time range `(after, upTo]`. */
  readonly after?: bigint;
  readonly upTo?: bigint;
  /** The devices of interest. If there are many, the others are visited too. */
  readonly devices?: readonly string[];
}

/** Returns a SELECT LAST for each measurement and reference series of WHEN. */
export function newestSelects(rule: Rule): readonly SelectStatement[] {
  const paths = new Map(seriesIn(rule.statement.when).map((path) => [path.text, path]));
  // `*` would track every series of a fleet, although SILENT fires without any.
  if (paths.size > 1) paths.delete("*");
  return Array.from(paths.values(), ({ text, isReference }) => {
    const path = pathOf(isReference ? text.slice(deviceOf(text).length + 1) : text);
    const { alignByTags: _, tagCondition, ...select } = rule.selectAt(0n, [{ kind: "series", path }]);
    return {
      ...select,
      last: true,
      alignByDevice: false,
      ...(isReference ? { from: [pathOf(deviceOf(text))] } : tagCondition && { tagCondition }),
    };
  });
}

export async function forEachNewest(
  query: WorkingQuery,
  select: SelectStatement,
  { after, upTo, devices }: NewestFilter,
  visit: (device: string, time: bigint) => void,
): Promise<void> {
  const bounds = [...boundOf(">", after), ...boundOf("<=", upTo)];
  const where = bounds.length > 1 ? callOf("and", bounds) : bounds[0];
  const from = devices !== undefined && devices.length <= MAX_LISTED_DEVICES ? devices.map(pathOf) : select.from;
  const { batches } = await query.open({ ...select, from, where }, { rules: RULES });
  for await (const { rows, times, columns } of batches)
    for (let row = 0; row < rows; row++)
      visit(deviceOf(valueAt(columns[0] as Column, row) as string), timeAt(times as TimeVector, row));
}

export function pathOf(text: string): PathText {
  return { text, place: { offset: 0, length: 0 } };
}

function boundOf(comparison: ">" | "<=", value: bigint | undefined): Expression[] {
  if (value === undefined) return [];
  return [callOf(comparison, [{ kind: "time" }, { kind: "constant", value: { kind: "ticks", value } }])];
}

function deviceOf(series: string): string {
  // Only a quoted name can contain a dot.
  return series.endsWith('"') ? parentOf(nodesOfTarget(series)) : series.slice(0, series.lastIndexOf("."));
}
