import type { ReadOptions } from "../options.ts";
import { isClock, isDate, isDay, isHalfOfDay, isoOf, monthOf } from "./dates.ts";
import { timePattern } from "./time-pattern.ts";
import { zoneInHeader, zoneSuffix } from "./zones.ts";

/* Finds the columns that form a row's time. A header suggests a column, and its values must confirm it. */

const PART_NAMES = {
  year: /^(?:years?|yr|yy|yyyy|jahr|ann[ée]e|a[ñn]o|anno|年)$/,
  month: /^(?:months?|mon|mo|mnth|mm|monat|mois|mes|月)$/,
  day: /^(?:days?|dy|dd|da|day ?of ?month|tag|jour|d[ií]a|日)$/,
  dayOfYear: /^(?:doy|[jy]day|jd|day ?of ?(?:the )?year|julian ?(?:day|date)?)$/,
  hour: /^(?:hours?|hrs?|hh|he|hour ?(?:of ?day|ending)|stunde|heure|hora|时|時)$/,
  hhmm: /^(?:time|hour|hhmm|hrmn|hour.?min(?:ute)?)$/,
  hhmmss: /^(?:time|(?:uhr)?zeit|hhmmss)$/,
  minute: /^(?:minutes?|mins?|mn|mi|mm|minuto|分)$/,
  second: /^(?:seconds?|secs?|ss|sekunde|秒)$/,
  millisecond: /^(?:milliseconds?|msec|millitm)$/,
} as const;
/** Headers that may also name measurements: rain in mm, a minimum, hours of sunshine. */
const AMBIGUOUS_PART = /^(?:days|hours|hrs|he|minutes|mins?|mm|seconds|secs|ss|time|(?:uhr)?zeit)$/;
const CLOCK_NAME =
  /^(?:(?:local|utc|gmt|start|log|sample|reading) ?)?(?:time(?: ?stamp| of day)?|hour|(?:uhr)?zeit|heure|h?ora|tij?d|klo|czas|clock|hh.?mm.*|时间|時刻|時間)?$/;
/** `half` is AM or PM. */
export type Role = keyof typeof PART_NAMES | "date" | "clock" | "half" | "zone";
/** The column index of each part of a time. `date` may also hold a complete time or a number. */
export type Roles = { readonly [role in Role]?: number | undefined };

export interface TimeColumns {
  readonly roles: Roles;
  /** With --time-format, the columns that are joined with spaces instead. */
  readonly joined?: readonly number[];
}

/** In order of preference. */
const TIME_NAMES = [
  /^time$/i,
  /^(?:time_?stamp|date[ _/]?time|ts|zeit|zeitstempel|时间)$/i,
  /^(?:date|datum|day|日期)$/i,
];
const TIME_WORD = /time|date|datum|zeit|epoch|elapsed|yyyymmdd|fecha|heure|hora|^(?:t|dt|secs?|seconds|millis|unix)$/;
const TYPED = /\((?:BOOLEAN|INT32|INT64|FLOAT|DOUBLE|TEXT|STRING|DATE|TIMESTAMP|BLOB)\)$/;
const ZONE_NAME = /^(?:tz|tz cd|time ?zone|utc ?offset)$/;
const PACKED_DAY = /^(?:1[89]|2[01])\d\d(?:0[1-9]|1[0-2])(?:0[1-9]|[12]\d|3[01])$/;
const NUMBER = /^[+-]?\d+(?:[.,]\d+)?$/;
/** Only this many columns are searched for dates. */
const MAX_SEARCHED = 1000;
const ROWS_TESTED = 30;

/** A header and the first rows below it. All fields are trimmed. */
export interface Table {
  readonly names: readonly string[];
  readonly rows: readonly (readonly string[])[];
  /** The columns that name a row's device or measurement. */
  readonly keys?: readonly number[];
}

/** Lowercases a header and strips a bracketed unit or a time zone. */
function bare(name: string): string {
  return name
    .slice(0, 100)
    .toLowerCase()
    .replace(/^#\s*|\s*[([].*$/g, "")
    .replaceAll("_", " ")
    .replace(/\s*[([].*$| (?:utc|gmt|lst|local)$/, "");
}

/** Returns the columns with a common time header, in order of preference. */
export function namedTimes(names: readonly string[]): readonly number[] {
  const plain = names.map((name) => name.replace(/\((?:INT64|TIMESTAMP)\)$/, ""));
  return TIME_NAMES.map((form) => plain.findIndex((name) => form.test(name))).filter((at) => at >= 0);
}

/** True when a name suggests a time or its year. */
export function suggestsTime(name: string): boolean {
  const word = bare(name);
  return TIME_WORD.test(word) || [PART_NAMES.year, PART_NAMES.month, PART_NAMES.dayOfYear].some((is) => is.test(word));
}

/** True for `Time`, and false for `Sunrise`. */
export const namesClock = (name: string): boolean => CLOCK_NAME.test(bare(name));

/** The words that name a moment. After others, as in `Run time`, the column may be a duration. */
const MOMENT = /^(?:from|to|start|begin|end|reading|van|tot|von|bis|)$/;

/** True for headers that differ only in the words for date and time, such as `From (date)` and `From (time)`. */
function arePair(dateName: string, clockName: string): boolean {
  const without = (name: string, word: RegExp): string | undefined => {
    const text = name.slice(0, 100).toLowerCase();
    return word.test(text) ? text.replace(word, "").replaceAll(/[^\p{L}\d]/gu, "") : undefined;
  };
  const rest = without(dateName, /date|datum|data|fecha/);
  return (
    rest !== undefined &&
    MOMENT.test(rest) &&
    rest === without(clockName, /time|tijd(?:stip)?|(?:uhr)?zeit|heure|h?ora/)
  );
}

/** Returns the column after the time columns if only its ambiguous header kept it from being one of them. */
export function doubtfulPart({ names, rows }: Table, { roles }: TimeColumns): number | undefined {
  const at = Math.max(...positionsOf({ roles })) + 1;
  const [row = []] = rows;
  const [word, text] = [bare(names[at] ?? ""), row[at] ?? ""];
  if ((roles.clock ?? roles.hhmm ?? roles.hhmmss ?? roles.minute) !== undefined) return undefined;
  if (roles.hour !== undefined) return PART_NAMES.minute.test(word) && /^[0-5]?\d$/.test(text) ? at : undefined;
  const hasDays = roles.date === undefined ? roles.day !== undefined : isDay(row[roles.date] ?? "");
  return hasDays && isClock(text) ? at : undefined;
}

/** Returns the indexes of the time columns. A time zone column is excluded, because it is also stored as a series. */
export function positionsOf({ roles: { zone: _, ...roles }, joined }: TimeColumns): readonly number[] {
  return joined ?? Object.values(roles).filter((at) => at !== undefined);
}

/** pandas writes day 13 as 13.0 in a column with missing values. */
export const withoutZeros = (text: string) => text.replace(/^(\d+)[.,]0+$/, "$1");
export const numberOf = (text: string) => (NUMBER.test(text) ? Number(text.replace(",", ".")) : Number.NaN);
const within = (least: number, most: number) => (text: string) => numberOf(text) >= least && numberOf(text) <= most;

class Finder {
  readonly #table: Table;
  readonly #options: ReadOptions;
  /** The candidate columns. */
  readonly #open: readonly number[];
  readonly #words: ReadonlyMap<number, string>;
  /** The user listed the columns with --time-column. */
  readonly #isListed: boolean;

  constructor(table: Table, options: ReadOptions, listed?: readonly number[]) {
    const { names } = table;
    this.#table = table;
    this.#options = options;
    this.#isListed = listed !== undefined;
    this.#open = listed ?? [...names.keys()].filter((at) => !names[at]?.startsWith("root.")).slice(0, MAX_SEARCHED);
    this.#words = new Map(this.#open.map((at) => [at, bare(names[at] ?? "")]));
  }

  #values(at: number, rows = this.#table.rows): readonly string[] {
    return rows.map((row) => row[at] ?? "").filter((text) => text !== "");
  }

  /** Whether most of a column's first values pass the test. */
  #holds(at: number, test: (text: string) => boolean): boolean {
    const values = this.#values(at, this.#table.rows.slice(0, ROWS_TESTED));
    return values.filter((text) => test(text)).length * 2 > values.length;
  }

  #part(role: keyof typeof PART_NAMES, test: (text: string) => boolean, among = this.#open): number | undefined {
    const passes = (text: string) => test(withoutZeros(text));
    return among.find((at) => PART_NAMES[role].test(this.#words.get(at) ?? "") && this.#holds(at, passes));
  }

  find(): Roles | undefined {
    const named = namedTimes(this.#table.names).filter((at) => !this.#isListed || this.#open.includes(at));
    const parts = this.#parts();
    const isPart = (at: number) => Object.values(parts ?? {}).includes(at);
    const { unit, start, dates } = this.#options;
    const { names } = this.#table;
    // Types in the header or a Device column show that the file was written for this importer.
    const isOurs = names.includes("Time") && (names[1] === "Device" || names.some((name) => TYPED.test(name)));
    const takesNumbers = isOurs || unit !== undefined || start !== undefined || dates === "spreadsheet";
    for (const at of named.filter((one) => !isPart(one))) {
      const found = this.from(at);
      if (found !== undefined) return found;
      const isTime = takesNumbers ? within(-Infinity, Infinity) : (text: string) => Math.abs(numberOf(text)) >= 1e8;
      if (this.#holds(at, isTime)) return { date: at };
    }
    const dated = this.#open.filter((at) => this.#holds(at, isDate));
    const [first] = dated;
    if (first !== undefined) return this.from(first);
    if (parts !== undefined) return parts;
    const suggested = [...named, ...this.#open.filter((at) => TIME_WORD.test(this.#words.get(at) ?? ""))];
    const joined = suggested.map((at) => this.from(at)).find((roles) => roles !== undefined);
    const date = suggested.find((at) => this.#holds(at, (text) => NUMBER.test(text) || isClock(text)));
    const year = date === undefined ? this.#part("year", within(1000, 9999)) : undefined;
    return joined ?? ((date ?? year) === undefined ? undefined : { date: date ?? year });
  }

  /** Finds all parts of the time, given a column of dates or times of day. */
  from(at: number): Roles | undefined {
    if (this.#holds(at, isClock) || (!this.#holds(at, isDate) && this.#hasDottedClocks(at))) {
      const days = this.#open.filter((one) => this.#holds(one, (text) => isDay(text)));
      const packed = this.#open.filter((one) => this.#isPackedDay(one));
      const date = days.includes(at - 1) ? at - 1 : (days[0] ?? packed[0]);
      return date === undefined ? undefined : this.#withSuffixes({ date, ...this.#clockAt(at) }, at);
    }
    const isPacked = this.#isPackedDay(at);
    if (!isPacked && !this.#values(at, this.#table.rows.slice(0, ROWS_TESTED)).some(isDate)) return undefined;
    const hasDays =
      isPacked ||
      this.#values(at, this.#table.rows.slice(0, ROWS_TESTED)).every((text) => isDay(text) || !isDate(text));
    if (!hasDays) return this.#withSuffixes({ date: at }, at);
    const days = this.#values(at);
    const clock = this.#timeOfDay([at], this.#isListed || new Set(days).size < days.length);
    if (clock === undefined) return isPacked ? undefined : { date: at };
    return this.#withSuffixes({ date: at, ...clock }, clock.clock);
  }

  #isPackedDay(at: number): boolean {
    return this.#holds(at, (text) => PACKED_DAY.test(text));
  }

  /** Detects times of day such as `18.30`. Half hours written as 18.50 are decimal hours instead. */
  #hasDottedClocks(at: number): boolean {
    const values = this.#values(at);
    const isNamed = /^(?:time|zeit|uhrzeit|ora|heure|hora|tid|klo)$/.test(this.#words.get(at) ?? "");
    const mayBeDecimal = values.some((text) => text.endsWith(".50")) && values.every((text) => /\.[05]0$/.test(text));
    return isNamed && !mayBeDecimal && values.length > 0 && values.every((text) => /^[012]?\d\.[0-5]\d$/.test(text));
  }

  #clockAt(clock: number): Roles {
    const hasNoFraction = this.#holds(clock, (text) => /^\d+:\d\d:\d\d$/.test(text));
    return { clock, millisecond: hasNoFraction ? this.#part("millisecond", within(0, 999), [clock + 1]) : undefined };
  }

  /**
   * Whether the times in the `coarse` columns repeat, and this column counts up or down within each repeat, which a
   * measurement would not. False if an identifier column already distinguishes the same rows.
   */
  #refines(coarse: readonly number[], at: number): boolean {
    const { rows } = this.#table;
    const rank = (text = "") => (isClock(text) ? Date.parse(isoOf(`2000-01-01 ${text}`, "ymd") ?? "") : numberOf(text));
    const labels = this.#open.filter((one) => /^\p{L}/u.test(rows[0]?.[one] ?? ""));
    const steps: (readonly [before: readonly string[], row: readonly string[]])[] = [];
    let [times, rising] = [0, 0];
    for (const [i, row] of rows.entries()) {
      const before = rows[i - 1];
      if (before === undefined || coarse.some((one) => row[one] !== before[one])) times++;
      else if (row[at] !== before[at]) {
        steps.push([before, row]);
        if (rank(row[at]) > rank(before[at])) rising++;
      }
    }
    const isOrdered = Math.max(rising, steps.length - rising) * 10 >= steps.length * 9;
    const isLabelled = labels.some((one) => steps.every(([before, row]) => before[one] !== row[one]));
    return steps.length > 0 && steps.length * 2 >= times && isOrdered && !isLabelled;
  }

  /**
   * Whether a tenth of the rows would overwrite another without this time of day. With one row a day for each series,
   * it stays a series of its own, so that the file has the timestamps that 0.5.0 gave it.
   */
  #separatesRows(date: readonly number[], clock: number): boolean {
    const { rows, keys = [] } = this.#table;
    const distinct = (columns: readonly number[]): number =>
      new Set(rows.map((row) => JSON.stringify(columns.map((at) => row[at])))).size;
    return (distinct([...keys, ...date, clock]) - distinct([...keys, ...date])) * 10 >= rows.length;
  }

  /** False for a column that is named like a part of the time but is more likely a measurement. */
  #isPart(coarse: readonly number[], at: number): boolean {
    const [word = "", before = ""] = [this.#words.get(at), this.#words.get(at - 1)];
    if (this.#isListed || !AMBIGUOUS_PART.test(word)) return true;
    const continuesPattern = /^(?:hh mm|mm ss|mi ss|months days)$/.test(`${before} ${word}`);
    return continuesPattern || this.#values(at).some((text) => /^0\d/.test(text)) || this.#refines(coarse, at);
  }

  /** Finds a date's time of day: in the next column or, with `anywhere`, in any column with a matching header. */
  #timeOfDay(date: readonly number[], anywhere: boolean): Roles | undefined {
    const nextAt = (date.at(-1) ?? 0) + 1;
    const others = this.#open.filter((at) => !date.includes(at));
    const next = others.filter((at) => at === nextAt);
    const among = anywhere ? [...next, ...others] : next;
    const nameOf = (at: number) => this.#table.names[at] ?? "";
    const isNamed = (at: number) =>
      this.#isListed ||
      (namesClock(nameOf(at)) && (at === nextAt || this.#words.get(at) !== "")) ||
      (arePair(nameOf(nextAt - 1), nameOf(at)) && this.#separatesRows(date, at));
    const clock = among.find(
      (at) =>
        (at === nextAt || isNamed(at)) &&
        (this.#holds(at, isClock) || this.#hasDottedClocks(at)) &&
        (isNamed(at) || this.#refines(date, at)),
    );
    if (clock !== undefined) return this.#clockAt(clock);
    const hhmmss = this.#packedClock("hhmmss", 6, among);
    if (hhmmss !== undefined && this.#isPart(date, hhmmss)) return { hhmmss };
    const hhmm = this.#packedClock("hhmm", 4, among);
    return hhmm === undefined ? this.#clockParts(date, among) : { hhmm };
  }

  #packedClock(role: "hhmm" | "hhmmss", digits: number, among: readonly number[]): number | undefined {
    const at = this.#part(role, (text) => /^\d+$/.test(text) && text.length <= digits, among);
    const values = at === undefined ? [] : this.#values(at).map(withoutZeros);
    const packed = values.filter((text) => /^\d+$/.test(text));
    const isValid = (text: string) => /^(?:(?:[01]\d|2[0-3])(?:[0-5]\d)+|240+)$/.test(text.padStart(digits, "0"));
    return packed.every(isValid) && packed.some((text) => text.length > digits - 2) ? at : undefined;
  }

  /** Finds separate columns for hour, minute and second. */
  #clockParts(date: readonly number[], among: readonly number[]): Roles | undefined {
    const found: number[] = [];
    const isSixtieth = (text: string) => /^[0-5]?\d$/.test(text);
    const tests = { hour: within(0, 24), minute: isSixtieth, second: within(0, 60), millisecond: within(0, 999) };
    for (const role of ["hour", "minute", "second", "millisecond"] as const) {
      const last = found.at(-1);
      const free = among.filter((at) => !found.includes(at));
      const open = last === undefined || this.#isListed ? free : [last + 1];
      // The columns of --time-column are assigned in order, whatever their headers.
      const fits = (at: number) => this.#isListed && this.#values(at).map(withoutZeros).every(tests[role]);
      const at = this.#part(role, tests[role], open) ?? free.slice(0, 1).find(fits);
      if (at === undefined) break;
      found.push(at);
    }
    const count = found.findLastIndex((at, i) => this.#isPart([...date, ...found.slice(0, i)], at)) + 1;
    const [hour, minute, second, millisecond] = found.slice(0, count);
    return hour === undefined ? undefined : { hour, minute, second, millisecond };
  }

  /** Finds separate columns for year, month and day, or for year and day of the year. */
  #parts(): Roles | undefined {
    const year = this.#part("year", (text) => /^(?:\d{4}|\d\d?)$/.test(text));
    // No date order puts the month last, so `mm` after year and day is rainfall or a minute.
    const dayAt = this.#part("day", within(1, 367)) ?? Infinity;
    const open = this.#open.filter((at) => this.#words.get(at) !== "mm" || at < Math.max(year ?? Infinity, dayAt));
    const month = this.#part("month", (text) => monthOf(text) >= 1 && monthOf(text) <= 12, open);
    const coarse = [year, month].filter((at) => at !== undefined);
    const named = this.#part("day", within(1, month === undefined ? 367 : 31));
    const anyDay = named !== undefined && this.#isPart(coarse, named) ? named : undefined;
    const [day, lateDay] = month === undefined ? [undefined, anyDay] : [anyDay, undefined];
    const isDayOfYear = lateDay !== undefined && year !== undefined && this.#values(lateDay).some(within(32, 367));
    const dayOfYear =
      day === undefined ? (this.#part("dayOfYear", within(1, 367)) ?? (isDayOfYear ? lateDay : undefined)) : undefined;
    const last = day ?? dayOfYear;
    if (last === undefined) return year === undefined || month === undefined ? undefined : { year, month };
    const date = dayOfYear === undefined ? { year, month, day } : { year, dayOfYear };
    const used = [year, dayOfYear === undefined ? month : undefined, last].filter((at) => at !== undefined);
    return this.#withSuffixes({ ...date, ...this.#timeOfDay(used, true) }, undefined);
  }

  /** Finds the AM/PM column, if the times use a 12-hour clock without their own suffix. */
  #halfOf({ date, clock, hhmm, hhmmss, hour }: Roles): number | undefined {
    const [packed, scale] = hhmmss === undefined ? [hhmm, 100] : [hhmmss, 10_000];
    const hourOf = (text: string) =>
      (packed ?? hour) === undefined
        ? Number(/(?:^|[ T])(\d\d?)[:.]\d\d(?::[\d:.,]+|\.\d\d(?:[.,]\d+)?)?$/.exec(text)?.[1])
        : numberOf(text) / (packed === undefined ? 1 : scale);
    const at = clock ?? packed ?? hour ?? date;
    if (at === undefined || !this.#holds(at, (text) => hourOf(text) < 13)) return undefined;
    if (this.#values(at).some((text) => hourOf(text) >= 13)) return undefined;
    return [at + 1, ...this.#open].find((one) => this.#open.includes(one) && this.#holds(one, isHalfOfDay));
  }

  /** Adds the AM/PM and time zone columns. The latter must follow the time, and no other zone may be given. */
  #withSuffixes(time: Roles, clockAt: number | undefined): Roles {
    const roles = { ...time, half: this.#halfOf(time) };
    if (clockAt === undefined || this.#options.zone !== undefined) return roles;
    const zone = roles.half === clockAt + 1 ? clockAt + 2 : clockAt + 1;
    const hasZones =
      ZONE_NAME.test(this.#words.get(zone) ?? "") &&
      this.#holds(zone, (text) => zoneSuffix(text) !== undefined) &&
      this.#holds(clockAt, (text) => /(?:^|[ T])\d\d?:[\d:.]+$/.test(text)) &&
      zoneInHeader(this.#table.names[clockAt] ?? "") === undefined;
    return hasZones ? { ...roles, zone } : roles;
  }
}

const MAX_JOINED = 7;

/** `listed` holds the columns of --time-column. Returns undefined if no column holds times. */
export function timeColumnsOf(table: Table, options: ReadOptions, listed?: readonly number[]): TimeColumns | undefined {
  if (options.timeFormat !== undefined) {
    const joined = listed ?? matching(table, options.timeFormat, options.year);
    return joined === undefined ? undefined : { roles: {}, joined };
  }
  if (listed === undefined) {
    const roles = new Finder(table, options).find();
    return roles === undefined ? undefined : { roles };
  }
  const [date = 0] = listed;
  if (listed.length === 1) return { roles: new Finder(table, options).from(date) ?? { date } };
  const roles = new Finder(table, options, listed).find() ?? {};
  return positionsOf({ roles }).length === listed.length ? { roles } : { roles: {}, joined: listed };
}

/** Finds adjacent columns whose values match the pattern, starting with those that have a time header. */
function matching({ names, rows }: Table, format: string, year: string | undefined): readonly number[] | undefined {
  const pattern = timePattern(format, year);
  const tested = rows.slice(0, ROWS_TESTED);
  const all = [...names.keys()].slice(0, MAX_SEARCHED);
  for (const from of [...namedTimes(names), ...all.filter((at) => suggestsTime(names[at] ?? "")), ...all])
    for (let count = 1; count <= Math.min(MAX_JOINED, names.length - from); count++) {
      const matches = tested.filter((row) => pattern(row.slice(from, from + count).join(" ")) !== undefined);
      if (matches.length * 2 > tested.length) return Array.from({ length: count }, (_, i) => from + i);
    }
  return undefined;
}
