import { splitPath } from "@ringtide/common";
import { offsetsOf, ownPath, parseTimestamp } from "@ringtide/sql";
import { type DataTypeName, SeriesType, type SeriesTypeName } from "@ringtide/tsfile";
import type { InferredOptionTypes } from "yargs";
import { isEncoding } from "../text/decode.ts";
import type { ReadOptions, ValueKind } from "./options.ts";
import { timePattern } from "./times/time-pattern.ts";

/** The flags that say how a file is read, for import-csv.sh and for `\import`. */
export const READ_FLAGS = {
  into: { type: "string", describe: "the device, where titles are no paths; with a column of devices, the path above" },
  zone: { type: "string", describe: "also -tz: of dates without an offset, IANA name or offset (default UTC)" },
  dates: { choices: ["dmy", "mdy", "ymd", "spreadsheet"], describe: "how to read 03/04/2026, or days such as 46023.5" },
  "timestamp-precision": {
    choices: ["d", "h", "min", "s", "ms", "us", "ns"],
    describe: "also -tp: the unit of times that are numbers (default: the cluster's)",
  },
  start: { type: "string", describe: "the time from which numbers count, or the day of times without a date" },
  year: { type: "string", describe: "the year of dates without one" },
  "time-column": { type: "string", describe: "the column of the time, or its columns with commas" },
  "time-format": { type: "string", describe: "how times are written, such as 'dd.MM.yyyy HH:mm' or '%Y%m%d'" },
  "device-column": { type: "string", describe: "the column that names each row's device below --into, or several" },
  "measurement-column": { type: "string", describe: "the column that names each row's measurement" },
  duplicates: {
    choices: ["last"],
    describe: "of rows with the same time, keep the last values however many there are",
  },
  null: { type: "string", describe: "WORD or COLUMN=WORD stands for no value, such as Bad or -9999; may be repeated" },
  type: { type: "string", describe: "COLUMN=TYPE gives a column its type; may be repeated" },
  "skip-column": { type: "string", describe: "a column that is not imported; may be repeated" },
  header: { type: "string", describe: "the names of all columns with commas, for a file without a usable header" },
  "name-columns": { type: "boolean", describe: "name columns with an empty or repeated header column_3, NAME_2" },
  decimal: { choices: ["point", "comma"], describe: "the sign before fractions" },
  separator: { type: "string", describe: "the character between columns, 'tab' or 'space'" },
  quotes: { choices: ["doubled", "backslash"], describe: "as in RFC 4180, or as IoTDB's tool escapes" },
  encoding: { type: "string", describe: "such as gbk or windows-1251" },
  "type-infer": { type: "string", describe: "also -typeInfer: types of new series, such as int=long,double=float" },
} as const;

export const READ_NAMES = { "-tp": "timestamp-precision", "-typeInfer": "type-infer", "-ti": "type-infer" };

const SEPARATORS = new Map(Object.entries({ tab: "\t", "\\t": "\t", space: " " }));
const REPEATED = ["--null", "--type", "--skip-column"];
/** No argument of a program can contain it. */
const BETWEEN = "\0";

/** Joins the values of the flags that may be repeated. yargs would keep the last only, and take `-999` for a flag. */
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
/** IoTDB's kinds that no column has here: they are texts, or numbers like others. */
const OTHER_KINDS = ["nan", "date", "timestamp", "blob", "string"];

/** Throws an error that says which flag is wrong. */
export function readOptionsOf(flags: InferredOptionTypes<typeof READ_FLAGS>): ReadOptions {
  const { zone, dates, decimal, quotes, encoding } = flags;
  const into = flags.into === undefined ? undefined : ownPath(flags.into);
  const separator = SEPARATORS.get(flags.separator ?? "") ?? flags.separator;
  if (into !== undefined) splitPath(into);
  if (zone !== undefined) offsetsOf(zone);
  if (separator !== undefined && !/^[^"\r\n]$/.test(separator))
    throw new Error("--separator is 'tab', 'space' or one character other than a quote");
  if (encoding !== undefined && !isEncoding(encoding))
    throw new Error(`--encoding: '${encoding}' is not known; try utf-8, gbk, big5, shift_jis, latin1 or utf-16le`);
  const [unit, timeColumn, types] = [flags["timestamp-precision"], flags["time-column"], typesOf(flags["type-infer"])];
  const { header, duplicates } = flags;
  const columns = {
    header,
    nameColumns: flags["name-columns"] === true || undefined,
    skipped: listOf(flags["skip-column"]),
    deviceColumn: flags["device-column"],
    measurementColumn: flags["measurement-column"],
    duplicates,
    nulls: listOf(flags.null),
    columnTypes: listOf(flags.type)?.map(columnTypeOf),
  };
  const times = { unit, timeColumn, ...timeOptionsOf(flags) };
  return { into, zone, dates, decimal, quotes, encoding, separator, types, ...columns, ...times };
}

function timeOptionsOf(flags: InferredOptionTypes<typeof READ_FLAGS>): ReadOptions {
  const { start, year, dates, "time-format": timeFormat, "timestamp-precision": unit } = flags;
  if (year !== undefined && !/^\d{4}$/.test(year)) throw new Error("--year needs four digits");
  if (start !== undefined && !/^\d{4}-\d/.test(start))
    throw new Error("--start is a day or a time, such as 2026-01-31 or '2026-01-31 10:00'");
  if (start !== undefined) parseTimestamp(start, { precision: "ns", zone: "UTC" });
  if (start !== undefined && dates === "spreadsheet")
    throw new Error("--start and --dates spreadsheet exclude each other");
  if (timeFormat !== undefined && (start ?? unit) !== undefined)
    throw new Error("--time-format is for dates, and excludes --start and -tp");
  if (timeFormat !== undefined) timePattern(timeFormat, year);
  return { start, year, timeFormat };
}

function columnTypeOf(pair: string): readonly [string, SeriesTypeName] {
  const at = pair.lastIndexOf("=");
  const type = pair.slice(at + 1).toUpperCase();
  if (at < 1 || !Object.hasOwn(SeriesType, type))
    throw new Error(`--type: '${pair}' is not COLUMN=TYPE with one of ${Object.keys(SeriesType).join(", ")}`);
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
        `-typeInfer: '${pair}' is not known: pair boolean, int, long, float and double, or one with text`,
      );
    types[kind === "float" ? "double" : (kind as ValueKind)] = type;
  }
  return types;
}
