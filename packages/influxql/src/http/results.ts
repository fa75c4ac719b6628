/* InfluxDB's JSON form of results: one object, or with `chunked` a line for each chunk of a series. */

import type { Precision } from "@ringtide/common";
import { type PartitionedBatch, type TagSet, valuesOfSet } from "@ringtide/query";
import type { TypeName } from "@ringtide/sql";
import {
  blobText,
  bytesAt,
  type Column,
  type ColumnBatch,
  DataType,
  dateText,
  hasBit,
  type TextVector,
} from "@ringtide/tsfile";
import type { Table } from "../context.ts";
import { JsonBytes } from "./json-bytes.ts";
import type { QueryRequest } from "./request.ts";
import { TimeWriter } from "./times.ts";

/** The size of a piece of the body. The status waits for the first piece, so a short result never fails after it. */
const PIECE_BYTES = 64 * 1024;
const [OPEN, CLOSE, COMMA] = [0x5b, 0x5d, 0x2c];

/** Writes a response. A series is closed only when the next row is known, because `partial` depends on it. */
export class ResultWriter {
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

  constructor(precision: Precision, { epochNs, chunkRows }: Pick<QueryRequest, "epochNs" | "chunkRows">) {
    this.#times = new TimeWriter(this.#json, precision, epochNs);
    this.#chunkRows = chunkRows;
  }

  get isFull(): boolean {
    return this.#json.length >= PIECE_BYTES;
  }

  /** False if the response has rows of the statement and no place for an error after them. */
  get canFail(): boolean {
    return this.#start !== undefined || this.#chunkRows !== undefined;
  }

  take(): Uint8Array {
    this.#start = undefined;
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

  /** Ends the statement with an error in place of its rows, or after the chunks that were taken. Needs `canFail`. */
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
    this.#set = undefined;
    this.#times.setZone(table.zone);
  }

  endTable({ keepsEmpty }: Table): void {
    if (this.#set !== undefined || keepsEmpty !== true) return;
    this.#beginSeries("");
    this.#seriesEnd = "}";
  }

  /** Writes a batch of the current table. Yields whenever the buffer is full. */
  *write(batch: ColumnBatch | PartitionedBatch): Generator<void> {
    const json = this.#json;
    const { types, keys } = this.#table as TableText;
    const { partitions: sets, ends } =
      "partitions" in batch && keys.length > 0 ? batch : { partitions: [""], ends: [batch.rows] };
    if (batch.times !== undefined) this.#times.setBase(batch.times.base);
    const columns = batch.columns.map((column, at) => new ColumnWriter(column, types[at]));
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
        if (json.length >= PIECE_BYTES) yield;
      }
    }
  }

  #beginSeries(set: TagSet): void {
    const { before, keys, after } = this.#table as TableText;
    const isAppended = this.#seriesEnd !== undefined && this.#chunkRows === undefined;
    if (this.#seriesEnd !== undefined && !isAppended) this.#nextChunk(set === this.#set);
    let head = (isAppended ? `${this.#seriesEnd},` : ',"series":[') + before;
    const values = keys.length > 1 || set.includes("\u0001") ? valuesOfSet(set) : [set];
    for (let at = 0; at < keys.length; at++) head += keys[at] + JSON.stringify(values[at] ?? "");
    this.#json.text(head + after);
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

  #writeRow(times: Float64Array | undefined, columns: readonly ColumnWriter[], row: number): void {
    const json = this.#json;
    json.byte(OPEN);
    if (times !== undefined) this.#times.write(times[row] as number);
    for (let at = 0; at < columns.length; at++) {
      if (at > 0 || times !== undefined) json.byte(COMMA);
      (columns[at] as ColumnWriter).write(json, row);
    }
    json.byte(CLOSE);
  }
}

/** Writes the values of a column. Columns come in many object shapes, so the common types get fields of their own. */
class ColumnWriter {
  readonly #column: Column;
  readonly #isDate: boolean;
  readonly #present: Uint8Array | undefined;
  readonly #doubles: Float64Array | undefined;
  /** The low and high half of each INT64, which can be read without creating a bigint. */
  readonly #words: Int32Array | undefined;
  readonly #texts: TextVector | undefined;

  constructor(column: Column, typeName: TypeName | undefined) {
    const { type, values, present } = column;
    this.#column = column;
    this.#isDate = typeName === "DATE";
    this.#present = present;
    if (type === DataType.DOUBLE) this.#doubles = values;
    if (type === DataType.INT64) this.#words = new Int32Array(values.buffer, values.byteOffset, 2 * values.length);
    if (type === DataType.TEXT) this.#texts = { offsets: values.offsets, bytes: values.bytes };
  }

  write(json: JsonBytes, row: number): void {
    const words = this.#words;
    const texts = this.#texts;
    if (this.#present !== undefined && !hasBit(this.#present, row)) json.ascii("null");
    else if (words !== undefined && words[2 * row + 1] === (words[2 * row] as number) >> 31)
      json.int32(words[2 * row] as number);
    else if (texts !== undefined)
      json.quoted(texts.bytes, texts.offsets[row] as number, texts.offsets[row + 1] as number);
    else if (this.#doubles !== undefined) json.number(DataType.DOUBLE, this.#doubles[row] as number);
    else this.#writeOther(json, row);
  }

  #writeOther(json: JsonBytes, row: number): void {
    const { type, values } = this.#column;
    if (type === DataType.INT64) {
      const number = Number(values[row]);
      if (Number.isSafeInteger(number)) json.integer(number);
      else json.ascii(String(values[row]));
    } else if (type === DataType.BOOLEAN) json.ascii(values[row] === 1 ? "true" : "false");
    else if (type === DataType.BLOB) json.ascii(`"${blobText(bytesAt(values, row))}"`);
    else if (type === DataType.INT32 && this.#isDate) json.ascii(`"${dateText(values[row] as number)}"`);
    else if (type === DataType.INT32) json.int32(values[row] as number);
    else if (type === DataType.FLOAT) json.number(type, values[row] as number);
  }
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
