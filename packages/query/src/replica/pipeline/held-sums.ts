/*
 * A shortcut for the commonest aggregates of held values: those of plain numbers, without a filter. It adds up each
 * window in one pass over the points, whereas `HeldRows` makes a row for each of them, which costs five times as much.
 */

import type { ScanBatch } from "@ringtide/engine";
import type { Holding } from "@ringtide/sql";
import { type Column, DataType, eraOf, hasBit, lowerBound } from "@ringtide/tsfile";
import { InputRows } from "../../functions/accumulator.ts";
import { halvesOf, NumberWriter, remainderAt } from "../../functions/numbers.ts";
import type { TimelineSpec } from "../../held-model.ts";
import { lowerBoundNear } from "../../operators/aggregation.ts";
import { stepAfterDecrease } from "../../operators/held/held-series.ts";
import { rowsPerBatch } from "../../operators/merge.ts";
import { type ReportedSeries, ResetCheck } from "../../operators/meters/reports.ts";
import { type WindowGrid, windowsOrRange } from "../../operators/window-grid.ts";
import type { PlainInput } from "./held-inputs.ts";

const NEVER = Number.POSITIVE_INFINITY;
const MAX_SEGMENTS = 4096;

/** Segment i is the time [starts[i], ends[i]) of a slot, which no window divides, and the rows [from[i], to[i]). */
class Segments {
  count = 0;
  readonly slots = new Uint32Array(MAX_SEGMENTS);
  readonly starts = new Float64Array(MAX_SEGMENTS);
  readonly ends = new Float64Array(MAX_SEGMENTS);
  readonly from = new Uint32Array(MAX_SEGMENTS);
  readonly to = new Uint32Array(MAX_SEGMENTS);
}

/** Segments are summed before any pause, so all queries of a thread share them. */
const SEGMENTS = new Segments();

/** Times are offsets in one era, so the range must not cross eras. */
export function suitsHeldSums({ range }: TimelineSpec): boolean {
  return eraOf(range.from) === eraOf(range.to);
}

/** Yields a row for each segment, with the mean or the increase of each input, and the time for which it had a value. */
export class HeldSums {
  readonly #devices: readonly number[];
  readonly #series: readonly SeriesSums[];
  readonly #base: bigint;
  readonly #start: number;
  readonly #end: number;
  readonly #windows: ReturnType<WindowGrid["inEra"]>;
  readonly #maxSegments: number;
  /** For each slot, the end of its last segment. It is infinite until the slot has had a point. */
  readonly #covered: Float64Array;

  /** The slot of a device is its position in `devices`. */
  constructor(
    inputs: readonly PlainInput[],
    devices: readonly number[],
    { range, windows, now }: TimelineSpec,
    seriesOf: (input: number) => ReportedSeries,
  ) {
    const base = eraOf(range.from);
    this.#devices = devices;
    this.#series = inputs.map(
      (input) => new SeriesSums(input, devices.length, Number(now - base), seriesOf(input.input)),
    );
    this.#base = base;
    this.#start = Number(range.from - base);
    this.#end = Math.min(Number(range.to + 1n - base), Number(now - base));
    this.#windows = windowsOrRange(windows, range).inEra(base);
    this.#maxSegments = Math.min(MAX_SEGMENTS, rowsPerBatch(2 * inputs.length));
    this.#covered = new Float64Array(devices.length).fill(NEVER);
  }

  /** A batch must be entirely before the range, or within it. */
  *add(batch: ScanBatch, slots: Uint32Array): Generator<ScanBatch> {
    const { count, ids, from, to } = batch.runs;
    const { base, offsets } = batch.times;
    const shift = Number(base - this.#base);
    if ((offsets[from[0] as number] as number) + shift < this.#start) {
      for (let run = 0; run < count; run++) this.#covered[slots[ids[run] as number] as number] = this.#start;
      for (const series of this.#series) series.addEarlier(batch, slots, shift);
      return;
    }
    for (let run = 0; run < count; run++) {
      const slot = slots[ids[run] as number] as number;
      const first = from[run] as number;
      const end = to[run] as number;
      if (this.#covered[slot] === NEVER) this.#covered[slot] = offsets[first] as number;
      while (!this.#cut(slot, (offsets[end - 1] as number) + 1, offsets, first, end)) yield this.#sum(batch);
    }
    if (SEGMENTS.count > 0) yield this.#sum(batch);
  }

  /** Adds the time after the last points. */
  *finish(needsDevice: ((device: number) => boolean) | undefined): Generator<ScanBatch> {
    for (let slot = 0; slot < this.#devices.length; slot++)
      if (needsDevice?.(this.#devices[slot] as number) !== false)
        while (!this.#cut(slot, this.#end, NO_NUMBERS, 0, 0)) yield this.#sum(undefined);
    if (SEGMENTS.count > 0) yield this.#sum(undefined);
  }

  /** Adds the segments of a slot up to the time `until`. Returns false if they did not all fit. */
  #cut(slot: number, until: number, offsets: Float64Array, from: number, to: number): boolean {
    const windows = this.#windows;
    let time = this.#covered[slot] as number;
    if (time >= until) return true;
    let row = lowerBound(offsets, time, from, to);
    let starting = windows.firstStartingAfter(time);
    let ending = windows.firstEndingFrom(time);
    for (let rows = 0; time < until && SEGMENTS.count < this.#maxSegments; row += rows) {
      const start = starting < windows.end ? windows.first(starting) : NEVER;
      const end = ending < windows.end ? windows.last(ending) + 1 : NEVER;
      const next = Math.min(until, start, end);
      if (next === start) starting++;
      if (next === end) ending++;
      rows = row === to ? 0 : lowerBoundNear(offsets, next, row, row + rows, to) - row;
      if (rows > 0 || time < Math.min(next, this.#end)) {
        const at = SEGMENTS.count++;
        SEGMENTS.slots[at] = slot;
        SEGMENTS.starts[at] = time;
        SEGMENTS.ends[at] = next;
        SEGMENTS.from[at] = row;
        SEGMENTS.to[at] = row + rows;
      }
      time = next;
    }
    this.#covered[slot] = time;
    return time >= until;
  }

  #sum(batch: ScanBatch | undefined): ScanBatch {
    const { count: rows, slots } = SEGMENTS;
    SEGMENTS.count = 0;
    const ids: number[] = [];
    const starts: number[] = [];
    for (let row = 0; row < rows; row++) {
      if (row > 0 && slots[row] === slots[row - 1]) continue;
      ids.push(this.#devices[slots[row] as number] as number);
      starts.push(row);
    }
    starts.push(rows);
    const from = new Uint32Array(starts);
    return {
      kind: "rows",
      rows,
      times: { base: this.#base, offsets: SEGMENTS.starts.slice(0, rows) },
      columns: this.#series.flatMap((series) => series.sum(batch, rows)),
      runs: { count: ids.length, ids: new Uint32Array(ids), from, to: from.subarray(1) },
      series: undefined,
    };
  }
}

const NO_NUMBERS = new Float64Array(0);

interface Points {
  readonly offsets: Float64Array;
  readonly values: Float64Array;
  readonly present: Uint8Array | undefined;
  /** Set for INT64, whose values may be rounded. */
  readonly halves: Int32Array | undefined;
}

const NO_POINTS: Points = { offsets: NO_NUMBERS, values: NO_NUMBERS, present: undefined, halves: undefined };

/** Sums one input, and carries the last point of each slot. */
class SeriesSums {
  readonly #input: number;
  readonly #holding: Holding;
  readonly #now: number;
  readonly #resets: ResetCheck;
  /** When the last point reaches the maximum age. NaN before the first point, so that every comparison is false. */
  readonly #expiries: Float64Array;
  readonly #values: Float64Array;
  readonly #remainders: Float64Array;

  constructor({ input, holding }: PlainInput, slots: number, now: number, series: ReportedSeries) {
    this.#resets = new ResetCheck(series);
    this.#input = input;
    this.#holding = holding;
    this.#now = now;
    this.#expiries = new Float64Array(slots).fill(Number.NaN);
    this.#values = new Float64Array(slots);
    this.#remainders = new Float64Array(slots);
  }

  addEarlier(batch: ScanBatch, slots: Uint32Array, shift: number): void {
    const { count, ids, from, to } = batch.runs;
    const { offsets, values, present, halves } = this.#pointsOf(batch);
    for (let run = 0; run < count; run++)
      for (let row = from[run] as number; row < (to[run] as number); row++) {
        if (!hasBit(present, row)) continue;
        const slot = slots[ids[run] as number] as number;
        // The offset is added last, because a double cannot represent every tick beyond 2^53.
        this.#expiries[slot] = shift + this.#holding.maxAge + (offsets[row] as number);
        this.#values[slot] = values[row] as number;
        this.#remainders[slot] = halves === undefined ? 0 : remainderAt(halves, row);
      }
  }

  /** Returns the value and the length of the first `count` segments. */
  sum(batch: ScanBatch | undefined, count: number): Column[] {
    const points = batch === undefined ? NO_POINTS : this.#pointsOf(batch);
    const out = new NumberWriter(DataType.DOUBLE, count);
    const lengths = new Float64Array(count);
    if (this.#holding.kind === "step") this.#addSteps(points, batch?.times.base ?? 0n, count, out);
    else if (this.#holding.kind === "meter") this.#addZeros(points, count, out);
    else this.#addMeans(points, out, lengths);
    return [out.column(), { type: DataType.DOUBLE, values: lengths, present: undefined }];
  }

  #pointsOf({ columns, times, runs }: ScanBatch): Points {
    const column = columns[this.#input] as Column;
    const halves = column.type === DataType.INT64 ? halvesOf(column.values) : undefined;
    return {
      offsets: times.offsets,
      values: new InputRows([column], times, runs).doubles,
      present: column.present,
      halves,
    };
  }

  #addMeans({ offsets, values, present }: Points, out: NumberWriter, lengths: Float64Array): void {
    const { maxAge } = this.#holding;
    const now = this.#now;
    for (let at = 0; at < lengths.length; at++) {
      const slot = SEGMENTS.slots[at] as number;
      const to = SEGMENTS.to[at] as number;
      let expiry = this.#expiries[slot] as number;
      let value = this.#values[slot] as number;
      let sum = 0;
      let total = 0;
      for (let row = SEGMENTS.from[at] as number, start = SEGMENTS.starts[at] as number; ; row++) {
        if (row < to && present !== undefined && !hasBit(present, row)) continue;
        const end = (row < to ? offsets[row] : SEGMENTS.ends[at]) as number;
        const length = (end <= expiry && end <= now ? end : Math.min(expiry, now)) - start;
        if (length > 0) {
          sum += value * length;
          total += length;
        }
        if (row === to) break;
        start = end;
        expiry = end + maxAge;
        value = values[row] as number;
      }
      this.#expiries[slot] = expiry;
      this.#values[slot] = value;
      lengths[at] = total;
      if (total > 0) out.set(at, sum / total);
    }
  }

  /** A meter has 0 while a reading holds. `MeterSums` adds its amounts. */
  #addZeros({ offsets, present }: Points, count: number, out: NumberWriter): void {
    for (let at = 0; at < count; at++) {
      const slot = SEGMENTS.slots[at] as number;
      const start = SEGMENTS.starts[at] as number;
      const from = SEGMENTS.from[at] as number;
      let row = (SEGMENTS.to[at] as number) - 1;
      while (row >= from && !hasBit(present, row)) row--;
      if (row >= from) this.#expiries[slot] = (offsets[row] as number) + this.#holding.maxAge;
      if (start < (this.#expiries[slot] as number) && start < this.#now) out.set(at, 0);
    }
  }

  #addSteps({ offsets, values, present, halves }: Points, base: bigint, count: number, out: NumberWriter): void {
    const { maxAge, rollover } = this.#holding;
    for (let at = 0; at < count; at++) {
      const slot = SEGMENTS.slots[at] as number;
      const start = SEGMENTS.starts[at] as number;
      let expiry = this.#expiries[slot] as number;
      let previous = this.#values[slot] as number;
      let previousRemainder = this.#remainders[slot] as number;
      let isOpen = this.#resets.isOpen(slot);
      let hasValue = start < expiry && start < this.#now;
      let sum = 0;
      for (let row = SEGMENTS.from[at] as number, to = SEGMENTS.to[at] as number; row < to; row++) {
        if (present !== undefined && !hasBit(present, row)) continue;
        const time = offsets[row] as number;
        const value = values[row] as number;
        const remainder = halves === undefined || Math.abs(value) < 2 ** 53 ? 0 : remainderAt(halves, row);
        const step = value - previous + (remainder - previousRemainder);
        if (time <= expiry) {
          sum += step < 0 ? stepAfterDecrease(previous, previousRemainder, value, rollover) : step;
          if (isOpen || !(step >= 0)) isOpen = this.#resets.add(slot, base, time, previous, value);
        }
        expiry = time + maxAge;
        previous = value;
        previousRemainder = remainder;
        hasValue = true;
      }
      this.#expiries[slot] = expiry;
      this.#values[slot] = previous;
      this.#remainders[slot] = previousRemainder;
      if (hasValue) out.set(at, sum);
    }
  }
}
