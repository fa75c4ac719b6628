import { copyRange } from "@ringtide/common";
import type { ColumnFormat, RowFormat } from "@ringtide/tsfile";

/*
 * The buffered rows of all devices lie in shared pages, in the order of arrival. A row is:
 *   [series], u32 page and u16 position of the device's previous row, u32 format number and flags, [text table], body.
 * Its address is that of the link. The body has the time and the values, copied from the row's batch.
 * A run is a sequence of a device's rows with the same series. Only its first row names them, last column first: the u32
 * id of the first column if the ids are consecutive, or else of every column.
 * The text table has a u32 for each TEXT or BLOB: the total length of the texts up to and including that one.
 * So a row of ten doubles takes 98 bytes at full width, and about 22 if it has small decimals.
 */
const FORMAT_AT = 6;
const HEAD_BYTES = 10;
const STARTS_RUN = 1;
const LISTS_IDS = 2;
/** Its time is not after those of all earlier rows in its buffer. */
const IS_LATE = 4;
const FLAG_BITS = 3;

/** A row's address is the number of its page times this, plus its position. A larger row has its own page. */
export const PAGE_BYTES = 64 * 1024;
/** Pages grow with the memtable, because a node may have hundreds of nearly empty ones. */
const MIN_PAGE_BYTES = 512;
const GROWTH = 1 / 4;
/** Approximate memory of a page's objects. */
const PAGE_OVERHEAD_BYTES = 256;

/** The series of a row: the id of the first column if the ids are consecutive, or else the id of each. */
export type RowIds = number | readonly number[];

export function rowIdsOf(ids: readonly number[]): RowIds {
  const first = ids[0] as number;
  return ids.every((id, i) => id === first + i) ? first : ids;
}

export function idAt(ids: RowIds, column: number): number {
  return typeof ids === "number" ? ids + column : (ids[column] as number);
}

/** A row that is about to be stored. */
export interface NewRow {
  /** The start of its era, divided by the length of an era. */
  era: number;
  offset: number;
  format: RowFormat;
  formatNumber: number;
  ids: RowIds;
  /** Its body is at `start` in `memory`. */
  memory: DataView;
  start: number;
}

/** The pages by number. */
export type PageList = readonly (DataView | undefined)[];

function numberOf(address: number): number {
  return (address / PAGE_BYTES) | 0;
}

export function pageOf(pages: PageList, address: number): DataView {
  return pages[numberOf(address)] as DataView;
}

/** The position of a row in its page. */
export function startOf(address: number): number {
  return address & (PAGE_BYTES - 1);
}

/* These functions read the row at position `at` of a page. */

export function previousOf(page: DataView, at: number): number {
  return page.getUint32(at, true) * PAGE_BYTES + page.getUint16(at + 4, true);
}

export function startsRun(page: DataView, at: number): boolean {
  return (page.getUint8(at + FORMAT_AT) & STARTS_RUN) !== 0;
}

export function isLate(page: DataView, at: number): boolean {
  return (page.getUint8(at + FORMAT_AT) & IS_LATE) !== 0;
}

export function formatNumberOf(page: DataView, at: number): number {
  return page.getUint32(at + FORMAT_AT, true) >>> FLAG_BITS;
}

export function formatOf(formats: readonly RowFormat[], page: DataView, at: number): RowFormat {
  return formats[formatNumberOf(page, at)] as RowFormat;
}

export function bodyOf(at: number, format: RowFormat): number {
  return at + HEAD_BYTES + 4 * format.texts.length;
}

/** The position of a value in the page. */
export function positionOf(page: DataView, at: number, format: RowFormat, column: ColumnFormat): number {
  return bodyOf(at, format) + column.position + textBytesBefore(page, at, column);
}

export function textBytesBefore(page: DataView, at: number, { textsBefore }: ColumnFormat): number {
  return textsBefore === 0 ? 0 : page.getUint32(at + HEAD_BYTES + 4 * textsBefore - 4, true);
}

/** The row must start a run. */
export function seriesIdOf(page: DataView, at: number, column: number): number {
  return listsIds(page, at) ? page.getUint32(at - 4 - 4 * column, true) : page.getUint32(at - 4, true) + column;
}

/** The column of a series in a row that starts a run and has `width` columns, or -1. It tries `guess` first. */
export function columnInRun(page: DataView, at: number, width: number, id: number, guess: number): number {
  if (!listsIds(page, at)) {
    const column = id - page.getUint32(at - 4, true);
    return column >= 0 && column < width ? column | 0 : -1;
  }
  if (guess >= 0 && guess < width && page.getUint32(at - 4 - 4 * guess, true) === id) return guess;
  for (let column = 0; column < width; column++) if (page.getUint32(at - 4 - 4 * column, true) === id) return column;
  return -1;
}

export function listsIds(page: DataView, at: number): boolean {
  return (page.getUint8(at + FORMAT_AT) & LISTS_IDS) !== 0;
}

/**
 * Allocates rows in pages, and drops a page when all its rows have been released. A row never changes, and the memory of
 * a page is never used again. So a read can keep `list` without holding up any write.
 */
export class RowPages {
  #pages: (DataView | undefined)[];
  /** By page: the number of its rows that have not been released. */
  readonly #liveRows: number[] = [];
  readonly #freeNumbers: number[] = [];
  /** The page that takes new rows. */
  #current = -1;
  #usedBytes = 0;
  #capacityBytes = 0;
  #sizeBytes = 0;

  /** With `copies`, the rows can only be read. */
  constructor(copies: PageList = []) {
    this.#pages = copies.slice();
  }

  /** Omits the free part of the current page, so that it changes with every row: a flush watches it for new rows. */
  get sizeBytes(): number {
    return this.#sizeBytes - (this.#capacityBytes - this.#usedBytes);
  }

  /** The list keeps all rows that exist now, even after they have been released. */
  get list(): PageList {
    return this.#pages;
  }

  /** Stores a row after the one at `previous`, and returns its address. */
  append(
    previous: number,
    { format, formatNumber, ids, memory, start }: NewRow,
    isRunStart: boolean,
    isLateRow: boolean,
  ): number {
    const isListed = typeof ids !== "number";
    const idBytes = isRunStart ? 4 * (isListed ? ids.length : 1) : 0;
    const bodyBytes = format.sizeAt(memory, start);
    const address = this.#allocate(idBytes + bodyOf(0, format) + bodyBytes) + idBytes;
    const page = pageOf(this.#pages, address);
    const at = startOf(address);
    const flags = (isRunStart ? STARTS_RUN | (isListed ? LISTS_IDS : 0) : 0) | (isLateRow ? IS_LATE : 0);
    for (let i = 0; 4 * i < idBytes; i++) page.setUint32(at - 4 - 4 * i, idAt(ids, i), true);
    link(page, at, previous);
    page.setUint32(at + FORMAT_AT, (formatNumber << FLAG_BITS) | flags, true);
    for (let i = 0, textBytes = 0; i < format.texts.length; i++) {
      textBytes += memory.getUint32(start + (format.texts[i] as ColumnFormat).position + textBytes, true);
      page.setUint32(at + HEAD_BYTES + 4 * i, textBytes, true);
    }
    copyRange(memory, start, start + bodyBytes, page, bodyOf(at, format));
    return address;
  }

  /** Like `append`, for the row at `at` of another page. */
  appendCopy(previous: number, source: DataView, at: number, format: RowFormat): number {
    const idBytes = startsRun(source, at) ? 4 * (listsIds(source, at) ? format.columns.length : 1) : 0;
    const body = bodyOf(at, format);
    const end = body + format.sizeAt(source, body);
    const address = this.#allocate(idBytes + end - at) + idBytes;
    const page = pageOf(this.#pages, address);
    copyRange(source, at - idBytes, end, page, startOf(address) - idBytes);
    link(page, startOf(address), previous);
    return address;
  }

  /** Releases the row at `newest` and those before it, `count` in all. */
  release(newest: number, count: number): void {
    const empty: number[] = [];
    for (let left = count, address = newest; left > 0; left--) {
      const number = numberOf(address);
      this.#liveRows[number] = (this.#liveRows[number] as number) - 1;
      if (this.#liveRows[number] === 0 && number !== this.#current) empty.push(number);
      address = previousOf(pageOf(this.#pages, address), startOf(address));
    }
    if (empty.length > 0) this.#drop(empty);
  }

  #allocate(bytes: number): number {
    if (this.#usedBytes + bytes > this.#capacityBytes) {
      if (bytes > PAGE_BYTES / 8) return this.#addPage(bytes, 1) * PAGE_BYTES;
      if (this.#liveRows[this.#current] === 0) this.#drop([this.#current]);
      this.#capacityBytes = Math.min(PAGE_BYTES, Math.max(MIN_PAGE_BYTES, bytes, Math.ceil(this.#sizeBytes * GROWTH)));
      this.#current = this.#addPage(this.#capacityBytes, 0);
      this.#usedBytes = 0;
    }
    this.#liveRows[this.#current] = (this.#liveRows[this.#current] as number) + 1;
    this.#usedBytes += bytes;
    return this.#current * PAGE_BYTES + this.#usedBytes - bytes;
  }

  #addPage(bytes: number, rows: number): number {
    const number = this.#freeNumbers.pop() ?? this.#pages.length;
    this.#pages[number] = new DataView(new ArrayBuffer(bytes));
    this.#liveRows[number] = rows;
    this.#sizeBytes += bytes + PAGE_OVERHEAD_BYTES;
    return number;
  }

  #drop(numbers: readonly number[]): void {
    // Reads may hold the old list, and new pages will get these numbers.
    this.#pages = this.#pages.slice();
    for (const number of numbers) {
      this.#sizeBytes -= (this.#pages[number] as DataView).byteLength + PAGE_OVERHEAD_BYTES;
      this.#pages[number] = undefined;
      this.#freeNumbers.push(number);
    }
  }
}

function link(page: DataView, at: number, previous: number): void {
  page.setUint32(at, numberOf(previous), true);
  page.setUint16(at + 4, startOf(previous), true);
}
