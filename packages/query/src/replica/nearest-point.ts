import type { TimeRange } from "@ringtide/engine";
import { columnAt, type Point, timeAt, timesFromBigints, valueAt } from "@ringtide/tsfile";
import type { Fragment, ResolvedSeries } from "../model.ts";
import { compilePredicate, type RowMask } from "../operators/filter.ts";
import { isThere, type ReplicaContext } from "./resolve.ts";

/** Returns the first point in the range whose time passes `judge`, or the last one if `descending`. */
export async function nearestPoint(
  context: ReplicaContext,
  series: ResolvedSeries,
  range: TimeRange,
  descending: boolean,
  judge?: RowMask,
): Promise<Point | undefined> {
  const { reader, signal } = context;
  const { device, measurement } = series;
  if (!isThere(reader, series)) return undefined;
  for await (const batch of reader.scanDevice({ device, measurements: [measurement], range, descending, signal })) {
    const row = judge === undefined ? 0 : judge(batch).indexOf(1);
    const value = batch.rows === 0 || row < 0 ? null : valueAt(columnAt(batch, 0), row);
    if (value !== null && batch.times !== undefined) return { time: timeAt(batch.times, row), value };
  }
  return undefined;
}

/** Compiles the condition of SELECT LAST, which tests only the time. */
export function timeJudge({ predicate }: Fragment): RowMask | undefined {
  return predicate && compilePredicate(predicate, () => []);
}

export function passes(time: bigint, range: TimeRange, judge: RowMask | undefined): boolean {
  if (time > range.to) return false;
  return judge === undefined || judge({ rows: 1, times: timesFromBigints([time]), columns: [] })[0] === 1;
}

/** Given the last point of a series, returns the last one that is in the fragment's range and passes `judge`. */
export async function lastPassing(
  context: ReplicaContext,
  series: ResolvedSeries,
  last: Point | undefined,
  judge: RowMask | undefined,
): Promise<Point | undefined> {
  const { range } = context.fragment;
  if (last === undefined || last.time < range.from) return undefined;
  return passes(last.time, range, judge) ? last : await nearestPoint(context, series, range, true, judge);
}
