import { utf8Bytes } from "@ringtide/common";
import { type Literal, parseInt64 } from "@ringtide/sql";
import { blobText, DataType, isDate, parseDate, SeriesType, type Value } from "@ringtide/tsfile";

const WHOLE = /^[+-]?\d+$/;
/** Digits can match in only one way. With `\d+\.?\d*`, a long run of digits before a letter takes quadratic time. */
const NUMBER = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?$|^[+-]?Infinity$|^NaN$/;

/** Parses a text as a value of the type, or returns undefined if it is invalid. Integer types truncate fractions. */
export function valueOfText(type: SeriesType, text: string): Value | undefined {
  if (type === DataType.TEXT || type === SeriesType.STRING) return text;
  if (type === DataType.BLOB) return blobText(utf8Bytes(text));
  if (type === SeriesType.DATE) return parseDate(text.trim());
  if (type === DataType.BOOLEAN) return text !== "" && text.toLowerCase() !== "false";
  const trimmed = text.trim();
  if (!NUMBER.test(trimmed)) return undefined;
  const number = Number(trimmed);
  switch (type) {
    case DataType.INT32:
      return number > -(2 ** 31) - 1 && number < 2 ** 31 ? Math.trunc(number) : undefined;
    case DataType.INT64:
    case SeriesType.TIMESTAMP:
      if (WHOLE.test(trimmed)) return parseInt64(trimmed);
      return Math.abs(number) < 2 ** 63 ? BigInt(Math.trunc(number)) : undefined;
    case DataType.FLOAT: {
      const float = Math.fround(number);
      return Number.isFinite(float) || !Number.isFinite(number) ? float : undefined;
    }
    case DataType.DOUBLE:
      return number;
  }
}

/** Returns the DATE value of a literal, which is either a string such as `'2026-12-31'` or the date's number. */
export function dateOf(literal: Literal): number | undefined {
  if (literal.kind === "text") return parseDate(literal.value);
  const isNumber = literal.kind === "integer" || literal.kind === "decimal";
  return isNumber && isDate(Number(literal.value)) ? Number(literal.value) : undefined;
}

export function literalOf(value: Value, type: SeriesType): Literal {
  switch (typeof value) {
    case "boolean":
      return { kind: "boolean", value };
    case "bigint":
      return { kind: "integer", value };
    case "string":
      return { kind: type === DataType.BLOB ? "blob" : "text", value };
    default:
      return { kind: "decimal", value: Number(value) };
  }
}
