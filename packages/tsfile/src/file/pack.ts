import { asRingtideError, ByteReader, crc32c } from "@ringtide/common";
import { abridgedHeader } from "../block/abridged-headers.ts";
import { columnIn, openHeader } from "../block/block.ts";
import { decodeDecimalRange } from "../block/decimal-ranges.ts";
import { BlockHeader } from "../block/header.ts";
import { decodeNarrowIntegers, takeNarrow } from "../block/narrow-columns.ts";
import { allocateValues, pooledValues, presenceBytes, valuesOver, widthOf } from "../columns.ts";
import { statisticsAs, widensTo } from "../conversion.ts";
import { readBits } from "../encoding/columns.ts";
import { Source } from "../encoding/streams.ts";
import { rowNumbers, sliceColumn, takeColumn } from "../rows.ts";
import { type SeriesType, storedType } from "../series-types.ts";
import { EMPTY_STATISTICS, joinStatistics } from "../statistics.ts";
import { ERA_SPAN } from "../times.ts";
import {
  type Column,
  type ColumnBatch,
  type ColumnStatistics,
  type ColumnValues,
  DataType,
  isBytesType,
  MAX_BLOCK_COLUMNS,
  MAX_BLOCK_ROWS,
  malformed,
} from "../types.ts";
import { corrupt } from "./format.ts";

/*
 * A pack holds the rows of several devices, its members, that have too few rows for blocks of their own. It consists of
 * two blocks without times: the table has a row per member, and the values have the members' rows one after another.
 * docs/internals/file-format.md has the layout.
 */

/** The table's first columns: device id, rows, first time, and the distance from the first to the last time. */
const TABLE_TYPES: readonly DataType[] = [DataType.INT32, DataType.INT32, DataType.DOUBLE, DataType.DOUBLE];
/** The position in an index entry of the number of its blocks. It is 0 only for a pack. */
const BLOCK_COUNT_AT = 8;
const ERA_TICKS = Number(ERA_SPAN);
/** Approximate memory of the objects of a pack, and of those of each column. */
const PACK_BYTES = 2500;
const COLUMN_BYTES = 250;

/** True if this part of a file's index is the entry of a pack, instead of the entries of one device. */
export function isPackEntry(index: Uint8Array, at = 0): boolean {
  for (let i = at + BLOCK_COUNT_AT; i < at + BLOCK_COUNT_AT + 4; i++) if (index[i] !== 0) return false;
  return true;
}

/** The step of evenly spaced times. A pack stores how far each time is from these, which is 0 for regular rows. */
export function evenStep(first: number, last: number, rows: number): number {
  return rows < 2 ? 0 : Math.floor((last - first) / (rows - 1));
}

/** `Pack.findColumns` does not pause, so all packs share these: a member's ids, and their columns by their low bits. */
const MEMBER_IDS = new Uint32Array(MAX_BLOCK_COLUMNS);
const GUESSES = new Uint16Array(1024);

/** The index entry of a pack, decoded and validated. Members and columns are numbered from 0. */
export class Pack {
  /** Start of the era of all times. */
  readonly base: bigint;
  readonly members: number;
  readonly types: readonly DataType[];
  readonly deviceIds: Uint32Array;
  /** Member m has the rows [starts[m], starts[m + 1]). */
  readonly starts: Uint32Array;
  /** Offsets from `base`. */
  readonly firstTimes: Float64Array;
  readonly lastTimes: Float64Array;
  /** The least and the greatest of those. */
  readonly firstTime: number;
  readonly lastTime: number;
  /** True if the times of every member are evenly spaced, so that the table determines them. */
  readonly hasRegularTimes: boolean;
  /** The position of the index entry in the file. It identifies the pack. */
  readonly start: number;
  readonly bodyOffset: number;
  /** The abridged header of the values. Its column 0 has the times, and its statistics are of all members together. */
  readonly header: BlockHeader;
  /** Approximate memory. */
  readonly sizeBytes: number;
  /** The first series of each member. Undefined unless the ids of the others are equally far from it in all members. */
  readonly firstSeriesIds: Uint32Array | undefined;
  /**
   * Each member has `#idsPerMember` consecutive ids. The series of a column has the one at the column's place among them,
   * plus its shift. Columns share a place if their series were created together.
   */
  readonly #ids: Uint32Array;
  readonly #idsPerMember: number;
  readonly #places: Int32Array;
  readonly #shifts: Int32Array;
  /** The results of `boundsAs`. */
  readonly #bounds: (ColumnStatistics | undefined)[] = [];

  /** `entry` must have passed its checksum, and is not kept. Throws DISK_CORRUPT if it is not a valid pack. */
  static read(entry: Uint8Array, path: string, start: number): Pack {
    try {
      return new Pack(new ByteReader(entry, path), start);
    } catch (error) {
      throw corrupt(path, start, `damaged pack: ${asRingtideError(error).message}`, error);
    }
  }

  private constructor(reader: ByteReader, start: number) {
    this.start = start;
    this.bodyOffset = reader.u53();
    reader.u32();
    this.base = reader.i64();
    const table = openHeader(reader.bytes());
    const headerBytes = abridgedHeader(reader.raw(reader.remaining));
    const header = new BlockHeader(headerBytes, false);
    this.header = header;
    this.members = table.rows;
    this.types = Array.from({ length: header.columnCount - 1 }, (_, column) => header.type(column + 1));
    if (this.base % ERA_SPAN !== 0n) throw malformed(`base time ${this.base} is not a multiple of 2^52`);
    if (header.sizeBytes !== headerBytes.length || !isValuesHeader(header)) throw malformed("invalid values");
    if (!isTableHeader(table.header, this.types.length)) throw malformed("invalid table");
    this.deviceIds = unsigned(table.column(0));
    this.starts = startsOf(unsigned(table.column(1)), header.rows);
    this.firstTimes = table.column(2).values as Float64Array;
    this.lastTimes = lastTimesOf(this.firstTimes, table.column(3).values as Float64Array, this.starts);
    this.firstTime = this.firstTimes.reduce((least, time) => Math.min(least, time));
    this.lastTime = this.lastTimes.reduce((greatest, time) => Math.max(greatest, time));
    this.hasRegularTimes = isZero(header, 0);
    this.#places = new Int32Array(this.types.length);
    this.#shifts = new Int32Array(this.types.length);
    const differences: Column[] = [];
    for (let column = 0; column < this.types.length; column++) {
      const { min, max } = table.statistics(TABLE_TYPES.length + column);
      const isShifted = column > 0 && min === max;
      if (!isShifted) differences.push(table.column(TABLE_TYPES.length + column));
      this.#shifts[column] = (this.#shifts[column - 1] ?? 0) + (isShifted ? Number(min) : 0);
      this.#places[column] = differences.length - 1;
    }
    this.#ids = sumsOf(differences, this.members);
    this.#idsPerMember = differences.length;
    this.firstSeriesIds = differences.length === 1 ? this.#ids : undefined;
    this.sizeBytes =
      PACK_BYTES + COLUMN_BYTES * this.types.length + headerBytes.length + this.members * 24 + this.#ids.byteLength;
  }

  /** Returns the member that a device is, or -1. `guess` is tried first. */
  memberOf(deviceId: number, guess = 0): number {
    return this.deviceIds[guess] === deviceId ? guess : this.deviceIds.indexOf(deviceId);
  }

  rowsOf(member: number): number {
    return (this.starts[member + 1] as number) - (this.starts[member] as number);
  }

  seriesId(member: number, column: number): number {
    const id = this.#ids[member * this.#idsPerMember + (this.#places[column] as number)] as number;
    return (id + (this.#shifts[column] as number)) >>> 0;
  }

  seriesIdsOf(member: number): number[] {
    const ids: number[] = [];
    for (let column = 0; column < this.types.length; column++) ids.push(this.seriesId(member, column));
    return ids;
  }

  /** Sets the first `count` entries of `columns` to the columns in which a member has these series, or to -1. */
  findColumns(member: number, seriesIds: Uint32Array, count: number, columns: number[]): void {
    const width = this.types.length;
    const mask = GUESSES.length - 1;
    for (let column = 0; column < width; column++) {
      const id = this.seriesId(member, column);
      MEMBER_IDS[column] = id;
      GUESSES[id & mask] = column;
      // A single series needs none of the later columns.
      if (count === 1 && id === seriesIds[0]) break;
    }
    for (let i = 0; i < count; i++) {
      const id = seriesIds[i] as number;
      let column = GUESSES[id & mask] as number;
      if (column >= width || MEMBER_IDS[column] !== id)
        for (column = width - 1; column >= 0 && MEMBER_IDS[column] !== id; ) column--;
      columns[i] = column;
    }
  }

  /** The statistics of all columns together that may hold a series of this type. */
  boundsAs(type: SeriesType): ColumnStatistics {
    const known = this.#bounds[type];
    if (known !== undefined) return known;
    let statistics = EMPTY_STATISTICS;
    for (const [column, own] of this.types.entries())
      if (own === storedType(type) || widensTo(own, storedType(type)))
        statistics = joinStatistics(statistics, statisticsAs(this.header.statistics(column + 1), type));
    this.#bounds[type] = statistics;
    return statistics;
  }

  /** The number of values of a column, over all members. */
  count(column: number): number {
    return this.header.count(column + 1);
  }

  /** A member's share of the memory that a column takes when decoded. It is an estimate for texts. */
  decodedBytes(member: number, column: number): number {
    return Math.ceil((this.header.decodedColumnBytes(column + 1) * this.rowsOf(member)) / this.header.rows);
  }
}

function isValuesHeader(header: BlockHeader): boolean {
  const { hasTimes, columnCount, rows } = header;
  return !hasTimes && columnCount > 1 && header.type(0) === DataType.DOUBLE && header.count(0) === rows;
}

function isTableHeader(header: BlockHeader, valueColumns: number): boolean {
  const { hasTimes, columnCount, rows } = header;
  if (hasTimes || rows === 0 || columnCount !== TABLE_TYPES.length + valueColumns) return false;
  for (let c = 0; c < columnCount; c++)
    if (header.type(c) !== (TABLE_TYPES[c] ?? DataType.INT32) || header.count(c) !== rows) return false;
  return true;
}

function isZero(header: BlockHeader, column: number): boolean {
  const { min, max } = header.statistics(column);
  return min === 0 && max === 0;
}

function unsigned({ values }: Column): Uint32Array {
  const { buffer, byteOffset, length } = values as Int32Array;
  return new Uint32Array(buffer, byteOffset, length);
}

function startsOf(rows: Uint32Array, allRows: number): Uint32Array {
  const starts = new Uint32Array(rows.length + 1);
  let end = 0;
  for (let member = 0; member < rows.length; member++) {
    if (rows[member] === 0) throw malformed(`member ${member} has no rows`);
    end += rows[member] as number;
    starts[member + 1] = end;
  }
  if (end !== allRows) throw malformed(`its members have ${end} rows, but its values ${allRows}`);
  return starts;
}

/** Overwrites `spans`. */
function lastTimesOf(firstTimes: Float64Array, spans: Float64Array, starts: Uint32Array): Float64Array {
  for (let member = 0; member < spans.length; member++) {
    const first = firstTimes[member] as number;
    const span = spans[member] as number;
    const steps = (starts[member + 1] as number) - (starts[member] as number) - 1;
    const areWhole = Number.isInteger(first) && Number.isInteger(span);
    if (!areWhole || first < 0 || first + span >= ERA_TICKS || (steps === 0 ? span !== 0 : span < steps))
      throw malformed(`member ${member} cannot have ${steps + 1} rows from ${first} to ${first + span}`);
    spans[member] = first + span;
  }
  return spans;
}

/**
 * The table stores each series id as the difference from the column before it, modulo 2^32. Returns the running sums of
 * these columns, member after member.
 */
function sumsOf(differences: readonly Column[], members: number): Uint32Array {
  const { length } = differences;
  const sums = new Uint32Array(members * length);
  for (const [place, { values }] of differences.entries())
    for (let member = 0, at = place; member < members; member++, at += length)
      sums[at] = ((values as Int32Array)[member] as number) + (place === 0 ? 0 : (sums[at - 1] as number));
  return sums;
}

/** Up to a quarter of a pack's rows are decoded without the others, if the encoding allows it. */
const FEW_ROWS_SHARE = 4;
/** For fewer times, a loop is faster than a call into the runtime. */
const MIN_COPIED_TIMES = 64;

const scratch = new Uint8Array(MAX_BLOCK_ROWS * 8);

function intoScratch(type: DataType, rows: number, textBytes?: number): ColumnValues {
  if (isBytesType(type)) return allocateValues(type, rows, textBytes);
  scratch.fill(0, 0, rows * widthOf(type));
  return valuesOver(type, scratch.buffer, rows);
}

/**
 * The rows of a pack. Each column is verified and decoded on first use, and then stays in memory. Throws DISK_CORRUPT
 * for a damaged column; the others stay readable.
 */
export class PackRows {
  readonly pack: Pack;
  readonly body: Uint8Array;
  readonly #path: string;
  readonly #columns: (Column | undefined)[] = [];
  /** 1 for each stored column that has passed its checksum. */
  readonly #isVerified: Uint8Array;
  #times: Float64Array | undefined;
  #all: ColumnBatch | undefined;
  #decodedBytes = 0;

  /** `body` is kept. `path` is for errors. */
  constructor(pack: Pack, body: Uint8Array, path: string) {
    this.pack = pack;
    this.body = body;
    this.#path = path;
    this.#isVerified = new Uint8Array(pack.header.columnCount);
  }

  /** The memory of the body and of what has been decoded so far. */
  get sizeBytes(): number {
    return this.body.length + this.#decodedBytes;
  }

  /** The times of all rows, as offsets from the pack's `base`. They ascend within each member. */
  times(): Float64Array {
    if (this.#times !== undefined) return this.#times;
    const { members, starts, header, hasRegularTimes } = this.pack;
    const times = hasRegularTimes ? new Float64Array(header.rows) : (this.#decode(0).values as Float64Array);
    for (let member = 0; member < members; member++) this.#addEvenTimes(member, times, starts[member] as number);
    this.#times = times;
    this.#decodedBytes += times.byteLength + COLUMN_BYTES;
    return times;
  }

  /** The times of the members [member, end), in memory of their own. */
  timesOf(member: number, end = member + 1): Float64Array {
    const { starts, hasRegularTimes } = this.pack;
    const first = starts[member] as number;
    if (!hasRegularTimes) return this.times().slice(first, starts[end]);
    const times = new Float64Array((starts[end] as number) - first);
    for (let m = member; m < end; m++) this.#addEvenTimes(m, times, (starts[m] as number) - first);
    return times;
  }

  /** The values of all members. */
  column(column: number): Column {
    const known = this.#columns[column];
    if (known !== undefined) return known;
    const decoded = this.#decode(column + 1);
    this.#columns[column] = decoded;
    this.#decodedBytes += this.pack.header.decodedColumnBytes(column + 1) + COLUMN_BYTES;
    return decoded;
  }

  /** Like `column`, but does not keep what it decodes. A scan would fill the cache with columns that it reads once. */
  columnOnce(column: number): Column {
    return this.#columns[column] ?? this.#decode(column + 1);
  }

  /** Like `columnOnce`, for a caller that needs few of the values. The next call for any pack overwrites them. */
  borrowColumn(column: number): Column {
    return this.#columns[column] ?? this.#decode(column + 1, intoScratch);
  }

  /** The rows [from, to) of a column, in memory of their own. It keeps nothing, and decodes as little as it can. */
  rangeOf(column: number, from: number, to: number): Column {
    const { header } = this.pack;
    if (this.#columns[column] === undefined) {
      const range = this.#read(column + 1, (source) => decodeDecimalRange(source, header, column + 1, from, to));
      if (range !== undefined) return range;
    }
    return takeColumn(this.borrowColumn(column), rowNumbers(from, to));
  }

  /** Some rows of a column, which ascend, in memory of their own. It keeps nothing, and stops after the last of them. */
  take(column: number, rows: Uint32Array): Column {
    const known = this.#columns[column];
    if (known !== undefined) return takeColumn(known, rows);
    const narrow = this.#read(column + 1, (source) => takeNarrow(source, this.pack.header, column + 1, rows));
    return narrow ?? takeColumn(this.borrowColumn(column), rows, pooledValues);
  }

  /** The null map of a column. It decodes no values. */
  presence(column: number): Uint8Array | undefined {
    const { rows } = this.pack.header;
    const count = this.pack.count(column);
    if (count === rows) return undefined;
    if (count === 0) return new Uint8Array(presenceBytes(rows));
    return this.#columns[column]?.present ?? this.#read(column + 1, (source) => readBits(source, rows, count));
  }

  /** The rows [from, to) of a column, for a scan. It keeps nothing, and may return memory from `allocate`. */
  decodeRows(column: number, from: number, to: number, allocate: typeof allocateValues): Column {
    const { header } = this.pack;
    const { rows } = header;
    if (FEW_ROWS_SHARE * (to - from) <= rows) return this.take(column, rowNumbers(from, to));
    const all =
      this.#columns[column] ??
      this.#read(column + 1, (source) => decodeNarrowIntegers(source, header, column + 1, allocate)) ??
      this.#decode(column + 1, allocate);
    return to - from === rows ? all : sliceColumn(all, from, to);
  }

  /** Like `decodeRows`, for the times of the members [first, end). */
  decodeTimes(first: number, end: number, allocate: typeof allocateValues): Float64Array {
    const { starts, hasRegularTimes } = this.pack;
    const from = starts[first] as number;
    const to = starts[end] as number;
    if (this.#times !== undefined) return this.#times.subarray(from, to);
    const stored = hasRegularTimes ? allocate(DataType.DOUBLE, to - from) : this.#timeDifferences(from, to, allocate);
    const times = stored.values as Float64Array;
    for (let member = first; member < end; member++) {
      const at = (starts[member] as number) - from;
      // The devices of a fleet often report at the same times, and copying those is faster than computing them.
      if (member > first && this.#repeatsTimes(member)) times.copyWithin(at, at - this.pack.rowsOf(member), at);
      else this.#addEvenTimes(member, times, at);
    }
    return times;
  }

  /** All rows. Unlike in other batches, the times begin again with each member. */
  all(): ColumnBatch {
    const { header, base, types } = this.pack;
    this.#all ??= {
      rows: header.rows,
      times: { base, offsets: this.times() },
      columns: types.map((_, column) => this.column(column)),
    };
    return this.#all;
  }

  #timeDifferences(from: number, to: number, allocate: typeof allocateValues): Column {
    const { header } = this.pack;
    const areFew = FEW_ROWS_SHARE * (to - from) <= header.rows;
    const few = areFew ? this.#read(0, (source) => decodeDecimalRange(source, header, 0, from, to)) : undefined;
    return few ?? sliceColumn(this.#decode(0, allocate), from, to);
  }

  /** True if a member has the same times as the one before it, and enough of them to copy. */
  #repeatsTimes(member: number): boolean {
    const { pack } = this;
    const rows = pack.rowsOf(member);
    return (
      pack.hasRegularTimes &&
      rows >= MIN_COPIED_TIMES &&
      rows === pack.rowsOf(member - 1) &&
      pack.firstTimes[member] === pack.firstTimes[member - 1] &&
      pack.lastTimes[member] === pack.lastTimes[member - 1]
    );
  }

  /** Turns a member's stored differences, which begin at `times[at]`, into its times. */
  #addEvenTimes(member: number, times: Float64Array, at: number): void {
    const { pack } = this;
    const first = pack.firstTimes[member] as number;
    const last = pack.lastTimes[member] as number;
    const rows = pack.rowsOf(member);
    const step = evenStep(first, last, rows);
    if (pack.hasRegularTimes && first + (rows - 1) * step === last) {
      for (let row = 0; row < rows; row++) times[at + row] = first + row * step;
      return;
    }
    let before = -1;
    let isValid = true;
    for (let row = 0; row < rows; row++) {
      const time = (times[at + row] as number) + (first + row * step);
      isValid &&= time > before && Math.floor(time) === time;
      times[at + row] = time;
      before = time;
    }
    if (!isValid || times[at] !== first || before !== last)
      throw corrupt(this.#path, pack.bodyOffset, `the times of device ${pack.deviceIds[member]} do not match its pack`);
  }

  /** `stored` is a column of the values block. */
  #decode(stored: number, allocate?: typeof allocateValues): Column {
    return this.#read(stored, (source) => columnIn(source, this.pack.header, stored, allocate));
  }

  #read<T>(stored: number, decode: (source: Source) => T): T {
    const { header, bodyOffset } = this.pack;
    const start = header.columnStart(stored);
    const end = start + header.columnBytes(stored);
    if (this.#isVerified[stored] === 0 && crc32c(this.body.subarray(start, end)) !== header.columnCrc(stored))
      throw corrupt(this.#path, bodyOffset + start, `checksum mismatch in ${end - start} bytes`);
    this.#isVerified[stored] = 1;
    try {
      return decode(new Source(this.body).open(start, end, () => header.columnName(stored)));
    } catch (error) {
      throw corrupt(this.#path, bodyOffset + start, `damaged pack: ${asRingtideError(error).message}`, error);
    }
  }
}
