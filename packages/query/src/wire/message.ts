import { ByteReader, ByteWriter, RingtideError } from "@ringtide/common";
import type { BlockCounts } from "@ringtide/engine";
import { AGGREGATES } from "@ringtide/sql";
import {
  type BytesType,
  blockBatch,
  blockOf,
  bytesOf,
  type Column,
  type ColumnBatch,
  columnCountOf,
  type DataType,
  digestOf,
  type EncoderVersion,
  emptyColumn,
  hasBytes,
  isBlock,
  isBytesType,
  type LastNames,
  lastNamesOf,
  MAX_BLOCK_COLUMNS,
  reverseBatch,
  rowsOf,
  sliceBatch,
  timesAscend,
  valuesOver,
  widthOf,
} from "@ringtide/tsfile";
import type { ReadBlocks } from "../api.ts";
import { batchBytes, dataTypeOf, seriesTypeFrom, textBytes } from "../columns.ts";
import type { SentNames } from "../last-points.ts";
import { type AggregateColumn, type ResolvedSeries, type RowsMessage, WHOLE } from "../model.ts";
import { choiceFrom, readList, readOptional, writeChoice, writeList, writeOptional } from "./lists.ts";

/** A column's presence code: all rows have a value, a bitmap says which do, or all are null. */
const ALL = 0;
const BITS = 1;
const NONE = 2;

/**
 * Writes columns in their in-memory layout (little-endian), which costs one copy at each end. Used for small results,
 * and for results that are not ascending rows of one device.
 */
function writeBatch(out: ByteWriter, batch: ColumnBatch): void {
  out.u32(batch.rows).u8(batch.times === undefined ? 0 : 1);
  if (batch.times !== undefined) out.i64(batch.times.base).raw(bytesOf(batch.times.offsets));
  out.u32(batch.columns.length);
  for (const column of batch.columns) writeColumn(out, column, batch.rows);
}

function writeColumn(out: ByteWriter, column: Column, rows: number): void {
  const { present } = column;
  const presence = present === undefined ? ALL : present.every((byte) => byte === 0) ? NONE : BITS;
  out.u8(column.type).u8(presence);
  if (presence === NONE) return;
  if (present !== undefined) out.raw(present.subarray(0, bitBytes(rows)));
  if (!hasBytes(column)) {
    out.raw(bytesOf(column.values));
    return;
  }
  const { offsets, bytes } = column.values;
  const start = offsets[0] as number;
  out.raw(bytesOf(start === 0 ? offsets : offsets.map((offset) => offset - start)));
  out.raw(bytes.subarray(start, start + textBytes(offsets)));
}

function bitBytes(rows: number): number {
  return (rows + 7) >>> 3;
}

function readBatch(input: ByteReader): ColumnBatch {
  const rows = input.u32();
  let times: ColumnBatch["times"];
  if (input.u8() === 1) {
    const base = input.i64();
    times = { base, offsets: new Float64Array(new Uint8Array(input.raw(rows * 8)).buffer) };
  }
  const count = input.count(2);
  const columns: Column[] = [];
  const blanks = new Map<DataType, Column>();
  const copies = new Copies(input.remaining, 3 * count);
  for (let i = 0; i < count; i++) columns.push(readColumn(input, rows, blanks, copies));
  return { rows, times, columns };
}

/**
 * Copies the parts of a message into one buffer, each aligned to 8 bytes so that any typed array can view it. A
 * separate buffer for each of a thousand short columns would cost more than all other work on them.
 */
class Copies {
  readonly buffer: ArrayBuffer;
  readonly #bytes: Uint8Array;
  #end = 0;

  constructor(sizeBytes: number, parts: number) {
    this.buffer = new ArrayBuffer(sizeBytes + 8 * parts);
    this.#bytes = new Uint8Array(this.buffer);
  }

  /** Copies the next bytes, and returns the offset of the copy. */
  take(input: ByteReader, byteCount: number): number {
    const start = this.#end;
    this.#bytes.set(input.raw(byteCount), start);
    this.#end = start + 8 * Math.ceil(byteCount / 8);
    return start;
  }
}

function readColumn(input: ByteReader, rows: number, blanks: Map<DataType, Column>, copies: Copies): Column {
  const type = dataTypeOf(input.u8());
  const presence = input.u8();
  if (presence > NONE) input.fail(`unknown presence code ${presence}`);
  if (presence === NONE) {
    // The message size does not bound the rows of an all-null column, so limit them here. Such columns share memory.
    if (rows > MAX_NULL_ROWS) input.fail(`all-null column has too many rows: ${rows}`);
    const blank = blanks.get(type) ?? emptyColumn(type, rows);
    blanks.set(type, blank);
    return blank;
  }
  const present =
    presence === BITS ? new Uint8Array(copies.buffer, copies.take(input, bitBytes(rows)), bitBytes(rows)) : undefined;
  if (isBytesType(type)) return readText(input, type, rows, present, copies);
  return { ...valuesOver(type, copies.buffer, rows, copies.take(input, rows * widthOf(type))), present };
}

const MAX_NULL_ROWS = 1 << 20;

function readText(
  input: ByteReader,
  type: BytesType,
  rows: number,
  present: Uint8Array | undefined,
  copies: Copies,
): Column {
  const offsets = new Uint32Array(copies.buffer, copies.take(input, (rows + 1) * 4), rows + 1);
  for (let i = 0; i < rows; i++) {
    if ((offsets[i + 1] as number) < (offsets[i] as number)) input.fail("text offsets decrease");
  }
  if (offsets[0] !== 0) input.fail("text offsets do not start at 0");
  const sizeBytes = offsets[rows] as number;
  const bytes = new Uint8Array(copies.buffer, copies.take(input, sizeBytes), sizeBytes);
  return { type, values: { offsets, bytes }, present };
}

export type Message =
  /** The group's series in path order. They may span several messages; `last` marks the final one. */
  | { readonly kind: "series"; readonly series: readonly ResolvedSeries[]; readonly last: boolean }
  /** The group's block counts so far. */
  | { readonly kind: "blocks"; readonly blocks: ReadBlocks }
  | RowsMessage;

const VERSION = 1;
const SERIES = 1;
const ROWS = 2;
const BLOCK = 3;
/** Like ROWS and BLOCK, but preceded by the column names. */
const NAMED_ROWS = 4;
const NAMED_BLOCK = 5;
const COUNTS = 6;
/** All last points of a group, with their names unless the coordinator has them cached. */
const POINTS = 7;
/** Smaller batches are not worth a block's header and statistics. */
const MIN_BLOCK_ROWS = 64;
/** The number of series to process before yielding to the event loop. */
const SERIES_PER_MESSAGE = 1024;
/** Larger batches are split in half repeatedly, down to single rows. */
const MAX_BATCH_BYTES = 2 << 20;

/** Flags of a SERIES message. */
const IS_LAST = 1;
const IS_NUMBERED = 2;
const HAS_TAGS = 4;
const HAS_ALIASES = 8;

export function* encodeSeries(series: readonly ResolvedSeries[]): Generator<Uint8Array> {
  const isNumbered = series[0]?.number !== undefined;
  const hasTags = series[0]?.tags !== undefined;
  let at = 0;
  do {
    const part = series.slice(at, at + SERIES_PER_MESSAGE);
    at += SERIES_PER_MESSAGE;
    const hasAliases = part.some(({ storedPath }) => storedPath !== undefined);
    const added = (hasTags ? HAS_TAGS : 0) | (hasAliases ? HAS_ALIASES : 0);
    const out = new ByteWriter(part.length * 32 + 16);
    out.u8(VERSION).u8(SERIES);
    out.u8((at >= series.length ? IS_LAST : 0) | (isNumbered ? IS_NUMBERED : 0) | added);
    let device = "";
    writeList(out, part, (one) => {
      // The device is written only with the first of its series.
      out.text(one.device === device ? "" : one.device);
      device = one.device;
      out.text(one.measurement).u8(one.type);
      writeList(out, one.patterns, (pattern) => out.u32(pattern));
      if (isNumbered) out.u53(one.number ?? 0);
      if (hasTags) out.text(one.tags ?? "");
      if (hasAliases) writeOptional(out, one.storedPath, (path) => out.text(path));
    });
    yield out.view();
  } while (at < series.length);
}

/**
 * Encodes a batch as one or more messages; only the first carries `columns`. `compact` is the newest encoder version
 * allowed for blocks. If it is undefined, rows are sent unencoded.
 */
export function* encodeRows(
  device: number,
  batch: ColumnBatch,
  compact?: EncoderVersion,
  columns?: readonly AggregateColumn[],
): Generator<Uint8Array> {
  if (batchBytes(batch) > MAX_BATCH_BYTES && batch.rows > 1) {
    const middle = batch.rows >>> 1;
    yield* encodeRows(device, sliceBatch(batch, 0, middle), compact, columns);
    yield* encodeRows(device, sliceBatch(batch, middle, batch.rows), compact);
    return;
  }
  const isWorthIt = compact !== undefined && batch.rows >= MIN_BLOCK_ROWS && columnCountOf(batch) <= MAX_BLOCK_COLUMNS;
  if (isBlock(batch) || isWorthIt) {
    yield blockMessage(device, batch, compact, columns);
    return;
  }
  const out = new ByteWriter(batchBytes(batch) + 16);
  if (columns === undefined) out.u8(VERSION).u8(ROWS);
  else writeNames(out.u8(VERSION).u8(NAMED_ROWS), columns);
  out.u32(device);
  writeBatch(out, batch);
  yield out.view();
}

function writeNames(out: ByteWriter, columns: readonly AggregateColumn[]): void {
  writeList(out, columns, ({ name, item, series, type }) => {
    writeChoice(out, AGGREGATES, name);
    out
      .u32(item - WHOLE)
      .u32(series)
      .u8(type);
  });
}

function readNames(input: ByteReader): AggregateColumn[] {
  return readList(input, 10, () => ({
    name: choiceFrom(input, AGGREGATES),
    item: input.u32() + WHOLE,
    series: input.u32(),
    type: seriesTypeFrom(input.u8()),
  }));
}

/** Returns the names of last points, together with the digest of their wire encoding. */
export async function digestedNames(columns: readonly [Column, ...Column[]]): Promise<LastNames> {
  const batch = { rows: rowsOf(columns[0]), times: undefined, columns };
  return lastNamesOf(BigInt.asIntN(64, await digestOf(namesBytes(batch))), batch);
}

function namesBytes(names: ColumnBatch): Uint8Array {
  const out = new ByteWriter(batchBytes(names));
  writeBatch(out, names);
  return out.view();
}

export function encodePoints({ digest, names }: SentNames, points: ColumnBatch): Uint8Array {
  const out = new ByteWriter(batchBytes(points) + (names === undefined ? 0 : batchBytes(names)));
  writeOptional(out.u8(VERSION).u8(POINTS).i64(digest), names, (batch) => out.bytes(namesBytes(batch)));
  writeBatch(out, points);
  return out.view();
}

/** The names get their own buffer, because they are cached and outlive the points. */
function readPoints(input: ByteReader): Message {
  const digest = input.i64();
  const names = readOptional(input, () => readBatch(new ByteReader(input.bytes(), "names of last points")));
  return { kind: "rows", device: 0, columns: undefined, named: { digest, names }, batch: readBatch(input) };
}

export function encodeCounts({ inRange, decoded, rows, files }: BlockCounts): Uint8Array {
  const out = new ByteWriter(40).u8(VERSION).u8(COUNTS);
  return out.u53(inRange).u53(decoded).u53(rows).u53(files.size).finish();
}

/** Blocks must ascend in time, so a descending batch is reversed for transport. */
function blockMessage(
  device: number,
  batch: ColumnBatch,
  encoder: EncoderVersion | undefined,
  columns: readonly AggregateColumn[] | undefined,
): Uint8Array {
  const descends = !timesAscend(batch);
  const block = blockOf(descends ? reverseBatch(batch) : batch, encoder);
  const out = new ByteWriter(block.length + 16);
  if (columns === undefined) out.u8(VERSION).u8(BLOCK);
  else writeNames(out.u8(VERSION).u8(NAMED_BLOCK), columns);
  out
    .u32(device)
    .u8(descends ? 1 : 0)
    .bytes(block);
  return out.view();
}

export function decodeMessage(bytes: Uint8Array): Message {
  const input = new ByteReader(bytes, "query reply");
  const version = input.u8();
  if (version !== VERSION) {
    throw new RingtideError("FORMAT_UNKNOWN", `query reply has version ${version}; this node supports ${VERSION}`);
  }
  const kind = input.u8();
  const read = READERS[kind];
  const message = read === undefined ? input.fail(`unknown kind ${kind}`) : read(input);
  input.end();
  return message;
}

function readSeries(input: ByteReader): Message {
  const flags = input.u8();
  const isNumbered = (flags & IS_NUMBERED) !== 0;
  let device = "";
  const series = readList(input, 13, () => {
    const written = input.text();
    if (written !== "") device = written;
    const measurement = input.text();
    return {
      path: `${device}.${measurement}`,
      device,
      measurement,
      type: seriesTypeFrom(input.u8()),
      patterns: readList(input, 4, () => input.u32()),
      ...(isNumbered && { number: input.u53() }),
      ...((flags & HAS_TAGS) !== 0 && { tags: input.text() }),
      ...((flags & HAS_ALIASES) !== 0 && readOptional(input, () => ({ storedPath: input.text() }))),
    };
  });
  return { kind: "series", series, last: (flags & IS_LAST) !== 0 };
}

function readRows(input: ByteReader, columns?: readonly AggregateColumn[]): Message {
  return { kind: "rows", device: input.u32(), columns, batch: readBatch(input) };
}

function readBlock(input: ByteReader, columns?: readonly AggregateColumn[]): Message {
  const device = input.u32();
  const descends = input.u8() === 1;
  const batch = blockBatch(input.bytes());
  return { kind: "rows", device, columns, batch: descends ? reverseBatch(batch) : batch };
}

const READERS: Readonly<Record<number, (input: ByteReader) => Message>> = {
  [SERIES]: readSeries,
  [ROWS]: (input) => readRows(input),
  [BLOCK]: (input) => readBlock(input),
  [COUNTS]: (input) => ({
    kind: "blocks",
    blocks: { inRange: input.u53(), decoded: input.u53(), rows: input.u53(), files: input.u53() },
  }),
  [POINTS]: readPoints,
  [NAMED_ROWS]: (input) => readRows(input, readNames(input)),
  [NAMED_BLOCK]: (input) => readBlock(input, readNames(input)),
};
