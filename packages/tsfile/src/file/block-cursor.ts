import { crc32c } from "@ringtide/common";
import { ENTRY_BYTES, FIXED_BYTES } from "../block/header.ts";
import { readLast, readStatistics, statisticsBytes } from "../block/stored-statistics.ts";
import { pooledValues } from "../columns.ts";
import { Presence } from "../encoding/codes.ts";
import { decodeColumn, decodeTimes } from "../encoding/columns.ts";
import { Source } from "../encoding/streams.ts";
import { isDataType } from "../series-types.ts";
import { EMPTY_STATISTICS } from "../statistics.ts";
import {
  type Column,
  type ColumnStatistics,
  DataType,
  isBytesType,
  MAX_BLOCK_ROWS,
  MAX_STATISTICS_TEXT_BYTES,
  malformed,
  type TimeVector,
  type Value,
} from "../types.ts";
import { corrupt } from "./format.ts";

/** An index entry begins with: u64 offset of its first body, u32 blocks, u32 columns. */
const ENTRY_HEAD_BYTES = 16;
const NO_BYTES = new Uint8Array(0);
const nameOfPart = () => "a block";

/**
 * Walks the blocks of a device's index in place. `readBlocks` returns the same information as objects; for the short
 * blocks of a large fleet, creating these costs more than the query itself.
 *
 * Throws BLOCK_MALFORMED for an invalid index, and DISK_CORRUPT for a body that fails its checksum.
 */
export class BlockCursor {
  /** These fields describe the current block. */
  rows = 0;
  base = 0n;
  firstTime = 0;
  lastTime = 0;
  /** The position of the block's body in its file. */
  bodyOffset = 0;
  /** False if the statistics of all columns include their texts. Not for an abridged header. */
  mayLackTexts = false;

  #view: DataView = new DataView(NO_BYTES.buffer);
  #bodies = new Source(NO_BYTES);
  #path = "";
  #at = 0;
  #end = 0;
  #blocksLeft = 0;
  #nextBodyOffset = 0;
  #idsAt = 0;
  #columnCount = 0;
  #headerAt = 0;
  /** The two halves of `base`. Comparing them avoids a bigint per block. */
  #baseLow = 0;
  #baseHigh = 0;
  /** For each column, the position of its directory entry in the index, and of its bytes in the body. */
  readonly #entries: number[] = [];
  readonly #starts: number[] = [];

  /** Sets the buffer that the positions of `open` refer to. */
  useIndex(bytes: Uint8Array): void {
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  /** Sets the buffer that the positions of `times` and `column` refer to. */
  useBodies(bytes: Uint8Array): void {
    this.#bodies = new Source(bytes);
  }

  /** Moves before the first block of a device. Its index must have passed its checksum. `path` is for errors. */
  open(at: number, length: number, path: string): void {
    this.#at = at;
    this.#end = at + length;
    this.#blocksLeft = 0;
    this.#path = path;
  }

  /** Moves to the next block. False if the device has no more. */
  next(): boolean {
    while (this.#blocksLeft === 0) {
      if (this.#at === this.#end) return false;
      this.#readEntry();
    }
    this.#blocksLeft--;
    this.#readHeader();
    return true;
  }

  #readEntry(): void {
    const view = this.#view;
    const at = this.#at;
    if (at + ENTRY_HEAD_BYTES > this.#end) throw malformed("an index entry is truncated");
    this.#nextBodyOffset = view.getUint32(at, true) + view.getUint32(at + 4, true) * 2 ** 32;
    this.#blocksLeft = view.getUint32(at + 8, true);
    if (this.#blocksLeft === 0) throw malformed("an index entry has no blocks");
    this.#columnCount = view.getUint32(at + 12, true);
    this.#idsAt = at + ENTRY_HEAD_BYTES;
    this.#at = this.#idsAt + 4 * this.#columnCount;
  }

  #readHeader(): void {
    const view = this.#view;
    const at = this.#at;
    if (at + FIXED_BYTES > this.#end) throw malformed("its header extends past the index");
    const end = at + FIXED_BYTES + view.getUint32(at + 12, true);
    this.rows = view.getUint32(at + 4, true);
    if (end + 4 > this.#end || this.rows > MAX_BLOCK_ROWS || view.getUint16(at + 8, true) !== this.#columnCount)
      throw malformed("its header does not match the index");
    const low = view.getInt32(at + 16, true);
    const high = view.getInt32(at + 20, true);
    if (low !== this.#baseLow || high !== this.#baseHigh) {
      this.#baseLow = low;
      this.#baseHigh = high;
      this.base = view.getBigInt64(at + 16, true);
    }
    this.firstTime = view.getFloat64(at + 24, true);
    this.lastTime = view.getFloat64(at + 32, true);
    this.#headerAt = at;
    this.#at = end + 4;
    this.bodyOffset = this.#nextBodyOffset;
    this.#nextBodyOffset += this.#readDirectory(at + FIXED_BYTES, end, view.getUint32(at + 40, true));
  }

  /** Returns the size of the body. */
  #readDirectory(start: number, end: number, timeBytes: number): number {
    const view = this.#view;
    let at = start;
    let body = timeBytes;
    this.mayLackTexts = false;
    for (let i = 0; i < this.#columnCount; i++) {
      if (at + ENTRY_BYTES > end) throw malformed(`its directory ends before column ${i}`);
      const type = view.getUint8(at);
      if (!isDataType(type)) throw malformed(`column ${i} has the unknown type ${type}`);
      const presence = view.getUint8(at + 2);
      this.#entries[i] = at;
      this.#starts[i] = body;
      body += view.getUint32(at + 4, true);
      at += isBytesType(type) ? ENTRY_BYTES + 4 : ENTRY_BYTES;
      if (presence === Presence.NONE || this.rows === 0) continue;
      const length = statisticsBytes(view, at, end, type, presence === Presence.BITS);
      if (length > MAX_STATISTICS_TEXT_BYTES) this.mayLackTexts = true;
      at += length;
    }
    this.#starts[this.#columnCount] = body;
    return body;
  }

  /** The number of values in all columns. */
  get points(): number {
    let points = 0;
    for (let column = 0; column < this.#columnCount; column++) points += this.count(column);
    return points;
  }

  get bodyBytes(): number {
    return this.#starts[this.#columnCount] as number;
  }

  /** Returns the column of a series, or -1. Position `guess` is tried first. */
  columnOf(seriesId: number, guess: number): number {
    const view = this.#view;
    const at = this.#idsAt;
    const count = this.#columnCount;
    if (guess < count && view.getUint32(at + 4 * guess, true) === seriesId) return guess;
    for (let i = 0; i < count; i++) if (view.getUint32(at + 4 * i, true) === seriesId) return i;
    return -1;
  }

  /** The number of bytes from the start of the body to the end of a column. */
  endOf(column: number): number {
    return this.#starts[column + 1] as number;
  }

  /** The total size of the values of a TEXT or BLOB column. 0 for other types. */
  textBytes(column: number): number {
    const at = this.#entries[column] as number;
    return isBytesType(this.#type(column)) ? this.#view.getUint32(at + ENTRY_BYTES, true) : 0;
  }

  /** The number of rows that have a value. */
  count(column: number): number {
    const presence = this.#presence(column);
    if (presence !== Presence.BITS) return presence === Presence.ALL ? this.rows : 0;
    return this.#view.getUint32(this.#statisticsAt(column), true);
  }

  statistics(column: number): ColumnStatistics {
    if (this.count(column) === 0) return EMPTY_STATISTICS;
    return readStatistics(this.#view, this.#statisticsAt(column), this.#type(column), this.#isPartial(column), this);
  }

  /** The time of the last value of a column that has values. */
  lastTimeOf(column: number): number {
    return this.#isPartial(column) ? this.#view.getFloat64(this.#statisticsAt(column) + 12, true) : this.lastTime;
  }

  /** The last value of a column that has values. Not for an abridged header. */
  lastValueOf(column: number): Value {
    return readLast(this.#view, this.#statisticsAt(column), this.#type(column), this.#isPartial(column));
  }

  /** Decodes the times. `bodyAt` is the position of the block's body in the buffer of `useBodies`. */
  times(bodyAt: number, allocate = pooledValues): TimeVector {
    const view = this.#view;
    const at = this.#headerAt;
    const source = this.#part(bodyAt, 0, view.getUint32(at + 40, true), view.getUint32(at + 44, true));
    const offsets = allocate(DataType.DOUBLE, this.rows).values as Float64Array;
    decodeTimes(source, view.getUint8(at + 3), this.rows, this.firstTime, this.lastTime, offsets);
    return { base: this.base, offsets };
  }

  column(bodyAt: number, column: number, allocate = pooledValues): Column {
    const at = this.#entries[column] as number;
    const crc = this.#view.getUint32(at + 8, true);
    const source = this.#part(bodyAt, this.#starts[column] as number, this.endOf(column), crc);
    const shape = {
      type: this.#type(column),
      encoding: this.#view.getUint8(at + 1),
      presence: this.#presence(column),
      rows: this.rows,
      count: this.count(column),
      textBytes: this.textBytes(column),
    };
    return decodeColumn(source, shape, allocate);
  }

  #part(bodyAt: number, start: number, end: number, crc: number): Source {
    if (crc32c(this.#bodies.bytes.subarray(bodyAt + start, bodyAt + end)) !== crc)
      throw corrupt(this.#path, this.bodyOffset + start, `checksum mismatch in ${end - start} bytes`);
    return this.#bodies.open(bodyAt + start, bodyAt + end, nameOfPart);
  }

  #type(column: number): DataType {
    return this.#view.getUint8(this.#entries[column] as number) as DataType;
  }

  #presence(column: number): number {
    return this.#view.getUint8((this.#entries[column] as number) + 2);
  }

  #isPartial(column: number): boolean {
    return this.#presence(column) === Presence.BITS;
  }

  #statisticsAt(column: number): number {
    return (this.#entries[column] as number) + ENTRY_BYTES + (isBytesType(this.#type(column)) ? 4 : 0);
  }
}
