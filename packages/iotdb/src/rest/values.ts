import { utf8Bytes } from "@ringtide/common";
import { parseInt64 } from "@ringtide/sql";
import { blobText, isDate, parseDate, SeriesType, type Value } from "@ringtide/tsfile";
import { looseValue } from "../loose.ts";
import { type JsonReader, Token } from "./json-reader.ts";

const INTEGER = /^-?\d+$/;
/** A longer string is not tried as a number. */
const MAX_NUMBER_LENGTH = 400;

/**
 * Converts the reader's last token, which is not null, to a value of the type that the request declares. Returns
 * undefined if that would change its meaning. Numbers may be in quotes, since JavaScript cannot write INT64 otherwise.
 */
export function typedValue(reader: JsonReader, token: Token, type: SeriesType): Value | undefined {
  switch (type) {
    case SeriesType.TEXT:
    case SeriesType.STRING:
    case SeriesType.BLOB: {
      const text = token === Token.STRING ? reader.string : reader.written;
      if (!text.isWellFormed()) return undefined;
      return type === SeriesType.BLOB ? blobText(utf8Bytes(text)) : text;
    }
    case SeriesType.BOOLEAN: {
      const value = token === Token.STRING ? quotedNumber(reader.string, true) : reader.number;
      return value === 0 || value === 1 ? value === 1 : undefined;
    }
    case SeriesType.INT64:
    case SeriesType.TIMESTAMP:
      return int64Of(reader, token);
    case SeriesType.INT32:
    case SeriesType.DATE: {
      const date = type === SeriesType.DATE && token === Token.STRING ? parseDate(reader.string) : undefined;
      const value = date ?? Number(int64Of(reader, token));
      return (type === SeriesType.DATE ? isDate(value) : (value | 0) === value) ? value : undefined;
    }
    case SeriesType.FLOAT:
    case SeriesType.DOUBLE: {
      const value = token === Token.STRING ? quotedNumber(reader.string, false) : reader.number;
      if (value === undefined || token === Token.BOOLEAN) return undefined;
      const stored = type === SeriesType.FLOAT ? Math.fround(value) : value;
      return Math.abs(stored) === Number.POSITIVE_INFINITY ? undefined : stored;
    }
  }
}

function quotedNumber(text: string, takesBooleans: boolean): number | undefined {
  const loose = text.length > MAX_NUMBER_LENGTH ? undefined : looseValue(text);
  if (loose?.kind === "boolean") return takesBooleans ? Number(loose.value) : undefined;
  return loose?.kind === "integer" || loose?.kind === "decimal" ? Number(loose.value) : undefined;
}

/** Also accepts `5.0`, which is how pandas writes an integer column that has gaps. */
export function int64Of(reader: JsonReader, token: Token): bigint | undefined {
  if (token === Token.NUMBER && reader.isShort && Number.isSafeInteger(reader.number)) return BigInt(reader.number);
  const text = token === Token.STRING ? reader.string : reader.written.replace(/\.0$/, "");
  return INTEGER.test(text) ? parseInt64(text) : undefined;
}
