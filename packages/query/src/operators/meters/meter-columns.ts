/*
 * Computes the columns of `consumption` and `meter_defect` in the coordinator's step `hold`. The result for a row depends
 * on later readings, so input batches wait until their meters have decided. If too many wait, a slow or silent meter
 * gets its later readings from a request of its own.
 */

import type { TimeRange } from "@ringtide/engine";
import type { Holding } from "@ringtide/sql";
import {
  type Column,
  type ColumnBatch,
  columnAt,
  columnFromValues,
  DataType,
  hasBit,
  lowerBound,
  MAX_TIME,
  MIN_TIME,
  timeAt,
} from "@ringtide/tsfile";
import type { MemoryBudget } from "../../budget.ts";
import { batchBytes } from "../../columns.ts";
import { doublesOf } from "../../functions/numbers.ts";
import type { TimelineSpec } from "../../held-model.ts";
import { filterPartitions, type PartitionedBatch, partitioned, startOf } from "../../partitions.ts";
import { later } from "../../ranges.ts";
import { DEFECTS, INVALID } from "./defects.ts";
import { meterBase, type Readings, readingsOf } from "./levels.ts";
import { Meter, type MeterSink } from "./meter.ts";
import { MeterReports, type ReportedSeries } from "./reports.ts";

interface MeterColumn {
  readonly input: number;
  readonly holding: Holding;
  seriesOf(partition: string): ReportedSeries;
}

/**
 * Passes the points of a series after a time to `add`, until that returns false. Resolves to false if the series does not
 * exist anymore.
 */
export type ReadLaterPoints = (
  path: string,
  after: bigint,
  add: (points: PartitionedBatch) => boolean,
) => Promise<boolean>;

/** Waiting batches may take an eighth of the query's memory before meters are read separately. */
const MEMORY_PARTS = 8;
/** A separate read stops within this many readings after the needed ones, which bounds the spans of each meter. */
const LATER_ROWS = 256;

/** The numbers in a span: its start, its end, and an amount or a defect. */
const SPAN = 3;

/** `meter_defect` also lists the decreases that count. */
const LISTED = [...DEFECTS, "correction"];

/** Keeps the steps or the defects of one meter until rows ask for them, which they must do in time order. */
class MeterSpans implements MeterSink {
  readonly meter: Meter;
  /** A separate read has given the meter its readings up to this time. */
  readUntil: bigint | undefined;
  readonly #reports: MeterReports;
  readonly #listsDefects: boolean;
  readonly #spans: number[] = [];
  #next = 0;
  #isFinished = false;

  constructor(holding: Holding, reports: MeterReports) {
    this.meter = new Meter(holding, this, reports.start, reports.end);
    this.#reports = reports;
    this.#listsDefects = holding.kind === "defect";
  }

  boundaryAfter(time: number): number {
    return time;
  }

  step(start: number, end: number, amount: number): void {
    if (!this.#listsDefects) this.#add(start, end, amount);
    else if (amount < 0) this.#add(end, end, DEFECTS.length);
  }

  defect(defect: number, first: number, last: number, count: number): void {
    if (this.#listsDefects) this.#add(first, last, defect);
    else this.#reports.addDefect(0, defect, first, last, count);
  }

  doubtfulStep(start: number, end: number, before: number, after: number): void {
    if (!this.#listsDefects) this.#reports.addDoubtfulStep(0, start, end, before, after);
  }

  /** Adds the rows [from, to) of the input, except those that a separate read has added. */
  addInput(readings: Readings, base: bigint, from: number, to: number): void {
    const { readUntil } = this;
    const first =
      readUntil === undefined ? from : lowerBound(readings.offsets, Number(readUntil + 1n - base), from, to);
    if (first < to) this.meter.add(readings, first, to);
  }

  finish(): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    this.readUntil = MAX_TIME;
    this.meter.finish();
    this.#reports.addRevision(this.meter.revisedFrom);
    if (!this.#listsDefects) this.#reports.addOldestReading(0, this.meter.oldestTime, this.meter.oldestValue);
  }

  amountIn(from: number, to: number): number {
    const spans = this.#spans;
    let sum = 0;
    for (let at = this.#seek(from); at < spans.length && (spans[at] as number) < to; at += SPAN) {
      const start = spans[at] as number;
      const end = spans[at + 1] as number;
      const overlap = Math.min(end, to) - Math.max(start, from);
      if (overlap > 0) sum += (spans[at + 2] as number) * (overlap / (end - start));
    }
    return sum;
  }

  defectAt(time: number): string | undefined {
    const spans = this.#spans;
    const at = this.#seek(time);
    return at < spans.length && (spans[at] as number) <= time ? LISTED[spans[at + 2] as number] : undefined;
  }

  #add(start: number, end: number, value: number): void {
    if (end >= this.#reports.start && start < this.#reports.end) this.#spans.push(start, end, value);
  }

  /** Returns the position of the first span that ends at or after a time. */
  #seek(time: number): number {
    const spans = this.#spans;
    while (this.#next < spans.length && (spans[this.#next + 1] as number) < time) this.#next += SPAN;
    if (2 * this.#next > spans.length) {
      spans.splice(0, this.#next);
      this.#next = 0;
    }
    return this.#next;
  }
}

interface PartitionMeters {
  readonly key: string;
  /** By column. */
  readonly spans: readonly MeterSpans[];
}

interface WaitingBatch {
  readonly batch: PartitionedBatch;
  readonly partitions: readonly PartitionMeters[];
  readonly bytes: number;
}

export class MeterColumns {
  readonly #columns: readonly MeterColumn[];
  readonly #range: TimeRange;
  readonly #base: bigint;
  readonly #budget: MemoryBudget;
  readonly #waiting: WaitingBatch[] = [];
  #waitingBytes = 0;
  /** The time of the last input row. */
  #inputUntil = MIN_TIME;
  /** The partition whose readings are arriving. */
  #current: PartitionMeters | undefined;
  /** The partitions that `fill` may see: those of the last released batch, and the one before them. */
  #released = new Map<string, PartitionMeters>();

  constructor(columns: readonly MeterColumn[], { range, now }: TimelineSpec, budget: MemoryBudget) {
    this.#columns = columns;
    this.#range = range;
    this.#base = meterBase(range, now);
    this.#budget = budget;
  }

  /** Yields the same batches without the rows after the range, each once `fill` can compute its rows. */
  async *readAhead(
    batches: AsyncIterable<ColumnBatch>,
    readLater: ReadLaterPoints | undefined,
  ): AsyncGenerator<PartitionedBatch> {
    for await (const batch of batches) {
      this.#add(partitioned(batch));
      yield* this.#release();
      // The newest batch waits even for a meter that has a reading in every row.
      const isFull = this.#waiting.length > 1 && this.#waitingBytes > this.#budget.maxBytes / MEMORY_PARTS;
      if (!isFull || readLater === undefined) continue;
      await this.#decideSlowMeters(readLater);
      yield* this.#release();
    }
    this.#finishPartition();
    yield* this.#release();
  }

  /** Replaces the placeholders in rows of held values. */
  fill(batch: PartitionedBatch, lengths: Column): PartitionedBatch {
    const columns = [...batch.columns];
    for (const [at, { input, holding }] of this.#columns.entries()) {
      const spans = batch.partitions.map((key) => this.#released.get(key)?.spans[at] as MeterSpans);
      const column = columnAt(batch, input);
      columns[input] =
        holding.kind === "defect"
          ? this.#defects(batch, spans, column)
          : { type: DataType.DOUBLE, values: this.#amounts(batch, spans, doublesOf(lengths)), present: column.present };
    }
    return { ...batch, columns };
  }

  #amounts(batch: PartitionedBatch, ofPartitions: readonly MeterSpans[], lengths: Float64Array): Float64Array {
    const shift = Number(batch.times.base - this.#base);
    const amounts = new Float64Array(batch.rows);
    for (const [at, spans] of ofPartitions.entries())
      for (let row = startOf(batch, at); row < (batch.ends[at] as number); row++) {
        const offset = batch.times.offsets[row] as number;
        amounts[row] = spans.amountIn(offset + shift, offset + (lengths[row] as number) + shift);
      }
    return amounts;
  }

  #defects(batch: PartitionedBatch, ofPartitions: readonly MeterSpans[], points: Column): Column {
    const { offsets, shift, values, present } = readingsOf(points, batch.times, this.#base);
    const defects = new Array<string | undefined>(batch.rows).fill(undefined);
    for (const [at, spans] of ofPartitions.entries())
      for (let row = startOf(batch, at); row < (batch.ends[at] as number); row++) {
        if (!hasBit(present, row)) continue;
        defects[row] = Number.isFinite(values[row])
          ? spans.defectAt((offsets[row] as number) + shift)
          : DEFECTS[INVALID];
      }
    return columnFromValues(DataType.TEXT, defects);
  }

  #add(all: PartitionedBatch): void {
    const columns = all.rows === 0 ? [] : this.#columns;
    const readings = columns.map(({ input }) => readingsOf(columnAt(all, input), all.times, this.#base));
    const previous = this.#current;
    const partitions = all.partitions.map((key, at) => {
      const partition = this.#current?.key === key ? this.#current : this.#beginPartition(key);
      for (const [column, own] of readings.entries())
        partition.spans[column]?.addInput(own, all.times.base, startOf(all, at), all.ends[at] as number);
      return partition;
    });
    if (all.rows > 0) this.#inputUntil = timeAt(all.times, all.rows - 1);
    const batch = this.#withinRange(all);
    if (batch.rows === 0 && this.#current === previous) return;
    const bytes = batchBytes(batch) + 8 * SPAN * batch.rows * columns.length;
    this.#budget.reserve(
      bytes,
      "rows are buffered until the next readings of a meter: narrow the time range, or read the meter without a subquery",
    );
    this.#waitingBytes += bytes;
    this.#waiting.push({ batch, bytes, partitions: previous === undefined ? partitions : [previous, ...partitions] });
  }

  /** Reads the meters for which the oldest batch waits, until they have decided all input so far. */
  async #decideSlowMeters(readLater: ReadLaterPoints): Promise<void> {
    const partition = this.#current as PartitionMeters;
    const oldest = this.#lastTimeOf((this.#waiting[0] as WaitingBatch).batch);
    const newest = Number(this.#inputUntil - this.#base);
    for (const [at, spans] of partition.spans.entries()) {
      const { meter } = spans;
      if (meter.decidedUntil >= oldest) continue;
      const { device, measurement } = (this.#columns[at] as MeterColumn).seriesOf(partition.key).nameOf(0);
      const after = later(this.#inputUntil, spans.readUntil ?? MIN_TIME);
      const exists = await readLater(`${device}.${measurement}`, after, (points) => {
        const readings = readingsOf(columnAt(points, 0), points.times, this.#base);
        for (let row = 0; row < points.rows && meter.decidedUntil < newest; row += LATER_ROWS) {
          const end = Math.min(points.rows, row + LATER_ROWS);
          meter.add(readings, row, end);
          spans.readUntil = timeAt(points.times, end - 1);
        }
        return meter.decidedUntil < newest;
      });
      if (exists && meter.decidedUntil < newest) spans.finish();
    }
  }

  #lastTimeOf({ times, rows }: PartitionedBatch): number {
    return (times.offsets[rows - 1] as number) + Number(times.base - this.#base);
  }

  #withinRange(batch: PartitionedBatch): PartitionedBatch {
    if (batch.rows === 0) return batch;
    const { base, offsets } = batch.times;
    const last = Number(this.#range.to - base);
    if (batch.ends.every((end) => end === 0 || (offsets[end - 1] as number) <= last)) return batch;
    const mask = new Uint8Array(batch.rows).map((_, row) => Number((offsets[row] as number) <= last));
    return filterPartitions(batch, mask);
  }

  #beginPartition(key: string): PartitionMeters {
    this.#finishPartition();
    const spans = this.#columns.map(
      (column) => new MeterSpans(column.holding, new MeterReports(column.seriesOf(key), this.#range, this.#base)),
    );
    this.#current = { key, spans };
    return this.#current;
  }

  #finishPartition(): void {
    for (const spans of this.#current?.spans ?? []) spans.finish();
  }

  *#release(): Generator<PartitionedBatch> {
    for (let next = this.#waiting[0]; next !== undefined && this.#isDecided(next); next = this.#waiting[0]) {
      this.#waiting.shift();
      this.#budget.release(next.bytes);
      this.#waitingBytes -= next.bytes;
      this.#released = new Map(next.partitions.map((partition) => [partition.key, partition]));
      yield next.batch;
    }
  }

  /** Only the last partition of a batch can still get readings. */
  #isDecided({ batch, partitions }: WaitingBatch): boolean {
    if (startOf(batch, batch.partitions.length - 1) === batch.rows) return true;
    const time = this.#lastTimeOf(batch);
    // Rows before the range need no amounts, and a meter that has stopped would keep all of them waiting.
    if (time < Number(this.#range.from - this.#base)) return true;
    return (partitions.at(-1) as PartitionMeters).spans.every(({ meter }) => meter.decidedUntil >= time);
  }
}
