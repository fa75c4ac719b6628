import { RingtideError } from "@ringtide/common";
import { type Column, DataType, typeName } from "@ringtide/tsfile";
import { conditionFor } from "../expressions/bind.ts";
import type { Program } from "../expressions/bound.ts";
import { combinationsOf, countCombinations } from "../expressions/combinations.ts";
import { compareColumn, type TypedComparison } from "../functions/comparisons.ts";
import type { ExpressionLeaf, RowColumn } from "../model.ts";
import { commonType } from "./common-type.ts";
import { type ComputedMask, type FilterColumn, mergeMask } from "./row-mask.ts";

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
export function expressionMask(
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
