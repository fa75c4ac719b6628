/* The least and greatest values in a segment of the log. They let a scan skip it like a pack. */

import { allocateValues, type ColumnStatistics, computeStatistics, isBytesType, storedType } from "@ringtide/tsfile";
import type { ScannedSeries } from "../scans.ts";
import type { LoggedRows } from "./row-buffer.ts";
import { ListReader } from "./row-columns.ts";
import type { Segment } from "./row-log.ts";
import { formatNumberOf } from "./row-pages.ts";

/** The bounds of a segment then take about a byte for each of its rows, at most. */
const ROWS_PER_MEASUREMENT = 256;

/**
 * Returns the statistics of a measurement over all rows of a segment, whatever their devices, or undefined if they are
 * not known. They are computed on first use, and kept with the segment.
 */
export function boundsIn(logged: LoggedRows, segment: Segment, series: ScannedSeries): ColumnStatistics | undefined {
  // The newest segment may still grow.
  if (segment === logged.segments.at(-1) || isBytesType(storedType(series.type))) return undefined;
  const key = `${series.type} ${series.measurement}`;
  const hasRoom = ((segment.bounds?.size ?? 0) + 1) * ROWS_PER_MEASUREMENT <= segment.rows;
  if (hasRoom && segment.bounds?.has(key) !== true)
    segment.bounds = (segment.bounds ?? new Map()).set(key, computeBounds(logged, segment, series));
  return segment.bounds?.get(key);
}

function computeBounds(
  { pages, formats, layouts }: LoggedRows,
  { page, address, places, rows }: Segment,
  { measurement, type }: ScannedSeries,
): ColumnStatistics | undefined {
  const addresses = new Float64Array(rows);
  const starts = new Int32Array(rows);
  const columns: number[] = [];
  const startOfFormat = new Map<number, number>();
  for (let row = 0; row < rows; row++) {
    const format = formatNumberOf(page, places[row] as number);
    let start = startOfFormat.get(format);
    if (start === undefined) {
      const layout = layouts[format];
      if (layout === undefined) return undefined;
      const column = layout.measurements.indexOf(measurement);
      if (column >= 0 && layout.types[column] !== type) return undefined;
      start = columns.push(column) - 1;
      startOfFormat.set(format, start);
    }
    addresses[row] = address + (places[row] as number);
    starts[row] = start;
  }
  const reader = new ListReader({ pages, formats, addresses, starts, columns, search: () => -1 }, allocateValues);
  return computeStatistics(reader.read(0, storedType(type), allocateValues), undefined);
}
