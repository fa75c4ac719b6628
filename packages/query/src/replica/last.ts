import type { TimeRange } from "@ringtide/engine";
import { type Column, columnFromValues, DataType, type Point, timesFromBigints, typeName } from "@ringtide/tsfile";
import { textColumn } from "../columns.ts";
import { valueText } from "../functions/value-text.ts";
import type { Fragment, ResolvedSeries } from "../model.ts";
import { compilePredicate, type RowMask } from "../operators/filter.ts";
import { runsOfDevices } from "../series.ts";
import { encodeRows } from "../wire/message.ts";
import { nearestPoint } from "./nearest-point.ts";
import { isThere, type ReplicaContext } from "./resolve.ts";

const ROWS_PER_BATCH = 1024;

interface LastPoint {
  readonly series: ResolvedSeries;
  readonly point: Point;
}

/**
 * The last point of each series whose time is in the range and passes the condition, in path order. The columns are path,
 * value and type as TEXT, the time as INT64, and where they are asked for the numbers of the series, and the paths
 * of those that are named by their aliases.
 */
export async function* runLast(context: ReplicaContext, series: readonly ResolvedSeries[]): AsyncGenerator<Uint8Array> {
  const { reader, fragment, pacer } = context;
  const { range, predicate } = fragment;
  const judge = predicate && compilePredicate(predicate, () => []);
  let rows: LastPoint[] = [];
  for (const { device, series: found } of runsOfDevices(series)) {
    if (pacer.isDue) await pacer.pace();
    const ofDevice = found.filter((one) => isThere(reader, one));
    if (ofDevice.length === 0) continue;
    const points = await reader.last(
      device,
      ofDevice.map(({ measurement }) => measurement),
    );
    for (const [i, last] of points.entries()) {
      const one = ofDevice[i] as ResolvedSeries;
      if (last === undefined || last.time < range.from) continue;
      const point = passes(last.time, range, judge) ? last : await nearestPoint(context, one, range, true, judge);
      if (point !== undefined) rows.push({ series: one, point });
    }
    if (rows.length < ROWS_PER_BATCH) continue;
    yield* encodeRows(0, { rows: rows.length, times: undefined, columns: columnsOf(rows, fragment) });
    rows = [];
  }
  if (rows.length > 0)
    yield* encodeRows(0, { rows: rows.length, times: undefined, columns: columnsOf(rows, fragment) });
}

function passes(time: bigint, range: TimeRange, judge: RowMask | undefined): boolean {
  if (time > range.to) return false;
  return judge === undefined || judge({ rows: 1, times: timesFromBigints([time]), columns: [] })[0] === 1;
}

function columnsOf(rows: readonly LastPoint[], { numbersSeries, hasProperties }: Fragment): Column[] {
  const numbers = () =>
    columnFromValues(
      DataType.INT64,
      rows.map(({ series }) => BigInt(series.number ?? 0)),
    );
  return [
    textColumn(rows.map(({ series }) => series.path)),
    textColumn(rows.map(({ series, point }) => valueText(series.type, point.value))),
    textColumn(rows.map(({ series }) => typeName(series.type))),
    columnFromValues(
      DataType.INT64,
      rows.map(({ point }) => point.time),
    ),
    ...(numbersSeries ? [numbers()] : []),
    ...(hasProperties === true ? [textColumn(rows.map(({ series }) => series.storedPath))] : []),
  ];
}
