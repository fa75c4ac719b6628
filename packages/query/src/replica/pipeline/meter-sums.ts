/*
 * Adds up `consumption` on a replica. A step is known only some readings later, when its rows of held values have passed.
 * Those rows therefore have 0, and the amounts follow in rows of their own, which a sum accepts in any order.
 */

import type { ScanBatch } from "@ringtide/engine";
import type { Holding } from "@ringtide/sql";
import { type Column, columnAt, DataType, ERA_SPAN, emptyColumn, hasBit, type SeriesType } from "@ringtide/tsfile";
import type { Hold } from "../../functions/accumulator.ts";
import { doublesOf } from "../../functions/numbers.ts";
import type { TimelineSpec } from "../../held-model.ts";
import { EraCuts } from "../../operators/held/timeline.ts";
import { rowsPerBatch } from "../../operators/merge.ts";
import { meterBase, type PackedLevels, type Readings, readingsOf } from "../../operators/meters/levels.ts";
import { Meter, type MeterSink } from "../../operators/meters/meter.ts";
import { MeterReports, type ReportedSeries } from "../../operators/meters/reports.ts";
import { type WindowGrid, windowsOrRange } from "../../operators/window-grid.ts";
import { earlier } from "../../ranges.ts";
import type { HeldInputs, MeterInput } from "./held-inputs.ts";

const ERA_TICKS = Number(ERA_SPAN);
const NEVER = Number.POSITIVE_INFINITY;
/** The numbers in a piece: its slot, start, end and amount. */
const PIECE = 4;

/** The devices of one shape. The slot of a device is its position in `devices`. */
interface MeteredDevices {
  readonly devices: readonly number[];
  readonly inputs: HeldInputs;
  readonly series: ReportedSeries;
  /** Returns the levels before the range. */
  readonly before: (device: number) => PackedLevels | undefined;
  readonly charge: Hold;
}

/** Sums one input. It is the sink of each device's meter in turn. */
export class MeterSums implements MeterSink {
  readonly input: number;
  readonly #holding: Holding;
  readonly #column: number;
  readonly #types: readonly SeriesType[];
  readonly #of: MeteredDevices;
  readonly #timeline: TimelineSpec;
  readonly #grid: WindowGrid;
  readonly #base: bigint;
  readonly #reports: MeterReports;
  /** Steps count in [start, end). */
  readonly #start: number;
  readonly #end: number;
  readonly #eras = new Map<number, EraCuts>();
  /** The era at `base`, which usually has the whole range. A lookup in the map for each piece is slow. */
  #baseEra: EraCuts | undefined;
  readonly #meters: (Meter | undefined)[];
  /** With a filter: for each slot, the starts and ends of the intervals that have passed it. */
  readonly #passing: number[][] | undefined;
  /** Without rows of held values: for each slot, the end of its pieces. It is infinite before the first reading. */
  readonly #covered: Float64Array | undefined;
  /** The parts of steps that count, before they are divided between windows. */
  #pieces: number[] = [];
  #slot = 0;
  /** The position in the slot's intervals that its steps have reached. */
  #interval = 0;
  /** No window or era divides [spanStart, spanEnd). Most steps are in the same span as the one before. */
  #spanStart = NEVER;
  #spanEnd = NEVER;

  constructor({ input, holding, column }: MeterInput, of: MeteredDevices, timeline: TimelineSpec) {
    const { range, windows, now } = timeline;
    this.input = input;
    this.#holding = holding;
    this.#column = column;
    this.#types = of.inputs.types;
    this.#of = of;
    // The intervals of the filter already end where a condition on the time changes.
    this.#timeline = { ...timeline, cuts: [], clocks: [] };
    this.#grid = windowsOrRange(windows, range);
    this.#base = meterBase(range, now);
    this.#reports = new MeterReports(of.series, range, this.#base);
    this.#start = this.#reports.start;
    this.#end = Math.min(this.#reports.end, Number(now - this.#base));
    this.#meters = of.devices.map(() => undefined);
    this.#covered = of.inputs.hasOnlyMeters ? new Float64Array(of.devices.length).fill(NEVER) : undefined;
    this.#passing = of.inputs.filter && of.devices.map(() => []);
  }

  /** Takes the rows of held values that have passed the filter, before the readings at their times. */
  addPassing({ runs, times, columns }: Pick<ScanBatch, "runs" | "times" | "columns">): void {
    if (this.#passing === undefined) return;
    const lengths = doublesOf(columns.at(-1) as Column);
    const shift = Number(times.base - this.#base);
    for (let run = 0; run < runs.count; run++) {
      const intervals = this.#passing[runs.ids[run] as number] as number[];
      const known = intervals.length;
      for (let row = runs.from[run] as number; row < (runs.to[run] as number); row++) {
        const offset = times.offsets[row] as number;
        const end = offset + (lengths[row] as number) + shift;
        if (intervals.at(-1) === offset + shift) intervals[intervals.length - 1] = end;
        else intervals.push(offset + shift, end);
      }
      this.#of.charge(8 * (intervals.length - known));
    }
  }

  /** Takes readings within the range. */
  add(batch: ScanBatch, slots: Uint32Array): Iterable<ScanBatch> {
    const { count, ids, from, to } = batch.runs;
    const readings = readingsOf(columnAt(batch, this.input), batch.times, this.#base, batch.runs);
    for (let run = 0; run < count; run++) {
      const meter = this.#select(slots[ids[run] as number] as number);
      for (let row = from[run] as number; row < (to[run] as number) && this.#covered?.[this.#slot] === NEVER; row++)
        if (hasBit(readings.present, row))
          this.#covered[this.#slot] = (readings.offsets[row] as number) + readings.shift;
      meter.add(readings, from[run] as number, to[run] as number);
      if (this.#passing === undefined) continue;
      const intervals = this.#seek(meter.decidedUntil);
      this.#of.charge(-8 * intervals.splice(0, this.#interval).length);
      this.#mergeIntervals(intervals, readings, from[run] as number, to[run] as number);
    }
    return this.#rows();
  }

  /** `after` returns the levels after the range. */
  *finish(after: MeteredDevices["before"]): Generator<ScanBatch> {
    const maxPieces = rowsPerBatch(this.#types.length);
    let revisedFrom = NEVER;
    for (let slot = 0; slot < this.#meters.length; slot++) {
      const levels = after(this.#of.devices[slot] as number);
      // The pass has left this device to the next one, so some of its readings may be missing.
      if (levels === undefined) continue;
      const meter = this.#select(slot);
      meter.finish(levels);
      this.#reports.addOldestReading(slot, meter.oldestTime, meter.oldestValue);
      this.#cover(this.#end, this.#end);
      revisedFrom = Math.min(revisedFrom, meter.revisedFrom);
      if (this.#pieces.length > PIECE * maxPieces) yield* this.#rows();
    }
    this.#reports.addRevision(revisedFrom);
    yield* this.#rows();
  }

  boundaryAfter(time: number): number {
    if (time < this.#start) return this.#start;
    if (time >= this.#end) return NEVER;
    if (time < this.#spanStart || time >= this.#spanEnd) {
      const shift = eraStart(time);
      this.#spanStart = time;
      this.#spanEnd = Math.min(this.#era(shift).after(time - shift), ERA_TICKS) + shift;
    }
    if (this.#passing === undefined) return this.#spanEnd;
    const intervals = this.#seek(time);
    const start = intervals[this.#interval] ?? NEVER;
    return Math.min(this.#spanEnd, start > time ? start : (intervals[this.#interval + 1] as number));
  }

  step(start: number, end: number, amount: number): void {
    if (this.#passing === undefined) this.#addPiece(start, end, amount, this.#start, this.#end);
    else {
      const intervals = this.#seek(start);
      for (let at = this.#interval; at < intervals.length && (intervals[at] as number) < end; at += 2)
        this.#addPiece(start, end, amount, intervals[at] as number, intervals[at + 1] as number);
    }
  }

  defect(defect: number, first: number, last: number, count: number): void {
    this.#reports.addDefect(this.#slot, defect, first, last, count);
  }

  doubtfulStep(start: number, end: number, before: number, after: number): void {
    this.#reports.addDoubtfulStep(this.#slot, start, end, before, after);
  }

  #select(slot: number): Meter {
    const { devices, before } = this.#of;
    const { start, end } = this.#reports;
    this.#slot = slot;
    this.#interval = 0;
    if (this.#meters[slot] === undefined) {
      const levels = before(devices[slot] as number) ?? [];
      if (this.#covered !== undefined && levels.length > 0) this.#covered[slot] = start;
      this.#meters[slot] = new Meter(this.#holding, this, start, end, levels);
    }
    return this.#meters[slot];
  }

  /** Skips the intervals of the current slot that have ended by a time. */
  #seek(time: number): number[] {
    const intervals = this.#passing?.[this.#slot] as number[];
    while (this.#interval < intervals.length && (intervals[this.#interval + 1] as number) <= time) this.#interval += 2;
    return intervals;
  }

  /**
   * Between two readings, only the total length of a window's intervals affects its amount. Merging those within the rows
   * [from, to) keeps a filter on a dense series from filling the memory while the meter is silent.
   */
  #mergeIntervals(intervals: number[], { offsets, shift, present }: Readings, from: number, to: number): void {
    if (present === undefined) return;
    let kept = intervals.length;
    while (kept > 0 && (intervals[kept - 2] as number) >= (offsets[from] as number) + shift) kept -= 2;
    const era = this.#era(shift);
    for (let at = kept, row = from, limit = -NEVER; at < intervals.length; at += 2) {
      const start = intervals[at] as number;
      const end = intervals[at + 1] as number;
      if (end <= limit) (intervals[kept - 1] as number) += end - start;
      else {
        while (row < to - 1 && ((offsets[row] as number) + shift <= start || !hasBit(present, row))) row++;
        limit = Math.min(offsets[row] as number, era.after(start - shift)) + shift;
        intervals[kept++] = start;
        intervals[kept++] = end;
      }
    }
    this.#of.charge(-8 * intervals.splice(kept).length);
  }

  /** Adds the part of a step that is within [from, to). */
  #addPiece(start: number, end: number, amount: number, from: number, to: number): void {
    const first = Math.max(start, from);
    const last = Math.min(end, to);
    if (first >= last) return;
    const part = amount * ((last - first) / (end - start));
    const pieces = this.#pieces;
    const at = pieces.length - PIECE;
    if (
      at >= 0 &&
      pieces[at] === this.#slot &&
      (pieces[at + 1] as number) >= this.#spanStart &&
      last <= this.#spanEnd
    ) {
      // The previous piece is in the same windows.
      pieces[at + 2] = last;
      (pieces[at + 3] as number) += part;
      if (this.#covered !== undefined) this.#covered[this.#slot] = last;
    } else {
      this.#cover(first, last);
      pieces.push(this.#slot, first, last, part);
    }
  }

  /** Gives the time before the piece [start, end) the amount 0, so that its windows are not null. */
  #cover(start: number, end: number): void {
    if (this.#covered === undefined) return;
    const covered = this.#covered[this.#slot] as number;
    if (covered < start) this.#pieces.push(this.#slot, covered, start, 0);
    this.#covered[this.#slot] = end;
  }

  #era(shift: number): EraCuts {
    let era = shift === 0 ? this.#baseEra : this.#eras.get(shift);
    if (era === undefined) {
      const { range, now } = this.#timeline;
      era = new EraCuts(this.#base + BigInt(shift), this.#timeline, this.#grid, earlier(range.to + 1n, now));
      if (shift === 0) this.#baseEra = era;
      else this.#eras.set(shift, era);
    }
    return era;
  }

  /** Divides the pieces between windows. One piece may span any number of them. */
  *#rows(): Generator<ScanBatch> {
    const pieces = this.#pieces;
    const maxRows = rowsPerBatch(this.#types.length);
    this.#pieces = [];
    let rows: AmountRows | undefined;
    for (let at = 0; at < pieces.length; at += PIECE) {
      const device = this.#of.devices[pieces[at] as number] as number;
      const start = pieces[at + 1] as number;
      const end = pieces[at + 2] as number;
      for (let shift = eraStart(start); shift < end; shift += ERA_TICKS) {
        const era = this.#era(shift);
        const until = Math.min(end - shift, era.end, ERA_TICKS);
        for (let time = Math.max(start - shift, era.start, 0); time < until; ) {
          if (rows === undefined || rows.era !== era || rows.count === maxRows) {
            if (rows !== undefined) yield rows.finish(this.#types, this.#column);
            rows = new AmountRows(era);
          }
          const next = Math.min(until, rows.moveTo(device, time));
          rows.add((pieces[at + 3] as number) * ((next - time) / (end - start)));
          time = next;
        }
      }
    }
    if (rows !== undefined) yield rows.finish(this.#types, this.#column);
  }
}

function eraStart(time: number): number {
  return Math.floor(time / ERA_TICKS) * ERA_TICKS;
}

/** Builds a batch with a row for each device and window. */
class AmountRows {
  readonly era: EraCuts;
  readonly #offsets: number[] = [];
  readonly #amounts: number[] = [];
  readonly #devices: number[] = [];
  readonly #starts: number[] = [];
  #device = -1;
  #cut = 0;

  constructor(era: EraCuts) {
    this.era = era;
  }

  get count(): number {
    return this.#offsets.length;
  }

  /** Begins a row if necessary, and returns the time at which it ends. */
  moveTo(device: number, time: number): number {
    if (device !== this.#device) {
      this.#device = device;
      this.#devices.push(device);
      this.#starts.push(this.count);
    } else if (time < this.#cut) return this.#cut;
    this.#offsets.push(time);
    this.#amounts.push(0);
    this.#cut = this.era.after(time);
    return this.#cut;
  }

  add(amount: number): void {
    (this.#amounts[this.count - 1] as number) += amount;
  }

  /** All other columns are null. */
  finish(types: readonly SeriesType[], column: number): ScanBatch {
    const rows = this.count;
    const from = new Uint32Array([...this.#starts, rows]);
    const amounts: Column = { type: DataType.DOUBLE, values: new Float64Array(this.#amounts), present: undefined };
    return {
      kind: "rows",
      rows,
      times: { base: this.era.base, offsets: new Float64Array(this.#offsets) },
      columns: types.map((type, at) => (at === column ? amounts : emptyColumn(type, rows))),
      runs: { count: this.#devices.length, ids: new Uint32Array(this.#devices), from, to: from.subarray(1) },
      series: undefined,
    };
  }
}
