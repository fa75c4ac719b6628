/*
 * Reads many devices source by source: pack after pack, and the rows in memory. Only the devices whose sources must be
 * merged are copied and sorted, and only those with much data are read one at a time.
 */

import { DecodeBuffer, decodedBytesOf } from "@ringtide/tsfile";
import { addCounts, type BlockCounts } from "../reads.ts";
import type { ScanBatch, ScanRequest } from "../scans.ts";
import { MAX_DEVICE_BYTES } from "./block-reader.ts";
import { type CapturedDevice, type ReadableReplica, requiredOf } from "./device-queue.ts";
import { FileLayer, type ScanTools } from "./file-layer.ts";
import { HiddenPoints, type Selected } from "./hidden-points.ts";
import { LogLayer } from "./log-layer.ts";
import { MemoryLayer } from "./memory-layer.ts";
import { findOverlaps } from "./overlaps.ts";
import { mergeRuns, RunCollector, reverseRuns } from "./run-collector.ts";
import type { ScannedFile } from "./scanned-file.ts";
import { isOutput, type Layer, SourcePass, type Steps, stepsOf } from "./source-pass.ts";

/** A slice is a number of devices that are captured together. */
export const SLICE_DEVICES = 4096;
/** The rows that are merged at a time. */
const MERGED_BYTES = 4 * 1024 * 1024;
/** A merge aims at this share of that, by the size of the previous one. */
const MERGED_SHARE = 3 / 4;
const MERGE_GROWTH = 8;
const FIRST_MERGED_DEVICES = 256;
/** If a filter or statistics could spare blocks, a device is read by itself once its merge has this size. */
const MAX_SPARED_BYTES = 128 * 1024;
const FLEET_SHARE = 1 / 16;
const MAX_ROWS_IN_MEMORY = 2048;
const VALUE_BYTES = 8;

/** True for so many devices that looking at all buffered rows costs less than following the chain of each. */
export function isFleet({ state }: ReadableReplica, devices: number): boolean {
  return devices >= FLEET_SHARE * state.schema.deviceCount;
}

/** Such a device is read by itself. */
export function hasMuchInMemory({ inMemory, series }: CapturedDevice): boolean {
  let rows = 0;
  let bytes = 0;
  for (const source of inMemory) {
    rows += source.rows;
    const columns = Math.min(series.length, source.seriesIds.length);
    for (let column = 0; column < columns; column++) bytes += source.decodedBytes(column);
    bytes += (series.length - columns) * source.rows * VALUE_BYTES;
  }
  return rows > MAX_ROWS_IN_MEMORY || bytes > MAX_DEVICE_BYTES;
}

/**
 * Reads all devices of a request from one state, in no order, and with no object for a device. Returns the positions of
 * those that it has left out, because their rows must be merged or are not all in the memtables' logs.
 */
export function* scanFleet(replica: ReadableReplica, request: ScanRequest, tools: ScanTools): Steps<Uint32Array> {
  const { range } = request;
  const selected = yield* HiddenPoints.ofRequest(replica, request);
  const { selection } = selected;
  // The log gives each row to one position.
  if (selection.nextListing !== undefined) return selection.requested;
  const isInPlace = new Uint8Array(selection.deviceIds.length).fill(1);
  const layers: Layer[] = replica
    .files()
    .flatMap((file) => (file.mayHaveTimes(range) ? new FileLayer(file, tools) : []));
  for (const memtable of [...replica.flushing(), replica.state.memtable]) {
    const { minTime, maxTime } = memtable;
    if (minTime !== undefined && maxTime !== undefined && minTime <= range.to && maxTime >= range.from)
      layers.push(new LogLayer(memtable, selected, isInPlace));
  }
  yield* findOverlaps(selection, request, layers, isInPlace);
  // A caller allocates its state for devices as they come. The order that has more runs then finds it sequentially.
  const isMemoryFirst = replica.state.memtable.buffers.rowsPerBuffer > layers.length - 1;
  const inOrder = isMemoryFirst ? [...layers.slice(-1), ...layers.slice(0, -1)] : layers;
  yield* new SourcePass(selected, request, isInPlace.slice()).read(inOrder);
  return positionsOf(isInPlace, 0);
}

/** Reads some devices that were captured together with these files. */
export function* scanSlice(
  all: readonly CapturedDevice[],
  files: readonly ScannedFile[],
  request: ScanRequest,
  tools: ScanTools,
  memory: MergeMemory,
): Steps {
  const needed = all.filter(({ at }) => request.needsDevice?.(at) !== false);
  const { small = [], large = [] } = Object.groupBy(needed, (device) => (hasMuchInMemory(device) ? "large" : "small"));
  const selected = HiddenPoints.ofDevices(small);
  const isInPlace = new Uint8Array(small.length).fill(1);
  const layers = [...files.map((file) => new FileLayer(file, tools)), new MemoryLayer(small, isInPlace)];
  yield* findOverlaps(selected.selection, request, layers, isInPlace);
  yield* new SourcePass(selected, request, isInPlace.slice()).read(layers);
  const unmerged = yield* new Merger(selected, request, layers, memory).read(positionsOf(isInPlace, 0));
  for (const device of [...large, ...unmerged.map((at) => small[at] as CapturedDevice)])
    yield* stepsOf(tools.scanAlone(device, files, request));
}

/** The positions that have this flag. */
export function positionsOf(flags: Uint8Array, flag: 0 | 1): Uint32Array {
  const positions: number[] = [];
  for (let at = flags.indexOf(flag); at >= 0; at = flags.indexOf(flag, at + 1)) positions.push(at);
  return new Uint32Array(positions);
}

/** What the merges of a scan pass on from slice to slice. */
export class MergeMemory {
  readonly collector = new RunCollector();
  readonly buffer = new DecodeBuffer();
  /** How many devices probably fit. */
  devices = FIRST_MERGED_DEVICES;
}

/** Copies the rows of some devices from all layers, oldest first, and merges them. */
class Merger {
  /** The positions of the devices that have too many rows for that. */
  readonly #large: number[] = [];
  readonly #selected: Selected;
  readonly #request: ScanRequest;
  readonly #layers: readonly Layer[];
  readonly #memory: MergeMemory;
  readonly #maxDeviceBytes: number;
  /** The position in the selection of each position in the request. */
  readonly #positions = new Map<number, number>();
  readonly #bytes: Float64Array;

  constructor(selected: Selected, request: ScanRequest, layers: readonly Layer[], memory: MergeMemory) {
    this.#memory = memory;
    this.#selected = selected;
    this.#request = request;
    this.#layers = layers;
    this.#bytes = new Float64Array(selected.selection.requested.length);
    const maySpare = (request.statistics ?? request.needsBlock ?? request.maxRows) !== undefined;
    this.#maxDeviceBytes = maySpare ? MAX_SPARED_BYTES : MAX_DEVICE_BYTES;
  }

  /** Reads as many devices at a time as fit into memory. Returns those that it has left out, because they are large. */
  *read(positions: Uint32Array): Steps<readonly number[]> {
    for (let next = 0; next < positions.length; ) {
      const some = positions.subarray(next, next + this.#memory.devices);
      const bytes = yield* this.#readSome(some);
      if (bytes !== undefined) next += some.length;
      const growth =
        bytes === undefined ? 1 / MERGE_GROWTH : Math.min(MERGE_GROWTH, (MERGED_SHARE * MERGED_BYTES) / bytes);
      this.#memory.devices = Math.ceil(some.length * growth);
    }
    return this.#large;
  }

  /** Returns the memory of the rows. It is undefined, and there is no result, if it must be called with fewer devices. */
  *#readSome(positions: Uint32Array): Steps<number | undefined> {
    const { devices, seriesOf, range, signal, needsDevice, blocks, descending } = this.#request;
    const isRead = new Uint8Array(this.#bytes.length);
    for (const at of positions) {
      this.#positions.set(this.#selected.selection.requested[at] as number, at);
      if (this.#bytes[at] === Number.POSITIVE_INFINITY) continue;
      isRead[at] = 1;
      this.#bytes[at] = 0;
    }
    const counts: BlockCounts | undefined = blocks && { inRange: 0, decoded: 0, rows: 0, files: new Set() };
    const request = { devices, seriesOf, range, signal, needsDevice, blocks: counts };
    const largeBefore = this.#large.length;
    for (const step of new SourcePass(this.#selected, request, isRead).read(this.#layers)) {
      if (isOutput(step)) this.#add(step as ScanBatch, isRead);
      yield isOutput(step) ? undefined : step;
      // The blocks of a large device are counted when it is read by itself, so they must not be among these counts.
      const hasWrongCounts = counts !== undefined && this.#large.length > largeBefore;
      if (!hasWrongCounts && (this.#memory.collector.sizeBytes <= MERGED_BYTES || positions.length === 1)) continue;
      this.#memory.collector.take();
      return undefined;
    }
    if (blocks !== undefined && counts !== undefined) addCounts(counts, blocks);
    const { sizeBytes } = this.#memory.collector;
    const eras = this.#memory.collector.take();
    for (const batch of descending === true ? eras.reverse() : eras) {
      this.#memory.buffer.clear();
      const merged = mergeRuns(
        batch,
        (device) => isRead[this.#positions.get(device) as number] === 1,
        this.#memory.buffer,
      );
      yield merged.rows === 0 ? undefined : descending === true ? reverseRuns(merged) : merged;
    }
    return sizeBytes;
  }

  #add(batch: ScanBatch, isRead: Uint8Array): void {
    const { count, ids, from, to } = batch.runs;
    const series = requiredOf(this.#request.seriesOf(ids[0] as number));
    const rowBytes = decodedBytesOf(batch) / batch.rows;
    for (let run = 0; run < count; run++) {
      const at = this.#positions.get(ids[run] as number) as number;
      if (isRead[at] === 0) continue;
      (this.#bytes[at] as number) += rowBytes * ((to[run] as number) - (from[run] as number));
      if ((this.#bytes[at] as number) <= this.#maxDeviceBytes)
        this.#memory.collector.add(ids[run] as number, series, batch, from[run] as number, to[run] as number);
      else {
        this.#bytes[at] = Number.POSITIVE_INFINITY;
        isRead[at] = 0;
        this.#large.push(at);
      }
    }
    this.#memory.collector.copyPending();
  }
}
