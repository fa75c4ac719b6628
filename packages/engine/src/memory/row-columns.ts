/* Reads a column from rows of many devices, which lie in the pages of a memtable. */

import { copyRange } from "@ringtide/common";
import {
  type allocateValues,
  type Column,
  type ColumnFormat,
  clearBit,
  columnFromValues,
  DataType,
  type FixedValues,
  fullPresence,
  hasBytes,
  type RowFormat,
  type TextVector,
  type Value,
  valueAs,
  wordsOf,
} from "@ringtide/tsfile";
import {
  bodyOf,
  formatNumberOf,
  PAGE_BYTES,
  type PageList,
  pageOf,
  positionOf,
  startOf,
  textBytesBefore,
} from "./row-pages.ts";

/** Rows of a memtable, with the columns that the wanted series have in each. */
export interface RowList {
  readonly pages: PageList;
  readonly formats: readonly RowFormat[];
  readonly addresses: Float64Array;
  /** A row has a series in the column `columns[starts[row] + series]`, which is -1 if it lacks it. */
  readonly starts: Int32Array;
  readonly columns: readonly number[];
  /** Finds that column for a row whose start is `UNLISTED`. It tries `guess` first. */
  readonly search: (row: number, series: number, guess: number) => number;
}

export const UNLISTED = -1;

/** Returns the list with only these rows. */
export function takeListed(list: RowList, rows: Uint32Array, allocate: typeof allocateValues): RowList {
  const { pages, formats, columns } = list;
  const addresses = allocate(DataType.DOUBLE, rows.length).values as Float64Array;
  const starts = allocate(DataType.INT32, rows.length).values as Int32Array;
  for (let i = 0; i < rows.length; i++) {
    addresses[i] = list.addresses[rows[i] as number] as number;
    starts[i] = list.starts[rows[i] as number] as number;
  }
  const search: RowList["search"] = (row, series, guess) => list.search(rows[row] as number, series, guess);
  return { pages, formats, addresses, starts, columns, search };
}

/** Divides a list into *stretches*: consecutive rows with one page, one format, and the series in the same columns. */
export class ListReader {
  readonly #list: RowList;
  /** The position of each row in its page. */
  readonly #places: Int32Array;
  /** For each stretch. */
  readonly #ends: number[] = [];
  readonly #pages: DataView[] = [];
  readonly #formats: RowFormat[] = [];
  /** The columns of the series that is being read. */
  readonly #columns: Int32Array;

  constructor(list: RowList, allocate: typeof allocateValues) {
    this.#list = list;
    this.#places = allocate(DataType.INT32, list.starts.length).values as Int32Array;
    for (let row = 0; row < list.starts.length; ) row = this.#addStretch(row);
    this.#columns = allocate(DataType.INT32, this.#ends.length).values as Int32Array;
  }

  /** Returns its end. */
  #addStretch(from: number): number {
    const { pages, formats, addresses, starts } = this.#list;
    const places = this.#places;
    const first = addresses[from] as number;
    const page = pageOf(pages, first);
    const pageAddress = first - startOf(first);
    const formatNumber = formatNumberOf(page, startOf(first));
    const start = starts[from] as number;
    const end = start === UNLISTED ? from + 1 : starts.length;
    let row = from;
    for (; row < end && starts[row] === start; row++) {
      const place = (addresses[row] as number) - pageAddress;
      if (place < 0 || place >= PAGE_BYTES || formatNumberOf(page, place | 0) !== formatNumber) break;
      places[row] = place;
    }
    this.#ends.push(row);
    this.#pages.push(page);
    this.#formats.push(formats[formatNumber] as RowFormat);
    return row;
  }

  read(series: number, type: DataType, allocate: typeof allocateValues): Column {
    const present = this.#findColumns(series);
    const out = allocate(type, this.#places.length);
    if (hasBytes(out)) return { type: out.type, values: this.#readTexts(), present };
    return this.#readNumbers(type, out.values)
      ? ({ type, values: out.values, present } as Column)
      : this.#readWidened(type);
  }

  /** Fills `#columns`, and returns the null map. */
  #findColumns(series: number): Uint8Array | undefined {
    const { starts, columns, search } = this.#list;
    const ends = this.#ends;
    let present: Uint8Array | undefined;
    for (let stretch = 0, row = 0, guess = 0; stretch < ends.length; row = ends[stretch++] as number) {
      const start = starts[row] as number;
      const column = start === UNLISTED ? search(row, series, guess) : (columns[start + series] as number);
      this.#columns[stretch] = column;
      guess = column;
      if (column >= 0) continue;
      present ??= fullPresence(starts.length);
      for (; row < (ends[stretch] as number); row++) clearBit(present, row);
    }
    return present;
  }

  /** Returns false if a row has another type. */
  #readNumbers(type: DataType, out: FixedValues): boolean {
    const places = this.#places;
    const ends = this.#ends;
    const target = new DataView(out.buffer, out.byteOffset, out.byteLength);
    const doubles = out instanceof Float64Array ? out : undefined;
    const words = out instanceof BigInt64Array ? wordsOf(out) : undefined;
    const width = out.BYTES_PER_ELEMENT;
    for (let stretch = 0, from = 0; stretch < ends.length; from = ends[stretch++] as number) {
      const number = this.#columns[stretch] as number;
      if (number < 0) continue;
      const to = ends[stretch] as number;
      const page = this.#pages[stretch] as DataView;
      const format = this.#formats[stretch] as RowFormat;
      if (format.types[number] !== type) return false;
      // Rows that leave out values change their format each time, and its objects would miss the cache.
      if (to === from + 1 && format.texts.length === 0) {
        format.widen(number, type, page, bodyOf(places[from] as number, format), target, from * width);
        continue;
      }
      const column = format.columns[number] as ColumnFormat;
      const body = bodyOf(0, format);
      const isPlain = column.isNarrow && column.textsBefore === 0;
      if (isPlain && doubles !== undefined) readDoubles(page, body, column, places, from, to, doubles);
      else if (isPlain && words !== undefined && fitsInt32(column))
        readIntegers(page, body, column, places, from, to, words);
      else
        for (let row = from; row < to; row++) {
          const at = places[row] as number;
          format.widen(number, type, page, at + body + textBytesBefore(page, at, column), target, row * width);
        }
    }
    return true;
  }

  /** Calls `visit` for each row that has the series, with the position of its value. */
  #forEachValue(visit: (row: number, page: DataView, position: number, column: ColumnFormat) => void): void {
    const ends = this.#ends;
    for (let stretch = 0, row = 0; stretch < ends.length; row = ends[stretch++] as number) {
      const number = this.#columns[stretch] as number;
      if (number < 0) continue;
      const page = this.#pages[stretch] as DataView;
      const format = this.#formats[stretch] as RowFormat;
      const column = format.columns[number] as ColumnFormat;
      for (; row < (ends[stretch] as number); row++)
        visit(row, page, positionOf(page, this.#places[row] as number, format, column), column);
    }
  }

  #readTexts(): TextVector {
    const rows = this.#places.length;
    const offsets = new Uint32Array(rows + 1);
    this.#forEachValue((row, page, position) => {
      offsets[row + 1] = page.getUint32(position, true);
    });
    for (let row = 0; row < rows; row++) (offsets[row + 1] as number) += offsets[row] as number;
    const bytes = new Uint8Array(offsets[rows] as number);
    const target = new DataView(bytes.buffer);
    this.#forEachValue((row, page, position) => {
      copyRange(page, position + 4, position + 4 + page.getUint32(position, true), target, offsets[row] as number);
    });
    return { offsets, bytes };
  }

  /** A series may have been widened while its rows are being flushed. */
  #readWidened(type: DataType): Column {
    const values = new Array<Value | undefined>(this.#places.length).fill(undefined);
    this.#forEachValue((row, page, position, column) => {
      values[row] = valueAs(column.valueAt(page, position), type);
    });
    return columnFromValues(type, values);
  }
}

function fitsInt32({ width, base }: ColumnFormat): boolean {
  return width <= 2 && Math.abs(base) < 2 ** 30;
}

/** `body` is the distance from the start of a row to its body. */
function readDoubles(
  page: DataView,
  body: number,
  column: ColumnFormat,
  places: Int32Array,
  from: number,
  to: number,
  out: Float64Array,
): void {
  const { scale } = column;
  const position = body + column.position;
  for (let row = from; row < to; row++) out[row] = column.integerAt(page, (places[row] as number) + position) / scale;
}

function readIntegers(
  page: DataView,
  body: number,
  column: ColumnFormat,
  places: Int32Array,
  from: number,
  to: number,
  words: Int32Array,
): void {
  const { width, baseLow } = column;
  const position = body + column.position;
  for (let row = from; row < to; row++) {
    const at = (places[row] as number) + position;
    const value = baseLow + (width === 1 ? page.getUint8(at) : width === 2 ? page.getUint16(at, true) : 0);
    words[2 * row] = value;
    words[2 * row + 1] = value >> 31;
  }
}
