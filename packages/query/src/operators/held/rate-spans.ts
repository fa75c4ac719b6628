/*
 * Without a lower bound, a rate refers to the time from the first point of its own counters to their last. A preliminary
 * query with the same grouping finds those times. Its cells are matched by partition, and by series, level or tag group.
 */

import type { TimeRange } from "@ringtide/engine";
import { type ColumnBatch, columnAt, valueAt } from "@ringtide/tsfile";
import type { DialectRules } from "../../api.ts";
import type { MemoryBudget, QueryPacer } from "../../budget.ts";
import { type OperandColumn, type RowColumn, type Rows, WHOLE } from "../../model.ts";
import { type PartitionedBatch, partitioned, startOf } from "../../partitions.ts";
import { hullOf, NO_TIMES } from "../../ranges.ts";
import { seriesKey } from "../aggregate-columns.ts";

/** The estimated memory of an entry of a map, without the characters of its key. */
const ENTRY_BYTES = 64;
const SPANS_ADVICE = "give rate a range, such as WHERE time >= now() - 1d";

/**
 * Takes columns of times, and returns the ticks from the least to the greatest of each cell. With `joinsDevices`, all
 * cells get those of the whole result.
 */
export async function spansOf(
  { columns, batches }: Rows,
  { joinsDevices }: DialectRules,
  budget: MemoryBudget,
  pacer: QueryPacer,
): Promise<ReadonlyMap<string, number>> {
  const spans = new Map<string, number>();
  let whole = NO_TIMES;
  for await (const batch of batches) {
    if (batch.rows === 0) continue;
    for (const [cell, range] of rangesOf(columns, partitioned(batch))) {
      budget.reserve(ENTRY_BYTES + cell.length, SPANS_ADVICE);
      spans.set(cell, Number(range.to - range.from));
      whole = hullOf(whole, range);
    }
    if (pacer.isDue) await pacer.pace();
  }
  if (joinsDevices) for (const cell of spans.keys()) spans.set(cell, Number(whole.to - whole.from));
  return spans;
}

/** All times of a cell are in one row. */
function rangesOf(columns: readonly RowColumn[], batch: PartitionedBatch): ReadonlyMap<string, TimeRange> {
  const ranges = new Map<string, TimeRange>();
  for (const at of columns.keys())
    for (const [row, cell] of cellKeys(columns, batch, at).entries()) {
      const time = valueAt(columnAt(batch, at), row);
      if (typeof time === "bigint") ranges.set(cell, hullOf(ranges.get(cell) ?? NO_TIMES, { from: time, to: time }));
    }
  return ranges;
}

/** Names the series that the aggregate in column `at` has read, for each row. */
export function cellKeys(columns: readonly RowColumn[], batch: PartitionedBatch, at: number): readonly string[] {
  const column = columns[at] as RowColumn;
  const cells = new Array<string>(batch.rows);
  // GROUP BY TAGS has a column for each group at first, and a row that begins with its tags afterward.
  if (columns[0]?.item === WHOLE) return Array.from(cells, (_, row) => `${tagsAt(columns, batch, row)}.${column.key}`);
  for (const [partition, key] of batch.partitions.entries())
    cells.fill(key + counterOf(column), startOf(batch, partition), batch.ends[partition]);
  return cells;
}

function tagsAt(columns: readonly RowColumn[], batch: ColumnBatch, row: number): string {
  const keyCount = columns.findIndex(({ item }) => item !== WHOLE);
  return JSON.stringify(batch.columns.slice(0, keyCount).map((tags) => valueAt(tags, row)));
}

/** The key of a computed column also has the names and parameters of its calls. */
function counterOf({ series, source, operands, key }: OperandColumn): string {
  if (series?.tags !== undefined) return seriesKey(series, []);
  return source ?? (operands?.[0] === undefined ? key : counterOf(operands[0]));
}
