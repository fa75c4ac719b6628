import { counted } from "@ringtide/common";
import { deviceOf } from "../ingest/targets.ts";
import { type ReadOptions, Refusal, shown } from "../options.ts";
import { columnNamed, columnsNamed, filledIn, newlineOf, SEPARATORS, sampleOf, trimmed } from "../parsing/layout.ts";
import { type CsvRecord, type Dialect, isBlank, recordsOf } from "../parsing/records.ts";
import { ambiguous, type TextFile, unreadable } from "../parsing/text-file.ts";

/* Reads an asset list: a CSV file with a row for each device and a column for each tag. */

/** The list is held in memory, to find contradicting rows before the first write. */
const MAX_BYTES = 32 * 1024 * 1024;

export interface Asset {
  readonly device: string;
  readonly line: number;
  readonly tags: Map<string, string>;
}

interface Header {
  readonly dialect: Dialect;
  /** 0 if the names come from --header. */
  readonly line: number;
  readonly names: readonly string[];
  readonly deviceColumns: readonly number[];
}

interface Reporter {
  readonly say: (message: string) => void;
  readonly reject: (line: number, reason: string) => void;
}

export async function readAssets(
  file: TextFile,
  options: ReadOptions,
  { say, reject }: Reporter,
): Promise<readonly Asset[]> {
  const header = await findHeader(file, options);
  const columns = tagColumnsOf(file.path, header, options);
  const nulls = new Set(options.nulls);
  const assets = new Map<string, Asset>();
  const checkSize = (bytes: number): void => {
    if (bytes > MAX_BYTES) throw unreadable(file.path, "an asset list is limited to 32 MiB: split the file");
  };
  if (header.line > 1) say(`skipped ${counted(header.line - 1, "line")} above the header`);
  for await (const records of recordsOf(file, header.dialect, checkSize))
    for (const record of records) {
      const { line } = record;
      const fields = trimmed(record);
      if (line <= header.line || isBlank(record) || header.names.every((name, at) => name === fields[at])) continue;
      const device =
        shapeError(fields, header, columns) ??
        deviceOf(
          header.deviceColumns.map((at) => fields[at] ?? ""),
          options.into,
        );
      if (device instanceof Refusal) {
        reject(line, device.reason);
        continue;
      }
      const asset = assets.get(device) ?? { device, line, tags: new Map<string, string>() };
      assets.set(device, asset);
      for (const [at, key] of columns) {
        const value = fields[at] ?? "";
        if (value === "" || nulls.has(value) || nulls.has(`${key}=${value}`)) continue;
        const earlier = asset.tags.get(key) ?? value;
        if (earlier !== value && options.duplicates === undefined)
          throw ambiguous(
            file.path,
            `line ${line}: ${shown(key)} of ${device} is ${shown(value)}, but ${shown(earlier)} in an earlier row: remove one row, or pass --duplicates last`,
          );
        asset.tags.set(key, value);
      }
    }
  return [...assets.values()];
}

/** Header and rows are all text, so the header is recognized by the name of the device column. The widest match wins. */
async function findHeader(file: TextFile, options: ReadOptions): Promise<Header> {
  const newline = await newlineOf(file);
  const given = options.header?.split(",").map((name) => name.trim());
  let best: Header | undefined;
  let bestWidth = 1;
  let first: CsvRecord | undefined;
  for (const separator of options.separator === undefined ? SEPARATORS : [options.separator]) {
    const dialect: Dialect = { separator, newline, quotes: options.quotes ?? "doubled" };
    const sample = await sampleOf(file, dialect);
    first ??= sample[0];
    // A column number matches any row, so only the first row can be the header then.
    const isNumbered = /^[\d, ]+$/.test(options.deviceColumn ?? "");
    for (const record of isNumbered ? sample.slice(0, 1) : sample) {
      const names = given ?? trimmed(record);
      const deviceColumns = deviceColumnsIn(names, options);
      if (deviceColumns === undefined || filledIn(record) <= bestWidth) continue;
      best = { dialect, line: given === undefined ? record.line : 0, names, deviceColumns };
      bestWidth = filledIn(record);
      // Only a line such as `Device,all` may still be a title. Otherwise a later match is a value.
      if (bestWidth > 2) break;
    }
  }
  if (best !== undefined) return best;
  if (first === undefined) throw unreadable(file.path, "the file is empty");
  throw unreadable(
    file.path,
    `found no header with ${shown(options.deviceColumn ?? "Device")} and another column; line ${first.line} is ${shown(first.text)}. Name the column that has the devices with --device-column. If the file has no header, use --header, as in --header Device,line,vendor`,
  );
}

function deviceColumnsIn(names: readonly string[], { deviceColumn }: ReadOptions): readonly number[] | undefined {
  if (deviceColumn !== undefined) return columnsNamed(names, deviceColumn);
  const at = names.findIndex((name) => /^devices?$/i.test(name));
  return at < 0 ? undefined : [at];
}

/** Returns the tag keys by column index. A column without a header has the empty key. */
function tagColumnsOf(
  path: string,
  { names, deviceColumns }: Header,
  { skipped = [] }: ReadOptions,
): ReadonlyMap<number, string> {
  const columns = new Map(names.entries());
  for (const at of deviceColumns) columns.delete(at);
  for (const name of skipped) {
    const at = columnNamed(names, name);
    if (at < 0) throw unreadable(path, `--skip-column: the file has no column ${shown(name)}`);
    columns.delete(at);
  }
  const keys = new Set<string>();
  for (const [at, key] of columns) {
    if (keys.has(key))
      throw ambiguous(path, `two columns are named ${shown(key)}: rename one, or pass --skip-column ${at + 1}`);
    if (key !== "") keys.add(key);
  }
  if (keys.size === 0) throw unreadable(path, "the file has no column for tags");
  return columns;
}

function shapeError(
  fields: readonly string[],
  { names }: Header,
  columns: ReadonlyMap<number, string>,
): Refusal | undefined {
  if (fields.length === 0) return new Refusal("a quote is not closed or is followed by other text");
  if (names.slice(fields.length).some(Boolean) || fields.slice(names.length).some(Boolean))
    return new Refusal(`the row has ${counted(fields.length, "field")} but the header has ${names.length}`);
  const stray = fields.findIndex((field, at) => field !== "" && columns.get(at) === "") + 1;
  return stray === 0
    ? undefined
    : new Refusal(`column ${stray} has a value but no header: name it, or pass --skip-column ${stray}`);
}
