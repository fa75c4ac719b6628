import type { Comparison } from "@ringtide/sql";
import { type ColumnBatch, columnAt, DataType, type TimeVector } from "@ringtide/tsfile";
import { clearMissing, compareColumn, type TypedComparison, typedComparison } from "../functions/comparisons.ts";
import { amongNumbers, type ListTest, listTest } from "../functions/membership.ts";
import type { Predicate } from "../model.ts";
import { atOnce } from "../work.ts";
import { expressionMask } from "./expression-filter.ts";
import { type FilterColumn, mergeMask, type RowMask } from "./row-mask.ts";

export type { FilterColumn, RowMask };

/**
 * Compiles a predicate into a row mask function, and throws TYPE_MISMATCH for wrong types. `find` returns the columns
 * of a series in the predicate. The function never pauses, so use `judgeOf` for value filters.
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
      const judge = expressionMask(predicate, find);
      return (batch) => atOnce(judge(batch));
    }
  }
}

/** A leaf that matches no series is false, because its value is null in every row. */
function overSeries(
  quantifier: "every" | "some",
  columns: readonly FilterColumn[],
  judge: (column: FilterColumn) => RowMask,
): RowMask {
  if (columns.length === 0) return (batch) => new Uint8Array(batch.rows);
  return combine(quantifier === "every" ? "and" : "or", columns.map(judge));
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
    for (const judge of masks) mergeMask(kind, out, judge(batch));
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

export function countMask(mask: Uint8Array): number {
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
