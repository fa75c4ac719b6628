/*
 * Turns the readings of one meter into steps. Ordinary steps count as they are. The rules run only on a section: unusual
 * steps with their neighbors, up to where the meter is steady again. Undecided levels wait for the next readings.
 */

import type { Holding } from "@ringtide/sql";
import { lowerBound } from "@ringtide/tsfile";
import { ACCEPTED, DROP, GAP, INVALID, JUMP } from "./defects.ts";
import { DOUBTFUL_IF_ORDINARY, isDoubtfulStep, minDoubtfulStep, stepTo } from "./doubtful-steps.ts";
import {
  isOrdinaryStep,
  Levels,
  NEARBY_LEVELS,
  NEIGHBORS,
  type PackedLevels,
  REACH,
  type Readings,
  STEADY_STEPS,
} from "./levels.ts";
import { MeterRules } from "./rules.ts";

/** Receives a meter's results in time order. */
export interface MeterSink {
  /** The steps between `time` and the returned time may be passed as one. */
  boundaryAfter(time: number): number;
  /** The meter has counted an amount in [start, end). It is negative if the meter has corrected its reading. */
  step(start: number, end: number, amount: number): void;
  /** `count` readings in [first, last] have a defect, which is a position in DEFECTS. */
  defect(defect: number, first: number, last: number, count: number): void;
  /** The step in [start, end) between two readings counts, although it is large or negative. */
  doubtfulStep(start: number, end: number, before: number, after: number): void;
}

const CHUNK_ROWS = 1024;
/** Enough to get past a short defect. */
const FIRST_CHUNK_ROWS = 32;
/** Of a longer section, the part that later levels cannot affect is decided without waiting for its end. */
const MAX_WAITING_LEVELS = 3 * REACH;
/** A meter packs its levels before any pause, so all queries of a thread share these arrays. */
const LEVELS = new Levels(MAX_WAITING_LEVELS + CHUNK_ROWS);
const RULES = new MeterRules(LEVELS);

export class Meter {
  /** All steps and defects up to this time have been passed on. */
  decidedUntil: number = Number.POSITIVE_INFINITY;
  /** The earliest time whose consumption may depend on the readings in [start, end). */
  revisedFrom: number = Number.POSITIVE_INFINITY;
  /** The earliest reading that the meter has seen, including the levels around the range. NaN without one. */
  oldestTime: number = Number.NaN;
  oldestValue: number = Number.NaN;
  readonly #holding: Holding;
  readonly #sink: MeterSink;
  readonly #start: number;
  readonly #end: number;
  #waiting: PackedLevels;
  /** The last level whose step has been passed on. */
  #done = 0;
  /** False while a section may be open. */
  #isSteady = false;
  readonly #hasLimits: boolean;

  /** `before` has the levels that precede the first readings. */
  constructor(holding: Holding, sink: MeterSink, start: number, end: number, before: PackedLevels = []) {
    this.#holding = holding;
    this.#hasLimits = holding.maxRate !== undefined || Number.isFinite(holding.maxAge);
    this.#sink = sink;
    this.#start = start;
    this.#end = end;
    this.#waiting = before;
  }

  add(readings: Readings, from: number, to: number): void {
    this.#load();
    let kept = LEVELS.length === 0 || this.#isSteady ? 0 : this.#decide(false);
    let checked = from;
    for (let row = from, rows = FIRST_CHUNK_ROWS; row < to; rows = Math.min(2 * rows, CHUNK_ROWS)) {
      const maySkip = row >= checked && this.#isSteady && !this.#hasLimits && readings.present === undefined;
      if (maySkip) checked = nextUnusualRow(readings.values, row, to);
      const steady = maySkip ? lastSafeRow(readings.values, row, checked) : row;
      if (steady > row) {
        this.#passReadings(readings, row, steady);
        row = steady;
        rows = FIRST_CHUNK_ROWS;
      } else {
        LEVELS.removeFirst(kept);
        this.#done -= kept;
      }
      LEVELS.addReadings(readings, row, Math.min(to, row + rows));
      row += rows;
      kept = LEVELS.length === 0 ? 0 : this.#decide(false);
    }
    this.#waiting = LEVELS.pack(kept, LEVELS.length);
    this.#done -= kept;
  }

  /** `after` has the levels that follow the last readings. */
  finish(after: PackedLevels = []): void {
    this.#load();
    LEVELS.addPacked(after);
    if (LEVELS.length > 0) this.#decide(true);
    this.#waiting = [];
    this.decidedUntil = Number.POSITIVE_INFINITY;
  }

  #load(): void {
    LEVELS.length = 0;
    LEVELS.addPacked(this.#waiting);
  }

  /** Passes on the steps that later readings cannot change, and returns the first level that is still needed. */
  #decide(isFinal: boolean): number {
    const last = LEVELS.length - 1;
    if (Number.isNaN(this.oldestTime)) {
      this.oldestTime = LEVELS.firsts[0] as number;
      this.oldestValue = LEVELS.values[0] as number;
    }
    if (this.#done === 0) this.decidedUntil = LEVELS.lasts[0] as number;
    if (this.#done === 0 && (last > 0 || isFinal) && Number.isNaN(LEVELS.values[0])) this.#ignore(0, INVALID);
    for (let first = 0; ; ) {
      const unusual = nextUnusualStep(first);
      if (unusual > last && isFinal) first = last;
      else first = sectionStart(first, unusual);
      this.#passOrdinary(first);
      this.#isSteady = unusual > last;
      if (this.#isSteady) return first;
      const end = sectionEnd(unusual) ?? (isFinal ? last : undefined);
      if (end === undefined) {
        if (last - first < MAX_WAITING_LEVELS) return first;
        this.#passSection(first, last, last - REACH);
        return last - 2 * REACH;
      }
      this.#passSection(first, end, end);
      first = end;
    }
  }

  /** A shortcut for a steady meter: passes on all levels, and the steps up to the row `last` without making levels. */
  #passReadings({ offsets, shift, values }: Readings, first: number, last: number): void {
    this.#passOrdinary(LEVELS.length - 1);
    let start = LEVELS.lasts[LEVELS.length - 1] as number;
    let previous = LEVELS.values[LEVELS.length - 1] as number;
    for (let row = first; row <= last; row++) {
      const boundary = this.#sink.boundaryAfter(start);
      if (row < last && (offsets[row + 1] as number) + shift <= boundary) {
        row = Math.max(row, lowerBound(offsets, boundary - shift, row, last + 1) - 1);
        // A reading exactly at a boundary ends its step there.
        if (row < last && (offsets[row + 1] as number) + shift === boundary) row++;
      }
      const end = (offsets[row] as number) + shift;
      const value = values[row] as number;
      if (value > previous) {
        if (start < this.revisedFrom && end >= this.#start && end < this.#end) this.revisedFrom = start;
        this.#sink.step(start, end, value - previous);
      }
      start = end;
      previous = value;
    }
    LEVELS.length = 0;
    this.#done = 0;
  }

  #passOrdinary(until: number): void {
    const { firsts, lasts, values } = LEVELS;
    const hasLimits = this.#hasLimits;
    if (until <= this.#done) return;
    for (let from = this.#done, to = from + 1; to <= until; from = to++) {
      const amount = (values[to] as number) - (values[from] as number);
      this.#noteRevision(from, to, to);
      if (hasLimits && this.#rejects(from, to, amount)) continue;
      this.#checkSize(from, to, amount);
      const boundary = this.#sink.boundaryAfter(lasts[from] as number);
      while (to < until && (firsts[to + 1] as number) < boundary) {
        const next = stepTo(LEVELS, to + 1);
        if (next > DOUBTFUL_IF_ORDINARY * stepTo(LEVELS, to)) break;
        if (hasLimits && this.#defectOf(to, to + 1, next) !== ACCEPTED) break;
        to++;
      }
      this.#sink.step(lasts[from] as number, firsts[to] as number, (values[to] as number) - (values[from] as number));
    }
    this.#done = until;
    this.decidedUntil = lasts[until] as number;
  }

  /** Applies the rules to the levels [first, last], and passes on the results up to the level `until`. */
  #passSection(first: number, last: number, until: number): void {
    const { values, lasts } = LEVELS;
    RULES.mark(first, last);
    for (let to = this.#done + 1; to <= until; to++) {
      const from = RULES.acceptedBefore(to);
      if (RULES.marks[to] !== ACCEPTED) this.#ignore(to, RULES.marks[to] as number);
      else if (from >= 0) {
        // Ordinary steps count too: they may have been taken for a spike before the neighbors were known.
        this.#noteRevision(from, to, Math.min(last, to + NEARBY_LEVELS));
        this.#passStep(from, to, (values[to] as number) - (values[from] as number));
        to = this.#passIncreases(to, until, last);
      } else if (to > first + 1 || LEVELS.isLong(first)) this.#reject(to, GAP);
    }
    this.#done = until;
    const accepted = RULES.acceptedBefore(until + 1);
    this.decidedUntil = lasts[accepted < 0 || until === last ? until : accepted] as number;
  }

  /**
   * Passes on the accepted increases after a level as one step, and returns the level at which they end. They make up
   * most of a section after a reset, because no step of a low reading is ordinary.
   */
  #passIncreases(from: number, until: number, last: number): number {
    const { firsts, lasts, values } = LEVELS;
    const boundary = this.#sink.boundaryAfter(lasts[from] as number);
    let to = from;
    for (; to < until && (firsts[to + 1] as number) < boundary; to++) {
      const amount = (values[to + 1] as number) - (values[to] as number);
      if (RULES.marks[to + 1] !== ACCEPTED || amount < 0 || RULES.isJump(to, to + 1)) break;
      if (this.#hasLimits && this.#defectOf(to, to + 1, amount) !== ACCEPTED) break;
    }
    if (to === from) return from;
    for (let level = from; level < to && (lasts[level] as number) < this.revisedFrom; level++)
      this.#noteRevision(level, level + 1, Math.min(last, level + 1 + NEARBY_LEVELS));
    const minDoubtful = minDoubtfulStep(LEVELS, from, to);
    for (let level = from; level < to; level++) {
      const amount = (values[level + 1] as number) - (values[level] as number);
      if (amount >= minDoubtful) this.#checkSize(level, level + 1, amount);
    }
    this.#sink.step(lasts[from] as number, firsts[to] as number, (values[to] as number) - (values[from] as number));
    return to;
  }

  #passStep(from: number, to: number, difference: number): void {
    const amount = difference < 0 ? RULES.amountOfDecrease(from, to, this.#holding) : difference;
    if (Number.isNaN(amount)) this.#reject(to, DROP);
    else if (difference > 0 && this.#holding.maxRate === undefined && RULES.isJump(from, to)) this.#reject(to, JUMP);
    else if (amount !== 0 && !this.#rejects(from, to, amount)) {
      this.#checkSize(from, to, amount);
      this.#sink.step(LEVELS.lasts[from] as number, LEVELS.firsts[to] as number, amount);
    }
  }

  /** Reports a correction, and a doubtful step unless `maxRate` explains it without the idle time before it. */
  #checkSize(from: number, to: number, amount: number): void {
    const { firsts, lasts, values } = LEVELS;
    const { maxRate = 0 } = this.#holding;
    if (amount < 0 || (amount > maxRate * LEVELS.gap(from, to) && isDoubtfulStep(LEVELS, from, to, amount)))
      this.#sink.doubtfulStep(
        lasts[from] as number,
        firsts[to] as number,
        values[from] as number,
        values[to] as number,
      );
  }

  /** Checks a step against the options. */
  #defectOf(from: number, to: number, amount: number): number {
    const { maxAge, maxRate } = this.#holding;
    if (LEVELS.gap(from, to) > maxAge) return GAP;
    if (maxRate === undefined || Math.abs(amount) <= maxRate * LEVELS.elapsed(from, to)) return ACCEPTED;
    return amount > 0 ? JUMP : DROP;
  }

  #rejects(from: number, to: number, amount: number): boolean {
    const defect = this.#defectOf(from, to, amount);
    if (defect !== ACCEPTED) this.#reject(to, defect);
    return defect !== ACCEPTED;
  }

  /** Reports that the step to a level does not count. */
  #reject(level: number, defect: number): void {
    const time = LEVELS.firsts[level] as number;
    this.#sink.defect(defect, time, time, 1);
  }

  #ignore(level: number, defect: number): void {
    const { firsts, lasts, counts } = LEVELS;
    this.#sink.defect(defect, firsts[level] as number, lasts[level] as number, counts[level] as number);
  }

  /** The step that begins at `from` depends on the levels [to, last]. */
  #noteRevision(from: number, to: number, last: number): void {
    const { firsts, lasts } = LEVELS;
    if ((lasts[from] as number) >= this.revisedFrom) return;
    for (let level = to; level <= last; level++)
      if ((firsts[level] as number) >= this.#start && (firsts[level] as number) < this.#end)
        this.revisedFrom = lasts[from] as number;
  }
}

/** Like `nextUnusualStep`, for readings that continue LEVELS. It also stops at a step that may be doubtful. */
function nextUnusualRow(values: Float64Array, from: number, to: number): number {
  let row = from;
  let step = stepTo(LEVELS, LEVELS.length - 1);
  for (let previous = LEVELS.values[LEVELS.length - 1] as number; row < to; row++) {
    const value = values[row] as number;
    if (value === previous) continue;
    if (!isOrdinaryStep(previous, value) || value - previous > DOUBTFUL_IF_ORDINARY * step) break;
    step = value - previous;
    previous = value;
  }
  return row;
}

/** Returns the row at which a section would begin if the row `end` were unusual, but at least `from`. */
function lastSafeRow(values: Float64Array, from: number, end: number): number {
  for (let row = end - 1, levels = 0; row > from; row--)
    if (values[row] !== values[row - 1] && ++levels > NEIGHBORS) return row;
  return from;
}

/** Returns the first level after `from` that no ordinary step leads to, or the number of levels. */
function nextUnusualStep(from: number): number {
  const { values, length } = LEVELS;
  let level = from + 1;
  while (level < length && isOrdinaryStep(values[level - 1] as number, values[level] as number)) level++;
  return level;
}

function sectionStart(earliest: number, unusual: number): number {
  let level = unusual - 1;
  while (level > Math.max(earliest, unusual - 1 - NEIGHBORS) && !LEVELS.isLong(level)) level--;
  return level;
}

/** Returns undefined if the section may continue after the last level. */
function sectionEnd(unusual: number): number | undefined {
  const { values, length } = LEVELS;
  for (let level = unusual, steady = 0; level < length; level++) {
    steady = isOrdinaryStep(values[level - 1] as number, values[level] as number) ? steady + 1 : 0;
    if (steady === STEADY_STEPS) return level - NEIGHBORS;
    if (LEVELS.isLong(level)) return level;
  }
  return undefined;
}
