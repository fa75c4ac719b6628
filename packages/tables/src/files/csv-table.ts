/* Reads a CSV file in two passes: the first infers the types, and the second converts the values. */

import {
  type CsvRecord,
  type Dialect,
  encodingOf,
  isBlank,
  isMissing,
  newlineOf,
  recordsOf,
  SEPARATORS,
  sampleOf,
  type TextFile,
  unreadable,
} from "@ringtide/bulk/csv";
import { counted } from "@ringtide/common";
import { distinctNames, MAX_COLUMNS } from "../base/names.ts";
import type { Batch, TableColumn, Vector } from "../base/tables.ts";
import { TypeInference, type ValueFormat } from "./column-types.ts";

export interface CsvTable {
  readonly columns: readonly TableColumn[];
  readonly batches: readonly Batch[];
  /** The decisions that a user might not expect. */
  readonly notices: readonly string[];
  /** For each column, why it is text although it has numbers or times. */
  readonly columnNotices: readonly (string | undefined)[];
}

interface Layout {
  readonly dialect: Dialect;
  readonly header: CsvRecord;
}

const BAD_QUOTES = "has a quote that is not closed, or is followed by other text";

export async function readCsvTable(path: string, signal: AbortSignal): Promise<CsvTable> {
  const { encoding, notice } = await encodingOf(path, undefined, signal);
  const file: TextFile = { path, encoding, signal };
  const layout = await findLayout(file);
  const { header, dialect } = layout;
  if (header.fields.length === 0) throw unreadable(path, `line ${header.line} ${BAD_QUOTES}`);
  if (widthOf(header) > MAX_COLUMNS) throw unreadable(path, `line ${header.line} has more than ${MAX_COLUMNS} columns`);
  const titles = header.fields.slice(0, widthOf(header)).map((title, at) => title.trim() || `column${at + 1}`);
  const inferences = titles.map(() => new TypeInference());
  for await (const records of dataRecords(file, layout))
    for (const [at, inference] of inferences.entries())
      for (const { fields, line } of records) inference.add((fields[at] as string).trim(), line);
  const types = inferences.map((inference) => inference.result(dialect.separator));
  const batches: Batch[] = [];
  for await (const records of dataRecords(file, layout)) {
    const vectors = types.map(({ format }, at) =>
      format ? typedVector(records, at, format) : textVector(records, at),
    );
    batches.push({ rows: records.length, vectors });
  }
  const columns = distinctNames(titles).map(
    (name, at): TableColumn => ({ name, type: types[at]?.format?.type ?? "text", role: "field", key: name }),
  );
  const columnNotices = types.map(
    ({ whyText }, at) =>
      whyText && `"${titles[at]}" is text, so min, max, ORDER BY and comparisons are alphabetical: ${whyText}`,
  );
  const notices: string[] = [];
  if (header.line > 1) notices.push(`line ${header.line} is the header, and the lines above it are skipped`);
  if (notice !== undefined) notices.push(notice);
  return { columns, batches, notices, columnNotices };
}

/** The number of fields, without empty ones at the end. */
function widthOf({ fields }: CsvRecord): number {
  return fields.findLastIndex((field) => field.trim() !== "") + 1;
}

/** Chooses the separator with which the most rows fit the header. */
async function findLayout(file: TextFile): Promise<Layout> {
  const newline = await newlineOf(file);
  const layouts: (Layout & { readonly score: number })[] = [];
  for (const separator of SEPARATORS) {
    const dialect: Dialect = { separator, newline, quotes: "doubled" };
    const sample = await sampleOf(file, dialect);
    const usualWidth = sample.map(widthOf).sort((a, b) => a - b)[Math.floor(sample.length * 0.75)] ?? 0;
    // A title is much narrower than the table. If a row with numbers follows it, it was the header after all.
    const wide = sample.find((one) => one.fields.length === 0 || 2 * widthOf(one) > usualWidth);
    const header = wide?.fields.every((field) => !/^\s*-?\d[\d.,]*$/.test(field)) === true ? wide : sample[0];
    if (header === undefined) throw unreadable(file.path, "the file is empty");
    const width = widthOf(header);
    const fitting = sample.filter((one) => one.fields.length >= width && widthOf(one) <= width).length;
    // The comma loses a tie, because it also occurs in numbers and in text.
    layouts.push({ dialect, header, score: width < 2 ? 0 : fitting - (separator === "," ? 0.5 : 0) });
  }
  return layouts.reduce((best, layout) => (layout.score > best.score ? layout : best));
}

async function* dataRecords(file: TextFile, { dialect, header }: Layout): AsyncGenerator<readonly CsvRecord[]> {
  const width = widthOf(header);
  for await (const all of recordsOf(file, dialect)) {
    const records = all.filter((record) => record.line > header.line && !isBlank(record));
    const bad = records.find((record) => record.fields.length < width || widthOf(record) > width);
    if (bad?.fields.length === 0) throw unreadable(file.path, `line ${bad.line} ${BAD_QUOTES}`);
    if (bad !== undefined)
      throw unreadable(
        file.path,
        `line ${bad.line} has ${counted(bad.fields.length, "field")}, but the header has ${width}`,
      );
    if (records.length > 0) yield records;
  }
}

function typedVector(records: readonly CsvRecord[], column: number, { Values, parse }: ValueFormat): Vector {
  const values = new Values(records.length);
  const present = new Uint8Array(records.length);
  for (const [row, { fields, line }] of records.entries()) {
    const text = (fields[column] as string).trim();
    if (isMissing(text)) continue;
    const value = parse(text);
    if (value === undefined) throw new Error(`line ${line} changed while the file was being read`);
    values[row] = value;
    present[row] = 1;
  }
  return { values, present };
}

function textVector(records: readonly CsvRecord[], column: number): Vector {
  const indexes = new Map<string, number>();
  const values = new Int32Array(records.length);
  const present = new Uint8Array(records.length);
  for (const [row, { fields, quoted }] of records.entries()) {
    const field = fields[column] as string;
    const text = quoted?.[column] === true ? field : field.trim();
    if (!indexes.has(text)) indexes.set(text, indexes.size);
    values[row] = indexes.get(text) as number;
    present[row] = text === "" ? 0 : 1;
  }
  return { values, present, texts: Array.from(indexes.keys()) };
}
