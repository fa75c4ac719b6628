/* FILL runs its statement over other ranges, and must recognize the columns there. */

import { matchKey } from "../expressions/matches.ts";
import type { OperandColumn, RowColumn } from "../model.ts";
import { seriesKey } from "../operators/aggregate-columns.ts";

/**
 * The name is not enough: the groups of GROUP BY TAGS share it, and so do the columns of a series below two paths of FROM,
 * in which WHERE may pass different rows. The key depends on where an aggregate is computed.
 */
export function columnIdOf(column: RowColumn): string {
  return JSON.stringify([column.item, column.name, seriesOf(column), matchKey(column.match)]);
}

/** Returns the paths, measurements or level names that a column is computed from. */
export function seriesOf({ key, operands, source, series }: OperandColumn): readonly string[] {
  // The key of a tag group's column may include the other arguments of its aggregate.
  if (series?.tags !== undefined) return [seriesKey(series, [])];
  return source === undefined && operands !== undefined ? operands.flatMap(seriesOf) : [source ?? key];
}
