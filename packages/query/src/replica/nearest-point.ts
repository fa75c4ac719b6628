import type { TimeRange } from "@ringtide/engine";
import { columnAt, type Point, timeAt, valueAt } from "@ringtide/tsfile";
import type { ResolvedSeries } from "../model.ts";
import type { RowMask } from "../operators/filter.ts";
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
  for await (const batch of reader.scan({ device, measurements: [measurement], range, descending, signal })) {
    const row = judge === undefined ? 0 : judge(batch).indexOf(1);
    const value = batch.rows === 0 || row < 0 ? null : valueAt(columnAt(batch, 0), row);
    if (value !== null && batch.times !== undefined) return { time: timeAt(batch.times, row), value };
  }
  return undefined;
}
