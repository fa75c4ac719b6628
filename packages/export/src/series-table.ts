import type { SeriesDefinition } from "@ringtide/engine";
import { seriesTypeOf, typeName } from "@ringtide/tsfile";

/*
 * The series properties of a storage group are exported to a separate table with the same layout as its rows. Each
 * device has one row at time 0, and each measurement's column holds its properties as JSON.
 */

/** Cannot collide with a storage group, since those start with `root`. */
const PREFIX = "series.";

export function seriesTableOf(storageGroup: string): string {
  return `${PREFIX}${storageGroup}`;
}

export function isSeriesTable(table: string): boolean {
  return table.startsWith(PREFIX);
}

export function storageGroupOf(table: string): string {
  return isSeriesTable(table) ? table.slice(PREFIX.length) : table;
}

/** Returns the JSON for a series, or undefined if it has no properties and is not aligned. */
export function propertiesText(series: SeriesDefinition): string | undefined {
  const { alias, tags, attributes, isAligned = false } = series;
  if ((alias ?? tags ?? attributes) === undefined && !isAligned) return undefined;
  return JSON.stringify({
    type: typeName(seriesTypeOf(series)),
    alias,
    tags: tags && Object.fromEntries(tags),
    attributes: attributes && Object.fromEntries(attributes),
    aligned: isAligned,
  });
}
