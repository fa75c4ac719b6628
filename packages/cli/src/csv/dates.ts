import type { DateOrder } from "./options.ts";

/* The ways in which people write dates, brought into the one that SQL reads. */

const MONTHS = "january february march april may june july august september october november december".split(" ");
const CLOCK = String.raw`(\d{1,2}):(\d\d)(?::(\d\d)(?:[.,](\d+))?)?\s*(?:([ap])\.?m\.?)?`;
const OFFSET = String.raw`(Z|UTC|GMT)?([+\u2212-]\d\d(?::?\d\d){0,2})?`;
const DATE_AND_CLOCK = new RegExp(String.raw`^(.{5,30}?)(?:(?:T|,?\s+)${CLOCK}\s*${OFFSET})?$`, "i");
const NUMBERS = /^(-?\d{4}|\d{1,2})([-/.]) ?(\d{1,2})\2 ?(\d{4}|\d{1,2})$/;
const IDEOGRAPHS = /^(\d{4})年(\d{1,2})月(\d{1,2})日$/;
const WEEKDAY = /^(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,?\s+/i;
const DAY_FIRST = /^(\d{1,2})\.?[-\s]([a-z]{3,9})\.?,?[-\s](\d{4}|\d\d)$/i;
const MONTH_FIRST = /^([a-z]{3,9})\.?\s(\d{1,2}),?\s(\d{4})$/i;
/** Years of two digits from this one on are of the 20th century, as in POSIX. */
const FIRST_SHORT_YEAR = 69;
const LONGEST_DATE = 80;

export const DATE_ORDERS: readonly DateOrder[] = ["dmy", "mdy", "ymd"];

/** True when the text is a date in at least one order. */
export function isDate(text: string): boolean {
  return DATE_ORDERS.some((order) => isoOf(text.trim(), order) !== undefined);
}

/**
 * The text as `2026-04-03T10:00:00`, with its fraction and offset. `order` counts only where the text does not show
 * it. Undefined when it is no date in that order.
 */
export function isoOf(text: string, order: DateOrder): string | undefined {
  const match = text.length > LONGEST_DATE ? null : DATE_AND_CLOCK.exec(text);
  if (match === null) return undefined;
  const [, date = "", hour = "0", minute = "00", second = "00", fraction, half, utc, offset] = match;
  const [year = "", month = "", day = ""] = partsOf(date, order) ?? [];
  const isDay = Number(month) >= 1 && Number(month) <= 12 && Number(day) >= 1 && Number(day) <= 31;
  if (!isDay || year.length < 2 || (half !== undefined && Number(hour) > 12)) return undefined;
  const century = year.length > 2 ? "" : Number(year) < FIRST_SHORT_YEAR ? "20" : "19";
  const hours = half === undefined ? hour : String((Number(hour) % 12) + (half.toLowerCase() === "p" ? 12 : 0));
  const clock = `${hours.padStart(2, "0")}:${minute}:${second}${fraction === undefined ? "" : `.${fraction}`}`;
  const zone = offset ?? (utc === undefined ? "" : "Z");
  return `${century}${year}-${month.padStart(2, "0")}-${day.padStart(2, "0")}T${clock}${zone}`;
}

/** Year, month and day. */
function partsOf(date: string, order: DateOrder): readonly (string | undefined)[] | undefined {
  const [, first, , second, third = ""] = NUMBERS.exec(date) ?? [];
  if (first !== undefined) {
    if (first.length > 2 || order === "ymd") return [first, second, third];
    return order === "dmy" ? [third, second, first] : [third, first, second];
  }
  const named = date.replace(WEEKDAY, "");
  const dayFirst = DAY_FIRST.exec(named);
  if (dayFirst !== null) return [dayFirst[3], monthOf(dayFirst[2]), dayFirst[1]];
  const monthFirst = MONTH_FIRST.exec(named);
  if (monthFirst !== null) return [monthFirst[3], monthOf(monthFirst[1]), monthFirst[2]];
  return IDEOGRAPHS.exec(date)?.slice(1);
}

function monthOf(name = ""): string {
  return String(MONTHS.findIndex((month) => month.startsWith(name.toLowerCase())) + 1);
}
