/* Decides which sources of a device an aggregate takes by their statistics, and which it must read. */

import {
  aggregateRange,
  type ColumnStatistics,
  columnAt,
  EMPTY_STATISTICS,
  lowerBound,
  mergeBatches,
  withoutLongTexts,
} from "@ringtide/tsfile";
import type { StatisticsEntry, StatisticsUse } from "../scans.ts";
import { CachedStatistics } from "../sources/cached-statistics.ts";
import {
  columnsOfWanted,
  decodeInMemory,
  deletionsOf,
  deletionsOver,
  isDeletedFrom,
  type Source,
  statisticsOfWanted,
  type Wanted,
} from "../sources/source.ts";
import { hasRegularRowAt, mergeStatistics, timesOf } from "./block-summary.ts";
import { clustersToRead } from "./clusters.ts";
import {
  type DeviceRead,
  type EraPlan,
  fitsOneStep,
  isShort,
  readSegment,
  type Segment,
  visibleRows,
} from "./device-read.ts";
import { type EraSources, narrowed } from "./eras.ts";

/** Plans the series at these positions, all of which accept statistics. For one window, `era` may have summaries. */
export function planAggregates(
  read: DeviceRead,
  era: EraSources,
  series: readonly number[],
  use: StatisticsUse,
): EraPlan | Promise<EraPlan> {
  if (use.isOneWindow) return planWindow(read, era, series, use, true);
  const entries: StatisticsEntry[] = [];
  const sorted = inTimeOrder(era);
  const left = series.filter((one) => !addStatistics(entries, read, sorted, [one], use));
  return { entries, segments: left.length === 0 ? [] : [{ ...era, series: left, isOneStep: false }] };
}

async function planWindow(
  read: DeviceRead,
  era: EraSources,
  series: readonly number[],
  use: StatisticsUse,
  usesCache: boolean,
): Promise<EraPlan> {
  const entries: StatisticsEntry[] = [];
  const clusters = await clustersToRead(read, era, (cluster) => {
    if (addStatistics(entries, read, inTimeOrder(cluster), series, use)) return [];
    const block = onlyBlockOf(read, cluster);
    if (block !== undefined) return addWithLateRows(entries, read, cluster, block, series);
    return usesCache && isWorthCaching(cluster) ? addCached(entries, read, cluster, series, use) : undefined;
  });
  // A short cluster is read for all series together. Consecutive others are joined, so that they are read ahead.
  const hasAllSeries = series.length === read.device.wanted.length;
  const segments: (Segment & { readonly sources: Source[] })[] = [];
  for (const cluster of clusters) {
    const isOneStep = hasAllSeries && isShort(read, cluster);
    const last = segments.at(-1);
    if (!isOneStep && last?.isOneStep === false && last.from === cluster.from && last.to === cluster.to)
      for (const source of cluster.sources) last.sources.push(source);
    else segments.push({ ...cluster, sources: cluster.sources.slice(), series, isOneStep });
  }
  return { entries, segments };
}

function inTimeOrder(era: EraSources): EraSources {
  return era.sources.length === 1 ? era : { ...era, sources: era.sources.toSorted((a, b) => a.first - b.first) };
}

/**
 * Adds the statistics that sources in time order have for these series. Adds nothing and returns false if the points of
 * one must be read: if a source overlaps another, a boundary of the range or of a window, or a deletion.
 */
function addStatistics(
  entries: StatisticsEntry[],
  { device }: DeviceRead,
  { base, sources, from, to }: EraSources,
  positions: readonly number[],
  use: StatisticsUse,
): boolean {
  const before = entries.length;
  const isComplete = positions.every((series) => {
    const wanted = device.wanted[series] as Wanted;
    let end = -1;
    for (const source of sources) {
      const statistics = statisticsOfWanted(source, wanted, series);
      if (statistics === undefined) return false;
      const { count, firstTime, lastTime } = statistics;
      if (count === 0 || lastTime < from || firstTime > to) continue;
      if (firstTime <= end || firstTime < from || lastTime > to) return false;
      if (isDeletedFrom(source, wanted.id, device.deletions)) return false;
      if (!use.isOneWindow && !use.takesSpan(base, firstTime, lastTime)) return false;
      entries.push({ device: device.at, series, base, statistics });
      end = lastTime;
    }
    return true;
  });
  if (!isComplete) entries.length = before;
  return isComplete;
}

/** Returns the block of a cluster that consists of it and of a few late rows in memory, if its statistics are usable. */
function onlyBlockOf(read: DeviceRead, cluster: EraSources): Source | undefined {
  const [block, ...others] = cluster.sources.filter(({ decode }) => decode === undefined);
  if (block === undefined || others.length > 0 || cluster.sources.length === 1) return undefined;
  const isWhole = block.first >= cluster.from && block.last <= cluster.to;
  const isUntouched = deletionsOf(block, read.device.deletions).length === 0;
  const hasStatistics = block.parts === undefined && block.statistics(0) !== undefined;
  // The block's values are not decoded, so its size does not matter.
  const late = { ...cluster, sources: cluster.sources.filter((source) => source !== block) };
  return isWhole && isUntouched && hasStatistics && fitsOneStep(read, late) ? block : undefined;
}

/**
 * Adds the late rows to the statistics of the block, for all series at once and without its values. Returns the cluster
 * if a late row has the time of one of the block's, because it may then overwrite a value.
 */
async function addWithLateRows(
  entries: StatisticsEntry[],
  { device }: DeviceRead,
  cluster: EraSources,
  block: Source,
  positions: readonly number[],
): Promise<readonly EraSources[]> {
  const { at, wanted } = device;
  const sources = cluster.sources.filter((source) => source !== block);
  const loaded = sources.map((source) => decodeInMemory(source, columnsOfWanted(source, wanted)));
  const late = mergeBatches(visibleRows(device, { ...cluster, sources }, loaded));
  const own = block.hasRegularTimes === true ? undefined : timesOf(await block.load([])).offsets;
  const hasRowAt = (time: number): boolean =>
    own === undefined ? hasRegularRowAt(block, time) : own[lowerBound(own, time)] === time;
  if (late.rows > 0 && timesOf(late).offsets.some(hasRowAt)) return [cluster];
  for (const series of positions) {
    const stored = statisticsOfWanted(block, wanted[series] as Wanted, series) as ColumnStatistics;
    const added = late.rows === 0 ? EMPTY_STATISTICS : aggregateRange(columnAt(late, series), late.times, 0, late.rows);
    const statistics = mergeStatistics(stored, withoutLongTexts(added));
    if (statistics.count > 0) entries.push({ device: at, series, base: cluster.base, statistics });
  }
  return [];
}

/** Rows in memory change with every write, and a cluster without a summary is usually quick to read. */
function isWorthCaching({ sources }: EraSources): boolean {
  return sources.some(({ parts }) => parts !== undefined) && sources.every(({ place }) => place !== undefined);
}

/**
 * Adds the statistics of a cluster that late rows or deletions affect, and caches them. Returns its two ends if the range
 * cuts them: a TTL moves the range with every query, but seldom past a whole block.
 */
async function addCached(
  entries: StatisticsEntry[],
  read: DeviceRead,
  cluster: EraSources,
  positions: readonly number[],
  use: StatisticsUse,
): Promise<readonly EraSources[]> {
  const { at, wanted, deletions } = read.device;
  const { base, sources } = cluster;
  const whole = sources.filter(({ first, last }) => first >= cluster.from && last <= cluster.to);
  const from = whole.reduce((earliest, { first }) => Math.min(earliest, first), cluster.to);
  const to = whole.reduce((latest, { last }) => Math.max(latest, last), cluster.from);
  const inner = narrowed({ base, sources, from, to });
  const touching = deletionsOver(deletions, 0, base + BigInt(from), base + BigInt(to));
  const series = positions.map((position) => wanted[position] as Wanted);
  const cache = new CachedStatistics(inner, series, touching);
  let found = cache.get();
  if (found === undefined) {
    // A read that ends early would leave partial statistics in the cache.
    const complete = { ...read, request: { ...read.request, needsDevice: undefined } };
    found = await readStatistics(complete, inner, positions, use);
    cache.put(found);
  }
  for (const [i, statistics] of found.entries())
    if (statistics.count > 0) entries.push({ device: at, series: positions[i] as number, base, statistics });
  return [narrowed({ ...cluster, to: from - 1 }), narrowed({ ...cluster, from: to + 1 })].filter(
    (end) => end.sources.length > 0,
  );
}

/** Reads a cluster, and returns the statistics of all its points for each of these series. */
async function readStatistics(
  read: DeviceRead,
  cluster: EraSources,
  positions: readonly number[],
  use: StatisticsUse,
): Promise<readonly ColumnStatistics[]> {
  const found = read.device.wanted.map(() => EMPTY_STATISTICS);
  const merge = (series: number, statistics: ColumnStatistics): void => {
    found[series] = mergeStatistics(found[series] as ColumnStatistics, withoutLongTexts(statistics));
  };
  const { entries, segments } = await planWindow(read, cluster, positions, use, false);
  for (const { series, statistics } of entries) merge(series, statistics);
  for (const segment of segments)
    for await (const output of readSegment(read, segment)) {
      if (output.kind === "statistics") for (const { series, statistics } of output.entries) merge(series, statistics);
      else
        for (const [i, column] of output.columns.entries())
          merge(output.series ?? i, aggregateRange(column, output.times, 0, output.rows));
    }
  return positions.map((series) => found[series] as ColumnStatistics);
}
