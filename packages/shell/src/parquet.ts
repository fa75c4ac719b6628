import type { ResultRows } from "@ringtide/bulk";
import { type Precision, RingtideError } from "@ringtide/common";
import { type ParquetColumn, RowWriter, timeColumn, type Values, valueColumn } from "@ringtide/parquet";
import { type Append, writeWhole } from "@ringtide/program";
import { type Column, daysOf, timeAt, valuesIn } from "@ringtide/tsfile";
import type { Print } from "./statement.ts";

/** Writes the first result atomically to a Parquet file. A second result is rejected, since a file holds only one. */
export function parquetPrinter(path: string): Print {
  let isWritten = false;
  return async (result, { precision }, _write, signal) => {
    if (result.columns.length === 0) return 0;
    if (isWritten)
      throw new RingtideError(
        "CONFIG_INVALID_VALUE",
        `${path} already holds the result of the previous statement: a Parquet file can hold only one`,
      );
    const rows = await writeWhole(path, (append) => writeRows(result, precision, append, signal));
    isWritten = true;
    return rows;
  };
}

async function writeRows(
  result: ResultRows,
  precision: Precision,
  append: Append,
  signal: AbortSignal,
): Promise<number> {
  const writer = new RowWriter(columnsOf(result, precision), append);
  for await (const { rows, times, columns } of result.batches()) {
    signal.throwIfAborted();
    const ticks = times && Array.from({ length: rows }, (_, row) => timeAt(times, row));
    await writer.add(rows, [
      ...(ticks === undefined ? [] : [ticks]),
      ...columns.map((column, at) => valuesOf(column, result.columns[at]?.type)),
    ]);
  }
  await writer.end();
  return writer.rows;
}

function valuesOf(column: Column, type: string | undefined): Values {
  const values = valuesIn(column);
  return type === "DATE" ? values.map((date) => (date === null ? null : daysOf(Number(date)))) : values;
}

function columnsOf({ columns, hasTime }: ResultRows, precision: Precision): readonly ParquetColumn[] {
  const time = timeColumn("Time", precision);
  const names = new Set(hasTime ? [time.name] : []);
  const values = columns.map(({ name, type }) => {
    const unique = uniqueIn(names, name);
    names.add(unique);
    if (type === "TIMESTAMP") return { ...timeColumn(unique, precision), repetition_type: "OPTIONAL" as const };
    return valueColumn(unique, type === "STRING" ? "TEXT" : type);
  });
  return [...(hasTime ? [time] : []), ...values];
}

/** Makes a column name unique, because Parquet readers select columns by name. */
function uniqueIn(names: ReadonlySet<string>, name: string): string {
  for (let i = 1; ; i++) {
    const unique = i === 1 ? name : `${name}_${i}`;
    if (!names.has(unique)) return unique;
  }
}
