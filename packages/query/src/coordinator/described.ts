import type { Value } from "@ringtide/tsfile";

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

type Row = readonly (Value | null)[];

/** Converts a replica's row to a SHOW TIMESERIES DETAILS row. Replicas of earlier releases send no properties. */
export function seriesRow(listed: Row, storageGroup: string | null): Row {
  const [path, type, encoding, compression, , alias, tags, attributes, settings] = listed;
  const row = [path, alias, storageGroup, type, encoding, compression, tags, attributes];
  return [...row.map((value) => value ?? null), ...(typeof settings === "string" ? detailsOf(settings) : [])];
}

function detailsOf(settings: string): Row {
  const { LOSS, MAX_POINT_NUMBER, ...others } = JSON.parse(settings) as Readonly<Record<string, string>>;
  const parameters = Object.entries(others).map(([key, value]) => [key.toLowerCase(), value]);
  const text = parameters.length === 0 ? null : JSON.stringify(Object.fromEntries(parameters));
  return [LOSS?.toUpperCase() ?? null, text, MAX_POINT_NUMBER ?? null];
}
