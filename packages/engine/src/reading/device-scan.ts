/* Reads one device, however long, through the caches of indexes, summaries and columns. */

import type { Pacer } from "@ringtide/common";
import { type ColumnBatch, EMPTY_STATISTICS, eraOf, extendBatch, reverseBatch, sliceBatch } from "@ringtide/tsfile";
import type { DeviceScanRequest, SeriesStatistics, StatisticsRequest, TimeRange } from "../api.ts";
import type { CapturedDevice } from "../scanning/device-queue.ts";
import { oneRun } from "../scanning/run-collector.ts";
import type { ScanBatch, ScanOutput, ScanRequest, StatisticsEntry, StatisticsUse } from "../scans.ts";
import { clustersOf, mergeSources, rowsOfWidth } from "../sources/merge.ts";
import { columnOfSeries, isDeletedFrom, type Source, type Wanted, withoutEmptyRows } from "../sources/source.ts";
import {
  blocksIn,
  countInRange,
  type DeviceSnapshot,
  type EraSources,
  erasOf,
  type IndexedFile,
  indexesOf,
  type ReadLimits,
  sourcesOf,
} from "./eras.ts";
import { seriesPieces } from "./pieces.ts";

const BATCH_STATISTICS = 2048;

/** `files` were taken in the same step as the device. Each batch is one run, and stays valid. */
export async function* scanOneDevice(
  device: CapturedDevice,
  files: readonly IndexedFile[],
  request: ScanRequest,
  limits: ReadLimits,
  pacer: Pacer,
): AsyncGenerator<ScanOutput> {
  const { at, wanted, inMemory, deletions } = device;
  const { signal, blocks, statistics, needsDevice, descending = false } = request;
  const range = { from: device.from, to: request.range.to };
  if (pacer.isDue) await pacer.pace();
  signal.throwIfAborted();
  if (range.from > range.to || needsDevice?.(at) === false) return;
  const snapshot = { deviceId: device.id, files, inMemory, deletions };
  if (statistics !== undefined) {
    yield* scanEachSeries(device, snapshot, { ...request, range, statistics }, limits, pacer);
    return;
  }
  let left = request.maxRows ?? Number.POSITIVE_INFINITY;
  const needsBlock = request.needsBlock?.bind(request, at);
  for await (const batch of scanDevice(
    snapshot,
    { wanted, range, descending, signal, needsBlock, blocks },
    limits,
    pacer,
  )) {
    yield asRun(batch, at, undefined);
    left -= batch.rows;
    if (left <= 0 || needsDevice?.(at) === false) return;
  }
}

function asRun(batch: ColumnBatch, device: number, series: number | undefined): ScanBatch {
  return extendBatch(batch, { kind: "rows", runs: oneRun(device, 0, batch.rows), series }) as ScanBatch;
}

async function* scanEachSeries(
  { at: device, wanted }: CapturedDevice,
  snapshot: DeviceSnapshot,
  request: ScanRequest & { readonly statistics: StatisticsUse },
  limits: ReadLimits,
  pacer: Pacer,
): AsyncGenerator<ScanOutput> {
  const { range, signal, blocks, statistics: use, needsDevice } = request;
  const { isOneWindow } = use;
  const useStatistics = (first: bigint, last: bigint) => {
    const base = eraOf(first);
    return use.takesSpan(base, Number(first - base), Number(last - base));
  };
  const summable = wanted.filter((_, series) => use.takesSeries(device, series));
  const known = await statisticsOf(snapshot, summable, { range, blocks, ...(!isOneWindow && { useStatistics }) });
  const entries: StatisticsEntry[] = [];
  let next = 0;
  for (const [series, one] of wanted.entries()) {
    if (entries.length >= BATCH_STATISTICS) yield { kind: "statistics", entries: entries.splice(0) };
    const isSummable = one === summable[next];
    const parts = isSummable ? known[next++] : undefined;
    for (const { base, statistics } of parts ?? []) entries.push({ device, series, base, statistics });
    if (parts !== undefined) continue;
    const read = { range, signal, blocks, ...(isSummable && { useStatistics, isOneWindow }) };
    for await (const piece of seriesPieces(snapshot, one, read, limits, pacer)) {
      if (piece.kind === "statistics") entries.push({ device, series, base: piece.base, statistics: piece.statistics });
      else for (const batch of cut(piece.batch, limits.maxBatchRows)) yield asRun(batch, device, series);
      if (needsDevice?.(device) === false) return;
    }
  }
  if (entries.length > 0) yield { kind: "statistics", entries };
}

interface Scan {
  readonly wanted: readonly Wanted[];
  readonly range: TimeRange;
  readonly descending: boolean;
  readonly signal: AbortSignal;
  readonly needsBlock: DeviceScanRequest["needsBlock"];
  readonly blocks: DeviceScanRequest["blocks"];
}

/**
 * Yields the rows in the range in which a wanted series has a value, in bounded batches. Throws the signal's reason
 * when it is aborted.
 */
export async function* scanDevice(
  snapshot: DeviceSnapshot,
  scan: Scan,
  limits: ReadLimits,
  pacer: Pacer,
): AsyncGenerator<ColumnBatch> {
  const { wanted, range, descending, signal, needsBlock, blocks } = scan;
  const { deletions } = snapshot;
  const targetRows = rowsOfWidth(limits.targetRows, wanted.length);
  signal.throwIfAborted();
  const all = await sourcesOf(snapshot, range);
  countInRange(blocks, all, wanted, range);
  for (const era of erasOf(all, wanted, range, descending)) {
    const sources = needsBlock === undefined ? era.sources : neededOf(era.sources, wanted, needsBlock);
    const merged = mergeSources({ ...era, sources, wanted, deletions, descending, targetRows, pacer, blocks });
    for await (const rows of merged) {
      signal.throwIfAborted();
      await pacer.pace();
      yield* cut(descending ? reverseBatch(withoutEmptyRows(rows)) : withoutEmptyRows(rows), limits.maxBatchRows);
    }
  }
}

/** Filters out the sources that are not needed. Overlapping sources are all kept: each may hide values of another. */
function neededOf(
  sources: readonly Source[],
  wanted: readonly Wanted[],
  needsBlock: NonNullable<DeviceScanRequest["needsBlock"]>,
): readonly Source[] {
  const isNeeded = (source: Source) =>
    needsBlock((i) => {
      const column = columnOfSeries(source, (wanted[i] as Wanted).id, i);
      return column < 0 ? EMPTY_STATISTICS : source.statistics(column);
    });
  const needed = new Set(clustersOf(sources).flatMap((all) => (all.length > 1 || all.every(isNeeded) ? all : [])));
  return sources.filter((source) => needed.has(source));
}

function* cut(batch: ColumnBatch, maxRows: number): Generator<ColumnBatch> {
  for (let from = 0; from < batch.rows; from += maxRows)
    yield sliceBatch(batch, from, Math.min(batch.rows, from + maxRows));
}

type AskedColumns = Pick<StatisticsRequest, "range" | "useStatistics" | "blocks">;

/**
 * For each series, returns the statistics of its blocks (or whole files) in the range, in time order. Returns undefined
 * if any of them overlaps another, a range boundary or a deletion: the points must then be read.
 */
export async function statisticsOf(
  snapshot: DeviceSnapshot,
  wanted: readonly Wanted[],
  asked: AskedColumns,
): Promise<readonly (readonly SeriesStatistics[] | undefined)[]> {
  const inFiles = await indexesOf(snapshot, asked.range);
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
  { deletions }: DeviceSnapshot,
  { useStatistics }: AskedColumns,
): boolean {
  let end = -1;
  for (const source of sources) {
    const column = columnOfSeries(source, series.id, guess);
    if (column < 0) continue;
    const statistics = source.statistics(column);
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
