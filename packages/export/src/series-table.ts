import type { SeriesDefinition } from "@ringtide/engine";
import { seriesTypeOf, typeName } from "@ringtide/tsfile";

/*
 * The properties of the series of a storage group have a table of their own. It is made as that of the rows is: a device
 * has one row, at the time 0, and the column of a measurement has its properties as JSON.
 */

/** Storage groups begin with `root`, so none has such a name. */
const PREFIX = "series.";

export function seriesTableOf(storageGroup: string): string {
  return `${PREFIX}${storageGroup}`;
}

export function isSeriesTable(table: string): boolean {
  return table.startsWith(PREFIX);
}

/** Undefined for a series of which there is nothing to say. */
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
