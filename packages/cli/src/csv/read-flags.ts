import { splitPath } from "@ringtide/common";
import { offsetsOf, ownPath } from "@ringtide/sql";
import type { DataTypeName } from "@ringtide/tsfile";
import type { InferredOptionTypes } from "yargs";
import { isEncoding } from "../shell/decode.ts";
import type { ReadOptions, ValueKind } from "./options.ts";

/** The flags that say how a file is read, for import-csv.sh and for `\import`. */
export const READ_FLAGS = {
  into: { type: "string", describe: "the device, where titles are no paths; with a column Device, the path above" },
  zone: { type: "string", describe: "also -tz: of dates without an offset, IANA name or offset (default UTC)" },
  dates: { choices: ["dmy", "mdy", "ymd", "spreadsheet"], describe: "how to read 03/04/2026, or days such as 46023.5" },
  "timestamp-precision": {
    choices: ["s", "ms", "us", "ns"],
    describe: "also -tp: of times that are numbers (default: the cluster's)",
  },
  "time-column": { type: "string", describe: "the title of the times" },
  decimal: { choices: ["point", "comma"], describe: "the sign before fractions" },
  separator: { type: "string", describe: "the sign between columns, or 'tab'" },
  quotes: { choices: ["doubled", "backslash"], describe: "as in RFC 4180, or as IoTDB's tool escapes" },
  encoding: { type: "string", describe: "such as gbk or windows-1251" },
  "type-infer": { type: "string", describe: "also -typeInfer: types of new series, such as int=long,double=float" },
} as const;

export const READ_NAMES = { "-tp": "timestamp-precision", "-typeInfer": "type-infer", "-ti": "type-infer" };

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
  const separator = flags.separator === "tab" || flags.separator === "\\t" ? "\t" : flags.separator;
  if (into !== undefined) splitPath(into);
  if (zone !== undefined) offsetsOf(zone);
  if (separator !== undefined && !/^[^" \r\n]$/.test(separator))
    throw new Error("--separator is one sign, or 'tab', and no quote or space");
  if (encoding !== undefined && !isEncoding(encoding))
    throw new Error(`--encoding: '${encoding}' is not known; try utf-8, gbk, big5, shift_jis, latin1 or utf-16le`);
  const [unit, timeColumn, types] = [flags["timestamp-precision"], flags["time-column"], typesOf(flags["type-infer"])];
  return { into, zone, dates, decimal, quotes, encoding, separator, unit, timeColumn, types };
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
