/* Reads a table of series with ALIGN BY DEVICE ALL AS, as rows or as partial aggregates, or with SELECT LAST. */

import type { ExecuteOptions, Result, Session, SqlParameters } from "@ringtide/client";
import { hasCode, type Precision } from "@ringtide/common";
import { type Column, type ColumnBatch, lowerBound, sliceBatch } from "@ringtide/tsfile";
import type { SeriesTable } from "../base/series-table.ts";
import type { Batch, Scan, Table, TableColumn, TableSource } from "../base/tables.ts";
import { latestRows } from "./latest-rows.ts";
import { columnOutput, DeviceBatch, type Output, rowPartial, windowPartial } from "./outputs.ts";
import { lastStatementOf, markerOf, nodeText, type Span, spansOf, statementOf } from "./statements.ts";

export interface ClusterAccess {
  readonly session: Session;
  readonly consistency?: ExecuteOptions["consistency"];
  readonly timeoutMs?: number | undefined;
}

export function execute(
  { session, consistency, timeoutMs = 0 }: ClusterAccess,
  sql: string,
  signal: AbortSignal,
  parameters?: SqlParameters,
): Promise<Result> {
  return session.execute(sql, {
    signal,
    timeoutMs,
    ...(parameters && { parameters }),
    ...(consistency && { consistency }),
  });
}

/** The first item is the row marker, or the time of its first point. */
interface Projection {
  readonly items: readonly string[];
  readonly outputs: readonly Output[];
}

interface Reading {
  readonly scan: Scan;
  readonly signal: AbortSignal;
  readonly notice: (text: string) => void;
}

/** A place in a result, which is ordered by device and time. */
interface Position {
  readonly device: string;
  readonly time: bigint;
}

export class SeriesSource implements TableSource {
  readonly table: Table;
  readonly #access: ClusterAccess;
  readonly #series: SeriesTable;
  readonly #precision: Precision;

  constructor(access: ClusterAccess, series: SeriesTable) {
    this.table = series.table;
    this.#access = access;
    this.#series = series;
    this.#precision = access.session.cluster.precision as Precision;
  }

  explain(scan: Scan): readonly string[] {
    return this.#plan(scan).flatMap(([span, { items }]) => {
      const latest = scan.isLatest && lastStatementOf(this.#series, span, scan, this.#precision);
      const rows =
        (!scan.isLatest || scan.aggregation) && statementOf(this.#series, items, span, scan, this.#precision);
      return [latest, rows].filter((sql) => typeof sql === "string");
    });
  }

  async *read(scan: Scan, signal: AbortSignal, notice: (text: string) => void): AsyncGenerator<Batch> {
    const reading = { scan, signal, notice };
    for (const [span, projection] of this.#plan(scan)) {
      const hasLatest = scan.isLatest && (yield* this.#readLatest(reading, span));
      if (hasLatest && scan.aggregation === undefined) continue;
      const rest = yield* this.#readSpan(reading, span, projection);
      if (rest === undefined) continue;
      yield* this.#readSpan(reading, { from: span.from, to: span.to }, this.#project(scan, false) as Projection, rest);
    }
  }

  #plan(scan: Scan): readonly (readonly [Span, Projection])[] {
    const windows = scan.aggregation && this.#project(scan, true);
    const spans = spansOf(scan, windows !== undefined, this.#precision);
    return spans.map((span) => [span, (span.isAggregated ? windows : this.#project(scan, false)) as Projection]);
  }

  /** Returns undefined if the cluster cannot compute one of the aggregates. */
  #project(scan: Scan, isAggregated: boolean): Projection | undefined {
    const { columns } = this.table;
    const marker = markerOf(this.#series);
    const firstTime = isAggregated ? `min_time(${marker})` : undefined;
    const partialOf = isAggregated ? windowPartial : rowPartial;
    const outputs = scan.columns.map((at) => {
      const partial = scan.aggregation?.partials[at - columns.length];
      if (partial?.function === "rows") return partialOf("rows", marker, "bool");
      const column = columns[partial?.column ?? at] as TableColumn;
      if (partial !== undefined) return partialOf(partial.function, nodeText(column.key), column.type);
      return isAggregated && column.role === "field" ? undefined : columnOutput(column, firstTime);
    });
    if (!outputs.every((output) => output !== undefined)) return undefined;
    return { outputs, items: [...new Set([firstTime ?? marker, ...outputs.flatMap(({ items }) => items)])] };
  }

  /**
   * Returns false if no device has a row. The notes of an empty SELECT LAST mix advice about paths with warnings about
   * stale data, so an ordinary scan, which then has nothing to read, reports only the latter.
   */
  async *#readLatest(reading: Reading, span: Span): AsyncGenerator<Batch, boolean> {
    const result = await this.#open(reading, (scan) => lastStatementOf(this.#series, span, scan, this.#precision));
    if (result === undefined) return true;
    let hasRows = false;
    for await (const batch of latestRows(result, this.#series, reading.scan, this.#precision)) {
      hasRows = true;
      yield batch;
    }
    if (hasRows) for (const note of result.notes) reading.notice(note);
    return hasRows;
  }

  /** Skips the rows before `start`. Stops at a batch with an inexact aggregate, and returns its position. */
  async *#readSpan(
    reading: Reading,
    span: Span,
    { items, outputs }: Projection,
    start?: Position,
  ): AsyncGenerator<Batch, Position | undefined> {
    const result = await this.#open(reading, (scan) => statementOf(this.#series, items, span, scan, this.#precision));
    if (result === undefined) return undefined;
    for (const note of result.notes) reading.notice(note);
    const places = Map.groupBy(result.columns.entries(), ([, { name }]) => items[Number(name.slice(1))]);
    const withItems = (batch: ColumnBatch): DeviceBatch =>
      new DeviceBatch(
        batch,
        this.#precision,
        (item) => places.get(item)?.map(([at, { type }]) => ({ type, column: batch.columns[at] as Column })) ?? [],
      );
    for await (const all of result.batches()) {
      const batch = withItems(start ? sliceBatch(all, rowsBefore(withItems(all), start), all.rows) : all);
      if (batch.rows === 0) continue;
      if (outputs.some((output) => output.isExact?.(batch) === false)) {
        const time = batch.vector(items[0] as string, "int8").values[0] as bigint;
        return { device: batch.runs.devices[0] as string, time };
      }
      yield { rows: batch.rows, vectors: outputs.map((output) => output.vector(batch)) };
    }
    return undefined;
  }

  async #open(reading: Reading, statementFor: (scan: Scan) => string | undefined): Promise<Result | undefined> {
    const sql = statementFor(reading.scan);
    try {
      return sql === undefined ? undefined : await execute(this.#access, sql, reading.signal);
    } catch (error) {
      // The cluster refuses a device that FROM names and the user may not read. In a table, it just has no rows.
      if (reading.scan.filters.length === 0 || !hasCode(error, "NO_PERMISSION")) throw error;
      return await this.#open({ ...reading, scan: { ...reading.scan, filters: [] } }, statementFor);
    }
  }
}

function rowsBefore({ runs: { devices, ends }, times }: DeviceBatch, { device, time }: Position): number {
  const run = devices.findLastIndex((one) => one < device) + 1;
  const from = ends[run - 1] ?? 0;
  return devices[run] === device ? lowerBound(times.offsets, Number(time - times.base), from, ends[run]) : from;
}
