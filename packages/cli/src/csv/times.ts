import { asRingtideError, type Precision, TICKS_PER_MS } from "@ringtide/common";
import { isFixedOffset, offsetsOf, parseTimestamp } from "@ringtide/sql";
import { DATE_ORDERS, isoOf } from "./dates.ts";
import { type DateOrder, type ReadOptions, Refusal, shown } from "./options.ts";
import { ambiguous, unreadable } from "./text.ts";

/* The column of times: one form for all its rows, and the ticks of each. */

const NUMBER = /^([+-]?\d{1,20})(?:[.,](\d{1,20}))?$/;
const WHOLE = /^-?\d{1,18}$/;
/** The minute, the seconds, their fraction, and the offset. */
const ISO = /^(-?\d{4}-\d\d-\d\d[T ]\d\d:\d\d):([0-5]\d)(?:\.(\d+))?(Z|[+\u2212-][\d:]{2,8})?$/;
const NANOS = { s: 1_000_000_000n, ms: 1_000_000n, us: 1000n, ns: 1n } as const;
const DIGITS = { ms: 3, us: 6, ns: 9 } as const;
const DAY_MS = 86_400_000;
/** The number that spreadsheets have for 1970-01-01. */
const DAY_OF_1970 = 25_569;
/** An export writes times beyond the year 9999 as numbers, also among dates. */
const BEYOND_DATES_MS = 2.5e14;
/** From 1973 to 2200. Other numbers are more likely in another unit, unless they only count rows. */
const LIKELY_MS = [1e11, 7.3e12] as const;
/** 202604031000 for 2026-04-03 10:00. As milliseconds it would pass for a time in 1976. */
const PACKED_MINUTE = /^(?:19|20)\d\d(?:0[1-9]|1[0-2])(?:0[1-9]|[12]\d|3[01])(?:[01]\d|2[0-4])[0-5]\d$/;
const MAX_COUNTING = 10_000;

interface Example {
  readonly line: number;
  readonly text: string;
}

export interface TimeForm {
  readonly order: DateOrder;
  /** False when other orders fit all times too. */
  readonly isOrderKnown: boolean;
  readonly hasDates: boolean;
}

const placeOf = ({ line, text }: Example) => `line ${line}: ${shown(text)}`;

/** Looks at all times of a file, and then says how they are written. */
export class TimeSurvey {
  readonly #fits = { dmy: 0, mdy: 0, ymd: 0 };
  /** For each order, the first date that fits others only. */
  readonly #misfits: Partial<Record<DateOrder, Example>> = {};
  #twofold: Example | undefined;
  #first: Example | undefined;
  #dates = 0;
  #numbers = 0;
  #wholeNumbers = 0;
  #largest = 0;
  #mayBePacked = true;

  /** False when the text is no time, however it is read. */
  add(text: string, line: number): boolean {
    this.#first ??= { line, text };
    if (NUMBER.test(text)) {
      this.#numbers++;
      this.#mayBePacked &&= PACKED_MINUTE.test(text);
      if (!/[.,]\d*[1-9]/.test(text)) this.#wholeNumbers++;
      this.#largest = Math.max(this.#largest, Math.abs(Number.parseInt(text, 10)));
      return true;
    }
    if (!ISO.test(text) && !this.#addReadings(text, line)) return false;
    this.#dates++;
    return true;
  }

  #addReadings(text: string, line: number): boolean {
    const readings = DATE_ORDERS.map((order) => isoOf(text, order));
    const different = new Set(readings.filter((iso) => iso !== undefined));
    if (different.size === 0) return false;
    if (different.size > 1) this.#twofold ??= { line, text };
    for (const [i, order] of DATE_ORDERS.entries()) {
      if (readings[i] === undefined) this.#misfits[order] ??= { line, text };
      else this.#fits[order]++;
    }
    return true;
  }

  /** `hasTicks`: the file has the titles of IoTDB, whose numbers are times as they are stored. */
  form(path: string, options: ReadOptions, precision: Precision, hasTicks: boolean): TimeForm {
    const { dates, unit } = options;
    const hasDates = this.#dates > 0 && (hasTicks || this.#dates >= this.#numbers);
    if (this.#first !== undefined && this.#dates + this.#numbers === 0)
      throw unreadable(
        path,
        `${placeOf(this.#first)} is no time, and no other row has one: write times as 2026-01-31 10:00:00, or name their column with --time-column`,
      );
    if (this.#first !== undefined && !hasDates && unit === undefined && dates !== "spreadsheet") {
      if (this.#mayBePacked && !hasTicks)
        throw ambiguous(
          path,
          `${placeOf(this.#first)} could be a date and a minute: write times as 2026-01-31 10:00, or name their unit with -tp`,
        );
      const ms = this.#largest / Number(TICKS_PER_MS[precision]);
      const isLikely = hasTicks || this.#largest < MAX_COUNTING || (ms >= LIKELY_MS[0] && ms <= LIKELY_MS[1]);
      if (!isLikely || this.#wholeNumbers * 2 < this.#numbers)
        throw ambiguous(
          path,
          `${placeOf(this.#first)} is hardly a time in ${precision} since 1970: name the unit with -tp s, ms, us or ns, or say --dates spreadsheet for days since 1900`,
        );
    }
    if (dates !== undefined && dates !== "spreadsheet") return { order: dates, isOrderKnown: true, hasDates };
    const isOrderKnown = DATE_ORDERS.filter((order) => this.#misfits[order] === undefined).length === 1;
    return { order: this.#order(path), isOrderKnown, hasDates };
  }

  #order(path: string): DateOrder {
    const fitting = DATE_ORDERS.filter((order) => this.#misfits[order] === undefined);
    const flags = (orders: readonly DateOrder[]) => orders.map((order) => `--dates ${order}`).join(" or ");
    if (fitting.length > 1 && this.#twofold !== undefined)
      throw ambiguous(path, `${placeOf(this.#twofold)} could be two days, and no row decides: say ${flags(fitting)}`);
    if (fitting[0] !== undefined) return fitting[0];
    const [best = "dmy", second = "mdy"] = DATE_ORDERS.toSorted((a, b) => this.#fits[b] - this.#fits[a]);
    const places = [best, second].map((order) => placeOf(this.#misfits[order] as Example)).join(" and ");
    throw ambiguous(
      path,
      `${places} have day and month in different orders: say ${flags([best, second])}, and the other rows are rejected`,
    );
  }
}

/** Makes ticks of the times of a file. */
export class TimeReader {
  readonly #form: TimeForm;
  readonly #options: ReadOptions;
  readonly #precision: Precision;
  /** Rows follow each other closely, and the rules of a zone are slow to ask. */
  #minute = "";
  #minuteTicks: bigint | Refusal = 0n;
  /** True once a date had no offset of its own. */
  hasUsedZone = false;

  constructor(form: TimeForm, options: ReadOptions, precision: Precision) {
    this.#form = form;
    this.#options = options;
    this.#precision = precision;
  }

  ticksOf(text: string): bigint | Refusal {
    const { unit = this.#precision, dates } = this.#options;
    const { hasDates, order } = this.#form;
    if (!hasDates && unit === this.#precision && dates !== "spreadsheet" && WHOLE.test(text)) return BigInt(text);
    const date = ISO.exec(text);
    if (date !== null) return this.#ofDate(date, text);
    if (text === "") return new Refusal("the row has no time");
    const [, whole, fraction = ""] = NUMBER.exec(text) ?? [];
    if (whole === undefined) return this.#ofDate(ISO.exec(isoOf(text, order) ?? ""), text);
    if (dates === "spreadsheet") return this.#ofDate(ISO.exec(isoOfDays(Number(`${whole}.${fraction}`))), text);
    if (hasDates && this.#options.unit === undefined && Math.abs(Number(whole)) < BEYOND_DATES_MS)
      return new Refusal(`${shown(text)} is a number among dates: write a date or name its unit with -tp`);
    return this.#ticks(0n, BigInt(whole + fraction) * NANOS[unit], fraction.length, text);
  }

  /** A value of a DATE or TIMESTAMP as `isoOf` gives it. It has the order of the file's times, and decides none. */
  isoOfValue(text: string): string | Refusal | undefined {
    const { order, isOrderKnown } = this.#form;
    const iso = isoOf(text, order);
    if (isOrderKnown || DATE_ORDERS.every((other) => isoOf(text, other) === iso)) return iso;
    return new Refusal(`the order of day and month in ${shown(text)} is not known: say --dates dmy or --dates mdy`);
  }

  ticksOfValue(text: string): bigint | Refusal {
    const iso = ISO.test(text) ? text : this.isoOfValue(text);
    return iso instanceof Refusal ? iso : this.#ofDate(ISO.exec(iso ?? ""), text);
  }

  #ofDate(date: RegExpExecArray | null, text: string): bigint | Refusal {
    if (date === null) return new Refusal(`${shown(text)} is no time`);
    const [, minute = "", seconds = "", fraction = "", offset = ""] = date;
    if (minute + offset !== this.#minute) {
      this.#minute = minute + offset;
      this.#minuteTicks = this.#ofMinute(minute, offset);
    }
    if (this.#minuteTicks instanceof Refusal) return this.#minuteTicks;
    const spareDigits = DIGITS[this.#precision] - fraction.length;
    // Most rows come here. The ticks of a minute are exact in a number, which is faster than a bigint.
    if (spareDigits >= 0)
      return inRange(this.#minuteTicks + BigInt(Number(seconds + fraction) * 10 ** spareDigits), text);
    if (fraction.length > 20) return new Refusal(`${shown(text)} is no time`);
    return this.#ticks(this.#minuteTicks, BigInt(seconds + fraction) * NANOS.s, fraction.length, text);
  }

  #ofMinute(minute: string, offset: string): bigint | Refusal {
    const { zone = "UTC" } = this.#options;
    this.hasUsedZone ||= offset === "";
    try {
      // In ms, because the first minute of the range of ns begins before it.
      const ms = parseTimestamp(`${minute}:00${offset}`, { precision: "ms", zone });
      const doubt = offset === "" && !isFixedOffset(zone) ? doubtAbout(minute, Number(ms), zone) : undefined;
      return doubt ?? ms * TICKS_PER_MS[this.#precision];
    } catch (error) {
      return new Refusal(asRingtideError(error).message);
    }
  }

  /** `base` and nanoseconds that have `decimals` digits too many. */
  #ticks(base: bigint, scaledNanos: bigint, decimals: number, text: string): bigint | Refusal {
    const divisor = NANOS[this.#precision] * 10n ** BigInt(decimals);
    if (scaledNanos % divisor !== 0n)
      return new Refusal(`${shown(text)} is finer than ${this.#precision} which the cluster keeps`);
    return inRange(base + scaledNanos / divisor, text);
  }
}

function inRange(ticks: bigint, text: string): bigint | Refusal {
  return BigInt.asIntN(64, ticks) === ticks ? ticks : new Refusal(`${shown(text)} is beyond the range of times`);
}

/** Where clocks change, two rows would get the same time, and one would overwrite the other. */
function doubtAbout(minute: string, ms: number, zone: string): Refusal | undefined {
  const offsetAt = offsetsOf(zone);
  const [now, later] = [offsetAt(ms), offsetAt(ms + DAY_MS)];
  const isTwice = later < now && offsetAt(ms + (now - later) * 1000) === later;
  const isSkipped = new Date(ms + now * 1000).toISOString().slice(-13, -8) !== minute.slice(-5);
  if (!isTwice && !isSkipped) return undefined;
  return new Refusal(`${shown(minute)} ${isTwice ? "occurs twice" : "is skipped"} in ${zone}: add its offset`);
}

/** A fraction of a day is seldom exact. It is rounded to the finest unit that spreadsheets show. */
function isoOfDays(days: number): string {
  const date = new Date(Math.round((days - DAY_OF_1970) * DAY_MS));
  return Number.isNaN(date.getTime()) ? "" : date.toISOString().slice(0, -1);
}
