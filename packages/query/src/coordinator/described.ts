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

/** Programs read the other columns by position, and some read all. So these come only with DETAILS. */
export const SERIES_DETAILS = ["deadband", "deadband parameters", "max point number"];
export const DEVICE_DETAILS = ["isAligned", "template"];

type Row = readonly (Value | null)[];

/** The row of SHOW TIMESERIES DETAILS for what a replica has listed. Those of earlier releases list no properties. */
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
