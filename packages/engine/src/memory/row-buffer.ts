import {
  type ColumnFormat,
  DataType,
  ERA_SPAN,
  MAX_BLOCK_COLUMNS,
  MAX_INSERT_DECODED_BYTES,
  type RowBatch,
  type RowFormat,
  type RowLayout,
} from "@ringtide/tsfile";
import { BufferedRows, MAX_BUFFERED_ROWS, MAX_DECODED_ROWS } from "./buffered-rows.ts";
import { type FormatsCopy, RowFormats } from "./row-formats.ts";
import { RowLog, type Segment } from "./row-log.ts";
import {
  bodyOf,
  formatOf,
  idAt,
  isLate,
  type NewRow,
  type PageList,
  pageOf,
  previousOf,
  type RowIds,
  RowPages,
  seriesIdOf,
  startOf,
} from "./row-pages.ts";

interface WeighedRow extends NewRow {
  readonly weight: number;
}

/** A device's buffer, and its rows if it has any. */
interface PlacedBuffer {
  readonly id: number;
  readonly slot: number;
  readonly buffer: number;
  readonly rows: BufferedRows | undefined;
}

/** What a search for the latest rows needs to know of a buffer. */
export class BufferFacts {
  deviceId = 0;
  hasBlocks = false;
  /** False only if no two of its rows have the same time. */
  mayRepeatTime = false;
  era = 0;
  last = 0;
  /** The address of the newest row whose time is `last`. */
  latest = 0;
}

/** The rows of all buffers at one moment. Later changes do not affect it. */
export interface LoggedRows {
  readonly segments: readonly Segment[];
  /** The rows that the last segment had. */
  readonly lastRows: number;
  readonly pages: PageList;
  readonly formats: readonly RowFormat[];
  /** See `RowFormats.layouts`. */
  readonly layouts: readonly (RowLayout | undefined)[];
}

/** The buffers of a frozen memtable, for another thread. */
export interface BuffersCopy {
  readonly pages: PageList;
  readonly formats: FormatsCopy;
  readonly table: Float64Array<ArrayBuffer>;
  /** For each series of a buffer with several runs: the buffer, the id and the type. */
  readonly mixed: Float64Array;
}

/*
 * A buffer's weight decides where its block ends, and so is part of the format: every release must cut the same log into
 * the same blocks. These numbers must never change. They were the first release's estimate of memory, in bytes.
 */
const MAX_WEIGHT = 2 * 1024 * 1024;
const ROW_WEIGHT = 32;
const RUN_WEIGHT = 128;
const VALUE_WEIGHT = 16;
const TEXT_UNIT_WEIGHT = 2;
/** The maximum number of cells, including empty ones, in the block that is encoded from the rows. */
const MAX_CELLS = MAX_INSERT_DECODED_BYTES / 8;

/* The fields of a buffer. Its number is the position of the first one in the table. */
/** The device's slot times ID_SPAN, plus its id. */
const KEY = 0;
const POINTS = 1;
/** Log position of the newest row. */
const INDEX = 2;
const ROWS = 3;
const WEIGHT = 4;
const ERA = 5;
/** The least and greatest time, as offsets from the start of the era. */
const FIRST = 6;
const LAST = 7;
/** The addresses of the newest row, of the newest one whose time is LAST, and of the first one of the newest run. */
const NEWEST = 8;
const LATEST = 9;
const RUN = 10;
/** The number of series in that run, and the id of the first one if they are consecutive, or else 0. */
const RUN_WIDTH = 11;
const RUN_ID = 12;
/** Flags, which are not reset when the buffer is cleared. */
const HISTORY = 13;
const FIELDS = 14;

const HAS_BLOCKS = 1;
const MAY_REPEAT_TIME = 2;
/** A late row is compared with at most this many earlier ones. If that is not enough, it may repeat a time. */
const MAX_COMPARED_ROWS = 64;

/** Data files store a device id in 32 bits. */
const ID_SPAN = 2 ** 32;
/** A flush decodes up to this many buffers at a time, and does not yield meanwhile. */
const STEP_BUFFERS = 128;
const STEP_WEIGHT = 1024 * 1024;
const TABLE_GROWTH = 1.25;
/** Approximate memory of a map, and of an entry with its share of the unused capacity. */
const MAP_BYTES = 192;
const ENTRY_BYTES = 40;

/**
 * Collects single rows until they are encoded as blocks. Each device has a buffer, with rows of one era in the order of
 * arrival. A buffer is a few numbers in a table, and its rows are in shared pages, so that the garbage collector has
 * no objects to trace for a fleet.
 */
export class RowBuffers {
  readonly #pages: RowPages;
  readonly #formats: RowFormats;
  readonly #log = new RowLog();
  /** Buffer numbers by device id. */
  readonly #numbers = new Map<number, number>();
  #table: Float64Array<ArrayBuffer>;
  /** For buffers with several runs: the types of all series by id, in order of first use. */
  readonly #mixed = new Map<number, Map<number, DataType>>();
  #mixedSeries = 0;
  /** The devices whose rows cannot be read from the log: they have blocks, or may repeat a time. */
  readonly irregularDevices: number[] = [];
  /** The buffer that `open` returned last. */
  #opened = 0;
  #era = 0;
  #base = 0n;

  /** With `copy`, the buffers can only be read. */
  constructor(copy?: BuffersCopy) {
    this.#pages = new RowPages(copy?.pages);
    this.#formats = new RowFormats(copy?.formats);
    this.#table = copy?.table ?? new Float64Array(0);
    for (let at = 0; copy !== undefined && at < copy.mixed.length; at += 3) {
      const [buffer = 0, id = 0, type] = copy.mixed.subarray(at, at + 3);
      this.#mixed.set(buffer, (this.#mixed.get(buffer) ?? new Map<number, DataType>()).set(id, type as DataType));
    }
    for (let buffer = 0; buffer < this.#table.length; buffer += FIELDS)
      this.#numbers.set(this.#get(buffer, KEY) >>> 0, buffer);
  }

  /** `keep` returns a copy of some bytes. */
  *copy(keep: (bytes: ArrayBufferView) => Uint8Array<ArrayBuffer>): Generator<void, BuffersCopy> {
    const length = FIELDS * this.#numbers.size;
    const { buffer, byteOffset } = keep(this.#table.subarray(0, length));
    const pages: (DataView | undefined)[] = [];
    for (const page of this.#pages.list) {
      pages.push(page && new DataView(buffer, keep(page).byteOffset, page.byteLength));
      yield;
    }
    const mixed = new Float64Array(3 * this.#mixedSeries);
    let at = 0;
    for (const [own, series] of this.#mixed) {
      for (const [id, type] of series) mixed.set([own, id, type], 3 * at++);
      yield;
    }
    const formats = yield* this.#formats.copy();
    return { pages, formats, table: new Float64Array(buffer, byteOffset, length), mixed };
  }

  /** The memory of all buffers. */
  get sizeBytes(): number {
    const maps = ENTRY_BYTES * (this.#numbers.size + this.#mixedSeries) + MAP_BYTES * this.#mixed.size;
    return this.#pages.sizeBytes + this.#log.sizeBytes + this.#formats.sizeBytes + this.#table.byteLength + maps;
  }

  find(deviceId: number): number | undefined {
    return this.#numbers.get(deviceId);
  }

  /** Returns the number of a device's buffer, and creates it if necessary. */
  open({ id, slot }: { readonly id: number; readonly slot: number }): number {
    // Rows usually come in the order in which their buffers were created, and the table is then read sequentially.
    const guess = this.#opened + FIELDS;
    const isNext = guess < FIELDS * this.#numbers.size && this.#table[guess + KEY] === slot * ID_SPAN + id;
    this.#opened = isNext ? guess : (this.#numbers.get(id) ?? this.#create(id, slot));
    return this.#opened;
  }

  #create(id: number, slot: number): number {
    const buffer = FIELDS * this.#numbers.size;
    if (buffer === this.#table.length) {
      const table = new Float64Array(FIELDS * Math.ceil(TABLE_GROWTH * (this.#numbers.size + 1)));
      table.set(this.#table);
      this.#table = table;
    }
    this.#numbers.set(id, buffer);
    this.#table[buffer + KEY] = slot * ID_SPAN + id;
    return buffer;
  }

  #get(buffer: number, field: number): number {
    return this.#table[buffer + field] as number;
  }

  /** Log position of the newest row. */
  indexOf(buffer: number): number {
    return this.#get(buffer, INDEX);
  }

  countPoints(buffer: number, points: number): void {
    this.#table[buffer + POINTS] = this.#get(buffer, POINTS) + points;
  }

  prepare({ formats, starts, memory }: RowBatch<string | number>, row: number, ids: RowIds): WeighedRow {
    const format = formats[row] as RowFormat;
    const start = starts[row] as number;
    return {
      era: format.eraAt(memory, start),
      offset: format.offsetAt(memory, start),
      format,
      formatNumber: this.#formats.numberOf(format),
      ids,
      memory,
      start,
      weight: ROW_WEIGHT + format.types.length * VALUE_WEIGHT + textUnitsOf(format, memory, start) * TEXT_UNIT_WEIGHT,
    };
  }

  isFull(buffer: number): boolean {
    return this.#get(buffer, ROWS) >= MAX_BUFFERED_ROWS || this.#get(buffer, WEIGHT) >= MAX_WEIGHT;
  }

  /**
   * False when the row needs an empty buffer: it is in another era, is too large, or would add too many columns or cells
   * (even empty ones) for a block.
   */
  accepts(buffer: number, row: WeighedRow): boolean {
    const rows = this.#get(buffer, ROWS);
    if (rows === 0) return true;
    if (row.era !== this.#get(buffer, ERA) || this.#get(buffer, WEIGHT) + row.weight > MAX_WEIGHT) return false;
    const width = row.format.types.length;
    const mixed = this.#mixed.size === 0 ? undefined : this.#mixed.get(buffer);
    const known = mixed?.size ?? this.#get(buffer, RUN_WIDTH);
    if (fits(known + width, rows)) return true;
    if (mixed === undefined && this.#continuesRun(buffer, row)) return fits(known, rows);
    const ids = mixed ?? new Set(this.#runIds(buffer));
    let columns = known;
    for (let column = 0; column < width; column++) if (!ids.has(idAt(row.ids, column))) columns++;
    return fits(columns, rows);
  }

  add(buffer: number, index: number, row: WeighedRow): void {
    const table = this.#table;
    const rows = this.#get(buffer, ROWS);
    const isRunStart = rows === 0 || !this.#continuesRun(buffer, row);
    const isMixing = isRunStart && rows > 0;
    if (isMixing) this.#addSeries(buffer, row);
    const isLateRow = rows > 0 && row.offset <= this.#get(buffer, LAST);
    if (isLateRow && this.#get(buffer, HISTORY) === 0 && this.#mayHaveTime(buffer, row.offset))
      this.#addFlag(buffer, MAY_REPEAT_TIME);
    const address = this.#pages.append(this.#get(buffer, NEWEST), row, isRunStart, isLateRow);
    this.#log.add(this.#get(buffer, KEY) >>> 0, this.#pages.list, address, row);
    if (rows === 0 || row.offset < this.#get(buffer, FIRST)) table[buffer + FIRST] = row.offset;
    if (rows === 0 || row.offset >= this.#get(buffer, LAST)) {
      table[buffer + LAST] = row.offset;
      table[buffer + LATEST] = address;
    }
    if (isRunStart) {
      table[buffer + RUN] = address;
      table[buffer + RUN_WIDTH] = row.format.types.length;
      table[buffer + RUN_ID] = typeof row.ids === "number" ? row.ids : 0;
    }
    table[buffer + NEWEST] = address;
    table[buffer + ERA] = row.era;
    table[buffer + INDEX] = index;
    table[buffer + ROWS] = rows + 1;
    table[buffer + WEIGHT] = this.#get(buffer, WEIGHT) + row.weight + (isMixing ? RUN_WEIGHT : 0);
    this.countPoints(buffer, row.format.types.length);
  }

  #addFlag(buffer: number, flag: number): void {
    const flags = this.#get(buffer, HISTORY);
    if (flags === 0) this.irregularDevices.push(this.#get(buffer, KEY) >>> 0);
    this.#table[buffer + HISTORY] = flags | flag;
  }

  /** Walks back to a row that was the latest when it arrived, and is earlier than this time. So are all before it. */
  #mayHaveTime(buffer: number, offset: number): boolean {
    const rows = this.#get(buffer, ROWS);
    let address = this.#get(buffer, NEWEST);
    if (offset < this.#get(buffer, FIRST)) return false;
    for (let compared = 0; compared < rows; compared++) {
      const page = pageOf(this.#pages.list, address);
      const at = startOf(address);
      const format = formatOf(this.#formats.list, page, at);
      const own = format.offsetAt(page, bodyOf(at, format));
      if (own === offset || compared === MAX_COMPARED_ROWS) return true;
      if (own < offset && !isLate(page, at)) return false;
      address = previousOf(page, at);
    }
    return false;
  }

  /** Call it when the device gets a block. */
  noteBlock(buffer: number): void {
    this.#addFlag(buffer, HAS_BLOCKS);
  }

  /** The number of buffers. `describe` counts them from 0. */
  get count(): number {
    return this.#numbers.size;
  }

  get rowsPerBuffer(): number {
    return this.#log.rows / Math.max(1, this.count);
  }

  describe(nth: number, facts: BufferFacts): void {
    const buffer = FIELDS * nth;
    const history = this.#get(buffer, HISTORY);
    facts.deviceId = this.#get(buffer, KEY) >>> 0;
    facts.hasBlocks = (history & HAS_BLOCKS) !== 0;
    facts.mayRepeatTime = (history & MAY_REPEAT_TIME) !== 0;
    facts.era = this.#get(buffer, ERA);
    facts.last = this.#get(buffer, LAST);
    facts.latest = this.#get(buffer, LATEST);
  }

  /** The log may still list rows that were removed from their buffers. Those devices have blocks. */
  logged(): LoggedRows {
    const segments = this.#log.segments.slice();
    const { list: formats, layouts } = this.#formats;
    return { segments, lastRows: segments.at(-1)?.rows ?? 0, pages: this.#pages.list, formats, layouts };
  }

  /** Records the series of a row that differ from those of the previous row. */
  #addSeries(buffer: number, { format, ids }: NewRow): void {
    let mixed = this.#mixed.get(buffer);
    const before = mixed?.size ?? 0;
    if (mixed === undefined) {
      const { types } = this.#runFormat(buffer);
      mixed = new Map(this.#runIds(buffer).map((id, column) => [id, types[column] as DataType]));
      this.#mixed.set(buffer, mixed);
    }
    for (const [column, type] of format.types.entries()) mixed.set(idAt(ids, column), type);
    this.#mixedSeries += mixed.size - before;
  }

  /** A series has one type within a buffer, so the ids decide. How narrow the values are does not matter. */
  #continuesRun(buffer: number, { format, ids }: NewRow): boolean {
    const width = format.types.length;
    if (width !== this.#get(buffer, RUN_WIDTH)) return false;
    if (ids !== 0 && ids === this.#get(buffer, RUN_ID)) return true;
    const run = this.#get(buffer, RUN);
    const page = pageOf(this.#pages.list, run);
    for (let i = 0; i < width; i++) if (seriesIdOf(page, startOf(run), i) !== idAt(ids, i)) return false;
    return true;
  }

  /** The format of the first row of the newest run. */
  #runFormat(buffer: number): RowFormat {
    const run = this.#get(buffer, RUN);
    return formatOf(this.#formats.list, pageOf(this.#pages.list, run), startOf(run));
  }

  /** The series of the newest run. */
  #runIds(buffer: number): number[] {
    const run = this.#get(buffer, RUN);
    const page = pageOf(this.#pages.list, run);
    const at = startOf(run);
    return this.#runFormat(buffer).types.map((_, column) => seriesIdOf(page, at, column));
  }

  /** The current rows as a source, or undefined if there are none. Later changes do not affect it. */
  rowsOf(buffer: number): BufferedRows | undefined {
    return this.#get(buffer, ROWS) === 0 ? undefined : this.#rowsOf(buffer, this.#runFormat(buffer));
  }

  #rowsOf(buffer: number, format: RowFormat): BufferedRows {
    const rows = this.#get(buffer, ROWS);
    const mixed = this.#mixed.get(buffer);
    const types = mixed === undefined ? format.types : Array.from(mixed.values());
    return new BufferedRows({
      index: this.#get(buffer, INDEX),
      seriesIds: mixed === undefined ? this.#runIds(buffer) : Array.from(mixed.keys()),
      rows,
      base: this.#baseOf(this.#get(buffer, ERA)),
      first: this.#get(buffer, FIRST),
      last: this.#get(buffer, LAST),
      types,
      pages: this.#pages.list,
      formats: this.#formats.list,
      newest: this.#get(buffer, NEWEST),
      latest: this.#get(buffer, LATEST),
      typesKey: mixed === undefined ? format.typesKey : undefined,
      columnBytes: Math.max(rows * VALUE_WEIGHT, this.#get(buffer, WEIGHT) / types.length),
    });
  }

  /** Nearly all buffers are in the same era, and can share its bigint. */
  #baseOf(era: number): bigint {
    if (era !== this.#era) [this.#era, this.#base] = [era, BigInt(era) * ERA_SPAN];
    return this.#base;
  }

  /** Removes the rows of a buffer. */
  clear(buffer: number): void {
    this.#pages.release(this.#get(buffer, NEWEST), this.#get(buffer, ROWS));
    this.#log.keepPages(this.#pages.list);
    this.#table[buffer + ROWS] = 0;
    this.#table[buffer + WEIGHT] = 0;
    this.#mixedSeries -= this.#mixed.get(buffer)?.size ?? 0;
    this.#mixed.delete(buffer);
  }

  *devices(): Generator<{ readonly id: number; readonly points: number }> {
    for (const [id, buffer] of this.#numbers) yield { id, points: this.#get(buffer, POINTS) };
  }

  /** Yields the buffers by slot and device id, a few at a time. */
  *inFileOrder(): Generator<readonly PlacedBuffer[]> {
    // Sorting plain numbers needs no callback.
    const keys = new Float64Array(this.#numbers.size);
    for (let i = 0; i < keys.length; i++) keys[i] = this.#get(FIELDS * i, KEY);
    keys.sort();
    for (let from = 0; from < keys.length; ) {
      const buffers = this.#stepAt(keys, from);
      from += buffers.length;
      // This order is random in memory. In short loops, the cache misses of several buffers overlap.
      const formats = buffers.map((buffer) => (this.#get(buffer, ROWS) === 0 ? undefined : this.#runFormat(buffer)));
      yield buffers.map((buffer, i) => {
        const [key, format] = [this.#get(buffer, KEY), formats[i]];
        return { id: key >>> 0, slot: Math.floor(key / ID_SPAN), buffer, rows: format && this.#rowsOf(buffer, format) };
      });
    }
  }

  /** Returns the buffers of the keys from `from` on, as many as can be decoded together. */
  #stepAt(keys: Float64Array, from: number): readonly number[] {
    const buffers: number[] = [];
    let rows = 0;
    let weight = 0;
    for (const key of keys.subarray(from, from + STEP_BUFFERS)) {
      const buffer = this.#numbers.get(key >>> 0) as number;
      rows += this.#get(buffer, ROWS);
      if (rows > MAX_DECODED_ROWS || weight >= STEP_WEIGHT) break;
      weight += this.#get(buffer, WEIGHT);
      buffers.push(buffer);
    }
    return buffers;
  }
}

/** True if a buffer with `rows` rows can take one more, and then have this many columns. */
function fits(columns: number, rows: number): boolean {
  return columns <= MAX_BLOCK_COLUMNS && columns * (rows + 1) <= MAX_CELLS;
}

/** The length that the texts of a row have as JavaScript strings. A BLOB is "0x" and two digits for each byte. */
function textUnitsOf({ texts }: RowFormat, memory: DataView, row: number): number {
  let units = 0;
  for (let i = 0, textBytes = 0; i < texts.length; i++) {
    const { type, position, width } = texts[i] as ColumnFormat;
    const from = row + position + textBytes + width;
    const length = memory.getUint32(from - width, true);
    textBytes += length;
    if (type === DataType.BLOB) units += 2 + 2 * length;
    else
      for (let at = from; at < from + length; at++) {
        const byte = memory.getUint8(at);
        // Each byte that begins a character counts, and a character of four bytes is a surrogate pair.
        if ((byte & 0xc0) !== 0x80) units += byte < 0xf0 ? 1 : 2;
      }
  }
  return units;
}
