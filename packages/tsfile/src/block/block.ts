import { assert, crc32c, RingtideError } from "@ringtide/common";
import { allocateValues, rowsOf, sharedMemory, valuesOver, widthOf } from "../columns.ts";
import { type EncoderVersion, NEWEST_ENCODER_VERSION, Presence } from "../encoding/codes.ts";
import { decodeColumn, decodeTimes, type Effort, encodeColumn, encodeTimes } from "../encoding/columns.ts";
import { Sink, Source } from "../encoding/streams.ts";
import { textBytesOf } from "../rows.ts";
import { computeStatistics, lacksTexts } from "../statistics.ts";
import {
  type Column,
  type ColumnBatch,
  type ColumnStatistics,
  type ColumnValues,
  DataType,
  hasBytes,
  isBytesType,
  MAX_BLOCK_COLUMNS,
  MAX_BLOCK_DECODED_BYTES,
  MAX_BLOCK_ROWS,
  MAX_INSERT_DECODED_BYTES,
  malformed,
  type TextVector,
  type TimeVector,
  tooLarge,
  type Value,
} from "../types.ts";
import {
  BLOCK_MAGIC,
  BLOCK_VERSION,
  type BlockFacts,
  BlockHeader,
  ENTRY_BYTES,
  FIXED_BYTES,
  HAS_TIMES,
  HeaderFacts,
  IS_FINAL,
  isBulky,
} from "./header.ts";
import { writeStatistics } from "./stored-statistics.ts";

/** The memory that a batch takes, in bytes. */
export function decodedBytesOf(batch: ColumnBatch): number {
  let bytes = batch.times === undefined ? 0 : batch.rows * 8;
  for (const column of batch.columns) {
    bytes += batch.rows * widthOf(column.type);
    if (column.present !== undefined) bytes += column.present.length;
    if (hasBytes(column)) bytes += textBytesOf(column.values);
  }
  return bytes;
}

const SCRATCH_BYTES = 256 * 1024;
const KEPT_SCRATCH_BYTES = 4 * 1024 * 1024;

// These buffers are reused for every block. That is safe, because encoding is synchronous and finished blocks are
// copied.
let headScratch = new Sink(SCRATCH_BYTES);
let bodyScratch = new Sink(SCRATCH_BYTES);

/**
 * Encodes a batch as one block. The same batch and version give the same bytes on every machine. Throws TABLET_SHAPE if
 * the times do not strictly ascend, and TABLET_TOO_LARGE if the batch exceeds a block's row, column or byte limit:
 * split it first.
 */
export function encodeBlock(batch: ColumnBatch, version = NEWEST_ENCODER_VERSION, effort: Effort = {}): Uint8Array {
  checkShape(batch);
  const head = headScratch;
  const body = bodyScratch;
  head.length = 0;
  body.length = 0;
  head.reserve(FIXED_BYTES);
  writeFixed(head, body, batch);
  for (const column of batch.columns) writeColumn(head, body, column, batch, version, effort);
  head.view.setUint32(12, head.length - FIXED_BYTES, true);
  head.i32(crc32c(head.bytes.subarray(0, head.length)));
  const block = new Uint8Array(head.length + body.length);
  block.set(head.bytes.subarray(0, head.length));
  block.set(body.bytes.subarray(0, body.length), head.length);
  if (head.bytes.length > KEPT_SCRATCH_BYTES) headScratch = new Sink(SCRATCH_BYTES);
  if (body.bytes.length > KEPT_SCRATCH_BYTES) bodyScratch = new Sink(SCRATCH_BYTES);
  return block;
}

function checkShape(batch: ColumnBatch): void {
  const { rows, columns, times } = batch;
  if (rows > MAX_BLOCK_ROWS) throw tooLarge(`${rows} rows; the limit is ${MAX_BLOCK_ROWS}`);
  if (columns.length > MAX_BLOCK_COLUMNS)
    throw tooLarge(`${columns.length} columns; the limit is ${MAX_BLOCK_COLUMNS}`);
  if (decodedBytesOf(batch) > MAX_BLOCK_DECODED_BYTES) throw tooLarge(`more than ${MAX_BLOCK_DECODED_BYTES} bytes`);
  for (const column of columns) assert(rowsOf(column) === rows, "columns must have as many rows as their batch");
  if (times === undefined) return;
  const { offsets } = times;
  assert(offsets.length === rows, "each row must have a time");
  for (let i = 1; i < rows; i++)
    if (!((offsets[i] as number) > (offsets[i - 1] as number)))
      throw new RingtideError("TABLET_SHAPE", `times do not ascend at row ${i}: sort the batch first`);
}

function writeFixed(head: Sink, body: Sink, batch: ColumnBatch): void {
  const { rows, times } = batch;
  const { view } = head;
  const hasRows = times !== undefined && rows > 0;
  const timeEncoding = hasRows ? encodeTimes(body, times.offsets) : 0;
  view.setUint8(0, BLOCK_MAGIC);
  view.setUint8(1, BLOCK_VERSION);
  view.setUint8(2, times === undefined ? 0 : HAS_TIMES);
  view.setUint8(3, timeEncoding);
  view.setUint32(4, rows, true);
  view.setUint16(8, batch.columns.length, true);
  view.setUint16(10, 0, true);
  view.setBigInt64(16, hasRows ? times.base : 0n, true);
  view.setFloat64(24, hasRows ? (times.offsets[0] as number) : 0, true);
  view.setFloat64(32, hasRows ? (times.offsets[rows - 1] as number) : 0, true);
  view.setUint32(40, body.length, true);
  view.setUint32(44, crc32c(body.bytes.subarray(0, body.length)), true);
}

function writeColumn(
  head: Sink,
  body: Sink,
  column: Column,
  batch: ColumnBatch,
  version: EncoderVersion,
  effort: Effort,
): void {
  const start = body.length;
  const { encoding, presence } = encodeColumn(body, column, version, effort);
  const at = head.reserve(ENTRY_BYTES);
  head.view.setUint8(at, column.type);
  head.view.setUint8(at + 1, encoding);
  head.view.setUint8(at + 2, presence);
  const isFinal = effort.isThorough === true && version >= 3 && isBulky(batch.rows, body.length - start);
  head.view.setUint8(at + 3, isFinal ? IS_FINAL : 0);
  head.view.setUint32(at + 4, body.length - start, true);
  head.view.setUint32(at + 8, crc32c(body.bytes.subarray(start, body.length)), true);
  if (hasBytes(column)) head.i32(presence === Presence.NONE ? 0 : textBytesOf(column.values));
  if (presence !== Presence.NONE) writeStatistics(head, column, batch.times, presence === Presence.BITS);
}

/**
 * Returns the block that a compaction stores instead of copying this one. A block with a bulky column is encoded again,
 * but only by its first compaction: it may come from a client, which uses fewer encodings, and its texts are not
 * compressed yet. Requires encoder version 3 or later.
 */
export function compactedBlock(bytes: Uint8Array, version: EncoderVersion): Uint8Array {
  const block = openHeader(bytes);
  return block.header.mayShrink ? encodeBlock(block.batch(), version, { isThorough: true }) : bytes;
}

/** A block whose header has been checked. Each call decodes the times or a column again. */
export interface BlockView extends BlockFacts {
  readonly hasTimes: boolean;
  /** Throws BLOCK_MALFORMED if the block has no times. */
  times(): TimeVector;
  column(column: number): Column;
  /** The first value, from the header. Undefined when there is none. */
  first(column: number): Value | undefined;
  batch(): ColumnBatch;
}

/** Parses and checks the header and the directory, or throws BLOCK_MALFORMED. Keeps `bytes` without copying them. */
export function openBlock(bytes: Uint8Array): BlockView {
  return openHeader(bytes);
}

/** Like openBlock, with members that only this package uses. */
export function openHeader(bytes: Uint8Array): OpenBlock {
  const header = new BlockHeader(bytes, true);
  if (header.sizeBytes + header.bodyBytes !== bytes.length)
    throw malformed(`${bytes.length} bytes, but its header says ${header.sizeBytes + header.bodyBytes}`);
  return new OpenBlock(header, bytes.subarray(header.sizeBytes));
}

class OpenBlock extends HeaderFacts implements BlockView {
  readonly #body: Source;

  constructor(header: BlockHeader, body: Uint8Array) {
    super(header);
    this.#body = new Source(body);
  }

  /** Sets the source's window to a part of the body. Throws BLOCK_MALFORMED on a checksum mismatch. */
  #part(start: number, end: number, crc: number, nameOf: () => string): Source {
    if (crc32c(this.#body.bytes.subarray(start, end)) !== crc) throw malformed(`checksum mismatch in ${nameOf()}`);
    return this.#body.open(start, end, nameOf);
  }

  get hasTimes(): boolean {
    return this.header.hasTimes;
  }

  first(column: number): Value | undefined {
    return this.header.first(column);
  }

  times(allocate?: typeof allocateValues): TimeVector {
    const { timeBytes, timeCrc } = this.header;
    return timesIn(
      this.#part(0, timeBytes, timeCrc, () => "its times"),
      this.header,
      allocate,
    );
  }

  /** `allocate` provides the memory for the values. */
  column(i: number, allocate?: typeof allocateValues): Column {
    const { header } = this;
    const start = header.columnStart(i);
    const end = start + header.columnBytes(i);
    const source = this.#part(start, end, header.columnCrc(i), () => header.columnName(i));
    return columnIn(source, header, i, allocate);
  }

  batch(): ColumnBatch {
    const columns: Column[] = [];
    const types = Array.from({ length: this.columnCount }, (_, i) => this.type(i));
    const allocate = sharedMemory(types, this.rows);
    for (let i = 0; i < this.columnCount; i++) columns.push(this.column(i, allocate));
    return { rows: this.rows, times: this.hasTimes ? this.times() : undefined, columns };
  }
}

/** Decodes a block's times. The source's window must be exactly their bytes. */
export function timesIn(source: Source, header: BlockHeader, allocate?: typeof allocateValues): TimeVector {
  const { base, rows, hasTimes, timeEncoding, firstTime, lastTime } = header;
  if (!hasTimes) throw malformed("it has no times");
  if (rows === 0) return { base, offsets: new Float64Array(0) };
  const offsets = allocate?.(DataType.DOUBLE, rows).values as Float64Array | undefined;
  return { base, offsets: decodeTimes(source, timeEncoding, rows, firstTime, lastTime, offsets) };
}

/** Decodes column `i` of a block. The source's window must be exactly its bytes. */
export function columnIn(source: Source, header: BlockHeader, i: number, allocate?: typeof allocateValues): Column {
  const shape = {
    type: header.type(i),
    encoding: header.encoding(i),
    presence: header.presence(i),
    rows: header.rows,
    count: header.count(i),
    textBytes: header.textBytes(i),
  };
  return decodeColumn(source, shape, allocate);
}

const textDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

const scratch = new Sink(1024);

/**
 * A buffer that checkBlock reuses for each column that it decodes. With an allocation per column, garbage collection
 * would pause the node about once per second under load.
 */
const decoded = new ArrayBuffer(MAX_BLOCK_ROWS * 8);
const decodedBytes = new Uint8Array(decoded);

function intoScratch(type: DataType, rows: number, textBytes?: number): ColumnValues {
  if (isBytesType(type)) return allocateValues(type, rows, textBytes);
  decodedBytes.fill(0, 0, rows * widthOf(type));
  return valuesOver(type, decoded, rows);
}

/**
 * Fully validates an untrusted block before it enters the log, decoding every column once. The block must have rows,
 * columns, strictly ascending times in one era, valid UTF-8, and statistics that equal the recomputed ones. Otherwise
 * this throws BLOCK_MALFORMED. Throws TABLET_TOO_LARGE if the block has more than one row and decodes to more than
 * MAX_INSERT_DECODED_BYTES.
 */
export function checkBlock(bytes: Uint8Array): BlockView {
  const block = openHeader(bytes);
  if (!block.hasTimes || block.rows === 0 || block.columnCount === 0) throw malformed("no times, rows or columns");
  if (block.rows > 1 && block.decodedBytes > MAX_INSERT_DECODED_BYTES)
    throw tooLarge(
      `${block.rows} rows with ${block.decodedBytes} bytes; the limit is ${MAX_INSERT_DECODED_BYTES}: split it`,
    );
  const times = block.times();
  checkTimes(times, block);
  for (let i = 0; i < block.columnCount; i++) checkColumn(block, i, times);
  return block;
}

function checkTimes(times: TimeVector, block: BlockView): void {
  const { offsets } = times;
  if (offsets[0] !== block.firstTime || offsets[offsets.length - 1] !== block.lastTime)
    throw malformed("first and last time do not match its header");
  // The first and last time are within the era, so ascending times are too. They must also be integers.
  for (let i = 1; i < offsets.length; i++) {
    const offset = offsets[i] as number;
    if (!(offset > (offsets[i - 1] as number))) throw malformed(`times do not ascend at row ${i}`);
    if (Math.floor(offset) !== offset) throw malformed(`time of row ${i} is not an integer`);
  }
}

function checkColumn(block: OpenBlock, i: number, times: TimeVector): void {
  const column = block.column(i, intoScratch);
  if (column.type === DataType.TEXT) checkTexts(column.values, i);
  scratch.length = 0;
  writeStatistics(scratch, column, times, column.present !== undefined);
  if (block.header.hasStatistics(i, scratch)) return;
  const expected = computeStatistics(column, times);
  const claimed = block.statistics(i);
  if (lacksTexts(claimed)) throw malformed(`statistics of column ${i} do not match its texts`);
  for (const field of FIELDS)
    if (!Object.is(claimed[field], expected[field]))
      throw malformed(`${field} of column ${i} is ${expected[field]}, but its statistics say ${claimed[field]}`);
  throw malformed(`statistics of column ${i} are not in canonical form`);
}

const FIELDS = [
  "count",
  "firstTime",
  "lastTime",
  "first",
  "last",
  "min",
  "max",
  "sum",
] as const satisfies readonly (keyof ColumnStatistics)[];

/** Checks that each text is UTF-8: the concatenation must be, and no text may begin inside a character. */
function checkTexts(values: TextVector, i: number): void {
  const { offsets, bytes } = values;
  let isAscii = true;
  for (let k = 0; k < bytes.length; k++) if ((bytes[k] as number) > 0x7f) isAscii = false;
  if (isAscii) return;
  try {
    textDecoder.decode(bytes);
  } catch {
    throw malformed(`the strings of column ${i} are not valid UTF-8`);
  }
  for (let row = 0; row + 1 < offsets.length; row++) {
    const at = offsets[row] as number;
    if (at < bytes.length && ((bytes[at] as number) & 0xc0) === 0x80)
      throw malformed(`text of column ${i}, row ${row} begins within a character`);
  }
}
