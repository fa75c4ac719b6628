import { RingtideError } from "@ringtide/common";
import { shellQuoted } from "@ringtide/common/node";
import { isUnit, plainNumber } from "../columns/numbers.ts";
import { type ReadOptions, shown } from "../options.ts";
import { isClock, isDate, isDay } from "../times/dates.ts";
import { namedTimes, positionsOf, suggestsTime, type TimeColumns, timeColumnsOf } from "../times/time-columns.ts";
import { timeJoiner } from "../times/time-joiner.ts";
import { decidedIn } from "./reason-header.ts";
import { type CsvRecord, type Dialect, isBlank, recordsOf } from "./records.ts";
import { type TextFile, textOf, unreadable } from "./text-file.ts";

/* Detects the separator, the header and the time columns from the start of a file. */

export const SEPARATORS = [",", ";", "\t", "|"];
const SAMPLE_RECORDS = 1000;
const SAMPLE_CHARACTERS = 1024 * 1024;
/** Enough for a header and its units rows, however long the lines are. */
const MIN_SAMPLE_RECORDS = 8;
const LONGEST_KEPT_PREAMBLE = 64 * 1024;
const MAX_UNIT_ROWS = 4;
const MAX_CANDIDATES = 8;
const UNNAMED_PENALTY = 0.6;
export const DEVICE_HEADER = /^device(?:\((?:TEXT|STRING)\))?$/i;
export const MAX_COLUMNS = 100_000;

export interface Layout {
  readonly dialect: Dialect;
  /** The header. Its line is 0 if it comes from --header. */
  readonly titles: CsvRecord;
  /** The non-empty rows above the header. */
  readonly preamble: readonly CsvRecord[];
  /** The rows between the header and the data, such as units. */
  readonly unitRows: readonly CsvRecord[];
  /** The data begins after this line. */
  readonly lastHeaderLine: number;
  readonly time: TimeColumns;
  /** The index of the first time column. */
  readonly timeAt: number;
  readonly joinTime: (fields: readonly string[]) => string;
  /** The first data rows. */
  readonly sample: readonly CsvRecord[];
}

/** Joins a row's time columns into one string. */
export function timeTextOf({ fields }: CsvRecord, { joinTime }: Layout): string {
  return joinTime(fields);
}

/** Whether this is a rejected-rows file. */
export function hasReasons({ titles, timeAt }: Layout): boolean {
  return timeAt > 0 && decidedIn(titles.fields) !== undefined;
}

/** Returns the index of the column that a flag names by header or by number (starting at 1), or -1. */
export function columnNamed(names: readonly string[], name: string): number {
  const at = names.findIndex((one) => one === name || one.replace(/\([A-Z]+\d*\)$/, "") === name);
  if (at >= 0 || !/^[1-9]\d*$/.test(name)) return at;
  // A column number must also work for the rejected-rows file, which has an extra first column.
  const position = Number(name) - (decidedIn(names) === undefined ? 1 : 0);
  return position < names.length ? position : -1;
}

/** Like `columnNamed`, but also accepts a comma-separated list. Returns undefined if any column is missing. */
export function columnsNamed(names: readonly string[], list: string): readonly number[] | undefined {
  const whole = columnNamed(names, list);
  const all = whole >= 0 ? [whole] : list.split(",").map((name) => columnNamed(names, name.trim()));
  return all.includes(-1) ? undefined : all;
}

/** Names a column in a message: `column 'Read at'`, or `column 1` if it has no header. */
export function columnText({ titles }: Layout, at: number): string {
  const name = titles.fields[at]?.trim() ?? "";
  return name === "" ? `column ${at + 1}` : `column ${shown(name)}`;
}

/** Formats these columns as a flag value. */
export function columnList({ titles }: Layout, columns: readonly number[]): string {
  const nameOf = (at: number) => titles.fields[at]?.trim() ?? "";
  return shellQuoted(columns.map((at) => (/^$|,/.test(nameOf(at)) ? at + 1 : nameOf(at))).join(","));
}

const LETTERS = "abcdefghijklmnopqrstuvwxyz";

/** Suggests a --header value that fits this data row. */
export function headerAdvice(row: CsvRecord | undefined): string {
  const fields = row === undefined ? [] : trimmed(row);
  const dateAt = fields.slice(0, LETTERS.length).findIndex(isDate);
  const timeAt = dateAt >= 0 ? dateAt : fields.findIndex((text) => /^\d{9}/.test(text) || isClock(text));
  if (timeAt < 0 || fields.length < 2 || fields.length > LETTERS.length)
    return "name all its columns with --header, separated by commas, and call the time column Time";
  const time = isDay(fields[timeAt] ?? "") && isClock(fields[timeAt + 1] ?? "") ? ["Date", "Time"] : ["Time"];
  const others = Array.from({ length: fields.length - time.length }, (_, i) => LETTERS.charAt(i));
  return `name its ${fields.length} columns, as in --header '${others.toSpliced(timeAt, 0, ...time).join(",")}'`;
}

interface Candidate {
  readonly layout: Layout;
  readonly score: number;
}

export async function layoutOf(file: TextFile, options: ReadOptions): Promise<Layout> {
  const newline = await newlineOf(file);
  let best: Candidate | undefined;
  let first: CsvRecord | undefined;
  let data: CsvRecord | undefined;
  let hasTimes = false;
  for (const separator of options.separator === undefined ? [...SEPARATORS, " "] : [options.separator]) {
    // Most files contain spaces, so try them as the separator only if nothing else works.
    if (separator === " " && (best?.score ?? 0) >= 1) break;
    const dialect: Dialect = { separator, newline, quotes: options.quotes ?? "doubled" };
    const sample = await sampleOf(file, dialect, options.headerLine);
    first ??= sample.find(({ line }) => line === options.headerLine) ?? sample[0];
    // The cover of a report may have a date or two.
    hasTimes ||= sample.filter((record) => record.fields.length > 1 && hasData(record) && hasTime(record)).length > 2;
    const row = sample.find((record) => record.fields.length > 1 && hasData(record));
    if (row !== undefined && (data === undefined || (!hasDate(data) && hasDate(row) && separator !== " "))) data = row;
    for (const candidate of candidatesIn(sample, dialect, options))
      if (best === undefined || candidate.score > best.score) best = candidate;
  }
  if (best !== undefined) return best.layout;
  if (first === undefined) throw noTimes(file.path, "the file is empty");
  if (options.headerLine !== undefined && first.line !== options.headerLine)
    throw unreadable(file.path, `--header-line: line ${options.headerLine} is empty, or no row starts there`);
  const wanted =
    options.timeFormat !== undefined && options.timeColumn === undefined
      ? "a time column that matches --time-format"
      : options.timeColumn === undefined
        ? "a time column"
        : shown(options.timeColumn);
  throw (hasTimes ? unreadable : noTimes)(
    file.path,
    `found no header with ${wanted} and another column; line ${first.line} is ${shown(first.text)}. If the file has no header, ${headerAdvice(data)}. Otherwise specify its line with --header-line, the time column with --time-column, and the column separator with --separator. For a list of devices and their tags, use --tags`,
  );
}

/** The error for a text such as a cover sheet, which an import skips if the file has other tables. */
function noTimes(path: string, what: string): RingtideError {
  return new RingtideError("CSV_UNREADABLE", `${path}: ${what}`, { details: { hasNoTimes: true } });
}

export async function newlineOf(file: TextFile): Promise<Dialect["newline"]> {
  for await (const text of textOf(file)) {
    const first = /\r*\n|\r(?!$)/.exec(text)?.[0];
    if (first !== undefined) return first === "\r" ? "\r" : "\n";
  }
  return "\n";
}

/** Returns the first records. Those above `fromLine` do not count against the limits, and only the first are kept. */
export async function sampleOf(file: TextFile, dialect: Dialect, fromLine = 1): Promise<readonly CsvRecord[]> {
  const above: CsvRecord[] = [];
  const sample: CsvRecord[] = [];
  let characters = 0;
  for await (const records of recordsOf(file, dialect))
    for (const record of records.filter((one) => !isBlank(one))) {
      if (record.line < fromLine) {
        if (above.length < SAMPLE_RECORDS && record.text.length < LONGEST_KEPT_PREAMBLE) above.push(record);
        continue;
      }
      // Check only the first line: a later one may just be text that contains this candidate separator.
      if (sample.length === 0 && record.fields.length > MAX_COLUMNS) throw tooWide(file.path, record);
      sample.push(record);
      characters += record.text.length;
      const isLarge = characters > SAMPLE_CHARACTERS && sample.length >= MIN_SAMPLE_RECORDS;
      if (isLarge || sample.length === SAMPLE_RECORDS) return [...above, ...sample];
    }
  return [...above, ...sample];
}

export function tooWide(path: string, { line, fields }: CsvRecord): Error {
  const [count, limit] = [fields.length, MAX_COLUMNS].map((number) => number.toLocaleString("en-US"));
  return unreadable(path, `line ${line} has ${count} columns, and the limit is ${limit}: split the file by columns`);
}

export const trimmed = ({ fields }: CsvRecord) => fields.map((field) => field.trim());
export const filledIn = ({ fields }: CsvRecord) => fields.filter((field) => field.trim() !== "").length;
const isNumber = (text = "") => (plainNumber(text, "point") ?? plainNumber(text, "comma")) !== undefined;
const hasDate = ({ fields }: CsvRecord) => fields.slice(0, 1000).some(isDate);
const hasTime = (record: CsvRecord) =>
  hasDate(record) || trimmed(record).some((text) => /^\d{9}/.test(text) || isClock(text));

function* candidatesIn(sample: readonly CsvRecord[], dialect: Dialect, options: ReadOptions): Generator<Candidate> {
  const { timeColumn } = options;
  // A rejected-rows file is imported with the flags of the original, but has a header of its own.
  const { header, headerLine = 0 } = decidedIn(sample[0]?.fields ?? []) === undefined ? options : {};
  const candidate = (row: number, isNamed: boolean) =>
    candidateOf(sample[row] as CsvRecord, sample.slice(0, row), sample.slice(row + 1), { dialect, options, isNamed });
  if (header !== undefined) {
    const fields = header.split(",");
    const text = fields.map((name) => (name.includes(dialect.separator) ? `"${name}"` : name)).join(dialect.separator);
    const isData = (record: CsvRecord) =>
      record.line > headerLine && record.fields.length >= fields.length && hasData(record);
    const row = sample.findIndex(isData);
    const titles = { line: 0, text, fields, quoted: undefined };
    if (row >= 0)
      yield* candidateOf(titles, sample.slice(0, row), sample.slice(row), { dialect, options, isNamed: true });
    return;
  }
  if (headerLine > 0) {
    const row = sample.findIndex(({ line }) => line === headerLine);
    if (row >= 0) yield* candidate(row, true);
    return;
  }
  const withNames = (row: number): number => (acceptsUnnamed(options) ? row : rowOfNames(sample, row));
  const named = byName(sample, (names) =>
    timeColumn === undefined
      ? namedTimes(names)[0]
      : /^[\d,]+$/.test(timeColumn)
        ? undefined
        : columnsNamed(names, timeColumn)?.[0],
  );
  if (named !== undefined) yield* candidate(withNames(named), true);
  for (const row of aboveData(sample)) if (row !== named) yield* candidate(withNames(row), false);
}

/** These flags make a header with empty or repeated names usable, so no better one is searched for. */
function acceptsUnnamed({ nameColumns, skipped }: ReadOptions): boolean {
  return nameColumns === true || skipped !== undefined;
}

/** In a header of several rows, one such as `Analog,Analog,Status` or `kW,kW,V` has its names in a row above. */
function rowOfNames(sample: readonly CsvRecord[], lowest: number): number {
  const hasNames = (record: CsvRecord): boolean =>
    new Set(trimmed(record).filter(Boolean)).size * 3 > filledIn(record) * 2;
  const header = sample[lowest] as CsvRecord;
  if (hasNames(header)) return lowest;
  for (let row = lowest - 1; row >= Math.max(0, lowest - MAX_UNIT_ROWS); row--) {
    const record = sample[row] as CsvRecord;
    if (record.fields.length !== header.fields.length || filledIn(record) < filledIn(header) - 1 || hasData(record))
      break;
    if (hasNames(record)) return row;
  }
  return lowest;
}

/** Finds the header by its time column's name. A preamble row may have "Date" too, but with a date or fewer fields. */
function byName(sample: readonly CsvRecord[], timeIn: (names: readonly string[]) => number | undefined) {
  let best: { readonly row: number; readonly timeAt: number } | undefined;
  let most = 1;
  for (const [row, record] of sample.entries()) {
    if (best !== undefined && /^\s*-?\d/.test(record.fields[best.timeAt] ?? "")) break;
    const timeAt = timeIn(trimmed(record));
    if (timeAt === undefined || filledIn(record) <= most || hasDate(record)) continue;
    best = { row, timeAt };
    most = filledIn(record);
  }
  return best?.row;
}

/** Whether a row has a date, or numbers in at least half of its non-empty fields. */
function hasData(record: CsvRecord): boolean {
  const values = trimmed(record).filter((text) => isNumber(text) || isClock(text));
  return (values.length > 0 && values.length * 2 >= filledIn(record)) || hasDate(record);
}

/** Returns the rows that may be the header because data follows them, directly or after units rows. */
function aboveData(sample: readonly CsvRecord[]): readonly number[] {
  const rows: number[] = [];
  const isData = sample.map(hasData);
  for (const [row, record] of sample.entries()) {
    const next = sample[row + 1];
    if (next === undefined || record.fields.length < 2 || hasDate(record)) continue;
    const isNamed = record.fields.slice(0, 1000).some((name) => suggestsTime(name.trim()));
    // Headers may be numbers, such as depths, and data rows may have few numbers.
    const isAbove = isData[row] === true ? isNamed || hasDate(next) : isData[row + 1] === true || isNamed;
    if (!isAbove || next.fields.length < 2) continue;
    let top = row;
    const isAsWide = (other: CsvRecord | undefined) => other?.fields.length === record.fields.length;
    while (
      row - top < MAX_UNIT_ROWS &&
      isAsWide(sample[top - 1]) &&
      !isData[top - 1] &&
      hasUnits(sample[top] as CsvRecord)
    )
      top--;
    if (!rows.includes(top)) rows.push(top);
  }
  // A long preamble yields many candidates, and the header is the last of them.
  return rows.length > MAX_CANDIDATES
    ? [...rows.slice(0, MAX_CANDIDATES / 2), ...rows.slice(-MAX_CANDIDATES / 2)]
    : rows;
}

/** True for a units row such as `,°C,[hPa]`, but not for a header such as `Read at,kWh`. */
function hasUnits(record: CsvRecord): boolean {
  const filled = trimmed(record).filter((text) => text !== "");
  const units = filled.filter((text) => isUnit(text) || /^[[(].*[\])]$|^-$|yy|hh:mm|^(?:UTC|GMT)\b/i.test(text));
  return units.length * 2 > filled.length;
}

interface CandidateParts {
  readonly dialect: Dialect;
  readonly options: ReadOptions;
  /** The header names a time column. It is used even if its values are not times, so that the error can show them. */
  readonly isNamed: boolean;
}

function* candidateOf(
  header: CsvRecord,
  preamble: readonly CsvRecord[],
  below: readonly CsvRecord[],
  { dialect, options, isNamed }: CandidateParts,
): Generator<Candidate> {
  const unitRows = unitRowsIn(below);
  const sample = below.slice(unitRows.length);
  const titles = withRowNames(header, sample, dialect);
  const names = trimmed(titles);
  const width = names.length;
  const whole = sample.filter(({ fields }) => fields.length === width);
  const rows = (whole.length * 2 >= sample.length ? whole : sample).map(trimmed);
  const table = { names, rows, keys: keysIn(names, options) };
  const listed = options.timeColumn === undefined ? undefined : columnsNamed(names, options.timeColumn);
  if (options.timeColumn !== undefined && listed === undefined) return;
  const roles = options.timeFormat === undefined ? decidedIn(names)?.roles : undefined;
  const isExported = names[0] === "Time" && names[1]?.startsWith("root.") === true && listed === undefined;
  const found =
    roles !== undefined ? { roles } : isExported ? { roles: { date: 0 } } : timeColumnsOf(table, options, listed);
  const date = isNamed ? (namedTimes(names)[0] ?? (header.line === 0 ? 0 : undefined)) : undefined;
  const time = found ?? (date === undefined ? undefined : { roles: { date } });
  if (time === undefined || (!isNamed && whole.length === 0)) return;
  const lastHeaderLine = unitRows.at(-1)?.line ?? Math.max(titles.line, preamble.at(-1)?.line ?? 0);
  const [timeAt = 0] = positionsOf(time);
  const joinTime = timeJoiner(time, options.year);
  const layout = { dialect, titles, preamble, unitRows, lastHeaderLine, time, timeAt, joinTime, sample };
  const weight = found === undefined ? 0.5 : isNamed ? 2 : 1;
  const penalty = acceptsUnnamed(options) || namesMostColumns(layout) ? 1 : UNNAMED_PENALTY;
  yield { layout, score: weight * penalty * (whole.length + 1 - 1 / width) };
}

/** Returns the columns that name a row's device or measurement. */
function keysIn(names: readonly string[], options: ReadOptions): readonly number[] {
  const lists = [options.deviceColumn, options.tagColumn, options.measurementColumn];
  const listed = lists.flatMap((list) => (list === undefined ? [] : (columnsNamed(names, list) ?? [])));
  const device = options.deviceColumn === undefined ? names.findIndex((name) => DEVICE_HEADER.test(name)) : -1;
  return device < 0 ? listed : [...listed, device];
}

/** False for a row above the header that is as wide as the data, such as `Meter,7,,,,` or a row of serial numbers. */
function namesMostColumns({ titles, time, sample }: Layout): boolean {
  const timeColumns = positionsOf(time);
  const row = sample.at(-1)?.fields ?? [];
  const names = trimmed(titles).filter((_, at) => !timeColumns.includes(at) && (row[at] ?? "").trim() !== "");
  return new Set(names.filter((name) => name !== "")).size * 2 >= names.length;
}

/** Returns the leading rows that have words where the data has numbers, and no time. */
function unitRowsIn(below: readonly CsvRecord[]): readonly CsvRecord[] {
  const count = below.slice(0, MAX_UNIT_ROWS + 1).findIndex(hasData);
  if (count <= 0) return [];
  const data = trimmed(below[count] as CsvRecord);
  const describesData = (record: CsvRecord) => {
    const fields = trimmed(record);
    const hasWord = fields.some((text, at) => text !== "" && !isNumber(text) && isNumber(data[at]));
    return (
      hasWord &&
      !fields.some((text, at) => isNumber(text) && isNumber(data[at]) && text !== "1" && text !== "0") &&
      !isNumber(fields[0]) &&
      !fields.some((text) => /^\d.*\d\d/.test(text))
    );
  };
  const rows = below.slice(0, count);
  return rows.every(describesData) ? rows : [];
}

/** R's write.table omits the header field for its column of row names. */
function withRowNames(header: CsvRecord, rows: readonly CsvRecord[], { separator }: Dialect): CsvRecord {
  const width = header.fields.length + 1;
  const firsts = rows.filter(({ fields }) => fields.length === width).map(({ fields }) => fields[0]?.trim() ?? "");
  const areRowNames =
    firsts.length * 2 > rows.length &&
    firsts.every((text) => /^\d{1,9}$/.test(text)) &&
    new Set(firsts).size === firsts.length;
  // A trailing separator on each row also adds a field.
  const hasLast = rows.some(({ fields }) => (fields[width - 1]?.trim() ?? "") !== "");
  const timeAt = namedTimes(trimmed(header))[0];
  const isShifted =
    timeAt === undefined || rows.some(({ fields, quoted }) => quoted?.[0] === true || isDate(fields[timeAt + 1] ?? ""));
  if (!areRowNames || !hasLast || !isShifted || header.line === 0) return header;
  return { ...header, text: `""${separator}${header.text}`, fields: ["", ...header.fields], quoted: undefined };
}
