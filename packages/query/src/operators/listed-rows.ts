import { RingtideError } from "@ringtide/common";
import type { Expression } from "@ringtide/sql";
import { type ColumnBatch, DataType, valueAt } from "@ringtide/tsfile";
import { programFor } from "../expressions/bind.ts";
import { joinsRows, operandsIn, withFixedTimes } from "../expressions/operands.ts";
import { atOnce } from "../work.ts";

/** Rows that are no series, such as those of SHOW QUERIES. */
interface ListedRows {
  readonly names: readonly string[];
  readonly batch: ColumnBatch;
}

/** The value of an expression in each row. It names columns in any case. */
export function valuesOfListed(expression: Expression, { names, batch }: ListedRows, now: bigint) {
  if (joinsRows(expression))
    throw new RingtideError("SQL_SEMANTIC", "the rows of this list are no series: use functions of one row");
  const columns = operandsIn(expression).map((operand) => {
    const name = operand.kind === "series" ? operand.path.text : operand.typed;
    const at = operand.kind === "series" ? names.findIndex((one) => one.toLowerCase() === name.toLowerCase()) : -1;
    const type = batch.columns[at]?.type;
    if (type !== undefined) return { at, type, name };
    throw new RingtideError("SQL_SEMANTIC", `${name} is no column of this list: it has Time, ${names.join(", ")}`);
  });
  const program = programFor(withFixedTimes(expression, now), columns);
  const column = batch.rows === 0 ? undefined : atOnce(program.begin()(batch));
  return {
    isCondition: program.type === DataType.BOOLEAN,
    values: Array.from({ length: batch.rows }, (_, row) => (column && valueAt(column, row)) ?? undefined),
  };
}
