import { isPrefixPath } from "@ringtide/common";
import { parseReadFlags } from "../iotdb-flags.ts";
import type { ReadOptions } from "../options.ts";
import { recordedFlagsIn } from "./reason-header.ts";
import { type TextFile, textOf, unreadable } from "./text-file.ts";

/* A rejected-rows file records the flags that lead its rows to their series and times, so that it needs none. */

/** Returns `NAME=VALUE` for each such flag, separated by spaces. The values are percent-encoded. */
export function flagsToRecord(options: ReadOptions): string | undefined {
  const flags = Object.entries({
    into: options.database === undefined ? options.into : undefined,
    database: options.database,
    measurement: options.measurement,
    "device-column": options.deviceColumn,
    "measurement-column": options.measurementColumn,
    "tag-column": options.tagColumn,
    "skip-column": options.skipped,
    "name-columns": options.nameColumns,
    null: options.nulls,
    decimal: options.decimal,
    "time-column": options.timeColumn,
    "time-format": options.timeFormat,
    "timestamp-precision": options.unit,
    dates: options.dates,
    start: options.start,
    year: options.year,
    zone: options.zone,
  });
  const encoded = (value: string | true): string =>
    encodeURIComponent(value).replaceAll(/['()]/g, (sign) => `%${sign.charCodeAt(0).toString(16)}`);
  const pairs = flags.flatMap(([name, value = []]) => [value].flat().map((one) => `${name}=${encoded(one)}`));
  return pairs.join(" ") || undefined;
}

/** Returns the options that a rejected-rows file records, or undefined for any other file. */
export async function recordedOptions(file: TextFile): Promise<ReadOptions | undefined> {
  for await (const start of textOf(file)) {
    const pairs = recordedFlagsIn(start)?.split(" ");
    try {
      return pairs && parseReadFlags(pairs.map((pair) => `--${decodeURIComponent(pair)}`));
    } catch (error) {
      throw unreadable(file.path, `the flags in the header of the column reason are invalid: ${String(error)}`);
    }
  }
  return undefined;
}

/** The given flags take precedence, except for an --into below which the first import has chosen a device. */
export function withRecorded(given: ReadOptions, recorded: ReadOptions): ReadOptions {
  const own = Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
  const options: ReadOptions = { ...recorded, ...own };
  if (given.database !== undefined) return { ...options, into: undefined };
  if (given.into === undefined) return options;
  const into = recorded.into !== undefined && isPrefixPath(given.into, recorded.into) ? recorded.into : given.into;
  return { ...options, into, database: undefined, measurement: undefined };
}
