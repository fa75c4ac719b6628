/* InfluxDB's CSV form of results: a header and rows for each statement, with an empty line between statements. */

import { type Precision, utf8Bytes } from "@ringtide/common";
import { type PartitionedBatch, type TagSet, valuesOfSet } from "@ringtide/query";
import type { ColumnBatch } from "@ringtide/tsfile";
import { type RowSyntax, RowWriter, TextBuffer, type TimeWriter } from "@ringtide/tsfile/text";
import type { Table } from "../context.ts";
import type { QueryRequest } from "./request.ts";
import { cellAt, seriesIn, timeWriterFor, type Writer } from "./writer.ts";

const SYNTAX: RowSyntax = {
  form: "csv",
  fieldOf: (column, type, row) => {
    const value = cellAt(column, type, row) ?? "";
    return typeof value === "number" ? withoutExponent(value) : quoted(String(value));
  },
};

export class CsvWriter implements Writer {
  readonly #out = new TextBuffer();
  readonly #times: TimeWriter;
  /** Where the statement begins in the buffer, or undefined if some of its rows have been taken. */
  #start: number | undefined;
  #hasTaken = false;
  #table: Table | undefined;
  #header = "";
  #writtenHeader = "";

  constructor(precision: Precision, { epochNs = 1 }: Pick<QueryRequest, "epochNs">) {
    this.#times = timeWriterFor(precision, epochNs);
  }

  get isFull(): boolean {
    return this.#out.isFull;
  }

  get canFail(): boolean {
    return this.#start !== undefined;
  }

  take(): Uint8Array {
    this.#start = undefined;
    this.#hasTaken = true;
    return this.#out.take();
  }

  beginStatement(): void {
    this.#start = this.#out.length;
  }

  beginTable(table: Table): void {
    this.#table = table;
    this.#header = `name,tags,${table.columns.map(quoted).join()}\n`;
  }

  *write(batch: ColumnBatch | PartitionedBatch): Generator<void> {
    const table = this.#table as Table;
    if (batch.rows > 0) this.#writeHeader();
    const rows = new RowWriter(batch, table.types, SYNTAX, this.#times);
    const comma = batch.times === undefined && batch.columns.length === 0 ? "" : ",";
    for (const [set, from, to] of seriesIn(batch, table)) {
      const series = utf8Bytes(`${quoted(table.name ?? "")},${quoted(tagsText(table, set))}${comma}`);
      for (let row = from; row < to; row++) {
        this.#out.raw(series);
        rows.write(this.#out, row, row + 1);
        if (this.isFull || rows.shouldPause()) yield;
      }
    }
  }

  endTable({ keepsEmpty }: Table): void {
    if (keepsEmpty === true) this.#writeHeader();
  }

  endStatement(): void {
    this.#writtenHeader = "";
  }

  /** InfluxDB leaves out the error, so that a failed statement looks like an empty result. */
  failStatement(message: string): void {
    this.#out.length = this.#start as number;
    this.#beginBlock(csvError(message));
  }

  end(): void {
    // CSV has no trailer.
  }

  #writeHeader(): void {
    if (this.#header !== this.#writtenHeader) this.#beginBlock(this.#header);
    this.#writtenHeader = this.#header;
  }

  #beginBlock(text: string): void {
    this.#out.text(this.#hasTaken || this.#out.length > 0 ? `\n${text}` : text);
  }
}

export function csvError(message: string): string {
  return `error\n${quoted(message)}\n`;
}

function quoted(text: string): string {
  return /^\s|[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

/** Writes the tags that have values as in line protocol. */
function tagsText({ keys = [] }: Table, set: TagSet): string {
  const values = valuesOfSet(set);
  const escaped = (text: string): string => text.replace(/[, =]/g, "\\$&");
  return keys.flatMap((key, at) => (values[at] ? `${escaped(key)}=${escaped(values[at])}` : [])).join();
}

function withoutExponent(value: number): string {
  const text = String(value);
  if (!text.includes("e")) return text;
  const [, sign, first, rest = "", power] = /^(-?)(\d)\.?(\d*)e(.+)$/.exec(text) ?? [];
  const exponent = Number(power);
  return exponent > 0
    ? `${sign}${first}${rest.padEnd(exponent, "0")}`
    : `${sign}0.${"0".repeat(-exponent - 1)}${first}${rest}`;
}
