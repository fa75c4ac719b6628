/* InfluxDB's JSON form of results: one object, or with `chunked` a line for each chunk of a series. */

import { type Precision, utf8Bytes } from "@ringtide/common";
import { type PartitionedBatch, type TagSet, valuesOfSet } from "@ringtide/query";
import type { ColumnBatch } from "@ringtide/tsfile";
import { type RowSyntax, RowWriter, TextBuffer, type TimeWriter } from "@ringtide/tsfile/text";
import type { Table } from "../context.ts";
import type { QueryRequest } from "./request.ts";
import { cellAt, timeWriterFor, type Writer } from "./writer.ts";

/** Printable ASCII without quotes and backslashes needs no escaping. */
const PLAIN_TEXT = /^[ !#-[\]-~]*$/;
const COMMA = 0x2c;

const SYNTAX: RowSyntax = {
  form: "jsonList",
  fieldOf: (column, type, row) => {
    const value = cellAt(column, type, row);
    return typeof value === "bigint" ? String(value) : JSON.stringify(value);
  },
};

/** Writes a response. A series is closed only when the next row is known, because `partial` depends on it. */
export class ResultWriter implements Writer {
  readonly #json = new TextBuffer();
  readonly #precision: Precision;
  readonly #epochNs: number | undefined;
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

  constructor(precision: Precision, { epochNs, chunkRows }: Pick<QueryRequest, "epochNs" | "chunkRows">) {
    this.#precision = precision;
    this.#epochNs = epochNs;
    this.#chunkRows = chunkRows;
  }

  get isFull(): boolean {
    return this.#json.isFull;
  }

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

  failStatement(message: string): void {
    if (this.#start === undefined) this.#nextChunk(true);
    else this.#json.length = this.#start;
    this.#closeResult(`,"error":${JSON.stringify(message.toWellFormed())}`);
  }

  end(): void {
    if (this.#chunkRows === undefined) this.#json.ascii(this.#statement < 0 ? "{}\n" : "]}\n");
  }

  beginTable(table: Table): void {
    this.#table = textOf(table, timeWriterFor(this.#precision, this.#epochNs, table.zone));
    this.#afterBytes = undefined;
    this.#aroundValue = undefined;
    this.#set = undefined;
  }

  endTable({ keepsEmpty }: Table): void {
    if (this.#set !== undefined || keepsEmpty !== true) return;
    this.#beginSeries("");
    this.#seriesEnd = "}";
  }

  *write(batch: ColumnBatch | PartitionedBatch): Generator<void> {
    const json = this.#json;
    const { types, keys, times } = this.#table as TableText;
    const { partitions: sets, ends } =
      "partitions" in batch && keys.length > 0 ? batch : { partitions: [""], ends: [batch.rows] };
    const rows = new RowWriter(batch, types, SYNTAX, times);
    const chunkRows = this.#chunkRows ?? Number.POSITIVE_INFINITY;
    let row = 0;
    for (let at = 0; at < sets.length; at++) {
      const set = sets[at] as TagSet;
      for (const end = ends[at] as number; row < end; ) {
        if (set === this.#set && this.#seriesRows !== chunkRows) json.byte(COMMA);
        else {
          this.#beginSeries(set);
          json.ascii(',"values":[');
        }
        const next = rows.write(json, row, Math.min(end, row + chunkRows - this.#seriesRows));
        this.#seriesRows += next - row;
        row = next;
        if (this.isFull || rows.shouldPause()) yield;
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
}

/** What the series of a table have in common. A series is `before`, each key with its value, and `after`. */
interface TableText extends Pick<Table, "types"> {
  readonly before: string;
  readonly keys: readonly string[];
  readonly after: string;
  readonly times: TimeWriter;
}

function textOf({ name, keys = [], columns, types }: Table, times: TimeWriter): TableText {
  return {
    types,
    times,
    before: name === undefined || name === "" ? "{" : `{"name":${JSON.stringify(name)},`,
    keys: keys.map((key, at) => `${at === 0 ? '"tags":{' : ","}${JSON.stringify(key)}:`),
    after: `${keys.length > 0 ? "}," : ""}"columns":${JSON.stringify(columns)}`,
  };
}
