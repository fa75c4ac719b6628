import { hasBit } from "./columns.ts";
import { type Column, DataType } from "./types.ts";

/*
 * A DATE is the number 20261231: a day of the Gregorian calendar, without a time zone. Such numbers have the order of
 * their days.
 */

const DAYS_OF_MONTHS = [0, 31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];

/** What messages say that a date is. */
export const DATES = "a day from 1000-01-01 to 9999-12-31";

export function isDate(date: number): boolean {
  if (!Number.isInteger(date) || date < 1000_01_01 || date > 9999_12_31) return false;
  const year = Math.floor(date / 10_000);
  const month = Math.floor(date / 100) % 100;
  const day = date % 100;
  const isLeapDay = month === 2 && day === 29 && year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0);
  return isLeapDay || (day >= 1 && day <= (DAYS_OF_MONTHS[month] ?? 0));
}

/** `2026-12-31`. */
export function dateText(date: number): string {
  const digits = String(date).padStart(8, "0");
  return `${digits.slice(0, -4)}-${digits.slice(-4, -2)}-${digits.slice(-2)}`;
}

/** Reads `2026-12-31`, also with `/` or `.`, and without leading zeros. Undefined when there is no such day. */
export function parseDate(text: string): number | undefined {
  const [, year, , month, day] = /^(\d{4})([-/.])(\d{1,2})\2(\d{1,2})$/.exec(text) ?? [];
  const date = Number(year) * 10_000 + Number(month) * 100 + Number(day);
  return isDate(date) ? date : undefined;
}

/** The first value of a column of INT32 that is no date. Undefined when all are dates. */
export function firstNonDate(column: Column): number | undefined {
  if (column.type !== DataType.INT32) return undefined;
  return column.values.find((value, row) => hasBit(column.present, row) && !isDate(value));
}

const DAY_MS = 86_400_000;

/** Days since 1970 of a DATE such as 20261231. */
export function daysOf(date: number): number {
  return Date.UTC(Math.floor(date / 10_000), (Math.floor(date / 100) % 100) - 1, date % 100) / DAY_MS;
}
