import { listed, type Precision } from "@ringtide/common";
import { shellQuoted } from "@ringtide/common/node";
import type { SeriesTypeName } from "@ringtide/tsfile";
import type { Extents } from "../checks/extents.ts";
import { RowOrder } from "../checks/row-order.ts";
import { plainNumber } from "../columns/numbers.ts";
import { REJECTS_SUFFIX } from "../ingest/rejected-rows.ts";
import { ownText, type ReadOptions, Refusal, shown } from "../options.ts";
import { MAX_COLUMNS } from "../parsing/layout.ts";
import { ambiguous, unreadable } from "../parsing/text-file.ts";
import { NANOS } from "../times/time-reader.ts";
import { type Column, givenType, listedColumns, type Table } from "./table.ts";
import { type InfluxFile, type TableRow, tableRowsOf } from "./table-rows.ts";
import { InfluxTimes } from "./times.ts";
import { declaredKind, isNull, type Kind, kindOf } from "./values.ts";

/* The first pass over InfluxDB's CSV. It decides the type of each field of each measurement. */

/** March 1973. Smaller times are probably in another unit. */
const LEAST_LIKELY_NS = 1e17;

interface Field {
  readonly name: string;
  readonly isDeclared: boolean;
  /** `SELECT *` prints tags like string fields. */
  readonly mayBeTag: boolean;
  /** The first value of each kind. */
  readonly kinds: Map<Kind, { readonly line: number; readonly text: string }>;
}

export interface InfluxPlan extends InfluxFile {
  readonly options: ReadOptions;
  readonly rows: number;
  readonly width: number;
  readonly isAscending: boolean;
  readonly extents: Extents;
  /** Keyed by `fieldKey`. */
  readonly fields: ReadonlyMap<string, Field>;
}

export function measurementOf({ table, fields }: TableRow, { measurement }: ReadOptions): string {
  return measurement ?? fields[table.keys.findLast(({ role }) => role === "measurement")?.at ?? -1] ?? "";
}

export function fieldNameOf({ table: { fieldNameAt }, fields }: TableRow, { role, name }: Column): string {
  return role === "value" && fieldNameAt !== undefined ? (fields[fieldNameAt] ?? "") : name;
}

const fieldKey = (measurement: string, name: string) => `${measurement}\0${name}`;

/** Returns the type that a new series gets. A field with both integers and floats becomes DOUBLE. */
export function newTypeOf({ fields }: InfluxPlan, measurement: string, name: string, column: Column): SeriesTypeName {
  const kinds = fields.get(fieldKey(measurement, name))?.kinds;
  const kind = declaredKind(column) ?? kinds?.keys().next().value;
  if (kind === "text") return "TEXT";
  if (kind === "boolean") return "BOOLEAN";
  return kinds?.has("integer") === true && !kinds.has("float") ? "INT64" : "DOUBLE";
}

/** Rejects with CSV_UNREADABLE or CSV_AMBIGUOUS if the file cannot be imported with these options. */
export async function influxPlanOf(
  source: InfluxFile,
  options: ReadOptions,
  precision: Precision,
  passed: (bytes: number) => void,
): Promise<InfluxPlan> {
  const { path } = source.file;
  const times = new InfluxTimes(options, precision);
  const order = new RowOrder(precision);
  const fields = new Map<string, Field>();
  const unseen = new Set(
    [options.tagColumn, options.timeColumn, ...(options.skipped ?? [])].flatMap((list) => list?.split(",") ?? []),
  );
  let table: Table | undefined;
  let firstRefusal: string | undefined;
  let rows = 0;
  let width = 0;
  for await (const records of tableRowsOf(source, options, passed))
    for (const row of records) {
      if (row.table !== table) {
        table = row.table;
        width = Math.max(width, table.columns.length);
        const names = table.columns.flatMap(({ name }) => name.split(","));
        for (const name of unseen) if (listedColumns(names, name).length > 0) unseen.delete(name);
      }
      const time = times.of(row);
      if (time instanceof Refusal) {
        firstRefusal ??= `line ${row.line}: ${time.reason}`;
        continue;
      }
      rows++;
      order.add(row.key, time, row);
      addValues(fields, row, options);
      if (fields.size > MAX_COLUMNS)
        throw unreadable(path, `the file has more than ${MAX_COLUMNS.toLocaleString("en-US")} fields: split it`);
    }
  if (rows === 0 && firstRefusal !== undefined) throw unreadable(path, `no row can be imported; ${firstRefusal}`);
  // The rejected rows of a file may come from only some of its tables.
  if (rows > 0 && unseen.size > 0 && !path.endsWith(REJECTS_SUFFIX))
    throw unreadable(path, `no table has the column ${listed([...unseen].map(shown), 5)}`);
  if (options.unit === undefined) checkUnit(path, times.largestNumber);
  checkFields(
    path,
    [...fields.values()].filter(({ name, isDeclared }) => !isDeclared && givenType(options, name) === undefined),
  );
  return { ...source, options, rows, width, isAscending: order.isAscending, extents: order.extents, fields };
}

function addValues(fields: Map<string, Field>, row: TableRow, options: ReadOptions): void {
  const measurement = measurementOf(row, options);
  for (const column of row.table.values) {
    const name = fieldNameOf(row, column);
    const text = row.fields[column.at] ?? "";
    if (isNull(text, name, options)) continue;
    const key = fieldKey(measurement, name);
    const declared = declaredKind(column);
    let field = fields.get(key);
    if (field === undefined) {
      const hasTags = row.table.keys.some(({ role, at }) => role === "tagSet" && row.fields[at] !== "");
      const mayBeTag = column.role === "field" && column.datatype === "" && !hasTags && options.tagColumn === undefined;
      field = { name: ownText(name), isDeclared: declared !== undefined, mayBeTag, kinds: new Map() };
      fields.set(ownText(key), field);
    }
    const kind = declared ?? kindOf(text, column, options);
    if (!field.kinds.has(kind)) field.kinds.set(kind, { line: row.line, text: ownText(text.slice(0, 100)) });
  }
}

function checkUnit(path: string, largest: number): void {
  if (largest === 0 || largest >= LEAST_LIKELY_NS) return;
  const unit = (["us", "ms", "s", "min", "h"] as const).find(
    (one) => largest * Number(NANOS[one]) >= 5 * LEAST_LIKELY_NS,
  );
  throw ambiguous(
    path,
    `as nanoseconds, the times up to ${largest} are all near 1970. Specify their unit, as in -tp ${unit ?? "ns"}`,
  );
}

function checkFields(path: string, untyped: readonly Field[]): void {
  const asText = (name: string) => `--type ${shellQuoted(`${name}=TEXT`)}`;
  for (const { name, kinds } of untyped) {
    const { line, text = "" } = kinds.get("text") ?? {};
    if (text.includes(",") && plainNumber(text, "comma") !== undefined)
      throw ambiguous(path, `line ${line}: ${shown(text)} may be a number: pass --decimal comma, or ${asText(name)}`);
  }
  const tags = [
    ...new Set(untyped.filter(({ mayBeTag, kinds }) => mayBeTag && kinds.has("text")).map(({ name }) => name)),
  ];
  if (tags.length > 0)
    throw ambiguous(
      path,
      `the file does not show which columns are tags. List all tags, including numeric ones, as in --tag-column ${shellQuoted(tags.join(","))}. If there are none, pass ${tags.map(asText).join(" ")}`,
    );
  for (const { name, kinds } of untyped) {
    if (kinds.size === 1 || !(kinds.has("text") || kinds.has("boolean"))) continue;
    const examples = Array.from(kinds.values(), ({ line, text }) => `${shown(text)} in line ${line}`).join(", ");
    throw ambiguous(
      path,
      `the field ${shown(name)} has values of different types (${examples}): pass ${asText(name)}, another type, or --null`,
    );
  }
}

/** Reports the types that the file did not determine. */
export function* typeNotices({ fields, options }: InfluxPlan): Generator<string> {
  const namesOf = (test: (field: Field) => boolean) =>
    [
      ...new Set(
        fields
          .values()
          .filter(test)
          .map(({ name }) => name),
      ),
    ].filter((name) => givenType(options, name) === undefined);
  const whole = namesOf(({ kinds }) => kinds.size === 1 && kinds.has("whole"));
  if (whole.length > 0)
    yield `new series of ${listed(whole, 5)} are DOUBLE, because the file has no types. For an integer field, delete its series and import again with --type NAME=INT64; for a tag, with --tag-column`;
  const mixed = namesOf(({ kinds }) => kinds.has("integer") && kinds.has("float"));
  if (mixed.length > 0)
    yield `new series of ${listed(mixed, 5)} are DOUBLE, because the file has both integers and floats`;
}
