import type { DateOrder } from "../options.ts";
import { ZONE, zoneSuffix } from "./zones.ts";

/* Normalizes common date formats to the ISO form that SQL accepts. */

const MONTHS = "january february march april may june july august september october november december".split(" ");
/** Hour, minute, second, fraction, and a or p. */
const CLOCK = String.raw`(\d{1,2})(?:[:.h](\d\d)(?:[:.](\d\d)(?:[.,:](\d+))?)?|(?=\s*[ap]\.?m))\s*(?:([ap])\.?\s?m\b\.?)?`;
const DATE_AND_CLOCK = new RegExp(String.raw`^(.{5,30}?)(?:(?:[T_]|\s-\s|,?\s+)${CLOCK}\s*(${ZONE})?)?$`, "i");
const ONLY_CLOCK = new RegExp(String.raw`^${CLOCK}\s*(?:${ZONE})?$`, "i");
/** The basic format of ISO 8601: `20260403T100000Z`. */
const BASIC = /^(\d{8})[T_](\d\d)(\d\d)(\d\d)?(?!\d)/;
/** As `date` and Java print it: `Fri Apr  3 10:00:00 CEST 2026`. */
const YEAR_LAST = /^([a-z]{3} [a-z]{3}) +(\d{1,2}) (\d\d:\S+(?: \S+)?) (\d{4})$/i;
const NUMBERS = /^(-?\d{4}|\d{1,2})([-/.]) ?(\d{1,2})\2 ?(\d{4}|\d{1,2})$/;
const PACKED = /^((?:1[89]|2[01])\d\d)(\d\d)(\d\d)$/;
const IDEOGRAPHS = /^(\d{4})年(\d{1,2})月(\d{1,2})日$/;
const WEEKDAY = /^(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,?\s+/i;
const DAY_FIRST = /^(\d{1,2})\.?[-\s/]?([a-z]{3,9})\.?,?[-\s/]?(\d{4}|\d\d)$/i;
const MONTH_FIRST = /^([a-z]{3,9})\.?[-\s/](\d{1,2}),?[-\s/](\d{4})$/i;
const YEAR_FIRST = /^(\d{4})[-\s/]([a-z]{3,9})[-\s/](\d{1,2})$/i;
/** Two-digit years from this one on are in the 20th century, as in POSIX. */
const FIRST_SHORT_YEAR = 69;
const LONGEST_DATE = 80;
export const DAY_MS = 86_400_000;

export const DATE_ORDERS: readonly DateOrder[] = ["dmy", "mdy", "ymd"];

/** True when the text is a date in at least one order. */
export function isDate(text: string): boolean {
  return DATE_ORDERS.some((order) => isoOf(text.trim(), order) !== undefined);
}

/** True for a date without a time of day. */
export function isDay(text: string): boolean {
  return isDate(text) && matchOf(text)?.[2] === undefined;
}

/** True for a time of day without a date. `10.30` alone does not qualify, because it is also a number. */
export function isClock(text: string): boolean {
  return text.length <= LONGEST_DATE && /:|\.\d\d\.|\dh\d|m\.?$/i.test(text) && ONLY_CLOCK.test(text);
}

/** True for `AM` or `p.m.`. */
export function isHalfOfDay(text: string): boolean {
  return /^[ap]\.?\s?m\.?$/i.test(text);
}

function matchOf(text: string): RegExpExecArray | null {
  if (text.length > LONGEST_DATE) return null;
  const usual = text
    .replace(BASIC, (_, day, hour, minute, second = "00") => `${day} ${hour}:${minute}:${second}`)
    .replace(YEAR_LAST, "$1 $2 $4 $3");
  return DATE_AND_CLOCK.exec(usual);
}

/**
 * Converts a date to `2026-04-03T10:00:00`, with its fraction and zone. `order` applies only if the text is ambiguous.
 * Returns undefined if the text is not a date in that order.
 */
export function isoOf(text: string, order: DateOrder): string | undefined {
  const match = matchOf(text);
  if (match === null) return undefined;
  const [, date = "", hour, minute, second, fraction, half, zone] = match;
  // Without a time of day, eight digits are a number.
  const packed = hour === undefined ? undefined : PACKED.exec(date)?.slice(1);
  const [year, month, day] = packed ?? partsOf(date, order) ?? [];
  return isoOfParts({ year, month, day, hour, minute, second, fraction, half, zone });
}

export type DatePart = "year" | "month" | "day" | "hour" | "minute" | "second" | "fraction" | "half" | "zone";

/** The month may be a name, and `half` is "a" or "p". Returns undefined if the parts do not form a date. */
export function isoOfParts(parts: { readonly [part in DatePart]?: string | undefined }): string | undefined {
  const { year = "", day = "1", hour = "0", minute = "0", second = "0", fraction, half, zone } = parts;
  const month = monthOf(parts.month ?? "1");
  const isValid = month >= 1 && month <= 12 && Number(day) >= 1 && Number(day) <= 31;
  if (!isValid || year.length < 2 || (half !== undefined && Number(hour) > 12)) return undefined;
  const suffix = zone === undefined ? "" : zoneSuffix(zone);
  if (suffix === undefined) return undefined;
  const hours = half === undefined ? hour : (Number(hour) % 12) + (half.toLowerCase() === "p" ? 12 : 0);
  const clock = `${two(hours)}:${two(minute)}:${two(second)}${fraction === undefined ? "" : `.${fraction}`}`;
  return `${fullYear(year)}-${two(month)}-${two(day)}T${clock}${suffix}`;
}

export function two(part: string | number): string {
  return String(part).padStart(2, "0");
}

export function fullYear(year: string): string {
  return year.length > 2 ? year : `${Number(year) < FIRST_SHORT_YEAR ? "20" : "19"}${two(year)}`;
}

/** Converts day 32 of 2026 to `2026-02-01`. Returns undefined if the year has no such day. */
export function dateOfDayOfYear(year: string, day: number): string | undefined {
  const date = new Date(Date.parse(`${fullYear(year)}-01-01`) + (day - 1) * DAY_MS);
  const isValid = Number.isInteger(day) && date.getUTCFullYear() === Number(fullYear(year));
  return isValid ? date.toISOString().slice(0, 10) : undefined;
}

/** Returns year, month and day. */
function partsOf(date: string, order: DateOrder): readonly (string | undefined)[] | undefined {
  const [, first, , second, third = ""] = NUMBERS.exec(date) ?? [];
  if (first !== undefined) {
    if (first.length > 2 || order === "ymd") return [first, second, third];
    return order === "dmy" ? [third, second, first] : [third, first, second];
  }
  const named = date.replace(WEEKDAY, "");
  const dayFirst = DAY_FIRST.exec(named);
  if (dayFirst !== null) return [dayFirst[3], dayFirst[2], dayFirst[1]];
  const monthFirst = MONTH_FIRST.exec(named);
  if (monthFirst !== null) return [monthFirst[3], monthFirst[1], monthFirst[2]];
  return (YEAR_FIRST.exec(date) ?? IDEOGRAPHS.exec(date))?.slice(1);
}

/** Parses a month number or English name. Returns 0 for other text. */
export function monthOf(text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  return text.length < 3 ? 0 : MONTHS.findIndex((month) => month.startsWith(text.toLowerCase())) + 1;
}
