import { crc32c } from "@ringtide/common";
import { widthOf } from "../columns.ts";
import { type EncoderVersion, Encoding, Presence, TimeEncoding } from "../encoding/codes.ts";
import type { Sink } from "../encoding/streams.ts";
import { isDataType, typeName } from "../series-types.ts";
import { EMPTY_STATISTICS } from "../statistics.ts";
import { ERA_SPAN } from "../times.ts";
import {
  type ColumnStatistics,
  DataType,
  isBytesType,
  MAX_BLOCK_COLUMNS,
  MAX_BLOCK_DECODED_BYTES,
  MAX_BLOCK_ROWS,
  malformed,
  type Value,
} from "../types.ts";
import { type BlockSpan, omittedTextBytes, readFirst, readStatistics, statisticsBytes } from "./stored-statistics.ts";

/** The metadata in a block's header. It is available without the body, for blocks in memory and in files alike. */
export interface BlockFacts {
  readonly rows: number;
  /** Start of the era of the times. */
  readonly base: bigint;
  /** Offsets from `base`. Both are 0 without times or rows. */
  readonly firstTime: number;
  readonly lastTime: number;
  /** True if the times are evenly spaced, so that the header alone determines them. */
  readonly hasRegularTimes: boolean;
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
  get hasRegularTimes(): boolean {
    return this.header.timeEncoding === TimeEncoding.REGULAR;
  }
  get columnCount(): number {
    return this.header.columnCount;
  }
  get sizeBytes(): number {
    return this.header.sizeBytes + this.header.omittedBytes + this.header.bodyBytes;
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

/** A flag of a directory entry: a compaction has encoded this bulky column, so encoding it again gains nothing. */
export const IS_FINAL = 1;

const MIN_BULKY_BYTES = 256;
const MIN_BULKY_BYTES_PER_ROW = 1.5;

/** True if an encoded column is so large that a compaction should try all encodings on it once. */
export function isBulky(rows: number, sizeBytes: number): boolean {
  return sizeBytes >= Math.max(MIN_BULKY_BYTES, MIN_BULKY_BYTES_PER_ROW * rows);
}

const ERA_TICKS = Number(ERA_SPAN);

/** The statistics of the column whose checked directory entry is at `at`. */
export function statisticsOfEntry(view: DataView, at: number, span: BlockSpan): ColumnStatistics {
  const type = view.getUint8(at) as DataType;
  const presence = view.getUint8(at + 2);
  if (presence === Presence.NONE || span.rows === 0) return EMPTY_STATISTICS;
  return readStatistics(view, at + ENTRY_BYTES + (isBytesType(type) ? 4 : 0), type, presence === Presence.BITS, span);
}

/** The memory that the column whose directory entry is at `at` takes when decoded. */
export function decodedBytesOfEntry(view: DataView, at: number, rows: number): number {
  const type = view.getUint8(at) as DataType;
  const bits = view.getUint8(at + 2) === Presence.ALL ? 0 : rows / 8;
  return bits + rows * widthOf(type) + (isBytesType(type) ? view.getUint32(at + ENTRY_BYTES, true) : 0);
}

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
  /** The size of the texts that an abridged header omits. `sizeBytes` does not include them. */
  omittedBytes = 0;
  readonly #view: DataView;
  /** Position of each column's directory entry, from the start of the block. */
  readonly #entries: number[] = [];
  /** Position of each column, from the start of the body. */
  readonly #columns: number[] = [];

  /**
   * `bytes` may be longer than the header. Pass false for `crc` if these bytes have passed a checksum already. Only then
   * may the header be abridged.
   */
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
    if (crc && this.omittedBytes > 0) throw malformed("statistics end past the directory");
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
      this.omittedBytes += this.omittedBytesOf(i);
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
    return decodedBytesOfEntry(this.#view, this.entryStart(i), this.rows);
  }

  #checkEntry(i: number, end: number): void {
    const at = this.#entries[i] as number;
    const type = this.#view.getUint8(at);
    if (!isDataType(type)) throw malformed(`column ${i} has the unknown type ${type}`);
    const presence = this.presence(i);
    if (presence > Presence.NONE || this.#flags(i) > IS_FINAL) throw malformed(`column ${i} has unknown flags`);
    if (this.#statisticsAt(i) > end) throw malformed(`its directory ends within column ${i}`);
    if (presence === Presence.NONE && (this.columnBytes(i) !== 0 || this.textBytes(i) !== 0))
      throw malformed(`column ${i} has bytes but no value`);
  }

  #statisticsAt(i: number): number {
    return (this.#entries[i] as number) + ENTRY_BYTES + (isBytesType(this.type(i)) ? 4 : 0);
  }

  #flags(i: number): number {
    return this.#view.getUint8((this.#entries[i] as number) + 3);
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
    let version: EncoderVersion = 1;
    for (let i = 0; i < this.columnCount; i++) {
      const type = this.type(i);
      const encoding = this.encoding(i);
      if (encoding >= Encoding.RUNS || this.#flags(i) !== 0) return 3;
      if ((type === DataType.DOUBLE || type === DataType.FLOAT) && encoding === Encoding.PACKED) version = 2;
    }
    return version;
  }
  /** True if a column is bulky, and no compaction has encoded it yet. */
  get mayShrink(): boolean {
    for (let i = 0; i < this.columnCount; i++)
      if (this.#flags(i) !== IS_FINAL && isBulky(this.rows, this.columnBytes(i))) return true;
    return false;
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
    return statisticsOfEntry(this.#view, this.entryStart(i), this);
  }
  first(i: number): Value | undefined {
    if (this.presence(i) === Presence.NONE || this.rows === 0) return undefined;
    return readFirst(this.#view, this.#statisticsAt(i), this.type(i), this.#isPartial(i));
  }
  /** The part of `omittedBytes` that belongs to column `i`. */
  omittedBytesOf(i: number): number {
    if (!isBytesType(this.type(i)) || this.presence(i) === Presence.NONE || this.rows === 0) return 0;
    return omittedTextBytes(this.#view, this.#statisticsAt(i), this.#isPartial(i));
  }
  /** Position of the directory entry of column `i`, from the start of the block. */
  entryStart(i: number): number {
    return this.#entries[i] as number;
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
