/* Searches for the points nearest to a time, for FILL at one timestamp and for SELECT LAST with a condition. */

import { assert, type ReadMessage } from "@ringtide/common";
import type { ScannedSeries, TimeRange } from "@ringtide/engine";
import {
  type Column,
  columnAt,
  columnFromValues,
  MAX_TIME,
  MIN_TIME,
  type Point,
  timeAt,
  timesFromBigints,
  type Value,
  valueAt,
} from "@ringtide/tsfile";
import type { Fragment } from "../model.ts";
import { interpolate, ruleFor } from "../operators/fill.ts";
import { compilePredicate, type RowMask } from "../operators/filter.ts";
import { byDevice } from "../series.ts";
import { encodeRows } from "../wire/rows.ts";
import { storedSeries } from "./device-kinds.ts";
import { type ReplicaContext, seriesMessages } from "./resolve.ts";
import { seriesToRead } from "./series-list.ts";

/** Finds single points of the series of one device. All its searches see the device in the same state. */
class PointFinder {
  readonly #context: ReplicaContext;
  readonly #device: string;

  constructor(context: ReplicaContext, device: string) {
    this.#context = context;
    this.#device = device;
  }

  /** Returns the first point in the range whose time passes `filter`, or the last one if `descending`. */
  async nearest(
    series: ScannedSeries,
    range: TimeRange,
    descending: boolean,
    filter?: RowMask,
  ): Promise<Point | undefined> {
    const { reader, signal, pacer } = this.#context;
    if (pacer.isDue) await pacer.pace();
    const only = [series];
    const request = { devices: [this.#device], seriesOf: () => only, range, descending, signal, sharedState: this };
    for await (const batch of reader.scan(request)) {
      assert(batch.kind === "rows", "a scan returns statistics only on request");
      const row = filter === undefined ? 0 : filter(batch).indexOf(1);
      if (row >= 0) return { time: timeAt(batch.times, row), value: valueAt(columnAt(batch, 0), row) as Value };
    }
    return undefined;
  }
}

/** Compiles the condition of SELECT LAST, which tests only the time. */
export function compileTimeFilter({ predicate }: Fragment): RowMask | undefined {
  return predicate && compilePredicate(predicate, () => []);
}

export function passes(time: bigint, range: TimeRange, filter: RowMask | undefined): boolean {
  if (time > range.to) return false;
  return filter === undefined || filter({ rows: 1, times: timesFromBigints([time]), columns: [] })[0] === 1;
}

/**
 * Returns the last point of each series that is in the fragment's range and passes `filter`. If the last point of one
 * series fails, all series of the device are searched again, because it may have been written to since.
 */
export async function lastPassing(
  context: ReplicaContext,
  device: string,
  series: readonly ScannedSeries[],
  filter: RowMask | undefined,
): Promise<(Point | undefined)[]> {
  const finder = new PointFinder(context, device);
  const points: (Point | undefined)[] = [];
  for (const one of series) points.push(await finder.nearest(one, context.fragment.range, true, filter));
  return points;
}

type FillOperation = Extract<Fragment["operation"], { kind: "fill" }>;

/** Sends one row at the FILL timestamp, in which series without a point there are filled. */
export async function* runFill(context: ReplicaContext, operation: FillOperation): AsyncGenerator<ReadMessage> {
  const series = await seriesToRead(context);
  yield* seriesMessages(context, series);
  if (series.length === 0) return;
  const parts = context.fragment.byDevice ? await byDevice(context.pacer, series) : [{ series }];
  for (const [number, part] of parts.entries()) {
    const columns: Column[] = [];
    for (const [device, own] of Map.groupBy(part.series.entries(), ([, one]) => one.device)) {
      const finder = new PointFinder(context, device);
      for (const [at, one] of own)
        columns[at] = columnFromValues(one.type, [await filledValue(finder, operation, storedSeries(one))]);
    }
    yield* encodeRows(number, { rows: 1, times: timesFromBigints([operation.time]), columns });
  }
}

async function filledValue(
  finder: PointFinder,
  operation: FillOperation,
  series: ScannedSeries,
): Promise<Value | undefined> {
  const { time } = operation;
  const rule = ruleFor(operation.rules, series.type);
  const from = rule === undefined ? time : boundOf(time, rule.before, -1n);
  const before = await finder.nearest(series, { from, to: time }, true);
  if (before?.time === time || rule === undefined) return before?.value;
  if (rule.method === "previous") return before?.value;
  if (before === undefined || time === MAX_TIME) return undefined;
  const after = await finder.nearest(series, { from: time + 1n, to: boundOf(time, rule.after, 1n) }, false);
  if (after === undefined) return undefined;
  return rule.method === "untilLast" ? before.value : interpolate(series.type, [before, after], time);
}

function boundOf(time: bigint, distance: bigint | undefined, sign: bigint): bigint {
  const limit = sign < 0n ? MIN_TIME : MAX_TIME;
  if (distance === undefined) return limit;
  const bound = time + sign * distance;
  return bound < MIN_TIME || bound > MAX_TIME ? limit : bound;
}
