import { assert, concatBytes, crc32c } from "@ringtide/common";
import type { allocateValues } from "../columns.ts";
import { type EncoderVersion, NEWEST_ENCODER_VERSION } from "../encoding/codes.ts";
import type { Effort } from "../encoding/columns.ts";
import { Source } from "../encoding/streams.ts";
import { takeColumn } from "../rows.ts";
import { type Column, type ColumnBatch, type DataType, malformed, type TimeVector } from "../types.ts";
import { restoredEntry } from "./abridged-headers.ts";
import { columnIn, encodeBlock, openHeader, timesIn } from "./block.ts";
import { BlockHeader, FIXED_BYTES } from "./header.ts";

/** True if `columns` selects all columns of a batch or block, in their original order. */
export function areAllColumns(columns: readonly number[], columnCount: number): boolean {
  return columns.length === columnCount && columns.every((column, i) => column === i);
}

/**
 * Builds a block with only these columns, in this order. Copies the encoded times and columns without decoding them.
 */
export function selectColumns(bytes: Uint8Array, columns: readonly number[]): Uint8Array {
  const header = new BlockHeader(bytes, true);
  const body = bytes.subarray(header.sizeBytes);
  const pieces = columns.map((c) => {
    assert(c >= 0 && c < header.columnCount, "the column must exist in the block");
    return body.subarray(header.columnStart(c), header.columnStart(c) + header.columnBytes(c));
  });
  const entries = columns.map((c) => header.entry(c));
  return assemble(bytes, columns.length, entries, [body.subarray(0, header.timeBytes), ...pieces]);
}

/** Builds a block from the pieces of its directory and of its body. `original` begins with a header of the same rows. */
function assemble(
  original: Uint8Array,
  columnCount: number,
  directory: readonly Uint8Array[],
  body: readonly Uint8Array[],
): Uint8Array {
  const out = concatBytes([original.subarray(0, FIXED_BYTES), ...directory, new Uint8Array(4), ...body]);
  const end = directory.reduce((at, piece) => at + piece.length, FIXED_BYTES);
  const view = new DataView(out.buffer);
  view.setUint16(8, columnCount, true);
  view.setUint32(12, end - FIXED_BYTES, true);
  view.setUint32(end, crc32c(out.subarray(0, end)), true);
  return out;
}

/** Access to the rows of a block, or of some of its columns. */
interface BlockRows {
  readonly rows: number;
  readonly hasTimes: boolean;
  readonly columnCount: number;
  readonly decodedBytes: number;
  /** The oldest encoder version that could have written the original block. */
  readonly encoderVersion: EncoderVersion;
  type(column: number): DataType;
  /** The number of rows that have a value. */
  count(column: number): number;
  decodedColumnBytes(column: number): number;
  times(allocate?: typeof allocateValues): TimeVector;
  column(column: number, allocate?: typeof allocateValues): Column;
}

/**
 * Some columns of a block, read from a data file and verified by their checksums. `toBytes` turns them into a block.
 */
export class BlockPart implements BlockRows {
  readonly decodedBytes: number;
  readonly #header: BlockHeader;
  readonly #headerBytes: Uint8Array;
  readonly #columns: readonly number[];
  /** The encoded times, then each encoded column. */
  readonly #pieces: readonly Uint8Array[];

  constructor(header: BlockHeader, headerBytes: Uint8Array, columns: readonly number[], pieces: readonly Uint8Array[]) {
    this.#header = header;
    this.#headerBytes = headerBytes;
    this.#columns = columns;
    this.#pieces = pieces;
    this.decodedBytes = columns.reduce((bytes, c) => bytes + header.decodedColumnBytes(c), header.decodedTimeBytes);
  }

  get rows(): number {
    return this.#header.rows;
  }
  get hasTimes(): boolean {
    return this.#header.hasTimes;
  }
  get columnCount(): number {
    return this.#columns.length;
  }
  get encoderVersion(): EncoderVersion {
    return this.#header.encoderVersion;
  }
  type(column: number): DataType {
    return this.#header.type(this.#columns[column] as number);
  }
  count(column: number): number {
    return this.#header.count(this.#columns[column] as number);
  }
  decodedColumnBytes(column: number): number {
    return this.#header.decodedColumnBytes(this.#columns[column] as number);
  }

  #source(piece: number, nameOf: () => string): Source {
    const bytes = this.#pieces[piece] as Uint8Array;
    return new Source(bytes).open(0, bytes.length, nameOf);
  }

  times(allocate?: typeof allocateValues): TimeVector {
    return timesIn(
      this.#source(0, () => "its times"),
      this.#header,
      allocate,
    );
  }

  column(column: number, allocate?: typeof allocateValues): Column {
    const c = this.#columns[column] as number;
    return columnIn(
      this.#source(column + 1, () => this.#header.columnName(c)),
      this.#header,
      c,
      allocate,
    );
  }

  get encodedBytes(): number {
    return this.#pieces.reduce((bytes, piece) => bytes + piece.length, 0);
  }

  /** Returns a copy with its own bytes, so that it does not keep the entire read buffer in memory. */
  copy(): BlockPart {
    const pieces = this.#pieces.map((piece) => piece.slice());
    return new BlockPart(this.#header, this.#headerBytes, this.#columns, pieces);
  }

  /** Restores an abridged header. Throws BLOCK_MALFORMED if the result is not the original. */
  toBytes(): Uint8Array {
    const header = this.#header;
    const isWhole = areAllColumns(this.#columns, header.columnCount);
    if (isWhole && header.omittedBytes === 0) return concatBytes([this.#headerBytes, ...this.#pieces]);
    const directory = this.#columns.map((c, i) => restoredEntry(header, c, () => this.column(i)));
    const block = assemble(this.#headerBytes, this.#columns.length, directory, this.#pieces);
    const restoredCrc = block.subarray(header.sizeBytes + header.omittedBytes - 4);
    if (isWhole && !this.#headerBytes.subarray(-4).every((byte, i) => byte === restoredCrc[i]))
      throw malformed("its statistics do not match its texts");
    return block;
  }
}

/** These columns of a block whose times and columns in `body` have passed their checksums. */
export function partOfBody(
  header: BlockHeader,
  headerBytes: Uint8Array,
  columns: readonly number[],
  body: Uint8Array,
): BlockPart {
  const pieces = columns.map((c) =>
    body.subarray(header.columnStart(c), header.columnStart(c) + header.columnBytes(c)),
  );
  return new BlockPart(header, headerBytes, columns, [body.subarray(0, header.timeBytes), ...pieces]);
}

/** A batch whose rows are still an encoded block. Reading `times` or `columns` decodes them, and so does `{ ...batch }`. */
class BlockBatch implements ColumnBatch {
  /** A spread would omit getters of the class, and so make a batch without times. */
  static readonly #GETTERS: PropertyDescriptorMap = {
    times: {
      enumerable: true,
      get(this: BlockBatch) {
        return this.#decodeTimes();
      },
    },
    columns: {
      enumerable: true,
      get(this: BlockBatch) {
        return this.#decodeColumns();
      },
    },
  };

  readonly rows: number;
  declare readonly times: TimeVector | undefined;
  declare readonly columns: readonly Column[];
  readonly view: BlockRows;
  readonly #toBytes: () => Uint8Array;
  readonly #failed: (error: unknown) => unknown;
  #decoded: { times: TimeVector | undefined; readonly columns: (Column | undefined)[] } = {
    times: undefined,
    columns: [],
  };
  #columns: readonly Column[] | undefined;

  constructor(view: BlockRows, toBytes: () => Uint8Array, failed: (error: unknown) => unknown) {
    this.view = view;
    this.#toBytes = toBytes;
    this.rows = view.rows;
    this.#failed = failed;
    Object.defineProperties(this, BlockBatch.#GETTERS);
  }

  /** Returns another object for the same rows. What either of them decodes serves both. */
  share(): BlockBatch {
    const other = new BlockBatch(this.view, this.#toBytes, this.#failed);
    other.#decoded = this.#decoded;
    return other;
  }

  get bytes(): Uint8Array {
    return this.#decode(this.#toBytes);
  }

  #decodeTimes(): TimeVector | undefined {
    if (this.view.hasTimes) this.#decoded.times ??= this.#decode(() => this.view.times());
    return this.#decoded.times;
  }

  #decodeColumns(): readonly Column[] {
    this.#columns ??= Array.from({ length: this.view.columnCount }, (_, i) => this.column(i));
    return this.#columns;
  }

  /** Decodes the column at the first call. */
  column(i: number): Column {
    this.#decoded.columns[i] ??= this.#decode(() => this.view.column(i));
    return this.#decoded.columns[i];
  }

  /** Keeps nothing that it decodes, because the caller may reuse that memory. */
  decodeInto(allocate: typeof allocateValues): ColumnBatch {
    const { rows, view } = this;
    const { times, columns } = this.#decoded;
    return this.#decode(() => ({
      rows,
      times: view.hasTimes ? (times ?? view.times(allocate)) : undefined,
      columns: Array.from({ length: view.columnCount }, (_, i) => columns[i] ?? view.column(i, allocate)),
    }));
  }

  select(columns: readonly number[]): BlockBatch {
    const { view } = this;
    const own = (column: number): number => columns[column] as number;
    const selected: BlockRows = {
      rows: view.rows,
      hasTimes: view.hasTimes,
      columnCount: columns.length,
      decodedBytes: columns.reduce((bytes, c) => bytes + view.decodedColumnBytes(c), view.hasTimes ? 8 * view.rows : 0),
      encoderVersion: view.encoderVersion,
      type: (column) => view.type(own(column)),
      count: (column) => view.count(own(column)),
      decodedColumnBytes: (column) => view.decodedColumnBytes(own(column)),
      times: (allocate) => this.#decoded.times ?? view.times(allocate),
      column: (column, allocate) => this.#decoded.columns[own(column)] ?? view.column(own(column), allocate),
    };
    return new BlockBatch(selected, () => selectColumns(this.#toBytes(), columns), this.#failed);
  }

  #decode<T>(decode: () => T): T {
    try {
      return decode();
    } catch (error) {
      throw this.#failed(error);
    }
  }
}

/**
 * Wraps a block as a batch. Each part is decoded on first use, and an unchanged batch can be forwarded as the original
 * bytes. `failed` converts the error if a part turns out to be damaged. Throws BLOCK_MALFORMED if the header is
 * invalid.
 */
export function blockBatch(bytes: Uint8Array, failed = (error: unknown): unknown => error): ColumnBatch {
  return new BlockBatch(openHeader(bytes), () => bytes, failed);
}

/** Like blockBatch, for some columns of a block. */
export function partBatch(part: BlockPart, failed: (error: unknown) => unknown): ColumnBatch {
  return new BlockBatch(part, () => part.toBytes(), failed);
}

/** Returns the same rows with more properties. Unlike with a spread, an encoded block stays encoded. */
export function extendBatch<T extends object>(batch: ColumnBatch, properties: T): ColumnBatch & T {
  const copy =
    batch instanceof BlockBatch ? batch.share() : { rows: batch.rows, times: batch.times, columns: batch.columns };
  return Object.assign(copy, properties);
}

/**
 * Returns an encoded block with these columns of another, in this order. Undefined if the batch is no block, or if a
 * column is repeated, which could exceed the limits of a block.
 */
export function selectFromBlock(batch: ColumnBatch, columns: readonly number[]): ColumnBatch | undefined {
  const canSelect = batch instanceof BlockBatch && columns.length > 0 && new Set(columns).size === columns.length;
  return canSelect ? batch.select(columns) : undefined;
}

/** Decodes an encoded block into memory from `allocate`. Any other batch is returned as it is. */
export function decodeInto(batch: ColumnBatch, allocate: typeof allocateValues): ColumnBatch {
  return batch instanceof BlockBatch ? batch.decodeInto(allocate) : batch;
}

/** True when the batch is still an encoded block. */
export function isBlock(batch: ColumnBatch): boolean {
  return batch instanceof BlockBatch;
}

/**
 * True if the batch's times strictly ascend, or it has none, so that it can be encoded as it is. The times of an
 * encoded block always ascend and are not decoded for this check.
 */
export function timesAscend(batch: ColumnBatch): boolean {
  if (isBlock(batch) || batch.times === undefined) return true;
  const { offsets } = batch.times;
  for (let i = 1; i < offsets.length; i++) if (!((offsets[i] as number) > (offsets[i - 1] as number))) return false;
  return true;
}

/**
 * Returns the batch as a block of encoder version `newest` or older, encoding it only if necessary. Throws the same
 * errors as encodeBlock.
 */
export function blockOf(batch: ColumnBatch, newest = NEWEST_ENCODER_VERSION, effort?: Effort): Uint8Array {
  const isKnown =
    batch instanceof BlockBatch && (newest === NEWEST_ENCODER_VERSION || batch.view.encoderVersion <= newest);
  return isKnown ? batch.bytes : encodeBlock(batch, newest, effort);
}

/** Returns a column: all its rows, or only these, which ascend. The latter must be in memory of their own. */
export type ColumnReader = (column: number, rows?: Uint32Array) => Column;

/** A batch that reads each column on first use. `columns` is a getter, so `{ ...batch }` does not copy it. */
export class LazyBatch implements ColumnBatch {
  readonly rows: number;
  readonly times: TimeVector;
  readonly types: readonly DataType[];
  readonly #read: ColumnReader;
  readonly #known: (Column | undefined)[] = [];
  #columns: readonly Column[] | undefined;

  constructor(times: TimeVector, types: readonly DataType[], read: ColumnReader) {
    this.rows = times.offsets.length;
    this.times = times;
    this.types = types;
    this.#read = read;
  }

  get columns(): readonly Column[] {
    this.#columns ??= this.types.map((_, i) => this.column(i));
    return this.#columns;
  }

  column(i: number): Column {
    this.#known[i] ??= this.#read(i);
    return this.#known[i];
  }

  take(i: number, rows: Uint32Array): Column {
    const known = this.#known[i];
    return known === undefined ? this.#read(i, rows) : takeColumn(known, rows);
  }
}

/** Returns one column. For an encoded block or a lazy batch, only this column is decoded. */
export function columnAt(batch: ColumnBatch, i: number): Column {
  return batch instanceof BlockBatch || batch instanceof LazyBatch ? batch.column(i) : (batch.columns[i] as Column);
}

/** Copies some rows of one column, which ascend. A lazy batch may not have to decode the others. */
export function takeColumnAt(batch: ColumnBatch, i: number, rows: Uint32Array): Column {
  return batch instanceof LazyBatch ? batch.take(i, rows) : takeColumn(columnAt(batch, i), rows);
}

export function typeAt(batch: ColumnBatch, i: number): DataType {
  if (batch instanceof LazyBatch) return batch.types[i] as DataType;
  return batch instanceof BlockBatch ? batch.view.type(i) : (batch.columns[i] as Column).type;
}

export function columnCountOf(batch: ColumnBatch): number {
  if (batch instanceof LazyBatch) return batch.types.length;
  return batch instanceof BlockBatch ? batch.view.columnCount : batch.columns.length;
}

/** The memory that the batch takes once decoded. Undefined when it is not an encoded block. */
export function decodedBytesOfBlock(batch: ColumnBatch): number | undefined {
  return batch instanceof BlockBatch ? batch.view.decodedBytes : undefined;
}

/** True when some column has a value in every row. */
export function hasFullColumn(batch: ColumnBatch): boolean {
  if (batch instanceof LazyBatch) return batch.types.some((_, i) => batch.column(i).present === undefined);
  if (!(batch instanceof BlockBatch)) return batch.columns.some(({ present }) => present === undefined);
  const { view } = batch;
  for (let i = 0; i < view.columnCount; i++) if (view.count(i) === view.rows) return true;
  return false;
}
