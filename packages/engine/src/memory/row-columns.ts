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
  readonly columns: Int16Array;
}

/** Returns the list with only these rows. */
export function takeListed(list: RowList, rows: Uint32Array, allocate: typeof allocateValues): RowList {
  const { pages, formats, columns } = list;
  const addresses = allocate(DataType.DOUBLE, rows.length).values as Float64Array;
  const starts = allocate(DataType.INT32, rows.length).values as Int32Array;
  for (let i = 0; i < rows.length; i++) {
    addresses[i] = list.addresses[rows[i] as number] as number;
    starts[i] = list.starts[rows[i] as number] as number;
  }
  return { pages, formats, addresses, starts, columns };
}

/** The stretches with one format, and the series in the same columns. */
interface Group {
  readonly format: RowFormat;
  readonly start: number;
}

/** For each group, the column in which it has a series. */
type GroupColumns = readonly (ColumnFormat | undefined)[];

/** A guess of the group that a format has, by the low bits of its number. All readers share it. */
const RECENT_GROUPS = new Int32Array(1024);

/**
 * Divides a list into *stretches*: consecutive rows with one page, one format, and the series in the same columns. Rows
 * that leave out values change their format each time, so it looks up a column once for each group of stretches.
 */
export class ListReader {
  readonly #list: RowList;
  /** The position of each row in its page. */
  readonly #places: Int32Array;
  readonly #groups: Group[] = [];
  /** The first row of each stretch, and then the number of rows. */
  readonly #bounds: number[] = [0];
  /** For each stretch: its page, and the number of its group. */
  readonly #pages: DataView[] = [];
  readonly #groupNumbers: number[] = [];

  constructor(list: RowList, allocate: typeof allocateValues) {
    this.#list = list;
    this.#places = allocate(DataType.INT32, list.starts.length).values as Int32Array;
    for (let row = 0; row < list.starts.length; ) row = this.#addStretch(row);
  }

  /** Returns its end. */
  #addStretch(from: number): number {
    const { pages, addresses, starts } = this.#list;
    const places = this.#places;
    const first = addresses[from] as number;
    const page = pageOf(pages, first);
    const pageAddress = first - startOf(first);
    const formatNumber = formatNumberOf(page, startOf(first));
    const start = starts[from] as number;
    let row = from;
    for (; row < starts.length && starts[row] === start; row++) {
      const place = (addresses[row] as number) - pageAddress;
      if (place < 0 || place >= PAGE_BYTES || formatNumberOf(page, place | 0) !== formatNumber) break;
      places[row] = place;
    }
    this.#groupNumbers.push(this.#groupOf(formatNumber, start));
    this.#pages.push(page);
    this.#bounds.push(row);
    return row;
  }

  #groupOf(formatNumber: number, start: number): number {
    const format = this.#list.formats[formatNumber] as RowFormat;
    const slot = formatNumber & (RECENT_GROUPS.length - 1);
    const recent = this.#groups[RECENT_GROUPS[slot] as number];
    const isRecent = recent?.format === format && recent.start === start;
    if (!isRecent) RECENT_GROUPS[slot] = this.#groups.push({ format, start }) - 1;
    return RECENT_GROUPS[slot] as number;
  }

  read(series: number, type: DataType, allocate: typeof allocateValues): Column {
    const columns = this.#groups.map(({ format, start }) => {
      const number = this.#list.columns[start + series] as number;
      return number < 0 ? undefined : format.columns[number];
    });
    if (columns.some((column) => column !== undefined && column.type !== type)) return this.#readWidened(columns, type);
    const present = columns.includes(undefined) ? this.#presenceOf(columns) : undefined;
    const out = allocate(type, this.#places.length);
    if (hasBytes(out)) return { type: out.type, values: this.#readTexts(columns), present };
    this.#readNumbers(series, columns, out.values);
    return { type, values: out.values, present } as Column;
  }

  #presenceOf(columns: GroupColumns): Uint8Array {
    const bounds = this.#bounds;
    const groupNumbers = this.#groupNumbers;
    const present = fullPresence(this.#places.length);
    for (let stretch = 0; stretch < groupNumbers.length; stretch++) {
      if (columns[groupNumbers[stretch] as number] !== undefined) continue;
      for (let row = bounds[stretch] as number; row < (bounds[stretch + 1] as number); row++) clearBit(present, row);
    }
    return present;
  }

  /** It reads the rows in their order, which is mostly that of their memory. */
  #readNumbers(series: number, columns: GroupColumns, out: FixedValues): void {
    const places = this.#places;
    const bounds = this.#bounds;
    const groupNumbers = this.#groupNumbers;
    const target = new DataView(out.buffer, out.byteOffset, out.byteLength);
    const doubles = out instanceof Float64Array ? out : undefined;
    const words = out instanceof BigInt64Array ? wordsOf(out) : undefined;
    const width = out.BYTES_PER_ELEMENT;
    for (let stretch = 0; stretch < groupNumbers.length; stretch++) {
      const column = columns[groupNumbers[stretch] as number];
      if (column === undefined) continue;
      const { format, start } = this.#groups[groupNumbers[stretch] as number] as Group;
      const from = bounds[stretch] as number;
      const to = bounds[stretch + 1] as number;
      const page = this.#pages[stretch] as DataView;
      if (!column.isNarrow && width === 8) copyLongs(page, format, column, places, from, to, target);
      else if (column.isNarrow && doubles !== undefined) readDoubles(page, format, column, places, from, to, doubles);
      else if (words !== undefined && fitsInt32(column)) readIntegers(page, format, column, places, from, to, words);
      else
        for (let row = from, number = this.#list.columns[start + series] as number; row < to; row++) {
          const at = places[row] as number;
          format.widen(
            number,
            column.type,
            page,
            bodyOf(at, format) + textBytesBefore(page, at, column),
            target,
            row * width,
          );
        }
    }
  }

  /** Calls `visit` for each row that has the series, with the position of its value. */
  #forEachValue(
    columns: GroupColumns,
    visit: (row: number, page: DataView, position: number, column: ColumnFormat) => void,
  ): void {
    const bounds = this.#bounds;
    const groupNumbers = this.#groupNumbers;
    for (let stretch = 0; stretch < groupNumbers.length; stretch++) {
      const column = columns[groupNumbers[stretch] as number];
      if (column === undefined) continue;
      const { format } = this.#groups[groupNumbers[stretch] as number] as Group;
      const page = this.#pages[stretch] as DataView;
      for (let row = bounds[stretch] as number; row < (bounds[stretch + 1] as number); row++)
        visit(row, page, positionOf(page, this.#places[row] as number, format, column), column);
    }
  }

  #readTexts(columns: GroupColumns): TextVector {
    const rows = this.#places.length;
    const offsets = new Uint32Array(rows + 1);
    this.#forEachValue(columns, (row, page, position) => {
      offsets[row + 1] = page.getUint32(position, true);
    });
    for (let row = 0; row < rows; row++) (offsets[row + 1] as number) += offsets[row] as number;
    const bytes = new Uint8Array(offsets[rows] as number);
    const target = new DataView(bytes.buffer);
    this.#forEachValue(columns, (row, page, position) => {
      copyRange(page, position + 4, position + 4 + page.getUint32(position, true), target, offsets[row] as number);
    });
    return { offsets, bytes };
  }

  /** A series may have been widened while its rows are being flushed. */
  #readWidened(columns: GroupColumns, type: DataType): Column {
    const values = new Array<Value | undefined>(this.#places.length).fill(undefined);
    this.#forEachValue(columns, (row, page, position, column) => {
      values[row] = valueAs(column.valueAt(page, position), type);
    });
    return columnFromValues(type, values);
  }
}

/** Copying integers keeps all bits, also those of a NaN. */
function copyLongs(
  page: DataView,
  format: RowFormat,
  column: ColumnFormat,
  places: Int32Array,
  from: number,
  to: number,
  out: DataView,
): void {
  for (let row = from; row < to; row++) {
    const at = positionOf(page, places[row] as number, format, column);
    out.setInt32(8 * row, page.getInt32(at, true), true);
    out.setInt32(8 * row + 4, page.getInt32(at + 4, true), true);
  }
}

function fitsInt32({ width, base }: ColumnFormat): boolean {
  return width <= 2 && Math.abs(base) < 2 ** 30;
}

function readDoubles(
  page: DataView,
  format: RowFormat,
  column: ColumnFormat,
  places: Int32Array,
  from: number,
  to: number,
  out: Float64Array,
): void {
  const { scale } = column;
  for (let row = from; row < to; row++)
    out[row] = column.integerAt(page, positionOf(page, places[row] as number, format, column)) / scale;
}

function readIntegers(
  page: DataView,
  format: RowFormat,
  column: ColumnFormat,
  places: Int32Array,
  from: number,
  to: number,
  words: Int32Array,
): void {
  const { width, baseLow } = column;
  for (let row = from; row < to; row++) {
    const at = positionOf(page, places[row] as number, format, column);
    const value = baseLow + (width === 1 ? page.getUint8(at) : width === 2 ? page.getUint16(at, true) : 0);
    words[2 * row] = value;
    words[2 * row + 1] = value >> 31;
  }
}
