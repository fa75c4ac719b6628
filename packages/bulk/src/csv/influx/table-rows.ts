import { counted } from "@ringtide/common";
import { type ReadOptions, shown } from "../options.ts";
import { MAX_COLUMNS, newlineOf, SEPARATORS, tooWide } from "../parsing/layout.ts";
import { type CsvRecord, type Dialect, isBlank, recordsOf } from "../parsing/records.ts";
import { type TextFile, unreadable } from "../parsing/text-file.ts";
import { annotationOf, isResultHeader, isTypedHeader, type Table, tableOf } from "./table.ts";

/* Recognizes InfluxDB's CSV, and divides it into tables. */

const MAX_ANNOTATIONS = 1000;
/** How many rows may precede the first table. */
const MAX_PREAMBLE = 20;

export interface InfluxFile {
  readonly file: TextFile;
  readonly dialect: Dialect;
  /** The line of the first annotation or header. */
  readonly firstLine: number;
}

/** A data row. Its fields include the defaults and constants of its table. */
export interface TableRow extends CsvRecord {
  readonly table: Table;
  /** Identifies the table and the series. */
  readonly key: string;
  /** Why the row does not match its header. */
  readonly mismatch: string | undefined;
}

const isComment = ({ text, fields }: CsvRecord) => (fields[0] ?? text).startsWith("#");

/** Returns undefined for an ordinary CSV file. */
export async function detectInfluxFile(file: TextFile, options: ReadOptions): Promise<InfluxFile | undefined> {
  const newline = await newlineOf(file);
  let best: InfluxFile | undefined;
  let bestWidth = 0;
  for (const separator of options.separator === undefined ? SEPARATORS : [options.separator]) {
    const dialect: Dialect = { separator, newline, quotes: "doubled" };
    let start: readonly CsvRecord[] = [];
    for await (const records of recordsOf(file, dialect)) {
      start = start.concat(records.filter((record) => !isBlank(record)));
      if (start.length > MAX_PREAMBLE) break;
    }
    const first = start
      .slice(0, MAX_PREAMBLE + 1)
      .find((record) => annotationOf(record) !== undefined || isResultHeader(record) || isTypedHeader(record));
    if (first === undefined) continue;
    const found = { file, dialect, firstLine: first.line };
    if (start[0]?.text === `sep=${separator}`) return found;
    // A header such as `v|double,t|dateTime` has more vertical bars than commas, but its rows do not.
    const rows = start.filter((record) => record.line >= first.line && !isComment(record)).slice(0, 2);
    const width = Math.min(...rows.map(({ fields }) => fields.length));
    if (width <= bestWidth) continue;
    best = found;
    bestWidth = width;
  }
  return best;
}

/** Yields the data rows in batches. */
export async function* tableRowsOf(
  { file, dialect, firstLine }: InfluxFile,
  options: ReadOptions,
  passed: (bytes: number) => void,
): AsyncGenerator<readonly TableRow[]> {
  let annotations: CsvRecord[] = [];
  let header: CsvRecord | undefined;
  let table: Table | undefined;
  for await (const records of recordsOf(file, dialect, passed)) {
    const rows: TableRow[] = [];
    for (const record of records) {
      if (record.line < firstLine || isBlank(record) || record.text === header?.text) continue;
      const isAnnotation = annotationOf(record) !== undefined;
      // A row such as `#1,20.5` is data if it fills the table.
      if (!isAnnotation && isComment(record) && !fills(record, table)) continue;
      if (
        table !== undefined &&
        (isAnnotation || isResultHeader(record) || (record.text.includes("|") && isTypedHeader(record)))
      ) {
        // Only the time zone also applies to later tables.
        annotations = annotations.filter((one) => annotationOf(one) === "timezone").slice(-1);
        header = undefined;
        table = undefined;
      }
      if (table !== undefined) rows.push(rowOf(record, table));
      else if (!isAnnotation) {
        if (record.fields.length > MAX_COLUMNS) throw tooWide(file.path, record);
        header = record;
        table = tableOf(file.path, annotations, header, options);
      } else if (annotations.push(record) > MAX_ANNOTATIONS)
        throw unreadable(file.path, `line ${record.line}: a table has more than ${MAX_ANNOTATIONS} annotations`);
    }
    yield rows;
  }
}

function fills({ fields }: CsvRecord, table: Table | undefined): boolean {
  const isTag = table?.columns[0]?.role === "tag" || table?.columns[0]?.datatype === "string";
  return isTag && fields.length === table?.width && fields.slice(1).some((field) => field !== "");
}

function rowOf(record: CsvRecord, table: Table): TableRow {
  const { columns, width } = table;
  const given = table.isPadded
    ? record.fields.map((field, at) => (record.quoted?.[at] === true ? field : field.replace(/^ /, "")))
    : record.fields;
  let mismatch: string | undefined;
  if (given.length === 0) mismatch = "a quote is not closed or is followed by other text";
  else if (given.length < width || given.findLastIndex((field) => field !== "") >= width)
    mismatch = `the row has ${counted(given.length, "field")} but the header has ${width}`;
  const fields = columns.map(({ at, fallback }) => given[at] || fallback);
  for (const { at, isTemplate, fallback } of columns)
    if (isTemplate === true)
      fields[at] = fallback.replaceAll(/\$\{([^}]*)\}/g, (_, name: string) => {
        const value = fields[columns.findIndex((column) => column.name === name)];
        if (value === undefined) mismatch ??= `#concat names the unknown column ${shown(name)}`;
        return value ?? "";
      });
  let key = table.id;
  for (const { at } of table.keys) key += `\0${fields[at]}`;
  return { line: record.line, text: record.text, fields, quoted: undefined, table, key, mismatch };
}
