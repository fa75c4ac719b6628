import { ByteReader, ByteWriter, utf8Text } from "@ringtide/common";
import { columnFromValues, valueAt } from "./columns.ts";
import { isDate } from "./dates.ts";
import { isReadBack, layoutOf, type RowLayout, readLayout } from "./row-layout.ts";
import { type PackedValues, packedValueAt, packedWidth, packValues } from "./row-values.ts";
import { SeriesType, storedType } from "./series-types.ts";
import { timeAt, timesFromBigints } from "./times.ts";
import type { ColumnBatch, Value } from "./types.ts";

export * from "./row-values.ts";

/*
 * The unencoded wire format for single rows ("plain rows"). A one-row block would need a column and statistics for each
 * value. A plain row has only:
 *   text device, u32 length and bytes of its layout (length 0: same as the previous row), i64 time, the values.
 * row-values.ts describes the values. A list of rows begins with a u32 count.
 */

/**
 * One row of a device, with a value for each measurement. A row with a null, NaN or BLOB is sent as a block. The values
 * stay in the message that they came in, and are copied as bytes to the log entry and from there to the memtable.
 */
export class PlainRow implements PackedValues {
  readonly device: string;
  readonly time: bigint;
  readonly layout: RowLayout;
  readonly memory: DataView;
  readonly start: number;
  readonly end: number;
  readonly textUnits: number;

  /** The values must be valid. `plainRow` checks them. */
  constructor(device: string, time: bigint, layout: RowLayout, { memory, start, end, textUnits }: PackedValues) {
    this.device = device;
    this.time = time;
    this.layout = layout;
    this.memory = memory;
    this.start = start;
    this.end = end;
    this.textUnits = textUnits;
  }

  /** Decodes the values. */
  get values(): readonly Value[] {
    let next = this.start;
    return this.layout.types.map((seriesType) => {
      const [type, at] = [storedType(seriesType), next];
      next += packedWidth(type, this.memory, at);
      return packedValueAt(type, this.memory, at);
    });
  }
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
  for (const row of rows) bytes += plainRowBytes(row);
  return bytes;
}

/** An upper bound on the encoded size of one row. */
export function plainRowBytes({
  device,
  layout,
  textUnits,
}: Pick<PlainRow, "device" | "layout" | "textUnits">): number {
  const units = device.length + textUnits;
  return FIXED_BYTES + UTF8_BYTES_PER_UNIT * units + layout.bytes.length + VALUE_BYTES * layout.types.length;
}

/** The size of the encoded list, if its device names are ASCII. */
export function plainListBytes(rows: readonly PlainRow[]): number {
  let bytes = 4;
  let known: RowLayout | undefined;
  for (const { device, layout, start, end } of rows) {
    bytes += FIXED_BYTES + device.length + (layout === known ? 0 : layout.bytes.length) + end - start;
    known = layout;
  }
  // A writer reserves space for the worst case before it encodes a name.
  return bytes + UTF8_BYTES_PER_UNIT * (rows.at(-1)?.device.length ?? 0);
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
  if (layout === undefined || values.length !== types.length) return undefined;
  if (!values.every((value, i): value is Value => isPlain(value, types[i] as SeriesType))) return undefined;
  return packedRow(device, time, layout, packValues(types, values));
}

/** Like `plainRow`, for packed values that are known to be valid. */
export function packedRow(device: string, time: bigint, layout: RowLayout, values: PackedValues): PlainRow | undefined {
  const row = new PlainRow(device, time, layout, values);
  return isReadBack(device) && plainRowBytes(row) <= MAX_ROW_BYTES ? row : undefined;
}

/** False for a value that must be sent in a block. */
export function isPlain(value: Value | null, type: SeriesType): boolean {
  if (typeof value === "string") return value.length <= MAX_ROW_BYTES && isReadBack(value);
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
  const writer = new ByteWriter(plainListBytes(rows));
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
  for (const { device, time, layout, memory, start, end } of rows) {
    writer.text(device);
    if (layout === known) writer.u32(0);
    else writer.bytes(layout.bytes);
    known = layout;
    writer.i64(time).copy(memory, start, end);
  }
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
    const start = reader.offset;
    const textUnits = checkValues(reader, layout.types);
    rows.push(new PlainRow(device, time, layout, { memory: reader.memory, start, end: reader.offset, textUnits }));
  }
  return rows;
}

/** Validates and skips the values of a row. Returns the length of its texts in UTF-16 units. */
function checkValues(reader: ByteReader, types: readonly SeriesType[]): number {
  let textUnits = 0;
  for (let i = 0; i < types.length; i++) {
    const type = types[i] as SeriesType;
    if (type === SeriesType.DOUBLE) {
      if (Number.isNaN(reader.f64())) reader.fail(NAN_PROBLEM);
    } else if (type === SeriesType.TEXT || type === SeriesType.STRING) textUnits += checkText(reader);
    else checkValue(reader, type);
  }
  return textUnits;
}

const NAN_PROBLEM = "a NaN must be sent in a block";

function checkValue(reader: ByteReader, type: SeriesType): void {
  switch (type) {
    case SeriesType.FLOAT:
      if (Number.isNaN(reader.f32())) reader.fail(NAN_PROBLEM);
      break;
    case SeriesType.INT32:
      reader.skip(4);
      break;
    case SeriesType.INT64:
    case SeriesType.TIMESTAMP:
      reader.skip(8);
      break;
    case SeriesType.DATE: {
      const value = reader.u32() | 0;
      if (!isDate(value)) reader.fail(`invalid date ${value}`);
      break;
    }
    case SeriesType.BOOLEAN: {
      const value = reader.u8();
      if (value > 1) reader.fail(`invalid boolean ${value}`);
      break;
    }
    default:
      reader.fail("a BLOB must be sent in a block");
  }
}

/** Returns the length of the text in UTF-16 units. */
function checkText(reader: ByteReader): number {
  const bytes = reader.bytes();
  let bits = 0;
  for (let i = 0; i < bytes.length; i++) bits |= bytes[i] as number;
  if (bits <= 0x7f) return bytes.length;
  if (bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf)
    reader.fail("a text with a byte order mark must be sent in a block");
  return utf8Text(bytes).length;
}
