/* Decodes the sources of one device that a plan has chosen: all series together, or one after another. */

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
import type { TimeRange } from "../api.ts";
import type { FileBlocks } from "../files/file-blocks.ts";
import type { CapturedDevice } from "../scanning/device-queue.ts";
import { oneRun } from "../scanning/run-collector.ts";
import type { ScanBatch, ScanOutput, ScanRequest, StatisticsEntry, StatisticsUse } from "../scans.ts";
import { MAX_TARGETS, mergeSources, rowsOfWidth } from "../sources/merge.ts";
import { PackMember } from "../sources/pack-member.ts";
import {
  columnOfSeries,
  columnsOfWanted,
  decodeInMemory,
  deletionsOf,
  type Source,
  spreadToWanted,
  type Wanted,
  withoutDeleted,
  withoutEmptyRows,
} from "../sources/source.ts";
import type { EraSources, ReadLimits } from "./eras.ts";
import { piecesByEra } from "./pieces.ts";

export const BATCH_STATISTICS = 2048;
/** See `fitsOneStep`. */
const SHORT_BYTES = 1024 * 1024;
const SHORT_SOURCES = 16;

export interface DeviceRead {
  readonly device: CapturedDevice;
  /** Its index in each file, oldest first. */
  readonly indexes: readonly FileBlocks[];
  readonly request: ScanRequest;
  /** The request's range, without the times that have expired. */
  readonly range: TimeRange;
  readonly limits: ReadLimits;
  readonly pacer: Pacer;
}

/** Sources without summaries, and the positions of the series to read from them. */
export interface Segment extends EraSources {
  readonly series: readonly number[];
  /** Reads all series in one step. See `fitsOneStep`. */
  readonly isOneStep: boolean;
}

/** What a read needs from one era of a device. */
export interface EraPlan {
  readonly entries: readonly StatisticsEntry[];
  /** Those of a series are in time order. */
  readonly segments: readonly Segment[];
}

/** The result is synchronous if the segment is short and cached. */
export function readSegment(
  read: DeviceRead,
  segment: Segment,
): AsyncGenerator<ScanOutput> | IterableIterator<ScanOutput> {
  const { statistics } = read.request;
  if (segment.isOneStep) return readShort(read, segment);
  return statistics === undefined ? scanRows(read, segment) : scanEachSeries(read, segment, statistics);
}

async function* scanRows(read: DeviceRead, era: EraSources): AsyncGenerator<ScanBatch> {
  const { device, request, limits, pacer } = read;
  const { wanted, deletions } = device;
  const { signal, blocks, descending = false } = request;
  const targetRows = rowsOfWidth(limits.targetRows, wanted.length);
  const maxAloneRows = Math.min(limits.maxBatchRows, MAX_TARGETS * rowsOfWidth(limits.maxBatchRows, wanted.length));
  const merge = { ...era, wanted, deletions, descending, targetRows, maxAloneRows, pacer, blocks };
  for await (const rows of mergeSources(merge)) {
    signal.throwIfAborted();
    if (pacer.isDue) await pacer.pace();
    for (const batch of resultBatches(read, rows)) yield batch;
  }
}

function resultBatches({ device, request, limits }: DeviceRead, merged: ColumnBatch): ScanBatch[] {
  const rows = request.descending === true ? reverseBatch(withoutEmptyRows(merged)) : withoutEmptyRows(merged);
  return Array.from(cut(rows, limits.maxBatchRows), (batch) => asRun(batch, device.at, undefined));
}

/**
 * True if the sources are small enough to be merged in one step, which needs no promise if they are cached. A host of a
 * fleet is usually read like that.
 */
export function fitsOneStep({ device, limits }: DeviceRead, { sources }: EraSources): boolean {
  if (sources.length > SHORT_SOURCES) return false;
  const maxRows = MAX_TARGETS * rowsOfWidth(limits.targetRows, device.wanted.length);
  let rows = 0;
  let bytes = 0;
  for (const source of sources) {
    rows += source.rows;
    if (rows > maxRows || source.parts !== undefined) return false;
    for (const column of columnsOfWanted(source, device.wanted)) bytes += source.decodedBytes(column);
    if (bytes > SHORT_BYTES) return false;
  }
  return true;
}

/** True if the sources fit one step, and none may be skipped, forwarded without decoding, or replaced by its statistics. */
export function isShort(read: DeviceRead, era: EraSources): boolean {
  const { statistics } = read.request;
  const { base, sources, from, to } = era;
  const isDecoded = (source: Source): boolean => {
    const { first, last } = source;
    if (source.statistics(0) === undefined) return true;
    if (statistics === undefined) return false;
    return first < from || last > to || !(statistics.isOneWindow || statistics.takesSpan(base, first, last));
  };
  return fitsOneStep(read, era) && sources.every(isDecoded);
}

function readShort(read: DeviceRead, era: EraSources): AsyncGenerator<ScanBatch> | IterableIterator<ScanBatch> {
  const loading = era.sources.map((source) => loadColumns(read, source, columnsOfWanted(source, read.device.wanted)));
  const merge = (loaded: readonly ColumnBatch[]): ScanBatch[] =>
    resultBatches(read, mergeBatches(visibleRows(read.device, era, loaded)));
  async function* whenLoaded(): AsyncGenerator<ScanBatch> {
    yield* merge(await Promise.all(loading.map((one) => Promise.resolve(one))));
  }
  return loading.some((one) => one instanceof Promise) ? whenLoaded() : merge(loading as ColumnBatch[]).values();
}

/** Decodes these columns of a source, through the caches of its file. */
export function loadColumns(
  { request }: DeviceRead,
  source: Source,
  columns: readonly number[],
): ColumnBatch | Promise<ColumnBatch> {
  const { place } = source;
  if (place === undefined) return decodeInMemory(source, columns);
  if (request.blocks !== undefined) request.blocks.decoded += request.statistics === undefined ? 1 : columns.length;
  // An aggregate does not keep its input.
  if (source instanceof PackMember)
    return source.loadCached(columns, request.statistics !== undefined) ?? source.load(columns);
  // Only single columns are cached.
  return place.loadMany(columns.map((column) => ({ source, columns: [column] }))).then((found) => {
    // Fewer results mean that a read has failed. Reading again reports why.
    if (found.length < columns.length) return source.load(columns);
    const batches = found.map((take) => take());
    return { rows: source.rows, times: batches[0]?.times, columns: batches.map((batch) => columnAt(batch, 0)) };
  });
}

/** The rows of each source that are in the range and not deleted, with a column for each requested series. */
export function visibleRows(
  { wanted, deletions }: CapturedDevice,
  era: EraSources,
  loaded: readonly ColumnBatch[],
): ColumnBatch[] {
  return era.sources.map((source, at) => {
    const columns = wanted.map(({ id }, i) => columnOfSeries(source, id, i));
    const all = spreadToWanted(loaded[at] as ColumnBatch, wanted, columns);
    const { offsets } = all.times as TimeVector;
    const inRange = sliceBatch(all, lowerBound(offsets, era.from), lowerBound(offsets, era.to + 1));
    return withoutDeleted(inRange, wanted, deletionsOf(source, deletions));
  });
}

function asRun(batch: ColumnBatch, device: number, series: number | undefined): ScanBatch {
  return extendBatch(batch, { kind: "rows", runs: oneRun(device, 0, batch.rows), series }) as ScanBatch;
}

function spanTest(use: StatisticsUse): (first: bigint, last: bigint) => boolean {
  return (first, last) => {
    const base = eraOf(first);
    return use.takesSpan(base, Number(first - base), Number(last - base));
  };
}

/** Reads one series after another, because deletions and late rows affect the statistics of each differently. */
async function* scanEachSeries(
  { device, request, limits, pacer }: DeviceRead,
  { base, sources, from, to, series: positions }: Segment,
  use: StatisticsUse,
): AsyncGenerator<ScanOutput> {
  const { at, wanted, deletions } = device;
  const { signal, blocks, needsDevice } = request;
  const range = { from: base + BigInt(from), to: base + BigInt(to) };
  const accepted = { useStatistics: use.isOneWindow ? () => true : spanTest(use) };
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

function* cut(batch: ColumnBatch, maxRows: number): Generator<ColumnBatch> {
  for (let from = 0; from < batch.rows; from += maxRows)
    yield sliceBatch(batch, from, Math.min(batch.rows, from + maxRows));
}
