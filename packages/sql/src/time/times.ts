import { datesMeantBy, mistakeInNumber, RingtideError } from "@ringtide/common";
import type { Duration, ParseOptions, TimeExpression } from "../ast/ast.ts";
import { shorten } from "../grammar/tokens.ts";
import { OWN_SYNTAX } from "../syntax.ts";

/** The signed 64-bit range of times and INT64 values. */
const INT64_MIN = -(2n ** 63n);
const INT64_MAX = 2n ** 63n - 1n;

export function isInt64(value: bigint): boolean {
  return value >= INT64_MIN && value <= INT64_MAX;
}

/** Parses an integer with an optional sign. Returns undefined if it exceeds signed 64 bits. */
export function parseInt64(text: string): bigint | undefined {
  // Long strings must not reach BigInt, whose cost is quadratic in their length.
  const digits = text.replace(/^[+-]/, "").replace(/^0+(?=\d)/, "");
  if (digits.length > 19) return undefined;
  const value = text.startsWith("-") ? -BigInt(digits) : BigInt(digits);
  return isInt64(value) ? value : undefined;
}

const NANOS_PER_TICK: Readonly<Record<ParseOptions["precision"], bigint>> = {
  ms: 1_000_000n,
  us: 1_000n,
  ns: 1n,
};

const NANOS_PER_UNIT: Readonly<Record<string, bigint>> = {
  w: 604_800_000_000_000n,
  d: 86_400_000_000_000n,
  h: 3_600_000_000_000n,
  m: 60_000_000_000n,
  s: 1_000_000_000n,
  ms: 1_000_000n,
  us: 1_000n,
  ns: 1n,
};

const DAY_MS = 86_400_000;

/** 10,000 years: more than anyone needs, and small enough for exact month arithmetic. */
const MAX_MONTHS = 120_000n;

/**
 * Parses a duration such as `1d2h30m`, `10ms` or `1mo`. Throws SQL_SEMANTIC if it is not a whole number of ticks, or
 * mixes calendar months with fixed-length units. Throws TIME_OUT_OF_RANGE beyond signed 64 bits of ticks.
 */
export function parseDuration(
  text: string,
  { precision, syntax = OWN_SYNTAX }: Pick<ParseOptions, "precision" | "syntax">,
): Duration {
  const { followsCalendar, yearsHaveDays } = syntax;
  let nanos = 0n;
  let months = 0n;
  let days = 0n;
  let hasFixedUnit = false;
  for (const [part, digits = "", unit = ""] of text.toLowerCase().matchAll(/(\d+)(mo|ms|us|ns|[ywdhms])/g)) {
    const count = parseInt64(digits);
    if (count === undefined) throw tooLong(part);
    const nanosPerUnit = unit === "y" && yearsHaveDays ? 365n * (NANOS_PER_UNIT["d"] ?? 0n) : NANOS_PER_UNIT[unit];
    if (nanosPerUnit === undefined) {
      months += unit === "y" ? count * 12n : count;
    } else {
      hasFixedUnit = true;
      nanos += count * nanosPerUnit;
      if (unit === "d" || unit === "w") days += unit === "w" ? count * 7n : count;
    }
  }
  if (hasFixedUnit && months > 0n) {
    throw new RingtideError(
      "SQL_SEMANTIC",
      `duration ${shorten(text)} mixes calendar months or years with units of fixed length`,
    );
  }
  const nanosPerTick = NANOS_PER_TICK[precision];
  if (nanos % nanosPerTick !== 0n) {
    throw new RingtideError(
      "SQL_SEMANTIC",
      `duration ${shorten(text)} is not a whole number of ${precision}, the time precision of the cluster`,
    );
  }
  const ticks = nanos / nanosPerTick;
  if (!isInt64(ticks) || months > MAX_MONTHS) throw tooLong(text);
  return { months: Number(months), ticks, ...(days > 0n && followsCalendar && { days: Number(days) }) };
}

function tooLong(text: string): RingtideError {
  return new RingtideError("TIME_OUT_OF_RANGE", `duration ${shorten(text)} exceeds the supported time range`);
}

/** Local time minus UTC, in seconds, at an instant in milliseconds since 1970. */
export type OffsetAt = (epochMs: number) => number;

const UTC = /^(?:Z|UTC|GMT)$/i;
const FIXED_OFFSET = /^(?:UTC|GMT)?([+\u2212-])(\d{2}|\d(?=:))(?::?(\d{2})(?::?(\d{2}))?)?$/i;
/** Zone names come from clients, so the cache must be bounded. */
const MAX_CACHED_ZONES = 64;
const cache = new Map<string, OffsetAt>();

/**
 * Returns the offset function of a zone: `Z`, `+08:00` (also `+0800`, `+08`) or an IANA name. Throws
 * CONFIG_INVALID_VALUE for anything else.
 */
export function offsetsOf(zone: string): OffsetAt {
  const known = cache.get(zone);
  if (known !== undefined) return known;
  const offsets = fixedOffsets(zone) ?? namedOffsets(zone);
  if (cache.size >= MAX_CACHED_ZONES) cache.clear();
  cache.set(zone, offsets);
  return offsets;
}

/** True for a zone that is a fixed offset, without daylight saving time. */
export function isFixedOffset(zone: string): boolean {
  return UTC.test(zone) || FIXED_OFFSET.test(zone);
}

function fixedOffsets(zone: string): OffsetAt | undefined {
  if (UTC.test(zone)) return () => 0;
  const match = FIXED_OFFSET.exec(zone);
  if (match === null) return undefined;
  const [, sign, hours, minutes, seconds] = match;
  const [h, m, s] = [Number(hours), Number(minutes ?? 0), Number(seconds ?? 0)];
  if (h > 18 || m > 59 || s > 59) throw unknownZone(zone);
  const offset = (h * 3600 + m * 60 + s) * (sign === "+" ? 1 : -1);
  return () => offset;
}

function namedOffsets(zone: string): OffsetAt {
  const format = formatOf(zone);
  return (epochMs) => {
    // The format is `1/31/2024, GMT+01:00`, or just `GMT` for offset 0. Historical offsets may have seconds.
    const [, sign, hours, minutes, seconds = "0"] =
      /GMT([+\u2212-])(\d+):(\d+)(?::(\d+))?/.exec(format.format(epochMs)) ?? [];
    if (sign === undefined) return 0;
    const offset = Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds);
    return sign === "+" ? offset : -offset;
  };
}

function formatOf(zone: string): Intl.DateTimeFormat {
  try {
    return new Intl.DateTimeFormat("en-US", { timeZone: zone, timeZoneName: "longOffset" });
  } catch (error) {
    if (error instanceof RangeError) throw unknownZone(zone);
    throw error;
  }
}

function unknownZone(zone: string): RingtideError {
  return new RingtideError(
    "CONFIG_INVALID_VALUE",
    `'${shorten(zone)}' is not a time zone: expected a name such as Europe/Berlin, an offset such as +08:00, or Z`,
  );
}

/**
 * Converts a local time, in milliseconds counted as if it were UTC, to an instant. If the time occurs twice (clocks go
 * back), returns the earlier instant. If it is skipped (clocks go forward), shifts it by the gap.
 */
export function localToEpochMs(localMs: number, offsetAt: OffsetAt): number {
  const before = offsetAt(localMs - DAY_MS) * 1000;
  const after = offsetAt(localMs + DAY_MS) * 1000;
  if (before === after || offsetAt(localMs - before) * 1000 === before) return localMs - before;
  return offsetAt(localMs - after) * 1000 === after ? localMs - after : localMs - before;
}

const NANOS_PER_MS = 1_000_000n;
const FRACTION_DIGITS: Readonly<Record<ParseOptions["precision"], number>> = { ms: 3, us: 6, ns: 9 };
const DATE = String.raw`(-?\d{4})([-/.])(\d{1,2})\2(\d{1,2})`;
const CLOCK = String.raw`(\d{1,2}):(\d{2})(?::(\d{2})(?:\.(\d+))?)?`;
/** Matches a UTC offset: `Z`, `+01`, `+0100` or `+01:00`. ISO 8601 also allows the typographic minus sign. */
const OFFSET = String.raw`(Z|[+\u2212-]\d{2}(?::?\d{2}(?::?\d{2})?)?)`;
/** After a bare date, only the long form is an offset, because `2020-01-31-02` more likely ends with an hour. */
const DATE_OFFSET = String.raw`(Z|[+\u2212-]\d{2}:\d{2}(?::\d{2})?)`;
const TIMESTAMP = new RegExp(
  String.raw`^${DATE}(?:(?:T|[ \t]+)${CLOCK}(?:[ \t]?${OFFSET})?|(?:[ \t]?${DATE_OFFSET})?)$`,
  "i",
);
/**
 * Date.UTC reads the years 0 to 99 as 1900 to 1999. The calendar repeats every 400 years, so all years are shifted past
 * that range, and the result is shifted back.
 */
const SHIFT_YEARS = 12_000;
const SHIFT_MS = (SHIFT_YEARS / 400) * 146_097 * 86_400_000;

/**
 * Parses a timestamp to ticks. It is an integer number of ticks, or a date (`2020-01-01`, also with / or .) with an
 * optional time of day (` 10:00`, `T10:00:00.123`) and offset (`Z`, `+08:00`, `+0800`, `+08`). Without an offset,
 * `options.zone` applies. Throws SQL_SYNTAX for any other text, SQL_SEMANTIC for a nonexistent day or hour or a
 * fraction finer than the precision, and TIME_OUT_OF_RANGE beyond signed 64 bits.
 */
export function parseTimestamp(text: string, options: ParseOptions): bigint {
  const trimmed = text.trim();
  if (/^[+-]?\d+$/.test(trimmed)) return ticksOfNumber(trimmed);
  const match = TIMESTAMP.exec(trimmed);
  if (match === null) {
    const advice = adviceOnDate(trimmed) ?? "expected a whole number or a date such as 2020-01-31 10:00:00.000+08:00";
    throw new RingtideError("SQL_SYNTAX", `'${shorten(text)}' is not a valid time: ${advice}`);
  }
  const [, year = "", , month = "", day = "", hour = "0", minute = "0", second = "0", fraction = ""] = match;
  const offset = match[9] ?? match[10];
  const fields = [year, month, day, hour, minute, second].map(Number);
  if ((options.syntax ?? OWN_SYNTAX).allowsDay31 && Number(day) <= 31)
    fields[2] = Math.min(Number(day), daysIn(Number(year), Number(month)));
  const localMs = localMilliseconds(fields, trimmed);
  // A day has one start, even if its midnight is skipped or repeated.
  if (options.needsUniqueTimes === true && offset === undefined && match[5] !== undefined)
    requireUnique(localMs, options.zone, trimmed);
  const secondMs = localToEpochMs(localMs, offsetsOf(offset ?? options.zone));
  const nanos = BigInt(secondMs) * NANOS_PER_MS + nanosOfFraction(fraction, trimmed);
  const nanosPerTick = NANOS_PER_TICK[options.precision];
  if (nanos % nanosPerTick !== 0n) {
    throw new RingtideError(
      "SQL_SEMANTIC",
      `'${shorten(text)}' is finer than ${options.precision}, the time precision of the cluster`,
    );
  }
  const ticks = nanos / nanosPerTick;
  if (!isInt64(ticks)) throw outOfRange(text);
  return ticks;
}

/** Like `parseTimestamp`, for a time that a person has given to a tool. Also throws SQL_SEMANTIC if it is ambiguous. */
export function parseTimeArgument(text: string, { precision, zone }: ParseOptions): bigint {
  const mistake = mistakeInNumber(text.trim(), precision);
  if (mistake !== undefined) throw new RingtideError(mistake.code, withAdviceOnTicks(mistake.message, text.trim()));
  return parseTimestamp(text, { precision, zone, needsUniqueTimes: true });
}

export function withAdviceOnTicks(message: string, digits: string): string {
  return `${message}. If the number is right, write +${digits}`;
}

/** Says how to write a date that has another spelling. Returns undefined if the text is no date. */
export function adviceOnDate(text: string): string | undefined {
  const dates = datesMeantBy(text);
  return dates.length === 0 ? undefined : `write the date as ${dates.join(" or ")}`;
}

function requireUnique(localMs: number, zone: string, text: string): void {
  const offsetAt = offsetsOf(zone);
  const offsets = [offsetAt(localMs - DAY_MS), offsetAt(localMs + DAY_MS)];
  if (offsets[0] === offsets[1]) return;
  const fitting = offsets.filter((offset) => offsetAt(localMs - offset * 1000) === offset);
  if (fitting.length === 1) return;
  const problem =
    fitting.length === 0
      ? `does not exist in ${zone}, because the clocks go forward`
      : `occurs twice in ${zone}, because the clocks go back`;
  throw new RingtideError(
    "SQL_SEMANTIC",
    `'${shorten(text)}' ${problem}: add its offset, ${offsets.map(formatOffset).join(" or ")}`,
  );
}

/** True if the order of two times does not depend on now(). */
export function areComparable(a: TimeExpression, b: TimeExpression): boolean {
  return a.kind === b.kind && !("steps" in a) && !("steps" in b);
}

/** Returns a sort key for comparable times: their ticks, or their offset from now(). */
export function ticksOf(time: TimeExpression): bigint {
  return time.kind === "now" ? time.offset : time.value;
}

/** Shifts a time by `ticks`. Returns undefined if the result exceeds signed 64 bits. */
export function shiftTime(time: TimeExpression, ticks: bigint): TimeExpression | undefined {
  const moved = ticksOf(time) + ticks;
  if (!isInt64(moved)) return undefined;
  return time.kind === "now" ? { ...time, offset: moved } : { ...time, value: moved };
}

function ticksOfNumber(text: string): bigint {
  const ticks = parseInt64(text);
  if (ticks === undefined) throw outOfRange(text);
  return ticks;
}

/** Returns the length of a month. It is needed because IoTDB reads 2020-02-30 as the last day of February. */
function daysIn(year: number, month: number): number {
  return new Date(Date.UTC(year + SHIFT_YEARS, month, 0)).getUTCDate();
}

function localMilliseconds(fields: readonly number[], text: string): number {
  const [year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0] = fields;
  const localMs = Date.UTC(year + SHIFT_YEARS, month - 1, day, hour, minute, second) - SHIFT_MS;
  const check = new Date(localMs);
  if (month > 12 || check.getUTCMonth() !== month - 1 || check.getUTCDate() !== day || check.getUTCHours() !== hour) {
    throw new RingtideError("SQL_SEMANTIC", `'${shorten(text)}' names a day or hour that does not exist`);
  }
  if (minute > 59 || second > 59) {
    throw new RingtideError("SQL_SEMANTIC", `'${shorten(text)}' has more than 59 minutes or seconds`);
  }
  return localMs;
}

function nanosOfFraction(digits: string, text: string): bigint {
  const significant = digits.replace(/0+$/, "");
  if (significant.length > 9) throw new RingtideError("SQL_SEMANTIC", `'${shorten(text)}' is finer than a nanosecond`);
  return BigInt(significant.padEnd(9, "0"));
}

/**
 * Formats a time as `2020-01-01T10:00:00.123+08:00`, with as many decimals as the precision has. It is exact for every
 * signed 64-bit value, because a time outside the years -9999 to 9999 is written as a plain number.
 */
export function formatTimestamp(time: bigint, precision: ParseOptions["precision"], zone: string): string {
  const nanos = time * NANOS_PER_TICK[precision];
  const nanosOfMs = ((nanos % NANOS_PER_MS) + NANOS_PER_MS) % NANOS_PER_MS;
  const epochMs = Number((nanos - nanosOfMs) / NANOS_PER_MS);
  // Checked before Date is used: 64 bits of milliseconds reach far beyond the range of Date.
  if (Math.abs(epochMs) > 4e14) return time.toString();
  const offset = offsetsOf(zone)(epochMs);
  const local = new Date(epochMs + offset * 1000);
  const year = local.getUTCFullYear();
  if (Math.abs(year) > 9999) return time.toString();
  const day = `${year < 0 ? "-" : ""}${pad(Math.abs(year), 4)}-${pad(local.getUTCMonth() + 1)}-${pad(local.getUTCDate())}`;
  const clock = `${pad(local.getUTCHours())}:${pad(local.getUTCMinutes())}:${pad(local.getUTCSeconds())}`;
  const fraction = pad(local.getUTCMilliseconds(), 3) + nanosOfMs.toString().padStart(6, "0");
  return `${day}T${clock}.${fraction.slice(0, FRACTION_DIGITS[precision])}${formatOffset(offset)}`;
}

function formatOffset(offset: number): string {
  if (offset === 0) return "Z";
  const size = Math.abs(offset);
  const seconds = size % 60 === 0 ? "" : `:${pad(size % 60)}`;
  return `${offset < 0 ? "-" : "+"}${pad(Math.floor(size / 3600))}:${pad(Math.floor(size / 60) % 60)}${seconds}`;
}

function pad(value: number, width = 2): string {
  return String(value).padStart(width, "0");
}

function outOfRange(text: string): RingtideError {
  return new RingtideError("TIME_OUT_OF_RANGE", `time ${shorten(text)} does not fit in signed 64 bits`);
}
