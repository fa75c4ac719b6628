import { firstWhere } from "@ringtide/common";
import type { SelectItem } from "@ringtide/sql";
import { type Column, type ColumnBatch, DataType, emptyColumn, timeAt } from "@ringtide/tsfile";
import type { BoundSelect } from "../bound-select.ts";
import type { WindowEnds } from "../expressions/bound.ts";
import { type RowColumn, type Rows, type Source, WHOLE } from "../model.ts";
import { withColumns } from "../partitions.ts";
import type { WindowSpec } from "../window-spec.ts";
import { type WindowGrid, windowGrid } from "./window-grid.ts";

/** True for `__endTime`. In data-driven windows it is a row's timestamp, and is computed like any aggregate. */
function isWindowEnd({ expression }: SelectItem): boolean {
  return expression.kind === "call" && expression.typed === "__endTime";
}

/** Removes `__endTime` before planning, because the end of a time window is known without reading rows. */
export function withoutWindowEnds(select: BoundSelect): BoundSelect {
  const { timeWindows, groupByRows, items } = select;
  if (timeWindows === undefined || groupByRows !== undefined) return select;
  return { ...select, items: items.filter((item) => !isWindowEnd(item)) };
}

/** Adds the last timestamp of each time window wherever SELECT has `__endTime`. */
export function addWindowEnds(
  rows: Rows,
  { items, groupByRows }: BoundSelect,
  { windows }: Pick<Source, "windows">,
): Rows {
  if (windows === undefined || groupByRows !== undefined || rows.foundNothing === true || !items.some(isWindowEnd))
    return rows;
  const places = [...rows.columns.keys()];
  const placesOf = (item: number) => places.filter((at) => rows.columns[at]?.item === item);
  // The plan's item numbers skip the `__endTime` items.
  let planned = 0;
  const order: (number | SelectItem)[] = placesOf(WHOLE);
  for (const item of items) order.push(...(isWindowEnd(item) ? [item] : placesOf(planned++)));
  const columns = order.map((one): RowColumn => {
    if (typeof one === "number") return rows.columns[one] as RowColumn;
    const name = one.alias ?? "__endTime";
    return { name, key: name, type: DataType.INT64, item: WHOLE, aggregate: undefined };
  });
  return { ...rows, columns, batches: withEnds(rows.batches, order, windowEndsOf(windows)) };
}

async function* withEnds(
  batches: AsyncIterable<ColumnBatch>,
  order: readonly (number | SelectItem)[],
  windowEnds: WindowEnds,
): AsyncGenerator<ColumnBatch> {
  for await (const batch of batches) {
    const ends = windowEnds(batch);
    const columns = order.map((one) => (typeof one === "number" ? (batch.columns[one] as Column) : ends));
    yield withColumns(batch, columns);
  }
}

export function windowEndsOf(windows: WindowSpec): WindowEnds {
  const grid = windowGrid(windows);
  return (batch) => endsOf(batch, grid);
}

function endsOf({ rows, times }: ColumnBatch, grid: WindowGrid): Column {
  if (times === undefined) return emptyColumn(DataType.INT64, rows);
  const values = new BigInt64Array(rows);
  let window = -1;
  for (let row = 0; row < rows; row++) {
    const time = timeAt(times, row);
    // Consecutive rows usually belong to consecutive windows.
    window++;
    if (window >= grid.count || grid.label(window) !== time)
      window = firstWhere(0, grid.count, (one) => grid.label(one) >= time);
    values[row] = grid.last(window);
  }
  return { type: DataType.INT64, values, present: undefined };
}
