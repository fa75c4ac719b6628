import { copyRange } from "@ringtide/common";
import {
  type BatchRows,
  type Column,
  type ColumnBatch,
  type ColumnFormat,
  DataType,
  isBytesType,
  pooledValues,
  presenceBytes,
  type RowFormat,
  setBit,
  sortBatchByTime,
  type TextVector,
  timeOrder,
  type Value,
  valuesOver,
  widthOf,
} from "@ringtide/tsfile";
import type { Source } from "../sources/source.ts";
import {
  bodyOf,
  formatOf,
  listsIds,
  type PageList,
  pageOf,
  positionOf,
  previousOf,
  RowPages,
  seriesIdOf,
  startOf,
  startsRun,
  textBytesBefore,
} from "./row-pages.ts";

/** The maximum number of rows in a buffer. */
export const MAX_BUFFERED_ROWS = 1024;
/** Series are searched one by one in a run with up to this many. */
const FEW_SERIES = 32;
/** An insertion sort moves a row by at most this many places. */
const FEW_PLACES = 16;
/** The maximum number of rows in the buffers that are decoded together. */
export const MAX_DECODED_ROWS = 8 * MAX_BUFFERED_ROWS;

/** The state of a device's buffer at one moment. */
export interface BufferState extends Pick<Source, "index" | "seriesIds" | "rows" | "base" | "first" | "last"> {
  readonly types: readonly DataType[];
  readonly pages: PageList;
  readonly formats: readonly RowFormat[];
  /** The address of the row that was added last. */
  readonly newest: number;
  /** The address of the most recently added row whose time is `last`. */
  readonly latest: number;
  /** Set if all rows are one run; see `RowFormat.typesKey`. */
  readonly typesKey: string | undefined;
  /** See `Source.decodedBytes`. */
  readonly columnBytes: number;
}

/** The rows from the end of the previous run up to `to` have the same series. */
interface Run {
  readonly to: number;
  /** For each wanted column, its position in these rows, or -1. */
  readonly columns: readonly number[];
}

/** The address of each row, oldest first. All buffers share it, because reading a buffer never yields. */
const addresses = new Float64Array(MAX_DECODED_ROWS);
/** The positions in `addresses`, roughly in order of arrival. Rows that arrived together share a page and a format. */
const visits = new Int32Array(MAX_DECODED_ROWS);
const rowTimes = new Float64Array(MAX_DECODED_ROWS);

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
    const { pages, formats, latest, typesKey } = this.#state;
    let own = column;
    if (typesKey === undefined) {
      let start = latest;
      while (!startsRun(pageOf(pages, start), startOf(start))) start = previousOf(pageOf(pages, start), startOf(start));
      own = this.#columnsIn(start, [column])[0] as number;
    }
    const page = pageOf(pages, latest);
    const format = formatOf(formats, page, startOf(latest));
    const stored = format.columns[own];
    return stored?.valueAt(page, positionOf(page, startOf(latest), format, stored));
  }

  /** The batch shares no memory with others, so it may be kept. */
  load(columns: readonly number[]): Promise<ColumnBatch> {
    return Promise.resolve(this.#batchOf(columns, false));
  }

  decode(columns: readonly number[]): ColumnBatch {
    return this.#batchOf(columns, true);
  }

  /** All columns, with one row per time in ascending order. */
  toBatch(): ColumnBatch {
    return this.#batchOf(Array.from(this.seriesIds.keys()), false);
  }

  /** The same rows in pages of their own. */
  copy(): BufferedRows {
    const state = this.#state;
    const own = new RowPages();
    let newest = 0;
    let latest = 0;
    for (const address of addresses.subarray(0, readAddresses([state]))) {
      const page = pageOf(state.pages, address);
      newest = own.appendCopy(newest, page, startOf(address), formatOf(state.formats, page, startOf(address)));
      if (address === state.latest) latest = newest;
    }
    return new BufferedRows({ ...state, pages: own.list, newest, latest });
  }

  /**
   * Decodes all columns of several buffers into a few batches, device after device. The result has no rows for a buffer
   * that has several runs, or two rows with one time. The batches are only for short-lived use.
   */
  static decodeTogether(all: readonly (BufferedRows | undefined)[]): readonly (BatchRows | undefined)[] {
    const decoded = new Array<BatchRows | undefined>(all.length);
    const states = all.map((one) => (one === undefined ? undefined : one.#state));
    for (const [typesKey, places] of Map.groupBy(states.keys(), (place) => states[place]?.typesKey)) {
      if (typesKey === undefined) continue;
      const parts = decodeAll(places.map((place) => states[place] as BufferState));
      for (let i = 0; i < places.length; i++) decoded[places[i] as number] = parts[i];
    }
    return decoded;
  }

  /** True if `decodeColumns` can take both buffers. */
  decodesWith(other: BufferedRows): boolean {
    const { typesKey, pages, formats } = other.#state;
    const own = this.#state;
    return typesKey !== undefined && typesKey === own.typesKey && pages === own.pages && formats === own.formats;
  }

  /** Like `decodeTogether`, for some columns of buffers that pass `decodesWith`. */
  static decodeColumns(all: readonly BufferedRows[], columns: readonly number[]): readonly (BatchRows | undefined)[] {
    return decodeAll(
      all.map((one) => one.#state),
      columns,
    );
  }

  #batchOf(wanted: readonly number[], isPooled: boolean): ColumnBatch {
    const state = this.#state;
    const rows = readAddresses([state]);
    const runs = state.typesKey === undefined ? this.#runsOf(wanted) : [{ to: rows, columns: wanted }];
    const types = wanted.map((column) => this.type(column));
    const { offsets, columns } = gather(state, runs, types, isPooled);
    return sortBatchByTime({ rows, times: { base: state.base, offsets }, columns });
  }

  /** Call it after `readAddresses`. */
  #runsOf(wanted: readonly number[]): readonly Run[] {
    const { pages, rows } = this.#state;
    const runs: Run[] = [];
    for (let row = 1, from = 0; row <= rows; row++) {
      const address = addresses[row] as number;
      if (row < rows && !startsRun(pageOf(pages, address), startOf(address))) continue;
      runs.push({ to: row, columns: this.#columnsIn(addresses[from] as number, wanted) });
      from = row;
    }
    return runs;
  }

  /** Returns the positions of the source's columns within the run that starts at `address`, or -1. */
  #columnsIn(address: number, wanted: readonly number[]): number[] {
    const page = pageOf(this.#state.pages, address);
    const at = startOf(address);
    const { types } = formatOf(this.#state.formats, page, at);
    let byId: ReadonlyMap<number, number> | undefined;
    return wanted.map((column) => {
      const id = this.seriesIds[column] as number;
      const guess = listsIds(page, at) ? column : id - seriesIdOf(page, at, 0);
      if (guess >= 0 && guess < types.length && seriesIdOf(page, at, guess) === id) return guess;
      if (!listsIds(page, at)) return -1;
      if (types.length <= FEW_SERIES) return types.findIndex((_, own) => seriesIdOf(page, at, own) === id);
      byId ??= new Map(types.map((_, own) => [seriesIdOf(page, at, own), own]));
      return byId.get(id) ?? -1;
    });
  }
}

/** The buffers have the same pages, and are one run each with the same types. */
function decodeAll(states: readonly BufferState[], wanted?: readonly number[]): (BatchRows | undefined)[] {
  const first = states[0] as BufferState;
  const rows = readAddresses(states);
  readTimes(first, rows);
  let to = 0;
  const ranges = states.map(({ rows: own, base }) => {
    to += own;
    return sortAddresses(to - own, to) ? { base, from: to - own, to } : undefined;
  });
  const types = wanted?.map((column) => first.types[column] as DataType) ?? first.types;
  const { offsets, columns } = gather(first, [{ to, columns: wanted ?? Array.from(types.keys()) }], types, true);
  let batch: ColumnBatch | undefined;
  return ranges.map((range) => {
    if (range === undefined) return undefined;
    if (batch?.times?.base !== range.base) batch = { rows, times: { base: range.base, offsets }, columns };
    return { batch, from: range.from, to: range.to };
  });
}

function readTimes({ pages, formats }: StoredRows, rows: number): void {
  for (let i = 0; i < rows; i++) {
    const row = visits[i] as number;
    const page = pageOf(pages, addresses[row] as number);
    const at = startOf(addresses[row] as number);
    const format = formatOf(formats, page, at);
    rowTimes[row] = format.offsetAt(page, bodyOf(at, format));
  }
}

/** Sorts the rows of one buffer by time, which is cheaper than sorting its columns. False if two have the same time. */
function sortAddresses(from: number, to: number): boolean {
  if (sortNearlySorted(from, to)) return true;
  const times = rowTimes.subarray(from, to);
  const order = timeOrder(times);
  if (order === undefined) return true;
  for (let i = 1; i < order.length; i++) if (times[order[i] as number] === times[order[i - 1] as number]) return false;
  // The times are no longer needed, so their memory can hold the unsorted addresses.
  times.set(addresses.subarray(from, to));
  for (let i = 0; i < order.length; i++) addresses[from + i] = times[order[i] as number] as number;
  return true;
}

/**
 * Concurrent requests overtake each other, which leaves rows a few places late. An insertion sort corrects that without
 * allocating. It gives up, with all rows intact, at two equal times or at a row that is further from its place.
 */
function sortNearlySorted(from: number, to: number): boolean {
  for (let row = from + 1; row < to; row++) {
    const time = rowTimes[row] as number;
    const address = addresses[row] as number;
    for (let at = row; at > from && (rowTimes[at - 1] as number) >= time; at--) {
      if (rowTimes[at - 1] === time || row - at === FEW_PLACES) return false;
      rowTimes[at] = rowTimes[at - 1] as number;
      addresses[at] = addresses[at - 1] as number;
      rowTimes[at - 1] = time;
      addresses[at - 1] = address;
    }
  }
  return true;
}

/**
 * Fills `addresses` and `visits` with the rows of several buffers, and returns their number. Nearly every row misses the
 * CPU's caches. Following all chains side by side lets those misses overlap.
 */
function readAddresses(states: readonly BufferState[]): number {
  let total = 0;
  const ends = states.map(({ rows, newest }) => {
    total += rows;
    addresses[total - 1] = newest;
    return total;
  });
  followChains((states[0] as BufferState).pages, ends, total);
  return total;
}

function followChains(pages: PageList, ends: readonly number[], total: number): void {
  for (let step = 1, left = total; left > 0; step++)
    for (let i = 0, start = 0; i < ends.length; start = ends[i++] as number) {
      const row = (ends[i] as number) - step;
      if (row < start) continue;
      visits[--left] = row;
      const address = addresses[row] as number;
      if (row > start) addresses[row - 1] = previousOf(pageOf(pages, address), startOf(address));
    }
}

type StoredRows = Pick<BufferState, "pages" | "formats">;

/**
 * Reads the rows at `addresses` into columns of these types. It goes row by row, which visits each row's page only once.
 * The times and all numbers share one buffer. With `isPooled`, other short-lived columns may share it too.
 */
function gather(
  stored: StoredRows,
  runs: readonly Run[],
  types: readonly DataType[],
  isPooled: boolean,
): { readonly offsets: Float64Array; readonly columns: Column[] } {
  const rows = (runs.at(-1) as Run).to;
  const widths = types.map((type) => (isBytesType(type) ? 0 : widthOf(type)));
  let cells = rows;
  const starts = widths.map((width) => {
    const start = 8 * cells;
    cells += Math.ceil((rows * width) / 8);
    return start;
  });
  const all = isPooled ? (pooledValues(DataType.DOUBLE, cells).values as Float64Array) : new Float64Array(cells);
  const target = new DataView(all.buffer, all.byteOffset, all.byteLength);
  const numbers = { times: all, memory: target, types, starts, widths };
  for (const [i, run] of runs.entries()) gatherNumbers(stored, runs[i - 1]?.to ?? 0, run, numbers);
  const columns = types.map((type, i) => {
    const values = isBytesType(type)
      ? gatherTexts(stored, runs, i)
      : valuesOver(type, all.buffer as ArrayBuffer, rows, all.byteOffset + (starts[i] as number)).values;
    return { type, values, present: presenceOf(runs, i) } as Column;
  });
  return { offsets: all.subarray(0, rows), columns };
}

/** Where `gatherNumbers` writes. A text has the width 0. */
interface NumberColumns {
  readonly times: Float64Array;
  readonly memory: DataView;
  readonly types: readonly DataType[];
  readonly starts: readonly number[];
  readonly widths: readonly number[];
}

/** Nothing may follow the loop: V8 compiles it during its first run, and would deoptimize at that code in every call. */
function gatherNumbers({ pages, formats }: StoredRows, from: number, { to, columns }: Run, out: NumberColumns): void {
  const { times, memory, types, starts, widths } = out;
  for (let visit = from; visit < to; visit++) {
    const row = visits[visit] as number;
    const page = pageOf(pages, addresses[row] as number);
    const at = startOf(addresses[row] as number);
    const format = formatOf(formats, page, at);
    const body = bodyOf(at, format);
    const hasTexts = format.texts.length > 0;
    times[row] = format.offsetAt(page, body);
    for (let i = 0; i < columns.length; i++) {
      const place = columns[i] as number;
      const width = widths[i] as number;
      if (place < 0 || width === 0) continue;
      const moved = hasTexts ? body + textBytesBefore(page, at, format.columns[place] as ColumnFormat) : body;
      format.widen(place, types[i] as DataType, page, moved, memory, (starts[i] as number) + row * width);
    }
  }
}

function presenceOf(runs: readonly Run[], wanted: number): Uint8Array | undefined {
  if (runs.every(({ columns }) => columns[wanted] !== -1)) return undefined;
  const present = new Uint8Array(presenceBytes((runs.at(-1) as Run).to));
  let row = 0;
  for (const { to, columns } of runs) for (; row < to; row++) if (columns[wanted] !== -1) setBit(present, row);
  return present;
}

/** For each row, the position of a text's first byte in its page. */
const textStarts = new Int32Array(MAX_DECODED_ROWS);

function gatherTexts({ pages, formats }: StoredRows, runs: readonly Run[], wanted: number): TextVector {
  const offsets = new Uint32Array((runs.at(-1) as Run).to + 1);
  let rows = 0;
  for (const { to, columns } of runs)
    for (; rows < to; rows++) {
      const page = pageOf(pages, addresses[rows] as number);
      const at = startOf(addresses[rows] as number);
      const format = formatOf(formats, page, at);
      const column = format.columns[columns[wanted] as number];
      const position = column === undefined ? 0 : positionOf(page, at, format, column);
      textStarts[rows] = position + 4;
      offsets[rows + 1] = (offsets[rows] as number) + (column === undefined ? 0 : page.getUint32(position, true));
    }
  const bytes = new Uint8Array(offsets[rows] as number);
  const target = new DataView(bytes.buffer);
  for (let row = 0; row < rows; row++) {
    const start = textStarts[row] as number;
    const at = offsets[row] as number;
    copyRange(pageOf(pages, addresses[row] as number), start, start + (offsets[row + 1] as number) - at, target, at);
  }
  return { offsets, bytes };
}
