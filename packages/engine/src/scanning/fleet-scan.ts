import { forEachConcurrently, type Pacer } from "@ringtide/common";
import {
  type BlockCursor,
  type Column,
  type ColumnBatch,
  columnAs,
  DecodeBuffer,
  hasBit,
  hasFullColumn,
  lowerBound,
  MAX_INSERT_DECODED_BYTES,
  type Pack,
  type PackRows,
  type Range,
  sliceBatch,
  statisticsAs,
  storedType,
  type TimeVector,
} from "@ringtide/tsfile";
import type { ScannedSeries } from "../api.ts";
import type { ScanBatch, ScanOutput, ScanRequest, StatisticsEntry } from "../scans.ts";
import { deletionsOver, emptyColumns, withoutDeleted, withoutEmptyRows } from "../sources/source.ts";
import { DeviceIndexes, type IndexEntry } from "./device-indexes.ts";
import { type CapturedDevice, requiredOf } from "./device-queue.ts";
import { LateRows } from "./late-rows.ts";
import { MemoryRows } from "./memory-rows.ts";
import { CONCURRENT_READS, RangeReads } from "./range-reads.ts";
import { mergeRuns, oneRun, RunCollector, RunList, reverseRuns, scanBatch } from "./run-collector.ts";
import {
  type BlockPlan,
  type DevicePlan,
  type FilePlan,
  OffsetRange,
  type OwnBlocksPlan,
  type PackView,
  ScanPlan,
  seriesToRead,
} from "./scan-plan.ts";
import type { ScannedFile } from "./scanned-file.ts";

/** A round is a number of consecutive devices that are read together. These limit its memory. */
const ROUND_DEVICES = 4096;
/** One for each series, file and source in memory, per device. */
const ROUND_LOOKUPS = 262_144;
const ROUND_INDEX_BYTES = 2 * 1024 * 1024;
const LATE_BYTES = 2 * 1024 * 1024;
/** The encoded blocks or packs that are read at a time. */
const BODY_BYTES = 1024 * 1024;
/** Short runs and statistics are collected up to these sizes. */
const BATCH_BYTES = 256 * 1024;
const BATCH_STATISTICS = 2048;
/** A block with this many values is a batch by itself, because copying it would cost more. */
const LONG_BLOCK_VALUES = 512;
/** The work between two looks at the clock, in lookups. */
export const STEP_LOOKUPS = 512;

/** A device with more than this is read by itself. */
export const MAX_INDEX_BYTES = 128 * 1024;
const MAX_ROWS_IN_MEMORY = 2048;

export function hasManyRowsInMemory({ inMemory }: CapturedDevice): boolean {
  let rows = 0;
  for (const source of inMemory) rows += source.rows;
  return rows > MAX_ROWS_IN_MEMORY;
}

/**
 * Reads many devices that have little data each, in rounds. A round reads file after file and then the rows in memory. It
 * returns each pack as one batch, and copies other short runs into shared batches. Late sources are read before the others.
 */
export class FleetScan {
  /** The devices of this round that have too much data. The caller reads them one at a time, after `read`. */
  largeDevices: CapturedDevice[] = [];
  readonly #request: ScanRequest;
  readonly #pacer: Pacer;
  readonly #indexes: DeviceIndexes;
  readonly #bodies: RangeReads;
  readonly #range: OffsetRange;
  readonly #buffer = new DecodeBuffer();
  readonly #direct = new RunCollector({ isInOrder: true });
  readonly #merged = new RunCollector({ isInOrder: false });
  readonly #mergeBuffer = new DecodeBuffer();
  readonly #late = new LateRows();
  #isReadingLate = false;
  /** The device that has the last rows in `#merged`. Its further rows must follow them there. */
  #merging: DevicePlan | undefined;
  #statistics: StatisticsEntry[] = [];

  #files: readonly ScannedFile[] = [];
  #devices: CapturedDevice[] = [];
  /** By device, then file. */
  #entries: (IndexEntry | undefined)[] = [];
  #lookups = 0;

  constructor(request: ScanRequest, pacer: Pacer) {
    this.#request = request;
    this.#pacer = pacer;
    this.#indexes = new DeviceIndexes(request);
    this.#bodies = new RangeReads(request);
    this.#range = new OffsetRange(request.range.to);
  }

  beginRound(files: readonly ScannedFile[]): void {
    this.largeDevices = [];
    this.#files = files;
    this.#devices = [];
    this.#entries = [];
    this.#lookups = 0;
    this.#indexes.clear();
  }

  get lookups(): number {
    return this.#lookups;
  }

  get isFull(): boolean {
    const devices = this.#devices.length + this.largeDevices.length;
    return devices >= ROUND_DEVICES || this.#lookups >= ROUND_LOOKUPS || this.#indexes.sizeBytes >= ROUND_INDEX_BYTES;
  }

  /** `ranges` locates the device's index in each file, and is not kept. */
  add(device: CapturedDevice, ranges: readonly (Range | undefined)[]): void {
    const files = this.#files;
    const entries = this.#entries;
    this.#lookups += 1 + device.series.length + device.inMemory.length + files.length;
    if (this.#request.needsDevice?.(device.at) === false) return;
    if (this.#hasLargeIndex(ranges) || hasManyRowsInMemory(device)) {
      this.largeDevices.push(device);
      return;
    }
    const isFirst = this.#devices.push(device) === 1;
    for (let i = 0; i < files.length; i++) {
      const range = ranges[i];
      const previous = isFirst ? undefined : entries[entries.length - files.length];
      if (range === undefined) entries.push(undefined);
      else if (previous?.range.start === range.start) entries.push(previous);
      else entries.push(this.#indexes.entryOf(files[i] as ScannedFile, range));
    }
  }

  #hasLargeIndex(ranges: readonly (Range | undefined)[]): boolean {
    let indexBytes = 0;
    for (const range of ranges) indexBytes += range?.length ?? 0;
    if (indexBytes > MAX_INDEX_BYTES)
      for (const [i, range] of ranges.entries())
        if (range !== undefined && this.#indexes.isShared(this.#files[i] as ScannedFile, range))
          indexBytes -= range.length;
    return indexBytes > MAX_INDEX_BYTES;
  }

  /** Reads the devices of the round. */
  async *read(): AsyncGenerator<ScanOutput> {
    const { signal, descending = false } = this.#request;
    await this.#indexes.load();
    for (const step of this.#steps()) {
      if (step instanceof Promise) await step;
      else if (step !== undefined) yield descending && step.kind === "rows" ? reverseRuns(step) : step;
      if (this.#pacer.isDue) await this.#pacer.pace();
      signal.throwIfAborted();
    }
  }

  *#steps(): Steps {
    const devices = this.#devices;
    const files = this.#files;
    const stepDevices = Math.ceil((STEP_LOOKUPS * devices.length) / this.#lookups);
    for (let next = 0; next < devices.length; ) {
      const plan = new ScanPlan(this.#request, files, this.#indexes);
      for (; next < devices.length && plan.lateBytes < LATE_BYTES; next++) {
        const { device, method } = plan.add(devices[next] as CapturedDevice, this.#entries, next * files.length);
        if (method === "separate") this.largeDevices.push(device);
        if (next % stepDevices === 0) yield;
      }
      yield* this.#readPlan(plan);
    }
  }

  *#readPlan({ files, devices, lateBytes }: ScanPlan): Steps {
    const { descending = false, maxRows = Number.POSITIVE_INFINITY } = this.#request;
    const isNeeded: DeviceTest = ({ device, method, returnedRows }) =>
      method !== "separate" && returnedRows < maxRows && this.#needsDevice(device.at);
    const read = (position: number): Steps => {
      const isLate: DeviceTest = ({ method, latePositions }) => method === "merged" || latePositions.includes(position);
      const isRead: DeviceTest = (plan) => isLate(plan) === this.#isReadingLate && isNeeded(plan);
      const file = files[position];
      return file === undefined ? this.#readMemory(devices, isRead) : this.#readFile(file, isRead);
    };
    const positions = [...files.keys(), files.length];
    if (lateBytes > 0) {
      this.#isReadingLate = true;
      // A merge needs the oldest version first, whatever the direction of the scan.
      for (const position of positions) yield* read(position);
      this.#isReadingLate = false;
      const eras = this.#merged.take();
      this.#late.load(descending ? eras.reverse() : eras, this.#needsDevice);
    }
    for (const position of descending ? positions.reverse() : positions) yield* read(position);
    if (lateBytes === 0) return;
    const needed = new Set(devices.filter(isNeeded).map(({ device }) => device.at));
    yield* this.#late.rest((device) => needed.has(device));
  }

  readonly #needsDevice = (device: number): boolean => this.#request.needsDevice?.(device) !== false;

  get #hasFullBatch(): boolean {
    return !this.#isReadingLate && this.#direct.sizeBytes + this.#merged.sizeBytes >= BATCH_BYTES;
  }

  /** Yields the collected rows. Those of a device in `#direct` are earlier than those in `#merged`. */
  *#takeRows(): Steps {
    yield* this.#direct.take();
    if (this.#merging === undefined) return;
    this.#merging = undefined;
    for (const batch of this.#merged.take()) {
      this.#mergeBuffer.clear();
      // A device that is no longer needed keeps its rows, because its later blocks may still follow.
      yield mergeRuns(batch, () => true, this.#mergeBuffer);
    }
  }

  *#readFile({ file, packs, ownBlocks }: FilePlan, isNeeded: DeviceTest): Steps {
    const needed = Array.from(packs).filter(([, views]) => views.some(({ plans }) => plans.some(isNeeded)));
    for (let next = 0; next < needed.length; ) {
      const some: Pack[] = [];
      for (let bytes = 0; next < needed.length && bytes < BODY_BYTES; next++) {
        const [pack] = needed[next] as [Pack, PackView[]];
        some.push(pack);
        bytes += pack.header.bodyBytes;
      }
      const loaded = new Map(some.map((pack) => [pack, file.withCachedRows(pack, (rows) => rows)]));
      const unread = some.filter((pack) => loaded.get(pack) === undefined);
      if (unread.length > 0)
        yield forEachConcurrently(unread, CONCURRENT_READS, (pack) =>
          file.withRows(pack, (rows) => void loaded.set(pack, rows)),
        );
      for (const pack of some)
        for (const view of packs.get(pack) as PackView[])
          yield* this.#readView(file, loaded.get(pack) as PackRows, view, isNeeded);
    }
    yield* this.#readOwnBlocks(file, ownBlocks, isNeeded);
    yield* this.#takeRows();
    if (this.#statistics.length > 0) yield this.#takeStatistics();
  }

  *#readView(file: ScannedFile, rows: PackRows, view: PackView, isNeeded: DeviceTest): Steps {
    const { members, plans } = view;
    const { starts } = rows.pack;
    const first = plans.findIndex(isNeeded);
    const last = plans.findLastIndex(isNeeded);
    if (first < 0 || last < 0) return;
    const batch = this.#decodeView(file, rows, view, members[first] as number, (members[last] as number) + 1);
    const firstRow = starts[members[first] as number] as number;
    const hasNoEmptyRows = hasFullColumn(batch);
    const runs = new RunList();
    let runRows = 0;
    for (let i = first; i <= last; i++) {
      const plan = plans[i] as DevicePlan;
      if (!isNeeded(plan)) continue;
      const from = (starts[members[i] as number] as number) - firstRow;
      const to = (starts[(members[i] as number) + 1] as number) - firstRow;
      this.#count(view.found, to - from, file, true);
      runRows += this.#addRows(plan, file.record.index, batch, from, to, hasNoEmptyRows, runs);
      if (this.#hasFullBatch) yield* this.#takeRows();
    }
    // Filters and the reversal process all rows of a batch, so a few rows of a pack are copied instead. So are packs
    // that lack many of the series: their empty columns take no memory only until the caller copies them.
    // Aggregates without a filter read only the runs.
    const isWorthCopying = this.#request.statistics === undefined && 2 * runRows < batch.rows;
    if (runRows > 0 && !isWorthCopying && batch.rows * view.rowBytes <= MAX_INSERT_DECODED_BYTES)
      yield scanBatch(batch, runs.finish());
    else
      for (let run = 0; run < runs.ids.length; run++) {
        const series = requiredOf(view.series);
        this.#direct.add(runs.ids[run] as number, series, batch, runs.from[run] as number, runs.to[run] as number);
        if (this.#hasFullBatch) yield* this.#takeRows();
      }
    yield;
  }

  /** Decodes the members [first, end). */
  #decodeView(file: ScannedFile, all: PackRows, view: PackView, first: number, end: number): ColumnBatch {
    const { base, starts } = all.pack;
    const from = starts[first] as number;
    const to = starts[end] as number;
    const { allocate } = this.#clearBuffer();
    try {
      const hasDeletions = view.plans.some(({ device }) => device.deletions.length > 0);
      const columns = decodeColumns(view.series, view.columns, to - from, hasDeletions, (column) =>
        all.decodeRows(column, from, to, allocate),
      );
      return { rows: to - from, times: { base, offsets: all.decodeTimes(first, end, allocate) }, columns };
    } catch (error) {
      throw file.failureOf(error);
    }
  }

  #clearBuffer(): DecodeBuffer {
    this.#direct.copyPending();
    this.#merged.copyPending();
    this.#buffer.clear();
    return this.#buffer;
  }

  *#readOwnBlocks(file: ScannedFile, all: readonly OwnBlocksPlan[], isNeeded: DeviceTest): Steps {
    const bodies = this.#bodies;
    for (let next = 0; next < all.length; ) {
      const some: OwnBlocksPlan[] = [];
      bodies.clear();
      // The gaps count too: once they reach their limit, each further device would take a read of its own.
      for (; next < all.length && bodies.sizeBytes < BODY_BYTES; next++) {
        const own = all[next] as OwnBlocksPlan;
        if (!isNeeded(own.plan)) continue;
        some.push(own);
        for (const block of own.blocks)
          if (this.#isDecoded(own.plan, block)) bodies.add(file, block.bodyOffset, block.bodyBytes);
      }
      yield bodies.load();
      this.#indexes.useBodies(bodies.bytes);
      let body = 0;
      for (const { plan, entry, blocks } of some) {
        const cursor = this.#indexes.cursorAt(entry);
        for (const block of blocks) {
          const bodyAt = this.#isDecoded(plan, block) ? bodies.positionOf(body++) : undefined;
          const batch = this.#readBlock(file, plan, cursor, block, bodyAt);
          // Collected rows may be earlier rows of the same device.
          if (batch !== undefined || this.#hasFullBatch) yield* this.#takeRows();
          if (batch !== undefined) yield batch;
        }
        yield this.#statistics.length >= BATCH_STATISTICS ? this.#takeStatistics() : undefined;
      }
    }
  }

  /** Overlapping rows may hide each other's values, so their blocks cannot be skipped or replaced by statistics. */
  #isDecoded({ device, latePositions }: DevicePlan, { action, firstTime, lastTime }: BlockPlan): boolean {
    if (action === "ignore") return false;
    if (action === "decode" || this.#isReadingLate) return true;
    return latePositions.length > 0 && this.#late.hasRowIn(device.at, firstTime, lastTime);
  }

  /** Moves the cursor to its next block. Returns the rows of a long block, and collects anything else. */
  #readBlock(
    file: ScannedFile,
    plan: DevicePlan,
    cursor: BlockCursor,
    { action }: BlockPlan,
    bodyAt: number | undefined,
  ): ScanBatch | undefined {
    const { device } = plan;
    try {
      cursor.next();
      if (action === "ignore") return undefined;
      const { rows, base } = cursor;
      const read = seriesToRead(device, cursor);
      const places = read.map((_, i) => cursor.columnOf(device.seriesId(i), i));
      if (this.#request.blocks !== undefined)
        this.#count(places.filter((column) => column >= 0).length, rows, file, bodyAt !== undefined);
      if (bodyAt === undefined) {
        if (action === "statistics")
          for (const [series, column] of places.entries())
            if (column >= 0 && cursor.count(column) > 0)
              this.#statistics.push({
                device: device.at,
                series,
                base,
                statistics: statisticsAs(cursor.statistics(column), (device.series[series] as ScannedSeries).type),
              });
        return undefined;
      }
      const { allocate } = this.#clearBuffer();
      const columns = decodeColumns(read, places, rows, device.deletions.length > 0, (column) =>
        cursor.column(bodyAt, column, allocate),
      );
      const batch = { rows, times: cursor.times(bodyAt, allocate), columns };
      const runs = rows * columns.length >= LONG_BLOCK_VALUES ? new RunList() : undefined;
      const runRows = this.#addRows(plan, file.record.index, batch, 0, rows, hasFullColumn(batch), runs);
      if (runs === undefined || runRows === 0) return undefined;
      return scanBatch(sliceBatch(batch, runs.from[0] as number, runs.to[0] as number), oneRun(device.at, 0, runRows));
    } catch (error) {
      throw file.failureOf(error);
    }
  }

  *#readMemory(devices: readonly DevicePlan[], isNeeded: DeviceTest): Steps {
    for (let next = 0; next < devices.length; ) {
      const memory = new MemoryRows();
      const some: DevicePlan[] = [];
      for (; next < devices.length && !memory.isFull; next++) {
        const plan = devices[next] as DevicePlan;
        if (plan.inMemory.length === 0 || !isNeeded(plan)) continue;
        some.push(plan);
        for (const source of plan.inMemory) memory.add(plan.device, source);
      }
      for (const plan of some) {
        for (const source of plan.inMemory) {
          const { batch, from, to } = memory.rowsOf(plan.device, source);
          this.#addRows(plan, source.index, batch, from, to, hasFullColumn(batch), undefined);
        }
        if (this.#hasFullBatch) yield* this.#takeRows();
      }
      yield;
    }
    yield* this.#takeRows();
  }

  /**
   * Takes a device's rows [start, end) from a source with the log position `index`. Rows that can be returned in place are
   * added to `runs`, and their number is returned. Other rows, and all without `runs`, are collected.
   */
  #addRows(
    plan: DevicePlan,
    index: number,
    batch: ColumnBatch,
    start: number,
    end: number,
    hasNoEmptyRows: boolean,
    runs: RunList | undefined,
  ): number {
    const { device } = plan;
    const { base, offsets } = batch.times as TimeVector;
    const first = offsets[start] as number;
    const last = offsets[end - 1] as number;
    const range = this.#range.moveTo(device, base);
    const from = first >= range.from ? start : lowerBound(offsets, range.from, start, end);
    const to = last <= range.to ? end : lowerBound(offsets, range.to + 1, start, end);
    if (from >= to) return 0;
    let { deletions } = device;
    if (deletions.length > 0) deletions = deletionsOver(deletions, index, base + BigInt(first), base + BigInt(last));
    if (hasNoEmptyRows && deletions.length === 0) return this.#addVisible(plan, batch, from, to, runs);
    // The search for the last point of a rare series need not copy the rows of each device.
    if (deletions.length === 0 && batch.columns.length === 1 && this.#request.maxRows === 1 && !this.#isReadingLate) {
      const { present } = batch.columns[0] as Column;
      const step = this.#request.descending === true ? -1 : 1;
      for (let row = step > 0 ? from : to - 1; row >= from && row < to; row += step)
        if (hasBit(present, row)) return this.#addVisible(plan, batch, row, row + 1, undefined);
      return 0;
    }
    const visible = withoutEmptyRows(withoutDeleted(sliceBatch(batch, from, to), device.wanted, deletions));
    return visible.rows === 0 ? 0 : this.#addVisible(plan, visible, 0, visible.rows, undefined);
  }

  #addVisible(plan: DevicePlan, batch: ColumnBatch, start: number, end: number, runs: RunList | undefined): number {
    const { at } = plan.device;
    // The rows are known to exist by now, so the optional series need not be copied.
    const series = requiredOf(plan.device.series);
    const { maxRows, descending } = this.#request;
    if (this.#isReadingLate) {
      this.#merged.add(at, series, batch, start, end);
      return 0;
    }
    const rows = maxRows === undefined ? end - start : Math.min(end - start, maxRows - plan.returnedRows);
    if (rows === 0) return 0;
    const from = descending === true ? end - rows : start;
    const to = from + rows;
    plan.returnedRows += rows;
    if (plan.latePositions.length > 0) {
      const late = this.#late.takeUntil(at, (batch.times as TimeVector).offsets[to - 1] as number);
      if (late !== undefined || this.#merging === plan) {
        this.#merging = plan;
        this.#merged.add(at, series, batch, from, to);
        if (late !== undefined) this.#merged.add(at, series, late.batch, late.from, late.to);
        return 0;
      }
    }
    if (runs === undefined) this.#direct.add(at, series, batch, from, to);
    else runs.add(at, from, to);
    return runs === undefined ? 0 : rows;
  }

  #takeStatistics(): ScanOutput {
    const entries = this.#statistics;
    this.#statistics = [];
    return { kind: "statistics", entries };
  }

  #count(series: number, rows: number, file: ScannedFile, wasDecoded: boolean): void {
    const { blocks, statistics } = this.#request;
    if (blocks === undefined) return;
    const count = statistics === undefined ? 1 : series;
    blocks.inRange += count;
    blocks.rows += count * rows;
    if (wasDecoded) blocks.decoded += count;
    blocks.files.add(file);
  }
}

/**
 * The work of a round. A step is a result, a read to wait for, or just a chance to yield to the event loop. Nested
 * asynchronous generators would create several promises per batch at each level.
 */
type Steps = Generator<ScanOutput | Promise<unknown> | undefined, void, undefined>;
type DeviceTest = (plan: DevicePlan) => boolean;

/** `places` has the stored column of each series, or -1. */
function decodeColumns(
  series: readonly ScannedSeries[],
  places: readonly number[],
  rows: number,
  hasDeletions: boolean,
  decode: (column: number) => Column,
): Column[] {
  const emptyOf = emptyColumns(rows);
  let hasAllRows = false;
  return series.map(({ type, isOptional }, i) => {
    const place = places[i] as number;
    if (place < 0 || (isOptional && hasAllRows)) return emptyOf(storedType(type));
    const column = columnAs(decode(place), storedType(type));
    hasAllRows ||= column.present === undefined && !hasDeletions;
    return column;
  });
}
