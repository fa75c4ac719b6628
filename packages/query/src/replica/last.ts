import type { ReadMessage } from "@ringtide/common";
import { CACHED_LAST_DEVICES, type LastVisitor, type ScannedSeries } from "@ringtide/engine";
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
import type { RowMask } from "../operators/filter.ts";
import { digestedNames, encodePoints } from "../wire/message.ts";
import { encodeRows } from "../wire/rows.ts";
import { storedSeries } from "./device-kinds.ts";
import { fleetLast } from "./fleet-last.ts";
import { compileTimeFilter, lastPassing, passes } from "./nearest-point.ts";
import { type ReplicaContext, seriesMessages } from "./resolve.ts";
import { findDevices, type LastSeries, namedSeriesOf } from "./selection.ts";
import { cachedLastSeries, cacheLastSeries, resolveLastSeries } from "./series-list.ts";

const ROWS_PER_BATCH = 1024;
/** Rows with long texts are sent earlier, when their `sizeBytes` reach this. */
const BATCH_BYTES = 4 * 1024 * 1024;
/** One request keeps this many UTF-16 code units of texts. Further devices are read again when their rows are due. */
const MAX_BUFFERED_UNITS = 4 * 1024 * 1024;
/** The series are listed only if the query's memory has this much for each. */
const LISTED_SERIES_BYTES = 1024;
/** After this time, rows are sent as they are found, because the coordinator gives up on a silent replica. */
const MAX_SILENT_MS = 1000;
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
export async function* runLast(context: ReplicaContext): AsyncGenerator<ReadMessage> {
  const { fragment, pacer } = context;
  const { takesPoints } = fragment;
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
  const filter = compileTimeFilter(fragment);
  let roomBytes = all.count > MAX_NAMED_POINTS || all.hasAliases ? 0 : (takesPoints?.roomBytes ?? 0);
  let found = new Found();
  const takeRows = (): Iterable<Uint8Array> => {
    const rows = rowsOf(found, fragment);
    found = new Found();
    roomBytes = 0;
    return rows;
  };
  const silentUntilMs = pacer.elapsedMs + MAX_SILENT_MS;
  for (const part of partsOf(all.devices)) {
    if (pacer.isDue) await pacer.pace();
    const { points, alone } = await lastPoints(context, part, filter);
    for (let at = 0; at < points.length; at++) {
      const series = part.series[at] as ResolvedSeries;
      if (alone.size > 0 && alone.delete(series.device)) await readAlone(context, part, series.device, filter, points);
      const point = points[at];
      points[at] = undefined;
      if (point !== undefined) found.add(series, point);
      if (found.sizeBytes > BATCH_BYTES && found.sizeBytes > roomBytes) yield* takeRows();
    }
    if (pacer.elapsedMs > silentUntilMs) roomBytes = 0;
    if (found.sizeBytes > roomBytes && found.points.length >= ROWS_PER_BATCH) yield* takeRows();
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

/** Consecutive series that are read with one request. It has all selected series of its devices. */
interface SeriesPart {
  readonly series: readonly ResolvedSeries[];
  readonly devices: readonly string[];
  /** For each device, its series, and their positions in `series`. */
  readonly stored: readonly (readonly ScannedSeries[])[];
  readonly positions: readonly (readonly number[])[];
}

/** An entry lives as long as the cache keeps the list of series. */
const KNOWN_PARTS = new WeakMap<LastSeries["devices"], readonly SeriesPart[]>();

function partsOf(runs: LastSeries["devices"]): readonly SeriesPart[] {
  const known = KNOWN_PARTS.get(runs);
  if (known !== undefined) return known;
  const all = runs.flatMap(({ series }) => series);
  const parts: SeriesPart[] = [];
  let from = 0;
  let to = 0;
  let devices = new Map<string, number[]>();
  const finishPart = () => {
    const series = all.slice(from, to);
    const positions = Array.from(devices.values(), (own) => own.map((at) => at - from));
    const stored = positions.map((own) => own.map((at) => storedSeries(series[at] as ResolvedSeries)));
    parts.push({ series, devices: Array.from(devices.keys()), stored, positions });
    from = to;
    devices = new Map();
  };
  for (const [device, own] of Map.groupBy(all.keys(), (at) => (all[at] as ResolvedSeries).device)) {
    // The series of a device below another one may come between those of the other.
    if (own[0] === to && (to - from >= ROWS_PER_BATCH || devices.size >= CACHED_LAST_DEVICES)) finishPart();
    devices.set(device, own);
    to = Math.max(to, (own.at(-1) as number) + 1);
  }
  finishPart();
  KNOWN_PARTS.set(runs, parts);
  return parts;
}

/** `alone` has the devices whose last points do not pass, or are too large to hold. */
async function lastPoints(
  context: ReplicaContext,
  { series, devices, stored, positions }: SeriesPart,
  filter: RowMask | undefined,
): Promise<{ readonly points: (Point | undefined)[]; readonly alone: Set<string> }> {
  const { reader, fragment, signal } = context;
  const { range } = fragment;
  const points = new Array<Point | undefined>(series.length);
  const alone = new Set<string>();
  let units = 0;
  let isFull = false;
  const seriesOf = (device: number) => stored[device] as readonly ScannedSeries[];
  const point: LastVisitor["point"] = (device, at, time, value) => {
    const fits = typeof value !== "string" || units + value.length <= MAX_BUFFERED_UNITS;
    isFull ||= !fits;
    if (!fits || !passes(time, range, filter)) {
      alone.add(devices[device] as string);
      return;
    }
    if (typeof value === "string") units += value.length;
    points[positions[device]?.[at] as number] = { time, value };
  };
  const skips = (device: number): boolean => {
    if (isFull) alone.add(devices[device] as string);
    return isFull;
  };
  await reader.last({ devices, seriesOf, range, signal }, { point, skips });
  return { points, alone };
}

/** Replaces all points of one device. */
async function readAlone(
  context: ReplicaContext,
  { devices, stored, positions }: SeriesPart,
  path: string,
  filter: RowMask | undefined,
  points: (Point | undefined)[],
): Promise<void> {
  const device = devices.indexOf(path);
  const passing = await lastPassing(context, path, stored[device] as readonly ScannedSeries[], filter);
  for (const [at, one] of passing.entries()) points[positions[device]?.[at] as number] = one;
}

/** Series without a point have no row, so cached names are valid only while the same series have points. */
async function namesOf(context: ReplicaContext, all: LastSeries, series: ResolvedSeries[]): Promise<LastNames> {
  const { shown } = all;
  if (shown?.series.length === series.length && series.every((one, i) => one === shown.series[i])) return shown.names;
  const names = await digestedNames(nameColumns(series, context.fragment));
  cacheLastSeries(context, { ...all, shown: { series, names } });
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
 * The columns are path, value and type as TEXT, and the time as INT64. On request, the series numbers follow. The last
 * column has the real paths of series that were selected by alias.
 */
function rowsOf({ series, points }: Found, fragment: Fragment): Iterable<Uint8Array> {
  const [paths, types, ...numbers] = nameColumns(series, fragment);
  const values = series.map(({ type }, row) => valueText(type, (points[row] as Point).value));
  const times = points.map(({ time }) => time);
  const columns = [paths, textColumn(values), types as Column, columnFromValues(DataType.INT64, times), ...numbers];
  columns.push(textColumn(series.map(({ storedPath }) => storedPath)));
  return encodeRows(0, { rows: points.length, times: undefined, columns });
}
