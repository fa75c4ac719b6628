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
  lastStretch: number;
}

/** A guess of the group that a format has, by the low bits of its number. All readers share it. */
const RECENT_GROUPS = new Int32Array(1024);

/**
 * Divides a list into *stretches*: consecutive rows with one page, one format, and the series in the same columns. Rows
 * that leave out values change their format each time, so it reads all stretches of a format together.
 */
export class ListReader {
  readonly #list: RowList;
  /** The position of each row in its page. */
  readonly #places: Int32Array;
  readonly #groups: Group[] = [];
  /** The first row of each stretch, and then the number of rows. */
  readonly #bounds: number[] = [0];
  /** For each stretch: its page, and the previous one of its group, or -1. */
  readonly #pages: DataView[] = [];
  readonly #previous: number[] = [];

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
    const group = this.#groupOf(formatNumber, start);
    group.lastStretch = this.#previous.push(group.lastStretch) - 1;
    this.#pages.push(page);
    this.#bounds.push(row);
    return row;
  }

  #groupOf(formatNumber: number, start: number): Group {
    const format = this.#list.formats[formatNumber] as RowFormat;
    const slot = formatNumber & (RECENT_GROUPS.length - 1);
    const recent = this.#groups[RECENT_GROUPS[slot] as number];
    if (recent?.format === format && recent.start === start) return recent;
    const group = { format, start, lastStretch: -1 };
    RECENT_GROUPS[slot] = this.#groups.push(group) - 1;
    return group;
  }

  read(series: number, type: DataType, allocate: typeof allocateValues): Column {
    const present = this.#presenceOf(series);
    const out = allocate(type, this.#places.length);
    if (hasBytes(out)) return { type: out.type, values: this.#readTexts(series), present };
    return this.#readNumbers(series, type, out.values)
      ? ({ type, values: out.values, present } as Column)
      : this.#readWidened(series, type);
  }

  #presenceOf(series: number): Uint8Array | undefined {
    const bounds = this.#bounds;
    let present: Uint8Array | undefined;
    for (const { start, lastStretch } of this.#groups) {
      if (this.#list.columns[start + series] !== -1) continue;
      present ??= fullPresence(this.#places.length);
      for (let stretch = lastStretch; stretch >= 0; stretch = this.#previous[stretch] as number)
        for (let row = bounds[stretch] as number; row < (bounds[stretch + 1] as number); row++) clearBit(present, row);
    }
    return present;
  }

  /** Returns false if a row has another type. */
  #readNumbers(series: number, type: DataType, out: FixedValues): boolean {
    const places = this.#places;
    const bounds = this.#bounds;
    const target = new DataView(out.buffer, out.byteOffset, out.byteLength);
    const doubles = out instanceof Float64Array ? out : undefined;
    const words = out instanceof BigInt64Array ? wordsOf(out) : undefined;
    const width = out.BYTES_PER_ELEMENT;
    for (const { format, start, lastStretch } of this.#groups) {
      const number = this.#list.columns[start + series] as number;
      if (number < 0) continue;
      const column = format.columns[number] as ColumnFormat;
      if (column.type !== type) return false;
      const body = bodyOf(0, format);
      const isPlain = column.isNarrow && column.textsBefore === 0;
      const isSmall = isPlain && fitsInt32(column);
      for (let stretch = lastStretch; stretch >= 0; stretch = this.#previous[stretch] as number) {
        const from = bounds[stretch] as number;
        const to = bounds[stretch + 1] as number;
        const page = this.#pages[stretch] as DataView;
        if (isPlain && doubles !== undefined) readDoubles(page, body, column, places, from, to, doubles);
        else if (isSmall && words !== undefined) readIntegers(page, body, column, places, from, to, words);
        else
          for (let row = from; row < to; row++) {
            const at = places[row] as number;
            format.widen(number, type, page, at + body + textBytesBefore(page, at, column), target, row * width);
          }
      }
    }
    return true;
  }

  /** Calls `visit` for each row that has the series, with the position of its value. */
  #forEachValue(
    series: number,
    visit: (row: number, page: DataView, position: number, column: ColumnFormat) => void,
  ): void {
    const bounds = this.#bounds;
    for (const { format, start, lastStretch } of this.#groups) {
      const number = this.#list.columns[start + series] as number;
      if (number < 0) continue;
      const column = format.columns[number] as ColumnFormat;
      for (let stretch = lastStretch; stretch >= 0; stretch = this.#previous[stretch] as number) {
        const page = this.#pages[stretch] as DataView;
        for (let row = bounds[stretch] as number; row < (bounds[stretch + 1] as number); row++)
          visit(row, page, positionOf(page, this.#places[row] as number, format, column), column);
      }
    }
  }

  #readTexts(series: number): TextVector {
    const rows = this.#places.length;
    const offsets = new Uint32Array(rows + 1);
    this.#forEachValue(series, (row, page, position) => {
      offsets[row + 1] = page.getUint32(position, true);
    });
    for (let row = 0; row < rows; row++) (offsets[row + 1] as number) += offsets[row] as number;
    const bytes = new Uint8Array(offsets[rows] as number);
    const target = new DataView(bytes.buffer);
    this.#forEachValue(series, (row, page, position) => {
      copyRange(page, position + 4, position + 4 + page.getUint32(position, true), target, offsets[row] as number);
    });
    return { offsets, bytes };
  }

  /** A series may have been widened while its rows are being flushed. */
  #readWidened(series: number, type: DataType): Column {
    const values = new Array<Value | undefined>(this.#places.length).fill(undefined);
    this.#forEachValue(series, (row, page, position, column) => {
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
