import { TICKS_PER_MS } from "@ringtide/common";
import { type WindowSteps, windowsOf } from "@ringtide/query";
import {
  type CalendarOptions,
  type CreateContinuousQueryStatement,
  callOf,
  type Duration,
  type Expression,
  roughTicks,
  type SelectStatement,
} from "@ringtide/sql";
import type { RunRange, Schedule } from "./schedule.ts";

/** The times of the rows that a run writes. There are none unless `start` is before `end`. */
export interface RunRows extends RunRange {
  /** The rows are made of points before this time. */
  readonly readEnd: bigint;
}

const DAY_MS = 86_400_000n;

/**
 * Where the rows of a continuous query lie. All runs share one series of windows, and each run writes the windows that
 * end in its range, so every window is whole. Without GROUP BY, each tick counts as a window.
 */
export class RowGrid {
  readonly #origin: bigint;
  readonly #steps: WindowSteps | undefined;
  /** No window is longer. */
  readonly #longest: bigint = 1n;

  constructor(statement: CreateContinuousQueryStatement, schedule: Schedule, options: CalendarOptions) {
    const { groupBy } = statement.body.select;
    this.#origin = schedule.origin;
    if (groupBy === undefined) return;
    const dividesIntoSteps = (span: Duration) => isMultiple(span, groupBy.step, options);
    // Then a window begins with each range, as in IoTDB. Otherwise the boundary gives the same windows, or rounder ones.
    if (dividesIntoSteps(statement.every) && !dividesIntoSteps(statement.startBefore))
      this.#origin = schedule.firstStart;
    const first = { ...groupBy, start: ticks(this.#origin), end: ticks(this.#origin + 1n) };
    this.#steps = windowsOf(first, { ...options, now: 0n, calendarDays: true }).steps;
    this.#longest = 2n * roughTicks(groupBy.interval, options.precision);
  }

  /** The rows of the windows that end in the range. */
  rowsOf(range: RunRange): RunRows {
    const steps = this.#steps;
    if (steps === undefined) return { ...range, readEnd: range.end };
    const [first, behind] = [this.#firstUnfinished(steps, range.start), this.#firstUnfinished(steps, range.end)];
    return { start: steps.first(first), end: steps.first(behind), readEnd: steps.last(behind - 1n) + 1n };
  }

  /** Where the last window begins that does so at or before the time. */
  floor(time: bigint): bigint {
    return this.#steps?.first(this.#steps.at(time)) ?? time;
  }

  /** The last time of the first window that begins at or after the time. */
  lastTimeOfFirstFrom(time: bigint): bigint {
    return this.#steps?.last(this.#steps.at(time - 1n) + 1n) ?? time;
  }

  /**
   * The query over a range, which begins where a window does. Unless it `isCutOff`, FILL looks at windows before the
   * range too, and functions such as `difference` read all earlier rows.
   */
  selectOver(select: SelectStatement, range: RunRange, isCutOff: boolean): SelectStatement {
    const [start, end] = [ticks(range.start), ticks(range.end)];
    const groupBy = select.groupBy && { ...select.groupBy, start, end, origin: this.#origin };
    if (groupBy !== undefined && !isCutOff) return { ...select, groupBy };
    const conditions = [timeIs(">=", range.start), timeIs("<", range.end), ...(select.where ? [select.where] : [])];
    return { ...select, groupBy, where: callOf("and", conditions) };
  }

  /** The number of the first window that has the time, or later ones. */
  #firstUnfinished(steps: WindowSteps, time: bigint): bigint {
    let [low, high] = [steps.at(time - this.#longest), steps.at(time) + 1n];
    while (low < high) {
      const middle = low + (high - low) / 2n;
      if (steps.last(middle) >= time) high = middle;
      else low = middle + 1n;
    }
    return low;
  }
}

export function timeIs(comparison: ">=" | "<", time: bigint): Expression {
  return callOf(comparison, [{ kind: "time" }, { kind: "constant", value: ticks(time) }]);
}

function ticks(value: bigint) {
  return { kind: "ticks", value } as const;
}

function isMultiple(span: Duration, step: Duration, { precision }: CalendarOptions): boolean {
  if (step.months !== 0)
    return span.months % step.months === 0 && span.ticks === step.ticks * BigInt(span.months / step.months);
  const dividesMonths = span.months === 0 || (DAY_MS * TICKS_PER_MS[precision]) % step.ticks === 0n;
  return dividesMonths && span.ticks % step.ticks === 0n;
}
