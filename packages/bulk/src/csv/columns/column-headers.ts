import { asRingtideError, isNode, plainNode, quotedNode, splitSeries } from "@ringtide/common";
import { ownPath } from "@ringtide/sql";
import type { SeriesTypeName } from "@ringtide/tsfile";
import { type ReadOptions, shown } from "../options.ts";
import { columnNamed, columnsNamed, DEVICE_HEADER, hasReasons, type Layout } from "../parsing/layout.ts";
import { unreadable } from "../parsing/text-file.ts";
import { positionsOf } from "../times/time-columns.ts";

const TYPED = /^(.*?)\s?[(\uff08](BOOLEAN|INT32|INT64|FLOAT|DOUBLE|TEXT|STRING|DATE|TIMESTAMP|BLOB|OBJECT)[)\uff09]$/s;
/** The header of the value column in a file with one row per measurement. */
export const VALUE_NAME = /^_?(?:value|val|wert|messwert|valeur|valor|reading|result|data_?value|tag_?value)$/i;

/** A value column, as its header describes it. */
export interface Title {
  readonly at: number;
  /** The header without its type. */
  readonly name: string;
  /** The column's device, or undefined if each row names its own. */
  readonly device: string | undefined;
  readonly measurement: string;
  readonly type: SeriesTypeName | undefined;
}

export interface Titles {
  readonly columns: readonly Title[];
  /** The columns that name a row's device, one path level each. */
  readonly deviceColumns: readonly number[];
  /** The columns that add a level `key:value` to a row's device. */
  readonly tagColumns: readonly { readonly key: string; readonly at: number }[];
  /** The column that names a row's measurement. */
  readonly measurementAt: number | undefined;
  /** A message for each column of an unsupported type. */
  readonly foreign: readonly string[];
  /** The indexes of the columns without a header. */
  readonly untitled: readonly number[];
  /** The names that columns got because their header repeats, without --name-columns. */
  readonly renamed: readonly string[];
  /** The first column holds row numbers and has no header, as R and pandas write it. It is not imported. */
  readonly hasRowNumbers: boolean;
  /** Whether the header has one of the two forms that IoTDB's tool and export-csv.sh write. */
  readonly isExported: boolean;
}

/** Turns any name into a path node. */
export function nodeOf(name: string): string {
  const own = /^`.+`$/s.test(name) ? ownPath(name) : name;
  return isNode(own) ? own : quotedNode(name);
}

/** Whether series are named as line protocol names its fields. */
export function hasFieldNames({ database, tagColumn }: ReadOptions): boolean {
  return (database ?? tagColumn) !== undefined;
}

/** Maps the columns to series. */
export function titlesOf(path: string, layout: Layout, options: ReadOptions): Titles {
  const { titles, timeAt, sample } = layout;
  const { into } = options;
  const refuse = (what: string) => unreadable(path, titles.line === 0 ? what : `line ${titles.line}: ${what}`);
  const names = titles.fields.map((field) => field.trim());
  const first = hasReasons(layout) ? 1 : 0;
  const { deviceColumns, tagColumns, measurementAt, used } = keyColumns(names, layout, options, refuse);
  const valuesAt = (at: number) => sample.map(({ fields }) => fields[at]?.trim() ?? "").filter((text) => text !== "");
  const firsts = names[first] === "" && !used.has(first) && options.nameColumns !== true ? valuesAt(first) : [];
  const numbers = firsts.filter((text) => /^\d+$/.test(text));
  const hasRowNumbers = numbers.length * 2 > firsts.length && new Set(numbers).size * 2 > numbers.length;
  const [columns, foreign, untitled]: [Title[], string[], number[]] = [[], [], []];
  const taken = new Map<string, number>();
  const renamed: string[] = [];
  const numbersRepeats = hasFewRepeats(names.filter((name, at) => at >= first && !used.has(at) && name !== ""));
  for (const [at, title] of names.entries()) {
    if (at < first || used.has(at) || (at === first && hasRowNumbers)) continue;
    const [, header = title, type] = TYPED.exec(title) ?? [];
    const times = (taken.get(header) ?? 0) + 1;
    taken.set(header, times);
    const isNamed = options.nameColumns === true || (numbersRepeats && header !== "");
    const name = isNamed ? uniqueName(header, at - first, times) : header;
    if (name !== header && options.nameColumns !== true) renamed.push(name);
    if (name === "") untitled.push(at);
    else if (type === "OBJECT") foreign.push(`${name}: type OBJECT is not supported`);
    else {
      const series = hasFieldNames(options)
        ? { device: undefined, measurement: plainNode(name) }
        : seriesOf(name, deviceColumns.length > 0, into);
      if (typeof series === "string") throw refuse(series);
      columns.push({ at, name, ...series, type: type as SeriesTypeName | undefined });
    }
  }
  const twice = repeatedIn(columns);
  if (twice !== undefined) throw refuse(repeatText(twice.name, options.nameColumns === true || numbersRepeats));
  const filled = untitled.find((at) => sample.length > 0 && valuesAt(at).length * 2 > sample.length);
  if (filled !== undefined)
    throw refuse(
      `column ${filled - first + 1} has values but no header: --name-columns stores it as column_${filled - first + 1}`,
    );
  if (measurementAt !== undefined && columns.some(({ name }) => name.startsWith("root.")))
    throw refuse("the headers are paths, so --measurement-column cannot name the series");
  const hasPaths = deviceColumns[0] === timeAt + 1 || columns.every(({ name }) => name.startsWith("root."));
  const isExported = names[first] === "Time" && into === undefined && hasPaths;
  return { columns, deviceColumns, tagColumns, measurementAt, foreign, untitled, renamed, hasRowNumbers, isExported };
}

/** If many headers repeat, the row may not be the header at all. A repeated path is a mistake. */
function hasFewRepeats(names: readonly string[]): boolean {
  return new Set(names).size * 2 > names.length && !names.some((name) => name.startsWith("root."));
}

function repeatText(name: string, isNumbered: boolean): string {
  const advice = isNumbered
    ? "rename one column"
    : `--name-columns stores the second as ${shown(`${name}_2`)}. If the names are in another line, pass its number with --header-line`;
  return `the column header ${shown(name)} appears twice: ${advice}`;
}

function uniqueName(header: string, at: number, times: number): string {
  if (header === "") return `column_${at + 1}`;
  return times === 1 ? header : `${header}_${times}`;
}

/** Returns the first column that maps to the same series as an earlier one. */
export function repeatedIn<T extends Title>(columns: Iterable<T>): T | undefined {
  const seen = new Set<string>();
  for (const column of columns)
    if (seen.size === seen.add(`${column.device}.${column.measurement}`).size) return column;
  return undefined;
}

/** Finds the device and measurement columns. `used` holds all columns that are not stored as series. */
function keyColumns(names: readonly string[], layout: Layout, options: ReadOptions, refuse: (what: string) => Error) {
  const used = new Set(positionsOf(layout.time));
  const take = (flag: string, given: string, found: readonly number[] | undefined): readonly number[] => {
    if (found === undefined || found.includes(-1))
      throw refuse(`${flag}: there is no column ${shown(given)}; the header is ${shown(names.join(","))}`);
    if (found.some((at) => used.has(at))) throw refuse(`${flag}: column ${shown(given)} already has another role`);
    for (const at of found) used.add(at);
    return found;
  };
  const { deviceColumn, measurementColumn, tagColumn, skipped = [] } = options;
  for (const name of skipped) take("--skip-column", name, columnsNamed(names, name));
  const [measurementAt] =
    measurementColumn === undefined
      ? []
      : take("--measurement-column", measurementColumn, [columnNamed(names, measurementColumn)]);
  const tags = tagColumn === undefined ? [] : take("--tag-column", tagColumn, columnsNamed(names, tagColumn));
  const tagColumns = tags.map((at) => ({ key: TYPED.exec(names[at] ?? "")?.[1] ?? names[at] ?? "", at }));
  // A measurement has only tags below it.
  const usual =
    options.database === undefined ? names.findIndex((name, at) => DEVICE_HEADER.test(name) && !used.has(at)) : -1;
  const deviceColumns =
    deviceColumn === undefined
      ? take("", "", usual < 0 ? [] : [usual])
      : take("--device-column", deviceColumn, columnsNamed(names, deviceColumn));
  return { deviceColumns, tagColumns, measurementAt, used };
}

/** Returns the series of one --measurement-column value: `NAME`, and `NAME_Quality` for an extra column Quality. */
export function titlesFor(measurement: string, columns: readonly Title[], options: ReadOptions): readonly Title[] {
  const main = columns.length === 1 ? columns[0] : columns.find(({ name }) => VALUE_NAME.test(name));
  return columns.map((column) => {
    const name = column === main ? measurement : `${measurement}_${column.name}`;
    return { ...column, name, measurement: hasFieldNames(options) ? plainNode(name) : nodeOf(name) };
  });
}

/** Identifies a row's device and measurement. The key is "" in a file without such columns. */
export function keyOf(fields: readonly string[], { deviceColumns, tagColumns, measurementAt }: Titles): string {
  let key = measurementAt === undefined ? "" : (fields[measurementAt]?.trim() ?? "");
  for (const at of deviceColumns) key += `\0${fields[at]?.trim() ?? ""}`;
  for (const { at } of tagColumns) key += `\0${fields[at]?.trim() ?? ""}`;
  return key;
}

/** Returns the series for a header, or an error message. */
function seriesOf(name: string, hasDevices: boolean, into: string | undefined) {
  const isPath = name.startsWith("root.");
  if (isPath && (hasDevices || into !== undefined))
    return `the column header ${shown(name)} is a full path, so it cannot be combined with ${hasDevices ? "a device column" : "--into"}`;
  if (hasDevices) return { device: undefined, measurement: nodeOf(name) };
  if (!isPath && into === undefined)
    return `the column header ${shown(name)} is not a path: specify the device, as in --into root.plant.d1 (INTO in the shell)`;
  try {
    return splitSeries(isPath ? ownPath(name) : `${into}.${nodeOf(name)}`);
  } catch (error) {
    return asRingtideError(error).message;
  }
}
