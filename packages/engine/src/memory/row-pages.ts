import { copyRange } from "@ringtide/common";
import type { PackedValues } from "@ringtide/tsfile";
import type { RowFormat } from "./row-format.ts";

/*
 * The buffered rows of all devices lie in shared pages, in the order of arrival. A row is:
 *   u32 page and u16 position of the device's previous row, u64 time offset (52 bits) and flags, [series], body.
 * A run is a sequence of a device's rows with the same series. Only its first row names them: u32 format, then the u32
 * id of the first column if the ids are consecutive, or else of every column. row-format.ts describes the body.
 * So a row of ten doubles takes 94 bytes.
 */
const TIME_AT = 6;
const FLAGS_AT = 10;
const HEAD_BYTES = 14;
const TIME_MASK = 0xfffff;
const STARTS_RUN = 1 << 20;
const LISTS_IDS = 1 << 21;

/** A row's address is the number of its page times this, plus its position. A larger row has its own page. */
const PAGE_BYTES = 64 * 1024;
/** Pages grow with the memtable, because a node may have hundreds of nearly empty ones. */
const MIN_PAGE_BYTES = 512;
const GROWTH = 1 / 4;
/** Approximate memory of a page's objects. */
const PAGE_OVERHEAD_BYTES = 256;
const TWO_32 = 2 ** 32;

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
  readonly era: number;
  readonly offset: number;
  readonly format: RowFormat;
  readonly ids: RowIds;
  readonly values: PackedValues;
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

export function offsetOf(page: DataView, at: number): number {
  return (page.getInt32(at + FLAGS_AT, true) & TIME_MASK) * TWO_32 + page.getUint32(at + TIME_AT, true);
}

export function startsRun(page: DataView, at: number): boolean {
  return (page.getInt32(at + FLAGS_AT, true) & STARTS_RUN) !== 0;
}

/** The position of the body. `columns` is the number of the row's values. */
export function bodyOf(page: DataView, at: number, columns: number): number {
  const flags = page.getInt32(at + FLAGS_AT, true);
  return at + HEAD_BYTES + ((flags & STARTS_RUN) === 0 ? 0 : 4 + 4 * ((flags & LISTS_IDS) === 0 ? 1 : columns));
}

/** The row must start a run. */
export function formatNumberOf(page: DataView, at: number): number {
  return page.getUint32(at + HEAD_BYTES, true);
}

/** The row must start a run. */
export function seriesIdOf(page: DataView, at: number, column: number): number {
  const idsAt = at + HEAD_BYTES + 4;
  return listsIds(page, at) ? page.getUint32(idsAt + 4 * column, true) : page.getUint32(idsAt, true) + column;
}

export function listsIds(page: DataView, at: number): boolean {
  return (page.getInt32(at + FLAGS_AT, true) & LISTS_IDS) !== 0;
}

/** True if `row` has the series of the run that starts at `at`. */
export function continuesRun(page: DataView, at: number, { format, ids }: NewRow): boolean {
  if (formatNumberOf(page, at) !== format.number) return false;
  if (typeof ids === "number" && !listsIds(page, at)) return seriesIdOf(page, at, 0) === ids;
  for (let i = 0; i < format.types.length; i++) if (seriesIdOf(page, at, i) !== idAt(ids, i)) return false;
  return true;
}

/**
 * Allocates rows in pages, and drops a page when all its rows have been released. A row never changes, and the memory of
 * a page is never used again. So a read can keep `list` without holding up any write.
 */
export class RowPages {
  #pages: (DataView | undefined)[] = [];
  /** By page: the number of its rows that have not been released. */
  readonly #liveRows: number[] = [];
  readonly #freeNumbers: number[] = [];
  /** The page that takes new rows. */
  #current = -1;
  #usedBytes = 0;
  #capacityBytes = 0;
  #sizeBytes = 0;

  /** Omits the free part of the current page, so that it changes with every row: a flush watches it for new rows. */
  get sizeBytes(): number {
    return this.#sizeBytes - (this.#capacityBytes - this.#usedBytes);
  }

  /** The list keeps all rows that exist now, even after they have been released. */
  get list(): PageList {
    return this.#pages;
  }

  /** Stores a row after the one at `previous`, and returns its address. */
  append(previous: number, { offset, format, ids, values }: NewRow, isRunStart: boolean): number {
    const idCount = typeof ids === "number" ? 1 : ids.length;
    const headBytes = isRunStart ? HEAD_BYTES + 4 + 4 * idCount : HEAD_BYTES;
    const address = this.#allocate(headBytes + format.tableBytes + values.end - values.start);
    const page = pageOf(this.#pages, address);
    const at = startOf(address);
    const flags = isRunStart ? STARTS_RUN | (typeof ids === "number" ? 0 : LISTS_IDS) : 0;
    link(page, at, previous);
    page.setUint32(at + TIME_AT, offset >>> 0, true);
    page.setInt32(at + FLAGS_AT, (offset / TWO_32) | flags, true);
    if (isRunStart) {
      page.setUint32(at + HEAD_BYTES, format.number, true);
      for (let i = 0; i < idCount; i++) page.setUint32(at + HEAD_BYTES + 4 + 4 * i, idAt(ids, i), true);
    }
    copyRange(values.memory, values.start, values.end, page, at + headBytes + format.tableBytes);
    if (format.tableBytes > 0) format.writeTable(page, at + headBytes);
    return address;
  }

  /** Like `append`, for the row in the bytes [start, end) of another page. */
  appendCopy(previous: number, source: DataView, start: number, end: number): number {
    const address = this.#allocate(end - start);
    const page = pageOf(this.#pages, address);
    copyRange(source, start, end, page, startOf(address));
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
