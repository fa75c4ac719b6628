/* What counters and meters report for the notes of a result. */

import type { TimeRange } from "@ringtide/engine";
import { MIN_TIME } from "@ringtide/tsfile";
import type { Finding, Findings } from "../../findings.ts";
import { later } from "../../ranges.ts";

/** Its values are a position in DEFECTS, and the number of readings. */
export const METER_DEFECT = "meter defect";
/** Its values are the readings before and after a step that counts. */
export const DOUBTFUL_STEP = "doubtful step";
/** No consumption before its time depends on readings within the query's range. It has no series and no note. */
export const METER_REVISION = "meter revision";
/** The oldest reading of a meter, if it is after the start of the range. It has no values. */
export const OLDEST_READING = "oldest reading";
/** Its values are the reading before a decrease, and the next one. */
export const DOUBTFUL_RESET = "doubtful reset";

/** With 64 bits of time, this gives fewer than MAX_FINDINGS different revisions. */
const REVISIONS_PER_DOUBLING = 12;

/** One column of several devices, each of which has a slot. */
export interface ReportedSeries {
  readonly findings: Findings;
  /** False if no TTL can have removed earlier points. */
  readonly mayExpire: boolean;
  nameOf(slot: number): Pick<Finding, "device" | "measurement">;
}

export class MeterReports {
  /** The query's range is [start, end) in the time of meters. */
  readonly start: number;
  readonly end: number;
  readonly #series: ReportedSeries;
  readonly #base: bigint;

  constructor(series: ReportedSeries, { from, to }: TimeRange, base: bigint) {
    this.start = Number(from - base);
    this.end = Number(to + 1n - base);
    this.#series = series;
    this.#base = base;
  }

  addDefect(slot: number, defect: number, first: number, last: number, count: number): void {
    if (last >= this.start && first < this.end && this.#series.findings.hasRoomFor(METER_DEFECT))
      this.#add(METER_DEFECT, slot, first, [defect, count]);
  }

  addDoubtfulStep(slot: number, start: number, end: number, before: number, after: number): void {
    if (end > this.start && start < this.end && this.#series.findings.hasRoomFor(DOUBTFUL_STEP))
      this.#add(DOUBTFUL_STEP, slot, end, [before, after]);
  }

  /** A meter that starts at 0 has counted nothing before. */
  addOldestReading(slot: number, time: number, value: number): void {
    const { mayExpire, findings } = this.#series;
    if (mayExpire && time > this.start && value !== 0 && findings.hasRoomFor(OLDEST_READING))
      this.#add(OLDEST_READING, slot, time, []);
  }

  /** Rounds the time down, so that meters share findings and the earliest one is never dropped. */
  addRevision(from: number): void {
    if (from >= this.start) return;
    const exponent = Math.ceil(REVISIONS_PER_DOUBLING * Math.log2(this.start - from)) / REVISIONS_PER_DOUBLING;
    const time = later(MIN_TIME, this.#base + BigInt(this.start - Math.ceil(2 ** exponent)));
    this.#series.findings.add({ kind: METER_REVISION, device: "", measurement: "", time, values: [] });
  }

  #add(kind: string, slot: number, time: number, values: readonly number[]): void {
    this.#series.findings.add({ kind, ...this.#series.nameOf(slot), time: this.#base + BigInt(time), values });
  }
}

/** A counter that has really been reset is below this fraction of its earlier value, also after its next step. */
const NEARLY = 0.9;
const VERY_NEARLY = 0.999;
/** It is also within this many steps of 0. */
const MAX_STEPS_SINCE_RESET = 30;
/** A smaller count may be reached again in one step. */
const MIN_COUNT = 10;

/** Finds the decreases that `increase` takes for resets, although they look like the defects of a meter. */
export class ResetCheck {
  readonly #series: ReportedSeries;
  /** For each slot with a recent decrease, the value before it. Otherwise NaN. */
  readonly #before: number[] = [];
  readonly #after: number[] = [];
  readonly #bases: bigint[] = [];
  readonly #offsets: number[] = [];

  constructor(series: ReportedSeries) {
    this.#series = series;
  }

  reset(slot: number): void {
    this.#before[slot] = Number.NaN;
  }

  /** True if the next increase must be passed to `add` too. */
  isOpen(slot: number): boolean {
    return !Number.isNaN(this.#before[slot] ?? Number.NaN);
  }

  /** Takes each step that is negative or NaN. Returns `isOpen`. */
  add(slot: number, base: bigint, offset: number, previous: number, value: number): boolean {
    const before = this.#before[slot] ?? Number.NaN;
    if (value === previous || Number.isNaN(previous)) return this.isOpen(slot);
    this.reset(slot);
    if (value > previous) {
      // A logger that averages its samples records a value on the way back, which must then end very close.
      const isFirst = previous === this.#after[slot];
      const nearly = isFirst ? NEARLY : VERY_NEARLY;
      const hasReturned = before >= MIN_COUNT && value >= nearly * before && nearly * value <= before;
      if (hasReturned || (isFirst && previous > MAX_STEPS_SINCE_RESET * (value - previous))) this.#report(slot, before);
      else if (isFirst) this.#before[slot] = before;
      return this.isOpen(slot);
    }
    this.#after[slot] = value;
    this.#bases[slot] = base;
    this.#offsets[slot] = offset;
    if (value >= 0 && value < NEARLY * previous) this.#before[slot] = previous;
    else this.#report(slot, previous);
    return this.isOpen(slot);
  }

  #report(slot: number, before: number): void {
    const { findings } = this.#series;
    if (!findings.hasRoomFor(DOUBTFUL_RESET)) return;
    const time = (this.#bases[slot] as bigint) + BigInt(this.#offsets[slot] as number);
    findings.add({
      kind: DOUBTFUL_RESET,
      ...this.#series.nameOf(slot),
      time,
      values: [before, this.#after[slot] as number],
    });
  }
}
