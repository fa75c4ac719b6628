import type { Period } from "./fields.ts";
import type { Cell, Series } from "./server.ts";

/** A longer row continues on another line. This keeps a line below the limits of 4,096 fields and 1 MiB. */
const MAX_FIELDS_LENGTH = 16_000;
const SUFFIXES: Readonly<Record<string, string>> = { integer: "i", unsigned: "u" };
/** Line protocol cannot express a final backslash or a bare line break. INTO and InfluxDB's other inputs can store them. */
const INVALID_NAME = /\\$|(?<!\\)(?:\\\\)*\n/;
/** The parser would skip these characters, or take the line for a comment. */
const INVALID_STARTS = ["#", "\t", "\r", "\0", "\uFEFF"];

interface Lines {
  readonly text: string;
  readonly points: number;
  /** A name whose points were left out. */
  readonly invalidName: string | undefined;
}

/** Converts a chunk of `SELECT *::field … GROUP BY *` to line protocol. */
export function toLines({ name = "", tags = {}, columns, values = [] }: Series, { fields }: Period): Lines {
  const pairs = Object.entries(tags).filter(([, value]) => value !== "");
  const isInvalid = (text: string): boolean => INVALID_NAME.test(text);
  const invalidName = INVALID_STARTS.includes(name.charAt(0)) ? name : [name, ...pairs.flat()].find(isInvalid);
  if (invalidName !== undefined) return { text: "", points: 0, invalidName };
  const tagTexts = pairs.map((pair) => pair.map((part) => part.replaceAll(/[, =]/g, "\\$&")).join("="));
  const key = [name.replaceAll(/[, ]/g, "\\$&"), ...tagTexts].join(",");
  const isInvalidField = (text: string): boolean => isInvalid(text) || /^[\t\r]/.test(text);
  const formats = columns.flatMap((column, index) => {
    // A field that was created after the types were read is left to the next pass.
    const field = fields.get(column);
    if (index === 0 || field === undefined || isInvalidField(column)) return [];
    return { index, prefix: `${field.name.replaceAll(/[, ="]/g, "\\$&")}=`, suffix: SUFFIXES[field.type] ?? "" };
  });
  const lines: string[] = [];
  let points = 0;
  for (const row of values) {
    let text = "";
    for (const { index, prefix, suffix } of formats) {
      const value = row[index] ?? null;
      if (value === null) continue;
      if (text.length > MAX_FIELDS_LENGTH) {
        lines.push(`${key} ${text} ${valueText(row[0])}\n`);
        text = "";
      }
      text += `${text === "" ? "" : ","}${prefix}${valueText(value)}${suffix}`;
      points++;
    }
    if (text !== "") lines.push(`${key} ${text} ${valueText(row[0])}\n`);
  }
  return { text: lines.join(""), points, invalidName: columns.find(isInvalidField) };
}

function valueText(value: Cell | undefined): string {
  if (typeof value === "string") return `"${value.replaceAll(/["\\]/g, "\\$&")}"`;
  return Object.is(value, -0) ? "-0" : String(value);
}
