/* Reads the result of SHOW MEASUREMENT COLUMNS, and describes each measurement as a table. */

import type { Result } from "@ringtide/client";
import { commonType, SeriesType, seriesTypeNamed, typeName } from "@ringtide/tsfile";
import { distinctNames, MAX_COLUMNS } from "../base/names.ts";
import type { SeriesTable } from "../base/series-table.ts";
import type { ColumnType, TableColumn, TableName } from "../base/tables.ts";
import { columnTypeOf } from "../scans/vectors.ts";

interface ColumnRow {
  readonly database: string;
  /** Null for all devices of the database. */
  readonly measurement: string | null;
  readonly column: string;
  readonly kind: "tag" | "stored tag" | "field" | "more";
  readonly dataType: string;
  readonly node: string;
  readonly devices: string;
}

export type Measurement = [ColumnRow, ...ColumnRow[]];

const BUILT_IN: readonly TableColumn[] = [
  { name: "time", type: "timestamptz", role: "time", key: "" },
  { name: "_time_ns", type: "int8", role: "timeNs", key: "" },
  { name: "_device", type: "text", role: "device", key: "" },
];
const RESERVED = BUILT_IN.map(({ name }) => name);

export async function* measurementsIn(result: Result): AsyncGenerator<Measurement> {
  let open: Measurement | undefined;
  for await (const { values } of result) {
    const [database, measurement, column, kind, dataType, node, devices] = values;
    const row = { database, measurement, column, kind, dataType, node, devices } as ColumnRow;
    if (open?.[0].database === row.database && open[0].measurement === row.measurement) open.push(row);
    else {
      if (open !== undefined) yield open;
      open = [row];
    }
  }
  if (open !== undefined) yield open;
}

export function devicesOf([{ devices }]: Measurement): readonly [string, ...string[]] {
  return JSON.parse(devices) as [string, ...string[]];
}

/** Returns undefined if the table would have too many columns. */
export function seriesTable(name: TableName, rows: Measurement, hasNanoseconds: boolean): SeriesTable | undefined {
  const {
    tag: tags = [],
    field: fields = [],
    "stored tag": stored = [],
    more,
  } = Object.groupBy(rows, (row) => row.kind);
  const columns = BUILT_IN.filter(({ role }) => hasNanoseconds || role !== "timeNs");
  if (more !== undefined || columns.length + tags.length + fields.length > MAX_COLUMNS) return undefined;
  // As in InfluxQL, a name that is both a field and a tag means the field.
  const fieldNames = new Set(fields.map(({ column }) => column));
  const tagNames = tags.map(({ column }) => (fieldNames.has(column) ? `${column}_tag` : column));
  const names = distinctNames([...tagNames, ...fieldNames], RESERVED);
  for (const { column: key } of tags) columns.push({ name: names.shift() as string, type: "text", role: "tag", key });
  for (const { node: key, dataType } of fields)
    columns.push({ name: names.shift() as string, type: columnTypeFor(dataType.split(",")), role: "field", key });
  const storedTags = new Set(stored.map(({ column }) => column));
  return { table: { ...name, kind: "series", columns }, devices: devicesOf(rows), storedTags };
}

function columnTypeFor(types: readonly string[]): ColumnType {
  if (types.length === 1) return columnTypeOf(types[0]);
  const common = types.map(seriesTypeNamed).reduce((a, b) => commonType(a, b) ?? SeriesType.TEXT);
  return columnTypeOf(typeName(common));
}
