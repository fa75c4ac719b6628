/* Reads the last point of each series before a time, however long ago it was written, and the margins of meters. */

import type { ScanBatch, ScannedSeries, ScanRequest, TimeRange } from "@ringtide/engine";
import { devicesAt } from "@ringtide/engine";
import { columnAt, columnFromValues, type Value, valueAt } from "@ringtide/tsfile";
import { rowsPerBatch } from "../../operators/merge.ts";
import { type Readings, readingsOf } from "../../operators/meters/levels.ts";
import { type Margin, USUAL_READINGS } from "../../operators/meters/margin.ts";
import { intersectRanges, isEmptyRange } from "../../ranges.ts";
import type { ScanContext } from "../resolve.ts";

/** The search begins in the newest file. Each further round reads this many times the files, for the series without a point. */
const FILE_GROWTH = 4;
/** The memory for the point of one series. The points may take an eighth of the query's memory. */
const POINT_BYTES = 128;
const MEMORY_PARTS = 8;

/** A series of one device, and its nearest point so far. */
interface Search {
  readonly device: number;
  readonly series: number;
  base: bigint;
  offset: number;
  value: Value | undefined;
  readonly margin: Margin | undefined;
  /** The rows that the current scan has returned. */
  rows: number;
}

/** Returns the margin to fill, if a series is a meter. */
export type MarginOf = (device: number, series: number) => Margin | undefined;

/** Like an ascending scan of rows, but of the points before `start`, it returns only the last one of each series. */
export async function* scanWithLookBack(
  context: ScanContext,
  request: ScanRequest,
  start: bigint,
): AsyncGenerator<ScanBatch> {
  const { range } = request;
  yield* scanLastRows(context, { ...request, range: intersectRanges(range, { from: range.from, to: start - 1n }) });
  const rest = intersectRanges(range, { from: start, to: range.to });
  yield* context.reader.scan({ ...request, range: rest }) as AsyncGenerator<ScanBatch>;
}

/** Yields the last point of each series in the range, as ascending rows. The batches stay valid. */
export async function* scanLastRows(
  context: ScanContext,
  request: ScanRequest,
  marginOf?: MarginOf,
): AsyncGenerator<ScanBatch> {
  const { devices, seriesOf, range } = request;
  const maxSearches = context.budget.maxBytes / MEMORY_PARTS / POINT_BYTES;
  for (let device = 0; device < devices.length && !isEmptyRange(range); ) {
    const searches: Search[] = [];
    for (; device < devices.length && searches.length < maxSearches; device++)
      for (let series = 0; series < seriesOf(device).length; series++)
        searches.push({
          device,
          series,
          base: 0n,
          offset: 0,
          value: undefined,
          margin: marginOf?.(device, series),
          rows: 0,
        });
    await findNearestPoints(context, { ...request, descending: true }, searches);
    for (const batch of batchesOf(searches, seriesOf)) yield batch;
  }
}

/** Fills the margins from the start of the range, or from its end if the request is descending. */
export async function fillMargins(context: ScanContext, request: ScanRequest, marginOf: MarginOf): Promise<void> {
  if (isEmptyRange(request.range)) return;
  const searches: Search[] = [];
  for (let device = 0; device < request.devices.length; device++)
    for (let series = 0; series < request.seriesOf(device).length; series++) {
      const margin = marginOf(device, series);
      if (margin !== undefined)
        searches.push({ device, series, base: 0n, offset: 0, value: undefined, margin, rows: 0 });
    }
  await findNearestPoints(context, request, searches);
}

function isOpen({ value, margin }: Search): boolean {
  return margin === undefined ? value === undefined : !margin.isComplete;
}

/** Each series is scanned by itself, so that a rare one does not cost all later points of a frequent one. */
async function findNearestPoints(
  { reader, signal }: ScanContext,
  request: ScanRequest,
  all: readonly Search[],
): Promise<void> {
  const lists = new Map<readonly ScannedSeries[], (readonly ScannedSeries[])[]>();
  const singles = all.map(({ device, series }) => {
    const own = request.seriesOf(device);
    if (own.length === 1) return own;
    if (!lists.has(own))
      lists.set(
        own,
        own.map((one) => [one]),
      );
    return lists.get(own)?.[series];
  });
  // The engine looks up a list of devices only once, together with their series.
  const isSameList =
    all.length === request.devices.length &&
    all.every(({ device }, at) => device === at && singles[at] === request.seriesOf(device));
  const devices = isSameList
    ? request.devices
    : devicesAt(
        request,
        all.map(({ device }) => device),
      );
  const { descending } = request;
  const scan = async (range: TimeRange, maxRows: number | undefined, minRows: number): Promise<void> => {
    const isNeeded = (search: Search): boolean => search.rows >= minRows && isOpen(search);
    if (!all.some(isNeeded)) return;
    const batches = reader.scan({
      devices,
      seriesOf: (at) => singles[at] as readonly ScannedSeries[],
      needsDevice: (at) => isNeeded(all[at] as Search),
      range,
      descending,
      maxRows,
      signal,
    }) as AsyncGenerator<ScanBatch>;
    for await (const batch of batches) addPoints(batch, all);
  };
  const hasMargins = all.some(({ margin }) => margin !== undefined);
  const fileStarts = reader.fileStarts?.(request.range) ?? [];
  for (const range of (descending === true ? roundsBackward : roundsForward)(request.range, fileStarts)) {
    for (const search of all) search.rows = 0;
    await scan(range, hasMargins ? USUAL_READINGS : 1, 0);
    // A meter that is idle or has defects needs more readings.
    if (hasMargins) await scan(range, undefined, USUAL_READINGS);
    if (!all.some(isOpen)) return;
  }
}

function addPoints(batch: ScanBatch, searches: readonly Search[]): void {
  const { runs, times } = batch;
  let readings: Readings | undefined;
  for (let run = 0; run < runs.count; run++) {
    const search = searches[runs.ids[run] as number] as Search;
    const row = runs.from[run] as number;
    const end = runs.to[run] as number;
    search.rows += end - row;
    if (search.margin?.isComplete === false) {
      readings ??= readingsOf(columnAt(batch, 0), times, search.margin.base, runs);
      search.margin.add(readings, row, end);
    }
    if (search.value !== undefined) continue;
    search.base = times.base;
    search.offset = times.offsets[row] as number;
    search.value = valueAt(columnAt(batch, 0), row) as Value;
  }
}

/** Divides the range from its start, so that newer files are opened only if a series needs them. */
function* roundsForward({ from, to }: TimeRange, fileStarts: readonly bigint[]): Generator<TimeRange> {
  const starts = Array.from(new Set(fileStarts.filter((start) => start > from))).sort((a, b) => Number(a - b));
  let start = from;
  for (let files = 1; files <= starts.length; files *= FILE_GROWTH) {
    const next = starts[files - 1] as bigint;
    yield { from: start, to: next - 1n };
    start = next;
  }
  yield { from: start, to };
}

/** Divides the range from its end backward, so that older files are opened only if a series needs them. */
function* roundsBackward({ from, to }: TimeRange, fileStarts: readonly bigint[]): Generator<TimeRange> {
  const starts = Array.from(new Set(fileStarts)).sort((a, b) => Number(b - a));
  let end = to;
  for (let files = 1; files < starts.length && (starts[files - 1] as bigint) > from; files *= FILE_GROWTH) {
    const start = starts[files - 1] as bigint;
    yield { from: start, to: end };
    end = start - 1n;
  }
  yield { from, to: end };
}

/** Joins the points into rows. A batch has one era and one list of series. */
function* batchesOf(searches: readonly Search[], seriesOf: ScanRequest["seriesOf"]): Generator<ScanBatch> {
  const found = searches.filter(({ value }) => value !== undefined);
  found.sort((a, b) => (a.base === b.base ? a.device - b.device || a.offset - b.offset : Number(a.base - b.base)));
  for (const [series, ofSeries] of Map.groupBy(found, ({ device }) => seriesOf(device)))
    for (const [base, points] of Map.groupBy(ofSeries, (point) => point.base))
      for (let next = 0; next < points.length; ) {
        const offsets: number[] = [];
        const devices: number[] = [];
        const starts: number[] = [];
        const values = series.map((): (Value | undefined)[] => []);
        for (; next < points.length; next++) {
          const point = points[next] as Search;
          const isNewDevice = point.device !== devices.at(-1);
          if (isNewDevice || point.offset !== offsets.at(-1)) {
            if (offsets.length === rowsPerBatch(series.length)) break;
            if (isNewDevice) starts[devices.push(point.device) - 1] = offsets.length;
            offsets.push(point.offset);
            for (const column of values) column.push(undefined);
          }
          (values[point.series] as Value[])[offsets.length - 1] = point.value as Value;
        }
        const ends = new Uint32Array([...starts.slice(1), offsets.length]);
        yield {
          kind: "rows",
          rows: offsets.length,
          times: { base, offsets: new Float64Array(offsets) },
          columns: series.map(({ type }, at) => columnFromValues(type, values[at] ?? [])),
          runs: { count: devices.length, ids: new Uint32Array(devices), from: new Uint32Array(starts), to: ends },
          series: undefined,
        };
      }
}
