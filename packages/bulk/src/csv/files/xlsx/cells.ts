import { DAY_MS } from "../../times/dates.ts";
import type { FormatKind } from "./styles.ts";

/* The values of cells. A workbook stores times as numbers of days, and only a cell's format tells them from numbers. */

export const MAX_ROWS = 1_048_576;
export const MAX_COLUMNS = 16_384;

/**
 * A `date` counts milliseconds since 1970, as if it were in UTC, and so does a `datedTime`, whose format shows only the
 * time of day. A `time` and a `duration` count milliseconds, and either may exceed a day.
 */
export interface TimeValue {
  readonly kind: "date" | "datedTime" | "time" | "duration";
  readonly value: number;
}

/** An error such as `#DIV/0!` is a text. `missing` is the result of a formula that was saved without one. */
export type CellValue =
  | TimeValue
  | { readonly kind: "number"; readonly value: number }
  | { readonly kind: "text"; readonly value: string }
  | { readonly kind: "boolean"; readonly value: boolean }
  | { readonly kind: "missing"; readonly value: undefined };

export interface Cell {
  /** Starts at 0. */
  readonly column: number;
  readonly isFormula: boolean;
  readonly content: CellValue;
}

/** A row with its non-empty cells, in any order. */
export interface Row {
  /** Starts at 0. */
  readonly index: number;
  readonly cells: readonly Cell[];
}

/** A rectangle of cells, including its last row and column. */
export interface Range {
  readonly top: number;
  readonly left: number;
  readonly bottom: number;
  readonly right: number;
}

const DAY_ZERO_MS = { 1900: Date.UTC(1899, 11, 30), 1904: Date.UTC(1904, 0, 1) };
export type DateSystem = keyof typeof DAY_ZERO_MS;

/** Excel counts February 29, 1900, which did not exist. */
const LEAP_DAY = 60;
/** From here on, a number that is shown as a time of day has a date: it is in 1927, or 27 years of elapsed time. */
const FIRST_DATED_DAY = 10_000;
const DATE_RANGE_MS = [Date.parse("0001-01-01T00:00Z"), Date.UTC(10_000, 0, 1)] as const;
/** What Excel shows for a number that is out of range for its format. */
const OUT_OF_RANGE: CellValue = { kind: "text", value: "#####" };

const ISO_DATE = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d[\d:.]*))?Z?$/;
const ISO_TIME = /^T?(\d\d):(\d\d)(?::([\d.]+))?Z?$/;
const ISO_DURATION = /^PT(?:(\d+)H)?(?:(\d+)M)?(?:([\d.]+)S)?$/;

export function isTime(content: CellValue): content is TimeValue {
  return typeof content.value === "number" && content.kind !== "number";
}

export function valueOfNumber(number: number, format: FormatKind, dateSystem: DateSystem): CellValue {
  if (format === "number") return { kind: "number", value: number };
  const ms = Math.round(number * DAY_MS);
  const dateMs = DAY_ZERO_MS[dateSystem] + ms;
  if (dateMs < DATE_RANGE_MS[0] || dateMs >= DATE_RANGE_MS[1]) return OUT_OF_RANGE;
  if (format === "duration") return { kind: "duration", value: ms };
  if (format !== "date" && number < FIRST_DATED_DAY)
    return { kind: format === "time" && ms >= 0 ? "time" : "duration", value: ms };
  if (format === "time") return { kind: "datedTime", value: dateMs };
  if (ms >= 0 && ms < DAY_MS) return { kind: "time", value: ms };
  if (dateSystem === 1904 || number < 0 || number >= LEAP_DAY + 1) return { kind: "date", value: dateMs };
  return number < LEAP_DAY ? { kind: "date", value: dateMs + DAY_MS } : { kind: "text", value: "1900-02-29" };
}

/** Reads a cell of the type `d`, which strict workbooks use. A date with an offset stays a text, to keep the offset. */
export function valueOfIso(text: string, format: FormatKind): CellValue {
  const [, day, clock = "00:00"] = ISO_DATE.exec(text) ?? [];
  // Date.parse truncates a fraction such as .9999997.
  const [whole, fraction = "0"] = clock.split(".");
  const dateMs = Date.parse(`${day}T${whole}Z`) + Math.round(Number(`0.${fraction}`) * 1000);
  if (day !== undefined && Number.isFinite(dateMs)) {
    if (format === "number" || format === "date") return { kind: "date", value: dateMs };
    return valueOfNumber((dateMs - DAY_ZERO_MS[1900]) / DAY_MS, format, 1900);
  }
  const [found, hours = 0, minutes = 0, seconds = 0] = ISO_TIME.exec(text) ?? ISO_DURATION.exec(text) ?? [];
  const ms = Math.round((Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds)) * 1000);
  if (found === undefined || !Number.isSafeInteger(ms)) return { kind: "text", value: text };
  return { kind: text.startsWith("P") && format !== "time" ? "duration" : "time", value: ms };
}

/** Returns the column of a reference such as `AB12`, or -1. */
export function columnOf(reference: string): number {
  let column = 0;
  for (let at = 0; at < reference.length; at++) {
    const letter = (reference.charCodeAt(at) | 0x20) - 0x60;
    if (letter < 1 || letter > 26) break;
    column = column * 26 + letter;
  }
  return column - 1;
}

export function columnName(column: number): string {
  const letter = String.fromCharCode(65 + (column % 26));
  return column < 26 ? letter : columnName(Math.floor(column / 26) - 1) + letter;
}

/** Names a cell as a spreadsheet does. */
export function cellName(row: number, column: number): string {
  return `${columnName(column)}${row + 1}`;
}

/** Parses `A1:B2` or `A1`. Returns undefined for anything else. */
export function rangeOf(reference: string): Range | undefined {
  const match = /^([a-z]{1,3})([1-9]\d{0,6})(?::([a-z]{1,3})([1-9]\d{0,6}))?$/i.exec(reference.replaceAll("$", ""));
  if (match === null) return undefined;
  const [, left = "", top, right = left, bottom = top] = match;
  const range = { top: Number(top) - 1, left: columnOf(left), bottom: Number(bottom) - 1, right: columnOf(right) };
  return range.top <= range.bottom && range.left <= range.right && range.right < MAX_COLUMNS ? range : undefined;
}
