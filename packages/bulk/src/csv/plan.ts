import { counted, listed, type Precision } from "@ringtide/common";
import { isFixedOffset } from "@ringtide/sql";
import type { Extents } from "./checks/extents.ts";
import { RowOrder } from "./checks/row-order.ts";
import { keyOf, type Titles, titlesOf } from "./columns/column-headers.ts";
import type { ColumnSurvey } from "./columns/column-survey.ts";
import { type PlannedColumn, ValueSurvey } from "./columns/planned-columns.ts";
import { type DateOrder, type ReadOptions, Refusal, shown } from "./options.ts";
import {
  columnList,
  columnText,
  hasReasons,
  headerAdvice,
  type Layout,
  MAX_COLUMNS,
  timeTextOf,
  tooWide,
} from "./parsing/layout.ts";
import { layoutWithQuotes } from "./parsing/quote-detection.ts";
import { type Decided, decidedIn } from "./parsing/reason-header.ts";
import { flagsToRecord } from "./parsing/recorded-flags.ts";
import { type CsvRecord, isBlank, recordsOf } from "./parsing/records.ts";
import { ambiguous, encodingOf, type TextFile, unreadable } from "./parsing/text-file.ts";
import { doubtfulPart, namesClock, positionsOf } from "./times/time-columns.ts";
import { type TimeForm, TimeReader } from "./times/time-reader.ts";
import { isLikelyUnixTime, TimeSurvey } from "./times/time-survey.ts";
import { zoneInHeader } from "./times/zones.ts";

/* The first pass over a file. It makes all decisions that apply to every row, before any row is written. */

export interface Plan extends Titles {
  readonly file: TextFile;
  readonly layout: Layout;
  /** The user's options, plus those implied by the header. */
  readonly options: ReadOptions;
  /** The series of all columns. With --measurement-column, those of all measurements. */
  readonly columns: readonly PlannedColumn[];
  /** Keyed by the value in the measurement column, or by "" if there is no such column. */
  readonly columnsByMeasurement: ReadonlyMap<string, readonly PlannedColumn[]>;
  readonly times: TimeForm;
  /** The number of rows that have a time. */
  readonly rows: number;
  /** The timestamps of each series strictly increase, so there are no duplicates. */
  readonly isAscending: boolean;
  readonly extents: Extents;
  /** The time zone of dates without an offset, if there are any and neither the user nor the file names it. */
  readonly assumedZone: string | undefined;
  /** The formats detected in the entire file, which its rejected rows alone may not reveal. */
  readonly decided: Decided;
  /** The marks such as `-` that are read as null without --null. */
  readonly nullMarks: readonly string[];
}

export interface FirstPlan extends Plan {
  /**
   * Returns the plan in which the marks among numbers are null, in all columns or `only` in some. It replaces this one,
   * whose statistics it changes.
   */
  readonly withNullMarks: (only?: ReadonlySet<ColumnSurvey>) => Plan;
}

/** Unlike options, these apply only to a file that does not say otherwise. */
export interface Defaults {
  readonly into?: string | undefined;
  readonly zone?: string;
  /** Marks such as `-` among numbers are null, even if their series exist. */
  readonly hasNullMarks?: true | undefined;
}

export interface PlanParts {
  readonly options: ReadOptions;
  readonly defaults?: Defaults | undefined;
  /** The location of the text, if that is not the file's name. */
  readonly storedAt?: string;
  readonly precision: Precision;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
  /** Reports the number of bytes read so far. */
  readonly passed: (bytes: number) => void;
  /** Called once the encoding is known. */
  readonly opened?: ((file: TextFile) => Promise<void>) | undefined;
}

/** Importing again with other flags does not replace the rows that were misread. */
export const REDO = "delete the imported rows and import again with";

export async function textFileOf(
  path: string,
  { options, signal, say, storedAt = path }: PlanParts,
): Promise<TextFile> {
  const { encoding, notice } = await encodingOf(path, options.encoding, signal, storedAt);
  if (notice !== undefined) say(`${path}: ${notice}. If that is wrong, ${REDO} --encoding`);
  return { path, storedAt, encoding, signal };
}

/** Rejects with CSV_UNREADABLE or CSV_AMBIGUOUS if the file cannot be imported with these options. */
export async function planOf(file: TextFile, parts: PlanParts): Promise<FirstPlan> {
  const { precision, passed } = parts;
  const { path } = file;
  const say = (what: string) => parts.say(`${path}: ${what}`);
  const layout = await layoutWithQuotes(file, parts.options);
  if (layout.titles.fields.length > MAX_COLUMNS) throw tooWide(path, layout.titles);
  const titles = titlesOf(path, layout, parts.options);
  const header = positionsOf(layout.time).map((at) => layout.titles.fields[at]?.trim() ?? "");
  const zone = zoneInHeader(timeHeading(layout));
  const before = hasReasons(layout) ? decidedIn(layout.titles.fields) : undefined;
  const options = {
    ...parts.options,
    unit: parts.options.unit ?? timeUnitInHeader(layout, parts, say),
    dates: parts.options.dates ?? before?.dates,
    decimal: parts.options.decimal ?? before?.decimal,
    zone: parts.options.zone ?? before?.zone ?? zone?.zone,
  };
  describe(layout, titles, parts.options, say);
  requireYear(path, layout, options);
  const likelyZone = options.zone ?? defaultZone(layout, parts);
  const survey = new Survey(path, layout, titles, options, { precision, zone: likelyZone });
  for await (const records of recordsOf(file, layout.dialect, passed)) for (const record of records) survey.add(record);
  survey.check(say);
  const hasTypes = header[0] === "Time" && titles.columns.some(({ type }) => type !== undefined);
  const facts = {
    hasTicks: titles.isExported,
    hasTypes,
    header: header.join(","),
    column: header.length > 1 ? `columns ${shown(header.join(","))}` : columnText(layout, layout.timeAt),
    order: orderIn(timeHeading(layout)),
  };
  const times = survey.times.form(path, precision, facts);
  const { hasLocalTimes, nearZero } = survey.times;
  if (nearZero !== undefined && times.refusesSmall !== true && !times.hasDates && !titles.isExported)
    say(
      `times around 1970 among recent ones: ${nearZero}. If they are placeholders, delete these rows after the import`,
    );
  if (zone !== undefined && hasLocalTimes && before?.zone === undefined) checkZone(path, zone, parts.options.zone, say);
  const needsZone = hasLocalTimes || options.dates === "spreadsheet";
  // The user's own zone is a worse default than one that the file states. Without a default, it stays UTC, as in 0.5.0.
  if (needsZone && parts.defaults?.zone !== undefined) options.zone ??= zoneInPreamble(layout, say);
  const assumedZone = options.zone === undefined && needsZone ? (parts.defaults?.zone ?? "UTC") : undefined;
  options.zone ??= needsZone || options.start !== undefined ? parts.defaults?.zone : undefined;
  const decided = {
    dates: times.isOrderKnown ? times.order : undefined,
    zone: parts.options.zone === undefined && hasLocalTimes ? options.zone : undefined,
    roles: decidedRoles(layout),
    flags: flagsToRecord(parts.options),
  } as const;
  const order = survey.orderIn(times, options.zone ?? likelyZone);
  const base = { ...titles, file, layout, options, times, ...order, assumedZone };
  const planWith = (nullMarks: readonly string[]): Plan => {
    const columnsByMeasurement = survey.values.columns();
    const columns = [...columnsByMeasurement.values()].flat();
    const hasCommas = !survey.values.has("point") && columns.some(({ decimal }) => decimal === "comma");
    const decimal = hasCommas ? "comma" : undefined;
    return { ...base, columns, columnsByMeasurement, nullMarks, decided: { ...decided, decimal } };
  };
  return { ...planWith([]), withNullMarks: (only) => planWith(survey.values.readMarksAsNull(only)) };
}

/** Joins the headers and units of the time columns. */
function timeHeading({ titles, unitRows, time }: Layout): string {
  return [titles, ...unitRows].flatMap(({ fields }) => positionsOf(time).map((at) => fields[at] ?? "")).join(" ");
}

/** The zone that the local times get if neither the user nor the header names one. */
function defaultZone(layout: Layout, { defaults }: PlanParts): string | undefined {
  return defaults?.zone === undefined ? undefined : (zoneInPreamble(layout, () => {}) ?? defaults.zone);
}

const ZONE_LABEL = /^\W*(?:time.?zone|zeitzone)\b[\s"',;:=]*/i;

/**
 * Returns the zone in a line above the header, such as `time zone, UTC+0000`. The zone must be all that follows the
 * label: `(UTC+01:00) Amsterdam` and `GMT Standard Time` are names of zones with daylight saving time.
 */
function zoneInPreamble({ preamble }: Layout, say: (what: string) => void): string | undefined {
  const stated = preamble.find(({ text }) => ZONE_LABEL.test(text));
  const [value = ""] = stated?.text.replace(ZONE_LABEL, "").match(/^.*[^\s"',;]/) ?? [];
  const { text, zone } = zoneInHeader(value) ?? {};
  if (stated === undefined || text !== value || zone === undefined) return undefined;
  say(
    `dates are read in the time zone of line ${stated.line}: ${shown(stated.text)}. If that is wrong, ${REDO} --zone`,
  );
  return zone;
}

/** Returns the date order in a header such as `Date (MM/DD/YYYY)`. */
function orderIn(heading: string): DateOrder | undefined {
  if (/\bdd?[-/.]mm?[-/.]yy|\btt\.mm\.jj/i.test(heading)) return "dmy";
  if (/\bmm?[-/.]dd?[-/.]yy/i.test(heading)) return "mdy";
  return /yy[-/.]mm[-/.]dd/i.test(heading) ? "ymd" : undefined;
}

/** Returns the unit in a header such as `Time (sec)`, if it makes the first time a recent Unix timestamp. */
function timeUnitInHeader(
  layout: Layout,
  { options, precision }: PlanParts,
  say: (what: string) => void,
): ReadOptions["unit"] {
  const [, word = ""] = /[[(_](s|secs?|seconds|ms|us|ns)[\])]?$/i.exec(timeHeading(layout).trim()) ?? [];
  const unit = (["s", "ms", "us", "ns"] as const).find((one) => word.toLowerCase().startsWith(one));
  const [first] = layout.sample;
  if (unit === undefined || unit === precision || first === undefined) return undefined;
  if ((options.start ?? options.timeFormat ?? options.dates) !== undefined) return undefined;
  if (!isLikelyUnixTime(Number(timeTextOf(first, layout)), unit)) return undefined;
  say(`times are read as ${unit} since 1970, because of the header of ${columnText(layout, layout.timeAt)}`);
  return unit;
}

/** Returns the indexes that the time columns have in the rejected-rows file, unless their headers reveal them. */
function decidedRoles(layout: Layout): Decided["roles"] {
  const { date: _, clock, zone: __, ...others } = layout.time.roles;
  const isGuessedClock = clock !== undefined && !namesClock(layout.titles.fields[clock]?.trim() ?? "");
  if (!isGuessedClock && Object.values(others).every((at) => at === undefined)) return undefined;
  const shift = hasReasons(layout) ? 0 : 1;
  const roles = Object.entries(layout.time.roles);
  return Object.fromEntries(roles.map(([role, at]) => [role, at === undefined ? at : at + shift]));
}

/** Reports what was guessed about the layout, and what is skipped. */
function describe(layout: Layout, titles: Titles, options: ReadOptions, say: (what: string) => void): void {
  const { dialect, preamble, unitRows, time } = layout;
  const names = layout.titles.fields.map((field) => field.trim());
  const nameOf = (at: number) => (names[at] === "" ? at + 1 : shown(names[at] ?? ""));
  if (dialect.quotes === "backslash" && options.quotes === undefined)
    say("quotes and backslashes are read as IoTDB's tool writes them; --quotes doubled reads RFC 4180");
  if (options.headerLine !== undefined && preamble.length > 0)
    say(`skipped the lines above line ${options.headerLine}`);
  else if (preamble.length > 0)
    say(
      `skipped ${counted(preamble.length, "row")} above the ${layout.titles.line === 0 ? "data" : `header in line ${layout.titles.line}`}`,
    );
  for (const { line, text } of unitRows) say(`skipped line ${line}, which describes the columns: ${shown(text)}`);
  if (titles.renamed.length > 0) say(`repeated column headers get a number: ${listed(titles.renamed.map(shown), 5)}`);
  if (titles.hasRowNumbers) say("skipped the first column, which has row numbers and no header");
  const timeColumns = [...positionsOf(time), ...(time.roles.zone === undefined ? [] : [time.roles.zone])];
  if (timeColumns.length > 1) say(`the time is joined from columns ${timeColumns.map(nameOf).join(", ")}`);
  else if (
    options.timeColumn === undefined &&
    !/^(?:time|timestamp|date ?time|date)$/i.test(layout.titles.fields[layout.timeAt]?.trim() ?? "")
  )
    say(`the time is taken from ${columnText(layout, layout.timeAt)}`);
  const rows = layout.sample.slice(0, 1).map(({ fields }) => fields.map((field) => field.trim()));
  const part = options.timeColumn === undefined ? doubtfulPart({ names, rows }, time) : undefined;
  if (part !== undefined && titles.columns.some(({ at }) => at === part))
    say(
      `${columnText(layout, part)} is read as values. If it is part of the time, ${REDO} --time-column ${columnList(layout, [...positionsOf(time), part])}`,
    );
}

function requireYear(path: string, { time: { roles } }: Layout, options: ReadOptions): void {
  const lacksYear = roles.year === undefined && (roles.month ?? roles.dayOfYear) !== undefined;
  if (lacksYear && options.year === undefined)
    throw ambiguous(path, "the times have no year: specify it, as in --year 2026");
}

function checkZone(
  path: string,
  { text, zone, offset }: NonNullable<ReturnType<typeof zoneInHeader>>,
  given: string | undefined,
  say: (what: string) => void,
): void {
  if (given === undefined && zone === undefined)
    throw ambiguous(
      path,
      `the time zone ${shown(text)} in the header does not show whether the times follow daylight saving time. If they do, specify the region, as in --zone Europe/Berlin; if not, specify the offset${offset === undefined ? " with --zone" : `: --zone ${offset}`}`,
    );
  const fixed = `, which is a fixed offset. If the times follow daylight saving time, ${REDO} their region in --zone`;
  if (given === undefined && zone !== undefined && zone !== "Z")
    say(`dates are read in the header's time zone, ${zone}${isFixedOffset(zone) ? fixed : ""}`);
  else if (given !== undefined && zone !== undefined && given !== zone && !(zone === "Z" && /^UTC$/i.test(given)))
    say(`--zone ${given} overrides the time zone ${shown(text)} in the header`);
}

/** Whether a record is a non-empty data row. Concatenated files repeat their header. */
export function isRow(record: CsvRecord, layout: Layout): boolean {
  return record.line > layout.lastHeaderLine && !isBlank(record) && !isHeader(record, layout);
}

function isHeader({ text }: CsvRecord, { titles, unitRows }: Layout): boolean {
  return text === titles.text || (unitRows.length > 0 && unitRows.some((row) => row.text === text));
}

interface TimeContext {
  readonly precision: Precision;
  readonly zone: string | undefined;
}

class Survey {
  readonly #path: string;
  readonly #layout: Layout;
  readonly #titles: Titles;
  readonly #options: ReadOptions;
  /** The time format is known only at the end. If this guess is right, sorted files need no pass for duplicates. */
  readonly #guess: TimeForm;
  readonly #guessedZone: string | undefined;
  readonly #reader: TimeReader;
  readonly #order: RowOrder;
  readonly times: TimeSurvey;
  readonly values: ValueSurvey;
  rows = 0;
  #headers = 0;
  #firstWrongWidth: string | undefined;

  constructor(path: string, layout: Layout, titles: Titles, options: ReadOptions, { precision, zone }: TimeContext) {
    const order = options.dates === undefined || options.dates === "spreadsheet" ? "dmy" : options.dates;
    this.#path = path;
    this.#layout = layout;
    this.#titles = titles;
    this.#options = options;
    this.#guess = { order, isOrderKnown: true, hasDates: false };
    this.#guessedZone = zone;
    this.#reader = new TimeReader(this.#guess, { ...options, zone }, precision);
    this.#order = new RowOrder(precision);
    this.times = new TimeSurvey(options);
    this.values = new ValueSurvey(path, layout, titles, options);
  }

  /** Ignores rows that will be rejected, such as totals, because they reveal nothing about the others. */
  add(record: CsvRecord): void {
    const { fields, line } = record;
    const layout = this.#layout;
    if (!isRow(record, layout)) {
      if (line > layout.lastHeaderLine && isHeader(record, layout)) this.#headers++;
      return;
    }
    const time = timeTextOf(record, layout);
    if (fields.length === 0 || !this.times.add(time, line)) return;
    const wrong = wrongWidth(record, layout, this.#titles);
    if (wrong !== undefined) {
      this.#firstWrongWidth ??= `line ${line}: ${wrong}`;
      return;
    }
    this.rows++;
    this.values.add(record);
    if (!this.#order.isAscending && this.#options.start === undefined && this.#options.year === undefined) return;
    const ticks = this.#reader.ticksOf(time);
    this.#order.add(keyOf(fields, this.#titles), ticks instanceof Refusal ? undefined : ticks, record);
  }

  check(say: (what: string) => void): void {
    const { start, year, unit } = this.#options;
    if (this.#headers > 0) say(`skipped ${counted(this.#headers, "row")} repeating the header`);
    if (this.rows === 0 && this.#firstWrongWidth !== undefined && !hasReasons(this.#layout))
      throw unreadable(
        this.#path,
        `no row matches the header; ${this.#firstWrongWidth}. If the rows are correct, replace the header: ${headerAdvice(this.#layout.sample[0])}`,
      );
    if (this.rows > 0 && this.#titles.columns.length + this.#titles.foreign.length === 0)
      throw unreadable(
        this.#path,
        "the file has no value column: each column is part of the time, names a series, or is skipped. If a value column was mistaken for part of the time, specify the time with --time-column and --time-format",
      );
    const line = this.#order.wrapLine;
    if (line !== undefined && (year !== undefined || (start !== undefined && unit === undefined)))
      throw ambiguous(
        this.#path,
        `line ${line}: the time jumps back, so the rows from here on may belong to another ${year === undefined ? "day" : "year"}: split the file there`,
      );
  }

  /** The order of the rows is known only if the survey has guessed the right format and zone. */
  orderIn({ order }: TimeForm, zone: string | undefined): Pick<Plan, "rows" | "isAscending" | "extents"> {
    const isAscending = this.#order.isAscending && order === this.#guess.order && zone === this.#guessedZone;
    return { rows: this.rows, isAscending, extents: this.#order.extents };
  }
}

/** Whether a local time in the file may occur twice. */
export function mayChangeClocks({ options: { zone }, layout }: Plan): boolean {
  const namesRegions = layout.sample.some((record) => /[a-z]\/[a-z]/i.test(timeTextOf(record, layout)));
  return namesRegions || (zone !== undefined && !isFixedOffset(zone));
}

/** Explains why a row's fields do not match the header. Empty columns without a header are ignored. */
export function wrongWidth({ fields }: CsvRecord, { titles }: Layout, { untitled }: Titles): string | undefined {
  const width = titles.fields.length;
  if (fields.length === width && untitled.length === 0) return undefined;
  if (fields.length === 0) return "a quote is not closed or is followed by other text";
  const isFilled = (field: string | undefined) => (field ?? "").trim() !== "";
  const lacksField = titles.fields.findLastIndex(isFilled) >= fields.length;
  if (lacksField || fields.slice(width).some(isFilled))
    return `the row has ${counted(fields.length, "field")} but the header has ${width}`;
  const stray = untitled.find((at) => isFilled(fields[at]));
  return stray === undefined ? undefined : `column ${stray + 1} has a value but no header: see --name-columns`;
}
