/* The messages that the server sends. Their types are the letters of the protocol's specification. */
import type { SqlError } from "../base/errors.ts";
import type { Format, ResultColumn } from "../base/executor.ts";

/** A string is terminated by a zero byte, and a number takes four bytes. */
type Field = string | number | Uint8Array;

export function message(type: string, fields: readonly Field[] = []): Buffer {
  const bytes = Buffer.concat([Buffer.from(type), int32(0), ...fields.map(encodeField)]);
  bytes.writeInt32BE(bytes.length - 1, 1);
  return bytes;
}

function encodeField(field: Field): Uint8Array {
  if (typeof field === "string") return Buffer.from(`${field.replaceAll("\0", "\\0")}\0`);
  return typeof field === "number" ? int32(field) : field;
}

export function int16(value: number): Uint8Array {
  return Uint8Array.of(value >> 8, value);
}

export function int32(value: number): Uint8Array {
  return Uint8Array.of(value >> 24, value >> 16, value >> 8, value);
}

export const formatCode = (format: Format): Uint8Array => int16(format === "text" ? 0 : 1);

export function formatAt(formats: readonly Format[], index: number): Format {
  return formats[index] ?? formats[0] ?? "text";
}

export function rowDescription(columns: readonly ResultColumn[] | undefined, formats: readonly Format[]): Buffer {
  if (columns === undefined) return message("n"); // NoData
  const fields = columns.flatMap((column, index) => {
    const format = formatCode(formatAt(formats, index));
    return [column.name, 0, int16(0), column.typeOid, int16(column.typeSize), column.typeModifier, format];
  });
  return message("T", [int16(columns.length), ...fields]);
}

/** The values in a DataRow or Bind message. */
export function valueFields(values: readonly (Uint8Array | null)[]): Field[] {
  return [int16(values.length), ...values.flatMap((value) => (value === null ? [-1] : [value.length, value]))];
}

export function errorResponse(severity: "ERROR" | "FATAL", error: SqlError): Buffer {
  const { detail, hint, position, routine } = error.details;
  const details = Object.entries({ D: detail, H: hint, P: position, R: routine });
  const given = details.flatMap(([code, value]) => (value === undefined ? [] : `${code}${value}`));
  const fields = [`S${severity}`, `V${severity}`, `C${error.state}`, `M${error.message}`, ...given];
  return message("E", [...fields, ""]);
}

export function noticeResponse(text: string, severity: "NOTICE" | "WARNING" = "NOTICE"): Buffer {
  const state = severity === "NOTICE" ? "00000" : "01000";
  return message("N", [`S${severity}`, `V${severity}`, `C${state}`, `M${text}`, ""]);
}

/** The offset after the message that starts at `offset`. */
export function messageEnd(messages: Buffer, offset: number): number {
  return offset + 1 + messages.readInt32BE(offset + 1);
}
