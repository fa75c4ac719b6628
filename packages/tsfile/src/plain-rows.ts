import { ByteReader, ByteWriter, utf8Text } from "@ringtide/common";
import { columnFromValues, valueAt } from "./columns.ts";
import { isDate } from "./dates.ts";
import { isReadBack, layoutOf, type RowLayout, readLayout } from "./row-layout.ts";
import { SeriesType } from "./series-types.ts";
import { timeAt, timesFromBigints } from "./times.ts";
import type { ColumnBatch, Value } from "./types.ts";

/*
 * The unencoded wire format for single rows ("plain rows"). A one-row block would need a column and statistics for each
 * value. A plain row has only:
 *   text device, u32 length and bytes of its layout (length 0: same as the previous row), i64 time, the values.
 * A BOOLEAN is a u8, a number is as wide as its type, a text has a u32 length. A list of rows begins with a u32 count.
 */

/** One row of a device, with a value for each measurement. A row with a null, NaN or BLOB is sent as a block. */
export interface PlainRow {
  readonly device: string;
  readonly time: bigint;
  readonly layout: RowLayout;
  readonly values: readonly Value[];
}

/** A larger row is sent as a block, because the unencoded format no longer saves anything. */
const MAX_ROW_BYTES = 64 * 1024;
/** The byte limit for the plain rows of one insert or log entry, which are parsed without yielding. */
export const MAX_PLAIN_BYTES = 1024 * 1024;
/** For the same reason, an insert with more rows uses blocks. */
export const MAX_PLAIN_ROWS = 2000;

/** Two lengths and the time. */
const FIXED_BYTES = 16;
/** The maximum size of a number, or of a text's length prefix. */
const VALUE_BYTES = 8;
const UTF8_BYTES_PER_UNIT = 3;

/** Returns an upper bound on the encoded size of the rows. */
export function plainBytes(rows: readonly PlainRow[]): number {
  let bytes = 0;
  for (const { device, layout, values } of rows) {
    bytes += FIXED_BYTES + UTF8_BYTES_PER_UNIT * device.length + layout.bytes.length + VALUE_BYTES * values.length;
    // An iterator is several times slower here, because the arrays hold different kinds of values.
    for (let i = 0; i < values.length; i++) {
      const value = values[i];
      if (typeof value === "string") bytes += UTF8_BYTES_PER_UNIT * value.length;
    }
  }
  return bytes;
}

/** A row's size as a block is less than this multiple of its plain size. */
const BLOCK_FACTOR = 8;

/** True if one insert can carry these rows. If a node declines them, their blocks must also fit in a write. */
export function fitsPlain(rows: readonly PlainRow[], maxWriteBytes: number): boolean {
  return (
    rows.length <= MAX_PLAIN_ROWS && plainBytes(rows) <= Math.min(MAX_PLAIN_BYTES / 2, maxWriteBytes / BLOCK_FACTOR)
  );
}

/** The device and measurement names of a row, and the types of its values. */
export interface RowNames {
  readonly device: string;
  readonly measurements: readonly string[];
  readonly types: readonly SeriesType[];
}

/** Returns undefined if the row must be sent as a block. The values must be of the stored types. */
export function plainRow(names: RowNames, time: bigint, values: readonly (Value | null)[]): PlainRow | undefined {
  const { device, measurements, types } = names;
  const layout = layoutOf(measurements, types);
  if (layout === undefined || values.length !== types.length || !isReadBack(device)) return undefined;
  if (!values.every((value, i): value is Value => isPlain(value, types[i] as SeriesType))) return undefined;
  const row = { device, time, layout, values };
  return plainBytes([row]) <= MAX_ROW_BYTES ? row : undefined;
}

function isPlain(value: Value | null, type: SeriesType): boolean {
  if (typeof value === "string") return isReadBack(value);
  // A JavaScript number need not keep the bits of a NaN.
  if (typeof value === "number") return type === SeriesType.DATE ? isDate(value) : !Number.isNaN(value);
  return value !== null;
}

/** Converts a one-row batch to a plain row. Returns undefined if it must be sent as a block. */
export function onlyRowOf(names: RowNames, { rows, times, columns }: ColumnBatch): PlainRow | undefined {
  if (rows !== 1 || times === undefined) return undefined;
  const values = columns.map((column) => valueAt(column, 0));
  return plainRow(names, timeAt(times, 0), values);
}

/** The reverse of `onlyRowOf`. */
export function batchOfRow({ time, layout, values }: PlainRow): ColumnBatch {
  const columns = layout.types.map((type, i) => columnFromValues(type, [values[i]]));
  return { rows: 1, times: timesFromBigints([time]), columns };
}

export function encodePlainRows(rows: readonly PlainRow[]): Uint8Array {
  const writer = new ByteWriter(4 + plainBytes(rows));
  writePlainRows(writer, rows, undefined);
  return writer.view();
}

/** Throws FRAME_MALFORMED if the bytes are not a valid list of plain rows. */
export function decodePlainRows(bytes: Uint8Array): readonly PlainRow[] {
  const reader = new ByteReader(bytes, "plain rows");
  if (bytes.length > 4 + MAX_PLAIN_BYTES) reader.fail(`more than ${MAX_PLAIN_BYTES} bytes`);
  const rows = readPlainRows(reader, undefined);
  reader.end();
  // A few bytes can expand to many, because plain rows share their layout and blocks do not.
  if (rows.length > MAX_PLAIN_ROWS || plainBytes(rows) > MAX_PLAIN_BYTES)
    reader.fail(`${rows.length} rows that count as ${plainBytes(rows)} bytes: send fewer at a time, or blocks`);
  return rows;
}

/** `before` is the row that was written last. */
export function writePlainRows(writer: ByteWriter, rows: readonly PlainRow[], before: PlainRow | undefined): void {
  writer.u32(rows.length);
  let known = before?.layout;
  for (const { device, time, layout, values } of rows) {
    writer.text(device);
    if (layout === known) writer.u32(0);
    else writer.bytes(layout.bytes);
    known = layout;
    writer.i64(time);
    for (let i = 0; i < values.length; i++) writeValue(writer, layout.types[i] as SeriesType, values[i] as Value);
  }
}

function writeValue(writer: ByteWriter, type: SeriesType, value: Value): void {
  if (typeof value === "string") writer.text(value);
  else if (typeof value === "bigint") writer.i64(value);
  else if (typeof value === "boolean") writer.u8(value ? 1 : 0);
  else if (type === SeriesType.DOUBLE) writer.f64(value);
  else if (type === SeriesType.FLOAT) writer.f32(value);
  else writer.u32(value);
}

/** `before` is the row that was read last. A list has at least one row. */
export function readPlainRows(reader: ByteReader, before: PlainRow | undefined): readonly PlainRow[] {
  const count = reader.count(FIXED_BYTES);
  if (count === 0) reader.fail("empty list of rows");
  const rows: PlainRow[] = [];
  let layout = before?.layout;
  for (let i = 0; i < count; i++) {
    const device = reader.text();
    const layoutBytes = reader.u32();
    if (layoutBytes > 0) layout = readLayout(reader.raw(layoutBytes));
    if (layout === undefined) reader.fail("the first row has no layout");
    const time = reader.i64();
    const values = layout.types.map((type) => readValue(reader, type));
    rows.push({ device, time, layout, values });
  }
  return rows;
}

function readValue(reader: ByteReader, type: SeriesType): Value {
  switch (type) {
    case SeriesType.DOUBLE:
    case SeriesType.FLOAT: {
      const value = type === SeriesType.DOUBLE ? reader.f64() : reader.f32();
      return Number.isNaN(value) ? reader.fail("a NaN must be sent in a block") : value;
    }
    case SeriesType.INT32:
      return reader.u32() | 0;
    case SeriesType.DATE: {
      const value = reader.u32() | 0;
      return isDate(value) ? value : reader.fail(`invalid date ${value}`);
    }
    case SeriesType.INT64:
    case SeriesType.TIMESTAMP:
      return reader.i64();
    case SeriesType.BOOLEAN: {
      const value = reader.u8();
      return value <= 1 ? value === 1 : reader.fail(`invalid boolean ${value}`);
    }
    case SeriesType.TEXT:
    case SeriesType.STRING:
      return readText(reader);
    case SeriesType.BLOB:
      return reader.fail("a BLOB must be sent in a block");
  }
}

function readText(reader: ByteReader): string {
  const bytes = reader.bytes();
  if (bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf)
    reader.fail("a text with a byte order mark must be sent in a block");
  return utf8Text(bytes);
}
