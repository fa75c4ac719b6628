import { splitPath } from "@ringtide/common";
import { offsetsOf, ownPath, parseTimestamp } from "@ringtide/sql";
import { type DataTypeName, SeriesType, type SeriesTypeName } from "@ringtide/tsfile";
import type { InferredOptionTypes } from "yargs";
import { isEncoding } from "../text/decode.ts";
import type { ReadOptions, ValueKind } from "./options.ts";
import { timePattern } from "./times/time-pattern.ts";

/** The parsing flags shared by import-csv.sh and `\import`. */
export const READ_FLAGS = {
  preview: { type: "boolean", describe: "show the series, the time range and all warnings, and write nothing" },
  into: { type: "string", describe: "target device if headers are not paths; with a device column, their parent path" },
  overwrite: { type: "boolean", describe: "replace stored points, and those of earlier files, with other values" },
  devices: {
    choices: ["shared", "separate"],
    describe:
      "whether files, sheets and entries share --into, or each gets a device below it (default: by their times)",
  },
  database: { type: "string", describe: "DB or DB/POLICY: read InfluxDB's CSV, and store it as line protocol would" },
  measurement: { type: "string", describe: "with --database, the measurement of all rows" },
  "tag-column": { type: "string", describe: "columns that become tags in the path; may be repeated" },
  tags: { type: "boolean", describe: "import an asset list: a Device column, and a column for each tag" },
  zone: { type: "string", describe: "also -tz: IANA time zone or offset for dates without one (default UTC)" },
  dates: {
    choices: ["dmy", "mdy", "ymd", "spreadsheet"],
    describe: "how to read 03/04/2026, or day numbers such as 46023.5",
  },
  "date-cells": { choices: ["swap", "keep"], describe: "for a sheet whose date cells have day and month swapped" },
  "timestamp-precision": {
    choices: ["d", "h", "min", "s", "ms", "us", "ns"],
    describe: "also -tp: the unit of numeric times (default: the cluster's)",
  },
  start: { type: "string", describe: "the origin of elapsed times, or the date for times of day" },
  year: { type: "string", describe: "the year for dates without one" },
  "time-column": { type: "string", describe: "the time column, or several separated by commas" },
  "time-format": { type: "string", describe: "the time pattern, such as 'dd.MM.yyyy HH:mm' or '%Y%m%d'" },
  "device-column": { type: "string", describe: "the column or columns that name each row's device under --into" },
  "measurement-column": { type: "string", describe: "the column that names each row's measurement" },
  duplicates: {
    choices: ["last"],
    describe: "keep the last values for each timestamp, however many rows are overwritten",
  },
  null: { type: "string", describe: "WORD or COLUMN=WORD to read as null, such as Bad or -9999; may be repeated" },
  type: { type: "string", describe: "COLUMN=TYPE sets a column's type; may be repeated" },
  "skip-column": { type: "string", describe: "a column to ignore; may be repeated" },
  header: { type: "string", describe: "all column names, separated by commas, for a file without a usable header" },
  "header-line": { type: "number", describe: "the number of the line that has the column names" },
  sheet: { type: "string", describe: "read only this sheet of a workbook" },
  entry: { type: "string", describe: "read only this file of a ZIP archive" },
  "name-columns": { type: "boolean", describe: "generate names (column_3, NAME_2) for empty or duplicate headers" },
  decimal: { choices: ["point", "comma"], describe: "the decimal separator" },
  separator: { type: "string", describe: "the column separator: a character, 'tab' or 'space'" },
  quotes: { choices: ["doubled", "backslash"], describe: "quoting style: RFC 4180, or the escapes of IoTDB's tool" },
  encoding: { type: "string", describe: "the file's encoding, such as gbk or windows-1251" },
  "type-infer": { type: "string", describe: "also -typeInfer: types of new series, such as int=long,double=float" },
} as const;

export const READ_NAMES = { "-tp": "timestamp-precision", "-typeInfer": "type-infer", "-ti": "type-infer" };

const SEPARATORS = new Map(Object.entries({ tab: "\t", "\\t": "\t", space: " " }));
const POINT_FLAGS = [
  "preview",
  "overwrite",
  "devices",
  "header-line",
  "database",
  "measurement",
  "tag-column",
  "dates",
  "timestamp-precision",
  "start",
  "year",
  "time-column",
  "time-format",
  "measurement-column",
  "type",
  "name-columns",
  "decimal",
  "type-infer",
] as const;
const REPEATED = ["--null", "--type", "--skip-column", "--tag-column"];
/** A command-line argument cannot contain this character. */
const BETWEEN = "\0";

/** Joins the values of repeatable flags. yargs would keep only the last, and parse `-999` as a flag. */
export function withListsJoined(argv: readonly string[]): readonly string[] {
  const lists = new Map<string, string>();
  const words: string[] = [];
  for (let i = 0; i < argv.length; i++) {
    const word = argv[i] ?? "";
    const flag = REPEATED.find((one) => word === one || word.startsWith(`${one}=`));
    if (flag === undefined) words.push(word);
    else
      lists.set(
        flag,
        `${lists.get(flag) ?? ""}${BETWEEN}${word === flag ? (argv[++i] ?? "") : word.slice(flag.length + 1)}`,
      );
  }
  return [...Array.from(lists, ([flag, values]) => `${flag}=${values}`), ...words];
}

const listOf = (joined: string | undefined) =>
  joined
    ?.split(BETWEEN)
    .slice(1)
    .map((value) => value.trim());

const TYPES = new Map<string, DataTypeName>([
  ["boolean", "BOOLEAN"],
  ["int", "INT32"],
  ["long", "INT64"],
  ["float", "FLOAT"],
  ["double", "DOUBLE"],
  ["text", "TEXT"],
  ["string", "TEXT"],
]);
/** IoTDB's categories that are ignored: such columns are inferred as text or ordinary numbers. */
const OTHER_KINDS = ["nan", "date", "timestamp", "blob", "string"];

/** Validates the flags. Its errors name the invalid flag. */
export function readOptionsOf(flags: InferredOptionTypes<typeof READ_FLAGS>): ReadOptions {
  const { zone, dates, decimal, quotes, encoding } = flags;
  const into = flags.into === undefined ? undefined : ownPath(flags.into);
  const separator = SEPARATORS.get(flags.separator ?? "") ?? flags.separator;
  const unused = flags.tags === true ? POINT_FLAGS.find((name) => flags[name] !== undefined) : undefined;
  if (unused !== undefined) throw new Error(`--${unused} cannot be combined with --tags, which imports no points`);
  if (into !== undefined) splitPath(into);
  if (zone !== undefined) offsetsOf(zone);
  if (separator !== undefined && !/^[^"\r\n]$/.test(separator))
    throw new Error("--separator must be 'tab', 'space' or one character other than a quote");
  if (encoding !== undefined && !isEncoding(encoding))
    throw new Error(`--encoding: unknown encoding '${encoding}'; try utf-8, gbk, big5, shift_jis, latin1 or utf-16le`);
  const [unit, timeColumn, types] = [flags["timestamp-precision"], flags["time-column"], typesOf(flags["type-infer"])];
  const { header, duplicates, sheet, entry, "header-line": headerLine } = flags;
  if (headerLine !== undefined && !(Number.isSafeInteger(headerLine) && headerLine >= 1))
    throw new Error("--header-line must be a line number, starting at 1");
  const columns = {
    header,
    headerLine,
    nameColumns: flags["name-columns"] === true || undefined,
    skipped: listOf(flags["skip-column"]),
    deviceColumn: flags["device-column"],
    measurementColumn: flags["measurement-column"],
    duplicates,
    nulls: listOf(flags.null),
    columnTypes: listOf(flags.type)?.map(columnTypeOf),
  };
  const times = { unit, timeColumn, ...timeOptionsOf(flags) };
  return {
    preview: flags.preview === true || undefined,
    overwrite: flags.overwrite === true || undefined,
    devices: flags.devices,
    entry,
    sheet,
    into,
    zone,
    dates,
    dateCells: flags["date-cells"],
    decimal,
    quotes,
    encoding,
    separator,
    types,
    ...columns,
    ...times,
    ...databaseOptionsOf(flags),
    ...(flags.tags === true && { tags: true }),
  };
}

function databaseOptionsOf(flags: InferredOptionTypes<typeof READ_FLAGS>): ReadOptions {
  const { database, measurement, into } = flags;
  const tagColumn = listOf(flags["tag-column"])?.join(",");
  if ([database, measurement, tagColumn].includes(""))
    throw new Error("--database, --measurement and --tag-column need a name");
  if (database !== undefined && (into ?? flags["device-column"]) !== undefined)
    throw new Error("--database cannot be combined with --into or --device-column");
  if (database?.startsWith("root.") === true && !database.includes("/"))
    throw new Error(`--database takes a name, not a path: pass ${database.slice("root.".length)}`);
  if (measurement !== undefined && database === undefined) throw new Error("--measurement needs --database");
  if (tagColumn !== undefined && (database ?? into) === undefined)
    throw new Error("--tag-column needs --database or --into");
  return { database, measurement, tagColumn };
}

function timeOptionsOf(flags: InferredOptionTypes<typeof READ_FLAGS>): ReadOptions {
  const { start, year, dates, "time-format": timeFormat, "timestamp-precision": unit } = flags;
  if (year !== undefined && !/^\d{4}$/.test(year)) throw new Error("--year must have four digits");
  if (start !== undefined && !/^\d{4}-\d/.test(start))
    throw new Error("--start must be a date with an optional time, such as 2026-01-31 or '2026-01-31 10:00'");
  if (start !== undefined) parseTimestamp(start, { precision: "ns", zone: "UTC" });
  if (start !== undefined && dates === "spreadsheet")
    throw new Error("--start and --dates spreadsheet cannot be combined");
  if (timeFormat !== undefined && (start ?? unit) !== undefined)
    throw new Error("--time-format is for dates, and cannot be combined with --start or -tp");
  if (timeFormat !== undefined) timePattern(timeFormat, year);
  return { start, year, timeFormat };
}

function columnTypeOf(pair: string): readonly [string, SeriesTypeName] {
  const at = pair.lastIndexOf("=");
  const type = pair.slice(at + 1).toUpperCase();
  if (at < 1 || !Object.hasOwn(SeriesType, type))
    throw new Error(`--type: '${pair}' must be COLUMN=TYPE, with TYPE one of ${Object.keys(SeriesType).join(", ")}`);
  return [pair.slice(0, at), type as SeriesTypeName];
}

function typesOf(text: string | undefined): ReadOptions["types"] {
  if (text === undefined) return undefined;
  const types: Partial<Record<ValueKind, DataTypeName>> = {};
  for (const pair of text.split(",")) {
    const [kind = "", word = ""] = pair.trim().toLowerCase().split("=");
    const type = TYPES.get(word);
    if (OTHER_KINDS.includes(kind)) continue;
    if (type === undefined || !TYPES.has(kind) || kind === "text")
      throw new Error(
        `-typeInfer: invalid pair '${pair}': map boolean, int, long, float or double to one of these or to text`,
      );
    types[kind === "float" ? "double" : (kind as ValueKind)] = type;
  }
  return types;
}
