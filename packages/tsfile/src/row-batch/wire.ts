import { assert, type ByteReader, type ByteWriter, utf8Text } from "@ringtide/common";
import { isDate } from "../dates.ts";
import { isSendable, type RowLayout, readLayout } from "../row-layout.ts";
import { packedBytesAt } from "../row-values.ts";
import { SeriesType, storedType } from "../series-types.ts";
import { DataType } from "../types.ts";
import { type KnownPath, RowBatch } from "./batch.ts";
import { type ColumnFormat, MAX_BASE, type Narrowing, type NarrowTime, POWERS_OF_TEN, RowFormat } from "./format.ts";
import { MAX_TIME_BASE } from "./narrowing.ts";

/*
 * A batch is a varint count and its rows. A row is a varint format, a varint device, and the bytes that format.ts
 * describes. The batches of one message number their formats and paths together, from 0 in order of first use.
 * - Format: its number. At its first use, the definition follows: u32 length and bytes of the layout, and u8 1 if it is
 *   narrow. A narrow format goes on with the time and each column: u8 FULL_WIDTH, or u8 width, u8 exponent and f64 base.
 *   An i16 era follows a narrow time.
 * - Device: twice the number of its path, followed by the text at its first use; or twice its id plus one. From a
 *   coordinator, that is not an id, but the number of a path of the connection; see path-numbers.ts.
 */
const FULL_WIDTH = 0xff;
const NARROW_WIDTHS: readonly number[] = [0, 1, 2, 4];
/** Eras of 64-bit times are in [-MAX_ERA, MAX_ERA). */
const MAX_ERA = 2048;

/** A larger row is sent as a block. */
export const MAX_ROW_BYTES = 1024 * 1024;
/** Limits for a message from another node, in which two bytes can stand for a row of thousands of values. */
const MAX_ROWS = 2 ** 20;
const MAX_VALUES = 2 ** 25;

/** Writes the batches of one message. */
export class RowBatchWriter {
  readonly #writer: ByteWriter;
  readonly #formats = new Map<RowFormat, number>();
  readonly #paths = new Map<string, number>();

  constructor(writer: ByteWriter) {
    this.#writer = writer;
  }

  write({ devices, formats, starts, memory }: RowBatch<string | number>): void {
    const writer = this.#writer.varint(starts.length);
    let formatNumber = 0;
    for (let row = 0; row < starts.length; row++) {
      const format = formats[row] as RowFormat;
      const device = devices[row] as string | number;
      const start = starts[row] as number;
      if (row > 0 && format === formats[row - 1]) writer.varint(formatNumber);
      else formatNumber = this.#writeFormat(format);
      if (typeof device === "number") writer.varint(2 * device + 1);
      else this.#writePath(device);
      writer.copy(memory, start, start + format.sizeAt(memory, start));
    }
  }

  #writePath(path: string): void {
    const known = this.#paths.get(path);
    this.#writer.varint(2 * (known ?? this.#paths.size));
    if (known !== undefined) return;
    this.#paths.set(path, this.#paths.size);
    this.#writer.text(path);
  }

  /** Returns the number of the format. */
  #writeFormat(format: RowFormat): number {
    const known = this.#formats.get(format);
    const number = known ?? this.#formats.size;
    const writer = this.#writer.varint(number);
    if (known !== undefined) return number;
    assert(isSendable(format.layout), "the layouts of a message can be read back");
    this.#formats.set(format, number);
    writeWidths(writer.bytes(format.layout.bytes), format);
    return number;
  }
}

/** Writes a format without its layout. */
export function writeWidths(writer: ByteWriter, format: RowFormat): void {
  writer.u8(format.isNarrow ? 1 : 0);
  if (!format.isNarrow) return;
  for (const column of [format.time, ...format.columns]) {
    if (column.isNarrow) writer.u8(column.width).u8(column.exponent).f64(column.base);
    else writer.u8(FULL_WIDTH);
    if (column === format.time && column.isNarrow) writer.u16(format.era);
  }
}

/** Reads the batches of one message. They share its memory. Throws FRAME_MALFORMED. */
export class RowBatchReader {
  readonly #reader: ByteReader;
  readonly #formats: RowFormat[] = [];
  readonly #paths: string[] = [];
  #rows = 0;
  #values = 0;

  constructor(reader: ByteReader) {
    this.#reader = reader;
  }

  /** Reads a batch of a log entry, whose values the leader has validated. */
  readLogged(): RowBatch<string | number> {
    const reader = this.#reader;
    const rows = reader.varint();
    if (rows === 0 || 2 * rows > reader.remaining) reader.fail(`impossible count of ${rows} rows`);
    const devices = new Array<string | number>(rows);
    const formats = new Array<RowFormat>(rows);
    const starts = new Array<number>(rows);
    for (let row = 0; row < rows; row++) {
      const format = this.#readFormat();
      formats[row] = format;
      devices[row] = this.#readDevice();
      starts[row] = reader.offset;
      skipRow(reader, format);
    }
    return new RowBatch(devices, formats, starts, reader.memory);
  }

  /**
   * Reads and validates a batch from a coordinator. Its numbers stand for the `numbered` paths. It cannot have ids, because
   * privileges are checked on paths.
   */
  readReceived(numbered: readonly KnownPath[] = []): RowBatch {
    const reader = this.#reader;
    const batch = this.readLogged();
    this.#rows += batch.rows;
    for (const { columns } of batch.formats) this.#values += columns.length;
    if (this.#rows > MAX_ROWS || this.#values > MAX_VALUES)
      reader.fail("too many rows or values: send fewer at a time");
    const needsCheck = new Set(this.#formats.filter(({ layout }) => layout.types.some(hasInvalidValues)));
    for (let row = 0; row < batch.rows && needsCheck.size > 0; row++) {
      const format = batch.formats[row] as RowFormat;
      if (needsCheck.has(format)) checkValues(reader, format, batch.starts[row] as number);
    }
    return this.#withPaths(batch, numbered);
  }

  #withPaths(batch: RowBatch<string | number>, numbered: readonly KnownPath[]): RowBatch {
    const known = batch.devices.map((device) => {
      if (typeof device === "string") return undefined;
      return (
        numbered[device] ?? this.#reader.fail(`no path has number ${device}, and only the leader can use device ids`)
      );
    });
    const paths = batch.devices.map((device, row) => known[row]?.text ?? (device as string));
    return batch.withDevices(paths, known);
  }

  #readDevice(): string | number {
    const reader = this.#reader;
    const code = reader.varint();
    if (code % 2 === 1) return (code - 1) / 2;
    if (code === 2 * this.#paths.length) this.#paths.push(reader.text());
    return this.#paths[code / 2] ?? reader.fail(`unknown device number ${code / 2}`);
  }

  #readFormat(): RowFormat {
    const reader = this.#reader;
    const number = reader.varint();
    if (number === this.#formats.length) this.#formats.push(readWidths(reader, readLayout(reader.bytes())));
    return this.#formats[number] ?? reader.fail(`unknown format number ${number}`);
  }
}

/** Reads what `writeWidths` wrote. */
export function readWidths(reader: ByteReader, layout: RowLayout): RowFormat {
  const isNarrow = reader.u8();
  if (layout.types.length === 0 || isNarrow > 1) reader.fail("invalid format");
  if (isNarrow === 0) return RowFormat.full(layout);
  const time = readTime(reader);
  const narrowings = layout.types.map((type) => readNarrowing(reader, storedType(type), MAX_BASE));
  return new RowFormat(layout, time, narrowings);
}

function readTime(reader: ByteReader): NarrowTime | undefined {
  const narrowing = readNarrowing(reader, DataType.INT64, MAX_TIME_BASE);
  if (narrowing === undefined) return undefined;
  const era = (reader.u16() << 16) >> 16;
  if (narrowing.base < 0 || era < -MAX_ERA || era >= MAX_ERA) reader.fail("invalid base of times");
  return { ...narrowing, era };
}

function readNarrowing(reader: ByteReader, type: DataType, maxBase: number): Narrowing | undefined {
  const width = reader.u8();
  if (width === FULL_WIDTH) return undefined;
  const exponent = reader.u8();
  const base = reader.f64();
  const isInteger = type === DataType.INT32 || type === DataType.INT64;
  const isReal = type === DataType.FLOAT || type === DataType.DOUBLE;
  const hasExponent = isReal ? exponent < POWERS_OF_TEN.length : isInteger && exponent === 0;
  if (!(hasExponent && NARROW_WIDTHS.includes(width) && Number.isInteger(base) && Math.abs(base) <= maxBase))
    reader.fail("invalid narrow column");
  // A base of -0 would give a double that sign.
  return { width, base: base + 0, exponent };
}

function skipRow(reader: ByteReader, { texts, fixedBytes }: RowFormat): void {
  let position = 0;
  for (let i = 0; i < texts.length; i++) {
    const text = texts[i] as ColumnFormat;
    reader.skip(text.position - position);
    reader.skip(reader.u32());
    position = text.position + text.width;
  }
  reader.skip(fixedBytes - position);
}

/** True if not all bytes are a value of this type. */
function hasInvalidValues(type: SeriesType): boolean {
  return type === SeriesType.BOOLEAN || type === SeriesType.DATE || storedType(type) === DataType.TEXT;
}

function checkValues(reader: ByteReader, { layout, columns }: RowFormat, row: number): void {
  const { memory } = reader;
  let textBytes = 0;
  for (let i = 0; i < columns.length; i++) {
    const column = columns[i] as ColumnFormat;
    const at = row + column.position + textBytes;
    if (column.type === DataType.TEXT) {
      const bytes = packedBytesAt(memory, at);
      textBytes += bytes.length;
      if (textBytes > MAX_ROW_BYTES) reader.fail(`a row has more than ${MAX_ROW_BYTES} bytes of text`);
      if (bytes.some((byte) => byte > 0x7f)) utf8Text(bytes);
    } else if (column.type === DataType.BOOLEAN) {
      if (memory.getUint8(at) > 1) reader.fail("invalid boolean");
    } else if (layout.types[i] === SeriesType.DATE && !isDate(column.valueAt(memory, at) as number))
      reader.fail("invalid date");
  }
}
