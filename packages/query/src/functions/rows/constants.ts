import { RingtideError, utf8Bytes } from "@ringtide/common";
import {
  type Column,
  columnFromValues,
  DataType,
  type SeriesType,
  seriesTypeNamed,
  typeName,
  type Value,
} from "@ringtide/tsfile";
import { constantColumn } from "../constant-column.ts";
import { type Computation, type Input, ofColumns, type Preparation } from "../kernel.ts";
import { hasValue, inAny } from "../presence.ts";
import { TextWriter } from "../text-writer.ts";
import { literalOf, valueOfText } from "../value-text.ts";

/** Produces the value in every row in which any input is non-null. */
function constant(inputs: readonly Input[], type: SeriesType, value: Value): Computation {
  return ofColumns([...inputs.keys()], (columns, { rows }) => {
    const present = inAny(columns);
    if (type === DataType.BLOB)
      return columnFromValues(
        type,
        Array.from({ length: rows }, (_, row) => (hasValue(present, row) ? value : null)),
      );
    if (typeof value === "string") return textIn(present, value, rows);
    return { ...constantColumn(type, literalOf(value, type), rows), present };
  });
}

function textIn(present: Column["present"], text: string, rows: number): Column {
  const bytes = utf8Bytes(text);
  const writer = new TextWriter(rows, rows * bytes.length);
  for (let row = 0; row < rows; row++) {
    if (hasValue(present, row)) writer.add(bytes);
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
