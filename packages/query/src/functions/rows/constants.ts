import { RingtideError, utf8Bytes } from "@ringtide/common";
import type { Literal } from "@ringtide/sql";
import {
  type Column,
  columnFromValues,
  DataType,
  emptyColumn,
  hasBit,
  type SeriesType,
  seriesTypeNamed,
  typeName,
  type Value,
} from "@ringtide/tsfile";
import { repeated } from "../../columns.ts";
import { type Computation, type Input, inAny, ofColumns, type Preparation } from "../kernel.ts";
import { TextWriter } from "../text-writer.ts";
import { literalOf, valueOfText } from "../value-text.ts";

/** Produces the value in every row in which any input is non-null. */
function constant(inputs: readonly Input[], type: SeriesType, value: Value): Computation {
  return ofColumns([...inputs.keys()], (columns, { rows }) => {
    const present = inAny(columns);
    if (type === DataType.BLOB)
      return columnFromValues(
        type,
        Array.from({ length: rows }, (_, row) => (hasBit(present, row) ? value : null)),
      );
    if (typeof value === "string") return textIn(present, value, rows);
    return { ...constantColumn(type, literalOf(value, type), rows), present };
  });
}

function textIn(present: Column["present"], text: string, rows: number): Column {
  const bytes = utf8Bytes(text);
  const writer = new TextWriter(rows, rows * bytes.length);
  for (let row = 0; row < rows; row++) {
    if (hasBit(present, row)) writer.add(bytes);
    writer.endText();
  }
  return writer.column(present);
}

export const e: Preparation = (inputs) => constant(inputs, DataType.DOUBLE, Math.E);
export const pi: Preparation = (inputs) => constant(inputs, DataType.DOUBLE, Math.PI);

export const constantOf: Preparation = (inputs, parameters) => {
  const type = seriesTypeNamed(parameters.get("type") ?? "");
  const text = parameters.get("value") ?? "";
  const value = valueOfText(type, text);
  if (value === undefined) throw new RingtideError("SQL_SEMANTIC", `const: '${text}' is not a valid ${typeName(type)}`);
  return constant(inputs, type, value);
};

export function constantColumn(type: SeriesType, literal: Literal, rows: number): Column {
  if (literal.kind === "null") return emptyColumn(type, rows);
  const one = columnFromValues(type, [literal.value]);
  switch (one.type) {
    case DataType.BOOLEAN:
      return { ...one, values: new Uint8Array(rows).fill(one.values[0] as number) };
    case DataType.INT32:
      return { ...one, values: new Int32Array(rows).fill(one.values[0] as number) };
    case DataType.INT64:
      return { ...one, values: new BigInt64Array(rows).fill(one.values[0] as bigint) };
    case DataType.FLOAT:
      return { ...one, values: new Float32Array(rows).fill(one.values[0] as number) };
    case DataType.DOUBLE:
      return { ...one, values: new Float64Array(rows).fill(one.values[0] as number) };
    case DataType.TEXT:
    case DataType.BLOB:
      return { ...one, values: repeated(one.values.bytes, rows) };
  }
}
