/* Converts the columns of the cluster's results to the vectors of a table. */

import { floorDivide, type Precision, TICKS_PER_MS } from "@ringtide/common";
import {
  type Column,
  castColumn,
  concatColumns,
  daysOf,
  emptyColumn,
  hasBit,
  rowNumbers,
  seriesTypeNamed,
  type TimeVector,
  takeColumn,
  typeOf,
  valuesIn,
  valueText,
} from "@ringtide/tsfile";
import { SqlError } from "../base/errors.ts";
import type { ColumnType, Vector } from "../base/tables.ts";

/** A column of a result, with the name of its type in the cluster. */
export interface TypedColumn {
  readonly column: Column;
  readonly type: string;
}

/** From PostgreSQL's first timestamp to about DuckDB's last. */
const MIN_US = -210_866_803_200_000_000n;
const MAX_US = 9_223_000_000_000_000_000n;

/** The cluster's type for each column type but text. */
const CLUSTER_TYPES: ReadonlyMap<ColumnType, string> = new Map([
  ["bool", "BOOLEAN"],
  ["int4", "INT32"],
  ["int8", "INT64"],
  ["float4", "FLOAT"],
  ["float8", "DOUBLE"],
  ["date", "DATE"],
  ["timestamptz", "TIMESTAMP"],
]);

export function columnTypeOf(clusterType: string | undefined): ColumnType {
  return CLUSTER_TYPES.keys().find((type) => CLUSTER_TYPES.get(type) === clusterType) ?? "text";
}

function microsOf(ticks: bigint, precision: Precision): bigint {
  const us = floorDivide(ticks * 1000n, TICKS_PER_MS[precision]);
  if (us >= MIN_US && us <= MAX_US) return us;
  throw new SqlError("22008", `the timestamp ${ticks} ${precision} is out of PostgreSQL's range`, {
    hint: "Exclude the row with a condition on time, such as time BETWEEN '1970-01-01' AND now().",
  });
}

export function timeVector({ base, offsets }: TimeVector, precision: Precision): Vector {
  const values = new BigInt64Array(offsets.length);
  // Writing 32-bit halves avoids a bigint for each row.
  const halves = new Int32Array(values.buffer);
  const factor = precision === "ms" ? 1000 : 1;
  const divisor = precision === "ns" ? 1000 : 1;
  const baseUs = Number(base / BigInt(divisor)) * factor;
  const remainder = Number(base % BigInt(divisor));
  for (let row = 0; row < offsets.length; row++) {
    const offset = offsets[row] as number;
    const us = baseUs + Math.floor((remainder + offset) / divisor) * factor;
    if (baseUs >= 0 && us <= Number.MAX_SAFE_INTEGER) {
      halves[2 * row] = us;
      halves[2 * row + 1] = us / 2 ** 32;
    } else values[row] = microsOf(base + BigInt(offset), precision);
  }
  return { values };
}

export function tickVector({ base, offsets }: TimeVector): Vector {
  return { values: BigInt64Array.from(offsets, (offset) => base + BigInt(offset)) };
}

/** Each row has a value in at most one of the columns. */
export function valueVector(
  columns: readonly TypedColumn[],
  type: ColumnType,
  rows: number,
  precision: Precision,
): Vector {
  const wanted = CLUSTER_TYPES.get(type);
  if (wanted === undefined) return textVector(columns, rows);
  const converted = columns.map((one) => widened(one, wanted));
  const column = coalesce(converted, rows) ?? emptyColumn(typeOf(wanted), rows);
  const present = column.present && new Uint8Array(rows).map((_, row) => (hasBit(column.present, row) ? 1 : 0));
  let values = column.values as Vector["values"];
  if (type === "date") values = (values as Int32Array).map(daysOf);
  if (type === "timestamptz")
    values = (values as BigInt64Array).map((ticks, row) => (present?.[row] === 0 ? 0n : microsOf(ticks, precision)));
  return present === undefined ? { values } : { values, present };
}

function widened({ column, type }: TypedColumn, wanted: string): Column {
  const result = type === wanted || (type === "INT64" && wanted === "TIMESTAMP") ? column : castColumn(column, wanted);
  if (result !== undefined) return result;
  throw new SqlError("40001", `a column changed from ${wanted} to ${type} during the statement: run it again`);
}

function coalesce(columns: readonly Column[], rows: number): Column | undefined {
  if (columns.length <= 1) return columns[0];
  const sources = rowNumbers(0, rows);
  for (const [at, { present }] of columns.entries())
    for (let row = 0; row < rows; row++) if (hasBit(present, row)) sources[row] = at * rows + row;
  return takeColumn(concatColumns(columns), sources);
}

function textVector(columns: readonly TypedColumn[], rows: number): Vector {
  const values = new Int32Array(rows);
  const present = new Uint8Array(rows);
  const texts = [""];
  for (const { column, type } of columns) {
    const code = seriesTypeNamed(type);
    valuesIn(column).forEach((value, row) => {
      if (value === null) return;
      const text = valueText(code, value);
      if (text !== texts.at(-1)) texts.push(text);
      values[row] = texts.length - 1;
      present[row] = 1;
    });
  }
  return { values, texts, present };
}

/** Repeats each text up to the row at which its run ends. The empty text is NULL. */
export function runVector(texts: readonly string[], ends: readonly number[]): Vector {
  const values = new Int32Array(ends.at(-1) ?? 0);
  const present = texts.includes("") ? new Uint8Array(values.length) : undefined;
  for (const [run, end] of ends.entries()) {
    values.fill(run, ends[run - 1], end);
    if (texts[run] !== "") present?.fill(1, ends[run - 1], end);
  }
  return present === undefined ? { values, texts } : { values, texts, present };
}
