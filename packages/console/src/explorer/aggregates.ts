/* Aggregates a series by windows of the user's clock and calendar. The explorer reads only whole windows. */

import type { ResultWindows } from "@ringtide/proto";
import type { Row, SqlResult } from "../api/sql.ts";
import { type CalendarUnit, calendarWindow, clockWindow } from "../plot/calendar.ts";
import type { Style } from "../plot/curve.ts";
import { completed, type ResultCurves, resultCurves } from "../plot/result-curves.ts";
import { type Clock, hasDate, LAST_TIME, msOf, parseTime, type Range, ticksOf } from "../plot/time.ts";
import { ESTIMATED, partialReasonOf, withPartialWindows } from "../plot/windows.ts";
import { estimatedWindows, withoutSilence } from "./meters.ts";
import { coverageSql, DETECTION_POINTS, earlierSql, selectionSql } from "./statements.ts";

/** By the name of the function in SQL. */
export const AGGREGATES = {
  avg: "Average",
  time_weighted_avg: "Time-weighted average",
  min: "Minimum",
  max: "Maximum",
  sum: "Sum",
  count: "Count",
  last_value: "Last value",
  consumption: "Consumption of a meter",
} as const;

export type AggregateName = keyof typeof AGGREGATES;

/** By default, an amount per window is a bar, and a level is a line. */
export function aggregateStyle(name: AggregateName, style: Style): Style {
  if (style !== "auto") return style;
  return name === "sum" || name === "count" || name === "consumption" ? "bars" : "lines";
}

export interface Interval {
  /** As in SQL. */
  readonly name: string;
  readonly title: string;
  /** The usual length. */
  readonly ms: number;
  readonly unit?: CalendarUnit;
}

const DAY_MS = 86_400_000;
const YEAR: Interval = { name: "1y", title: "year", ms: 365 * DAY_MS, unit: "year" };
export const INTERVALS: readonly Interval[] = [
  { name: "1s", title: "second", ms: 1000 },
  { name: "1m", title: "minute", ms: 60_000 },
  { name: "15m", title: "15 minutes", ms: 900_000 },
  { name: "1h", title: "hour", ms: 3_600_000 },
  { name: "1d", title: "day", ms: DAY_MS, unit: "day" },
  { name: "1w", title: "week", ms: 7 * DAY_MS, unit: "week" },
  { name: "1mo", title: "month", ms: 30 * DAY_MS, unit: "month" },
  YEAR,
];

/** Enough for the hours of a year. */
export const MAX_WINDOWS = 10_000;
const MAX_AUTOMATIC_WINDOWS = 90;

export interface Aggregation {
  readonly name: AggregateName;
  readonly interval: Interval;
  /** The user's choice, if it had too many windows. */
  readonly refused: Interval | undefined;
  /** From the start of the first window to the end of the last. */
  readonly range: Range;
}

function windowAt(time: bigint, { ms, unit }: Interval, clock: Clock): Range {
  return unit === undefined ? clockWindow(time, ms, clock) : calendarWindow(time, unit, clock);
}

/** Returns undefined for a range beyond the calendar. */
export function planAggregation(
  name: AggregateName,
  chosen: Interval | undefined,
  { from, to }: Range,
  clock: Clock,
): Aggregation | undefined {
  if (![from, to].every((time) => hasDate(msOf(time, clock)))) return undefined;
  const maxWindows = BigInt(chosen === undefined ? MAX_AUTOMATIC_WINDOWS : MAX_WINDOWS);
  const interval =
    INTERVALS.find(({ ms }) => ms >= (chosen?.ms ?? 0) && ticksOf(ms, clock) * maxWindows >= to - from) ?? YEAR;
  const range = { from: windowAt(from, interval, clock).from, to: windowAt(to - 1n, interval, clock).to };
  return { name, interval, refused: chosen === interval ? undefined : chosen, range };
}

export interface AggregateSource {
  readonly path: string;
  readonly aggregation: Aggregation;
  readonly style: Style;
  readonly now: bigint;
  readonly clock: Clock;
  readonly query: (sql: string) => Promise<SqlResult>;
}

/**
 * With a `known` result of the same interval, it reads only the windows that new points are likely to change. The rows
 * of a meter continue with the cells of `coverageSql`.
 */
export async function readAggregate(source: AggregateSource, known: SqlResult | undefined): Promise<SqlResult> {
  const { path, aggregation, clock, query } = source;
  const { range } = aggregation;
  const timed = (known?.rows ?? [])
    .map((row) => ({ row, time: parseTime(String(row[0]), clock) ?? 0n }))
    .filter(({ time }) => time >= range.from && time < range.to);
  // Counts and consumption are 0 after the last point, and the next reading of a meter also changes the window before.
  const last = timed.findLastIndex(({ row: [, value] }) => value !== null && Number(value) !== 0);
  const kept = timed.slice(0, Math.max(0, last - 1));
  const from = kept.length === 0 ? range.from : (timed[kept.length]?.time ?? range.from);
  const bounds = { range: { from, to: range.to }, clock };
  const result = await query(selectionSql([path], aggregation, bounds));
  const isMeter = aggregation.name === "consumption";
  const coverage = isMeter ? (await query(coverageSql(path, aggregation.interval, bounds))).rows : [];
  const cellsAt = new Map(coverage.map(([time, ...cells]) => [time, cells]));
  const rows = result.rows.map((row): Row => [...row, ...(cellsAt.get(row[0]) ?? [])]);
  return { ...result, rows: [...kept.map(({ row }) => row), ...rows] };
}

/** The times of a series' first point, and of its last points in descending order. */
export interface Ends {
  readonly first: bigint | undefined;
  readonly times: readonly bigint[];
}

export async function readEnds({ path, clock, query }: AggregateSource, first: bigint | undefined): Promise<Ends> {
  const { rows } = await query(earlierSql(path, { from: LAST_TIME }, clock, DETECTION_POINTS));
  return { first, times: rows.map(([time]) => parseTime(String(time), clock) ?? 0n) };
}

/** A series covers the time up to this many of its intervals beyond its first and last point. */
const COVERED_INTERVALS = 1.5;

/** Describes the windows. Those in which the series begins or ends are partial, such as the first day of a file. */
function describeWindows({ aggregation, now, clock }: AggregateSource, { first, times }: Ends): ResultWindows {
  const { name, interval, range } = aggregation;
  const running = windowAt(now - 1n, interval, clock).from;
  const windows = {
    length: String(ticksOf(interval.ms, clock)),
    isLabeledByEnd: false,
    partialEnd: { rowsFrom: String(running) },
  };
  const [last, previous] = times;
  if (first === undefined || last === undefined || previous === undefined) return windows;
  const longest = Math.max(...times.slice(1).map((time, at) => Number((times[at] ?? time) - time)));
  const margin = BigInt(Math.ceil(COVERED_INTERVALS * longest));
  const windowIfDrawn = (time: bigint): Range | undefined =>
    time >= range.from && time < range.to ? windowAt(time, interval, clock) : undefined;
  const firstWindow = windowIfDrawn(first);
  // A time-weighted average holds the last value until now.
  const lastWindow = name === "time_weighted_avg" ? undefined : windowIfDrawn(last + margin);
  return {
    ...windows,
    ...(firstWindow &&
      firstWindow.from < first - margin && {
        partialStart: { rowsBefore: String(firstWindow.to), countedFrom: String(first) },
      }),
    ...(lastWindow &&
      lastWindow.from < running && {
        partialEnd: { rowsFrom: String(lastWindow.from), countedUntil: String(last) },
      }),
  };
}

/** Has one curve, or none if no window has a value. `isSilent` says that a meter has windows after its last reading. */
export function aggregateCurves(
  source: AggregateSource,
  { columns, rows }: SqlResult,
  ends: Ends,
): ResultCurves & { readonly isSilent?: boolean } {
  const { aggregation, now, clock } = source;
  const { name, range } = aggregation;
  const windows = describeWindows(source, ends);
  const options = { range, now, windows, style: aggregateStyle(name, source.style) };
  const {
    first,
    times: [last],
  } = ends;
  if (name !== "consumption" || first === undefined || last === undefined)
    return completed(resultCurves(columns, rows, clock, options));
  const measured = withoutSilence(rows, last, clock);
  const estimated = estimatedWindows(rows, { from: first, to: last }, range.to, clock);
  const partialAt = partialReasonOf(windows, clock);
  const reasonAt = (time: bigint): string | undefined =>
    partialAt(time) ?? (estimated.has(time) ? ESTIMATED : undefined);
  const result = completed(resultCurves(columns, measured, clock, options));
  const curves = result.curves.map((curve) => withPartialWindows(curve, reasonAt));
  return { ...result, curves, isSilent: rows.slice(measured.length).some(([, value]) => value !== null) };
}
