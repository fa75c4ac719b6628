import { RingtideError } from "@ringtide/common";
import type { Expression } from "@ringtide/sql";
import { callsIn, isAggregate, OF_ROWS } from "@ringtide/sql";
import { type Column, type ColumnBatch, DataType, valueAt } from "@ringtide/tsfile";
import { programFor } from "../expressions/bind.ts";
import { operandsIn, withFixedTimes } from "../expressions/operands.ts";
import { atOnce } from "../work.ts";

/** Rows that do not come from series, such as those of SHOW QUERIES. */
interface ListedRows {
  readonly names: readonly string[];
  readonly batch: ColumnBatch;
}

/** Evaluates an expression without series, as a column of one row. */
export function columnOfConstant(expression: Expression, now: bigint): Column {
  return atOnce(programFor(withFixedTimes(expression, now), []).begin()({ rows: 1, times: undefined, columns: [] }));
}

/** Evaluates an expression for each row. Column names are case-insensitive. */
export function valuesOfListed(expression: Expression, { names, batch }: ListedRows, now: bigint) {
  if (callsIn(expression).some((call) => !OF_ROWS.includes(call.function) && !isAggregate(call.function)))
    throw new RingtideError("SQL_SEMANTIC", "the rows of this list are not a time series: use only scalar functions");
  const columns = operandsIn(expression).map((operand) => {
    const name = operand.kind === "series" ? operand.path.text : operand.typed;
    const at = operand.kind === "series" ? names.findIndex((one) => one.toLowerCase() === name.toLowerCase()) : -1;
    const type = batch.columns[at]?.type;
    if (type !== undefined) return { at, type, name };
    throw new RingtideError(
      "SQL_SEMANTIC",
      `${name} is not a column of this list: its columns are Time, ${names.join(", ")}`,
    );
  });
  const program = programFor(withFixedTimes(expression, now), columns);
  const column = batch.rows === 0 ? undefined : atOnce(program.begin()(batch));
  return {
    isCondition: program.type === DataType.BOOLEAN,
    values: Array.from({ length: batch.rows }, (_, row) => (column && valueAt(column, row)) ?? undefined),
  };
}
