/* The source of the pipeline: scans devices, aligns them by time where the query needs that, and filters their rows. */

import { assert } from "@ringtide/common";
import { type LastVisitor, oneRun, type ScanBatch, type ScanRequest, type StatisticsBatch } from "@ringtide/engine";
import {
  type ColumnBatch,
  columnFromValues,
  EMPTY_STATISTICS,
  eraOf,
  rowNumbers,
  takeRows,
  type Value,
} from "@ringtide/tsfile";
import { projectColumns } from "../../columns.ts";
import { mergeByTime } from "../../operators/merge.ts";
import type { ReplicaContext, ScanContext } from "../resolve.ts";
import { type Surroundings, scanHeld } from "./held-scan.ts";
import { scanWithLookBack } from "./look-back.ts";
import { scanWithMargins } from "./meter-margins.ts";
import { addRowMarker, forRowMarker } from "./row-marker.ts";
import type { AlignedDevices, ByDevice, FilteredBatch, Shape, TagLookup } from "./shapes.ts";

/** Batches and hints identify a device by its position in `paths`. */
export interface DeviceScan
  extends Pick<
    ScanRequest,
    "range" | "descending" | "maxRows" | "needsDevice" | "needsPack" | "isUnordered" | "statistics"
  > {
  readonly paths: readonly string[];
  /** See `DeviceList`. */
  readonly ids?: Uint32Array | undefined;
  /** Either all have a filter, or none has. One with aligned devices is the only one. */
  readonly shapes: ByDevice<Shape>;
  readonly tagOf?: TagLookup | undefined;
  /** See `HeldScan`. */
  readonly surroundings?: Surroundings | undefined;
}

/** Yields the rows that pass the filter, with a column for each selected series. See `EngineReader.scan`. */
export function scanDevices(context: ScanContext, scan: DeviceScan): AsyncGenerator<FilteredBatch | StatisticsBatch> {
  const { held, onlyLastBefore, meters, pathTags } = context.fragment;
  if (held !== undefined) return scanHeld(context, { ...scan, shapes: scan.shapes.slice() }, held);
  const { aligned, filter } = scan.shapes.at(0) ?? {};
  const request = requestOf(context, scan);
  if (meters !== undefined && aligned === undefined)
    return scanWithMargins(context, request, scan.shapes.slice(), meters);
  if (onlyLastBefore !== undefined && aligned === undefined) return scanWithLookBack(context, request, onlyLastBefore);
  const stored = aligned === undefined ? context.reader.scan(request) : alignByTime(context, aligned, request);
  const batches = pathTags?.rowMarker === undefined ? stored : addRowMarker(stored, scan.shapes, request.statistics);
  return filter === undefined ? batches : filterBatches(batches, scan);
}

/** Like `scanDevices`, without statistics. */
export function scanRows(context: ScanContext, scan: Omit<DeviceScan, "statistics">): AsyncGenerator<FilteredBatch> {
  return scanDevices(context, scan) as AsyncGenerator<FilteredBatch>;
}

export function requestOf({ signal, fragment }: ScanContext, scan: DeviceScan): ScanRequest {
  const { range, descending, needsDevice } = scan;
  const aligned = scan.shapes.at(0)?.aligned;
  const { paths, shapes } = aligned ?? scan;
  // The rows around a range are read in time order, and the marker's values are not those of a pack.
  const needsOrder = (fragment.held ?? fragment.meters ?? fragment.onlyLastBefore) !== undefined;
  const isUnordered = scan.isUnordered === true && !needsOrder && paths.length > 1;
  const isFiltered = scan.shapes.at(0)?.filter !== undefined;
  return {
    devices: (aligned === undefined ? scan.ids : undefined) ?? paths,
    seriesOf: (device) => (shapes.at(device) as Shape).stored,
    range,
    signal,
    isUnordered,
    descending,
    needsDevice,
    needsPack: isUnordered && fragment.pathTags?.rowMarker === undefined ? scan.needsPack : undefined,
    maxRows: isFiltered ? undefined : scan.maxRows,
    statistics: isFiltered ? undefined : scan.statistics && forRowMarker(scan.statistics, fragment),
    // A filter over aligned devices is not theirs: one device's statistics cannot rule out a row.
    needsBlock: shapes.at(0)?.filter && ((device, block) => shapes.at(device)?.filter?.needsBlock(block) !== false),
  };
}

async function* filterBatches(
  batches: AsyncIterable<ScanBatch | StatisticsBatch>,
  { shapes, tagOf }: DeviceScan,
): AsyncGenerator<FilteredBatch> {
  for await (const batch of batches) {
    assert(batch.kind === "rows", "a scan with a filter returns no statistics");
    const result = shapes.at(batch.runs.ids[0] as number)?.filter?.apply(batch, tagOf);
    const passing = result instanceof Promise ? await result : result;
    if (passing !== undefined) yield passing;
  }
}

async function* alignByTime(
  context: ScanContext,
  aligned: AlignedDevices,
  { range, descending = false, maxRows }: ScanRequest,
): AsyncGenerator<ScanBatch> {
  const { budget, pacer } = context;
  const streams = aligned.shapes.map((shape, at) => {
    const scan = { paths: [aligned.paths[at] as string], shapes: [shape], range, descending, maxRows };
    const types = shape.series.slice(0, shape.selected).map(({ type }) => type);
    return { types, batches: maxRows === undefined ? scanRows(context, scan) : firstRows(context, scan, maxRows) };
  });
  for await (const merged of mergeByTime(streams, { descending, budget, pacer })) {
    const { rows, times, columns } = projectColumns(merged, aligned.columns);
    assert(times !== undefined, "aligned rows have times");
    yield { kind: "rows", rows, times, columns, runs: oneRun(0, 0, rows), series: undefined };
  }
}

/** A partial batch is copied, because the merge keeps one batch of each device, and a slice would retain all of it. */
async function* firstRows(context: ScanContext, scan: DeviceScan, maxRows: number): AsyncGenerator<ColumnBatch> {
  let remaining = maxRows;
  for await (const batch of scanRows(context, scan)) {
    yield batch.rows <= remaining ? batch : takeRows(batch, rowNumbers(0, remaining));
    remaining -= batch.rows;
    if (remaining <= 0) return;
  }
}

/**
 * Like `scanDevices`, but reads only the last point of each series, and passes them to `add`: the latest row of each
 * device, and its earlier points if the scan takes statistics. Yields the scan of the devices with points after the range.
 */
export async function* scanLastPoints(
  context: ReplicaContext,
  scan: DeviceScan,
  add: (batch: FilteredBatch | StatisticsBatch) => void,
): AsyncGenerator<FilteredBatch | StatisticsBatch> {
  const points = new LastPoints(scan, add);
  await context.reader.last(requestOf(context, scan), points);
  const unread = points.finish();
  if (unread.length === 0) return;
  const deviceAt = (at: number): number => unread[at] as number;
  const { statistics, needsDevice } = scan;
  const rest: DeviceScan = {
    ...scan,
    paths: unread.map((device) => scan.paths[device] as string),
    ids: undefined,
    needsPack: undefined,
    shapes: unread.map((device) => scan.shapes.at(device) as Shape),
    needsDevice: needsDevice && ((at) => needsDevice(deviceAt(at))),
    statistics: statistics && { ...statistics, takesSeries: (at, one) => statistics.takesSeries(deviceAt(at), one) },
  };
  for await (const batch of scanDevices(context, rest)) {
    if (batch.kind === "statistics")
      yield { kind: "statistics", entries: batch.entries.map((one) => ({ ...one, device: deviceAt(one.device) })) };
    else {
      const { rows, times, columns, series, runs } = batch;
      const ids = runs.ids.subarray(0, runs.count).map(deviceAt);
      yield {
        kind: "rows",
        rows,
        times,
        columns,
        series,
        runs: { count: runs.count, ids, from: runs.from, to: runs.to },
      };
    }
  }
}

/** Last points are passed on when they have this many values, or characters of text. */
const MAX_LAST_VALUES = 16_384;

interface ShapeRows {
  readonly devices: number[];
  readonly offsets: number[];
  readonly columns: readonly (Value | undefined)[][];
}

/** Collects last points into batches. */
class LastPoints implements LastVisitor {
  readonly #scan: DeviceScan;
  readonly #emit: (batch: FilteredBatch | StatisticsBatch) => void;
  readonly rows = (batch: ScanBatch): void => this.#emit(batch);
  readonly takesPartialRows: boolean;
  readonly #unread: number[] = [];
  /** The points of the current device, by series. */
  readonly #times: (bigint | undefined)[] = [];
  readonly #values: Value[] = [];
  #device = -1;
  #latest = 0n;
  /** What has not been passed on. The rows are in the era at `#base`. */
  readonly #rows = new Map<Shape, ShapeRows>();
  #entries: StatisticsBatch["entries"][number][] = [];
  #base = 0n;
  #size = 0;

  constructor(scan: DeviceScan, emit: (batch: FilteredBatch | StatisticsBatch) => void) {
    this.#scan = scan;
    this.#emit = emit;
    this.takesPartialRows = scan.statistics === undefined;
  }

  point(device: number, series: number, time: bigint, value: Value): void {
    if (device !== this.#device) {
      this.#endDevice();
      this.#device = device;
      this.#latest = time;
    } else if (time > this.#latest) this.#latest = time;
    this.#times[series] = time;
    this.#values[series] = value;
    if (typeof value === "string") this.#size += value.length;
  }

  /** Returns the devices whose points were left out, because some are after the range. */
  finish(): readonly number[] {
    this.#endDevice();
    this.#flush();
    return this.#unread;
  }

  #endDevice(): void {
    if (this.#device < 0) return;
    if (this.#latest > this.#scan.range.to) this.#unread.push(this.#device);
    else {
      this.#addLatestRow();
      if (this.#scan.statistics !== undefined) this.#addEarlierPoints();
    }
    this.#times.fill(undefined);
    if (this.#size >= MAX_LAST_VALUES) this.#flush();
  }

  #addLatestRow(): void {
    const base = eraOf(this.#latest);
    if (base !== this.#base) this.#flush();
    this.#base = base;
    const shape = this.#scan.shapes.at(this.#device) as Shape;
    let rows = this.#rows.get(shape);
    if (rows === undefined) {
      rows = { devices: [], offsets: [], columns: shape.series.map(() => []) };
      this.#rows.set(shape, rows);
    }
    rows.devices.push(this.#device);
    rows.offsets.push(Number(this.#latest - base));
    for (let series = 0; series < rows.columns.length; series++)
      rows.columns[series]?.push(this.#times[series] === this.#latest ? this.#values[series] : undefined);
    this.#size += rows.columns.length;
  }

  /** A row for each time would grow with the square of a device's series. */
  #addEarlierPoints(): void {
    for (let series = 0; series < this.#times.length; series++) {
      const time = this.#times[series];
      if (time === undefined || time === this.#latest) continue;
      const base = eraOf(time);
      const offset = Number(time - base);
      const last = this.#values[series];
      const statistics = { ...EMPTY_STATISTICS, count: 1, firstTime: offset, lastTime: offset, first: last, last };
      this.#entries.push({ device: this.#device, series, base, statistics });
    }
  }

  #flush(): void {
    for (const [{ series }, { devices, offsets, columns }] of this.#rows) {
      const rows = devices.length;
      this.#emit({
        kind: "rows",
        rows,
        times: { base: this.#base, offsets: new Float64Array(offsets) },
        columns: series.map(({ type }, at) => columnFromValues(type, columns[at] ?? [])),
        runs: { count: rows, ids: new Uint32Array(devices), from: rowNumbers(0, rows), to: rowNumbers(1, rows + 1) },
        series: undefined,
        isCopy: true,
      });
    }
    if (this.#entries.length > 0) this.#emit({ kind: "statistics", entries: this.#entries });
    this.#rows.clear();
    this.#entries = [];
    this.#size = 0;
  }
}
