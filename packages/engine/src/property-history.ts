import { DataType } from "@ringtide/tsfile";
import type { Series, SeriesProperties } from "./api.ts";

/** The properties of a series just before a change. */
export interface EarlierProperties {
  /** The `alteredAt` that the change gave its device. */
  readonly at: number;
  /** `widenedFrom` is that of the series, except that INT64 stands for an INT32 series that had become INT64. */
  readonly properties: SeriesProperties & Pick<Series, "widenedFrom">;
}

/**
 * The properties that a device's series had at each feed position, so that sync can send only the changes. A position
 * is identified by its `nextSeriesId`. Only the first change after a position is recorded, so a series has at most one
 * record per position.
 */
export interface PropertyHistory {
  /** The `alteredAt` of the last unrecorded change, if there is one. */
  readonly untrackedAt: number | undefined;
  /** The records by series id, oldest first. */
  readonly bySeries: Map<number, readonly EarlierProperties[]>;
}

/** Records the properties of `series` before the change `at`, if a feed position needs them. */
export function recordChange({ bySeries }: PropertyHistory, series: Series, at: number, newestPosition: number): void {
  const earlier = bySeries.get(series.id) ?? [];
  if (series.id >= newestPosition || (earlier.at(-1)?.at ?? -1) >= newestPosition) return;
  const { alias, tags, attributes, settings, type } = series;
  const widenedFrom = type === DataType.INT64 && series.widenedFrom !== undefined ? type : series.widenedFrom;
  bySeries.set(series.id, [...earlier, { at, properties: { alias, tags, attributes, settings, widenedFrom } }]);
}

/** Returns the properties of a series at a feed position, or undefined if it has not changed since. */
export function earlierAt(
  history: PropertyHistory | undefined,
  id: number,
  feedPosition: number,
): EarlierProperties | undefined {
  return history?.bySeries.get(id)?.find(({ at }) => at >= feedPosition);
}

/** Returns a copy with only the records that these series and feed positions need. */
export function pruned(
  history: PropertyHistory,
  series: readonly Series[],
  feedPositions: readonly number[],
): PropertyHistory {
  const bySeries: PropertyHistory["bySeries"] = new Map();
  for (const { id } of series) {
    const needed = history.bySeries
      .get(id)
      ?.filter((one) => feedPositions.some((feedPosition) => earlierAt(history, id, feedPosition) === one));
    if (needed !== undefined && needed.length > 0) bySeries.set(id, needed);
  }
  return { untrackedAt: history.untrackedAt, bySeries };
}
