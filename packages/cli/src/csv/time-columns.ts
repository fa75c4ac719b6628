import { dateOfDayOfYear, fullYear, isClock, isDate, isDay, monthOf, two } from "./dates.ts";
import type { ReadOptions } from "./options.ts";
import { timePattern } from "./time-pattern.ts";
import { zoneInHeader, zoneSuffix } from "./zones.ts";

/* Finds the columns that make the time of a row. A header suggests a column, and its values have to confirm it. */

const PART_NAMES = {
  year: /^(?:year|yr|yy|yyyy|jahr|ann[ée]e|a[ñn]o|anno|年)$/,
  month: /^(?:month|mon|mo|mnth|mm|monat|mois|mes|月)$/,
  day: /^(?:day|dy|dd|da|day ?of ?month|tag|jour|d[ií]a|日)$/,
  dayOfYear: /^(?:doy|[jy]day|jd|day ?of ?(?:the )?year|julian ?(?:day|date)?)$/,
  hour: /^(?:hour|hr|hh|hour ?(?:of ?day|ending)|stunde|heure|hora|时|時)$/,
  hhmm: /^(?:time|hour|hhmm|hrmn|hour.?min(?:ute)?)$/,
  minute: /^(?:minute|min|mn|mi|mm|minuto|分)$/,
  second: /^(?:second|sec|ss|sekunde|秒)$/,
  millisecond: /^(?:milliseconds?|msec|millitm)$/,
} as const;
export type Role = keyof typeof PART_NAMES | "date" | "clock" | "zone";
/** The position of each part of a time. `date` may also hold a whole time, or a number. */
export type Roles = { readonly [role in Role]?: number | undefined };

export interface TimeColumns {
  readonly roles: Roles;
  /** Columns that are joined with spaces instead, for --time-format. */
  readonly joined?: readonly number[];
}

/** The better names come first. */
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
/** The content of columns beyond these is not searched for dates. */
const MAX_SEARCHED = 1000;
const ROWS_TESTED = 30;

/** A header and the first rows below it. All fields are trimmed. */
export interface Table {
  readonly names: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/** Lower case, without a unit in brackets or a zone. */
function bare(name: string): string {
  return name
    .slice(0, 100)
    .toLowerCase()
    .replace(/^#\s*|\s*[([].*$/g, "")
    .replaceAll("_", " ")
    .replace(/\s*[([].*$| (?:utc|gmt|lst|local)$/, "");
}

/** The columns with one of the usual names of a time, the better names first. */
export function namedTimes(names: readonly string[]): readonly number[] {
  const plain = names.map((name) => name.replace(/\((?:INT64|TIMESTAMP)\)$/, ""));
  return TIME_NAMES.map((form) => plain.findIndex((name) => form.test(name))).filter((at) => at >= 0);
}

/** True when a name suggests a time or its year. */
export function suggestsTime(name: string): boolean {
  const word = bare(name);
  return TIME_WORD.test(word) || [PART_NAMES.year, PART_NAMES.month, PART_NAMES.dayOfYear].some((is) => is.test(word));
}

/** The positions of the columns that are no series. A column of zones remains one. */
export function positionsOf({ roles: { zone: _, ...roles }, joined }: TimeColumns): readonly number[] {
  return joined ?? Object.values(roles).filter((at) => at !== undefined);
}

/** pandas writes the day 13 as 13.0 in a column that has gaps. */
const withoutZeros = (text: string) => text.replace(/^(\d+)[.,]0+$/, "$1");
const numberOf = (text: string) => (NUMBER.test(text) ? Number(text.replace(",", ".")) : Number.NaN);
const within = (least: number, most: number) => (text: string) => numberOf(text) >= least && numberOf(text) <= most;

class Finder {
  readonly #table: Table;
  readonly #options: ReadOptions;
  /** The columns that may be used. */
  readonly #open: readonly number[];
  readonly #words: ReadonlyMap<number, string>;
  /** The user has listed the columns. */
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

  /** True when most of the first values of a column pass. */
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
    // Types in the header, or a column Device, show that the file was written for this import.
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

  /** The time to which a column of dates, or of times of day, belongs. */
  from(at: number): Roles | undefined {
    if (this.#holds(at, isClock) || (!this.#holds(at, isDate) && this.#hasDottedClocks(at))) {
      const days = this.#open.filter((one) => this.#holds(one, (text) => isDay(text)));
      const packed = this.#open.filter((one) => this.#isPackedDay(one));
      const date = days.includes(at - 1) ? at - 1 : (days[0] ?? packed[0]);
      return date === undefined ? undefined : this.#withZone({ date, ...this.#clockAt(at) }, at);
    }
    const isPacked = this.#isPackedDay(at);
    if (!isPacked && !this.#values(at, this.#table.rows.slice(0, ROWS_TESTED)).some(isDate)) return undefined;
    const hasDays =
      isPacked ||
      this.#values(at, this.#table.rows.slice(0, ROWS_TESTED)).every((text) => isDay(text) || !isDate(text));
    if (!hasDays) return this.#withZone({ date: at }, at);
    const days = this.#values(at);
    const clock = this.#timeOfDay(at, this.#isListed || new Set(days).size < days.length);
    if (clock === undefined) return isPacked ? undefined : { date: at };
    return this.#withZone({ date: at, ...clock }, clock.clock);
  }

  #isPackedDay(at: number): boolean {
    return this.#holds(at, (text) => PACKED_DAY.test(text));
  }

  /** `18.30`. Half hours that are written as 18.50 are decimal hours. */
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

  /** The time of day that belongs to a date: in the next column or, with `anywhere`, in one whose name says so. */
  #timeOfDay(dateAt: number, anywhere: boolean): Roles | undefined {
    const next = this.#open.includes(dateAt + 1) ? [dateAt + 1] : [];
    const among = anywhere ? [...next, ...this.#open.filter((at) => at !== dateAt)] : next;
    const isNamed = (at: number) =>
      this.#isListed || /^(?:time|hour|(?:uhr)?zeit|hh.?mm.*)$/.test(this.#words.get(at) ?? "");
    const clock = among.find(
      (at) => (at === dateAt + 1 || isNamed(at)) && (this.#holds(at, isClock) || this.#hasDottedClocks(at)),
    );
    if (clock !== undefined) return this.#clockAt(clock);
    const hhmm = this.#part("hhmm", (text) => /^\d{1,4}$/.test(text), among);
    const packed =
      hhmm === undefined
        ? []
        : this.#values(hhmm)
            .map(withoutZeros)
            .filter((text) => /^\d+$/.test(text));
    const isValid = packed.every((text) => Number(text) <= 2400 && Number(text) % 100 < 60);
    if (isValid && packed.some((text) => text.length > 2)) return { hhmm };
    const hour = this.#part("hour", within(0, 24), among);
    if (hour === undefined) return undefined;
    const after = (at: number | undefined) => (at === undefined ? [] : this.#isListed ? this.#open : [at + 1]);
    // Beside a column Max, Min is a minimum.
    const isMinimum = this.#words.get(hour + 1) === "min" && [...this.#words.values()].includes("max");
    const isMinute = (text: string) => /^[0-5]?\d$/.test(text);
    const minute = isMinimum
      ? undefined
      : this.#part(
          "minute",
          isMinute,
          after(hour).filter((at) => at > hour || this.#words.get(at) !== "mm"),
        );
    const second = this.#part("second", within(0, 60), after(minute));
    return { hour, minute, second, millisecond: this.#part("millisecond", within(0, 999), after(second)) };
  }

  /** Year, month and day, or year and day of the year, in columns of their own. */
  #parts(): Roles | undefined {
    const year = this.#part("year", (text) => /^(?:\d{4}|\d\d?)$/.test(text));
    const month = this.#part("month", (text) => monthOf(text) >= 1 && monthOf(text) <= 12);
    const day = month === undefined ? undefined : this.#part("day", within(1, 31));
    const lateDay = month === undefined ? this.#part("day", within(1, 367)) : undefined;
    const isDayOfYear = lateDay !== undefined && year !== undefined && this.#values(lateDay).some(within(32, 367));
    const dayOfYear =
      day === undefined ? (this.#part("dayOfYear", within(1, 367)) ?? (isDayOfYear ? lateDay : undefined)) : undefined;
    const last = day ?? dayOfYear;
    if (last === undefined) return year === undefined || month === undefined ? undefined : { year, month };
    const date = dayOfYear === undefined ? { year, month, day } : { year, dayOfYear };
    return { ...date, ...this.#timeOfDay(last, true) };
  }

  /** A column of zones counts when it follows the time, and nothing else names a zone. */
  #withZone(roles: Roles, clockAt: number | undefined): Roles {
    if (clockAt === undefined || this.#options.zone !== undefined) return roles;
    const hasZones =
      ZONE_NAME.test(this.#words.get(clockAt + 1) ?? "") &&
      this.#holds(clockAt + 1, (text) => zoneSuffix(text) !== undefined) &&
      this.#holds(clockAt, (text) => /(?:^|[ T])\d\d?:[\d:.]+$/.test(text)) &&
      zoneInHeader(this.#table.names[clockAt] ?? "") === undefined;
    return hasZones ? { ...roles, zone: clockAt + 1 } : roles;
  }
}

const MAX_JOINED = 7;

/** `listed`: the columns of --time-column. Undefined when no columns hold times. */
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

/** The adjacent columns whose values match the pattern. Columns with the name of a time are tried first. */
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

/** Returns what gives the time of a row as one text. Parts that make no time give a text that is none. */
export function timeJoiner({ roles, joined }: TimeColumns, year = ""): (fields: readonly string[]) => string {
  if (joined !== undefined) return (fields) => joined.map((at) => fields[at]?.trim() ?? "").join(" ");
  const used = Object.values(roles).filter((at) => at !== undefined);
  const { date } = roles;
  if (date !== undefined && used.length === 1) return (fields) => fields[date]?.trim() ?? "";
  return (fields) => {
    const part = (role: Role) => {
      const at = roles[role];
      const field = at === undefined ? undefined : fields[at]?.trim() || "?";
      return field === undefined || role === "clock" ? field : withoutZeros(field);
    };
    const text = [part("date") ?? dateOf(part, year), clockOf(part), part("zone")];
    return text.filter((piece) => piece !== undefined).join(" ");
  };
}

type Parts = (role: Role) => string | undefined;

function dateOf(part: Parts, givenYear: string): string {
  const year = part("year") ?? givenYear;
  const dayOfYear = part("dayOfYear");
  if (dayOfYear !== undefined)
    return dateOfDayOfYear(year, Math.floor(numberOf(dayOfYear))) ?? `day ${dayOfYear} of ${year}`;
  const month = part("month") ?? "";
  return `${/^\d+$/.test(year) ? fullYear(year) : year}-${two(monthOf(month) || month)}-${two(part("day") ?? 1)}`;
}

function clockOf(part: Parts): string | undefined {
  const [clock, hhmm, hour, minute, second] = [
    part("clock"),
    part("hhmm"),
    part("hour"),
    part("minute"),
    part("second"),
  ];
  const milliseconds = part("millisecond")?.padStart(3, "0");
  const fraction = milliseconds === undefined ? "" : `.${milliseconds}`;
  if (clock !== undefined) return clock + fraction;
  if (hhmm !== undefined) return hhmm.padStart(4, "0").replace(/..$/, ":$&");
  if (minute !== undefined)
    return `${two(hour ?? "")}:${two(minute)}:${(second ?? "00").replace(/^\d(?!\d)/, "0$&")}${fraction}`;
  // Hours and days of the year may have a fraction, which is seldom exact.
  const hours = hour === undefined ? (numberOf(part("dayOfYear") ?? "") % 1) * 24 : numberOf(hour);
  if (Number.isNaN(hours)) return hour;
  const seconds = Math.round(hours * 3600);
  return `${two(Math.floor(seconds / 3600))}:${two(Math.floor(seconds / 60) % 60)}:${two(seconds % 60)}`;
}
