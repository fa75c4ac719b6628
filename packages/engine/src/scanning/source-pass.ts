/* One pass over the sources of some devices. It decides which rows of a source are returned, and in which batches. */

import { type Steps as AnySteps, DrivenStream, type Pacer, poll, waitFor } from "@ringtide/common";
import {
  type ColumnBatch,
  type ColumnReader,
  type ColumnStatistics,
  clampedOffset,
  type DataType,
  DecodeBuffer,
  hasBit,
  LazyBatch,
  lowerBound,
  sliceBatch,
  type TimeVector,
} from "@ringtide/tsfile";
import { countBlocks, type StatisticsOf, type TimeRange } from "../reads.ts";
import type { Runs, ScanBatch, ScannedSeries, ScanOutput, ScanRequest, StatisticsEntry } from "../scans.ts";
import { deletionsOver, withoutDeleted, withoutEmptyRows } from "../sources/source.ts";
import { CapturedDevice, requiredOf } from "./device-queue.ts";
import type { HiddenPoints, Selected } from "./hidden-points.ts";
import { oneRun, RunCollector, RunList, reverseRuns, scanBatch } from "./run-collector.ts";
import type { ScannedFile } from "./scanned-file.ts";
import type { Selection } from "./selection.ts";

/** A step is a result, a read to wait for, or just a chance to yield to the event loop. */
export type Steps<Result = void> = AnySteps<Result, ScanOutput>;

export function isOutput(step: unknown): step is ScanOutput {
  return step !== undefined && !(step instanceof Promise);
}

export function* stepsOf(batches: AsyncIterator<ScanOutput>): Steps {
  for (let next = yield* waitFor(poll(batches)); next.done !== true; next = yield* waitFor(poll(batches)))
    yield next.value;
}

/** Runs the steps, and yields their results. */
export function runSteps<Result>(
  steps: Steps<Result>,
  pacer: Pacer,
  signal: AbortSignal,
): AsyncGenerator<ScanOutput, Result> {
  return new DrivenStream(untilAborted(steps, signal), pacer);
}

function* untilAborted<Result>(steps: Steps<Result>, signal: AbortSignal): Steps<Result> {
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done === true) return step.value;
    if (step.value !== undefined) yield step.value;
    yield;
    signal.throwIfAborted();
  }
}

/** A data file, or rows in memory. Where two layers have a value for the same series and time, the newer one wins. */
export interface Layer {
  /** Identifies it in the keys of caches. */
  readonly name: string;
  readonly minTime: bigint;
  readonly maxTime: bigint;
  readonly file?: ScannedFile;
  /**
   * Only for memory: for each device, a number that changes when it gets a row that may overlap older layers, which end at
   * `end`. It is 0 if the device has no such row. The result may be undefined if no device has one in the range.
   */
  stampsOf?(end: bigint, range: TimeRange): Steps<Uint32Array | undefined>;
  read(pass: SourcePass): Steps;
}

/** Some rows of one source, with a column for each series of its devices. */
export interface SourceRows {
  /** The log position of the source. */
  readonly index: number;
  readonly times: TimeVector;
  /** The rows in which some series has a value. Undefined if all have one. */
  readonly filled: Uint8Array | undefined;
  /** With the optional series too. It is called only for deletions. */
  all(): ColumnBatch;
}

/** Bounds for the times of some rows, as offsets from `base`, and for the values of the ith series of a list. */
export interface RowBounds {
  readonly base: bigint;
  readonly first: number;
  readonly last: number;
  readonly statisticsOf: (series: ScannedSeries, i: number) => ColumnStatistics | undefined;
}

/** Rows that are decoded when a column is asked for. The runs may be set after it was created. */
export class LazyScanBatch extends LazyBatch implements ScanBatch {
  readonly kind = "rows";
  readonly series = undefined;
  runs: Runs;

  constructor(times: TimeVector, types: readonly DataType[], read: ColumnReader, runs: Runs) {
    super(times, types, read);
    this.runs = runs;
  }
}

/** Short runs and statistics are collected up to these sizes. */
const BATCH_BYTES = 256 * 1024;
const BATCH_STATISTICS = 2048;
const MAX_TESTED_LISTS = 16;
const NO_SERIES: readonly ScannedSeries[] = [];

export class SourcePass {
  readonly selection: Selection;
  readonly hidden: HiddenPoints;
  readonly request: ScanRequest;
  /** 1 for each device of the selection whose rows are still needed. */
  readonly isRead: Uint8Array;
  /**
   * Such a pass returns all rows in the range, whatever their series, and no columns. Its runs have
   * the positions in the selection as ids, instead of those in the request.
   */
  readonly needsOnlyTimes: boolean;
  /** The devices that such a pass has left out, because they have too many blocks. */
  readonly unread: number[] = [];
  /** The runs of the current source that are returned in place. */
  readonly runs = new RunList();
  /** The end of the range, as an offset in the current era. */
  high = 0;
  /** The start of the range for each floor. */
  #lows: readonly number[] = [];
  #greatestLow = 0;
  #base: bigint | undefined;
  readonly #buffer = new DecodeBuffer();
  readonly #collector = new RunCollector();
  #statistics: StatisticsEntry[] = [];
  readonly #remainingRows: Float64Array | undefined;

  constructor({ selection, hidden }: Selected, request: ScanRequest, isRead: Uint8Array, needsOnlyTimes = false) {
    this.selection = selection;
    this.hidden = hidden;
    this.request = request;
    this.isRead = isRead;
    this.needsOnlyTimes = needsOnlyTimes;
    const { maxRows, statistics } = request;
    this.#remainingRows =
      maxRows === undefined || statistics !== undefined ? undefined : new Float64Array(isRead.length).fill(maxRows);
  }

  /** Reads the layers in the order of the request. They are listed oldest first. */
  *read(layers: readonly Layer[]): Steps {
    const { range, descending } = this.request;
    for (const layer of descending === true ? layers.toReversed() : layers) {
      if (layer.minTime > range.to || layer.maxTime < range.from) continue;
      if (this.hidden.floors.every((floor) => layer.maxTime < floor)) continue;
      this.#askForDevices();
      if (!this.isRead.includes(1)) return;
      yield* layer.read(this);
      yield* this.takeCollected();
    }
  }

  #askForDevices(): void {
    const { isRead } = this;
    const { needsDevice } = this.request;
    const { requested } = this.selection;
    if (needsDevice === undefined) return;
    for (let at = 0; at < isRead.length; at++)
      if (isRead[at] === 1 && !needsDevice(requested[at] as number)) isRead[at] = 0;
  }

  /** The ids of the devices that are read. */
  get deviceIds(): Uint32Array {
    const { isRead } = this;
    const { deviceIds } = this.selection;
    let count = 0;
    for (let at = 0; at < isRead.length; at++) count += isRead[at] as number;
    if (count === isRead.length) return deviceIds;
    const ids = new Uint32Array(count);
    for (let at = 0, next = 0; next < count; at++) if (isRead[at] === 1) ids[next++] = deviceIds[at] as number;
    return ids;
  }

  /** From this position on, the first listing of its device that is read, or -1. */
  firstRead(from: number): number {
    let at = from;
    while (at >= 0 && this.isRead[at] === 0) at = this.selection.nextListing?.[at] ?? -1;
    return at;
  }

  /** The id that a device has in runs. */
  idOf(at: number): number {
    return this.needsOnlyTimes ? at : (this.selection.requested[at] as number);
  }

  /** Returns a device as an object, without its rows in memory. */
  capture(at: number): CapturedDevice {
    const { selection, hidden } = this;
    const { series } = selection.shapeAt(at);
    const ids = [selection.deviceIds[at] as number, ...series.map((_, i) => selection.seriesId(at, i))];
    const device = new CapturedDevice(selection.requested[at] as number, series, ids);
    device.deletions = hidden.deletionsOf(at);
    device.from = this.#startFrom(hidden.floorAt(at));
    return device;
  }

  /** Makes `lowOf` and `high` offsets from this start of an era. */
  moveTo(base: bigint): void {
    if (base === this.#base) return;
    this.#base = base;
    this.#lows = this.hidden.floors.map((floor) => clampedOffset(base, this.#startFrom(floor)));
    this.#greatestLow = this.#lows.reduce((greatest, low) => Math.max(greatest, low));
    this.high = clampedOffset(base, this.request.range.to);
  }

  #startFrom(floor: bigint): bigint {
    const { range } = this.request;
    return floor > range.from ? floor : range.from;
  }

  /** The start of a device's range. */
  lowOf(at: number): number {
    const lows = this.#lows;
    return lows[lows.length === 1 ? 0 : (this.hidden.floorOf[at] as number)] as number;
  }

  /** True if a span of the current era overlaps a device's range. */
  overlaps(at: number, first: number, last: number): boolean {
    const low = this.lowOf(at);
    return first <= this.high && last >= low && low <= this.high;
  }

  /** True if a span of the current era is within the range of every device, so that its rows need no check. */
  covers(first: number, last: number): boolean {
    return first >= this.#greatestLow && last <= this.high;
  }

  /**
   * False if the request needs none of the rows that have these bounds, from devices with the series of the one at this
   * position.
   */
  needsRows(at: number, { base, first, last, statisticsOf }: RowBounds): boolean {
    const { needsBlock, needsPack } = this.request;
    const { series } = this.selection.shapeAt(at);
    const device = this.selection.requested[at] as number;
    const ofSeries: StatisticsOf = (i) => statisticsOf(series[i] as ScannedSeries, i);
    return needsBlock?.(device, ofSeries) !== false && needsPack?.(device, ofSeries, base, first, last) !== false;
  }

  /** Like `needsRows`, for the rows of any devices. It spares the look at each of them. */
  needsAnyRows(bounds: RowBounds): boolean {
    const { examples } = this.selection;
    return examples.length > MAX_TESTED_LISTS || examples.some((at) => this.needsRows(at, bounds));
  }

  /** Begins a source, and returns memory for its columns. That of the previous source is reused. */
  beginSource(): DecodeBuffer["allocate"] {
    this.#collector.copyPending();
    this.#buffer.clear();
    this.runs.clear();
    return this.#buffer.allocate;
  }

  /** Adds the visible rows of a device among [start, end) to `runs`. If deletions touch them, it collects them instead. */
  addRows(at: number, source: SourceRows, start: number, end: number): void {
    const { offsets } = source.times;
    const low = this.lowOf(at);
    const from = (offsets[start] as number) >= low ? start : lowerBound(offsets, low, start, end);
    const to = (offsets[end - 1] as number) <= this.high ? end : lowerBound(offsets, this.high + 1, start, end);
    if (from >= to || (this.hidden.hasDeletions && this.#collectUndeleted(at, source, from, to))) return;
    if (source.filled === undefined && this.#remainingRows === undefined) this.runs.add(this.idOf(at), from, to);
    else this.#addFilled(at, source.filled, from, to, this.runs);
  }

  /** Adds the runs of rows that have a value, as far as the device needs more. */
  #addFilled(at: number, filled: Uint8Array | undefined, start: number, end: number, runs: RunList): void {
    let from = start;
    let to = end;
    if (this.#remainingRows !== undefined) {
      let remaining = this.#remainingRows[at] as number;
      if (this.request.descending === true)
        for (from = end; from > start && remaining > 0; ) remaining -= Number(hasBit(filled, --from));
      else for (to = start; to < end && remaining > 0; ) remaining -= Number(hasBit(filled, to++));
      this.countRows(at, (this.#remainingRows[at] as number) - remaining);
    }
    for (let row = from; row < to; row++) {
      const first = row;
      while (row < to && hasBit(filled, row)) row++;
      if (row > first) runs.add(this.idOf(at), first, row);
    }
  }

  /** Counts returned rows against the request's `maxRows`. */
  countRows(at: number, rows: number): void {
    if (this.#remainingRows === undefined) return;
    (this.#remainingRows[at] as number) -= rows;
    if ((this.#remainingRows[at] as number) <= 0) this.isRead[at] = 0;
  }

  /** Returns false if no deletion touches the rows. */
  #collectUndeleted(at: number, source: SourceRows, from: number, to: number): boolean {
    const all = this.hidden.deletionsOf(at);
    if ((all.at(-1)?.index ?? 0) <= source.index) return false;
    const { base, offsets } = source.times;
    const first = base + BigInt(offsets[from] as number);
    const deletions = deletionsOver(all, source.index, first, base + BigInt(offsets[to - 1] as number));
    if (deletions.length === 0) return false;
    const { wanted } = this.capture(at);
    const visible = withoutEmptyRows(withoutDeleted(sliceBatch(source.all(), from, to), wanted, deletions));
    const runs = new RunList();
    this.#addFilled(at, undefined, 0, visible.rows, runs);
    this.collect(at, visible, runs);
    return true;
  }

  /** Copies runs into shared batches. They belong to devices with the same series as the one at this position. */
  collect(at: number, batch: ColumnBatch, { count, ids, from, to }: Runs, first = 0, end = count): void {
    const series = this.needsOnlyTimes ? NO_SERIES : requiredOf(this.selection.shapeAt(at).series);
    for (let run = first; run < end; run++)
      this.#collector.add(ids[run] as number, series, batch, from[run] as number, to[run] as number);
  }

  addStatistics(entry: StatisticsEntry): void {
    this.#statistics.push(entry);
  }

  get isFull(): boolean {
    return this.#collector.sizeBytes >= BATCH_BYTES || this.#statistics.length >= BATCH_STATISTICS;
  }

  *takeCollected(): Steps {
    for (const batch of this.#collector.take()) yield this.inOrder(batch);
    if (this.#statistics.length === 0) return;
    const entries = this.#statistics;
    this.#statistics = [];
    yield { kind: "statistics", entries };
  }

  /** Returns the only current run as a batch, without the optional series. */
  takeRun(at: number, { rows, times, columns }: ColumnBatch): ScanBatch {
    const required = { rows, times, columns: columns.slice(0, this.selection.shapeAt(at).types.length) };
    const run = sliceBatch(required, this.runs.from[0] as number, this.runs.to[0] as number);
    return this.inOrder(scanBatch(run, oneRun(this.idOf(at), 0, run.rows)));
  }

  inOrder(batch: ScanBatch): ScanBatch {
    return this.request.descending === true ? reverseRuns(batch) : batch;
  }

  /** Counts a block, or the member of a pack, that has this many of the requested series. */
  countBlock(file: ScannedFile, series: number, rows: number, isDecoded: boolean): void {
    const { blocks, statistics } = this.request;
    if (blocks !== undefined) countBlocks(blocks, file, statistics === undefined ? 1 : series, rows, isDecoded);
  }
}
