import { RingtideError } from "@ringtide/common";

/**
 * Type codes on the wire and on disk. They are those of the IoTDB client protocol; the others up to 11 are reserved.
 */
export const DataType = { BOOLEAN: 0, INT32: 1, INT64: 2, FLOAT: 3, DOUBLE: 4, TEXT: 5, BLOB: 10 } as const;
export type DataType = (typeof DataType)[keyof typeof DataType];
export type DataTypeName = keyof typeof DataType;

/** The variable-length types. Their values are stored in a TextVector. */
export type BytesType = typeof DataType.TEXT | typeof DataType.BLOB;
export type FixedType = Exclude<DataType, BytesType>;

export function isBytesType(type: DataType): type is BytesType {
  return type === DataType.TEXT || type === DataType.BLOB;
}

export function hasBytes<Of extends ColumnValues>(column: Of): column is Extract<Of, { readonly type: BytesType }> {
  return isBytesType(column.type);
}

/**
 * The times of a batch, in the cluster's precision: time i is `base + offsets[i]`. All times of a batch lie within one
 * era (ERA_SPAN ticks, see eraOf), and `base` is the start of that era. So offsets are integers in [0, 2^52), which
 * doubles hold exactly. At millisecond precision all dates from 1970 on are in era 0, where the offsets are the
 * timestamps.
 */
export interface TimeVector {
  readonly base: bigint;
  readonly offsets: Float64Array;
}

/**
 * Concatenated UTF-8 texts or BLOBs. Text i is bytes[offsets[i], offsets[i+1]), so there is one more offset than there
 * are rows.
 */
export interface TextVector {
  readonly offsets: Uint32Array;
  readonly bytes: Uint8Array;
}

/**
 * The values of one column. A BOOLEAN is one byte, 0 or 1. Hot loops read INT64 as 32-bit halves, because BigInts are
 * slow.
 */
export type ColumnValues =
  | { readonly type: typeof DataType.BOOLEAN; readonly values: Uint8Array }
  | { readonly type: typeof DataType.INT32; readonly values: Int32Array }
  | { readonly type: typeof DataType.INT64; readonly values: BigInt64Array }
  | { readonly type: typeof DataType.FLOAT; readonly values: Float32Array }
  | { readonly type: typeof DataType.DOUBLE; readonly values: Float64Array }
  | { readonly type: typeof DataType.TEXT; readonly values: TextVector }
  | { readonly type: typeof DataType.BLOB; readonly values: TextVector };

/**
 * A column of a batch. `present` has one bit per row, least significant first; 1 means that the row has a value.
 * Undefined means that all rows have one. A row without a value holds 0 or the empty text, which keeps the encoding
 * deterministic.
 */
export type Column = ColumnValues & { readonly present: Uint8Array | undefined };

/**
 * Rows of several columns. `times` strictly ascends, except in results that are declared descending. It is undefined
 * for results without times.
 */
export interface ColumnBatch {
  readonly rows: number;
  readonly times: TimeVector | undefined;
  readonly columns: readonly Column[];
}

/** One value in JavaScript. INT64 is a bigint. A BLOB is its `blobText`, so that all values compare with `===`. */
export type Value = boolean | number | bigint | string;

/** A timestamp with its value. */
export interface Point {
  readonly time: bigint;
  readonly value: Value;
}

/**
 * Statistics of the present values of one column in a block or file.
 * - `first` and `last` are those by time. `firstTime` and `lastTime` are offsets from the block's base.
 *   A long text may be omitted (see `lacksTexts`). The point at its time has it.
 * - `sum` is the float64 sum in row order; INT64 values are summed as float64. It is 0 for non-numeric types.
 * - `min` and `max` ignore NaN, and −0 < +0. They are undefined for non-numeric types, and when all values are NaN.
 */
export interface ColumnStatistics {
  readonly count: number;
  readonly firstTime: number;
  readonly lastTime: number;
  readonly first: Value | undefined;
  readonly last: Value | undefined;
  readonly min: number | bigint | undefined;
  readonly max: number | bigint | undefined;
  readonly sum: number;
  /** Rounding errors of `sum`, collected while spans were joined (see addSums). Not stored. */
  readonly lost?: number;
}

/** Statistics that are read from a header omit a first or last text of more bytes than this. */
export const MAX_STATISTICS_TEXT_BYTES = 4096;

/** A BLOCK_MALFORMED error. `problem` says what is wrong and where. */
export function malformed(problem: string): RingtideError {
  return new RingtideError("BLOCK_MALFORMED", `malformed block: ${problem}`);
}

/** A TABLET_TOO_LARGE error. `what` gives the block's size and the limit. */
export function tooLarge(what: string): RingtideError {
  return new RingtideError("TABLET_TOO_LARGE", `a block has ${what}`);
}

/** The maximum rows per block, so that positions within a block fit in 16 bits. */
export const MAX_BLOCK_ROWS = 65_536;
export const MAX_BLOCK_COLUMNS = 4_096;
/** The maximum size of a decoded block. It bounds what a few malicious bytes can expand to. */
export const MAX_BLOCK_DECODED_BYTES = 64 * 1024 * 1024;
/**
 * The maximum decoded size of an inserted block of more than one row. It is lower than MAX_BLOCK_DECODED_BYTES, because
 * a read that merges many overlapping blocks has all of them decoded in memory.
 */
export const MAX_INSERT_DECODED_BYTES = 4 * 1024 * 1024;
