import { copyRange } from "@ringtide/common";
import {
  type BatchRows,
  type Column,
  type ColumnBatch,
  type ColumnValues,
  DataType,
  isBytesType,
  packedValueAt,
  pooledValues,
  presenceBytes,
  setBit,
  sharedMemory,
  sortBatchByTime,
  type TextVector,
  type Value,
} from "@ringtide/tsfile";
import type { Source } from "../sources/source.ts";
import type { RowFormat } from "./row-format.ts";
import {
  bodyOf,
  formatNumberOf,
  listsIds,
  offsetOf,
  type PageList,
  pageOf,
  previousOf,
  RowPages,
  seriesIdOf,
  startOf,
  startsRun,
} from "./row-pages.ts";

/** The maximum number of rows in a buffer. */
export const MAX_BUFFERED_ROWS = 1024;
/** Series are searched one by one in a run with up to this many. */
const FEW_SERIES = 32;
/** Buffers up to this size are decoded together. */
const SMALL_BUFFER_BYTES = 16 * 1024;

/** The state of a device's buffer at one moment. */
export interface BufferState extends Pick<Source, "index" | "seriesIds" | "rows" | "base" | "first" | "last"> {
  readonly types: readonly DataType[];
  readonly pages: PageList;
  readonly formats: readonly RowFormat[];
  /** The address of the row that was added last. */
  readonly newest: number;
  /** The address of the most recently added row whose time is `last`. */
  readonly latest: number;
  /** The format of all rows, if they are one run. */
  readonly onlyFormat: RowFormat | undefined;
  /** See `Source.decodedBytes`. */
  readonly columnBytes: number;
}

/** The rows [from, to) have the same series. */
interface Run {
  readonly from: number;
  readonly to: number;
  readonly format: RowFormat;
  /** The column of each series, by id. Built only when a wide run is read in another order. */
  columns: ReadonlyMap<number, number> | undefined;
}

/* All buffers share these arrays, because reading a buffer never yields. */
/** The address of each row, oldest first. */
const addresses = new Float64Array(MAX_BUFFERED_ROWS);
/** For each row, the position of one column's value in its page, or -1. */
const positions = new Int32Array(MAX_BUFFERED_ROWS);

/** The rows that a buffer had when a read began. It is a class because a fleet query creates one per device. */
export class BufferedRows implements Source {
  readonly index: number;
  readonly seriesIds: readonly number[];
  readonly rows: number;
  readonly base: bigint;
  readonly first: number;
  readonly last: number;
  readonly #state: BufferState;

  constructor(state: BufferState) {
    this.#state = state;
    this.index = state.index;
    this.seriesIds = state.seriesIds;
    this.rows = state.rows;
    this.base = state.base;
    this.first = state.first;
    this.last = state.last;
  }

  statistics(): undefined {
    return undefined;
  }

  decodedBytes(): number {
    return this.#state.columnBytes;
  }

  type(column: number): DataType {
    return this.#state.types[column] as DataType;
  }

  valueAtLast(column: number): Value | undefined {
    const { pages, latest, onlyFormat } = this.#state;
    let [format, own] = [onlyFormat, column];
    if (format === undefined) {
      let start = latest;
      while (!startsRun(pageOf(pages, start), startOf(start))) start = previousOf(pageOf(pages, start), startOf(start));
      addresses[0] = start;
      const run = this.#runOf(0, 1);
      [format, own] = [run.format, this.#columnIn(run, column)];
      if (own < 0) return undefined;
    }
    const page = pageOf(pages, latest);
    const at = format.positionOf(page, bodyOf(page, startOf(latest), format.types.length), own);
    return packedValueAt(this.type(column), page, at);
  }

  load(columns: readonly number[]): Promise<ColumnBatch> {
    return Promise.resolve(this.#ownBatch(columns));
  }

  decode(columns: readonly number[]): ColumnBatch {
    return this.#batchOf(columns, pooledValues);
  }

  /** All columns, with one row per time in ascending order. */
  toBatch(): ColumnBatch {
    return this.#ownBatch(this.seriesIds.map((_, column) => column));
  }

  /** The same rows in pages of their own. */
  copy(): BufferedRows {
    const state = this.#state;
    const own = new RowPages();
    let [newest, latest] = [0, 0];
    for (const { from, to, format } of this.#readRuns())
      for (let row = from; row < to; row++) {
        const address = addresses[row] as number;
        const [page, at] = [pageOf(state.pages, address), startOf(address)];
        const width = format.types.length;
        newest = own.appendCopy(newest, page, at, format.positionOf(page, bodyOf(page, at, width), width));
        if (address === state.latest) latest = newest;
      }
    return new BufferedRows({ ...state, pages: own.list, newest, latest });
  }

  /**
   * Decodes all columns of many small buffers into a few batches, device after device. The result has no rows for a
   * buffer that is large, has several runs, or is out of order. The batches are only for short-lived use.
   */
  static decodeTogether(all: readonly (BufferedRows | undefined)[]): readonly (BatchRows | undefined)[] {
    const decoded = new Array<BatchRows | undefined>(all.length);
    const groups = new Map<RowFormat, { readonly places: number[]; rows: number }>();
    const decode = (places: readonly number[]) => {
      const parts = BufferedRows.#decodeAll(places.map((place) => all[place] as BufferedRows));
      for (let i = 0; i < places.length; i++) decoded[places[i] as number] = parts[i];
    };
    for (let place = 0; place < all.length; place++) {
      const one = all[place];
      if (one === undefined) continue;
      const { onlyFormat: format, rows, columnBytes } = one.#state;
      if (format === undefined || columnBytes * format.types.length > SMALL_BUFFER_BYTES) continue;
      let group = groups.get(format);
      if (group === undefined || group.rows + rows > MAX_BUFFERED_ROWS) {
        if (group !== undefined) decode(group.places);
        group = { places: [], rows: 0 };
        groups.set(format, group);
      }
      group.places.push(place);
      group.rows += rows;
    }
    for (const { places } of groups.values()) decode(places);
    return decoded;
  }

  /** The buffers have one format and the same pages. */
  static #decodeAll(all: readonly BufferedRows[]): (BatchRows | undefined)[] {
    const states = all.map((one) => one.#state);
    const { pages, onlyFormat, types } = states[0] as BufferState;
    const format = onlyFormat as RowFormat;
    const rows = readAddresses(states);
    const offsets = offsetsAt(pages, rows, pooledValues);
    const columns = types.every((type) => type === DataType.DOUBLE)
      ? doubleColumns(pages, rows, types.length)
      : anyColumns(pages, rows, format);
    let batch: ColumnBatch | undefined;
    let to = 0;
    return states.map(({ rows: own, base }) => {
      const from = to;
      to += own;
      for (let row = from + 1; row < to; row++)
        if ((offsets[row] as number) <= (offsets[row - 1] as number)) return undefined;
      if (batch?.times?.base !== base) batch = { rows, times: { base, offsets }, columns };
      return { batch, from, to };
    });
  }

  /** A batch that shares no memory with others, so it may be kept. */
  #ownBatch(columns: readonly number[]): ColumnBatch {
    const types = [DataType.DOUBLE, ...columns.map((column) => this.type(column))];
    return this.#batchOf(columns, sharedMemory(types, this.rows));
  }

  #batchOf(wanted: readonly number[], allocate: typeof pooledValues): ColumnBatch {
    const { rows, base, pages } = this.#state;
    const runs = this.#readRuns();
    const offsets = offsetsAt(pages, rows, allocate);
    const columns = wanted.map((column) => this.#column(runs, column, allocate));
    return sortBatchByTime({ rows, times: { base, offsets }, columns });
  }

  /** Fills `addresses`. */
  #readRuns(): readonly Run[] {
    const { pages, rows, newest } = this.#state;
    const runs: Run[] = [];
    for (let row = rows - 1, end = rows, address = newest; row >= 0; row--) {
      const page = pageOf(pages, address);
      const at = startOf(address);
      addresses[row] = address;
      if (startsRun(page, at)) {
        runs.push(this.#runOf(row, end));
        end = row;
      }
      address = previousOf(page, at);
    }
    return runs.reverse();
  }

  #runOf(from: number, to: number): Run {
    const { pages, formats } = this.#state;
    const address = addresses[from] as number;
    const format = formats[formatNumberOf(pageOf(pages, address), startOf(address))] as RowFormat;
    return { from, to, format, columns: undefined };
  }

  /** Returns the position of one of the source's columns within the rows of a run, or -1. */
  #columnIn(run: Run, column: number): number {
    if (this.#state.onlyFormat !== undefined) return column;
    const address = addresses[run.from] as number;
    const page = pageOf(this.#state.pages, address);
    const at = startOf(address);
    const id = this.seriesIds[column] as number;
    const width = run.format.types.length;
    const guess = listsIds(page, at) ? column : id - seriesIdOf(page, at, 0);
    if (guess >= 0 && guess < width && seriesIdOf(page, at, guess) === id) return guess;
    if (!listsIds(page, at)) return -1;
    if (width > FEW_SERIES) {
      run.columns ??= new Map(run.format.types.map((_, own) => [seriesIdOf(page, at, own), own]));
      return run.columns.get(id) ?? -1;
    }
    for (let own = 0; own < width; own++) if (seriesIdOf(page, at, own) === id) return own;
    return -1;
  }

  #column(runs: readonly Run[], column: number, allocate: typeof pooledValues): Column {
    const { rows, pages } = this.#state;
    const type = this.type(column);
    let hasAll = true;
    for (const run of runs) {
      const { from, to, format } = run;
      const own = this.#columnIn(run, column);
      if (own < 0) {
        hasAll = false;
        positions.fill(-1, from, to);
        continue;
      }
      for (let row = from; row < to; row++) {
        const address = addresses[row] as number;
        const page = pageOf(pages, address);
        positions[row] = format.positionOf(page, bodyOf(page, startOf(address), format.types.length), own);
      }
    }
    const values = isBytesType(type) ? textsAt(pages, rows) : numbersAt(pages, rows, allocate(type, rows));
    return { type, values, present: hasAll ? undefined : presenceOf(rows) } as Column;
  }
}

/**
 * Fills `addresses` with the rows of several buffers, and returns their number. Nearly every row misses the CPU's
 * caches. Following all chains side by side lets those misses overlap.
 */
function readAddresses(states: readonly BufferState[]): number {
  const { pages } = states[0] as BufferState;
  let [total, most] = [0, 0];
  for (const { rows, newest } of states) {
    total += rows;
    addresses[total - 1] = newest;
    most = Math.max(most, rows);
  }
  for (let step = 1; step < most; step++)
    for (let i = 0, end = 0; i < states.length; i++) {
      const { rows } = states[i] as BufferState;
      end += rows;
      if (step >= rows) continue;
      const address = addresses[end - step] as number;
      addresses[end - step - 1] = previousOf(pageOf(pages, address), startOf(address));
    }
  return total;
}

/* These functions read the values that `addresses` and `positions` point to. */

function offsetsAt(pages: PageList, rows: number, allocate: typeof pooledValues): Float64Array {
  const offsets = allocate(DataType.DOUBLE, rows).values as Float64Array;
  for (let row = 0; row < rows; row++) {
    const address = addresses[row] as number;
    offsets[row] = offsetOf(pageOf(pages, address), startOf(address));
  }
  return offsets;
}

function bodiesAt(pages: PageList, rows: number, columns: number): Int32Array {
  const bodies = pooledValues(DataType.INT32, rows).values as Int32Array;
  for (let row = 0; row < rows; row++) {
    const address = addresses[row] as number;
    bodies[row] = bodyOf(pageOf(pages, address), startOf(address), columns);
  }
  return bodies;
}

function anyColumns(pages: PageList, rows: number, format: RowFormat): Column[] {
  const bodies = bodiesAt(pages, rows, format.types.length);
  return format.types.map((type, column) => {
    for (let row = 0; row < rows; row++)
      positions[row] = format.positionOf(pageOf(pages, addresses[row] as number), bodies[row] as number, column);
    const values = isBytesType(type) ? textsAt(pages, rows) : numbersAt(pages, rows, pooledValues(type, rows));
    return { type, values, present: undefined } as Column;
  });
}

/** Line protocol sends mostly such rows. Reading them row by row visits each row's page only once. */
function doubleColumns(pages: PageList, rows: number, count: number): Column[] {
  const all = Array.from({ length: count }, () => pooledValues(DataType.DOUBLE, rows).values as Float64Array);
  for (let row = 0; row < rows; row++) {
    const address = addresses[row] as number;
    const page = pageOf(pages, address);
    const body = bodyOf(page, startOf(address), count);
    for (let column = 0; column < count; column++)
      (all[column] as Float64Array)[row] = page.getFloat64(body + 8 * column, true);
  }
  return all.map((values) => ({ type: DataType.DOUBLE, values, present: undefined }));
}

function presenceOf(rows: number): Uint8Array {
  const present = new Uint8Array(presenceBytes(rows));
  for (let row = 0; row < rows; row++) if (positions[row] !== -1) setBit(present, row);
  return present;
}

function numbersAt(pages: PageList, rows: number, out: ColumnValues): ColumnValues["values"] {
  for (let row = 0; row < rows; row++) {
    const at = positions[row] as number;
    if (at < 0) continue;
    const page = pageOf(pages, addresses[row] as number);
    if (out.type === DataType.DOUBLE) out.values[row] = page.getFloat64(at, true);
    else if (out.type === DataType.FLOAT) out.values[row] = page.getFloat32(at, true);
    else if (out.type === DataType.INT64) out.values[row] = page.getBigInt64(at, true);
    else if (out.type === DataType.INT32) out.values[row] = page.getInt32(at, true);
    else if (out.type === DataType.BOOLEAN) out.values[row] = page.getUint8(at);
  }
  return out.values;
}

function textsAt(pages: PageList, rows: number): TextVector {
  const offsets = new Uint32Array(rows + 1);
  for (let row = 0; row < rows; row++) {
    const at = positions[row] as number;
    const length = at < 0 ? 0 : pageOf(pages, addresses[row] as number).getUint32(at, true);
    offsets[row + 1] = (offsets[row] as number) + length;
  }
  const bytes = new Uint8Array(offsets[rows] as number);
  const target = new DataView(bytes.buffer);
  for (let row = 0; row < rows; row++) {
    const [start, at] = [(positions[row] as number) + 4, offsets[row] as number];
    copyRange(pageOf(pages, addresses[row] as number), start, start + (offsets[row + 1] as number) - at, target, at);
  }
  return { offsets, bytes };
}
