/* Completes or reports the windows of GROUP BY that a time range covers only in part, and answers `console/windows`. */

import { firstWhere, RingtideError, ticksOf } from "@ringtide/common";
import type { ResultWindows, WindowsResponse } from "@ringtide/proto";
import { clockWindowAt, earlier, type TimeRange, windowsOf } from "@ringtide/query";
import {
  type CalendarOptions,
  callsIn,
  type Duration,
  type GroupByClock,
  type GroupByTime,
  isAggregate,
  type SelectStatement,
} from "@ringtide/sql";
import { MIN_TIME } from "@ringtide/tsfile";
import type { ConsoleRequest } from "../call.ts";
import { readRangeOf } from "./statement.ts";

export interface WindowOptions extends CalendarOptions {
  readonly now: bigint;
}

const MONTH_MS = 30 * 86_400_000;

function lengthOf({ months, ticks }: Duration, { precision }: CalendarOptions): bigint {
  return ticks + BigInt(months) * ticksOf(MONTH_MS, precision);
}

/** Returns the query whose time windows are the rows of the result: the statement itself, or a subquery. */
function windowedQuery(select: SelectStatement): SelectStatement | undefined {
  const { groupBy, groupByClock, groupByRows, items, subquery } = select;
  if (groupByRows !== undefined) return undefined;
  if ((groupBy ?? groupByClock) !== undefined) return select;
  const aggregates = items.some(({ expression }) => callsIn(expression).some((call) => isAggregate(call.function)));
  return subquery === undefined || aggregates ? undefined : windowedQuery(subquery.select);
}

/**
 * Moves the start of a range back to that of its first window. A window that is longer than the range stays partial,
 * so that a panel reads at most about twice its range.
 */
export function withWholeFirstWindow(select: SelectStatement, range: TimeRange, options: CalendarOptions): TimeRange {
  const clock = windowedQuery(select)?.groupByClock;
  if (clock === undefined || lengthOf(clock.interval, options) > range.to - range.from) return range;
  return { from: clockWindowAt(clock, range.from, options)[0], to: range.to };
}

/** Rows with a time before `from`, or from `to` on, belong to partial windows. */
interface WholeWindows {
  readonly from: bigint | undefined;
  readonly to: bigint | undefined;
  readonly length: bigint;
  readonly isLabeledByEnd: boolean;
}

function wholeClockWindows(clock: GroupByClock, start: bigint, end: bigint, options: WindowOptions): WholeWindows {
  const [first, second] = start === MIN_TIME ? [start, start] : clockWindowAt(clock, start, options);
  const [last] = clockWindowAt(clock, end, options);
  return {
    from: first < start ? second : undefined,
    to: last < end || end >= options.now ? last : undefined,
    length: lengthOf(clock.interval, options),
    isLabeledByEnd: false,
  };
}

function wholeRangeWindows(groupBy: GroupByTime, start: bigint, end: bigint, options: WindowOptions): WholeWindows {
  const { spec, steps, label } = windowsOf(groupBy, options);
  const count = spec.kind === "regular" ? spec.count : spec.firsts.length;
  /** Separates the time of a window's row from that of the previous one, even if the range clips the window. */
  const boundary = (window: number): bigint =>
    label === "first" ? steps.first(BigInt(window)) : steps.last(BigInt(window - 1)) + 1n;
  const firstWhole = firstWhere(0, count, (window) => steps.first(BigInt(window)) >= start);
  const firstUnfinished = firstWhere(0, count, (window) => steps.last(BigInt(window)) >= end);
  return {
    from: firstWhole > 0 ? boundary(firstWhole) : undefined,
    to: firstUnfinished < count ? boundary(firstUnfinished) : undefined,
    length: earlier(lengthOf(groupBy.interval, options), lengthOf(groupBy.step, options)),
    isLabeledByEnd: label === "last",
  };
}

/** Returns undefined unless the rows of the result are time windows. */
export function resultWindows(statement: SelectStatement, options: WindowOptions): ResultWindows | undefined {
  const select = windowedQuery(statement);
  if (select === undefined) return undefined;
  const { groupBy, groupByClock } = select;
  const { now } = options;
  const { from: start, to } = readRangeOf(select, now);
  if (start > to) return undefined;
  // Points can still arrive for the time from now on.
  const end = earlier(to + 1n, now);
  const whole = groupBy
    ? wholeRangeWindows(groupBy, start, end, options)
    : groupByClock && wholeClockWindows(groupByClock, start, end, options);
  if (whole === undefined) return undefined;
  return {
    length: String(whole.length),
    isLabeledByEnd: whole.isLabeledByEnd,
    ...(whole.from !== undefined && { partialStart: { rowsBefore: String(whole.from), countedFrom: String(start) } }),
    ...(whole.to !== undefined && {
      partialEnd: { rowsFrom: String(whole.to), ...(end < now && { countedUntil: String(end) }) },
    }),
  };
}

/** A result that aggregates the windows of a subquery has no row in which to mark a partial one. */
export function notesOnInnerWindows(select: SelectStatement, options: WindowOptions): string[] {
  if (windowedQuery(select) !== undefined) return [];
  for (let inner = select.subquery?.select; inner !== undefined; inner = inner.subquery?.select) {
    const windows = resultWindows(inner, options);
    if ((windows?.partialStart ?? windows?.partialEnd) !== undefined)
      return ["the result includes a partial window of its subquery"];
  }
  return [];
}

export async function statementWindows({ serving, principal, body }: ConsoleRequest): Promise<WindowsResponse> {
  const { sessions, cluster } = serving;
  const { sql, zone, ageMs } = body;
  if (typeof sql !== "string" || typeof zone !== "string" || !isAge(ageMs))
    throw new RingtideError(
      "REQUEST_INVALID",
      "sql and zone must be strings, and ageMs a 32-bit count of milliseconds",
    );
  const session = sessions.requestSession({ session: 0, principal, zone });
  const statement = await sessions.parse(session, sql);
  if (statement.kind !== "select") return {};
  const { precision } = cluster.record;
  const now = cluster.time.nowTicks() - ticksOf(ageMs, precision);
  const windows = resultWindows(statement, { precision, zone: session.zone, now });
  return windows === undefined ? {} : { windows };
}

function isAge(value: unknown): value is number {
  return typeof value === "number" && value >= 0 && value < 2 ** 32;
}
