import { isDate } from "./dates.ts";
import { type ReadOptions, shown } from "./options.ts";
import { type CsvRecord, type Dialect, isBlank, recordsOf } from "./records.ts";
import { type TextFile, textOf, unreadable } from "./text.ts";

/* Finds the separator, the row of titles and the column of times, from the beginning of a file. */

const SEPARATORS = [",", ";", "\t", "|"];
const SAMPLE_RECORDS = 100;
/** The better names come first. */
const TIME_NAMES = [
  /^time$/i,
  /^(?:time_?stamp|date[ _/]?time|ts|zeit|zeitstempel|时间)$/i,
  /^(?:date|datum|day|日期)$/i,
];
const CLOCK = /^\d{1,2}:\d\d/;

export interface Layout {
  readonly dialect: Dialect;
  readonly titles: CsvRecord;
  /** The number of rows above the titles that are not empty. */
  readonly headings: number;
  readonly timeAt: number;
  /** The time of day, where it has a column of its own. */
  readonly clockAt: number | undefined;
}

/** The time of a row as one text. */
export function timeTextOf({ fields }: CsvRecord, { timeAt, clockAt }: Layout): string {
  const text = fields[timeAt]?.trim() ?? "";
  return clockAt === undefined ? text : `${text} ${fields[clockAt]?.trim() || "?"}`;
}

export async function layoutOf(file: TextFile, options: ReadOptions): Promise<Layout> {
  const newline = await newlineOf(file);
  let best: { readonly layout: Layout; readonly score: number } | undefined;
  let first: CsvRecord | undefined;
  for (const separator of options.separator === undefined ? SEPARATORS : [options.separator]) {
    const dialect: Dialect = { separator, newline, quotes: options.quotes ?? "doubled" };
    const sample = await sampleOf(file, dialect);
    first ??= sample[0];
    const found =
      byName(sample, options.timeColumn) ?? (options.timeColumn === undefined ? byDates(sample) : undefined);
    if (found === undefined) continue;
    const [titles, ...rows] = sample.slice(found.row) as [CsvRecord, ...CsvRecord[]];
    const width = titles.fields.length;
    const score = rows.filter(({ fields }) => fields.length === width).length + 1 - 1 / width;
    const layout = { dialect, titles, headings: found.row, ...withClock(found.timeAt, titles, rows) };
    if (best === undefined || score > best.score) best = { layout, score };
  }
  if (best !== undefined) return best.layout;
  if (first === undefined) throw unreadable(file.path, "it is empty");
  throw unreadable(
    file.path,
    `it has no row of titles with ${shown(options.timeColumn ?? "Time")} and another column; line ${first.line} is ${shown(first.text)}. Add one, or name the column of times with --time-column and the sign between columns with --separator`,
  );
}

async function newlineOf(file: TextFile): Promise<Dialect["newline"]> {
  for await (const text of textOf(file)) {
    const first = /\r*\n|\r(?!$)/.exec(text)?.[0];
    if (first !== undefined) return first === "\r" ? "\r" : "\n";
  }
  return "\n";
}

async function sampleOf(file: TextFile, dialect: Dialect): Promise<readonly CsvRecord[]> {
  const sample: CsvRecord[] = [];
  for await (const records of recordsOf(file, dialect))
    for (const record of records) if (!isBlank(record) && sample.push(record) === SAMPLE_RECORDS) return sample;
  return sample;
}

interface Found {
  readonly row: number;
  readonly timeAt: number;
}

const filledIn = ({ fields }: CsvRecord) => fields.filter((field) => field.trim() !== "").length;

function timeIn({ fields }: CsvRecord, given: string | undefined): number {
  const names = fields.map((field) => field.trim());
  if (given !== undefined) return names.indexOf(given);
  const bare = names.map((name) => name.replace(/\((?:INT64|TIMESTAMP)\)$/, ""));
  return TIME_NAMES.map((form) => bare.findIndex((name) => form.test(name))).find((at) => at >= 0) ?? -1;
}

/** A heading may have the word "Date" too, but it has a date beside it, or fewer words than the titles. */
function byName(sample: readonly CsvRecord[], given: string | undefined): Found | undefined {
  let best: Found | undefined;
  let most = 1;
  for (const [row, record] of sample.entries()) {
    if (best !== undefined && /^\s*-?\d/.test(record.fields[best.timeAt] ?? "")) break;
    const timeAt = timeIn(record, given);
    if (timeAt < 0 || filledIn(record) <= most || record.fields.some(isDate)) continue;
    best = { row, timeAt };
    most = filledIn(record);
  }
  return best;
}

/** The titles stand above the first rows that have dates in the same column. */
function byDates(sample: readonly CsvRecord[]): Found | undefined {
  for (const [row, { fields }] of sample.entries()) {
    const [next, third = next] = sample.slice(row + 1, row + 3);
    const timeAt = next?.fields.findIndex(isDate) ?? -1;
    if (timeAt < 0 || fields.length < 2 || fields.length !== next?.fields.length || fields.some(isDate)) continue;
    if (isDate(third?.fields[timeAt] ?? "")) return { row, timeAt };
  }
  return undefined;
}

/** Without its time of day, each row would overwrite the others of its date. */
function withClock(timeAt: number, titles: CsvRecord, rows: readonly CsvRecord[]): Pick<Layout, "timeAt" | "clockAt"> {
  const fields = rows.find((row) => /\d/.test(row.fields[timeAt] ?? ""))?.fields.map((field) => field.trim()) ?? [];
  const isDay = (field = "") => isDate(field) && !field.includes(":");
  if (CLOCK.test(fields[timeAt] ?? "") && fields.some((field) => isDay(field)))
    return { timeAt: fields.findIndex((field) => isDay(field)), clockAt: timeAt };
  const hasClock = isDay(fields[timeAt]) && CLOCK.test(fields[timeAt + 1] ?? "");
  return { timeAt, clockAt: hasClock && !titles.fields[timeAt + 1]?.startsWith("root.") ? timeAt + 1 : undefined };
}
