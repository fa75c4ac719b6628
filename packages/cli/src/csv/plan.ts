import { counted, type Precision } from "@ringtide/common";
import type { DataTypeName } from "@ringtide/tsfile";
import { ColumnSurvey } from "./column-survey.ts";
import { type Layout, timeTextOf } from "./layout.ts";
import { type DecimalSign, type ReadOptions, shown } from "./options.ts";
import { layoutWithQuotes } from "./quotes.ts";
import { type Decided, decidedIn } from "./reason-title.ts";
import { type CsvRecord, isBlank, recordsOf } from "./records.ts";
import { ambiguous, encodingOf, type TextFile } from "./text.ts";
import { type TimeForm, TimeSurvey } from "./times.ts";
import { type Title, type Titles, titlesOf } from "./titles.ts";
import type { ValueForm } from "./values.ts";

/* The first pass over a file. It decides all that must be the same for all rows, before any is written. */

export interface PlannedColumn extends Title, ValueForm {
  /** What all its values allow, for a series that neither the title nor the cluster knows. */
  readonly inferred: DataTypeName;
  /** Why that is TEXT, though the column has numbers. */
  readonly whyText: string | undefined;
}

export interface Plan extends Titles {
  readonly file: TextFile;
  readonly layout: Layout;
  readonly columns: readonly PlannedColumn[];
  readonly times: TimeForm;
  /** What the whole file shows, and a few of its rows may not. */
  readonly decided: Decided;
}

interface PlanParts {
  readonly options: ReadOptions;
  readonly precision: Precision;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
  /** Called often, with the bytes that are read. */
  readonly passed: (bytes: number) => void;
}

/** CSV_UNREADABLE and CSV_AMBIGUOUS say what keeps the file from being read. */
export async function planOf(path: string, parts: PlanParts): Promise<Plan> {
  const { options, precision, signal, say, passed } = parts;
  const { encoding, isGuessed } = await encodingOf(path, options.encoding, signal);
  if (isGuessed) say(`${path} is no UTF-8, and is read as ${encoding}; --encoding names another`);
  const file = { path, encoding, signal };
  const layout = await layoutWithQuotes(file, options);
  if (layout.dialect.quotes === "backslash" && options.quotes === undefined)
    say(`${path}: quotes and backslashes are read as IoTDB's tool writes them; --quotes doubled reads RFC 4180`);
  if (layout.headings > 0)
    say(`${path}: the titles are in line ${layout.titles.line}; skipped above: ${counted(layout.headings, "row")}`);
  const titles = titlesOf(path, layout, options.into);
  const survey = new Survey(layout, titles);
  for await (const records of recordsOf(file, layout.dialect, passed)) for (const record of records) survey.add(record);
  const before = decidedIn(layout);
  const known = { ...options, dates: options.dates ?? before.dates, decimal: options.decimal ?? before.decimal };
  const times = survey.times.form(path, known, precision, titles.isExported);
  const columns = survey.columns(path, known);
  const decided = {
    dates: times.isOrderKnown ? times.order : undefined,
    decimal: survey.has("point") || !columns.some(({ decimal }) => decimal === "comma") ? undefined : "comma",
  } as const;
  return { ...titles, file, layout, times, columns, decided };
}

/** True for the records below the titles that have anything. Files that were joined have their titles again. */
export function isRow(record: CsvRecord, { titles }: Layout): boolean {
  return record.line > titles.line && !isBlank(record) && record.text !== titles.text;
}

const NO_NUMBERS: ReadonlySet<string> = new Set(["TEXT", "STRING", "BLOB", "DATE", "TIMESTAMP"]);

function isNumeric({ title, values }: { readonly title: Title; readonly values: ColumnSurvey }): boolean {
  return !NO_NUMBERS.has(title.type ?? values.type());
}

class Survey {
  readonly #layout: Layout;
  readonly #titles: Titles;
  readonly #columns: readonly { readonly title: Title; readonly values: ColumnSurvey }[];
  readonly times = new TimeSurvey();

  constructor(layout: Layout, titles: Titles) {
    this.#layout = layout;
    this.#titles = titles;
    this.#columns = titles.columns.map((title) => ({ title, values: new ColumnSurvey() }));
  }

  /** Rows that will be rejected, such as sums, say nothing about the others. */
  add(record: CsvRecord): void {
    const { fields, quoted, line } = record;
    const layout = this.#layout;
    if (!isRow(record, layout) || fields.length === 0 || !this.times.add(timeTextOf(record, layout), line)) return;
    if (wrongWidth(record, layout, this.#titles) !== undefined) return;
    // Where all fields have quotes, or a field needs them, they do not tell texts from numbers.
    const marksTexts = this.#titles.isExported && quoted !== undefined && quoted[layout.timeAt] !== true;
    for (const { title, values } of this.#columns) {
      const field = fields[title.at] ?? "";
      const isQuoted = quoted?.[title.at] === true;
      const isText = marksTexts && isQuoted && field !== "" && !field.includes(layout.dialect.separator);
      values.add(field, isQuoted, isText, line);
    }
  }

  /** True when a column of numbers has one that only this decimal sign reads. */
  has(sign: DecimalSign): boolean {
    return this.#columns.some((column) => isNumeric(column) && column.values.only[sign] > 0);
  }

  columns(path: string, options: ReadOptions): readonly PlannedColumn[] {
    const hasSemicolons = this.#layout.dialect.separator === ";";
    const file = { point: this.has("point"), comma: this.has("comma"), hasSemicolons };
    return this.#columns.map(({ title, values }) => {
      const decimal = options.decimal ?? decimalOf(values, file);
      if (decimal === undefined && isNumeric({ title, values }))
        throw ambiguous(
          path,
          `${values.twofold.comma ?? values.twofold.point} in the column ${shown(title.name)} could be a fraction or thousands: say --decimal point or --decimal comma`,
        );
      const hasNullWord = this.#titles.isExported && !values.hasBareTexts;
      const { whyText } = values;
      const isPadded = title.at > 0 && this.#layout.titles.fields.slice(1).every((field) => field.startsWith(" "));
      return {
        ...title,
        decimal,
        hasNullWord,
        isPadded,
        inferred: values.type(options.types),
        whyText,
      };
    });
  }
}

/** A sign separates thousands only where the column allows no other reading. Undefined: the user has to say. */
function decimalOf(
  { only, twofold }: ColumnSurvey,
  file: Readonly<Record<DecimalSign | "hasSemicolons", boolean>>,
): DecimalSign | undefined {
  if (only.point + only.comma > 0) return only.comma > only.point ? "comma" : "point";
  const suggestsComma = file.comma || (file.hasSemicolons && !file.point);
  if (twofold.comma === undefined) return twofold.point !== undefined && suggestsComma ? undefined : "point";
  return twofold.point === undefined && !file.point && suggestsComma ? "comma" : undefined;
}

/** Why the fields of a row cannot be matched with the titles. Empty columns without a title do not count. */
export function wrongWidth({ fields }: CsvRecord, { titles }: Layout, { untitled }: Titles): string | undefined {
  const width = titles.fields.length;
  if (fields.length === width && untitled.length === 0) return undefined;
  if (fields.length === 0) return "a quote is not closed or has something behind it";
  const isFilled = (field: string | undefined) => (field ?? "").trim() !== "";
  if (fields.slice(width).some(isFilled) || titles.fields.slice(fields.length).some(isFilled))
    return `the row has ${counted(fields.length, "field")} and the titles have ${width}`;
  const stray = untitled.find((at) => isFilled(fields[at]));
  return stray === undefined ? undefined : `column ${stray + 1} has a value and no title`;
}
