/*
 * Some results depend on the run that computes them, as with now(). If runs overlap, a window has the result of the last
 * one that gave it any. A repair therefore repeats all runs of a window, the latest first, and so writes each result once.
 * The ranges here contain the ends of windows.
 */

import { earlier, later } from "@ringtide/query";
import { MIN_TIME } from "@ringtide/tsfile";
import type { ResultTimes, RunResults } from "./comparison.ts";
import { type Definition, rangeOfRun } from "./definition.ts";
import type { RunRange } from "./schedule.ts";

/** The runs that a repair may repeat. */
export interface PastRuns {
  readonly definition: Definition;
  /** If it precedes the query's first run, they include those that would have taken place, as for a backfill. */
  readonly first: bigint;
  /** Earlier runs have not read the change. They are repeated only while a stored result may be theirs. */
  readonly firstChanged: bigint;
  /** The first run that has not taken place. */
  readonly next: bigint;
}

interface RepeatedRun {
  readonly border: bigint;
  readonly range: RunRange;
  readonly written: RunRange;
  readonly removableFrom: bigint;
  readonly ofLaterRuns: ResultTimes;
}

/** Runs at the ends of a part are repeated for the next one too, so a part is this many times as long as they overlap. */
const OVERLAPS_PER_PART = 2n;

/** The runs of the first part of a range. */
export class RepeatedRuns {
  readonly windows: RunRange;
  readonly #ofLaterRuns = new Map<string, Set<bigint>>();
  /** The runs to repeat. The last one is the current one. */
  readonly #borders: bigint[] = [];
  /** The run after all that were listed. */
  #following: bigint;

  constructor(runs: PastRuns, { start, end }: RunRange) {
    const { definition } = runs;
    const first = firstRunWith(runs, start);
    const overlap = rangeOfRun(definition, first).end - rangeOfRun(definition, runAfter(definition, first)).start;
    const last = firstRunWith(runs, start + OVERLAPS_PER_PART * later(overlap, 0n));
    this.windows = { start, end: earlier(end, rangeOfRun(definition, last).end) };
    this.#following = first;
  }

  /** A run that has taken place meanwhile comes first, so that the older ones leave its results alone. */
  current(runs: PastRuns, unexpiredFrom: bigint): RepeatedRun | undefined {
    const { definition } = runs;
    const { schedule, grid } = definition;
    for (const border of runsFrom(runs, this.#following, this.windows.end)) {
      this.#borders.push(border);
      this.#following = runAfter(definition, border);
    }
    const border = this.#borders.at(-1);
    if (border === undefined) return undefined;
    const whole = rangeOfRun(definition, border);
    const range = { start: later(whole.start, unexpiredFrom), end: whole.end };
    const isFirst = border === schedule.first && border === runs.first;
    return {
      border,
      range,
      written: { start: later(range.start, this.windows.start), end: earlier(range.end, this.windows.end) },
      removableFrom: isFirst ? MIN_TIME : grid.rowsOf(rangeOfRun(definition, border - 1n)).end,
      ofLaterRuns: this.#ofLaterRuns,
    };
  }

  /** Ends the current run. Returns false if it was the last one. */
  advance({ definition, firstChanged }: PastRuns, { times: results, leavesStored }: RunResults): boolean {
    this.#borders.pop();
    const border = this.#borders.at(-1);
    if (border === undefined || (border < firstChanged && !leavesStored)) return false;
    const { end } = definition.grid.rowsOf(rangeOfRun(definition, border));
    for (const path of new Set([...this.#ofLaterRuns.keys(), ...results.keys()])) {
      const times = [...(this.#ofLaterRuns.get(path) ?? []), ...(results.get(path) ?? [])];
      this.#ofLaterRuns.set(path, new Set(times.filter((time) => time < end)));
    }
    return true;
  }
}

/** Extends a range by all other windows of its runs. */
export function withWholeRuns(runs: PastRuns, range: RunRange): RunRange {
  if (range.start >= range.end) return range;
  const { definition } = runs;
  const first = rangeOfRun(definition, firstRunWith(runs, range.start));
  let { end } = range;
  for (const border of runsFrom(runs, firstRunWith(runs, end - 1n), range.end))
    end = later(end, rangeOfRun(definition, border).end);
  return { start: earlier(range.start, first.start), end };
}

/** Yields the runs from `first` on that begin before `end`, or have an empty range up to there. */
function* runsFrom({ definition, next }: PastRuns, first: bigint, end: bigint): Generator<bigint> {
  for (let border = first; border < next; border = runAfter(definition, border)) {
    const range = rangeOfRun(definition, border);
    if (range.start >= end && range.end > end) return;
    yield border;
  }
}

/** Returns the first run whose range ends after `time`. InfluxQL may compute a window before it has ended. */
export function firstRunWith({ definition, first }: Pick<PastRuns, "definition" | "first">, time: bigint): bigint {
  const { schedule, grid, translated } = definition;
  let border = later(schedule.firstReading(translated === undefined ? time : grid.floor(time)), first);
  while (rangeOfRun(definition, border).end <= time) border = runAfter(definition, border);
  return border;
}

function runAfter({ schedule }: Definition, border: bigint): bigint {
  return schedule.firstReading(schedule.rangeOf(border).end);
}
