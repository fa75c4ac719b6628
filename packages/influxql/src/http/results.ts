/* InfluxDB's JSON form of results: one object, or with `chunked` a line for each chunk of a series. */

import { type Precision, utf8Bytes } from "@ringtide/common";
import { type PartitionedBatch, TagColumn, type TagSet, valuesOfSet } from "@ringtide/query";
import type { TypeName } from "@ringtide/sql";
import { blobText, bytesAt, type Column, type ColumnBatch, DataType, dateText, hasBit } from "@ringtide/tsfile";
import type { Table } from "../context.ts";
import { JsonBytes, VALUE_BYTES, writeInt32, writeShortText } from "./json-bytes.ts";
import type { QueryRequest } from "./request.ts";
import { TagTexts } from "./tag-texts.ts";
import { TimeWriter } from "./times.ts";
import { FIRST_PIECE_BYTES, type Writer } from "./writer.ts";

/** The HTTP server writes 64 KiB at a time. This leaves room for the last row, which would need a write of its own. */
const PIECE_BYTES = 60 * 1024;
/** Printable ASCII without quotes and backslashes needs no escaping. */
const PLAIN_TEXT = /^[ !#-[\]-~]*$/;
const [OPEN, CLOSE, COMMA] = [0x5b, 0x5d, 0x2c];

/** Writes a response. A series is closed only when the next row is known, because `partial` depends on it. */
export class ResultWriter implements Writer {
  readonly #json = new JsonBytes();
  readonly #times: TimeWriter;
  readonly #chunkRows: number | undefined;
  #statement = -1;
  /** Where the series of the statement begin in the buffer, or undefined if some of them have been taken. */
  #start: number | undefined;
  /** The end of the open series, or undefined if the statement has none yet. */
  #seriesEnd: "]}" | "}" | undefined;
  #table: TableText | undefined;
  /** The tag set of the open series, or undefined if that series is of another table. */
  #set: TagSet | undefined;
  #seriesRows = 0;
  #afterBytes: Uint8Array | undefined;
  #aroundValue: readonly [Uint8Array, Uint8Array] | undefined;
  #pieceBytes = FIRST_PIECE_BYTES;

  constructor(precision: Precision, { epochNs, chunkRows }: Pick<QueryRequest, "epochNs" | "chunkRows">) {
    this.#times = new TimeWriter(this.#json, precision, epochNs);
    this.#chunkRows = chunkRows;
  }

  get isFull(): boolean {
    return this.#json.length >= this.#pieceBytes;
  }

  get canFail(): boolean {
    return this.#start !== undefined || this.#chunkRows !== undefined;
  }

  take(): Uint8Array {
    this.#start = undefined;
    this.#pieceBytes = PIECE_BYTES;
    return this.#json.take();
  }

  beginStatement(): void {
    const isNext = ++this.#statement > 0 && this.#chunkRows === undefined;
    this.#json.ascii(`${isNext ? "," : '{"results":['}{"statement_id":${this.#statement}`);
    this.#start = this.#json.length;
    this.#seriesEnd = undefined;
  }

  endStatement(warnings: Iterable<string>): void {
    if (this.#seriesEnd !== undefined) this.#json.ascii(`${this.#seriesEnd}]`);
    const messages = Array.from(warnings, (text) => ({ level: "warning", text }));
    this.#closeResult(messages.length === 0 ? "" : `,"messages":${JSON.stringify(messages)}`);
  }

  failStatement(message: string): void {
    if (this.#start === undefined) this.#nextChunk(true);
    else this.#json.length = this.#start;
    this.#closeResult(`,"error":${JSON.stringify(message.toWellFormed())}`);
  }

  end(): void {
    if (this.#chunkRows === undefined) this.#json.ascii(this.#statement < 0 ? "{}\n" : "]}\n");
  }

  beginTable(table: Table): void {
    this.#table = textOf(table);
    this.#afterBytes = undefined;
    this.#aroundValue = undefined;
    this.#set = undefined;
    this.#times.setZone(table.zone);
  }

  endTable({ keepsEmpty }: Table): void {
    if (this.#set !== undefined || keepsEmpty !== true) return;
    this.#beginSeries("");
    this.#seriesEnd = "}";
  }

  *write(batch: ColumnBatch | PartitionedBatch): Generator<void> {
    const json = this.#json;
    const { types, keys } = this.#table as TableText;
    const { partitions: sets, ends } =
      "partitions" in batch && keys.length > 0 ? batch : { partitions: [""], ends: [batch.rows] };
    if (batch.times !== undefined) this.#times.setBase(batch.times.base);
    const columns = viewsOf(batch.columns, types);
    const times = batch.times?.offsets;
    let row = 0;
    for (let at = 0; at < sets.length; at++) {
      const set = sets[at] as TagSet;
      for (const end = ends[at] as number; row < end; row++) {
        if (set === this.#set && this.#seriesRows !== this.#chunkRows) json.byte(COMMA);
        else {
          this.#beginSeries(set);
          json.ascii(',"values":[');
        }
        this.#seriesRows++;
        this.#writeRow(times, columns, row);
        if (this.isFull) yield;
      }
    }
  }

  #beginSeries(set: TagSet): void {
    const { before, keys, after } = this.#table as TableText;
    const isAppended = this.#seriesEnd !== undefined && this.#chunkRows === undefined;
    if (this.#seriesEnd !== undefined && !isAppended) this.#nextChunk(set === this.#set);
    const json = this.#json;
    if (this.#set !== undefined && isAppended && keys.length === 1 && PLAIN_TEXT.test(set)) {
      // A fleet repeats the same text around the tag value of each series.
      this.#aroundValue ??= [utf8Bytes(`]},${before}${keys[0]}"`), utf8Bytes(`"${after}`)];
      json.raw(this.#aroundValue[0]);
      json.ascii(set);
      json.raw(this.#aroundValue[1]);
    } else {
      let head = (isAppended ? `${this.#seriesEnd},` : ',"series":[') + before;
      const values = keys.length > 1 || set.includes("\u0001") ? valuesOfSet(set) : [set];
      for (let at = 0; at < keys.length; at++) head += keys[at] + JSON.stringify(values[at] ?? "");
      // The columns are most of the text.
      if (this.#set === undefined) json.text(head + after);
      else {
        json.text(head);
        this.#afterBytes ??= utf8Bytes(after);
        json.raw(this.#afterBytes);
      }
    }
    this.#seriesEnd = "]}";
    this.#set = set;
    this.#seriesRows = 0;
  }

  #nextChunk(continuesSeries: boolean): void {
    const seriesEnd = continuesSeries && this.#seriesEnd === "]}" ? '],"partial":true}' : this.#seriesEnd;
    this.#json.ascii(`${seriesEnd}],"partial":true}]}\n{"results":[{"statement_id":${this.#statement}`);
  }

  #closeResult(members: string): void {
    this.#json.text(members + (this.#chunkRows === undefined ? "}" : "}]}\n"));
  }

  /** Small integers and short texts make up most of a large response, so they are written without leaving this loop. */
  #writeRow(times: Float64Array | undefined, columns: readonly ColumnView[], row: number): void {
    const json = this.#json;
    json.byte(OPEN);
    if (times !== undefined) this.#times.write(times[row] as number);
    let bytes = json.reserve(columns.length * VALUE_BYTES + 1);
    let end = json.length;
    for (let at = 0; at < columns.length; at++) {
      const column = columns[at] as ColumnView;
      const { present, words, texts } = column;
      if (at > 0 || times !== undefined) bytes[end++] = COMMA;
      const start = end;
      const hasValue = present === undefined || hasBit(present, row);
      if (hasValue && words !== undefined) {
        const low = words[2 * row] as number;
        if (words[2 * row + 1] === low >> 31) end = writeInt32(bytes, start, low);
      } else if (hasValue && texts !== undefined) {
        const to = texts.offsets[row + 1] as number;
        if (to <= texts.maxEnd) end = writeShortText(json.view, start, texts.view, texts.offsets[row] as number, to);
      }
      if (end > start) continue;
      json.length = start;
      if (hasValue) this.#writeValue(column, row);
      else json.ascii("null");
      bytes = json.reserve((columns.length - at) * VALUE_BYTES);
      end = json.length;
    }
    bytes[end] = CLOSE;
    json.length = end + 1;
  }

  #writeValue({ column, typeName, tags }: ColumnView, row: number): void {
    const json = this.#json;
    if (tags !== undefined) {
      tags.write(json, row);
      return;
    }
    const { type, values } = column;
    if (type === DataType.DOUBLE || type === DataType.FLOAT) json.number(type, values[row] as number);
    else if (type === DataType.INT64) this.#writeInt64(values[row] as bigint);
    else if (type === DataType.TEXT)
      json.quoted(values.bytes, values.offsets[row] as number, values.offsets[row + 1] as number);
    else if (type === DataType.BOOLEAN) json.ascii(values[row] === 1 ? "true" : "false");
    else if (type === DataType.BLOB) json.ascii(`"${blobText(bytesAt(values, row))}"`);
    else if (typeName === "DATE") json.ascii(`"${dateText(values[row] as number)}"`);
    else json.number(type, values[row] as number);
  }

  #writeInt64(value: bigint): void {
    const number = Number(value);
    if (Number.isSafeInteger(number)) this.#json.integer(number);
    else this.#json.ascii(String(value));
  }
}

/** A column with the same object shape for all types, which keeps the loop over a row fast. */
interface ColumnView {
  readonly column: Column;
  readonly typeName: TypeName | undefined;
  readonly present: Uint8Array | undefined;
  /** The low and high half of each INT64, which can be read without creating a bigint. */
  readonly words: Int32Array | undefined;
  /** A text that ends by `maxEnd` can be read in whole words. */
  readonly texts: { readonly offsets: Uint32Array; readonly view: DataView; readonly maxEnd: number } | undefined;
  /** Set if the view stands for this tag column and those that follow it directly. */
  readonly tags: TagTexts | undefined;
}

function viewsOf(columns: readonly Column[], types: Table["types"]): ColumnView[] {
  const views: ColumnView[] = [];
  for (let at = 0; at < columns.length; at++) {
    const column = columns[at] as Column;
    if (!(column instanceof TagColumn)) {
      views.push(viewOf(column, types[at]));
      continue;
    }
    const adjacent: [TagColumn, ...TagColumn[]] = [column];
    for (let next = columns[at + 1]; next instanceof TagColumn && next.rows === column.rows; next = columns[++at + 1])
      adjacent.push(next);
    const tags = new TagTexts(adjacent);
    views.push({ column, typeName: undefined, present: undefined, words: undefined, texts: undefined, tags });
  }
  return views;
}

function viewOf(column: Column, typeName: TypeName | undefined): ColumnView {
  const { type, values, present } = column;
  const words =
    type === DataType.INT64 ? new Int32Array(values.buffer, values.byteOffset, 2 * values.length) : undefined;
  if (type !== DataType.TEXT) return { column, typeName, present, words, texts: undefined, tags: undefined };
  const { offsets, bytes } = values;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return { column, typeName, present, words, texts: { offsets, view, maxEnd: bytes.length - 3 }, tags: undefined };
}

/** What the series of a table have in common. A series is `before`, each key with its value, and `after`. */
interface TableText extends Pick<Table, "types"> {
  readonly before: string;
  readonly keys: readonly string[];
  readonly after: string;
}

function textOf({ name, keys = [], columns, types }: Table): TableText {
  return {
    types,
    before: name === undefined || name === "" ? "{" : `{"name":${JSON.stringify(name)},`,
    keys: keys.map((key, at) => `${at === 0 ? '"tags":{' : ","}${JSON.stringify(key)}:`),
    after: `${keys.length > 0 ? "}," : ""}"columns":${JSON.stringify(columns)}`,
  };
}
