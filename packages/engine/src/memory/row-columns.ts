/* Reads a column from rows of many devices, which lie in the pages of a memtable. */

import { copyRange } from "@ringtide/common";
import {
  type allocateValues,
  type Column,
  type ColumnFormat,
  columnFromValues,
  type DataType,
  emptyColumn,
  type FixedValues,
  hasBytes,
  presenceBytes,
  type RowFormat,
  setBit,
  type TextVector,
  type Value,
  valueAs,
  wordsOf,
} from "@ringtide/tsfile";
import { bodyOf, positionOf, textBytesBefore } from "./row-pages.ts";

/** Consecutive rows of a list that have one page and one format, and the wanted series in the same columns. */
export interface Stretch {
  readonly page: DataView;
  readonly format: RowFormat;
  /** The column of each wanted series, or -1. */
  readonly columns: readonly number[];
  /** The end of its rows in the list. They begin where the previous stretch ends. */
  to: number;
}

export interface RowList {
  readonly stretches: readonly Stretch[];
  /** The position of each row in its page. */
  readonly places: Uint16Array;
}

/** Returns the list with only these rows, which ascend. */
export function takeListed({ stretches, places }: RowList, rows: Uint32Array): RowList {
  const taken: Stretch[] = [];
  const own = new Uint16Array(rows.length);
  let next = 0;
  for (const { page, format, columns, to } of stretches) {
    const from = next;
    for (; next < rows.length && (rows[next] as number) < to; next++)
      own[next] = places[rows[next] as number] as number;
    if (next > from) taken.push({ page, format, columns, to: next });
  }
  return { stretches: taken, places: own };
}

export function readListed(list: RowList, series: number, type: DataType, allocate: typeof allocateValues): Column {
  const { stretches, places } = list;
  let found = 0;
  for (const { format, columns } of stretches) {
    const column = columns[series] as number;
    if (column < 0) continue;
    if (format.types[column] !== type) return readWidened(list, series, type);
    found++;
  }
  if (found === 0) return emptyColumn(type, places.length);
  const out = allocate(type, places.length);
  const values = hasBytes(out) ? readTexts(list, series) : readNumbers(list, series, type, out.values);
  return { type, values, present: found === stretches.length ? undefined : presenceOf(list, series) } as Column;
}

function presenceOf({ stretches, places }: RowList, series: number): Uint8Array {
  const present = new Uint8Array(presenceBytes(places.length));
  let row = 0;
  for (const { columns, to } of stretches) for (; row < to; row++) if (columns[series] !== -1) setBit(present, row);
  return present;
}

function readNumbers({ stretches, places }: RowList, series: number, type: DataType, out: FixedValues): FixedValues {
  const target = new DataView(out.buffer, out.byteOffset, out.byteLength);
  const words = out instanceof BigInt64Array ? wordsOf(out) : undefined;
  const width = out.BYTES_PER_ELEMENT;
  let from = 0;
  for (const stretch of stretches) {
    const { page, format, columns, to } = stretch;
    const number = columns[series] as number;
    const column = number < 0 ? undefined : format.columns[number];
    const isPlain = column?.isNarrow === true && column.textsBefore === 0;
    if (isPlain && out instanceof Float64Array) readDoubles(stretch, column, places, from, out);
    else if (isPlain && words !== undefined && fitsInt32(column)) readIntegers(stretch, column, places, from, words);
    else if (column !== undefined)
      for (let row = from; row < to; row++) {
        const at = places[row] as number;
        format.widen(number, type, page, bodyOf(at, format) + textBytesBefore(page, at, column), target, row * width);
      }
    from = to;
  }
  return out;
}

function fitsInt32({ width, base }: ColumnFormat): boolean {
  return width <= 2 && Math.abs(base) < 2 ** 30;
}

function readDoubles(
  stretch: Stretch,
  column: ColumnFormat,
  places: Uint16Array,
  from: number,
  out: Float64Array,
): void {
  const { page, format, to } = stretch;
  const { scale } = column;
  const position = bodyOf(0, format) + column.position;
  for (let row = from; row < to; row++) out[row] = column.integerAt(page, (places[row] as number) + position) / scale;
}

function readIntegers(
  stretch: Stretch,
  column: ColumnFormat,
  places: Uint16Array,
  from: number,
  words: Int32Array,
): void {
  const { page, format, to } = stretch;
  const { width } = column;
  const base = column.base | 0;
  const position = bodyOf(0, format) + column.position;
  for (let row = from; row < to; row++) {
    const at = (places[row] as number) + position;
    const value = base + (width === 1 ? page.getUint8(at) : width === 2 ? page.getUint16(at, true) : 0);
    words[2 * row] = value;
    words[2 * row + 1] = value >> 31;
  }
}

/** Calls `visit` for each row that has the series, with the position of its value. */
function forEachValue(
  { stretches, places }: RowList,
  series: number,
  visit: (row: number, page: DataView, position: number, column: ColumnFormat) => void,
): void {
  let row = 0;
  for (const { page, format, columns, to } of stretches) {
    const column = format.columns[columns[series] as number];
    if (column === undefined) row = to;
    else for (; row < to; row++) visit(row, page, positionOf(page, places[row] as number, format, column), column);
  }
}

function readTexts(list: RowList, series: number): TextVector {
  const rows = list.places.length;
  const offsets = new Uint32Array(rows + 1);
  forEachValue(list, series, (row, page, position) => {
    offsets[row + 1] = page.getUint32(position, true);
  });
  for (let row = 0; row < rows; row++) (offsets[row + 1] as number) += offsets[row] as number;
  const bytes = new Uint8Array(offsets[rows] as number);
  const target = new DataView(bytes.buffer);
  forEachValue(list, series, (row, page, position) => {
    copyRange(page, position + 4, position + 4 + page.getUint32(position, true), target, offsets[row] as number);
  });
  return { offsets, bytes };
}

/** A series may have been widened while its rows are being flushed. */
function readWidened(list: RowList, series: number, type: DataType): Column {
  const values = new Array<Value | undefined>(list.places.length).fill(undefined);
  forEachValue(list, series, (row, page, position, column) => {
    values[row] = valueAs(column.valueAt(page, position), type);
  });
  return columnFromValues(type, values);
}
