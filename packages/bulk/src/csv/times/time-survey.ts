import { counted, type Precision, TICKS_PER_MS } from "@ringtide/common";
import { type DateOrder, type ReadOptions, shown } from "../options.ts";
import { ambiguous, unreadable } from "../parsing/text-file.ts";
import { DATE_ORDERS, isClock, isoOf } from "./dates.ts";
import { type TimePattern, timePattern } from "./time-pattern.ts";
import { DURATION, ISO, isoOfDays, NANOS, NUMBER, patternOf, type TimeForm } from "./time-reader.ts";

/* Chooses one format for all times in a file, or fails and names the flag that resolves the ambiguity. */

/** 1973 to 2200. Other numbers are more likely in another unit, or have another origin. */
const LIKELY_MS = [1e11, 7.3e12] as const;
/** Markers for a missing time, such as 0, -1 and -9999, are closer to zero than this. */
const NEAR_ZERO = 1_000_000;
/** 1954 to 2064, as spreadsheet day numbers. */
const LIKELY_DAYS = [20_000, 60_000] as const;
const [YEAR, MONTH, DAY] = ["(?:1[89]|20)\\d\\d", "(?:0[1-9]|1[0-2])", "(?:0[1-9]|[12]\\d|3[01])"];
const [HOUR, MINUTE] = ["(?:[01]\\d|2[0-4])", "[0-5]\\d"];
/** Dates without separators, by their length. As milliseconds, 202604031000 would pass for a time in 1976. */
const PACKED = new Map(
  Object.entries({
    yyyy: YEAR,
    yyyyMM: YEAR + MONTH,
    yyyyDDD: `${YEAR}[0-3]\\d\\d`,
    yyyyMMdd: YEAR + MONTH + DAY,
    yyyyMMddHH: YEAR + MONTH + DAY + HOUR,
    yyyyMMddHHmm: YEAR + MONTH + DAY + HOUR + MINUTE,
    yyyyMMddHHmmss: YEAR + MONTH + DAY + HOUR + MINUTE + MINUTE,
  }).map(([format, source]) => [format.length, { format, form: new RegExp(`^${source}$`) }]),
);
/** Unambiguous patterns that an error message suggests if they match. */
const SUGGESTED = [
  ...["yyyy-MM", "yyyy/MM", "MM/yyyy", "MMM yyyy", "yyyy MMM", "MMM-yyyy", "yyyy-DDD", "yyyy-MM-dd HH"],
  ...["yyyy-MM-dd HHmm", "yyyy-MM-dd HH-mm-ss", "yyyy-MM-dd-HH", "yyyy-MM-dd-HH-mm-ss", "yyyy-MM-dd-HH:mm:ss"],
  ...["yyyy-MM-dd_HH-mm-ss", "yyyyMMdd:HHmm", "yyyyMMdd HHmm", "yyyyMMdd HHmmss", "yyyyMMdd-HHmmss"],
];

interface Example {
  readonly line: number;
  readonly text: string;
}

const placeOf = ({ line, text }: Example) => `line ${line}: ${shown(text)}`;

export function isLikelyUnixTime(number: number, unit: keyof typeof NANOS): boolean {
  const ms = (number * Number(NANOS[unit])) / 1e6;
  return ms >= LIKELY_MS[0] && ms <= LIKELY_MS[1];
}

export interface TimeFacts {
  /** The file has the header of an export, so its numbers are raw timestamps. */
  readonly hasTicks: boolean;
  /** The header has types, so the file was written for this importer and small numbers are real timestamps. */
  readonly hasTypes: boolean;
  readonly header: string;
  /** The time columns, as named in messages. */
  readonly column: string;
  /** The date order in the header. */
  readonly order: DateOrder | undefined;
}

/** Examines all times in a file to detect their format. */
export class TimeSurvey {
  readonly #options: ReadOptions;
  readonly #pattern: TimePattern | undefined;
  readonly #fits = { dmy: 0, mdy: 0, ymd: 0 };
  /** For each order, the first date that fits only other orders. */
  readonly #mismatches: Partial<Record<DateOrder, Example>> = {};
  #twofold: Example | undefined;
  #first: Example | undefined;
  #firstNumber: Example | undefined;
  #dates = 0;
  #numbers = 0;
  #wholeNumbers = 0;
  #largest = 0;
  #smallest = Infinity;
  #packed = 0;
  #firstEarly: number | undefined;
  /** Several distinct times precede 1970, so those around 1970 are real too. A single one may mark a missing time. */
  #spans1970 = false;
  #nearZero = 0;
  #firstNearZero: Example | undefined;
  /** The first time with a zone abbreviation that has several meanings. */
  #unknownZone: Example | undefined;
  /** Whether any date lacks a time zone. */
  hasLocalTimes = false;

  constructor(options: ReadOptions) {
    this.#options = options;
    this.#pattern = patternOf(options);
  }

  /** Returns false if the text is not a time in any format. */
  add(text: string, line: number): boolean {
    this.#first ??= { line, text };
    if (this.#pattern !== undefined) return this.#addDate(this.#pattern(text), text, line);
    if (NUMBER.test(text)) {
      this.#firstNumber ??= { line, text };
      this.#numbers++;
      if (text.length === this.#firstNumber.text.length && PACKED.get(text.length)?.form.test(text)) this.#packed++;
      if (!/[.,]\d*[1-9]/.test(text)) this.#wholeNumbers++;
      const number = Number.parseInt(text, 10);
      this.#largest = Math.max(this.#largest, Math.abs(number));
      this.#smallest = Math.min(this.#smallest, number);
      if (Math.abs(number) < NEAR_ZERO) {
        this.#nearZero++;
        this.#firstNearZero ??= { line, text };
      } else if (number < 0) {
        this.#firstEarly ??= number;
        this.#spans1970 ||= number !== this.#firstEarly;
      }
      return true;
    }
    if (this.#options.start !== undefined && (DURATION.test(text) || isClock(text))) return ++this.#numbers > 0;
    return this.#addDate(ISO.test(text) ? text : this.#addReadings(text, line), text, line);
  }

  #addDate(iso: string | undefined, text: string, line: number): boolean {
    if (iso === undefined) return false;
    this.#dates++;
    if (iso.endsWith("]") && !iso.includes("/")) this.#unknownZone ??= { line, text };
    this.hasLocalTimes ||= /[T ][\d:.]+$/.test(iso);
    return true;
  }

  #addReadings(text: string, line: number): string | undefined {
    const readings = DATE_ORDERS.map((order) => isoOf(text, order));
    const different = new Set(readings.filter((iso) => iso !== undefined));
    if (different.size === 0) return undefined;
    if (different.size > 1) this.#twofold ??= { line, text };
    for (const [i, order] of DATE_ORDERS.entries()) {
      if (readings[i] === undefined) this.#mismatches[order] ??= { line, text };
      else this.#fits[order]++;
    }
    return different.values().next().value;
  }

  form(path: string, precision: Precision, facts: TimeFacts): TimeForm {
    const { dates, unit, start, zone } = this.#options;
    const hasDates = this.#dates > 0 && (facts.hasTicks || this.#dates >= this.#numbers);
    if (this.#first !== undefined && this.#dates + this.#numbers === 0)
      throw unreadable(path, this.#whyNoTime(this.#first, facts.column));
    if (this.#unknownZone !== undefined && zone === undefined)
      throw ambiguous(
        path,
        `${placeOf(this.#unknownZone)} has an ambiguous time zone abbreviation: specify the zone with --zone, as in --zone America/Chicago`,
      );
    if (hasDates && start !== undefined)
      throw ambiguous(path, "the file has dates, but --start is for elapsed times and times of day: omit it");
    const guessesUnit = !hasDates && unit === undefined && dates !== "spreadsheet";
    const doubt = guessesUnit && this.#firstNumber && this.#doubtAboutNumbers(this.#firstNumber, precision, facts);
    if (typeof doubt === "string") throw ambiguous(path, doubt);
    const isLikely = this.#largest / Number(TICKS_PER_MS[precision]) >= LIKELY_MS[0];
    const refusesSmall = guessesUnit && !facts.hasTicks && !facts.hasTypes && isLikely && !this.#spans1970;
    return { ...this.#order(path, facts.order), hasDates, refusesSmall };
  }

  /** The count and first location of times such as 0 or -1, if the other times are recent in some unit. */
  get nearZero(): string | undefined {
    const isRecent = this.#largest >= LIKELY_MS[0] / 1000 && this.#options.start === undefined;
    if (this.#firstNearZero === undefined || !isRecent || this.#spans1970) return undefined;
    return `${counted(this.#nearZero, "row")}, first in ${placeOf(this.#firstNearZero)}`;
  }

  #whyNoTime(first: Example, column: string): string {
    const what = `${placeOf(first)} is not a valid time, and no other row of ${column} has one`;
    if (this.#pattern !== undefined) return `${what}: it does not match --time-format`;
    if (isClock(first.text) || DURATION.test(first.text))
      return `${what} with a date: for times of day, specify the date with --start 2026-01-31; for elapsed time, specify the start with --start '2026-01-31 10:00'`;
    const format = SUGGESTED.find((one) => timePattern(one)(first.text) !== undefined);
    if (format !== undefined) return `${what} in a known format: pass --time-format '${format}'`;
    return `${what}: describe the times with --time-format, as in --time-format 'dd.MM.yyyy HH:mm', or specify their column with --time-column`;
  }

  #doubtAboutNumbers(first: Example, precision: Precision, { hasTicks, hasTypes, header, column }: TimeFacts) {
    const place = `${placeOf(first)} in ${column}`;
    if (this.#options.start !== undefined) return `${place} needs a unit: add -tp s, or ms, us, ns, min, h or d`;
    const isWhole = this.#wholeNumbers * 2 >= this.#numbers;
    if (hasTicks && isWhole) return undefined;
    if (this.#packed * 10 >= this.#numbers * 9 && (first.text.length > 4 || /y|jahr|date/i.test(header)))
      return `${placeOf(first)} could be a date without separators: pass --time-format ${PACKED.get(first.text.length)?.format}`;
    const unit = (["s", "ms", "us", "ns"] as const).find((one) => isLikelyUnixTime(this.#largest, one));
    if (isWhole && (unit === precision || (hasTypes && this.#largest < 10_000))) return undefined;
    const number = Number(first.text.replace(",", "."));
    if (unit !== undefined) {
      const date = new Date((number * Number(NANOS[unit])) / 1e6).toISOString();
      return `${place} is ${date} if it counts ${unit} since 1970: confirm that with -tp ${unit}`;
    }
    if (this.#smallest >= LIKELY_DAYS[0] && this.#largest <= LIKELY_DAYS[1])
      return `${place} is ${isoOfDays(number)} if it is a spreadsheet day number: confirm that with --dates spreadsheet. If it is an elapsed time, specify the start and the unit, as in --start '2026-01-31 10:00' -tp s`;
    return `${place} is unlikely to be a time in ${precision} since 1970. If it is an elapsed time, specify the start and the unit, as in --start '2026-01-31 10:00' -tp s (or ms, min, h, d). If the time is in other columns, specify them with --time-column. If times in 1970 are intended, pass -tp ${precision}`;
  }

  #order(path: string, named: DateOrder | undefined): Pick<TimeForm, "order" | "isOrderKnown"> {
    const { dates } = this.#options;
    const fitting = DATE_ORDERS.filter((order) => this.#mismatches[order] === undefined);
    const flags = fitting.map((order) => `--dates ${order}`).join(" or ");
    if (dates !== undefined && dates !== "spreadsheet") {
      const mismatch = this.#mismatches[dates];
      // Otherwise, the rows that fit both orders would be stored with wrong dates.
      if (mismatch !== undefined && fitting.length > 0 && this.#twofold !== undefined)
        throw ambiguous(path, `${placeOf(mismatch)} contradicts --dates ${dates}: pass ${flags}, which fits all dates`);
      return { order: dates, isOrderKnown: true };
    }
    if (named !== undefined && fitting.includes(named)) return { order: named, isOrderKnown: true };
    if (fitting.length > 1 && this.#twofold !== undefined)
      throw ambiguous(
        path,
        `${placeOf(this.#twofold)} is an ambiguous date, and no row shows the order: pass ${flags}`,
      );
    if (fitting[0] !== undefined) return { order: fitting[0], isOrderKnown: fitting.length === 1 };
    const [best = "dmy", second = "mdy"] = DATE_ORDERS.toSorted((a, b) => this.#fits[b] - this.#fits[a]);
    const places = [best, second].map((order) => placeOf(this.#mismatches[order] as Example)).join(" and ");
    const others = this.#dates - this.#fits[best];
    // If many rows use each order, no flag can resolve a date such as 03/04.
    const advice =
      others * 100 <= this.#dates
        ? `pass --dates ${best}, which rejects ${counted(others, "row")}`
        : "correct the dates, or split the file where the order changes";
    throw ambiguous(path, `${places} have day and month in different orders: ${advice}`);
  }
}
