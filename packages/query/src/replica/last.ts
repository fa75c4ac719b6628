import {
  type Column,
  columnFromValues,
  DataType,
  type LastNames,
  lastPointsOf,
  type Point,
  typeName,
  valueText,
} from "@ringtide/tsfile";
import { textColumn } from "../columns.ts";
import { MAX_NAMED_POINTS } from "../last-points.ts";
import type { Fragment, ResolvedSeries } from "../model.ts";
import { digestedNames, encodePoints } from "../wire/message.ts";
import { encodeRows } from "../wire/rows.ts";
import { fleetLast } from "./fleet-last.ts";
import { lastPassing, passes, timeJudge } from "./nearest-point.ts";
import { isThere, type ReplicaContext, seriesMessages } from "./resolve.ts";
import { cachedLastSeries, findDevices, keep, type LastSeries, namedSeriesOf, resolveLastSeries } from "./selection.ts";

const ROWS_PER_BATCH = 1024;
/** The series are listed only if the query's memory has this much for each. */
const LISTED_SERIES_BYTES = 1024;
/** After this many yields, rows are sent as they are found, because the coordinator gives up on a silent replica. */
const MAX_SILENT_TURNS = 200;
/** Upper bounds for the encoded size of a row: its fixed part, and each UTF-16 code unit of its texts. */
const ROW_BYTES = 72;
const UNIT_BYTES = 3;

/** Accumulates last points with their series. */
class Found {
  readonly series: ResolvedSeries[] = [];
  readonly points: Point[] = [];
  sizeBytes = 0;

  add(series: ResolvedSeries, point: Point): void {
    this.series.push(series);
    this.points.push(point);
    const units = series.path.length + (typeof point.value === "string" ? point.value.length : 0);
    this.sizeBytes += ROW_BYTES + UNIT_BYTES * units;
  }
}

/**
 * Sends each series' last point whose time is in the range and passes the condition, in path order. The points are sent
 * as one message of names and points if they fit the coordinator's size limit, and as rows otherwise.
 */
export async function* runLast(context: ReplicaContext): AsyncGenerator<Uint8Array> {
  const { reader, fragment, pacer } = context;
  const { range, takesPoints } = fragment;
  const cached = cachedLastSeries(context);
  const devices = cached === undefined ? await findDevices(context) : undefined;
  const maxListed = Math.min(MAX_NAMED_POINTS, context.budget.maxBytes / LISTED_SERIES_BYTES);
  if (devices !== undefined && devices.seriesCount > maxListed) {
    const named = Map.groupBy(namedSeriesOf(devices), ({ patterns }) => patterns.join());
    yield* seriesMessages(
      context,
      Array.from(named.values(), ([first]) => first as ResolvedSeries),
    );
    yield* fleetLast(context, devices);
    return;
  }
  const all = cached ?? (await resolveLastSeries(context));
  yield* seriesMessages(context, all.named);
  const judge = timeJudge(fragment);
  let roomBytes = all.count > MAX_NAMED_POINTS || all.hasAliases ? 0 : (takesPoints?.roomBytes ?? 0);
  let found = new Found();
  let turns = 0;
  for (const part of all.devices) {
    if (pacer.isDue) {
      await pacer.pace();
      if (++turns > MAX_SILENT_TURNS) roomBytes = 0;
    }
    const isSame = reader.schema.version === all.version;
    const series = isSame ? part.series : part.series.filter((one) => isThere(reader, one));
    if (series.length === 0) continue;
    const points = await reader.lastOfDevice(
      part.device,
      isSame ? part.measurements : series.map((one) => one.measurement),
    );
    for (let i = 0; i < points.length; i++) {
      const one = series[i] as ResolvedSeries;
      const last = points[i];
      if (last === undefined || last.time < range.from) continue;
      const point = passes(last.time, range, judge) ? last : await lastPassing(context, one, last, judge);
      if (point !== undefined) found.add(one, point);
    }
    if (found.sizeBytes <= roomBytes || found.points.length < ROWS_PER_BATCH) continue;
    yield* rowsOf(found, fragment);
    found = new Found();
    roomBytes = 0;
  }
  if (found.points.length === 0) return;
  if (found.sizeBytes > roomBytes) {
    yield* rowsOf(found, fragment);
    return;
  }
  const { digest, batch } = await namesOf(context, all, found.series);
  const names = digest === takesPoints?.digest ? undefined : batch;
  yield encodePoints({ digest, names }, lastPointsOf(found.series, found.points));
}

/** Series without a point have no row, so cached names are valid only while the same series have points. */
async function namesOf(context: ReplicaContext, all: LastSeries, series: ResolvedSeries[]): Promise<LastNames> {
  const { shown } = all;
  if (shown?.series.length === series.length && series.every((one, i) => one === shown.series[i])) return shown.names;
  const names = await digestedNames(nameColumns(series, context.fragment));
  keep(context, { ...all, shown: { series, names } });
  return names;
}

function nameColumns(series: readonly ResolvedSeries[], { numbersSeries }: Fragment): [Column, ...Column[]] {
  const numbers = () => series.map(({ number }) => BigInt(number ?? 0));
  return [
    textColumn(series.map(({ path }) => path)),
    textColumn(series.map(({ type }) => typeName(type))),
    ...(numbersSeries ? [columnFromValues(DataType.INT64, numbers())] : []),
  ];
}

/**
 * The columns are path, value and type as TEXT, and the time as INT64. On request, the series numbers follow, and the
 * real paths of series that were selected by alias.
 */
function rowsOf({ series, points }: Found, fragment: Fragment): Iterable<Uint8Array> {
  const [paths, types, ...numbers] = nameColumns(series, fragment);
  const values = series.map(({ type }, row) => valueText(type, (points[row] as Point).value));
  const times = points.map(({ time }) => time);
  const columns = [paths, textColumn(values), types as Column, columnFromValues(DataType.INT64, times), ...numbers];
  if (fragment.hasProperties === true) columns.push(textColumn(series.map(({ storedPath }) => storedPath)));
  return encodeRows(0, { rows: points.length, times: undefined, columns });
}
