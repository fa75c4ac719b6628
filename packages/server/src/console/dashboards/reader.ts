/* Runs the queries of one panel as its viewer, within one time limit, and bounds their results. */

import type { Consistency } from "@ringtide/cluster";
import { assert, counted, Deadline, Pacer, RingtideError, utf8Text } from "@ringtide/common";
import type { PanelResult } from "@ringtide/proto";
import { noteText, type ResultSet, type TimeRange } from "@ringtide/query";
import type { Session } from "@ringtide/session";
import type { SelectStatement, Statement } from "@ringtide/sql";
import type { Column, ColumnBatch } from "@ringtide/tsfile";
import { type ResultShape, shownCell, TextBuffer, textOf } from "@ringtide/tsfile/text";
import { formatOf } from "../../sql-route/formats.ts";
import { fallbackNotes, type RowsResult, shapeOf } from "../../sql-route/response.ts";
import type { ConsoleRequest } from "../call.ts";
import { keyColumnsOf } from "./columns.ts";
import { Downsampler, MAX_PLOT_ROWS } from "./downsample.ts";
import { MAX_CHARACTERS, MAX_LISTED, NewestRows, NewestValues, type SeriesEntry } from "./newest.ts";
import { RowSampler } from "./row-sampler.ts";
import { type MeterEnds, readMeterEnds, withoutSilence } from "./silent-meters.ts";
import type { WindowOptions } from "./windows.ts";

const TIMEOUT_MS = 20_000;
export const MAX_ROWS = 1000;
export const MAX_COLUMNS = 100;
const MAX_PLOT_COLUMNS = 24;

export type Table = Pick<
  PanelResult,
  "columns" | "rows" | "keyColumns" | "totalRows" | "isReduced" | "isTruncated" | "notes"
>;

/** The newest value of each column and key of a result. */
export interface Values extends ResultShape, Pick<Table, "isTruncated" | "notes"> {
  readonly entries: ReadonlyMap<string, SeriesEntry>;
}

/** Returns a function that writes a row of the batch as JSON. */
type JsonOf = (batch: ColumnBatch) => (row: number) => string;

export interface ReadTable extends Table {
  /** True if a result that is not plotted lacks columns. */
  readonly isTooWide: boolean;
  /** Set if the result has more than `newestAmong` rows: no row before this time is among the newest. */
  readonly newestFrom?: bigint;
}

export interface ReadOptions {
  /** A long result with times is downsampled over this range before it is truncated. */
  readonly plotted?: TimeRange | undefined;
  /** A long result is reduced to a sample of its rows instead. */
  readonly isSampled?: boolean;
  /** Only for the panel's own statement, because hints quote its text. */
  readonly takesHints?: boolean;
  /** Puts the newest rows of all devices or tag sets first, and keeps those of a long result. It reads about this many. */
  readonly newestAmong?: number;
  readonly meterEnds?: MeterEnds | undefined;
  /** By default, this depends on whether the result has a row for each time or for each device. */
  readonly maxRows?: number;
}

export class PanelReader {
  readonly #request: ConsoleRequest;
  readonly #session: Session;
  readonly #sql: string;
  readonly #consistency: Consistency | undefined;
  readonly #deadline: Deadline;
  readonly #pacer: Pacer;
  #statementId = 0;

  constructor(request: ConsoleRequest, session: Session, sql: string, consistency?: Consistency) {
    const { clock, sessions } = request.serving;
    this.#request = request;
    this.#session = session;
    this.#sql = sql;
    this.#consistency = consistency;
    this.#deadline = new Deadline(clock, Math.min(TIMEOUT_MS, sessions.queryTimeoutMs));
    this.#pacer = new Pacer(clock);
  }

  async read(statement: Statement, options: ReadOptions = {}): Promise<ReadTable> {
    const { plotted, isSampled = false, newestAmong } = options;
    const result = await this.#perform(statement, options);
    const { hasTime, columns: all } = shapeOf(result);
    const isPlot = plotted !== undefined && (hasTime || isSampled) && statement.kind === "select";
    const isList = statement.kind === "select" && (statement.last || !hasTime);
    const { maxRows = isList ? MAX_LISTED : MAX_ROWS } = options;
    const columns = all.slice(0, isPlot ? MAX_PLOT_COLUMNS : MAX_COLUMNS);
    const keys = keyColumnsOf(statement, columns);
    const batches = this.#batches(result.rows, columns.length);
    const jsonOf = this.#jsonOf({ columns, hasTime });
    const isTooWide = !isPlot && columns.length < all.length;
    let reduction: Reduction | undefined;
    if (isPlot) reduction = await (isSampled ? sample(batches) : downsample(batches, plotted, keys));
    const { lacksRows, ...kept } =
      newestAmong !== undefined && hasTime && keys > 0
        ? await newestRows(batches, keys, newestAmong, jsonOf)
        : await this.#firstRows(reduction?.batches ?? batches, isPlot ? MAX_PLOT_ROWS : maxRows, jsonOf);
    const limits: string[] = [];
    if (lacksRows || reduction?.lacksRows === true) limits.push(counted(kept.rows.length, "row"));
    if (columns.length < all.length) limits.push(`${columns.length} of ${counted(all.length, "column")}`);
    const notes = limits.length > 0 ? [truncationNote(limits.join(" and "))] : [];
    if (reduction?.note !== undefined) notes.push(reduction.note);
    return {
      columns: hasTime ? [{ name: "Time", type: "TIMESTAMP" }, ...columns] : columns,
      ...kept,
      keyColumns: keys,
      isReduced: reduction?.isReduced === true,
      isTruncated: limits.length > 0,
      isTooWide,
      notes: [...notes, ...notesOf(result)],
    };
  }

  /** Times are ticks, also those in cells. */
  async readValues(statement: Statement, options: ReadOptions = {}): Promise<Values> {
    const result = await this.#perform(statement, options);
    const { hasTime, columns } = shapeOf(result);
    const values = new NewestValues(keyColumnsOf(statement, columns));
    let isTruncated = false;
    for await (const batch of this.#batches(result.rows, columns.length)) {
      isTruncated = !values.add(batch, (row, at) => {
        const value = shownCell(batch.columns[at] as Column, columns[at]?.type, row, String);
        return value === null ? null : textOf(value);
      });
      if (isTruncated) break;
    }
    const { entries } = values;
    const notes = isTruncated ? [truncationNote(counted(entries.size, "value"))] : [];
    return { hasTime, columns, entries, isTruncated, notes: [...notes, ...notesOf(result)] };
  }

  readMeterEnds(select: SelectStatement, options: WindowOptions): Promise<MeterEnds | undefined> {
    return readMeterEnds(select, options, (query) => this.#perform(query, {}));
  }

  async #perform(statement: Statement, { takesHints = false, meterEnds }: ReadOptions): Promise<RowsResult> {
    const { serving, signal } = this.#request;
    const result = await serving.sessions.perform(this.#session, statement, {
      sql: this.#sql,
      statementId: ++this.#statementId,
      numbering: undefined,
      timeoutMs: this.#leftMs(),
      consistency: this.#consistency,
      mixesDevices: true,
      takesHints,
      signal,
    });
    assert(result.kind === "rows", "a statement that only reads returns rows");
    return withoutSilence(result, meterEnds);
  }

  #jsonOf(shape: ResultShape): JsonOf {
    const { precision } = this.#request.serving.cluster.record;
    const style = { zone: this.#session.zone, precision, forSpreadsheets: false };
    const format = formatOf(shape, { ...style, format: "json", timeFormat: "iso" });
    const line = new TextBuffer();
    return (batch) => {
      const writer = format.rowsOf(batch);
      return (row) => {
        writer.write(line, row, row + 1);
        return utf8Text(line.take());
      };
    };
  }

  async #firstRows(
    batches: AsyncIterable<ColumnBatch> | Iterable<ColumnBatch>,
    maxRows: number,
    jsonOf: JsonOf,
  ): Promise<KeptRows> {
    const rows: Row[] = [];
    let characters = 0;
    for await (const batch of batches) {
      const jsonAt = jsonOf(batch);
      for (let row = 0; row < batch.rows; row++) {
        if (this.#pacer.isDue) await this.#pacer.pace();
        const json = jsonAt(row);
        characters += json.length;
        if (rows.length === maxRows || characters > MAX_CHARACTERS) return { rows, lacksRows: true };
        rows.push(JSON.parse(json) as Row);
      }
    }
    return { rows, lacksRows: false };
  }

  async *#batches({ batches }: ResultSet, columnCount: number): AsyncGenerator<ColumnBatch> {
    for await (const { rows, times, columns } of batches) {
      yield { rows, times, columns: columns.slice(0, columnCount) };
      await this.#pacer.pace();
      // The query's own timer pauses while its rows are processed here.
      this.#leftMs();
    }
  }

  /** Throws if no time is left, or if the browser has disconnected. */
  #leftMs(): number {
    const { leftMs, timeoutMs } = this.#deadline;
    if (this.#request.signal.aborted) throw new RingtideError("QUERY_CANCELLED", "the client disconnected");
    if (leftMs > 0) return Math.ceil(leftMs);
    const advice = "choose a shorter time range, or aggregate with GROUP BY time()";
    throw new RingtideError("QUERY_TIMEOUT", `the panel took longer than ${timeoutMs / 1000} s: ${advice}`);
  }
}

function notesOf(result: RowsResult): string[] {
  const { notes = [], finalNotes } = result.rows;
  return [...fallbackNotes(result), ...[...notes, ...(finalNotes?.() ?? [])].map(noteText)];
}

function truncationNote(shown: string): string {
  return `the result is too large: only its first ${shown} are shown`;
}

type Row = Table["rows"][number];

interface KeptRows extends Pick<ReadTable, "rows" | "totalRows" | "newestFrom"> {
  /** True if the end of the result was not read. */
  readonly lacksRows: boolean;
}

async function newestRows(
  batches: AsyncIterable<ColumnBatch>,
  keys: number,
  maxReadRows: number,
  jsonOf: JsonOf,
): Promise<KeptRows> {
  const newest = new NewestRows(keys, MAX_ROWS);
  let isTooLong = false;
  let lacksRows = false;
  for await (const batch of batches) {
    isTooLong = newest.seenRows >= maxReadRows;
    lacksRows = isTooLong || !newest.add(batch, jsonOf(batch));
    if (lacksRows) break;
  }
  const rows = newest.rows.map(({ text }) => JSON.parse(String(text)) as Row);
  const { seenRows, cutoff } = newest;
  if (isTooLong && cutoff !== undefined) return { rows, lacksRows, newestFrom: cutoff };
  return { rows, lacksRows, ...(!lacksRows && rows.length < seenRows && { totalRows: seenRows }) };
}

/** The rows that remain of a plot's result. */
interface Reduction {
  readonly batches: readonly ColumnBatch[];
  readonly isReduced: boolean;
  /** True if the end of the result was not read. */
  readonly lacksRows: boolean;
  readonly note?: string;
}

async function downsample(batches: AsyncIterable<ColumnBatch>, range: TimeRange, keys: number): Promise<Reduction> {
  const sampler = new Downsampler(range.to - range.from + 1n, keys);
  const isComplete = await sampler.addAll(batches);
  return { batches: sampler.batches, isReduced: sampler.isReduced, lacksRows: !isComplete };
}

async function sample(batches: AsyncIterable<ColumnBatch>): Promise<Reduction> {
  const sampler = new RowSampler();
  await sampler.addAll(batches);
  const { isReduced, keptRows, seenRows } = sampler;
  const note = `the plot has a random sample of ${counted(keptRows, "row")} out of ${seenRows.toLocaleString("en-US")}, and may lack outliers`;
  return { batches: sampler.batches, isReduced, lacksRows: false, ...(isReduced && { note }) };
}
