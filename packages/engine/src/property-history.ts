import type { Series, SeriesProperties } from "./api.ts";

/** The properties of a series just before a change. */
export interface EarlierProperties {
  /** The `alteredAt` that the change gave its device. */
  readonly at: number;
  readonly properties: SeriesProperties;
}

/**
 * What the series of a device had at the borders of feeds, so that sync can send only what has changed. A border is named by
 * its `nextSeriesId`. Only the first change after a border is recorded, so a series has at most one record for each border.
 */
export interface PropertyHistory {
  /** The last change that was made without a record. Undefined: none. */
  readonly untrackedAt: number | undefined;
  /** By series id, oldest first. */
  readonly bySeries: Map<number, readonly EarlierProperties[]>;
}

/** Records the properties that `series` has before the change `at`, if a border needs them. */
export function recordChange({ bySeries }: PropertyHistory, series: Series, at: number, newestBorder: number): void {
  const earlier = bySeries.get(series.id) ?? [];
  if (series.id >= newestBorder || (earlier.at(-1)?.at ?? -1) >= newestBorder) return;
  const { alias, tags, attributes, settings } = series;
  bySeries.set(series.id, [...earlier, { at, properties: { alias, tags, attributes, settings } }]);
}

/** The properties that a series had at a border. Undefined: it has not changed since. */
export function earlierAt(
  history: PropertyHistory | undefined,
  id: number,
  border: number,
): EarlierProperties | undefined {
  return history?.bySeries.get(id)?.find(({ at }) => at >= border);
}

/** A copy without the records of other series and borders. */
export function pruned(
  history: PropertyHistory,
  series: readonly Series[],
  borders: readonly number[],
): PropertyHistory {
  const bySeries: PropertyHistory["bySeries"] = new Map();
  for (const { id } of series) {
    const needed = history.bySeries
      .get(id)
      ?.filter((one) => borders.some((border) => earlierAt(history, id, border) === one));
    if (needed !== undefined && needed.length > 0) bySeries.set(id, needed);
  }
  return { untrackedAt: history.untrackedAt, bySeries };
}
