/* The text formats of a result: CSV and JSON lines. */

import { detailsJson, type Pacer, type Precision, printable, type RingtideError } from "@ringtide/common";
import { formatTimestamp, offsetsOf } from "@ringtide/sql";
import type { ColumnBatch, Value } from "@ringtide/tsfile";
import {
  csvField,
  csvLines,
  headerOf,
  jsonOf,
  type ResultShape,
  type RowSyntax,
  RowWriter,
  shownCell,
  TextBuffer,
  TimeWriter,
} from "@ringtide/tsfile/text";
import type { SqlRequest, TimeFormat } from "./request.ts";

export interface ResultStyle extends Pick<SqlRequest, "format" | "timeFormat" | "zone" | "forSpreadsheets"> {
  readonly precision: Precision;
}

/** What is known when a result is complete. */
interface Summary {
  readonly rows: number;
  /** Only for a statement without a result set. */
  readonly affected: number | undefined;
  /** The count in words, with its unit. */
  readonly summary?: string | undefined;
  readonly notes: readonly string[];
}

/** Turns a result into the pieces of a response. */
export interface ResultEncoding {
  readonly contentType: string;
  /** Notes about the rows that were encoded so far. */
  notes(): readonly string[];
  /**
   * Yields full pieces, each valid until the next is requested, and returns the rest. Ending it early ends the query.
   * `summary` is called after the last batch.
   */
  pieces(batches: Batches, summary: (rows: number) => Summary, pacer: Pacer): AsyncGenerator<Uint8Array, Uint8Array>;
  /** The end of a result that failed after its status was sent. */
  failure(error: RingtideError): string | Uint8Array;
  /** True if readers need no end marker, so that the connection must be cut after a failure. */
  readonly cutsOnFailure: boolean;
}

type Batches = AsyncIterable<ColumnBatch> | Iterable<ColumnBatch>;

interface ResultFormat extends Omit<ResultEncoding, "pieces"> {
  readonly head: string;
  rowsOf(batch: ColumnBatch): RowWriter;
  end(summary: Summary): string;
}

const FORMULA_NOTE = "a spreadsheet would run some of these values as formulas; for_spreadsheets=true prevents that";

export function formatOf(shape: ResultShape, style: ResultStyle): ResultFormat {
  return style.format === "csv" ? csvFormat(shape, style) : jsonFormat(shape, style);
}

export function textEncoding(shape: ResultShape, style: ResultStyle): ResultEncoding {
  const format = formatOf(shape, style);
  const { contentType, notes, failure, cutsOnFailure } = format;
  const pieces: ResultEncoding["pieces"] = (batches, summary, pacer) => textPieces(format, batches, summary, pacer);
  return { contentType, notes, failure, cutsOnFailure, pieces };
}

async function* textPieces(
  format: ResultFormat,
  batches: Batches,
  summary: (rows: number) => Summary,
  pacer: Pacer,
): AsyncGenerator<Uint8Array, Uint8Array> {
  const out = new TextBuffer();
  out.text(format.head);
  let rows = 0;
  for await (const batch of batches) {
    const writer = format.rowsOf(batch);
    for (let row = 0; row < batch.rows; ) {
      row = writer.write(out, row, batch.rows);
      if (pacer.isDue) await pacer.pace();
      if (out.isFull) yield out.take();
    }
    rows += batch.rows;
  }
  out.text(format.end(summary(rows)));
  return out.take();
}

function csvFormat(shape: ResultShape, style: ResultStyle): ResultFormat {
  const { forSpreadsheets } = style;
  let hasFormulas = false;
  const onFormula = () => {
    hasFormulas = true;
  };
  const csvStyle = { hasTime: shape.hasTime, isPrintable: false, forSpreadsheets, onFormula };
  const timeOf = timeWriter(style);
  const fieldOf: RowSyntax["fieldOf"] = (column, type, row) => csvField(shownCell(column, type, row, timeOf), csvStyle);
  const header = headerOf(shape);
  return {
    contentType: "text/csv; charset=utf-8",
    head: header.length === 0 ? "" : csvLines(csvStyle)(header),
    notes: () => (hasFormulas && !forSpreadsheets ? [FORMULA_NOTE] : []),
    rowsOf: rowWriters(shape, { form: "csv", fieldOf }, style),
    end: () => "",
    // The quote is never closed, so a CSV parser also fails on a file that was saved despite the broken connection.
    failure: ({ code, message }) => `"incomplete result: ${code}: ${printable(message).replaceAll('"', "'")}\n`,
    cutsOnFailure: true,
  };
}

function jsonFormat(shape: ResultShape, style: ResultStyle): ResultFormat {
  const columns = shape.hasTime ? [{ name: "Time", type: "TIMESTAMP" }, ...shape.columns] : shape.columns;
  const { zone, precision, timeFormat } = style;
  const timeOf = timeWriter(style);
  const fieldOf: RowSyntax["fieldOf"] = (column, type, row) => {
    const value = shownCell(column, type, row, timeOf);
    // Times as numbers keep all their digits, so they do not pass through a double.
    return type === "TIMESTAMP" && timeFormat !== "iso" ? String(value) : jsonOf(value);
  };
  return {
    contentType: "application/x-ndjson",
    head: `${JSON.stringify({ columns, zone, precision })}\n`,
    notes: () => [],
    rowsOf: rowWriters(shape, { form: "jsonLines", fieldOf }, style),
    end: (summary) => `${JSON.stringify(summary)}\n`,
    failure: errorJson,
    cutsOnFailure: false,
  };
}

function rowWriters({ columns }: ResultShape, syntax: RowSyntax, style: ResultStyle): ResultFormat["rowsOf"] {
  const { timeFormat, precision, zone } = style;
  const timeOf = timeWriter(style);
  const isQuoted = timeFormat === "iso" && syntax.form !== "csv";
  const textOfTime = (time: bigint): string => (isQuoted ? `"${timeOf(time)}"` : String(timeOf(time)));
  const times = new TimeWriter(
    precision,
    timeFormat === "iso"
      ? { form: "iso", offsetAt: offsetsOf(zone), isQuoted, textOf: textOfTime }
      : { form: "number", unitNs: 10 ** (9 - DECIMALS[timeFormat]), keepsDecimals: true, textOf: textOfTime },
  );
  const types = columns.map(({ type }) => type);
  return (batch) => new RowWriter(batch, types, syntax, times);
}

export function errorJson(error: RingtideError): string {
  const { code, message } = error;
  return `{"error":{"code":"${code}","message":${JSON.stringify(message)},"details":${detailsJson(error)}}}\n`;
}

const DECIMALS: Readonly<Record<Exclude<TimeFormat, "iso">, number>> = { s: 0, ms: 3, us: 6, ns: 9 };

/** A unit that is coarser than the cluster's precision gets decimals, so that no digit is lost. */
export function timeWriter({ timeFormat, precision, zone }: ResultStyle): (time: bigint) => Value {
  if (timeFormat === "iso") return (time) => formatTimestamp(time, precision, zone);
  const decimals = DECIMALS[precision] - DECIMALS[timeFormat];
  const scale = 10n ** BigInt(Math.abs(decimals));
  if (decimals <= 0) return (time) => time * scale;
  return (time) => {
    const size = time < 0n ? -time : time;
    return `${time < 0n ? "-" : ""}${size / scale}.${String(size % scale).padStart(decimals, "0")}`;
  };
}
