import { RingtideError } from "@ringtide/common";
import {
  blobBytes,
  blobText,
  DATES,
  DataType,
  isDate,
  parseDate,
  SeriesType,
  storedType,
  type Typed,
  typeName,
} from "@ringtide/tsfile";
import type { LooseValue } from "../api.ts";

/** Throws FRAME_MALFORMED if the logical type (`meaning`) is not stored as `type`. */
export function checkLogicalType(path: string, { type, meaning }: Typed): void {
  if (meaning === undefined || storedType(SeriesType[meaning]) === type) return;
  throw new RingtideError("FRAME_MALFORMED", `${path}: a ${meaning} is not stored as ${typeName(type)}`);
}

/** The error for an invalid DATE value. `have` and `want` tell clients that converting the value would not help. */
export function noDate(path: string, shown: string | number): RingtideError {
  return new RingtideError("VALUE_OUT_OF_RANGE", `${path} is DATE: ${String(shown).slice(0, 40)} is not ${DATES}`, {
    details: { path, have: "INT32", want: "DATE" },
  });
}

/**
 * Converts a value to the stored form of a DATE, TIMESTAMP or BLOB, and leaves other values unchanged. Throws the error
 * of `noDate` for an invalid date.
 */
export function asMeant(value: LooseValue, type: SeriesType, path: string): LooseValue {
  if (type === SeriesType.DATE) return asDate(value, path);
  if (value.kind !== "text") return value;
  if (type === SeriesType.TIMESTAMP && value.ticks !== undefined) return { kind: "integer", value: value.ticks };
  // IoTDB clients that send all values as text write X'CAFE'.
  const bytes = type === DataType.BLOB ? blobBytes(value.value.replace(/^[Xx]'(\w*)'$/, "0x$1")) : undefined;
  return bytes === undefined ? value : { kind: "blob", value: blobText(bytes) };
}

function asDate(value: LooseValue, path: string): LooseValue {
  if (value.kind !== "text" && value.kind !== "integer") return value;
  const text = value.kind === "text" ? value.value : (value.text ?? String(value.value));
  const date = value.kind === "integer" && !isWrittenAsTime(value) ? Number(value.value) : parseDate(text.trim());
  if (date === undefined || !isDate(date)) throw noDate(path, text);
  return { kind: "integer", value: BigInt(date) };
}

/** True for an unquoted date literal, which the parser has converted to ticks. */
export function isWrittenAsTime(value: LooseValue): boolean {
  return value.kind === "integer" && value.text !== undefined && /\d[-/.]\d/.test(value.text);
}
