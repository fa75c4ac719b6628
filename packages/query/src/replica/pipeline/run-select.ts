/*
 * The replica's pipeline for every SELECT of rows or aggregates:
 *
 *   fragment → select → scan → filter → aggregate or reorder → encode
 */
import {
  DrivenStream,
  drive,
  forEachItem,
  type ReadMessage,
  STOP,
  type Steps,
  type Stream,
  waitFor,
} from "@ringtide/common";
import type { StatisticsBatch, TimeRange } from "@ringtide/engine";
import { sliceBatch } from "@ringtide/tsfile";
import type { CellBounds } from "../../operators/aggregation.ts";
import type { WindowGrid } from "../../operators/window-grid.ts";
import { intersectRanges, isEmptyRange, NO_TIMES } from "../../ranges.ts";
import { encodeSeries } from "../../wire/message.ts";
import { paced, type Work } from "../../work.ts";
import type { DeviceKind } from "../device-kinds.ts";
import { checkSeriesCount, type ReplicaContext } from "../resolve.ts";
import { type DeviceList, partOfList } from "../selection.ts";
import { type AggregatedShape, CellBuffer, type ScanHints } from "./cell-buffer.ts";
import { partitionedResults, pivotedResults, windowsPerBatch } from "./cell-results.ts";
import type { PartitionedList, PlannedAggregation, PlannedShape, ReplicaPlan, ResultBatch } from "./model.ts";
import { maxMessageBytes, Pass } from "./pass.ts";
import { type SelectOperation, select } from "./plan.ts";
import { RowBuffer, withLayout } from "./row-buffer.ts";
import { type DeviceScan, scanDevices, scanLastPoints, scanRows } from "./scan.ts";
import { type ByDevice, distinctShapes, type FilteredBatch, rowsInRuns, shapesOfKinds } from "./shapes.ts";
import { type AggregatedScan, aggregateOnThreads } from "./threads.ts";

/** From this many rows on, a scan of its own adds little to the cost of a device. */
const LARGE_DEVICE_ROWS = 4096;
/** A list of at most this many devices may have large ones, so its first devices are read as a sample. */
const FEW_DEVICES = 1000;
/** The first device alone is no sample: it may be new or idle. */
const SAMPLE_PASSES = 2;

export function runSelect(context: ReplicaContext, operation: SelectOperation): AsyncGenerator<ReadMessage> {
  return new DrivenStream(selectMessages(context, operation), context.pacer);
}

function* selectMessages(context: ReplicaContext, operation: SelectOperation): Stream<ReadMessage> {
  const selection = yield* select(context, operation);
  checkSeriesCount(selection.named.length, context.fragment.maxSeries);
  yield* encodeSeries(selection.named, selection.seriesCount);

  const plan = selection.plan();
  const reader = new PassReader(context, plan);
  for (
    let { list } = plan;
    list !== undefined;
    list = plan.laterLists && (yield* waitFor(plan.laterLists.next())).value
  ) {
    for (const pass of reader.passesOver(list)) {
      // A scan pauses only after it has worked for a while itself, so many short scans never would.
      yield;
      yield* reader.compileShapes(pass);
      if (reader.canStream(pass)) yield* reader.stream(pass);
      else for (const batch of yield* reader.buffer(pass)) yield* reader.encode(pass, batch);
    }
    if (reader.isDone) return;
    yield* list.encoder.finish();
  }
}

interface PlannedScan extends DeviceScan {
  readonly shapes: ByDevice<PlannedShape>;
}

/** Chooses the passes of a plan, and reads them. */
class PassReader {
  readonly #context: ReplicaContext;
  readonly #plan: ReplicaPlan;
  /** The rows that the limits still allow. */
  #remainingRows: number;
  #remainingPartitionRows = 0;
  /** The rows that were read for the current partitions. */
  #readRows = 0;

  constructor(context: ReplicaContext, plan: ReplicaPlan) {
    this.#context = context;
    this.#plan = plan;
    this.#remainingRows = plan.maxRows;
  }

  get isDone(): boolean {
    return this.#remainingRows === 0;
  }

  encode({ list }: Pass, batch: ResultBatch): Iterable<ReadMessage> {
    for (const { rows } of batch.parts.values()) {
      this.#remainingRows -= rows;
      this.#remainingPartitionRows -= rows;
    }
    return list.encoder.encode(batch);
  }

  /** Each pass is sized by the one before it, which must have been read and sent. */
  *passesOver(list: PartitionedList): Generator<Pass> {
    const { fragment, budget } = this.#context;
    const { aggregation, maxPartitionRows, maxRows } = this.#plan;
    const positions = this.#positions();
    if (isEmptyRange(positions) || maxPartitionRows === 0) return;
    const pass = new Pass(list, positions, fragment.descending, budget);
    // The coordinator may need only the first devices, and large ones are better streamed than buffered.
    const readsAllRows = aggregation === undefined && !Number.isFinite(maxPartitionRows);
    let samplePasses = (fragment.byDevice || readsAllRows) && list.paths.length <= FEW_DEVICES ? SAMPLE_PASSES : 0;
    // If the reader of a table cannot push its LIMIT down, it cancels the query after the first rows.
    const isLimited = Number.isFinite(maxRows) || (readsAllRows && fragment.pathTags?.rowMarker !== undefined);
    pass.nextPartitions(samplePasses > 0 || isLimited ? 1 : list.paths.length);
    if (aggregation !== undefined && pass.endPartition === 1) {
      // Unless some of them are empty, the first windows are all that a limit needs.
      const windows = aggregation.keepsEmptyWindows
        ? windowsPerBatch(aggregation.pivot?.layout.length ?? 1)
        : Math.min(maxPartitionRows, aggregation.grid.count);
      pass.limitPositions(windows);
    }
    while (!pass.isDone && !this.isDone) {
      const { first } = pass;
      this.#readRows = 0;
      this.#remainingPartitionRows = Math.min(maxPartitionRows, this.#remainingRows);
      let passes = 0;
      do {
        passes++;
        yield pass;
      } while (this.#remainingPartitionRows > 0 && pass.nextInPartition(aggregation?.keepsEmptyWindows === true));

      const devices = pass.end - first;
      const areLarge = this.#readRows >= devices * LARGE_DEVICE_ROWS;
      if (passes > 1 || (areLarge && aggregation === undefined)) pass.nextPartitions(1);
      else
        pass.nextPartitions(samplePasses === 1 && !areLarge && !isLimited ? list.paths.length : devices * pass.growth);
      samplePasses--;
    }
  }

  /** Fills the plan's cache of shapes with pauses, because a pass may have thousands. */
  *compileShapes({ list: { kinds }, first, end }: Pass): Work<void> {
    for (const kind of distinctShapes(kinds, first, end)) {
      this.#plan.shapeOf(kind);
      yield;
    }
  }

  /** The raw rows of one device are in order already, and need no buffer. */
  canStream({ first, end }: Pass): boolean {
    return end - first === 1 && this.#plan.aggregation === undefined && !this.#plan.needsOnlyLast;
  }

  stream(pass: Pass): Stream<ReadMessage> {
    const scan = this.#rowScanOf(pass);
    const shape = scan.shapes.at(0) as PlannedShape;
    return forEachItem(scanRows(this.#context, scan), (all) => this.#send(pass, shape, all));
  }

  *#send(pass: Pass, shape: PlannedShape, all: FilteredBatch): Steps<typeof STOP | undefined, ReadMessage> {
    const batch = withLayout(sliceBatch(all, 0, Math.min(all.rows, this.#remainingPartitionRows)), shape);
    this.#readRows += batch.rows;
    const parts = new Map([[shape.layout, batch]]);
    for (const message of this.encode(pass, { devices: [pass.first], rows: [batch.rows], parts })) yield message;
    return this.#remainingPartitionRows === 0 ? STOP : undefined;
  }

  buffer(pass: Pass): Steps<Iterable<ResultBatch>> {
    const { aggregation } = this.#plan;
    return aggregation === undefined ? this.#reorder(pass) : this.#aggregate(pass, aggregation);
  }

  #positions(): TimeRange {
    const { range } = this.#context.fragment;
    if (this.#plan.aggregation === undefined) return range;
    const { grid, keepsEmptyWindows } = this.#plan.aggregation;
    if (keepsEmptyWindows) return { from: 0n, to: BigInt(grid.count - 1) };
    return { from: BigInt(grid.firstEndingFrom(range.from)), to: BigInt(grid.lastBeginningBy(range.to)) };
  }

  #scanOf(
    { list, first, end }: Pass,
    range: TimeRange,
    devices: DeviceList = partOfList(list, first, end),
  ): PlannedScan {
    const { tagOf } = list;
    const shapes = shapesOfKinds(devices.kinds, this.#plan.shapeOf);
    return {
      paths: devices.paths,
      ids: devices.ids,
      shapes,
      range,
      tagOf: tagOf && ((device, key) => tagOf(first + device, key)),
    };
  }

  #rowScanOf(pass: Pass): PlannedScan {
    const maxRows = Number.isFinite(this.#remainingPartitionRows) ? this.#remainingPartitionRows : undefined;
    return { ...this.#scanOf(pass, pass.positions), descending: pass.descending, maxRows };
  }

  *#reorder(pass: Pass): Steps<Iterable<ResultBatch>> {
    const { budget } = this.#context;
    const scan = this.#rowScanOf(pass);
    const buffer = new RowBuffer(pass, scan.shapes, this.#remainingPartitionRows);
    const beforeRows = this.#readRows;
    const hints: ScanHints = {
      needsDevice: (device) => buffer.needsDevice(device),
      // A pass that fills its memory may end at an earlier time.
      needsPack: (_device, _statistics, base, first) => base + BigInt(first) <= pass.positions.to,
      // An unordered scan begins with the oldest file, whose rows a descending pass would buffer in vain.
      isUnordered: scan.maxRows === undefined && !pass.descending,
    };
    yield* this.#scan({ ...scan, ...hints }, (batch) => buffer.add(batch as FilteredBatch));
    yield* buffer.sort();
    // The scan has also returned rows of the devices that were left to the next pass.
    this.#readRows = beforeRows + buffer.rowCount;
    return buffer.results(Math.min(buffer.rowCount, this.#remainingRows), maxMessageBytes(budget));
  }

  *#aggregate(pass: Pass, { grid, pivot, keepsEmptyWindows }: PlannedAggregation): Steps<Iterable<ResultBatch>> {
    const { fragment, budget } = this.#context;
    const buffer = new CellBuffer(grid, { ...this.#boundsOf(pass), usedWindows: this.#usedWindows(grid) });
    const { from, to } = buffer.bounds;
    const range = intersectRanges(fragment.range, { from: grid.first(from), to: grid.last(to - 1) });
    if (pivot === undefined) {
      const scan = this.#scanOf(pass, range);
      const partitionOf = pass.list.partitionOf.subarray(pass.first, pass.end);
      yield* this.#aggregateScan(pass, buffer, {
        ...scan,
        partitionOf,
        partitions: pass.endPartition - pass.partition,
      });
      return partitionedResults(buffer, pass, scan.shapes, {
        keepsEmptyWindows,
        maxPartitionRows: this.#remainingPartitionRows,
        // The names of the partitions take the rest of a message.
        maxBatchBytes: maxMessageBytes(budget) / 2,
      });
    }
    const kinds = new Map<DeviceKind, number>();
    const aggregate = (devices: DeviceList): Steps<void> => {
      const partitionOf = numberKinds(devices.kinds, kinds);
      const scan = this.#scanOf(pass, range, devices);
      return this.#aggregateScan(pass, buffer, { ...scan, partitionOf, partitions: kinds.size });
    };
    const lists = pivot.allLists?.();
    yield* lists === undefined ? aggregate(pass.list) : forEachItem(lists[Symbol.asyncIterator](), aggregate);
    return pivotedResults(buffer, pivot, kinds, this.#plan.shapeOf, {
      descending: pass.descending,
      maxTextBytes: maxMessageBytes(budget),
    });
  }

  *#aggregateScan(pass: Pass, buffer: CellBuffer, all: AggregatedScan): Steps<void> {
    const fit = (): void => this.#fitCells(pass, buffer);
    const aggregateHere = (scan: AggregatedScan): Steps<void> =>
      this.#scan({ ...scan, ...buffer.hintsFor(scan) }, (batch) => afterEachStep(buffer.add(batch, scan), fit));
    const scanHere = async (scan: AggregatedScan): Promise<void> =>
      await drive(aggregateHere(scan), this.#context.pacer);
    if (isEmptyRange(all.range) || all.paths.length === 0) return;
    const rest = this.#samplesFirstTime(all, buffer) ? yield* waitFor(this.#aggregateFirstPoint(buffer, all)) : all;
    if (isEmptyRange(rest.range)) return;
    if (!this.#plan.needsOnlyLast && (yield* aggregateOnThreads(this.#context, rest, { buffer, fit, scanHere })))
      this.#readRows = Number.POSITIVE_INFINITY;
    else yield* aggregateHere(rest);
  }

  get #earlyEnough(): bigint | undefined {
    const { operation } = this.#context.fragment;
    return operation.kind === "sets" ? operation.earlyEnough : undefined;
  }

  /** True for the first time of a fleet. GROUP BY time() without a lower bound starts with that query. */
  #samplesFirstTime({ shapes, partitions }: AggregatedScan, { grid }: CellBuffer): boolean {
    if (shapes.length <= FEW_DEVICES || partitions > 1 || grid.count > 1) return false;
    return this.#earlyEnough !== undefined || isSingleFirstTime(shapes);
  }

  /**
   * Aggregates the first point of one device, and returns the scan that is still needed. Devices in packs have no
   * statistics, so finding the first time of a fleet would otherwise decode its whole history.
   */
  async #aggregateFirstPoint(buffer: CellBuffer, all: AggregatedScan): Promise<AggregatedScan> {
    const { paths, shapes, range, tagOf } = all;
    const earlyEnough = this.#earlyEnough;
    const sample = { paths: paths.slice(0, 1), shapes: shapes.slice(0, 1), range, tagOf, maxRows: 1 };
    for await (const batch of scanRows(this.#context, sample)) {
      await paced(buffer.add(batch, all), this.#context.pacer);
      const first = batch.times.base + BigInt(batch.times.offsets[batch.runs.from[0] as number] as number);
      if (earlyEnough !== undefined && first <= earlyEnough) return { ...all, range: NO_TIMES };
      return isSingleFirstTime(shapes) ? { ...all, range: { from: range.from, to: first - 1n } } : all;
    }
    return all;
  }

  /** Halves the pass until its cells fit. A single cell may take all memory of the query. */
  #fitCells(pass: Pass, buffer: CellBuffer): void {
    while (buffer.sizeBytes > pass.maxBytes) {
      const partitions = pass.endPartition - pass.partition;
      const windows = buffer.bounds.to - buffer.bounds.from;
      if (partitions > 1) pass.endBeforePartition(pass.partition + Math.ceil(partitions / 2));
      else if (windows > 1) pass.limitPositions(Math.ceil(windows / 2));
      else break;
      buffer.narrow(this.#boundsOf(pass));
    }
    pass.charge(buffer.sizeBytes, buffer.advice);
  }

  /** The windows from the replica's first row to its last. A held value lasts beyond those. */
  #usedWindows(grid: WindowGrid): number | undefined {
    const { reader, fragment } = this.#context;
    const times = fragment.held === undefined && grid.count > 1 ? reader.storedTimes?.() : undefined;
    return times && grid.lastBeginningBy(times.to) + 1 - grid.firstEndingFrom(times.from);
  }

  #boundsOf({ positions, endPartition }: Pass): CellBounds {
    const isPivoted = this.#plan.aggregation?.pivot !== undefined;
    return {
      from: Number(positions.from),
      to: Number(positions.to) + 1,
      endPartition: isPivoted ? Number.POSITIVE_INFINITY : endPartition,
    };
  }

  #scan(all: DeviceScan, add: (batch: FilteredBatch | StatisticsBatch) => Work<void>): Steps<void> {
    // The engine cannot wait while it passes last points, so their small batches are added without pauses.
    const batches = this.#plan.needsOnlyLast
      ? scanLastPoints(this.#context, all, (batch) => void Array.from(add(batch)))
      : scanDevices(this.#context, all);
    return forEachItem(batches, (batch) => {
      if (batch.kind === "rows") this.#readRows += rowsInRuns(batch.runs);
      return add(batch);
    });
  }
}

/** True if all devices have the same series, and only its `min_time` is needed. */
function isSingleFirstTime(shapes: ByDevice<AggregatedShape>): boolean {
  const first = shapes.at(0) as AggregatedShape;
  return (
    first.filter === undefined &&
    first.series.length === 1 &&
    first.aggregates.every(({ name }) => name === "min_time") &&
    distinctShapes(shapes).length === 1
  );
}

function* afterEachStep(work: Work<void>, action: () => void): Work<void> {
  for (const _ of work) yield action();
}

/** Returns the number of each device's kind, and adds new kinds to `numbers`. */
function numberKinds(kinds: readonly DeviceKind[], numbers: Map<DeviceKind, number>): Uint32Array {
  const ofDevices = new Uint32Array(kinds.length);
  for (let device = 0, number = 0; device < kinds.length; device++) {
    const kind = kinds[device] as DeviceKind;
    if (device === 0 || kind !== kinds[device - 1]) {
      number = numbers.get(kind) ?? numbers.size;
      if (number === numbers.size) numbers.set(kind, number);
    }
    ofDevices[device] = number;
  }
  return ofDevices;
}
