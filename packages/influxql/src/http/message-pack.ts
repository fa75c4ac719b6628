/* InfluxDB's MessagePack form of results: one document, or with `chunked` one for each chunk of a series. */

import { Encoder } from "@msgpack/msgpack";
import { floorDivide, type Precision, TICKS_PER_MS } from "@ringtide/common";
import { type PartitionedBatch, type TagSet, valuesOfSet } from "@ringtide/query";
import { type Column, type ColumnBatch, DataType, timeAt } from "@ringtide/tsfile";
import { TextBuffer } from "@ringtide/tsfile/text";
import type { Table } from "../context.ts";
import type { QueryRequest } from "./request.ts";
import { cellAt, seriesIn, type Writer } from "./writer.ts";

const FORMATS = { fixarray: 0x90, array32: 0xdd, float64: 0xcb, int32: 0xd2, int64: 0xd3 } as const;
/** The start of InfluxDB's extension for times: 12 bytes of type 5. */
const TIME_EXTENSION = Uint8Array.of(0xc7, 12, 5);
const SECOND_NS = 1_000_000_000n;
/** A chunk ends here even if `chunk_size` allows more rows. */
const MAX_CHUNK_BYTES = 8 << 20;

/** Where the buffer has the length of an array or of a small map, which is updated for each new item. */
type Position = number;

/**
 * An array begins with its length, so a document is sent only when it is complete. Until then it is held as bytes,
 * which take much less memory than the objects that the library would need to encode it as a whole.
 */
export class MessagePackWriter implements Writer {
  readonly canFail = true;
  readonly #out = new TextBuffer();
  readonly #encoder = new Encoder({ ignoreUndefined: true });
  readonly #tickNs: bigint;
  readonly #epochNs: bigint | undefined;
  readonly #chunkRows: number | undefined;
  readonly #hold: (bytes: number) => void;
  #statement = -1;
  /** Undefined between documents. */
  #results: Position | undefined;
  #result: Position = 0;
  #seriesList: Position = 0;
  /** The open series. Its `set` is undefined if it is of another table. */
  #series: { readonly map: Position; readonly values: Position; set: TagSet | undefined; rows: number } | undefined;
  #table: Table | undefined;

  /** `hold` is told the size of the buffer, and throws if that is too much. */
  constructor(
    precision: Precision,
    { epochNs, chunkRows }: Pick<QueryRequest, "epochNs" | "chunkRows">,
    hold: (bytes: number) => void,
  ) {
    this.#tickNs = 1_000_000n / TICKS_PER_MS[precision];
    this.#epochNs = epochNs === undefined ? undefined : BigInt(epochNs);
    this.#chunkRows = chunkRows;
    this.#hold = hold;
  }

  get isFull(): boolean {
    return this.#results === undefined && this.#out.isFull;
  }

  take(): Uint8Array {
    return this.#out.take();
  }

  beginStatement(): void {
    this.#statement++;
    this.#beginResult();
  }

  beginTable(table: Table): void {
    this.#table = table;
    if (this.#series !== undefined) this.#series.set = undefined;
  }

  *write(batch: ColumnBatch | PartitionedBatch): Generator<void> {
    const table = this.#table as Table;
    for (const [set, from, to] of seriesIn(batch, table))
      for (let row = from; row < to; row++) {
        if (this.#endChunkBefore(set) && this.isFull) yield;
        const series = this.#series?.set === set ? this.#series : this.#beginSeries(set);
        this.#out.view.setUint32(series.values, ++series.rows);
        this.#writeRow(batch, row, table);
        this.#hold(this.#out.length);
      }
  }

  endTable({ keepsEmpty }: Table): void {
    if (this.#series?.set !== undefined || keepsEmpty !== true) return;
    this.#endChunkBefore("");
    this.#beginSeries("");
  }

  endStatement(warnings: readonly string[]): void {
    const messages = warnings.map((text) => ({ level: "warning", text }));
    if (messages.length > 0) this.#addEntry(this.#result, "messages", messages);
    if (this.#chunkRows !== undefined) this.#results = undefined;
  }

  failStatement(message: string): void {
    if (this.#results === undefined) this.#beginResult();
    this.#out.length = this.#result;
    this.#encode({ error: message.toWellFormed() });
  }

  end(): void {
    if (this.#statement < 0 && this.#chunkRows === undefined) this.#encode({ results: [] });
  }

  #beginResult(): void {
    this.#results ??= this.#addArray(this.#encode({}), "results");
    this.#countItem(this.#results);
    this.#result = this.#encode({ statement_id: this.#statement });
    this.#seriesList = this.#addArray(this.#result, "series");
    this.#series = undefined;
  }

  #beginSeries(set: TagSet): { readonly values: Position; rows: number } {
    const { name, keys = [], columns } = this.#table as Table;
    if (this.#results === undefined) this.#beginResult();
    this.#countItem(this.#seriesList);
    const values = valuesOfSet(set);
    const tags = keys.length === 0 ? undefined : Object.fromEntries(keys.map((key, at) => [key, values[at] ?? ""]));
    const map = this.#encode({ name: name || undefined, tags, columns });
    this.#series = { map, values: this.#addArray(map, "values"), set, rows: 0 };
    return this.#series;
  }

  /** Ends the document if the next row, which is of this set, belongs in another chunk. Returns true if it did. */
  #endChunkBefore(set: TagSet): boolean {
    const series = this.#series;
    if (series === undefined || this.#chunkRows === undefined) return false;
    if (series.set === set) {
      if (series.rows < this.#chunkRows && this.#out.length < MAX_CHUNK_BYTES) return false;
      this.#addEntry(series.map, "partial", true);
    }
    this.#addEntry(this.#result, "partial", true);
    this.#results = undefined;
    this.#series = undefined;
    return true;
  }

  #writeRow({ times, columns }: ColumnBatch, row: number, { types, isInteger }: Table): void {
    const length = columns.length + (times === undefined ? 0 : 1);
    if (length < 16) this.#out.byte(FORMATS.fixarray + length);
    else this.#append(FORMATS.array32, 4).setUint32(this.#out.length - 4, length);
    if (times !== undefined) this.#writeTime(timeAt(times, row) * this.#tickNs);
    for (let at = 0; at < columns.length; at++) {
      const column = columns[at] as Column;
      const value = cellAt(column, types[at], row);
      if (typeof value === "bigint") this.#writeInteger(value);
      else if (typeof value !== "number") this.#encode(value);
      else if (column.type === DataType.INT32 || (isInteger?.[at] === true && Number.isInteger(value)))
        this.#writeInteger(BigInt(value));
      else this.#writeFloat(value);
    }
  }

  /** The library prefers unsigned formats, for which the Java client returns Long and BigInteger, not Integer and Long. */
  #writeInteger(value: bigint): void {
    const number = Number(value);
    if (number >= 0 && number < 128) this.#out.byte(number);
    else if (number === (number | 0)) this.#append(FORMATS.int32, 4).setInt32(this.#out.length - 4, number);
    else if (value === BigInt.asIntN(64, value))
      this.#append(FORMATS.int64, 8).setBigInt64(this.#out.length - 8, value);
    else this.#writeFloat(number);
  }

  #writeFloat(value: number): void {
    this.#append(FORMATS.float64, 8).setFloat64(this.#out.length - 8, value);
  }

  #writeTime(nanoseconds: bigint): void {
    if (this.#epochNs !== undefined) {
      this.#writeInteger(nanoseconds / this.#epochNs);
      return;
    }
    const out = this.#out;
    const seconds = floorDivide(nanoseconds, SECOND_NS);
    out.raw(TIME_EXTENSION);
    out.reserve(12);
    out.view.setBigInt64(out.length, seconds);
    out.view.setUint32(out.length + 8, Number(nanoseconds - seconds * SECOND_NS));
    out.length += 12;
  }

  /** Appends a format and room for its content, which the caller writes at the end of the buffer. */
  #append(format: number, bytes: number): DataView {
    this.#out.reserve(1 + bytes)[this.#out.length] = format;
    this.#out.length += 1 + bytes;
    return this.#out.view;
  }

  #encode(value: unknown): Position {
    const { length } = this.#out;
    this.#out.raw(this.#encoder.encodeSharedRef(value));
    return length;
  }

  #addKey(map: Position, key: string): void {
    this.#out.view.setUint8(map, this.#out.view.getUint8(map) + 1);
    this.#encode(key);
  }

  #addEntry(map: Position, key: string, value: unknown): void {
    this.#addKey(map, key);
    this.#encode(value);
  }

  #addArray(map: Position, key: string): Position {
    this.#addKey(map, key);
    this.#append(FORMATS.array32, 4).setUint32(this.#out.length - 4, 0);
    return this.#out.length - 4;
  }

  #countItem(array: Position): void {
    this.#out.view.setUint32(array, this.#out.view.getUint32(array) + 1);
  }
}
