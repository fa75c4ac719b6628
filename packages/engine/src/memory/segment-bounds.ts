/* The least and greatest values in a segment of the log. They let a scan skip it like a pack. */

import {
  allocateValues,
  type ColumnStatistics,
  computeStatistics,
  type DataType,
  isBytesType,
  type RowFormat,
  storedType,
  widensTo,
} from "@ringtide/tsfile";
import type { ScannedSeries } from "../scans.ts";
import type { LoggedRows } from "./row-buffer.ts";
import { ListReader, type RowList } from "./row-columns.ts";
import type { Segment } from "./row-log.ts";
import { formatNumberOf } from "./row-pages.ts";

/** The bounds of a segment then take about a byte for each of its rows, at most. */
const ROWS_PER_MEASUREMENT = 256;

/**
 * Returns bounds for a measurement over all rows of a segment, whatever their devices, or undefined if they are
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

function computeBounds(logged: LoggedRows, segment: Segment, series: ScannedSeries): ColumnStatistics | undefined {
  const { pages, formats } = logged;
  const { page, address, places, rows } = segment;
  const addresses: number[] = [];
  const starts: number[] = [];
  const columns: number[] = [];
  const startsOfFormats = new Map<number, readonly number[]>();
  for (let row = 0; row < rows; row++) {
    const format = formatNumberOf(page, places[row] as number);
    let own = startsOfFormats.get(format);
    if (own === undefined) {
      own = columnsOf(logged, format, series)?.map((column) => columns.push(column) - 1);
      if (own === undefined) return undefined;
      startsOfFormats.set(format, own);
    }
    for (const start of own) {
      addresses.push(address + (places[row] as number));
      starts.push(start);
    }
  }
  const list: RowList = {
    pages,
    formats,
    addresses: new Float64Array(addresses),
    starts: new Int32Array(starts),
    columns: new Int16Array(columns),
  };
  const reader = new ListReader(list, allocateValues);
  return computeStatistics(reader.read(0, storedType(series.type), allocateValues), undefined);
}

/** The columns of a format that may have the series. Undefined if one has a type from which it may have been widened. */
function columnsOf(logged: LoggedRows, format: number, { measurement, type }: ScannedSeries): number[] | undefined {
  const { types } = logged.formats[format] as RowFormat;
  const names = logged.layouts[format]?.measurements;
  const named = Array.from(types.keys()).filter((column) => names === undefined || names[column] === measurement);
  if (named.some((column) => widensTo(types[column] as DataType, storedType(type)))) return undefined;
  return named.filter((column) => types[column] === storedType(type));
}
