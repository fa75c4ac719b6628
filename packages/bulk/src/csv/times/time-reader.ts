import { asRingtideError, type Precision, TICKS_PER_MS } from "@ringtide/common";
import { isFixedOffset, offsetsOf, parseTimeArgument, parseTimestamp } from "@ringtide/sql";
import { type DateOrder, type ReadOptions, Refusal, shown } from "../options.ts";
import { DATE_ORDERS, DAY_MS, isoOf } from "./dates.ts";
import { type TimePattern, timePattern } from "./time-pattern.ts";

/* Converts a file's times to ticks. */

export const NUMBER = /^([+-]?\d{1,20})(?:[.,](\d{1,20}))?$/;
/** Hours, minutes, seconds and their fraction. */
export const DURATION = /^(\d{1,6}):([0-5]\d):([0-5]\d)(?:[.,](\d{1,20}))?$/;
const WHOLE = /^-?\d{1,18}$/;
/** Captures the time up to the minute, the seconds, their fraction, and an offset or bracketed zone name. */
export const ISO =
  /^(-?\d{4}-\d\d-\d\d[T ]\d\d:\d\d):([0-5]\d)(?:\.(\d+))?(Z|[+\u2212-]\d\d[\d:]{0,6}|\[(?:[A-Z]{2,4}T|\w+\/[\w/+-]+)\])?$/;
export const NANOS = {
  d: 86_400_000_000_000n,
  h: 3_600_000_000_000n,
  min: 60_000_000_000n,
  s: 1_000_000_000n,
  ms: 1_000_000n,
  us: 1000n,
  ns: 1n,
} as const;
const DIGITS = { ms: 3, us: 6, ns: 9 } as const;
/** The spreadsheet day number of 1970-01-01. */
const DAY_OF_1970 = 25_569;
/** An export writes times after the year 9999 as numbers, even among dates. */
const BEYOND_DATES_MS = 2.5e14;
/** Times up to April 1970, which a data logger writes before its clock is set. */
const SMALL_MS = 10_000_000_000n;

export interface TimeForm {
  readonly order: DateOrder;
  /** False if other orders also fit all dates. */
  readonly isOrderKnown: boolean;
  readonly hasDates: boolean;
  /** The times are recent, so a small number among them is rejected. */
  readonly refusesSmall?: boolean;
}

/** A local time in the hour that repeats when daylight saving time ends. Only the row order can resolve it. */
export class RepeatedHour extends Refusal {
  readonly earlier: bigint;
  readonly later: bigint;

  constructor(reason: string, earlier: bigint, later: bigint) {
    super(reason);
    this.earlier = earlier;
    this.later = later;
  }
}

export function patternOf({ timeFormat, year }: ReadOptions): TimePattern | undefined {
  return timeFormat === undefined ? undefined : timePattern(timeFormat, year);
}

export class TimeReader {
  readonly #form: TimeForm;
  readonly #options: ReadOptions;
  readonly #precision: Precision;
  readonly #pattern: TimePattern | undefined;
  /** The origin of numeric times. */
  readonly #start: bigint;
  readonly #smallest: bigint | undefined;
  /** Caches the last minute: consecutive rows are close in time, and time zone lookups are slow. */
  #minute = "";
  #minuteTicks: bigint | Refusal = 0n;
  /** Counts the timestamps that lost digits below the cluster's precision. */
  shortened = 0;

  constructor(form: TimeForm, options: ReadOptions, precision: Precision) {
    const { start, zone = "UTC" } = options;
    this.#form = form;
    this.#options = options;
    this.#precision = precision;
    this.#pattern = patternOf(options);
    this.#start = start === undefined ? 0n : parseTimeArgument(start, { precision, zone });
    this.#smallest = form.refusesSmall === true ? SMALL_MS * TICKS_PER_MS[precision] : undefined;
  }

  ticksOf(text: string): bigint | Refusal {
    const { unit = this.#precision, dates, start } = this.#options;
    const { hasDates, order } = this.#form;
    if (text === "") return new Refusal("the row has no time");
    if (this.#pattern !== undefined) return this.#ofDate(ISO.exec(this.#pattern(text) ?? ""), text);
    if (!hasDates && unit === this.#precision && dates !== "spreadsheet" && WHOLE.test(text)) {
      const ticks = start === undefined ? BigInt(text) : this.#start + BigInt(text);
      if (this.#smallest === undefined || ticks >= this.#smallest || ticks <= -this.#smallest)
        return start === undefined ? ticks : inRange(ticks, text);
      return new Refusal(`${shown(text)} means a time around 1970, but other rows are recent: correct the timestamp`);
    }
    const date = ISO.exec(text);
    if (date !== null) return this.#ofDate(date, text);
    const [, whole, fraction = ""] = NUMBER.exec(text) ?? [];
    if (whole === undefined && start !== undefined) return this.#ofClock(start, text);
    if (whole === undefined) return this.#ofDate(ISO.exec(isoOf(text, order) ?? ""), text);
    if (dates === "spreadsheet") return this.#ofDate(ISO.exec(isoOfDays(Number(`${whole}.${fraction}`))), text);
    if (hasDates && this.#options.unit === undefined && Math.abs(Number(whole)) < BEYOND_DATES_MS)
      return new Refusal(`${shown(text)} is a number among dates: write it as a date`);
    return this.#ofNumber(BigInt(whole + fraction) * NANOS[unit], fraction.length, text);
  }

  /** Parses a time of day if --start is a date, and otherwise the time elapsed since --start. */
  #ofClock(start: string, text: string): bigint | Refusal {
    const [, hours, minutes, seconds, fraction = ""] = DURATION.exec(text) ?? [];
    if (!start.includes(":") && !(Number(hours) > 23))
      return this.#ofDate(ISO.exec(isoOf(`${start} ${text}`, "ymd") ?? ""), text);
    if (hours === undefined) return new Refusal(`${shown(text)} is not an elapsed time of the form H:mm:ss`);
    const whole = Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds);
    return this.#ofNumber(BigInt(`${whole}${fraction}`) * NANOS.s, fraction.length, text);
  }

  /** Converts a DATE or TIMESTAMP value to ISO. It uses the time column's date order, and never determines it. */
  isoOfValue(text: string): string | Refusal | undefined {
    const { order, isOrderKnown } = this.#form;
    const iso = isoOf(text, order);
    if (isOrderKnown || DATE_ORDERS.every((other) => isoOf(text, other) === iso)) return iso;
    return new Refusal(`the order of day and month in ${shown(text)} is ambiguous: pass --dates dmy or --dates mdy`);
  }

  ticksOfValue(text: string): bigint | Refusal {
    const iso = ISO.test(text) ? text : this.isoOfValue(text);
    return iso instanceof Refusal ? iso : this.#ofDate(ISO.exec(iso ?? ""), text);
  }

  #ofDate(date: RegExpExecArray | null, text: string): bigint | Refusal {
    if (date === null) return new Refusal(`${shown(text)} is not a valid time`);
    const [, minute = "", seconds = "", fraction = "", zone = ""] = date;
    if (minute + zone !== this.#minute) {
      this.#minute = minute + zone;
      this.#minuteTicks = this.#ofMinute(minute, zone);
    }
    const base = this.#minuteTicks;
    if (base instanceof Refusal && !(base instanceof RepeatedHour)) return base;
    const digits = DIGITS[this.#precision];
    const kept = fraction.length > digits ? fraction.slice(0, digits) : fraction;
    if (kept !== fraction && /[1-9]/.test(fraction.slice(digits))) this.shortened++;
    // The ticks within a minute are exact in a number, which is faster than a bigint.
    const ticks = BigInt(Number(seconds + kept) * 10 ** (digits - kept.length));
    if (base instanceof RepeatedHour) return new RepeatedHour(base.reason, base.earlier + ticks, base.later + ticks);
    return inRange(base + ticks, text);
  }

  #ofMinute(given: string, suffix: string): bigint | Refusal {
    const name = suffix.startsWith("[") ? suffix.slice(1, -1) : undefined;
    const zone = name?.includes("/") === true ? name : (this.#options.zone ?? "UTC");
    const offset = name === undefined ? suffix : "";
    const ticksPerMs = TICKS_PER_MS[this.#precision];
    try {
      const minute = given.endsWith("24:00") ? nextMidnight(given) : given;
      // Parse in ms, because the minute that contains the smallest ns timestamp starts out of range.
      const ms = parseTimestamp(`${minute}:00${offset}`, { precision: "ms", zone });
      if (offset !== "" || isFixedOffset(zone)) return ms * ticksPerMs;
      const offsetAt = offsetsOf(zone);
      const [now, later] = [offsetAt(Number(ms)), offsetAt(Number(ms) + DAY_MS)];
      const secondMs = Number(ms) + (now - later) * 1000;
      if (later < now && offsetAt(secondMs) === later) {
        const reason = `${shown(minute)} occurs twice in ${zone}, and the order of the rows does not show which: add its offset`;
        return new RepeatedHour(reason, ms * ticksPerMs, BigInt(secondMs) * ticksPerMs);
      }
      if (new Date(Number(ms) + now * 1000).toISOString().slice(-13, -8) === minute.slice(-5)) return ms * ticksPerMs;
      return new Refusal(`${shown(minute)} is skipped in ${zone} when the clocks go forward: add its offset`);
    } catch (error) {
      return new Refusal(asRingtideError(error).message);
    }
  }

  /** Converts nanoseconds scaled by 10^decimals to ticks. Rounds, because 0.3 s is often written as 0.29999999. */
  #ofNumber(scaledNanos: bigint, decimals: number, text: string): bigint | Refusal {
    const divisor = NANOS[this.#precision] * 10n ** BigInt(decimals);
    if (scaledNanos % divisor !== 0n) this.shortened++;
    const half = (scaledNanos < 0n ? -divisor : divisor) / 2n;
    return inRange(this.#start + (scaledNanos + half) / divisor, text);
  }
}

/** 24:00 is midnight of the next day. */
function nextMidnight(minute: string): string {
  const ms = parseTimestamp(minute.slice(0, -6), { precision: "ms", zone: "UTC" });
  return new Date(Number(ms) + DAY_MS).toISOString().slice(0, 16);
}

function inRange(ticks: bigint, text: string): bigint | Refusal {
  return BigInt.asIntN(64, ticks) === ticks ? ticks : new Refusal(`${shown(text)} is outside the timestamp range`);
}

/** Converts a spreadsheet day number. Its fraction is rarely exact, so it is rounded to ms, as spreadsheets show it. */
export function isoOfDays(days: number): string {
  const date = new Date(Math.round((days - DAY_OF_1970) * DAY_MS));
  return Number.isNaN(date.getTime()) ? "" : date.toISOString().slice(0, -1);
}
