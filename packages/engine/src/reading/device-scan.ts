/* Reads one device, however long, through the caches of indexes, summaries and columns. */

import type { Pacer } from "@ringtide/common";
import {
  type ColumnBatch,
  columnAt,
  eraOf,
  extendBatch,
  lowerBound,
  mergeBatches,
  reverseBatch,
  sliceBatch,
  type TimeVector,
} from "@ringtide/tsfile";
import type { SeriesStatistics, StatisticsOf, TimeRange } from "../api.ts";
import type { FileBlocks } from "../files/file-blocks.ts";
import { type CapturedDevice, NO_ID } from "../scanning/device-queue.ts";
import { oneRun } from "../scanning/run-collector.ts";
import type { ScanBatch, ScanOutput, ScanRequest, StatisticsEntry, StatisticsUse } from "../scans.ts";
import { clustersOf, mergeSources, rowsOfWidth } from "../sources/merge.ts";
import { PackMember } from "../sources/pack-member.ts";
import {
  columnOfSeries,
  columnsOfWanted,
  decodeInMemory,
  deletionsOf,
  isDeletedFrom,
  type Source,
  spreadToWanted,
  statisticsOfWanted,
  type Wanted,
  withoutDeleted,
  withoutEmptyRows,
} from "../sources/source.ts";
import {
  blocksIn,
  cachedIndexesOf,
  countInRange,
  type DeviceSnapshot,
  type EraSources,
  erasOf,
  type IndexedFile,
  indexesOf,
  type ReadLimits,
} from "./eras.ts";
import { piecesByEra } from "./pieces.ts";

const BATCH_STATISTICS = 2048;
/** See `isShort`. */
const SHORT_BYTES = 1024 * 1024;
const SHORT_SOURCES = 16;
/** See `gapsOf`. */
const PART_ROWS = 256;

interface DeviceRead {
  readonly device: CapturedDevice;
  /** Its index in each file, oldest first. */
  readonly indexes: readonly FileBlocks[];
  readonly request: ScanRequest;
  /** The request's range, without the times that have expired. */
  readonly range: TimeRange;
  readonly limits: ReadLimits;
  readonly pacer: Pacer;
}

/** `files` were taken in the same step as the device. Each batch is one run, and stays valid. */
export async function* scanOneDevice(
  device: CapturedDevice,
  files: readonly IndexedFile[],
  request: ScanRequest,
  limits: ReadLimits,
  pacer: Pacer,
): AsyncGenerator<ScanOutput> {
  const { inMemory, deletions } = device;
  const { signal, blocks, needsDevice, descending = false } = request;
  const range = { from: device.from, to: request.range.to };
  if (pacer.isDue) await pacer.pace();
  signal.throwIfAborted();
  if (device.id === NO_ID || range.from > range.to || needsDevice?.(device.at) === false) return;
  const snapshot = { deviceId: device.id, files, inMemory, deletions };
  const indexes = cachedIndexesOf(snapshot, range) ?? (await indexesOf(snapshot, range));
  const whole: DeviceRead = { device, indexes, request, range, limits, pacer };
  const needsAllRows = device.series.at(-1)?.isOptional === true || request.statistics?.countsRows === true;
  for (const read of needsAllRows ? splitAtGaps(whole) : [whole]) {
    const { wanted } = read.device;
    const { statistics } = read.request;
    let left = Array.from(wanted.keys());
    if (statistics !== undefined) {
      const found = statisticsOfSeries(read, statistics);
      for (let at = 0; at < found.entries.length; at += BATCH_STATISTICS)
        yield { kind: "statistics", entries: found.entries.slice(at, at + BATCH_STATISTICS) };
      ({ left } = found);
    }
    if (left.length === 0) continue;
    const sources = blocksIn(indexes, read.range).concat(inMemory);
    const eras = neededEras(read, erasOf(sources, wanted, read.range, descending));
    if (blocks !== undefined)
      for (const counted of statistics === undefined
        ? [wanted]
        : left.map((series) => wanted.slice(series, series + 1)))
        countInRange(blocks, sources, counted, read.range);
    if (left.length === wanted.length && isShort(read, eras)) {
      for (const era of eras) {
        const loading = era.sources.map((source) => loadShort(read, source));
        const loaded = loading.some((one) => one instanceof Promise)
          ? await Promise.all(loading.map((one) => Promise.resolve(one)))
          : (loading as ColumnBatch[]);
        for (const batch of resultBatches(read, mergeShort(read.device, era, loaded))) yield batch;
      }
    } else yield* statistics === undefined ? scanRows(read, eras) : scanEachSeries(read, sources, left, statistics);
  }
}

/** Divides a read by time, so that the optional series are read only where the first series may lack a row. */
function* splitAtGaps(read: DeviceRead): Generator<DeviceRead> {
  const { device, request, range } = read;
  const narrow = { ...read, device: device.withoutOptionalSeries() };
  const statistics = request.statistics?.countsRows === true ? undefined : request.statistics;
  let { from } = range;
  for (const gap of gapsOf(read)) {
    if (from < gap.from) yield { ...narrow, range: { from, to: gap.from - 1n } };
    yield { ...read, range: gap, request: { ...request, statistics } };
    from = gap.to + 1n;
  }
  if (from <= range.to) yield { ...narrow, range: { from, to: range.to } };
}

function gapsOf({ device: { wanted, inMemory, deletions }, indexes, range }: DeviceRead): readonly TimeRange[] {
  const gaps: { readonly from: bigint; to: bigint }[] = [];
  let fullRows = 0;
  for (const era of erasOf(blocksIn(indexes, range).concat(inMemory), wanted, range, false))
    for (const source of era.sources.toSorted((a, b) => a.first - b.first)) {
      const isFull = statisticsOfWanted(source, wanted[0] as Wanted, 0)?.count === source.rows;
      if (isFull && deletionsOf(source, deletions).length === 0) {
        fullRows += source.rows;
        continue;
      }
      const from = era.base + BigInt(Math.max(source.first, era.from));
      const to = era.base + BigInt(Math.min(source.last, era.to));
      const last = gaps.at(-1);
      // Each part has a fixed cost, so further ones must save more and more.
      if (last === undefined || (from > last.to && fullRows >= PART_ROWS * gaps.length)) gaps.push({ from, to });
      else if (to > last.to) last.to = to;
      fullRows = 0;
    }
  return gaps;
}

/** Applies the request's block filter. It also rules out a member of a pack that lacks the filter's series. */
function neededEras({ device, request }: DeviceRead, eras: readonly EraSources[]): readonly EraSources[] {
  const needsBlock = request.needsBlock?.bind(request, device.at);
  if (needsBlock === undefined) return eras;
  return eras
    .map((era) => ({ ...era, sources: neededOf(era.sources, device.wanted, needsBlock) }))
    .filter(({ sources }) => sources.length > 0);
}

async function* scanRows(read: DeviceRead, eras: readonly EraSources[]): AsyncGenerator<ScanBatch> {
  const { device, request, limits, pacer } = read;
  const { at, wanted, deletions } = device;
  const { signal, blocks, needsDevice, descending = false } = request;
  const targetRows = rowsOfWidth(limits.targetRows, wanted.length);
  let left = request.maxRows ?? Number.POSITIVE_INFINITY;
  for (const era of eras) {
    for await (const rows of mergeSources({
      ...era,
      wanted,
      deletions,
      descending,
      targetRows,
      pacer,
      blocks,
    })) {
      signal.throwIfAborted();
      if (pacer.isDue) await pacer.pace();
      for (const batch of resultBatches(read, rows)) {
        yield batch;
        left -= batch.rows;
        if (left <= 0 || needsDevice?.(at) === false) return;
      }
    }
  }
}

function resultBatches({ device, request, limits }: DeviceRead, merged: ColumnBatch): ScanBatch[] {
  const rows = request.descending === true ? reverseBatch(withoutEmptyRows(merged)) : withoutEmptyRows(merged);
  return Array.from(cut(rows, limits.maxBatchRows), (batch) => asRun(batch, device.at, undefined));
}

/**
 * True if all sources have to be decoded in any case, and fit into one batch. They are then merged in one step, which
 * needs no promise if they are cached. A host of a fleet is usually read like that.
 */
function isShort({ device, request: { statistics }, limits }: DeviceRead, eras: readonly EraSources[]): boolean {
  const maxRows = rowsOfWidth(limits.targetRows, device.wanted.length);
  let rows = 0;
  let bytes = 0;
  for (const { base, sources, from, to } of eras)
    for (const source of sources) {
      rows += source.rows;
      for (const column of columnsOfWanted(source, device.wanted)) bytes += source.decodedBytes(column);
      if (rows > maxRows || bytes > SHORT_BYTES || sources.length > SHORT_SOURCES) return false;
      if (source.statistics(0) === undefined) continue;
      // A block may be skipped, forwarded without decoding, or replaced by its statistics.
      if (statistics === undefined) return false;
      const { first, last } = source;
      if (first >= from && last <= to && (statistics.isOneWindow || statistics.takesSpan(base, first, last)))
        return false;
    }
  return true;
}

/** Decodes the requested series that a source has. */
function loadShort({ device, request }: DeviceRead, source: Source): ColumnBatch | Promise<ColumnBatch> {
  const columns = columnsOfWanted(source, device.wanted);
  const { place } = source;
  if (place === undefined) return decodeInMemory(source, columns);
  if (request.blocks !== undefined) request.blocks.decoded += request.statistics === undefined ? 1 : columns.length;
  if (source instanceof PackMember) return source.loadCached(columns) ?? source.load(columns);
  // Only single columns are cached.
  return place.loadMany(columns.map((column) => ({ source, columns: [column] }))).then((found) => {
    // Fewer results mean that a read has failed. Reading again reports why.
    if (found.length < columns.length) return source.load(columns);
    const batches = found.map((take) => take());
    return { rows: source.rows, times: batches[0]?.times, columns: batches.map((batch) => columnAt(batch, 0)) };
  });
}

function mergeShort(
  { wanted, deletions }: CapturedDevice,
  era: EraSources,
  loaded: readonly ColumnBatch[],
): ColumnBatch {
  const versions = era.sources.map((source, at) => {
    const columns = wanted.map(({ id }, i) => columnOfSeries(source, id, i));
    const all = spreadToWanted(loaded[at] as ColumnBatch, wanted, columns);
    const { offsets } = all.times as TimeVector;
    const inRange = sliceBatch(all, lowerBound(offsets, era.from), lowerBound(offsets, era.to + 1));
    return withoutDeleted(inRange, wanted, deletionsOf(source, deletions));
  });
  return mergeBatches(versions);
}

function asRun(batch: ColumnBatch, device: number, series: number | undefined): ScanBatch {
  return extendBatch(batch, { kind: "rows", runs: oneRun(device, 0, batch.rows), series }) as ScanBatch;
}

/** Returns the statistics of the series that need nothing else, and the positions of the other series. */
function statisticsOfSeries(
  { device, indexes, request, range }: DeviceRead,
  use: StatisticsUse,
): { entries: StatisticsEntry[]; left: number[] } {
  const summable = device.wanted.filter((_, series) => use.takesSeries(device.at, series));
  const useStatistics = use.isOneWindow ? undefined : spanTest(use);
  const known =
    summable.length === 0
      ? []
      : statisticsIn(device, indexes, summable, { range, blocks: request.blocks, useStatistics });
  const entries: StatisticsEntry[] = [];
  const left: number[] = [];
  let next = 0;
  for (const [series, one] of device.wanted.entries()) {
    const parts = one === summable[next] ? known[next++] : undefined;
    if (parts === undefined) left.push(series);
    else for (const { base, statistics } of parts) entries.push({ device: device.at, series, base, statistics });
  }
  return { entries, left };
}

function spanTest(use: StatisticsUse): (first: bigint, last: bigint) => boolean {
  return (first, last) => {
    const base = eraOf(first);
    return use.takesSpan(base, Number(first - base), Number(last - base));
  };
}

/** Reads one series after another, because deletions and late rows affect the statistics of each differently. */
async function* scanEachSeries(
  { device, request, range, limits, pacer }: DeviceRead,
  sources: readonly Source[],
  positions: readonly number[],
  use: StatisticsUse,
): AsyncGenerator<ScanOutput> {
  const { at, wanted, deletions } = device;
  const { signal, blocks, needsDevice } = request;
  const accepted = { useStatistics: spanTest(use), isOneWindow: use.isOneWindow };
  const entries: StatisticsEntry[] = [];
  for (const series of positions) {
    const read = { range, signal, blocks, ...(use.takesSeries(at, series) && accepted) };
    for (const era of piecesByEra({ sources, deletions }, wanted[series] as Wanted, read, limits, pacer))
      for await (const pieces of era.groups())
        for (const piece of pieces) {
          if (piece.kind === "statistics")
            entries.push({ device: at, series, base: piece.base, statistics: piece.statistics });
          else for (const batch of cut(piece.batch, limits.maxBatchRows)) yield asRun(batch, at, series);
          if (entries.length >= BATCH_STATISTICS) yield { kind: "statistics", entries: entries.splice(0) };
          if (pacer.isDue) await pacer.pace();
          signal.throwIfAborted();
          if (needsDevice?.(at) === false) return;
        }
  }
  if (entries.length > 0) yield { kind: "statistics", entries };
}

/** Filters out the sources that are not needed. Overlapping sources are all kept: each may hide values of another. */
function neededOf(
  sources: readonly Source[],
  wanted: readonly Wanted[],
  needsBlock: (statisticsOf: StatisticsOf) => boolean,
): readonly Source[] {
  const isNeeded = (source: Source) => needsBlock((i) => statisticsOfWanted(source, wanted[i] as Wanted, i));
  const needed = new Set(clustersOf(sources).flatMap((all) => (all.length > 1 || all.every(isNeeded) ? all : [])));
  return sources.filter((source) => needed.has(source));
}

function* cut(batch: ColumnBatch, maxRows: number): Generator<ColumnBatch> {
  for (let from = 0; from < batch.rows; from += maxRows)
    yield sliceBatch(batch, from, Math.min(batch.rows, from + maxRows));
}

interface AskedColumns extends Pick<ScanRequest, "range" | "blocks"> {
  /** Undefined if the whole range is one window. */
  readonly useStatistics?: ((first: bigint, last: bigint) => boolean) | undefined;
}

/**
 * For each series, returns the statistics of its blocks (or whole files) in the range, in time order. Returns undefined
 * if any of them overlaps another, a range boundary or a deletion: the points must then be read.
 */
function statisticsIn(
  snapshot: Pick<DeviceSnapshot, "inMemory" | "deletions">,
  inFiles: readonly FileBlocks[],
  wanted: readonly Wanted[],
  asked: AskedColumns,
): readonly (readonly SeriesStatistics[] | undefined)[] {
  const { inMemory } = snapshot;
  const find = (sources: readonly Source[]) => {
    const eras = erasOf(sources, wanted, asked.range, false).map((era) => ({
      ...era,
      sources: era.sources.toSorted((a, b) => a.first - b.first),
    }));
    return wanted.map((series, guess) => {
      const found: SeriesStatistics[] = [];
      return eras.every((era) => addEra(found, era, series, guess, snapshot, asked)) ? found : undefined;
    });
  };
  // If the whole range is one window, statistics of whole files may be enough. Several windows need smaller units.
  const isOneWindow = asked.useStatistics === undefined;
  const coarse = isOneWindow ? inFiles.flatMap((one) => one.summaries(asked.range)) : blocksIn(inFiles, asked.range);
  let found = find([...coarse, ...inMemory]);
  // A summary has no place. Its blocks may avoid the overlap or deletion that makes it useless.
  if (found.includes(undefined) && coarse.some(({ place }) => place === undefined))
    found = find([...blocksIn(inFiles, asked.range), ...inMemory]);
  if (asked.blocks !== undefined) {
    const blocks = blocksIn(inFiles, asked.range);
    for (const [i, series] of wanted.entries())
      if (found[i] !== undefined) countInRange(asked.blocks, blocks, [series], asked.range);
  }
  return found;
}

/** Adds the statistics of one era. False when they cannot replace the points. */
function addEra(
  found: SeriesStatistics[],
  { base, sources, from, to }: EraSources,
  series: Wanted,
  guess: number,
  { deletions }: Pick<DeviceSnapshot, "deletions">,
  { useStatistics }: AskedColumns,
): boolean {
  let end = -1;
  for (const source of sources) {
    const statistics = statisticsOfWanted(source, series, guess);
    if (statistics === undefined) return false;
    const { count, firstTime, lastTime } = statistics;
    if (count === 0 || lastTime < from || firstTime > to) continue;
    if (firstTime <= end || firstTime < from || lastTime > to) return false;
    if (isDeletedFrom(source, series.id, deletions)) return false;
    if (useStatistics?.(base + BigInt(firstTime), base + BigInt(lastTime)) === false) return false;
    found.push({ base, statistics });
    end = lastTime;
  }
  return true;
}
