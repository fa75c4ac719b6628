import { type Column, type ColumnBatch, DataType, emptyColumn, valuesIn } from "@ringtide/tsfile";
import { textColumn } from "../columns.ts";

export const SERIES_COLUMNS = [
  "timeseries",
  "alias",
  "storage group",
  "dataType",
  "encoding",
  "compression",
  "tags",
  "attributes",
];

/** Shown only with DETAILS, because existing clients read columns by position, and some read all of them. */
export const SERIES_DETAILS = ["deadband", "deadband parameters", "max point number"];
export const DEVICE_DETAILS = ["isAligned", "template"];

/** Converts a replica's rows to those of SHOW TIMESERIES. Replicas of earlier releases send no properties. */
export function seriesRows(
  { rows, columns: listed }: ColumnBatch,
  storageGroupOf: (path: string) => string | null,
  isDetailed: boolean,
): ColumnBatch {
  const none = emptyColumn(DataType.TEXT, rows);
  const [paths = none, types, encodings, compressions, , aliases, tags, attributes, settings = none] = listed;
  const groups = textColumn(valuesIn(paths).map((path) => storageGroupOf(String(path)) ?? undefined));
  const columns = [paths, aliases, groups, types, encodings, compressions, tags, attributes].map((one) => one ?? none);
  return { rows, times: undefined, columns: isDetailed ? [...columns, ...detailColumns(settings)] : columns };
}

function detailColumns(settings: Column): Column[] {
  const details = valuesIn(settings).map((text) => (typeof text === "string" ? detailsOf(text) : undefined));
  return SERIES_DETAILS.map((_, at) => textColumn(details.map((row) => row?.[at])));
}

function detailsOf(settings: string): readonly (string | undefined)[] {
  const { LOSS, MAX_POINT_NUMBER, ...others } = JSON.parse(settings) as Readonly<Record<string, string>>;
  const parameters = Object.entries(others).map(([key, value]) => [key.toLowerCase(), value]);
  const text = parameters.length === 0 ? undefined : JSON.stringify(Object.fromEntries(parameters));
  return [LOSS?.toUpperCase(), text, MAX_POINT_NUMBER];
}
