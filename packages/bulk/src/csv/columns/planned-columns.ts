import type { DataTypeName } from "@ringtide/tsfile";
import { type DecimalSign, ownText, type ReadOptions, shown } from "../options.ts";
import { type Layout, MAX_COLUMNS } from "../parsing/layout.ts";
import type { CsvRecord } from "../parsing/records.ts";
import { ambiguous, unreadable } from "../parsing/text-file.ts";
import { repeatedIn, type Title, type Titles, titlesFor } from "./column-headers.ts";
import { ColumnSurvey } from "./column-survey.ts";
import { LIKE_THOUSANDS } from "./numbers.ts";
import { UNIT_COLUMN, unitInHeader, unitsInRow } from "./units.ts";
import type { ValueForm } from "./value-reader.ts";

export interface PlannedColumn extends Title, ValueForm {
  /** The type inferred from the values. It applies if neither the header nor the cluster has one. */
  readonly inferred: DataTypeName;
  readonly values: ColumnSurvey;
  /** The unit that the values, a row of units, the header or a column of units gives, in that order. */
  readonly seriesUnit: string | undefined;
}

type Surveyed = Title & Pick<PlannedColumn, "values" | "isNull" | "isNullText">;

const NO_NUMBERS: ReadonlySet<string> = new Set(["TEXT", "STRING", "BLOB", "DATE", "TIMESTAMP"]);

function isNumeric({ type, values }: Surveyed): boolean {
  return !NO_NUMBERS.has(type ?? values.type());
}

/** The marks such as `-` in a numeric column without a declared type. */
export function marksOf({ type, values }: Surveyed): readonly string[] {
  return type === undefined ? values.noValueMarks : [];
}

/** `--null -200` also matches `-200,0` and `-200.00`. */
function matcherOf(words: readonly string[]): ((text: string) => boolean) | undefined {
  if (words.length === 0) return undefined;
  const numberOf = (text: string) => (/^[+-]?\d/.test(text) ? Number(text.replace(",", ".")) : Number.NaN);
  const texts = new Set(words);
  const numbers = new Set(words.map(numberOf).filter(Number.isFinite));
  return (text) => texts.has(text) || (numbers.size > 0 && numbers.has(numberOf(text)));
}

/** Examines the values of all series in a file, and decides the format of each. */
export class ValueSurvey {
  readonly #path: string;
  readonly #layout: Layout;
  readonly #titles: Titles;
  readonly #options: ReadOptions;
  readonly #byMeasurement = new Map<string, readonly Surveyed[]>();
  readonly #isNull: ReturnType<typeof matcherOf>;
  readonly #usedTypes = new Set<string>();

  constructor(path: string, layout: Layout, titles: Titles, options: ReadOptions) {
    this.#path = path;
    this.#layout = layout;
    this.#titles = titles;
    this.#options = options;
    this.#isNull = matcherOf(options.nulls ?? []);
    if (titles.measurementAt === undefined) this.#byMeasurement.set("", this.#surveyed(titles.columns));
  }

  #surveyed(titles: readonly Title[]): readonly Surveyed[] {
    const { nulls = [], columnTypes = [] } = this.#options;
    return titles.map((title, i) => {
      // A flag names a series or, with --measurement-column, the column that all measurements share.
      const names = [title.name, this.#titles.columns[i]?.name ?? ""];
      const [name, type = title.type] =
        names.map((one) => columnTypes.findLast(([of]) => of === one)).find(Boolean) ?? [];
      if (name !== undefined) this.#usedTypes.add(name);
      const own = names.flatMap((one) =>
        nulls.filter((word) => word.startsWith(`${one}=`)).map((word) => word.slice(one.length + 1)),
      );
      const isNull = own.length === 0 ? this.#isNull : matcherOf([...nulls, ...own]);
      return { ...title, type, isNull, isNullText: matcherOf(own), values: new ColumnSurvey(isNull) };
    });
  }

  #columnsOf(fields: readonly string[]): readonly Surveyed[] {
    const { measurementAt, columns } = this.#titles;
    const key = measurementAt === undefined ? "" : (fields[measurementAt]?.trim() ?? "");
    const known = this.#byMeasurement.get(key);
    if (known !== undefined || key === "") return known ?? [];
    if ((this.#byMeasurement.size + 1) * columns.length > MAX_COLUMNS)
      throw unreadable(
        this.#path,
        `--measurement-column exceeds the limit of ${MAX_COLUMNS.toLocaleString("en-US")} series per device: split the file`,
      );
    const name = ownText(key);
    const made = this.#surveyed(titlesFor(name, columns, this.#options));
    this.#byMeasurement.set(name, made);
    return made;
  }

  add({ fields, quoted, line }: CsvRecord): void {
    const { timeAt, dialect } = this.#layout;
    // Quotes do not mark text if all fields are quoted, or if the field needs them anyway.
    const marksTexts = this.#titles.isExported && quoted !== undefined && quoted[timeAt] !== true;
    for (const { at, values } of this.#columnsOf(fields)) {
      const field = fields[at] ?? "";
      const isQuoted = quoted?.[at] === true;
      const isText = marksTexts && isQuoted && field !== "" && !field.includes(dialect.separator);
      // A fourth decimal shows that the point in a sheet's number, such as 1.234, is no thousands separator.
      const isExact = this.#options.isSheet === true && !isQuoted && LIKE_THOUSANDS.test(field);
      values.add(isExact ? `${field}0` : field, isQuoted, isText, line);
    }
  }

  get #all(): readonly Surveyed[] {
    return [...this.#byMeasurement.values()].flat();
  }

  /** Whether any numeric column has a number that is valid only with this decimal separator. */
  has(sign: DecimalSign): boolean {
    return this.#all.some((column) => column.values.only[sign] > 0 && isNumeric(column));
  }

  /** The same for the columns that are numeric except for marks such as `-`. */
  #hasMarked(sign: DecimalSign): boolean {
    return this.#all.some((column) => column.values.only[sign] > 0 && marksOf(column).length > 0);
  }

  columns(): ReadonlyMap<string, readonly PlannedColumn[]> {
    const [path, options] = [this.#path, this.#options];
    const { dialect, titles } = this.#layout;
    this.#checkNames();
    const rowUnits = unitsInRow(
      this.#layout,
      this.#titles.columns.map(({ at }) => at),
    );
    const file = { point: this.has("point"), comma: this.has("comma"), hasSemicolons: dialect.separator === ";" };
    const withMarked = {
      ...file,
      point: file.point || this.#hasMarked("point"),
      comma: file.comma || this.#hasMarked("comma"),
    };
    const isPadded = titles.fields.slice(1).every((field) => field.startsWith(" "));
    const planned = (column: Surveyed, i: number, row: readonly Surveyed[]): PlannedColumn => {
      const { values, name, at } = column;
      // Columns with marks decide only what is otherwise ambiguous, because their series may be TEXT.
      const decimal = options.decimal ?? decimalOf(values, file) ?? decimalOf(values, withMarked);
      if (decimal === undefined && isNumeric(column))
        throw ambiguous(
          path,
          `${values.twofold.comma ?? values.twofold.point} in column ${shown(name)} could have a decimal or a thousands separator: pass --decimal point or --decimal comma`,
        );
      const hasNullWord = this.#titles.isExported && !values.hasBareTexts;
      const form = { decimal, hasNullWord, isPadded: isPadded && at > 0, isSheet: options.isSheet, unit: values.unit };
      const [header, nextHeader] = [i, i + 1].map((index) => this.#titles.columns[index]?.name ?? "");
      const columnUnit = UNIT_COLUMN.test(nextHeader ?? "") ? row[i + 1]?.values.onlyWord : undefined;
      // With --measurement-column, the value column takes its name from the rows.
      const headerUnit = unitInHeader(header ?? "") ?? (name.endsWith(`_${header}`) ? undefined : unitInHeader(name));
      const seriesUnit = values.unit ?? rowUnits.get(at) ?? headerUnit ?? columnUnit;
      return { ...column, ...form, inferred: values.type(options.types), seriesUnit };
    };
    return new Map(Array.from(this.#byMeasurement, ([key, columns]) => [key, columns.map(planned)]));
  }

  /**
   * Makes marks such as `-` null in the numeric columns, and returns them. They are also null in the columns that have
   * nothing else, except for stars and question marks, because such a column may flag its rows. With `only`, the other
   * columns keep their marks.
   */
  readMarksAsNull(only?: ReadonlySet<ColumnSurvey>): readonly string[] {
    const isChosen = ({ values }: Surveyed): boolean => only?.has(values) ?? true;
    const marks = new Set(this.#all.filter(isChosen).flatMap(marksOf));
    const otherMarks = new Set(marks.values().filter((mark) => !/[*?]/.test(mark) || mark.startsWith("#")));
    const withMarks = (column: Surveyed): Surveyed => {
      const { type, values } = column;
      if (type !== undefined || !isChosen(column)) return column;
      if (!values.readAsNull(values.noValueMarks.length > 0 ? marks : otherMarks)) return column;
      return { ...column, isNull: (text) => marks.has(text) || column.isNull?.(text) === true };
    };
    for (const [key, columns] of this.#byMeasurement) this.#byMeasurement.set(key, columns.map(withMarks));
    return [...marks];
  }

  #checkNames(): void {
    const isLong = this.#titles.measurementAt !== undefined;
    const twice = isLong ? repeatedIn(this.#all) : undefined;
    if (twice !== undefined)
      throw unreadable(this.#path, `two columns would be stored as the series ${shown(twice.name)}: rename one`);
    // A file with one row per measurement need not contain every measurement.
    const [unused] = this.#options.columnTypes?.find(([name]) => !isLong && !this.#usedTypes.has(name)) ?? [];
    if (unused !== undefined) throw unreadable(this.#path, `--type: there is no value column ${shown(unused)}`);
  }
}

/** Picks the decimal separator, or undefined if ambiguous. Assumes thousands only if no other reading fits. */
function decimalOf(
  { only, twofold }: ColumnSurvey,
  file: Readonly<Record<DecimalSign | "hasSemicolons", boolean>>,
): DecimalSign | undefined {
  if (only.point + only.comma > 0) return only.comma > only.point ? "comma" : "point";
  const suggestsComma = file.comma || (file.hasSemicolons && !file.point);
  if (twofold.comma === undefined) return twofold.point !== undefined && suggestsComma ? undefined : "point";
  return twofold.point === undefined && !file.point && suggestsComma ? "comma" : undefined;
}
