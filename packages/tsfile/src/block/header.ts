import { crc32c, utf8Bytes } from "@ringtide/common";
import { blobBytes, blobText } from "../blobs.ts";
import { widthOf } from "../columns.ts";
import { type EncoderVersion, Encoding, Presence } from "../encoding/codes.ts";
import type { Sink } from "../encoding/streams.ts";
import { isDataType, typeName } from "../series-types.ts";
import { EMPTY_STATISTICS } from "../statistics.ts";
import { ERA_SPAN } from "../times.ts";
import {
  type BytesType,
  type ColumnStatistics,
  DataType,
  isBytesType,
  MAX_BLOCK_COLUMNS,
  MAX_BLOCK_DECODED_BYTES,
  MAX_BLOCK_ROWS,
  malformed,
  type Value,
} from "../types.ts";

/*
 * Statistics in a block's directory:
 *   if some rows have no value: u32 count, f64 first time, f64 last time (otherwise those of the block hold)
 *   BOOLEAN u8 first, u8 last
 *   INT32, FLOAT 4 × 4 bytes first, last, min, max; f64 sum
 *   INT64, DOUBLE 4 × 8 bytes first, last, min, max; f64 sum
 *   TEXT u32 length and UTF-8 of first, then the same of last
 *   BLOB as TEXT, with any bytes
 * A column without values has no statistics. If all values of a FLOAT or DOUBLE column are NaN, so are min and max.
 * Every NaN is written with the same bits.
 */

const PARTIAL_BYTES = 20;
const VALUE_BYTES: readonly number[] = [2, 24, 40, 24, 40];
const textDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Writes the statistics of a column with at least one value. `isPartial` means that some rows have no value. */
export function writeStatistics(sink: Sink, type: DataType, isPartial: boolean, statistics: ColumnStatistics): void {
  if (isPartial) {
    const at = sink.reserve(PARTIAL_BYTES);
    sink.view.setUint32(at, statistics.count, true);
    sink.view.setFloat64(at + 4, statistics.firstTime, true);
    sink.view.setFloat64(at + 12, statistics.lastTime, true);
  }
  if (isBytesType(type)) {
    writeText(sink, type, statistics.first as string);
    writeText(sink, type, statistics.last as string);
    return;
  }
  const at = sink.reserve(VALUE_BYTES[type] as number);
  if (type === DataType.BOOLEAN) {
    sink.bytes[at] = statistics.first === true ? 1 : 0;
    sink.bytes[at + 1] = statistics.last === true ? 1 : 0;
    return;
  }
  const { first, last, min, max, sum } = statistics;
  const width = widthOf(type);
  writeNumber(sink.view, at, type, first);
  writeNumber(sink.view, at + width, type, last);
  writeNumber(sink.view, at + 2 * width, type, min);
  writeNumber(sink.view, at + 3 * width, type, max);
  writeNumber(sink.view, at + 4 * width, DataType.DOUBLE, sum);
}

function writeNumber(view: DataView, at: number, type: DataType, value: Value | undefined): void {
  if (type === DataType.INT64) view.setBigInt64(at, value as bigint, true);
  else if (type === DataType.INT32) view.setInt32(at, value as number, true);
  else if (value === undefined || Number.isNaN(value)) writeNan(view, at, type);
  else if (type === DataType.FLOAT) view.setFloat32(at, value as number, true);
  else view.setFloat64(at, value as number, true);
}

/** Writes every NaN with the same bits: the bits that arithmetic produces differ between processors. */
function writeNan(view: DataView, at: number, type: DataType): void {
  if (type === DataType.FLOAT) {
    view.setUint32(at, 0x7fc00000, true);
  } else {
    view.setUint32(at, 0, true);
    view.setUint32(at + 4, 0x7ff80000, true);
  }
}

function writeText(sink: Sink, type: BytesType, text: string): void {
  const bytes = type === DataType.TEXT ? utf8Bytes(text) : (blobBytes(text) as Uint8Array);
  sink.i32(bytes.length);
  sink.raw(bytes);
}

/** Returns the size in bytes of the statistics at `at`. Throws BLOCK_MALFORMED if they extend past `end`. */
function statisticsBytes(view: DataView, at: number, end: number, type: DataType, isPartial: boolean): number {
  let length = (isPartial ? PARTIAL_BYTES : 0) + (VALUE_BYTES[type] ?? 0);
  if (isBytesType(type))
    for (let i = 0; i < 2; i++) {
      if (at + length + 4 > end) throw malformed("statistics end past the directory");
      length += 4 + view.getUint32(at + length, true);
    }
  if (at + length > end) throw malformed("statistics end past the directory");
  return length;
}

/** The row count and time range of a block. They also apply to a column that has a value in every row. */
interface BlockSpan {
  readonly rows: number;
  readonly firstTime: number;
  readonly lastTime: number;
}

/** Reads what writeStatistics wrote. */
function readStatistics(
  view: DataView,
  start: number,
  type: DataType,
  isPartial: boolean,
  span: BlockSpan,
): ColumnStatistics {
  const at = isPartial ? start + PARTIAL_BYTES : start;
  const count = isPartial ? view.getUint32(start, true) : span.rows;
  const firstTime = isPartial ? view.getFloat64(start + 4, true) : span.firstTime;
  const lastTime = isPartial ? view.getFloat64(start + 12, true) : span.lastTime;
  const none = { min: undefined, max: undefined, sum: 0 };
  if (type === DataType.BOOLEAN) {
    const first = view.getUint8(at) === 1;
    return { count, firstTime, lastTime, first, last: view.getUint8(at + 1) === 1, ...none };
  }
  if (isBytesType(type)) {
    const firstBytes = view.getUint32(at, true);
    const lastBytes = view.getUint32(at + 4 + firstBytes, true);
    const first = readText(view, type, at + 4, firstBytes);
    return { count, firstTime, lastTime, first, last: readText(view, type, at + 8 + firstBytes, lastBytes), ...none };
  }
  const width = widthOf(type);
  const first = readNumber(view, at, type);
  const last = readNumber(view, at + width, type);
  const min = readNumber(view, at + 2 * width, type);
  const max = readNumber(view, at + 3 * width, type);
  return {
    count,
    firstTime,
    lastTime,
    first,
    last,
    min: Number.isNaN(min) ? undefined : min,
    max: Number.isNaN(max) ? undefined : max,
    sum: view.getFloat64(at + 4 * width, true),
  };
}

/** Reads only the first value of what writeStatistics wrote. */
function readFirst(view: DataView, start: number, type: DataType, isPartial: boolean): Value {
  const at = isPartial ? start + PARTIAL_BYTES : start;
  if (type === DataType.BOOLEAN) return view.getUint8(at) === 1;
  if (isBytesType(type)) return readText(view, type, at + 4, view.getUint32(at, true));
  return readNumber(view, at, type);
}

function readNumber(view: DataView, at: number, type: DataType): number | bigint {
  if (type === DataType.INT64) return view.getBigInt64(at, true);
  if (type === DataType.INT32) return view.getInt32(at, true);
  if (type === DataType.FLOAT) return view.getFloat32(at, true);
  return view.getFloat64(at, true);
}

function readText(view: DataView, type: BytesType, at: number, length: number): string {
  const bytes = new Uint8Array(view.buffer, view.byteOffset + at, length);
  if (type === DataType.BLOB) return blobText(bytes);
  try {
    return textDecoder.decode(bytes);
  } catch {
    throw malformed("a text in the statistics is not valid UTF-8");
  }
}

/** The metadata in a block's header. It is available without the body, for blocks in memory and in files alike. */
export interface BlockFacts {
  readonly rows: number;
  /** Start of the era of the times. */
  readonly base: bigint;
  /** Offsets from `base`. Both are 0 without times or rows. */
  readonly firstTime: number;
  readonly lastTime: number;
  readonly columnCount: number;
  /** `sizeBytes` is the size of the encoded block, and `decodedBytes` its size in memory once decoded. */
  readonly sizeBytes: number;
  readonly decodedBytes: number;
  type(column: number): DataType;
  /** The oldest encoder version that could have written the block. */
  readonly encoderVersion: EncoderVersion;
  /** The number of rows that have a value. */
  count(column: number): number;
  statistics(column: number): ColumnStatistics;
  /** The first value. Undefined when there is none. */
  first(column: number): Value | undefined;
  /** Size of one encoded column. */
  columnBytes(column: number): number;
  /** The memory that one column takes when decoded. */
  decodedColumnBytes(column: number): number;
}

export class HeaderFacts implements BlockFacts {
  readonly header: BlockHeader;

  constructor(header: BlockHeader) {
    this.header = header;
  }

  get rows(): number {
    return this.header.rows;
  }
  get base(): bigint {
    return this.header.base;
  }
  get firstTime(): number {
    return this.header.firstTime;
  }
  get lastTime(): number {
    return this.header.lastTime;
  }
  get columnCount(): number {
    return this.header.columnCount;
  }
  get sizeBytes(): number {
    return this.header.sizeBytes + this.header.bodyBytes;
  }
  get decodedBytes(): number {
    return this.header.decodedBytes;
  }
  get encoderVersion(): EncoderVersion {
    return this.header.encoderVersion;
  }
  type(column: number): DataType {
    return this.header.type(column);
  }
  count(column: number): number {
    return this.header.count(column);
  }
  statistics(column: number): ColumnStatistics {
    return this.header.statistics(column);
  }
  first(column: number): Value | undefined {
    return this.header.first(column);
  }
  columnBytes(column: number): number {
    return this.header.columnBytes(column);
  }
  decodedColumnBytes(column: number): number {
    return this.header.decodedColumnBytes(column);
  }
}

/** The first byte of every block. */
export const BLOCK_MAGIC = 0xb7;
export const BLOCK_VERSION = 1;
export const HAS_TIMES = 1;
/** Size of the header before the directory. */
export const FIXED_BYTES = 48;
/** Size of a directory entry without its statistics. Entries of TEXT and BLOB columns have 4 bytes more. */
export const ENTRY_BYTES = 12;

const ERA_TICKS = Number(ERA_SPAN);

/** The checked header and directory of a block. docs/internals/file-format.md has the layout. */
export class BlockHeader implements BlockSpan {
  readonly rows: number;
  readonly hasTimes: boolean;
  readonly base: bigint;
  readonly firstTime: number;
  readonly lastTime: number;
  readonly columnCount: number;
  readonly timeEncoding: number;
  readonly timeBytes: number;
  readonly timeCrc: number;
  /** Size of the header, the directory and their CRC. */
  readonly sizeBytes: number;
  /** Size of the body: the encoded times and columns. */
  readonly bodyBytes: number;
  /** The memory that the whole block takes when decoded. */
  readonly decodedBytes: number;
  readonly #view: DataView;
  /** Position of each column's directory entry, from the start of the block. */
  readonly #entries: number[] = [];
  /** Position of each column, from the start of the body. */
  readonly #columns: number[] = [];

  /** `bytes` may be longer than the header. Pass false for `crc` if these bytes have passed a checksum already. */
  constructor(bytes: Uint8Array, crc: boolean) {
    if (bytes.length < FIXED_BYTES + 4) throw malformed(`${bytes.length} bytes are too few for a header`);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    if (view.getUint8(0) !== BLOCK_MAGIC) throw malformed("wrong magic number");
    if (view.getUint8(1) !== BLOCK_VERSION) throw malformed(`unknown version ${view.getUint8(1)}`);
    const directoryEnd = FIXED_BYTES + view.getUint32(12, true);
    if (directoryEnd + 4 > bytes.length) throw malformed("its directory extends past the end of the block");
    if (crc && crc32c(bytes.subarray(0, directoryEnd)) !== view.getUint32(directoryEnd, true))
      throw malformed("checksum mismatch in its header");
    const flags = view.getUint8(2);
    if ((flags & ~HAS_TIMES) !== 0 || view.getUint16(10, true) !== 0) throw malformed("unknown flags");
    this.#view = view;
    this.hasTimes = (flags & HAS_TIMES) !== 0;
    this.timeEncoding = view.getUint8(3);
    this.rows = view.getUint32(4, true);
    this.columnCount = view.getUint16(8, true);
    this.base = view.getBigInt64(16, true);
    this.firstTime = view.getFloat64(24, true);
    this.lastTime = view.getFloat64(32, true);
    this.timeBytes = view.getUint32(40, true);
    this.timeCrc = view.getUint32(44, true);
    this.sizeBytes = directoryEnd + 4;
    if (this.rows > MAX_BLOCK_ROWS) throw malformed(`${this.rows} rows, at most ${MAX_BLOCK_ROWS} are allowed`);
    if (this.columnCount > MAX_BLOCK_COLUMNS)
      throw malformed(`${this.columnCount} columns, at most ${MAX_BLOCK_COLUMNS} are allowed`);
    this.#checkSpan();
    this.decodedBytes = this.#readDirectory(directoryEnd);
    this.bodyBytes = this.#columns[this.columnCount] as number;
  }

  #checkSpan(): void {
    const { base, firstTime, lastTime, rows } = this;
    if (base % ERA_SPAN !== 0n) throw malformed(`base time ${base} is not a multiple of 2^52`);
    const isOrdered = 0 <= firstTime && firstTime <= lastTime && lastTime < ERA_TICKS;
    if (!isOrdered || !Number.isInteger(firstTime) || !Number.isInteger(lastTime))
      throw malformed(`first and last time ${firstTime} and ${lastTime} are not ordered integer offsets in [0, 2^52)`);
    if (rows > 0 && this.hasTimes && lastTime - firstTime < rows - 1)
      throw malformed(`${rows} rows cannot have ascending times from ${firstTime} to ${lastTime}`);
    if ((!this.hasTimes || rows === 0) && (this.timeBytes !== 0 || lastTime !== 0 || base !== 0n))
      throw malformed("it has times without rows");
  }

  /** Checks all directory entries and returns the decoded size of the block. */
  #readDirectory(end: number): number {
    let at = FIXED_BYTES;
    let body = this.timeBytes;
    let decoded = this.decodedTimeBytes;
    for (let i = 0; i < this.columnCount; i++) {
      if (at + ENTRY_BYTES + 4 > end + 4) throw malformed(`its directory ends before column ${i}`);
      this.#entries.push(at);
      this.#columns.push(body);
      body += this.#view.getUint32(at + 4, true);
      this.#checkEntry(i, end);
      decoded += this.decodedColumnBytes(i);
      if (decoded > MAX_BLOCK_DECODED_BYTES)
        throw malformed(`it would take more than ${MAX_BLOCK_DECODED_BYTES} bytes of memory`);
      at = this.#statisticsAt(i);
      if (this.presence(i) !== Presence.NONE && this.rows > 0)
        at += statisticsBytes(this.#view, at, end, this.type(i), this.#isPartial(i));
    }
    if (at !== end) throw malformed("its directory has trailing bytes");
    this.#columns.push(body);
    return decoded;
  }

  /** The memory that the times take when decoded. */
  get decodedTimeBytes(): number {
    return this.hasTimes ? this.rows * 8 : 0;
  }

  /** The memory that column `i` takes when decoded. */
  decodedColumnBytes(i: number): number {
    const type = this.type(i);
    const bits = this.presence(i) === Presence.ALL ? 0 : this.rows / 8;
    return bits + this.rows * widthOf(type) + (isBytesType(type) ? this.textBytes(i) : 0);
  }

  #checkEntry(i: number, end: number): void {
    const at = this.#entries[i] as number;
    const type = this.#view.getUint8(at);
    if (!isDataType(type)) throw malformed(`column ${i} has the unknown type ${type}`);
    const presence = this.presence(i);
    if (presence > Presence.NONE || this.#view.getUint8(at + 3) !== 0) throw malformed(`column ${i} has unknown flags`);
    if (this.#statisticsAt(i) > end) throw malformed(`its directory ends within column ${i}`);
    if (presence === Presence.NONE && (this.columnBytes(i) !== 0 || this.textBytes(i) !== 0))
      throw malformed(`column ${i} has bytes but no value`);
  }

  #statisticsAt(i: number): number {
    return (this.#entries[i] as number) + ENTRY_BYTES + (isBytesType(this.type(i)) ? 4 : 0);
  }

  #isPartial(i: number): boolean {
    return this.presence(i) === Presence.BITS;
  }

  type(i: number): DataType {
    return this.#view.getUint8(this.#entries[i] as number) as DataType;
  }
  encoding(i: number): number {
    return this.#view.getUint8((this.#entries[i] as number) + 1);
  }
  presence(i: number): number {
    return this.#view.getUint8((this.#entries[i] as number) + 2);
  }
  /** The oldest encoder version that could have written the block. */
  get encoderVersion(): EncoderVersion {
    for (let i = 0; i < this.columnCount; i++) {
      const type = this.type(i);
      if ((type === DataType.DOUBLE || type === DataType.FLOAT) && this.encoding(i) === Encoding.PACKED) return 2;
    }
    return 1;
  }
  /** Size of encoded column `i`. */
  columnBytes(i: number): number {
    return this.#view.getUint32((this.#entries[i] as number) + 4, true);
  }
  columnCrc(i: number): number {
    return this.#view.getUint32((this.#entries[i] as number) + 8, true);
  }
  /** Position of column `i`, from the start of the body. */
  columnStart(i: number): number {
    return this.#columns[i] as number;
  }
  /** Size of all values of a TEXT or BLOB column. 0 for other types. */
  textBytes(i: number): number {
    if (!isBytesType(this.type(i))) return 0;
    return this.#view.getUint32((this.#entries[i] as number) + ENTRY_BYTES, true);
  }
  /** The number of rows that have a value. */
  count(i: number): number {
    const presence = this.presence(i);
    if (presence === Presence.NONE) return 0;
    return presence === Presence.ALL ? this.rows : this.#view.getUint32(this.#statisticsAt(i), true);
  }
  statistics(i: number): ColumnStatistics {
    if (this.presence(i) === Presence.NONE || this.rows === 0) return EMPTY_STATISTICS;
    return readStatistics(this.#view, this.#statisticsAt(i), this.type(i), this.#isPartial(i), this);
  }
  first(i: number): Value | undefined {
    if (this.presence(i) === Presence.NONE || this.rows === 0) return undefined;
    return readFirst(this.#view, this.#statisticsAt(i), this.type(i), this.#isPartial(i));
  }
  /** The encoded directory entry of column `i`. */
  entry(i: number): Uint8Array {
    const at = this.#entries[i] as number;
    return new Uint8Array(this.#view.buffer, this.#view.byteOffset + at, this.#entryEnd(i) - at);
  }
  /** True when the stored statistics of column `i` equal the bytes in the sink. */
  hasStatistics(i: number, { bytes, length }: Sink): boolean {
    const at = this.#statisticsAt(i);
    if (this.#entryEnd(i) - at !== length) return false;
    for (let k = 0; k < length; k++) if (this.#view.getUint8(at + k) !== bytes[k]) return false;
    return true;
  }
  #entryEnd(i: number): number {
    return i + 1 < this.columnCount ? (this.#entries[i + 1] as number) : this.sizeBytes - 4;
  }
  /** Names a column for error messages, as in `column 3 (DOUBLE)`. */
  columnName(i: number): string {
    return `column ${i} (${typeName(this.type(i))})`;
  }
}
