/*
 * Some results depend on the run that computes them, as with now(). If runs overlap, a window has the result of the last
 * one that gave it any. A repair therefore repeats all runs of a window in order, and writes no other windows.
 */

import { earlier, later } from "@ringtide/query";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import { type Definition, rangeOfRun } from "./definition.ts";
import type { RepairKind } from "./pending-changes.ts";
import type { RunRange } from "./schedule.ts";

/** Further results are not recorded, and are reported if a later run would replace them. */
const MAX_ADDED = 500_000;

/** The results that the runs of one repair have added. Its later runs may replace them despite a protection. */
export class AddedResults {
  readonly #paths = new Map<bigint, Set<string>>();
  #count = 0;

  add(path: string, time: bigint): void {
    if (this.#count >= MAX_ADDED || this.has(path, time)) return;
    this.#paths.set(time, (this.#paths.get(time) ?? new Set<string>()).add(path));
    this.#count++;
  }

  has(path: string, time: bigint): boolean {
    return this.#paths.get(time)?.has(path) === true;
  }

  forgetBefore(end: bigint): void {
    for (const [time, paths] of this.#paths) {
      if (time >= end) continue;
      this.#paths.delete(time);
      this.#count -= paths.size;
    }
  }
}

/** What a repeated run must know of the others. */
export interface Repetition {
  readonly added: AddedResults;
  /** A later run computes the results from this time on again, so it means nothing if they differ. */
  readonly recomputedFrom: bigint;
}

interface RepeatedRun {
  readonly border: bigint;
  readonly range: RunRange;
  readonly written: RunRange;
  readonly removableFrom: bigint;
  readonly repetition: Repetition;
}

/** Chooses the runs that one repair repeats. Its ranges contain the ends of windows. */
export class RepeatedRuns {
  readonly #kind: RepairKind;
  readonly #added = new AddedResults();
  /** The windows to write. */
  readonly #start: bigint;
  #end: bigint;
  /** A run that begins before this time adds all its windows to them. */
  readonly #changedEnd: bigint;
  /** The next run is the first that reads this time. */
  #next: bigint;

  constructor(definition: Definition, kind: RepairKind, { start, end }: RunRange) {
    // InfluxQL may compute a window before it has ended.
    const floor = (time: bigint): bigint => (kind === "missed" ? time : definition.grid.floor(time));
    const isOfWholeRuns = kind === "changes" || kind === "missed";
    this.#kind = kind;
    this.#start = isOfWholeRuns ? rangeOfRun(definition, this.#runFrom(definition, floor(start))).start : start;
    this.#end = end;
    this.#changedEnd = isOfWholeRuns ? end : MIN_TIME;
    this.#next = floor(kind === "changes" ? this.#start : start);
  }

  /** Returns undefined if all are done. `scheduled` is the first run that has not taken place. */
  next(definition: Definition, scheduled: bigint, unexpiredFrom: bigint): RepeatedRun | undefined {
    const { schedule, grid } = definition;
    const rowsOfRun = (time: bigint): RunRange => grid.rowsOf(rangeOfRun(definition, time));
    const border = this.#runFrom(definition, this.#next);
    const whole = rangeOfRun(definition, border);
    const range = { start: later(whole.start, unexpiredFrom), end: whole.end };
    const end = range.start < this.#changedEnd ? later(this.#end, range.end) : this.#end;
    if (border >= scheduled || range.start >= end) return undefined;
    const following = schedule.after(border);
    return {
      border,
      range,
      written: { start: later(range.start, this.#start), end: earlier(range.end, end) },
      removableFrom: border === schedule.first ? grid.rowsOf(range).start : rowsOfRun(border - 1n).end,
      repetition: { added: this.#added, recomputedFrom: following < scheduled ? rowsOfRun(following).start : MAX_TIME },
    };
  }

  /** Continues with the first run that reads `time`. Returns the time before which all windows are done. */
  advance(definition: Definition, written: RunRange, time: bigint): bigint {
    const range = rangeOfRun(definition, this.#runFrom(definition, time));
    this.#end = later(this.#end, written.end);
    this.#next = time;
    this.#added.forgetBefore(definition.grid.rowsOf(range).start);
    return range.start;
  }

  /** A REFRESH also executes the runs that would have preceded the query's first one. */
  #runFrom({ schedule }: Definition, time: bigint): bigint {
    const border = schedule.firstReading(time);
    return this.#kind === "refresh" ? border : later(border, schedule.first);
  }
}
