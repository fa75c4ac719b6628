/* Recognizes dates that are not written year first, and numbers that were not meant as ticks. */

import { type Precision, TICKS_PER_MS } from "./time.ts";

const UNITS = [
  { unit: "s", name: "seconds", nanos: 1_000_000_000n },
  { unit: "ms", name: "milliseconds", nanos: 1_000_000n },
  { unit: "us", name: "microseconds", nanos: 1000n },
  { unit: "ns", name: "nanoseconds", nanos: 1n },
] as const;

/** In another unit, a number from these years is a mistake. Limits such as 2^53 and 2^63 - 1 are later in each unit. */
const RECENT_SECONDS = { from: 946_598_400n, to: 4_102_444_800n };
const SECONDS_TO_1971 = 31_536_000n;
/** A number in a coarser unit from these years, 1971 to 2286, may be a mistake. */
const COARSER_SECONDS = { from: SECONDS_TO_1971, to: 10_000_000_000n };
/** The same for a finer unit, from 1980. Smaller numbers can be valid times before the year 10000. */
const FINER_SECONDS = { from: 315_532_800n, to: RECENT_SECONDS.to };

/** The length of the timestamps from 2001 to 2286. Such a number is neither a date nor a time in another unit. */
const USUAL_DIGITS: Readonly<Record<Precision, number>> = { ms: 13, us: 16, ns: 19 };

const MONTHS = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
const YEAR = /^(?:19|20)\d\d$/;
const CLOCK = /(?:T|[ ,]+)(\d\d?:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d)?)$/i;
const MAX_DATE_LENGTH = 64;

/** Returns each date that a spelling such as `28.12.2026 10:00`, `Dec 28, 2026` or `2026-12` can mean, in ISO form. */
export function datesMeantBy(text: string): readonly string[] {
  if (text.length > MAX_DATE_LENGTH) return [];
  const clock = CLOCK.exec(text)?.[1];
  const words = text.replace(CLOCK, "").split(/[-/._,\s\u2010-\u2015\u2212]+|(?<=\d)(?=[a-z]{3})|(?<=[a-z])(?=\d)/i);
  const parts = words.filter((word) => word !== "").map((word) => word.replace(/(?<=\d)(?:st|nd|rd|th)$/i, ""));
  return datesOfParts(parts).map((date) => (clock === undefined ? date : `${date}T${clock}`));
}

function datesOfParts(parts: readonly string[]): readonly string[] {
  const [a = "", b = "", c = ""] = parts;
  let dates: readonly (string | undefined)[] = [];
  if (parts.length === 3) dates = [dateOf(a, b, c), dateOf(c, b, a), dateOf(c, a, b)];
  else if (parts.length === 2)
    dates = [YEAR.test(a) ? dateOf(a, b, "1") : YEAR.test(b) ? dateOf(b, a, "1") : undefined];
  else if (parts.length === 1 && YEAR.test(a)) dates = [dateOf(a, "1", "1")];
  return [...new Set(dates)].filter((date) => date !== undefined);
}

function dateOf(year: string, month: string, day: string): string | undefined {
  if (!/^(?:19|20)?\d\d$/.test(year) || !/^\d\d?$/.test(day)) return undefined;
  const fullYear = year.length === 4 ? Number(year) : Number(year) + (Number(year) < 70 ? 2000 : 1900);
  const index = /^\d\d?$/.test(month) ? Number(month) - 1 : MONTHS.indexOf(month.slice(0, 3).toLowerCase());
  const date = new Date(Date.UTC(fullYear, index, Number(day)));
  return date.getUTCMonth() === index ? date.toISOString().slice(0, 10) : undefined;
}

/** A date with a full year, followed by the hour, minute, second and millisecond as far as they are given. */
function datesOfLongNumber(digits: string): readonly string[] {
  const clock = /^\d{8}(?:([01]\d|2[0-3])(?:([0-5]\d)(?:([0-5]\d)(\d{3})?)?)?)?$/.exec(digits);
  if (clock === null) return [];
  const [, hour, minute = "00", second, ms] = clock;
  const time = hour === undefined ? "" : `T${hour}:${minute}${second ? `:${second}` : ""}${ms ? `.${ms}` : ""}`;
  const yearFirst = dateOf(digits.slice(0, 4), digits.slice(4, 6), digits.slice(6, 8));
  const yearLast = datesOfParts([digits.slice(0, 2), digits.slice(2, 4), digits.slice(4, 8)]);
  return [...new Set([yearFirst, ...yearLast])].flatMap((date) => (date === undefined ? [] : date + time));
}

/** A year, a month, or a date without its century or a leading zero. */
function datesOfShortNumber(digits: string): readonly string[] {
  if (digits.length === 4) return datesOfParts([digits]);
  if (digits.length === 7) return datesOfLongNumber(`0${digits}`);
  if (digits.length === 12 && /^[23]/.test(digits)) return datesOfLongNumber(`20${digits}`);
  if (digits.length !== 6) return [];
  return [
    ...datesOfParts([digits.slice(0, 4), digits.slice(4)]),
    ...datesOfParts([digits.slice(0, 2), digits.slice(2)]),
    ...datesOfParts([digits.slice(0, 2), digits.slice(2, 4), digits.slice(4)]),
  ];
}

export interface MistakenNumber {
  /** A finer unit has the code with which a write rejects such a time. */
  readonly code: "SQL_SEMANTIC" | "TIME_OUT_OF_RANGE";
  /** Says what the number looks like, and how to write that. */
  readonly message: string;
  /** False for a number such as 2026, which is as likely to be a timestamp in data that is counted from 0. */
  readonly isCertain: boolean;
}

/** Returns undefined unless unsigned digits look like a time in another unit, or like a date without separators. */
export function mistakeInNumber(digits: string, precision: Precision): MistakenNumber | undefined {
  if (digits.length === USUAL_DIGITS[precision]) return undefined;
  if (digits.length < 4 || digits.length > 19 || !/^\d+$/.test(digits)) return undefined;
  const own = unitOf(precision);
  const looksLikeDate = (dates: readonly string[], isCertain: boolean): MistakenNumber => ({
    code: "SQL_SEMANTIC",
    message: `${digits} looks like a date, but a number counts ${own.name} since 1970: write ${dates.join(" or ")}`,
    isCertain,
  });
  const dates = datesOfLongNumber(digits);
  const value = BigInt(digits);
  for (const { name, nanos } of UNITS) {
    if (nanos === own.nanos) continue;
    const seconds = (value * nanos) / 1_000_000_000n;
    const isRecent = seconds >= RECENT_SECONDS.from && seconds <= RECENT_SECONDS.to;
    const { from, to } = nanos > own.nanos ? COARSER_SECONDS : FINER_SECONDS;
    const meansNoLimit = nanos < own.nanos && /^9+$/.test(digits);
    if (seconds < from || seconds > to || meansNoLimit) continue;
    if (!isRecent && dates.length > 0) break;
    const date = new Date(Number((value * nanos) / 1_000_000n)).toISOString().replace(".000Z", "Z");
    const ticks = (value * nanos) / own.nanos;
    const meant = [`${ticks}`, date, ...dates].join(" or ");
    return {
      code: nanos < own.nanos ? "TIME_OUT_OF_RANGE" : "SQL_SEMANTIC",
      message: `${digits} looks like ${name} since 1970, but a number counts ${own.name}: write ${meant}`,
      isCertain: isRecent,
    };
  }
  // Rows that are counted from 0 in whole seconds reach 10012000 within three hours.
  if (dates.length > 0) return looksLikeDate(dates, !/^\d{6}00$/.test(digits));
  const possible = datesOfShortNumber(digits);
  return possible.length === 0 ? undefined : looksLikeDate(possible, false);
}

function unitOf(precision: Precision): (typeof UNITS)[number] {
  return UNITS.find(({ unit }) => unit === precision) ?? UNITS[1];
}

/**
 * The number in `now() - 30` is probably meant as days or seconds. Returns why a deletion is refused, unless the ticks
 * are whole hours, as in `now() - 86400000`.
 */
export function mistakeInSpan(ticks: number, precision: Precision): string | undefined {
  if (ticks % (3_600_000 * Number(TICKS_PER_MS[precision])) === 0) return undefined;
  return `${ticks} counts ${unitOf(precision).name}: add a unit, as in 30d, 30s or 30${precision}`;
}

/** A TTL without a unit counts milliseconds. Returns why it is refused if it looks like days, hours or seconds. */
export function mistakeInTtl(text: string): string | undefined {
  if (!/^\d+$/.test(text)) return undefined;
  const number = Number(text);
  const isShort = number < 100_000 && number % 1000 !== 0;
  const isDaysInSeconds = number % 86_400 === 0 && number % 3_600_000 !== 0;
  if (!isShort && !isDaysInSeconds) return undefined;
  return `a TTL without a unit counts milliseconds, so the points would expire too soon: write ${text}d, ${text}s or ${text}ms`;
}

/** Writes any timestamp for a statement. A plus sign says that a number is meant as ticks, whatever it looks like. */
export function ticksLiteral(ticks: bigint | number, precision: Precision): string {
  const text = String(ticks);
  return mistakeInNumber(text, precision) === undefined ? text : `+${text}`;
}

/** The first tick of 1971. Timestamps that are counted from 0 stay below it. */
export function endOf1970(precision: Precision): bigint {
  return SECONDS_TO_1971 * 1000n * TICKS_PER_MS[precision];
}

/** A bound that is probably mistyped if the deletion reaches from it to points with ordinary times. */
export interface DoubtfulBound {
  readonly side: "start" | "end";
  readonly ticks: bigint;
  /** The points from this time on show the mistake, if the deletion covers them. */
  readonly ordinaryFrom: bigint;
  /** Says what is unusual, and how to write the bound if it is right. */
  readonly message: string;
}

/** Round years such as 0001, 2100 and 9999, and the years before the end of nanoseconds in 2262. */
function isYearOfNoLimit(year: number): boolean {
  return [0, 1, 50, 99].includes(year % 100) || (year >= 2260 && year <= 2262);
}

/**
 * Examines a number or a date that was typed as a bound of a deletion, and was read as `ticks`. Returns undefined for
 * ordinary times, for signed numbers, and for the usual ways to write "no limit", such as 0, 2^63 - 1 and 9999-12-31.
 * `exact` is a spelling of the same time that is not doubted.
 */
export function doubtOnBound(
  text: string,
  ticks: bigint,
  precision: Precision,
  exact: string,
): DoubtfulBound | undefined {
  const doubt = (side: DoubtfulBound["side"], reason: string, ordinaryFrom = endOf1970(precision)): DoubtfulBound => ({
    side,
    ticks,
    ordinaryFrom,
    message: `${text} is probably mistyped: it ${reason}, so the deletion would cover all ${side === "start" ? "earlier" : "later"} points too. Correct or omit this bound. If it is right, write ${exact}`,
  });
  const yearText = /^(\d{4})[-/.]/.exec(text)?.[1];
  if (yearText !== undefined) {
    const year = Number(yearText);
    if (isYearOfNoLimit(year) || (year > 1600 && year < 2100)) return undefined;
    return doubt(year < 1600 ? "start" : "end", `is in the year ${year}`);
  }
  if (!/^\d+$/.test(text) || BigInt(text) < 2n) return undefined;
  const perSecond = 1000n * TICKS_PER_MS[precision];
  const ofYear = (): string => `is in the year ${new Date(Number(ticks / perSecond) * 1000).getUTCFullYear()}`;
  if (ticks < endOf1970(precision)) return doubt("start", "is a time in 1970");
  if (ticks * 10n <= RECENT_SECONDS.to * perSecond) return doubt("start", ofYear(), RECENT_SECONDS.from * perSecond);
  // The timestamps from 2001 to 2049 begin with 10 to 24.
  const hasExtraDigits = String(ticks).length > USUAL_DIGITS[precision] && /^(?!10+$)(?:1|2[0-4])/.test(text);
  return hasExtraDigits ? doubt("end", `has more digits than a time in ${unitOf(precision).name}`) : undefined;
}
