import type { PropertyChange, Series, SeriesItem, SeriesProperties } from "../api.ts";
import { earlierAt } from "../property-history.ts";
import { shownFormat } from "../schema/creations.ts";
import type { StoredDevice } from "../store/records.ts";

/** The `major` position of a device's series is this plus the device id. */
const SERIES = 1;

/** The `nextSeriesId` at both ends of a range. */
export interface SeriesRange {
  readonly first: number;
  readonly end: number;
}

/** Returns the series created since the range began, or all if one was altered, with their current properties. */
export function currentSeries(device: StoredDevice, { first }: SeriesRange): readonly SeriesItem[] {
  const { alteredAt = -1 } = device;
  return byId(device)
    .filter(({ id }) => id >= first || alteredAt >= first)
    .map((series) => itemOf(device, series));
}

/** The series that were created or altered within the range, with their properties at both of its ends. */
export function changedSeries(device: StoredDevice, { first, end }: SeriesRange): readonly SeriesItem[] {
  const { history, alteredAt = -1 } = device;
  const isUntracked = (history === undefined ? alteredAt : (history.untrackedAt ?? -1)) >= first;
  const changes = byId(device).flatMap((series) => {
    const { id } = series;
    const earlier = earlierAt(history, id, first);
    const isChanged = id >= first || isUntracked || (earlier !== undefined && earlier.at < end);
    if (id >= end || !isChanged) return [];
    const before: SeriesProperties | undefined =
      id >= first ? {} : isUntracked ? undefined : earlier && propertiesOf(earlier.properties);
    return [{ before, after: seriesAt(device, series, end) }];
  });
  const freed = new Set(
    changes.flatMap(({ before, after }) => (before?.alias === after.alias ? [] : (before?.alias ?? []))),
  );
  return changes.map(({ before, after }) => {
    const isAliasFreed = after.alias !== undefined && freed.has(after.alias);
    const change: PropertyChange = { before, isAliasFreed, isNameFreed: freed.has(after.measurement) };
    return { ...itemOf(device, after), change };
  });
}

/** Returns a series with the type and the properties that it had at a feed position. */
export function seriesAt({ history }: StoredDevice, series: Series, position: number): Series {
  const earlier = earlierAt(history, series.id, position)?.properties ?? series;
  const then = { ...series, ...propertiesOf(earlier) };
  if (series.widenedFrom === undefined || earlier.widenedFrom === series.widenedFrom) return then;
  const type = earlier.widenedFrom ?? series.widenedFrom;
  const widenedFrom = type === series.widenedFrom ? undefined : series.widenedFrom;
  return { ...then, type, encoding: shownFormat({ type }).encoding, widenedFrom };
}

function propertiesOf({ alias, tags, attributes, settings }: SeriesProperties): SeriesProperties {
  return { alias, tags, attributes, settings };
}

function byId({ series }: StoredDevice): readonly Series[] {
  return series.toSorted((a, b) => a.id - b.id);
}

/** Omits the template: the consumer gets ordinary series. */
function itemOf({ id: deviceId, isAligned }: StoredDevice, series: Series): SeriesItem {
  const { id, device, measurement, template: _, ...rest } = series;
  return {
    ...rest,
    ...{ kind: "series", place: { major: SERIES + deviceId, minor: id } },
    ...(isAligned && { isAligned }),
    ...{ device, measurements: [measurement], path: `${device}.${measurement}` },
  };
}
