/*
 * Completes the aggregates that are measured in seconds. Until here, a duration is a whole number of ticks and a rate
 * is an increase, so that the partial results of series and groups add up exactly.
 */

import { firstWhere } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import { type Column, type ColumnBatch, DataType, hasBit, presenceBytes, setBit, timeAt } from "@ringtide/tsfile";
import { doublesOf } from "../../functions/numbers.ts";
import type { Rows, SecondsStep } from "../../model.ts";
import { mapBatches, partitioned, withColumns } from "../../partitions.ts";
import { intersectRanges } from "../../ranges.ts";
import { type WindowGrid, windowsOrRange } from "../window-grid.ts";
import { cellKeys } from "./rate-spans.ts";

export function convertToSeconds(rows: Rows, { ticksPerSecond, range, windows, rateSpans }: SecondsStep): Rows {
  const grid = windowsOrRange(windows, range);
  const convert = (batch: ColumnBatch): ColumnBatch => {
    let lengths: Float64Array | undefined;
    const columns = batch.columns.map((column, at) => {
      const { aggregate } = rows.columns[at] ?? {};
      if (aggregate === "duration" || aggregate === "duration_if") return divide(column, () => ticksPerSecond);
      if (aggregate !== "rate") return column;
      if (rateSpans !== undefined) {
        const cells = cellKeys(rows.columns, partitioned(batch), at);
        return divide(column, (row) => (rateSpans.get(cells[row] as string) ?? 0) / ticksPerSecond);
      }
      lengths ??= windowLengths(batch, grid, range);
      return divide(column, (row) => (lengths?.[row] as number) / ticksPerSecond);
    });
    return withColumns(batch, columns);
  };
  return { ...rows, batches: mapBatches(rows.batches, convert) };
}

/** Returns the ticks of each row's window that are within the range. */
function windowLengths(batch: ColumnBatch, grid: WindowGrid, range: TimeRange): Float64Array {
  const { times } = partitioned(batch);
  // The devices of a batch have the same windows.
  const known = new Map<number, number>();
  return times.offsets.map((offset, row) => {
    let length = known.get(offset);
    if (length === undefined) {
      const label = timeAt(times, row);
      const window = firstWhere(0, grid.count - 1, (one) => grid.label(one) >= label);
      const { from, to } = intersectRanges(range, { from: grid.first(window), to: grid.last(window) });
      length = Number(to - from + 1n);
      known.set(offset, length);
    }
    return length;
  });
}

/** The result is null unless the divisor is positive. */
function divide(column: Column, divisorOf: (row: number) => number): Column {
  const dividends = doublesOf(column);
  const values = new Float64Array(dividends.length);
  const present = new Uint8Array(presenceBytes(values.length));
  for (let row = 0; row < values.length; row++) {
    const divisor = divisorOf(row);
    if (divisor <= 0 || !hasBit(column.present, row)) continue;
    values[row] = (dividends[row] as number) / divisor;
    setBit(present, row);
  }
  return { type: DataType.DOUBLE, values, present };
}
