/*
 * Divides the time range of each device into intervals in which no held value changes. An interval begins at each row.
 * Further rows are inserted where a window begins or ends, where a value expires, and where a batch continues another.
 */

import type { Runs } from "@ringtide/engine";
import { LocalClock } from "@ringtide/sql";
import { type Column, ERA_SPAN, eraOf, hasBit, lowerBound, type TimeVector } from "@ringtide/tsfile";
import type { ClockSpec, TimelineSpec } from "../../held-model.ts";
import { earlier } from "../../ranges.ts";
import { type WindowGrid, windowsOrRange } from "../window-grid.ts";

/** The `source` of an inserted row. */
export const INSERTED = -1;

/** Rows of one era. The ids of the runs are slots. */
export interface TimelineRows {
  readonly rows: number;
  readonly times: TimeVector;
  /** Each row's position in the input batch, or INSERTED. */
  readonly sources: Int32Array;
  /** In ticks. A row of length 0 is followed by one with the same time, unless nothing holds after it. */
  readonly lengths: Float64Array;
  readonly runs: Runs;
}

/** An input column whose values have a maximum age, in ticks. */
export interface ExpiringInput {
  readonly input: number;
  readonly maxAge: number;
}

export interface InputRows {
  readonly times: TimeVector;
  readonly columns: readonly Column[];
}

const ERA_TICKS = Number(ERA_SPAN);
const NEVER = Number.POSITIVE_INFINITY;
const FIRST_CAPACITY = 256;

/** The boundaries of a local clock, as offsets in one era. */
class ClockCuts {
  readonly #spec: ClockSpec;
  readonly #clock: LocalClock;
  /** The start of the era, in milliseconds and remaining ticks, which doubles represent exactly. */
  readonly #baseMs: number;
  readonly #baseRest: number;

  constructor(base: bigint, spec: ClockSpec) {
    this.#spec = spec;
    this.#clock = LocalClock.of(spec.zone);
    this.#baseMs = Number(base / BigInt(spec.ticksPerMs));
    this.#baseRest = Number(base % BigInt(spec.ticksPerMs));
  }

  after(time: number): number {
    const { ticksPerMs, resolutionMs } = this.#spec;
    const ms = this.#baseMs + Math.floor((time + this.#baseRest) / ticksPerMs);
    return (this.#clock.nextBoundary(ms, resolutionMs) - this.#baseMs) * ticksPerMs - this.#baseRest;
  }
}

/** The boundaries that all devices share, as offsets in one era. */
export class EraCuts {
  readonly base: bigint;
  /** Intervals cover [start, end). */
  readonly start: number;
  readonly end: number;
  readonly #windows: ReturnType<WindowGrid["inEra"]>;
  readonly #listed: Float64Array;
  readonly #clocks: readonly ClockCuts[];

  constructor(base: bigint, { range, cuts, clocks }: TimelineSpec, grid: WindowGrid, end: bigint) {
    this.base = base;
    this.start = Number(range.from - base);
    this.end = Number(end - base);
    this.#windows = grid.inEra(base);
    this.#listed = Float64Array.from(cuts, (time) => Number(time - base));
    this.#clocks = clocks.map((clock) => new ClockCuts(base, clock));
  }

  after(time: number): number {
    const windows = this.#windows;
    const starting = windows.firstStartingAfter(time);
    const ending = windows.firstEndingFrom(time);
    let end = this.end;
    for (const clock of this.#clocks) end = Math.min(end, clock.after(time));
    return Math.min(
      end,
      starting < windows.end ? windows.first(starting) : NEVER,
      ending < windows.end ? windows.last(ending) + 1 : NEVER,
      this.#listed.length === 0 ? NEVER : (this.#listed[lowerBound(this.#listed, time + 1)] ?? NEVER),
    );
  }
}

/** The caller gives each device a slot, and passes its rows in ascending time order. Slots may interleave. */
export class Timeline {
  maxRows = FIRST_CAPACITY;
  readonly #spec: TimelineSpec;
  readonly #grid: WindowGrid;
  readonly #expiring: readonly ExpiringInput[];
  readonly #end: bigint;
  readonly #eras = new Map<bigint, EraCuts>();
  readonly #firstEra: EraCuts;
  readonly #lastEra: EraCuts;
  /** For each slot, the era of its other numbers. Undefined until it has had a point. */
  readonly #eraOfSlot: (EraCuts | undefined)[] = [];
  /** For each slot, the time up to which it has intervals. */
  readonly #covered: number[] = [];
  /**
   * For each slot and expiring input, two numbers that add up to the time at which its value expires: the point's offset
   * in its own era, and the rest. One number would be rounded while that time is more than two eras away.
   */
  readonly #pointOffsets: number[] = [];
  readonly #expiryShifts: number[] = [];
  #output: RowBuilder | undefined;
  #capacity = FIRST_CAPACITY;

  constructor(spec: TimelineSpec, expiring: readonly ExpiringInput[]) {
    const { range, windows, now, hasIntervals } = spec;
    this.#spec = spec;
    this.#grid = windowsOrRange(windows, range);
    this.#expiring = hasIntervals ? expiring : [];
    this.#end = hasIntervals && now > range.from ? earlier(range.to + 1n, now) : range.from;
    this.#firstEra = this.#era(eraOf(range.from));
    this.#lastEra = this.#era(eraOf(this.#end));
  }

  /** Must precede the first rows of a slot. */
  reset(slot: number): void {
    const count = this.#expiring.length;
    this.#eraOfSlot[slot] = undefined;
    this.#covered[slot] = 0;
    for (let at = slot * count; at < (slot + 1) * count; at++) {
      this.#pointOffsets[at] = 0;
      this.#expiryShifts[at] = -NEVER;
    }
  }

  /** Takes rows that precede the range. */
  addEarlier({ times, columns }: InputRows, slot: number, from: number, to: number): void {
    this.#eraOfSlot[slot] = this.#firstEra;
    this.#covered[slot] = this.#firstEra.start;
    if (this.#expiring.length === 0) return;
    const shift = Number(times.base - this.#firstEra.base);
    for (let row = from; row < to; row++) this.#renew(columns, slot, row, times.offsets[row] as number, shift);
  }

  /** Takes rows within the range, and yields full batches. Call `flush` before passing rows of another batch. */
  *add(input: InputRows, slot: number, from: number, to: number): Generator<TimelineRows> {
    const era = this.#era(input.times.base);
    if (this.#eraOfSlot[slot] === undefined) {
      this.#eraOfSlot[slot] = era;
      this.#covered[slot] = input.times.offsets[from] as number;
    }
    if (this.#eraOfSlot[slot] !== era) yield* this.#advance(slot, era);
    for (let row = from; row < to; ) {
      if (this.#output?.accepts(era) === false) yield* this.flush();
      row = this.#addRows(this.#open(slot, era), input, slot, row, to);
    }
  }

  /** Adds the intervals after the last row of a slot. */
  *finish(slot: number): Generator<TimelineRows> {
    const { range, hasIntervals } = this.#spec;
    const era = this.#eraOfSlot[slot];
    if (era === undefined || era.base > this.#lastEra.base) return;
    if (hasIntervals) {
      if (era !== this.#lastEra) yield* this.#advance(slot, this.#lastEra);
      yield* this.#coverEra(slot, this.#lastEra);
    } else if (range.from === range.to && this.#covered[slot] === era.start) {
      // A query of a single time asks for the values at that time, even if no point has it.
      if (this.#output?.accepts(era) === false) yield* this.flush();
      this.#open(slot, era).add(INSERTED, era.start);
    }
  }

  *flush(): Generator<TimelineRows> {
    const output = this.#output;
    this.#output = undefined;
    if (output === undefined) return;
    this.#capacity = Math.max(FIRST_CAPACITY, output.rows * (output.isFull ? 8 : 2));
    yield output.finish();
  }

  #era(base: bigint): EraCuts {
    let era = this.#eras.get(base);
    if (era === undefined) {
      era = new EraCuts(base, this.#spec, this.#grid, this.#end);
      this.#eras.set(base, era);
    }
    return era;
  }

  #open(slot: number, era: EraCuts): RowBuilder {
    this.#output ??= new RowBuilder(era, Math.min(this.maxRows, this.#capacity));
    this.#output.beginRun(slot);
    return this.#output;
  }

  /** Covers the time of a slot up to the beginning of a later era. */
  *#advance(slot: number, target: EraCuts): Generator<TimelineRows> {
    const count = this.#expiring.length;
    for (let era = this.#eraOfSlot[slot] as EraCuts; era !== target; ) {
      yield* this.#coverEra(slot, era);
      era = era.end > ERA_TICKS ? this.#era(era.base + ERA_SPAN) : target;
      this.#covered[slot] = 0;
      for (let at = slot * count; at < (slot + 1) * count; at++) (this.#expiryShifts[at] as number) -= ERA_TICKS;
    }
    this.#eraOfSlot[slot] = target;
  }

  *#coverEra(slot: number, era: EraCuts): Generator<TimelineRows> {
    const end = Math.min(era.end, ERA_TICKS);
    while ((this.#covered[slot] as number) < end) {
      if (this.#output?.accepts(era) === false) yield* this.flush();
      this.#cover(this.#open(slot, era), slot, end);
    }
  }

  /** Adds intervals up to `end`, or until the output is full. */
  #cover(output: RowBuilder, slot: number, end: number): void {
    let time = this.#covered[slot] as number;
    while (time < end && (output.canExtend || !output.isFull)) {
      const next = Math.min(end, output.cutAfter(time), this.#expiryFrom(slot, time + 1));
      if (!output.canExtend) output.add(INSERTED, time);
      output.extend(next - time);
      time = next;
    }
    this.#covered[slot] = time;
  }

  /** Returns the first row that did not fit. */
  #addRows(output: RowBuilder, { times, columns }: InputRows, slot: number, from: number, to: number): number {
    const { end } = output.era;
    for (let row = from; row < to; row++) {
      const time = times.offsets[row] as number;
      this.#cover(output, slot, Math.min(time, end));
      if (output.isFull) return row;
      output.add(row, time);
      if (time >= end) this.#covered[slot] = NEVER;
      if (this.#expiring.length === 0) continue;
      this.#renew(columns, slot, row, time, 0);
      // A value of exactly the maximum age is valid in this row, but not in the interval that follows.
      output.canExtend = this.#expiryFrom(slot, time) > time;
    }
    return to;
  }

  /** `shift` is the distance from the slot's era to that of the row. */
  #renew(columns: readonly Column[], slot: number, row: number, offset: number, shift: number): void {
    const count = this.#expiring.length;
    for (let at = 0; at < count; at++) {
      const { input, maxAge } = this.#expiring[at] as ExpiringInput;
      if (!hasBit(columns[input]?.present, row)) continue;
      this.#pointOffsets[slot * count + at] = offset;
      this.#expiryShifts[slot * count + at] = shift + maxAge;
    }
  }

  #expiryFrom(slot: number, time: number): number {
    const count = this.#expiring.length;
    let first = NEVER;
    for (let at = slot * count; at < (slot + 1) * count; at++) {
      const expiry = (this.#expiryShifts[at] as number) + (this.#pointOffsets[at] as number);
      if (expiry >= time && expiry < first) first = expiry;
    }
    return first;
  }
}

class RowBuilder {
  readonly era: EraCuts;
  rows = 0;
  /** True if the next interval of the current slot can belong to the last row. */
  canExtend = false;
  readonly #offsets: Float64Array;
  readonly #sources: Int32Array;
  readonly #lengths: Float64Array;
  readonly #slots: number[] = [];
  readonly #starts: number[] = [];
  #nextCut = -NEVER;

  constructor(era: EraCuts, capacity: number) {
    this.era = era;
    this.#offsets = new Float64Array(capacity);
    this.#sources = new Int32Array(capacity);
    this.#lengths = new Float64Array(capacity);
  }

  get isFull(): boolean {
    return this.rows === this.#sources.length;
  }

  accepts(era: EraCuts): boolean {
    return era === this.era && !this.isFull;
  }

  beginRun(slot: number): void {
    if (this.#slots.at(-1) === slot) return;
    this.#slots.push(slot);
    this.#starts.push(this.rows);
    this.canExtend = false;
    this.#nextCut = -NEVER;
  }

  cutAfter(time: number): number {
    if (time >= this.#nextCut) this.#nextCut = this.era.after(time);
    return this.#nextCut;
  }

  add(source: number, time: number): void {
    this.#sources[this.rows] = source;
    this.#offsets[this.rows++] = time;
    this.canExtend = true;
  }

  extend(length: number): void {
    this.#lengths[this.rows - 1] = length;
    this.canExtend = false;
  }

  finish(): TimelineRows {
    const { rows } = this;
    const count = this.#slots.length;
    const starts = new Uint32Array([...this.#starts, rows]);
    return {
      rows,
      times: { base: this.era.base, offsets: this.#offsets.subarray(0, rows) },
      sources: this.#sources.subarray(0, rows),
      lengths: this.#lengths.subarray(0, rows),
      runs: { count, ids: new Uint32Array(this.#slots), from: starts.subarray(0, count), to: starts.subarray(1) },
    };
  }
}
