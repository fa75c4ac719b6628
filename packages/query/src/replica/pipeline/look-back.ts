/* Reads the last point of each series before a time, however long ago it was written. */

import type { ScanBatch, ScannedSeries, ScanRequest, TimeRange } from "@ringtide/engine";
import { columnAt, columnFromValues, type Value, valueAt } from "@ringtide/tsfile";
import { rowsPerBatch } from "../../operators/merge.ts";
import { intersectRanges, isEmptyRange } from "../../ranges.ts";
import type { ScanContext } from "../resolve.ts";

/** The search begins with this many ticks, and widens for the series that had no point. Older files thus stay unread. */
const FIRST_SPAN = 2n ** 18n;
const SPAN_GROWTH = 32n;
/** The memory for the point of one series. The points may take an eighth of the query's memory. */
const POINT_BYTES = 128;
const MEMORY_PARTS = 8;

/** A series of one device, and its latest point so far. */
interface Search {
  readonly device: number;
  readonly series: number;
  base: bigint;
  offset: number;
  value: Value | undefined;
}

/** Like an ascending scan of rows, but of the points before `start`, it returns only the last one of each series. */
export async function* scanWithLookBack(
  context: ScanContext,
  request: ScanRequest,
  start: bigint,
): AsyncGenerator<ScanBatch> {
  const { devices, seriesOf, range } = request;
  const before = intersectRanges(range, { from: range.from, to: start - 1n });
  const maxSearches = context.budget.maxBytes / MEMORY_PARTS / POINT_BYTES;
  for (let device = 0; device < devices.length && !isEmptyRange(before); ) {
    const searches: Search[] = [];
    for (; device < devices.length && searches.length < maxSearches; device++)
      for (let series = 0; series < seriesOf(device).length; series++)
        searches.push({ device, series, base: 0n, offset: 0, value: undefined });
    await findLastPoints(context, request, searches, before);
    for (const batch of batchesOf(searches, seriesOf)) yield batch;
  }
  const rest = intersectRanges(range, { from: start, to: range.to });
  yield* context.reader.scan({ ...request, range: rest }) as AsyncGenerator<ScanBatch>;
}

/** Each series is scanned by itself, so that a rare one does not cost all later points of a frequent one. */
async function findLastPoints(
  { reader, signal }: ScanContext,
  request: ScanRequest,
  all: readonly Search[],
  range: TimeRange,
): Promise<void> {
  const singles = new Map<ScannedSeries, readonly ScannedSeries[]>();
  const singleOf = ({ device, series }: Search): readonly ScannedSeries[] => {
    const one = request.seriesOf(device)[series] as ScannedSeries;
    if (!singles.has(one)) singles.set(one, [one]);
    return singles.get(one) as readonly ScannedSeries[];
  };
  for (let span = FIRST_SPAN, { to } = range; to >= range.from; to -= span, span *= SPAN_GROWTH) {
    const open = all.filter(({ value }) => value === undefined);
    if (open.length === 0) return;
    const batches = reader.scan({
      devices: open.map(({ device }) => request.devices[device] as string),
      seriesOf: (at) => singleOf(open[at] as Search),
      range: intersectRanges(range, { from: to - span + 1n, to }),
      descending: true,
      maxRows: 1,
      signal,
    }) as AsyncGenerator<ScanBatch>;
    for await (const batch of batches)
      for (let run = 0; run < batch.runs.count; run++) {
        const search = open[batch.runs.ids[run] as number] as Search;
        if (search.value !== undefined) continue;
        const row = batch.runs.from[run] as number;
        search.base = batch.times.base;
        search.offset = batch.times.offsets[row] as number;
        search.value = valueAt(columnAt(batch, 0), row) as Value;
      }
  }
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
