import { type Clock, Pacer } from "@ringtide/common";
import { type Column, DataType, seriesTypeOf, type Value, valueAs, valueAt } from "@ringtide/tsfile";
import type { PieceRequest, ScannedSeries, SeriesPiece } from "../api.ts";
import type { ReadableReplica } from "../scanning/device-queue.ts";
import { type CapturedDevice, captureDevice, NO_ID, storedTimesOf } from "../scanning/device-queue.ts";
import type { ScanTools } from "../scanning/file-layer.ts";
import { isFleet } from "../scanning/fleet-scan.ts";
import { searchLastPoints } from "../scanning/last-of-devices.ts";
import { readLastRows } from "../scanning/last-rows.ts";
import { runSteps, type Steps } from "../scanning/source-pass.ts";
import type { DevicesRequest, LastVisitor, ScanBatch, ScanCosts, ScanOutput, ScanPart, ScanRequest } from "../scans.ts";
import type { Wanted } from "../sources/source.ts";
import type { ReadLimits } from "./eras.ts";
import type { LastValues } from "./last.ts";
import { seriesPieces } from "./pieces.ts";
import { forEachSlice, scan, scanTools } from "./scan.ts";
import { ScanSplitter } from "./tasks/split.ts";

/** The last points of up to this many devices are cached by device. Those of more would evict the indexes. */
export const CACHED_LAST_DEVICES = 256;
/** The size of a slice whose last points are searched together; see `forEachSlice`. */
const LAST_LOOKUPS = 8192;

export interface ReaderOptions extends ReadableReplica {
  readonly lastValues: LastValues;
  readonly limits: ReadLimits;
  readonly clock: Clock;
}

/** Serves the reads of a replica. `EngineReader` documents each call. */
export class Reader {
  readonly #options: ReaderOptions;

  constructor(options: ReaderOptions) {
    this.#options = options;
  }

  scan(request: ScanRequest): AsyncGenerator<ScanOutput> {
    return scan(this.#options, request, this.#options.limits, new Pacer(this.#options.clock));
  }

  fileStarts(range: ScanRequest["range"]): readonly bigint[] {
    const files = this.#options.files().filter((file) => !file.isDamaged && file.mayHaveTimes(range));
    return files.map(({ minTime }) => minTime);
  }

  storedTimes(): ScanRequest["range"] | undefined {
    return storedTimesOf(this.#options);
  }

  split(request: ScanRequest, costs: ScanCosts): Promise<AsyncIterable<ScanPart> | undefined> | undefined {
    return new ScanSplitter(this.#options, request, costs).split();
  }

  async last(request: DevicesRequest, visitor: LastVisitor): Promise<void> {
    const options = this.#options;
    const { lastValues } = options;
    const { devices, signal } = request;
    const pacer = new Pacer(options.clock);
    const left =
      devices.length <= CACHED_LAST_DEVICES ? devices.keys() : await this.#lastOfMany(request, visitor, pacer);
    for (const listings of Map.groupBy(left, (at) => devices[at]).values()) {
      if (pacer.isDue) await pacer.pace();
      signal.throwIfAborted();
      if (listings.every((at) => visitor.skips?.(at))) continue;
      const captured = listings.map((at) => captureDevice(options, request, at));
      const first = captured[0] as CapturedDevice;
      const snapshot = {
        deviceId: first.id,
        files: options.files(),
        inMemory: first.inMemory,
        deletions: first.deletions,
      };
      const wanted = captured.length === 1 ? first.wanted : captured.flatMap((device) => device.wanted);
      const points =
        first.id === NO_ID ? [] : (lastValues.cached(snapshot, wanted) ?? (await lastValues.of(snapshot, wanted)));
      let next = 0;
      for (const { at, series, from } of captured)
        for (let i = 0; i < series.length; i++) {
          const point = points[next++];
          if (point !== undefined && point.time >= from)
            visitor.point(at, i, point.time, valueAs(point.value, (series[i] as ScannedSeries).type));
        }
    }
  }

  /** Returns the positions of the devices that must be read one at a time. */
  async #lastOfMany(request: DevicesRequest, visitor: LastVisitor, pacer: Pacer): Promise<readonly number[]> {
    const options = this.#options;
    const tools = scanTools(options.limits, pacer);
    const batches = runSteps(lastOfMany(options, request, visitor, tools), pacer, request.signal);
    let next = await batches.next();
    for (; next.done !== true; next = await batches.next()) visitRows(visitor, next.value as ScanBatch);
    return next.value;
  }

  /** A device may expire while it is read, so a series that does not exist is empty. */
  pieces(request: PieceRequest): AsyncGenerator<SeriesPiece> {
    const { device, measurement, range, signal } = request;
    const { state, files, limits, clock } = this.#options;
    const type = seriesTypeOf(state.schema.find(device, measurement) ?? { type: DataType.DOUBLE });
    const read = { devices: [device], seriesOf: () => [{ measurement, type }], range, signal };
    const { id, wanted, inMemory, deletions } = captureDevice(this.#options, read, 0, true);
    const snapshot = { deviceId: id, files: id === NO_ID ? [] : files(), inMemory, deletions };
    return seriesPieces(snapshot, wanted[0] as Wanted, request, limits, new Pacer(clock));
  }
}

/** Yields whole rows, and passes the points of the other devices to the visitor. Returns those that remain. */
function* lastOfMany(
  replica: ReadableReplica,
  request: DevicesRequest,
  visitor: LastVisitor,
  tools: ScanTools,
): Steps<readonly number[]> {
  const withoutRow = isFleet(replica, request.devices.length)
    ? yield* readLastRows(replica, request, visitor, tools)
    : undefined;
  const left: number[] = [];
  if (withoutRow?.length === 0) return left;
  yield* forEachSlice(replica, request, tools, withoutRow, LAST_LOOKUPS, function* (slice, files, own) {
    left.push(...(yield* searchLastPoints(slice, files, request, visitor, own)));
  });
  return left;
}

/** Each run is one row, with a value for each series unless the visitor takes partial rows. */
function visitRows(visitor: LastVisitor, batch: ScanBatch): void {
  if (visitor.rows !== undefined) {
    visitor.rows(batch);
    return;
  }
  const { runs, times, columns } = batch;
  let offset = -1;
  let time = 0n;
  for (let run = 0; run < runs.count; run++) {
    const row = runs.from[run] as number;
    if (times.offsets[row] !== offset) {
      offset = times.offsets[row] as number;
      time = times.base + BigInt(offset);
    }
    for (let series = 0; series < columns.length; series++)
      visitor.point(runs.ids[run] as number, series, time, valueAt(columns[series] as Column, row) as Value);
  }
}
