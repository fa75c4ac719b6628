import type { Literal } from "@ringtide/sql";
import {
  type Column,
  type ColumnBatch,
  columnAt,
  columnFromValues,
  concatBatches,
  DataType,
  isPresent,
  type Point,
  parseDate,
  rowNumbers,
  rowsOf,
  SeriesType,
  takeRows,
  timeAt,
  type Value,
  valueAt,
} from "@ringtide/tsfile";
import type { FillRule } from "../fill-rule.ts";
import { dateOf } from "../functions/value-text.ts";
import type { PartitionedBatch } from "../partitions.ts";
import { interpolate } from "./lines.ts";

/** How the columns of a type are filled. */
export interface ColumnFill extends Omit<FillRule, "method"> {
  readonly method: FillRule["method"] | "value";
  /** Set only for the method `value`. */
  readonly value?: Literal;
  /**
   * Tests whether a point is near enough. Set only for distances in calendar months, whose length depends on the row.
   * `before` and `after` are then upper bounds.
   */
  readonly isNear?: (pointTime: bigint, rowTime: bigint) => boolean;
}

/** The nearest non-null points before the earliest row of a batch and after the latest, if it has one partition. */
export interface Edges {
  readonly before: Point | undefined;
  readonly after: Point | undefined;
}

interface FilledRows {
  readonly batch: PartitionedBatch;
  readonly descending: boolean;
}

/** Returns column `at` of the batch, with the nulls of each partition filled where the rule provides a value. */
export function fillColumn(rows: FilledRows, at: number, type: SeriesType, rule: ColumnFill, edges: Edges): Column {
  const column = columnAt(rows.batch, at);
  if (column.present === undefined) return column;
  switch (rule.method) {
    case "value":
      return withConstant(column, valueAs(rule.value, type));
    case "previous":
    case "untilLast":
      return withPrevious(rows, column, rule, edges);
    case "weighted":
    case "linear":
      return withLines(rows, column, { ...rule, type, method: rule.method }, edges);
  }
}

/** Converts the constant to the column's type, or returns undefined if the type cannot hold it. */
function valueAs(literal: Literal | undefined, type: SeriesType): Value | undefined {
  if (literal === undefined || literal.kind === "null") return undefined;
  const { kind, value } = literal;
  switch (type) {
    case DataType.BOOLEAN:
      return kind === "boolean" ? value : undefined;
    case DataType.INT32:
      return kind === "integer" && BigInt.asIntN(32, value) === value ? Number(value) : undefined;
    case DataType.INT64:
      return kind === "integer" ? value : undefined;
    case DataType.FLOAT:
      return kind === "integer" || kind === "decimal" ? floatOf(Number(value)) : undefined;
    case DataType.DOUBLE:
      return kind === "integer" || kind === "decimal" ? Number(value) : undefined;
    case SeriesType.TIMESTAMP:
      return kind === "integer" ? value : kind === "text" ? literal.ticks : undefined;
    case SeriesType.DATE:
      return dateOf(literal) ?? (kind === "integer" ? parseDate(literal.text ?? "") : undefined);
    case DataType.BLOB:
      return kind === "blob" ? value : undefined;
    case DataType.TEXT:
    case SeriesType.STRING:
      if (kind === "blob") return undefined;
      return kind === "text" ? value : (literal.text ?? String(value));
  }
}

function floatOf(value: number): number | undefined {
  const float = Math.fround(value);
  return Number.isFinite(float) || !Number.isFinite(value) ? float : undefined;
}

function withConstant(column: Column, value: Value | undefined): Column {
  if (value === undefined) return column;
  const rows = rowsOf(column);
  const sources = new Uint32Array(rows);
  for (let row = 0; row < rows; row++) sources[row] = isPresent(column, row) ? row : rows;
  return takeFrom(column, [value], sources);
}

function withPrevious(
  { batch, descending }: FilledRows,
  column: Column,
  { method, before: distance, isNear }: ColumnFill,
  { before, after }: Edges,
): Column {
  const { rows, times, ends } = batch;
  const sources = new Uint32Array(rows);
  const length = distance === undefined ? Number.POSITIVE_INFINITY : Number(distance);
  const last = after === undefined ? Number.NEGATIVE_INFINITY : Number(after.time - times.base);
  let start = 0;
  for (const end of ends) {
    let source = rows;
    /** The last time offset that the current value may fill. */
    let reach = before === undefined ? -1 : length;
    if (before !== undefined && distance !== undefined) reach = Number(before.time + distance - times.base);
    let filled = start;
    for (let i = start; i < end; i++) {
      const row = descending ? start + end - 1 - i : i;
      const offset = times.offsets[row] as number;
      if (isPresent(column, row)) {
        source = row;
        reach = offset + length;
        filled = i;
      }
      sources[row] = offset <= reach ? source : row;
      if (isNear !== undefined && sources[row] !== row) {
        const from = source === rows ? (before?.time ?? 0n) : timeOf(batch, source);
        if (!isNear(from, timeOf(batch, row))) sources[row] = row;
      }
    }
    for (let i = filled; method === "untilLast" && i < end; i++) {
      const row = descending ? start + end - 1 - i : i;
      if ((times.offsets[row] as number) > last) sources[row] = row;
    }
    start = end;
  }
  return takeFrom(column, [before?.value], sources);
}

interface Line extends ColumnFill {
  readonly type: SeriesType;
  readonly method: "weighted" | "linear";
}

function withLines({ batch, descending }: FilledRows, column: Column, rule: Line, { before, after }: Edges): Column {
  const sources = rowNumbers(0, batch.rows);
  const values: Value[] = [];
  let start = 0;
  const rowAt = (i: number, end: number) => (descending ? start + end - 1 - i : i);
  for (const end of batch.ends) {
    for (let i = start, gap = start; i <= end; i++) {
      if (i < end && !isPresent(column, rowAt(i, end))) continue;
      const from = i === gap ? undefined : gap === start ? before : pointAt(batch, column, rowAt(gap - 1, end));
      const to = i === gap ? undefined : i === end ? after : pointAt(batch, column, rowAt(i, end));
      for (; gap < i; gap++) {
        const value = from && to && valueBetween(rule, [from, to], timeOf(batch, rowAt(gap, end)));
        if (value !== undefined) sources[rowAt(gap, end)] = batch.rows + values.push(value) - 1;
      }
      gap = i + 1;
    }
    start = end;
  }
  return values.length === 0 ? column : takeFrom(column, values, sources);
}

function valueBetween(
  { type, method, before, after, isNear }: Line,
  [from, to]: readonly [Point, Point],
  time: bigint,
): Value | undefined {
  if (before !== undefined && time - from.time > before) return undefined;
  if (after !== undefined && to.time - time > after) return undefined;
  if (isNear !== undefined && !(isNear(from.time, time) && isNear(to.time, time))) return undefined;
  return interpolate(type, method, [from, to], time);
}

function timeOf({ times }: ColumnBatch, row: number): bigint {
  return times === undefined ? 0n : timeAt(times, row);
}

function pointAt(batch: ColumnBatch, column: Column, row: number): Point | undefined {
  const value = valueAt(column, row);
  return value === null ? undefined : { time: timeOf(batch, row), value };
}

/** Returns the non-null point of column `at` that is nearest to that end of the batch. */
export function outermostPoint(batch: ColumnBatch, at: number, end: "first" | "last"): Point | undefined {
  const column = columnAt(batch, at);
  for (let i = 0; i < batch.rows; i++) {
    const row = end === "first" ? i : batch.rows - 1 - i;
    if (isPresent(column, row)) return pointAt(batch, column, row);
  }
  return undefined;
}

/** Picks rows by index from the concatenation of `column` and `added`. */
function takeFrom(column: Column, added: readonly (Value | undefined)[], sources: Uint32Array): Column {
  const parts = [column, columnFromValues(column.type, added)].map(
    (part): ColumnBatch => ({ rows: rowsOf(part), times: undefined, columns: [part] }),
  );
  return columnAt(takeRows(concatBatches(parts), sources), 0);
}
