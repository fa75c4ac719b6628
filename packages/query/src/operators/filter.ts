import { RingtideError } from "@ringtide/common";
import type { Comparison } from "@ringtide/sql";
import {
  type Column,
  type ColumnBatch,
  columnAt,
  commonType,
  DataType,
  type SeriesType,
  type TimeVector,
  typeName,
} from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import { keepRows, projectColumns } from "../columns.ts";
import { conditionFor } from "../expressions/bind.ts";
import type { Program } from "../expressions/bound.ts";
import { combinationsOf, countCombinations } from "../expressions/combinations.ts";
import { clearMissing, compareColumn, type TypedComparison, typedComparison } from "../functions/comparisons.ts";
import { amongNumbers, type ListTest, listTest } from "../functions/membership.ts";
import type { ExpressionLeaf, Predicate, RowColumn, Rows } from "../model.ts";
import { isSelected } from "../series.ts";
import { atOnce, type Work } from "../work.ts";
import type { StepContext } from "./context.ts";
import { Parts } from "./parts.ts";

/** A column that a series in the predicate refers to. */
export interface FilterColumn {
  readonly index: number;
  readonly type: SeriesType;
  readonly name: string;
}

/** Returns one byte per row: 1 where the predicate holds. */
export type RowMask = (batch: ColumnBatch) => Uint8Array;

/** Like `RowMask`, but for a computed condition, which may pause. */
export type ComputedMask = (batch: ColumnBatch) => Work<Uint8Array>;

/** Combines `mask` into `out` with AND or OR. */
export function mergeMask(kind: "and" | "or", out: Uint8Array, mask: Uint8Array): void {
  if (kind === "and") for (let i = 0; i < out.length; i++) out[i] = (out[i] as number) & (mask[i] as number);
  else for (let i = 0; i < out.length; i++) out[i] = (out[i] as number) | (mask[i] as number);
}

/**
 * Compiles a predicate into a row mask function, and throws TYPE_MISMATCH for wrong types. `find` returns the columns
 * of a series in the predicate. The function never pauses, so use `compilePacedPredicate` for value filters.
 */
export function compilePredicate(predicate: Predicate, find: (series: string) => readonly FilterColumn[]): RowMask {
  switch (predicate.kind) {
    case "and":
    case "or":
      return combine(
        predicate.kind,
        predicate.operands.map((operand) => compilePredicate(operand, find)),
      );
    case "time":
      return (batch) => compareTimes(timesOf(batch), predicate.comparison, predicate.time);
    case "timeIn":
      return timeListMask(predicate);
    case "value": {
      const columns = predicate.series.flatMap(find);
      return overSeries(predicate.quantifier, columns, (column) =>
        leaf(column, typedComparison(column.name, column.type, predicate.comparison, predicate.literal)),
      );
    }
    case "valueIn": {
      const columns = predicate.series.flatMap(find);
      return overSeries(predicate.quantifier, columns, (column) => listLeaf(column, predicate));
    }
    case "expression": {
      const evaluate = expressionMask(predicate, find);
      return (batch) => atOnce(evaluate(batch));
    }
  }
}

/** A leaf that matches no series is false, because its value is null in every row. */
function overSeries(
  quantifier: "every" | "some",
  columns: readonly FilterColumn[],
  evaluate: (column: FilterColumn) => RowMask,
): RowMask {
  if (columns.length === 0) return (batch) => new Uint8Array(batch.rows);
  return combine(quantifier === "every" ? "and" : "or", columns.map(evaluate));
}

function leaf(column: FilterColumn, test: TypedComparison): RowMask {
  return (batch) => {
    const mask = new Uint8Array(batch.rows);
    compareColumn(columnAt(batch, column.index), batch.rows, test, mask);
    return mask;
  };
}

function listLeaf(
  { index, name, type }: FilterColumn,
  { literals, negated }: Extract<Predicate, { kind: "valueIn" }>,
): RowMask {
  const test = listTest(name, type, literals);
  return (batch) => {
    const column = columnAt(batch, index);
    const mask = test(column);
    if (negated) invert(mask);
    clearMissing(column.present, mask.length, mask);
    return mask;
  };
}

function timeListMask({ times, negated }: Extract<Predicate, { kind: "timeIn" }>): RowMask {
  let test: { readonly base: bigint; readonly isMember: ListTest } | undefined;
  return (batch) => {
    const { base, offsets } = timesOf(batch);
    if (test?.base !== base) test = { base, isMember: amongNumbers(times.map((time) => Number(time - base))) };
    const mask = test.isMember({ type: DataType.DOUBLE, values: offsets, present: undefined });
    if (negated) invert(mask);
    return mask;
  };
}

function invert(mask: Uint8Array): void {
  for (let row = 0; row < mask.length; row++) mask[row] = 1 - (mask[row] as number);
}

function combine(kind: "and" | "or", masks: readonly RowMask[]): RowMask {
  const [only] = masks;
  if (only !== undefined && masks.length === 1) return only;
  return (batch) => {
    const out = new Uint8Array(batch.rows);
    if (kind === "and") out.fill(1);
    for (const evaluate of masks) mergeMask(kind, out, evaluate(batch));
    return out;
  };
}

const NO_TIMES: TimeVector = { base: 0n, offsets: new Float64Array(0) };

function timesOf(batch: ColumnBatch): TimeVector {
  return batch.times ?? NO_TIMES;
}

function compareTimes(times: TimeVector, comparison: Comparison, time: bigint): Uint8Array {
  // Offsets are below 2^52. A bound beyond that may be rounded, but still compares correctly.
  const bound = Number(time - times.base);
  const mask = new Uint8Array(times.offsets.length);
  compareColumn(
    { type: 4, values: times.offsets, present: undefined },
    mask.length,
    { kind: "number", comparison, value: bound },
    mask,
  );
  return mask;
}

function countMask(mask: Uint8Array): number {
  let kept = 0;
  for (let i = 0; i < mask.length; i++) kept += mask[i] as number;
  return kept;
}

/** Returns one byte per row: 1 where at least one of the columns is non-null. */
export function rowsWithValues(batch: ColumnBatch, columns: readonly number[]): Uint8Array {
  const mask = new Uint8Array(batch.rows);
  for (const at of columns) {
    const { present } = columnAt(batch, at);
    if (present === undefined) return mask.fill(1);
    for (let row = 0; row < mask.length; row++) {
      mask[row] = (mask[row] as number) | (((present[row >>> 3] as number) >>> (row & 7)) & 1);
    }
  }
  return mask;
}

/** Returns one byte per row: 1 where the condition holds. It yields to the event loop if evaluation is slow. */
export type PacedMask = (batch: ColumnBatch) => Uint8Array | Promise<Uint8Array>;

/** Up to this many comparisons are fast enough to run on a whole batch without yielding. */
const TESTS_AT_ONCE = 64;

/** Like `compilePredicate`, but can yield, so it suits conditions of any length. */
export function compilePacedPredicate(
  predicate: Predicate,
  find: (series: string) => readonly FilterColumn[],
  pacer: QueryPacer,
): PacedMask {
  if (predicate.kind !== "and" && predicate.kind !== "or") {
    if (predicate.kind !== "expression") return compilePredicate(predicate, find);
    const evaluate = expressionMask(predicate, find);
    const parts = new Parts(pacer);
    return (batch) => parts.mask(batch, evaluate);
  }
  const { kind, operands } = predicate;
  if (isSimple(predicate)) return compilePredicate(predicate, find);
  const evaluators = operands.map((operand) => compilePacedPredicate(operand, find, pacer));
  return async (batch) => {
    const out = new Uint8Array(batch.rows).fill(kind === "and" ? 1 : 0);
    for (const evaluate of evaluators) {
      if (pacer.isDue) await pacer.pace();
      const mask = evaluate(batch);
      mergeMask(kind, out, mask instanceof Uint8Array ? mask : await mask);
    }
    return out;
  };
}

/** True for a few comparisons. They are cheap, cannot fail, and do not depend on the order of the rows. */
export function isSimple(predicate: Predicate): boolean {
  return !hasExpression(predicate) && countTests(predicate) <= TESTS_AT_ONCE;
}

function hasExpression(predicate: Predicate): boolean {
  if (predicate.kind === "and" || predicate.kind === "or") return predicate.operands.some(hasExpression);
  return predicate.kind === "expression";
}

function countTests(predicate: Predicate): number {
  if (predicate.kind !== "and" && predicate.kind !== "or") return 1;
  return predicate.operands.reduce((sum, operand) => sum + countTests(operand), 0);
}

/** Bounds the work per row, because every combination of series is evaluated. */
const MAX_COMBINATIONS = 10_000;

const IS_TRUE: TypedComparison = { kind: "number", comparison: "!=", value: 0 };
const IS_TRUE_INT64: TypedComparison = { kind: "int64", comparison: "!=", value: 0n };

/** Throws SQL_SEMANTIC if a clause's condition is not BOOLEAN. HAVING also takes a number, such as a flag of 0 or 1. */
export function checkCondition({ key, type, isMissing }: RowColumn, clause: string): void {
  if (type === DataType.BOOLEAN || isMissing === true) return;
  if (clause === "HAVING" && commonType(type, DataType.DOUBLE) !== undefined) return;
  throw new RingtideError(
    "SQL_SEMANTIC",
    `${clause} needs a condition, and ${key} is ${typeName(type)}: compare it with a value`,
  );
}

/** Returns one byte per row: 1 where the column is true or a number other than 0. */
export function trueRows(column: Column, rows: number): Uint8Array {
  const mask = new Uint8Array(rows);
  compareColumn(column, rows, column.type === DataType.INT64 ? IS_TRUE_INT64 : IS_TRUE, mask);
  return mask;
}

/** Masks the rows in which all conditions are true (`and`), or any of them (`or`). */
export function conditionsMask(kind: "and" | "or", conditions: readonly Program[]): ComputedMask {
  const runs = conditions.map((condition) => condition.begin());
  return function* (batch) {
    let out: Uint8Array | undefined;
    for (const run of runs) {
      const mask = trueRows(yield* run(batch), batch.rows);
      if (out === undefined) out = mask;
      else {
        mergeMask(kind, out, mask);
        yield;
      }
    }
    return out ?? new Uint8Array(batch.rows).fill(kind === "and" ? 1 : 0);
  };
}

/** Masks the rows in which the expression is true for every (or some) combination of its operands' series. */
function expressionMask(
  { expression, operands, quantifier }: ExpressionLeaf,
  find: (series: string) => readonly FilterColumn[],
): ComputedMask {
  const lists = operands.map((series) => {
    const columns = series.flatMap(find);
    // A missing series is null.
    return columns.length === 0 ? [undefined] : columns;
  });
  const count = countCombinations(lists);
  if (count > MAX_COMBINATIONS) {
    throw new RingtideError(
      "QUERY_TOO_LARGE",
      `a condition stands for ${count} combinations of series: select fewer series, or use ALIGN BY DEVICE`,
    );
  }
  const programs = Array.from(combinationsOf(lists), (columns) => {
    const program = conditionFor(
      expression,
      columns.map((column) => column && { ...column, at: column.index }),
    );
    if (program.type !== DataType.BOOLEAN)
      throw new RingtideError("SQL_SEMANTIC", "a condition must be true or false, such as s1 > 5");
    return program;
  });
  return conditionsMask(quantifier === "every" ? "and" : "or", programs);
}

/** Keeps the rows that satisfy the predicate, projected to the selected series. */
export function filterRows(rows: Rows, run: StepContext): Rows {
  const selected = [...rows.columns.entries()].filter(
    ([, { series }]) => series !== undefined && isSelected(series, run.source),
  );
  const places = selected.map(([at]) => at);
  return {
    columns: selected.map(([, column]) => column),
    batches: passingRows(rows.batches, places, maskOfRows(rows, run)),
  };
}

function maskOfRows({ columns }: Rows, { source, found, pacer }: StepContext): PacedMask | undefined {
  // A column without a series marks the timestamps at which the filter holds.
  const mark = columns.findIndex(({ series }) => series === undefined);
  if (mark >= 0) return (batch) => rowsWithValues(batch, [mark]);
  if (source.predicate === undefined) return undefined;
  const places = new Map(columns.map(({ key }, at) => [key, at]));
  const byText = new Map([...source.patterns, ...source.filterPatterns].map((text, at) => [text, found[at]]));
  const find = (text: string) =>
    (byText.get(text) ?? []).map(({ path, type }) => ({ index: places.get(path) ?? -1, type, name: path }));
  return compilePacedPredicate(source.predicate, find, pacer);
}

/** Yields the passing rows, projected to `selected`. All-null rows are dropped. */
async function* passingRows(
  batches: AsyncIterable<ColumnBatch>,
  selected: readonly number[],
  evaluate: PacedMask | undefined,
): AsyncGenerator<ColumnBatch> {
  for await (const batch of batches) {
    const result = evaluate === undefined ? new Uint8Array(batch.rows).fill(1) : evaluate(batch);
    const mask = result instanceof Uint8Array ? result : await result;
    mergeMask("and", mask, rowsWithValues(batch, selected));
    const kept = countMask(mask);
    if (kept > 0) yield keepRows(projectColumns(batch, selected), mask, kept);
  }
}
