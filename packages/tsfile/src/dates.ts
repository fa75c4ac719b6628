import { hasBit } from "./columns.ts";
import { type Column, DataType } from "./types.ts";

/*
 * A DATE is stored as a number such as 20261231: a day of the Gregorian calendar, without a time zone. These numbers
 * sort chronologically.
 */

const DAYS_OF_MONTHS = [0, 31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];

/** Describes a valid date in error messages. */
export const DATES = "a day from 1000-01-01 to 9999-12-31";

export function isDate(date: number): boolean {
  if (!Number.isInteger(date) || date < 1000_01_01 || date > 9999_12_31) return false;
  const year = Math.floor(date / 10_000);
  const month = Math.floor(date / 100) % 100;
  const day = date % 100;
  const isLeapDay = month === 2 && day === 29 && year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0);
  return isLeapDay || (day >= 1 && day <= (DAYS_OF_MONTHS[month] ?? 0));
}

/** Formats a date as `2026-12-31`. */
export function dateText(date: number): string {
  const digits = String(date).padStart(8, "0");
  return `${digits.slice(0, -4)}-${digits.slice(-4, -2)}-${digits.slice(-2)}`;
}

/** Parses `2026-12-31`, also with `/` or `.`, or without leading zeros. Returns undefined for an invalid date. */
export function parseDate(text: string): number | undefined {
  const [, year, , month, day] = /^(\d{4})([-/.])(\d{1,2})\2(\d{1,2})$/.exec(text) ?? [];
  const date = Number(year) * 10_000 + Number(month) * 100 + Number(day);
  return isDate(date) ? date : undefined;
}

/** Returns the first value of an INT32 column that is not a valid date, if any. */
export function firstNonDate(column: Column): number | undefined {
  if (column.type !== DataType.INT32) return undefined;
  return column.values.find((value, row) => hasBit(column.present, row) && !isDate(value));
}

const DAY_MS = 86_400_000;

/** Converts a DATE such as 20261231 to days since 1970. */
export function daysOf(date: number): number {
  return Date.UTC(Math.floor(date / 10_000), (Math.floor(date / 100) % 100) - 1, date % 100) / DAY_MS;
}
