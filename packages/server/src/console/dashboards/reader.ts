/* Runs the queries of one panel as its viewer, within one time limit, and bounds their results. */

import type { Consistency } from "@ringtide/cluster";
import { assert, counted, Deadline, Pacer, RingtideError, utf8Text } from "@ringtide/common";
import type { PanelResult } from "@ringtide/proto";
import { noteText, type ResultSet, type TimeRange } from "@ringtide/query";
import type { Session } from "@ringtide/session";
import { hasValueGroups, type SelectStatement, type Statement } from "@ringtide/sql";
import type { ColumnBatch } from "@ringtide/tsfile";
import { TextBuffer } from "@ringtide/tsfile/text";
import { formatOf } from "../../sql-route/formats.ts";
import { fallbackNotes, shapeOf } from "../../sql-route/response.ts";
import type { ConsoleRequest } from "../call.ts";
import { Downsampler, MAX_PLOT_ROWS, MAX_RESULT_BYTES } from "./downsample.ts";
import { RowSampler } from "./row-sampler.ts";

const TIMEOUT_MS = 20_000;
export const MAX_ROWS = 1000;
const MAX_COLUMNS = 100;
const MAX_PLOT_COLUMNS = 24;

export type Table = Pick<PanelResult, "columns" | "rows" | "isReduced" | "isTruncated" | "notes">;

interface ReadOptions {
  /** A long result with times is downsampled over this range before it is truncated. */
  readonly plotted?: TimeRange | undefined;
  /** A long result is reduced to a sample of its rows instead. */
  readonly isSampled?: boolean;
  /** Only for the panel's own statement, because hints quote its text. */
  readonly takesHints?: boolean;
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

  async read(statement: Statement, options: ReadOptions = {}): Promise<Table> {
    const { plotted, isSampled = false, takesHints = false } = options;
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
    const { hasTime, columns: all } = shapeOf(result);
    const isPlot = plotted !== undefined && (hasTime || isSampled) && statement.kind === "select";
    const columns = all.slice(0, isPlot ? MAX_PLOT_COLUMNS : MAX_COLUMNS);
    const batches = this.#batches(result.rows, columns.length);
    let reduction: Reduction | undefined;
    if (isPlot && isSampled) reduction = await sample(batches);
    else if (isPlot) reduction = await downsample(batches, plotted, keyColumnsOf(statement, columns));
    const style = { zone: this.#session.zone, precision: serving.cluster.record.precision, forSpreadsheets: false };
    const format = formatOf({ columns, hasTime }, { ...style, format: "json", timeFormat: "iso" });
    const rows: Table["rows"][number][] = [];
    const line = new TextBuffer();
    let characters = 0;
    let lacksRows = reduction?.lacksRows === true;
    for await (const batch of reduction?.batches ?? batches) {
      const writer = format.rowsOf(batch);
      let row = 0;
      for (; row < batch.rows && rows.length < (isPlot ? MAX_PLOT_ROWS : MAX_ROWS); row++) {
        if (this.#pacer.isDue) await this.#pacer.pace();
        writer.write(line, row, row + 1);
        const json = utf8Text(line.take());
        characters += json.length;
        // As JSON, a number takes up to three times its bytes.
        if (characters > 3 * MAX_RESULT_BYTES) break;
        rows.push(JSON.parse(json) as Table["rows"][number]);
      }
      lacksRows ||= row < batch.rows;
      if (row < batch.rows) break;
    }
    const limits: string[] = [];
    if (lacksRows) limits.push(counted(rows.length, "row"));
    if (columns.length < all.length) limits.push(`${columns.length} of ${counted(all.length, "column")}`);
    const notes =
      limits.length > 0 ? [`the result is too large: only its first ${limits.join(" and ")} are shown`] : [];
    if (reduction?.note !== undefined) notes.push(reduction.note);
    return {
      columns: hasTime ? [{ name: "Time", type: "TIMESTAMP" }, ...columns] : columns,
      rows,
      isReduced: reduction?.isReduced === true,
      isTruncated: limits.length > 0,
      notes: [
        ...notes,
        ...fallbackNotes(result),
        ...[...(result.rows.notes ?? []), ...(result.rows.finalNotes?.() ?? [])].map(noteText),
      ],
    };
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

/** Counts the leading columns that tell the lines of a plot apart. */
function keyColumnsOf(select: SelectStatement, columns: Table["columns"]): number {
  if (select.subquery !== undefined || hasValueGroups(select))
    return Math.max(
      0,
      columns.findIndex(({ type }, at) => type !== "TEXT" || at === columns.length - 1),
    );
  return select.alignByDevice ? 1 : ((select.alignByTags?.keys ?? select.groupByTags)?.length ?? 0);
}
