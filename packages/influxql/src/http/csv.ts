/* InfluxDB's CSV form of results: a header and rows for each statement, with an empty line between statements. */

import type { Precision } from "@ringtide/common";
import { type PartitionedBatch, type TagSet, valuesOfSet } from "@ringtide/query";
import type { Column, ColumnBatch } from "@ringtide/tsfile";
import type { Table } from "../context.ts";
import { JsonBytes } from "./json-bytes.ts";
import type { QueryRequest } from "./request.ts";
import { TimeWriter } from "./times.ts";
import { cellAt, FIRST_PIECE_BYTES, seriesIn, type Writer } from "./writer.ts";

export class CsvWriter implements Writer {
  readonly #out = new JsonBytes();
  readonly #times: TimeWriter;
  /** Where the statement begins in the buffer, or undefined if some of its rows have been taken. */
  #start: number | undefined;
  #hasTaken = false;
  #table: Table | undefined;
  #header = "";
  #writtenHeader = "";

  constructor(precision: Precision, { epochNs = 1 }: Pick<QueryRequest, "epochNs">) {
    this.#times = new TimeWriter(this.#out, precision, epochNs);
  }

  get isFull(): boolean {
    return this.#out.length >= FIRST_PIECE_BYTES;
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
    const { times, columns } = batch;
    if (batch.rows > 0) this.#writeHeader();
    if (times !== undefined) this.#times.setBase(times.base);
    for (const [set, from, to] of seriesIn(batch, table)) {
      const series = `${quoted(table.name ?? "")},${quoted(tagsText(table, set))}${times === undefined ? "" : ","}`;
      for (let row = from; row < to; row++) {
        this.#out.text(series);
        if (times !== undefined) this.#times.write(times.offsets[row] as number);
        let line = "";
        for (let at = 0; at < columns.length; at++) {
          const value = cellAt(columns[at] as Column, table.types[at], row) ?? "";
          line += `,${typeof value === "number" ? withoutExponent(value) : quoted(String(value))}`;
        }
        this.#out.text(`${line}\n`);
        if (this.isFull) yield;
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
