import { assert, copyBytes, copyRange, utf8Bytes } from "@ringtide/common";
import { blobBytes } from "../blobs.ts";
import { pooledValues } from "../columns.ts";
import { isPlain, type PlainRow } from "../plain-rows.ts";
import { isSendable, type RowLayout } from "../row-layout.ts";
import { packedBytesAt, packedWidth } from "../row-values.ts";
import { type SeriesType, storedType } from "../series-types.ts";
import { DataType, isBytesType, type Value } from "../types.ts";
import { type KnownPath, RowBatch } from "./batch.ts";
import { type ColumnFormat, type RowFormat, TWO_32 } from "./format.ts";
import { formatFor, scaled } from "./narrowing.ts";
import { MAX_ROW_BYTES } from "./wire.ts";

const FIRST_CELLS = 256;
/** `RowBuilder.shared` keeps at most this much memory between uses. */
const MAX_SHARED_BYTES = 256 * 1024;

/**
 * Collects rows and makes a `RowBatch` of them. Add the values of a row in the order and with the types of its layout,
 * and then call `closeRow`. A value takes one 8-byte cell of a typed array.
 */
export class RowBuilder {
  static #shared = new RowBuilder();

  readonly devices: string[] = [];
  readonly layouts: RowLayout[] = [];
  /** For each row, its first cell. The row's time is in the cell after its values. */
  readonly starts: number[] = [];
  /** What is known of each row's path, up to the first row that came without that. */
  readonly known: KnownPath[] = [];
  /** For each cell: BOOLEAN, INT64, DOUBLE or TEXT. */
  protected types = new Uint8Array(FIRST_CELLS);
  protected doubles = new Float64Array(FIRST_CELLS);
  protected integers = new BigInt64Array(this.doubles.buffer);
  /** Two per cell, low half first. For a text, they are its start and end in `texts`. */
  protected words = new Int32Array(this.doubles.buffer);
  protected texts = new Uint8Array(0);
  protected textBytes = 0;
  protected cells = 0;
  /** The first cell and the first text byte of the unfinished row. */
  protected rowStart = 0;
  protected rowTextStart = 0;

  /** Returns an empty builder that the next call reuses, so do not yield before `finish`. A new one costs more than a row. */
  static shared(): RowBuilder {
    const builder = RowBuilder.#shared;
    if (builder.doubles.byteLength + builder.texts.length > MAX_SHARED_BYTES) RowBuilder.#shared = new RowBuilder();
    else builder.clear();
    return RowBuilder.#shared;
  }

  static batchOf(rows: readonly PlainRow[]): RowBatch {
    const builder = RowBuilder.shared();
    for (const row of rows) builder.#addPlainRow(row);
    return builder.finish();
  }

  get rows(): number {
    return this.starts.length;
  }

  /** Removes all rows, and keeps the memory. */
  clear(): void {
    this.devices.length = 0;
    this.layouts.length = 0;
    this.starts.length = 0;
    this.known.length = 0;
    this.rowStart = 0;
    this.rowTextStart = 0;
    this.dropRow();
  }

  /** Also for a FLOAT, which must have been rounded. */
  addDouble(value: number): void {
    const cell = this.#newCell(DataType.DOUBLE);
    this.doubles[cell] = value;
  }

  /** Takes a safe integer, or a bigint that fits in 64 bits. */
  addInteger(value: number | bigint): void {
    const cell = this.#newCell(DataType.INT64);
    if (typeof value === "bigint") this.integers[cell] = value;
    else {
      this.words[2 * cell] = value;
      this.words[2 * cell + 1] = Math.floor(value / TWO_32);
    }
  }

  /** Like `addInteger` for a value that fits in 32 bits, which needs no floating-point arithmetic. */
  addInt32(value: number): void {
    const cell = this.#newCell(DataType.INT64);
    this.words[2 * cell] = value;
    this.words[2 * cell + 1] = value >> 31;
  }

  addBoolean(value: boolean): void {
    const cell = this.#newCell(DataType.BOOLEAN);
    this.words[2 * cell] = value ? 1 : 0;
  }

  /** The text must be well formed. */
  addText(text: string): void {
    const bytes = utf8Bytes(text);
    this.addUtf8(bytes, 0, bytes.length);
  }

  /** Adds a text from bytes, which must be valid UTF-8, or a BLOB. */
  addUtf8(bytes: Uint8Array, from: number, to: number): void {
    const cell = this.#newCell(DataType.TEXT);
    const start = this.textBytes;
    this.textBytes += to - from;
    if (this.textBytes > this.texts.length) {
      const texts = new Uint8Array(2 * this.textBytes + 256);
      texts.set(this.texts);
      this.texts = texts;
    }
    copyBytes(bytes, from, to, this.texts, start);
    this.words[2 * cell] = start;
    this.words[2 * cell + 1] = this.textBytes;
  }

  /** Makes a row of the values added since the last one. */
  protected closeRow(device: string, layout: RowLayout, time: number | bigint, known?: KnownPath): void {
    assert(this.cells - this.rowStart === layout.types.length, "a row has a value for each measurement");
    this.addInteger(time);
    if (known !== undefined && this.known.length === this.starts.length) this.known.push(known);
    this.devices.push(device);
    this.layouts.push(layout);
    this.starts.push(this.rowStart);
    this.rowStart = this.cells;
    this.rowTextStart = this.textBytes;
  }

  /** Discards the values added since the last row. */
  dropRow(): void {
    this.cells = this.rowStart;
    this.textBytes = this.rowTextStart;
  }

  /** Adds a whole row. The values must be of the stored types of the layout. */
  addRow(device: string, layout: RowLayout, time: bigint, values: readonly Value[]): void {
    for (let i = 0; i < values.length; i++) {
      const value = values[i] as Value;
      const type = storedType(layout.types[i] as SeriesType);
      if (type === DataType.DOUBLE) this.addDouble(value as number);
      else if (type === DataType.FLOAT) this.addDouble(Math.fround(value as number));
      else if (type === DataType.BOOLEAN) this.addBoolean(value as boolean);
      else if (type === DataType.TEXT) this.addText(value as string);
      else if (type === DataType.BLOB) {
        const bytes = blobBytes(value as string);
        assert(bytes !== undefined, "a BLOB is written as hexadecimal digits");
        this.addUtf8(bytes, 0, bytes.length);
      } else this.addInteger(value as number | bigint);
    }
    this.closeRow(device, layout, time);
  }

  /** Like `addRow`, but returns false, and adds nothing, if the row must be sent as a block. */
  tryRow(device: string, layout: RowLayout, time: bigint, values: readonly (Value | null)[]): boolean {
    if (!isSendable(layout) || values.length !== layout.types.length) return false;
    let units = 0;
    for (let i = 0; i < values.length; i++) {
      const value = values[i] as Value | null;
      if (!isPlain(value, layout.types[i] as SeriesType)) return false;
      if (typeof value === "string") units += value.length;
    }
    if (units > MAX_ROW_BYTES / 4) return false;
    this.addRow(device, layout, time, values as readonly Value[]);
    return true;
  }

  #addPlainRow({ device, layout, time, memory, start }: PlainRow): void {
    for (let i = 0, at = start; i < layout.types.length; i++) {
      const type = storedType(layout.types[i] as SeriesType);
      if (type === DataType.DOUBLE) this.addDouble(memory.getFloat64(at, true));
      else if (type === DataType.FLOAT) this.addDouble(memory.getFloat32(at, true));
      else if (type === DataType.INT64) this.addInteger(memory.getBigInt64(at, true));
      else if (type === DataType.INT32) this.addInteger(memory.getInt32(at, true));
      else if (type === DataType.BOOLEAN) this.addBoolean(memory.getUint8(at) === 1);
      else this.addUtf8(packedBytesAt(memory, at), 0, memory.getUint32(at, true));
      at += packedWidth(type, memory, at);
    }
    this.closeRow(device, layout, time);
  }

  #newCell(type: DataType): number {
    if (this.cells === this.types.length) this.#grow();
    this.types[this.cells] = type;
    return this.cells++;
  }

  #grow(): void {
    const types = new Uint8Array(4 * this.types.length);
    const words = new Int32Array(2 * types.length);
    types.set(this.types);
    words.set(this.words);
    this.types = types;
    this.words = words;
    this.doubles = new Float64Array(words.buffer);
    this.integers = new BigInt64Array(words.buffer);
  }

  /** Returns the given rows, or all, as a batch that shares no memory with the builder. */
  finish(rows?: readonly number[]): RowBatch {
    const pick = <T>(all: readonly T[]): T[] => rows?.map((row) => all[row] as T) ?? all.slice();
    const starts = pick(this.starts);
    const formats = this.#formatsOf(pick(this.layouts), starts);
    let maxBytes = this.textBytes;
    for (const format of formats) maxBytes += format.fixedBytes;
    const { buffer, byteOffset } = pooledValues(DataType.BOOLEAN, maxBytes).values as Uint8Array;
    const memory = new DataView(buffer, byteOffset, maxBytes);
    const texts = this.textBytes === 0 ? memory : new DataView(this.texts.buffer);
    for (let row = 0, at = 0; row < starts.length; row++) {
      const cell = starts[row] as number;
      starts[row] = at;
      at = this.#writeRow(formats[row] as RowFormat, cell, texts, memory, at);
    }
    const known = this.known.length === this.rows ? pick(this.known) : undefined;
    return new RowBatch(pick(this.devices), formats, starts, memory, known);
  }

  /** Returns the format of each row. Rows with the same layout share one. */
  #formatsOf(layouts: readonly RowLayout[], starts: readonly number[]): RowFormat[] {
    const cells = { doubles: this.doubles, words: this.words };
    const [first] = layouts;
    if (first !== undefined && layouts.every((layout) => layout === first))
      return new Array<RowFormat>(starts.length).fill(formatFor(first, starts, cells));
    // The client library includes this package, and Node.js 20 has no Map.groupBy.
    const byLayout = new Map<RowLayout, number[]>();
    for (let row = 0; row < starts.length; row++) {
      const own = byLayout.get(layouts[row] as RowLayout);
      if (own === undefined) byLayout.set(layouts[row] as RowLayout, [starts[row] as number]);
      else own.push(starts[row] as number);
    }
    const formats = new Map(Array.from(byLayout, ([layout, own]) => [layout, formatFor(layout, own, cells)]));
    return layouts.map((layout) => formats.get(layout) as RowFormat);
  }

  /** Returns the position after the row. */
  #writeRow({ time, columns }: RowFormat, start: number, texts: DataView, memory: DataView, from: number): number {
    const { words, doubles } = this;
    const timeCell = start + columns.length;
    if (time.isNarrow) writeNarrow(time, words[2 * timeCell] as number, memory, from);
    else writeWords(words, timeCell, 8, memory, from);
    let at = from + time.width;
    for (let i = 0, cell = start; i < columns.length; i++, cell++) {
      const column = columns[i] as ColumnFormat;
      const { type, width } = column;
      if (column.isNarrow) {
        const low = column.isReal ? scaled(doubles[cell] as number, column.scale) | 0 : (words[2 * cell] as number);
        writeNarrow(column, low, memory, at);
      } else if (isBytesType(type)) {
        const textStart = words[2 * cell] as number;
        const textEnd = words[2 * cell + 1] as number;
        memory.setUint32(at, textEnd - textStart, true);
        copyRange(texts, textStart, textEnd, memory, at + width);
        at += textEnd - textStart;
      } else if (type === DataType.FLOAT) memory.setFloat32(at, doubles[cell] as number, true);
      else writeWords(words, cell, width, memory, at);
      at += width;
    }
    return at;
  }
}

/** Takes the low half of the integer. Its distance from the base fits in 32 bits, so the high half does not matter. */
function writeNarrow({ width, baseLow }: ColumnFormat, low: number, memory: DataView, at: number): void {
  if (width === 1) memory.setUint8(at, low - baseLow);
  else if (width === 2) memory.setUint16(at, low - baseLow, true);
  else if (width === 4) memory.setInt32(at, low - baseLow, true);
}

/** Writes the lowest `width` bytes of a cell. */
function writeWords(words: Int32Array, cell: number, width: number, memory: DataView, at: number): void {
  if (width === 1) memory.setUint8(at, words[2 * cell] as number);
  else memory.setInt32(at, words[2 * cell] as number, true);
  if (width === 8) memory.setInt32(at + 4, words[2 * cell + 1] as number, true);
}
