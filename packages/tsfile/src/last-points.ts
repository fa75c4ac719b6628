import { RingtideError } from "@ringtide/common";
import { columnFromValues, emptyColumn, valuesIn } from "./columns.ts";
import { concatBatches, sliceBatch, takeRows } from "./rows.ts";
import { type SeriesType, seriesTypeNamed } from "./series-types.ts";
import { areInOneEra, eraOf, timesFromBigints } from "./times.ts";
import {
  type Column,
  type ColumnBatch,
  DataType,
  MAX_BLOCK_DECODED_BYTES,
  type Point,
  type TextVector,
} from "./types.ts";
import { valueNumber, valueText, valueTexts } from "./value-texts.ts";

/*
 * The wire format of SELECT LAST results, between nodes and to clients. Each row is split into two halves: names and
 * points. The names rarely change from one query to the next, so a receiver that has cached them gets only the points.
 */

export interface LastNames {
  /** A hash of the names alone, so it is valid at any replica, in any cluster and after any restart. */
  readonly digest: bigint;
  /** The path and type as TEXT. Between nodes, the series numbers may follow. */
  readonly batch: ColumnBatch;
  /** The SeriesType of each row. */
  readonly types: Uint8Array;
}

/** Throws FRAME_MALFORMED if the columns are not path and type, and TYPE_MISMATCH for an unknown type name. */
export function lastNamesOf(digest: bigint, { rows, columns }: ColumnBatch): LastNames {
  const [paths, typeNames] = columns;
  if (paths?.type !== DataType.TEXT || typeNames?.type !== DataType.TEXT)
    throw new RingtideError("FRAME_MALFORMED", "the names of last points are missing paths or types");
  const types = new Uint8Array(rows);
  const names = valuesIn(typeNames);
  for (let row = 0; row < rows; row++)
    types[row] = names[row] === names[row - 1] ? (types[row - 1] as number) : seriesTypeNamed(String(names[row]));
  return { digest, batch: { rows, times: undefined, columns }, types };
}

/** Encodes the points: times as INT64, values as DOUBLE, and a TEXT column only if some value is not such a number. */
export function lastPointsOf(series: readonly { readonly type: SeriesType }[], points: readonly Point[]): ColumnBatch {
  const rows = points.length;
  const times = new BigInt64Array(rows);
  const numbers = new Float64Array(rows);
  let texts: (string | undefined)[] | undefined;
  for (let row = 0; row < rows; row++) {
    const { time, value } = points[row] as Point;
    times[row] = time;
    numbers[row] = typeof value === "number" ? value : valueNumber(value);
    if (!Number.isNaN(numbers[row])) continue;
    texts ??= new Array(rows).fill(undefined);
    texts[row] = valueText(series[row]?.type as SeriesType, value);
  }
  const columns: Column[] = [
    { type: DataType.INT64, values: times, present: undefined },
    { type: DataType.DOUBLE, values: numbers, present: undefined },
  ];
  if (texts !== undefined) columns.push(columnFromValues(DataType.TEXT, texts));
  return { rows, times: undefined, columns };
}

const WITH_TEXTS = 3;

/** Concatenates batches from `lastPointsOf`. */
export function concatLastPoints(parts: readonly ColumnBatch[]): ColumnBatch {
  if (parts.every(({ columns }) => columns.length < WITH_TEXTS)) return concatBatches(parts);
  const withTexts = ({ rows, times, columns }: ColumnBatch) => {
    return { rows, times, columns: [...columns, emptyColumn(DataType.TEXT, rows)] };
  };
  return concatBatches(parts.map((part) => (part.columns.length < WITH_TEXTS ? withTexts(part) : part)));
}

/**
 * Joins the two halves into path, value and type as TEXT, the time as INT64, and any further columns of the names.
 * Throws FRAME_MALFORMED if they do not match.
 */
export function lastRowsOf({ batch, types }: LastNames, { rows, columns }: ColumnBatch): ColumnBatch {
  const [times, numbers, texts] = columns;
  const fits = rows === batch.rows && times?.type === DataType.INT64 && numbers?.type === DataType.DOUBLE;
  if (!fits || (texts !== undefined && texts.type !== DataType.TEXT))
    throw new RingtideError("FRAME_MALFORMED", "last points do not match their names");
  const [paths, typeNames, ...others] = batch.columns as [Column, Column, ...Column[]];
  const values = valueTexts(types, numbers.values, texts?.values);
  return { rows, times: undefined, columns: [paths, values, typeNames, times, ...others] };
}

/** Attaches times, in any order, to rows. A batch cannot span eras, so a new one begins wherever the era changes. */
export function withTimesOf(times: BigInt64Array, columns: readonly Column[]): ColumnBatch[] {
  const rows = times.length;
  if (rows === 0) return [];
  if (areInOneEra(times)) return [{ rows, times: timesFromBigints(times), columns }];
  const batches: ColumnBatch[] = [];
  for (let from = 0, to = 1; to <= rows; to++) {
    if (to < rows && eraOf(times[to] as bigint) === eraOf(times[from] as bigint)) continue;
    const part = sliceBatch({ rows, times: undefined, columns }, from, to);
    batches.push({ ...part, times: timesFromBigints(times.subarray(from, to)) });
    from = to;
  }
  return batches;
}

/** Rows of SELECT LAST that name each device and each measurement once. All three batches are without times. */
export interface LastByDevice {
  /** For each run of rows with the same device: its path as TEXT, and the number of rows as INT32. */
  readonly devices: ColumnBatch;
  /** The name and the type of each measurement, as TEXT. */
  readonly measurements: ColumnBatch;
  /** Each row's position in `measurements` as INT32, followed by the columns of `lastPointsOf`. */
  readonly points: ColumnBatch;
}

const DOT = 0x2e;

/** Returns the same columns as `lastRowsOf`. Throws FRAME_MALFORMED if the three parts do not match. */
export function lastRowsByDevice({ devices, measurements, points }: LastByDevice): ColumnBatch {
  const { rows } = points;
  const [positions, ...columns] = points.columns;
  const [paths, counts] = devices.columns;
  if (positions?.type !== DataType.INT32 || paths?.type !== DataType.TEXT || counts?.type !== DataType.INT32)
    throw new RingtideError("FRAME_MALFORMED", "last points are missing their devices or measurements");
  const known = lastNamesOf(0n, measurements);
  const types = new Uint8Array(rows);
  for (let row = 0; row < rows; row++) {
    const type = known.types[positions.values[row] as number];
    if (type === undefined) throw new RingtideError("FRAME_MALFORMED", "a last point has an unknown measurement");
    types[row] = type;
  }
  const [names, typeNames] = measurements.columns as [Column, Column];
  const values = seriesPaths(paths.values, counts.values, names.values as TextVector, positions.values);
  const ofRows = takeRows({ ...measurements, columns: [typeNames] }, new Uint32Array(positions.values));
  const batch: ColumnBatch = {
    ...ofRows,
    columns: [{ type: DataType.TEXT, values, present: undefined }, ...ofRows.columns],
  };
  return lastRowsOf({ digest: 0n, batch, types }, { rows, times: undefined, columns });
}

function seriesPaths(devices: TextVector, counts: Int32Array, names: TextVector, positions: Int32Array): TextVector {
  if (counts.some((count) => count < 1) || counts.reduce((sum, count) => sum + count, 0) !== positions.length)
    throw new RingtideError("FRAME_MALFORMED", "last points do not match their devices");
  const lengthOf = ({ offsets }: TextVector, at: number) => (offsets[at + 1] as number) - (offsets[at] as number);
  const offsets = new Uint32Array(positions.length + 1);
  let sizeBytes = 0;
  for (let run = 0, row = 0; run < counts.length; run++)
    for (const end = row + (counts[run] as number); row < end; row++) {
      sizeBytes += lengthOf(devices, run) + 1 + lengthOf(names, positions[row] as number);
      offsets[row + 1] = sizeBytes;
    }
  if (sizeBytes > MAX_BLOCK_DECODED_BYTES)
    throw new RingtideError("FRAME_MALFORMED", `the paths of last points exceed ${MAX_BLOCK_DECODED_BYTES} bytes`);
  const bytes = new Uint8Array(sizeBytes);
  for (let run = 0, row = 0; run < counts.length; run++)
    for (const end = row + (counts[run] as number); row < end; row++) {
      const dot = copyText(devices, run, bytes, offsets[row] as number);
      bytes[dot] = DOT;
      copyText(names, positions[row] as number, bytes, dot + 1);
    }
  return { offsets, bytes };
}

/** Returns the end of the copy. For texts as short as names, a loop is faster than `set`. */
function copyText({ offsets, bytes }: TextVector, row: number, into: Uint8Array, start: number): number {
  let at = start;
  for (let from = offsets[row] as number, end = offsets[row + 1] as number; from < end; from++)
    into[at++] = bytes[from] as number;
  return at;
}
