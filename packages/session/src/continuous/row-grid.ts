import { TICKS_PER_MS } from "@ringtide/common";
import { clockWindowAt, type WindowSteps, windowsOf } from "@ringtide/query";
import {
  type CalendarOptions,
  type CreateContinuousQueryStatement,
  callOf,
  type Duration,
  type Expression,
  type GroupByClock,
  roughTicks,
  type SelectStatement,
} from "@ringtide/sql";
import { hasNoTime } from "./dependences.ts";
import type { RunRange, Schedule } from "./schedule.ts";

/** The time range of the rows that a run writes. It is empty unless `start` is before `end`. */
export interface RunRows extends RunRange {
  /** The rows are computed from points before this time. */
  readonly readEnd: bigint;
}

const DAY_MS = 86_400_000n;

/**
 * The windows of a continuous query. All runs share one sequence of windows, and each run writes the windows that end
 * in its range, so every window is complete. Without GROUP BY, each tick counts as a window.
 */
export interface RowGrid {
  /** Returns the rows of the windows that end in the range. */
  rowsOf(range: RunRange): RunRows;
  /** Returns the start of the last window that starts at or before `time`. */
  floor(time: bigint): bigint;
  /** Returns the last tick of the first window that starts at or after `time`. */
  lastTimeOfFirstFrom(time: bigint): bigint;
  /**
   * Restricts the query to a range that starts with a window. Unless `isCutOff`, FILL may also see the windows before
   * the range, and functions such as `difference` may read all earlier rows.
   */
  selectOver(select: SelectStatement, range: RunRange, isCutOff: boolean): SelectStatement;
}

export function rowGridOf(
  statement: CreateContinuousQueryStatement,
  schedule: Schedule,
  options: CalendarOptions,
): RowGrid {
  const { clock } = statement;
  return clock === undefined ? new StepGrid(statement, schedule, options) : new ClockGrid(clock, options);
}

/** The windows of WITH LOCAL TIME, which are those of GROUP BY time() in other queries. */
export class ClockGrid implements RowGrid {
  readonly #clock: GroupByClock;
  readonly #options: CalendarOptions;

  constructor(clock: GroupByClock, options: CalendarOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  rowsOf(range: RunRange): RunRows {
    const end = this.floor(range.end);
    return { start: this.floor(range.start), end, readEnd: end };
  }

  floor(time: bigint): bigint {
    return clockWindowAt(this.#clock, time, this.#options)[0];
  }

  lastTimeOfFirstFrom(time: bigint): bigint {
    const [, start] = clockWindowAt(this.#clock, time - 1n, this.#options);
    return clockWindowAt(this.#clock, start, this.#options)[1] - 1n;
  }

  selectOver(select: SelectStatement, range: RunRange): SelectStatement {
    const { groupByClock = this.#clock, subquery, ...rest } = select;
    return {
      ...rest,
      groupBy: undefined,
      ...within(select, range),
      ...(select.groupBy && { groupByClock }),
      ...(subquery && { subquery: { select: this.selectOver(subquery.select, range) } }),
    };
  }
}

/** Windows that are counted in steps from BOUNDARY. */
class StepGrid implements RowGrid {
  readonly #origin: bigint;
  readonly #steps: WindowSteps | undefined;
  /** An upper bound on the length of a window. */
  readonly #longest: bigint = 1n;

  constructor(statement: CreateContinuousQueryStatement, schedule: Schedule, options: CalendarOptions) {
    const { groupBy } = statement.body.select;
    this.#origin = schedule.origin;
    if (groupBy === undefined) return;
    const dividesIntoSteps = (span: Duration) => isMultiple(span, groupBy.step, options);
    // In this case, start a window with each range, as IoTDB does. Otherwise BOUNDARY gives the same or rounder
    // windows.
    if (dividesIntoSteps(statement.every) && !dividesIntoSteps(statement.startBefore))
      this.#origin = schedule.firstStart;
    const first = { ...groupBy, start: ticks(this.#origin), end: ticks(this.#origin + 1n) };
    this.#steps = windowsOf(first, { ...options, now: 0n }).steps;
    this.#longest = 2n * roughTicks(groupBy.interval, options.precision);
  }

  rowsOf(range: RunRange): RunRows {
    const steps = this.#steps;
    if (steps === undefined) return { ...range, readEnd: range.end };
    const [first, behind] = [this.#firstUnfinished(steps, range.start), this.#firstUnfinished(steps, range.end)];
    return { start: steps.first(first), end: steps.first(behind), readEnd: steps.last(behind - 1n) + 1n };
  }

  floor(time: bigint): bigint {
    return this.#steps?.first(this.#steps.at(time)) ?? time;
  }

  lastTimeOfFirstFrom(time: bigint): bigint {
    return this.#steps?.last(this.#steps.at(time - 1n) + 1n) ?? time;
  }

  selectOver(select: SelectStatement, range: RunRange, isCutOff: boolean): SelectStatement {
    const [start, end] = [ticks(range.start), ticks(range.end)];
    const groupBy = select.groupBy && { ...select.groupBy, start, end, origin: this.#origin };
    if (groupBy !== undefined && !isCutOff) return { ...select, groupBy };
    const subquery = select.subquery && { select: this.selectOver(select.subquery.select, range, true) };
    return { ...select, groupBy, ...within(select, range), ...(subquery && { subquery }) };
  }

  /** Returns the number of the first window that contains `time` or later ticks. */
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

/** FILL must not search before the range, because `LookBack` does, and knows when to give up and what has expired. */
function within(
  { where, subquery }: SelectStatement,
  { start, end }: RunRange,
): Pick<SelectStatement, "where" | "fillsWithinRange"> {
  if (subquery !== undefined && hasNoTime(subquery.select)) return { where };
  const bounds = [timeIs(">=", start), timeIs("<", end)];
  return { where: callOf("and", where === undefined ? bounds : [...bounds, where]), fillsWithinRange: true };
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
