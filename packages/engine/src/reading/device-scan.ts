/* Reads one device, however long, through the caches of indexes, summaries and columns. */

import {
  DrivenStream,
  forEachItem,
  itemsOf,
  type Pacer,
  STOP,
  type Steps,
  type Stream,
  waitFor,
} from "@ringtide/common";
import { type ColumnStatistics, columnAt, computeStatistics, EMPTY_STATISTICS, joinStatistics } from "@ringtide/tsfile";
import type { TimeRange } from "../api.ts";
import { type CapturedDevice, NO_ID } from "../scanning/device-queue.ts";
import type { ScanOutput, ScanRequest, StatisticsUse } from "../scans.ts";
import { deletionsOf, type Source, statisticsOfWanted, type Wanted, wantedIn } from "../sources/source.ts";
import { clustersToRead } from "./clusters.ts";
import { BATCH_STATISTICS, type DeviceRead, type EraPlan, isShort, readSegment } from "./device-read.ts";
import { planAggregates } from "./device-statistics.ts";
import {
  blocksIn,
  cachedIndexesOf,
  countInRange,
  type EraSources,
  erasOf,
  hasSeriesOf,
  type IndexedFile,
  indexesOf,
  type ReadLimits,
  summariesIn,
} from "./eras.ts";
import { OmittedTexts } from "./omitted-texts.ts";

/** See `gapsOf`. */
const PART_ROWS = 256;

/** `files` were taken in the same step as the device. Each batch is one run, and stays valid. */
export function scanOneDevice(
  device: CapturedDevice,
  files: readonly IndexedFile[],
  request: ScanRequest,
  limits: ReadLimits,
  pacer: Pacer,
): AsyncGenerator<ScanOutput> {
  return new DrivenStream(readDevice(device, files, request, limits, pacer), pacer);
}

function* readDevice(
  device: CapturedDevice,
  files: readonly IndexedFile[],
  request: ScanRequest,
  limits: ReadLimits,
  pacer: Pacer,
): Stream<ScanOutput> {
  const { inMemory, deletions } = device;
  const { signal, blocks, needsDevice, descending = false } = request;
  const range = { from: device.from, to: request.range.to };
  yield;
  signal.throwIfAborted();
  if (device.id === NO_ID || range.from > range.to || needsDevice?.(device.at) === false) return;
  const snapshot = { deviceId: device.id, files, inMemory, deletions };
  const indexes = cachedIndexesOf(snapshot, range) ?? (yield* waitFor(indexesOf(snapshot, range)));
  const whole: DeviceRead = { device, indexes, request, range, limits, pacer };
  const needsAllRows = device.series.at(-1)?.isOptional === true || request.statistics?.countsRows === true;
  for (const read of needsAllRows ? splitAtGaps(whole) : [whole]) {
    if (blocks !== undefined) countBlocks(read);
    const { statistics, needsBlock } = read.request;
    const usesSummaries = statistics === undefined ? needsBlock !== undefined : statistics.isOneWindow;
    const sources = (usesSummaries ? summariesIn : blocksIn)(indexes, read.range).concat(inMemory);
    const maxRows = (statistics === undefined ? request.maxRows : undefined) ?? Number.POSITIVE_INFINITY;
    const omitted = statistics && new OmittedTexts(read, statistics);
    const sending: Sending = { read, omitted, rowsLeft: maxRows, isDone: false };
    for (const era of erasOf(sources, read.device.wanted, read.range, descending)) {
      if (needsDevice?.(device.at) === false) return;
      const planning = statistics === undefined ? planRows(read, era) : planStatistics(read, era, statistics);
      const plan = yield* waitFor(planning);
      const entries = omitted?.holdBack(plan.entries) ?? plan.entries;
      for (let at = 0; at < entries.length; at += BATCH_STATISTICS)
        yield { kind: "statistics", entries: entries.slice(at, at + BATCH_STATISTICS) };
      for (const segment of plan.segments) {
        yield* forEachItem(readSegment(read, segment), (output) => send(output, sending));
        if (sending.isDone) return;
      }
    }
    if (omitted?.isEmpty === false) yield* itemsOf(omitted.complete());
  }
}

interface Sending {
  readonly read: DeviceRead;
  readonly omitted: OmittedTexts | undefined;
  rowsLeft: number;
  /** True once the caller needs nothing more of the device. */
  isDone: boolean;
}

function* send(output: ScanOutput, sending: Sending): Steps<typeof STOP | undefined, ScanOutput> {
  const { device, request } = sending.read;
  if (output.kind === "rows") {
    yield output;
    sending.rowsLeft -= output.rows;
  } else {
    const complete = sending.omitted?.holdBack(output.entries) ?? output.entries;
    if (complete.length > 0) yield { kind: "statistics", entries: complete };
  }
  sending.isDone = sending.rowsLeft <= 0 || request.needsDevice?.(device.at) === false;
  return sending.isDone ? STOP : undefined;
}

/** A block counts once for rows, and once for each series for aggregates. */
function countBlocks({ device: { wanted }, indexes, request, range }: DeviceRead): void {
  const sources = blocksIn(indexes, range);
  for (const counted of request.statistics === undefined ? [wanted] : wanted.map((series) => [series]))
    countInRange(request.blocks, sources, counted, range);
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

function readAll(read: DeviceRead, era: EraSources, isOneStep = isShort(read, era)): EraPlan {
  const series = Array.from(read.device.wanted.keys());
  return { entries: [], segments: era.sources.length === 0 ? [] : [{ ...era, series, isOneStep }] };
}

/** Applies the request's block filter. It also rules out a member of a pack that lacks the filter's series. */
function planRows(read: DeviceRead, era: EraSources): EraPlan | Promise<EraPlan> {
  const { at, wanted } = read.device;
  const { needsBlock } = read.request;
  if (needsBlock === undefined) return readAll(read, era);
  const isNeeded = ({ sources }: EraSources): boolean =>
    needsBlock(at, (series) => boundsOf(sources, wanted[series] as Wanted, series));
  return clustersToRead(read, era, (cluster) => (isNeeded(cluster) ? undefined : [])).then((clusters) =>
    readAll(read, { ...era, sources: clusters.flatMap(({ sources }) => sources) }),
  );
}

/**
 * Overlapping sources hide each other's values, and a merged row may have values of several. They can only be skipped
 * together, by the smallest and greatest value of them all. Undefined if one has no statistics.
 */
function boundsOf(sources: readonly Source[], series: Wanted, guess: number): ColumnStatistics | undefined {
  let bounds = EMPTY_STATISTICS;
  for (const source of sources) {
    let statistics = statisticsOfWanted(source, series, guess);
    // Decoding a few late rows in memory may spare the blocks that they overlap.
    if (statistics === undefined && source.decode !== undefined && sources.length > 1)
      statistics = computeStatistics(columnAt(wantedIn(source, [series]), 0), undefined);
    if (statistics === undefined) return undefined;
    bounds = joinStatistics(bounds, statistics);
  }
  return bounds;
}

/** The series that accept no statistics are read from all blocks. */
function planStatistics(read: DeviceRead, era: EraSources, use: StatisticsUse): EraPlan | Promise<EraPlan> {
  if (isShort(read, era)) return readAll(read, era, true);
  const { device } = read;
  const { summable = [], others } = Object.groupBy(device.wanted.keys(), (series) =>
    use.takesSeries(device.at, series) ? "summable" : "others",
  );
  if (others === undefined) return planAggregates(read, era, summable, use);
  const rows = {
    ...era,
    sources: era.sources.flatMap(blocksOf).filter(hasSeriesOf(device.wanted)),
    series: others,
    isOneStep: false,
  };
  if (summable.length === 0) return { entries: [], segments: [rows] };
  return Promise.resolve(planAggregates(read, era, summable, use)).then(({ entries, segments }) => ({
    entries,
    segments: [...segments, rows],
  }));
}

function blocksOf(source: Source): readonly Source[] {
  return source.parts?.().flatMap(blocksOf) ?? [source];
}
