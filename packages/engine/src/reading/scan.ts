/* Chooses between the two access methods of a scan: source after source, or device after device. */

import { type Pacer, waitFor } from "@ringtide/common";
import type { DataFile } from "../files/data-file.ts";
import {
  type CapturedDevice,
  captureDevice,
  DeviceQueue,
  type ReadableReplica,
  storedTimesOf,
} from "../scanning/device-queue.ts";
import type { ScanTools } from "../scanning/file-layer.ts";
import { isFleet, MergeMemory, SLICE_DEVICES, scanFleet, scanSlice } from "../scanning/fleet-scan.ts";
import { IndexLocations } from "../scanning/index-locations.ts";
import { ReadBuffer } from "../scanning/range-reads.ts";
import { runSteps, type Steps, stepsOf } from "../scanning/source-pass.ts";
import type { DevicesRequest, ScanOutput, ScanRequest } from "../scans.ts";
import { scanOneDevice } from "./device-scan.ts";
import type { DeviceSnapshot, ReadLimits } from "./eras.ts";

/** A few devices with many points each are read one at a time, because that caches their summaries and decoded columns. */
const FEW_DEVICES = 1000;
const MANY_POINTS = 20_000;
/** One for each series and each source in memory, per device. They limit the memory of a slice, and the work of a step. */
const SLICE_LOOKUPS = 262_144;
const STEP_LOOKUPS = 512;

export function hasFewLongDevices(replica: ReadableReplica, { devices, range }: DevicesRequest): boolean {
  if (devices.length > FEW_DEVICES) return false;
  let points = 0;
  for (const file of replica.files()) if (file.mayHaveTimes(range)) points += file.pointsPerDevice;
  return points > MANY_POINTS;
}

/** See `ScanRequest.sharedState`. An entry lives as long as the caller keeps its key. */
const SHARED_STATES = new WeakMap<object, Omit<DeviceSnapshot<DataFile>, "deviceId">>();

/** See `EngineReader.scan`. */
export function scan(
  replica: ReadableReplica,
  request: ScanRequest,
  limits: ReadLimits,
  pacer: Pacer,
): AsyncGenerator<ScanOutput> {
  if (request.devices.length !== 1) return scanMany(replica, request, limits, pacer);
  const { sharedState, statistics, skipsDamaged = false } = request;
  const known = sharedState && SHARED_STATES.get(sharedState);
  const device = captureDevice(replica, request, 0, statistics === undefined && sharedState === undefined);
  const state = known ?? { files: replica.files(), inMemory: device.inMemory, deletions: device.deletions };
  if (sharedState !== undefined) SHARED_STATES.set(sharedState, state);
  device.inMemory = state.inMemory;
  device.deletions = state.deletions;
  const files = skipsDamaged ? state.files.filter((file) => !file.isDamaged) : state.files;
  return scanOneDevice(device, files, request, limits, pacer);
}

function scanMany(
  replica: ReadableReplica,
  request: ScanRequest,
  limits: ReadLimits,
  pacer: Pacer,
): AsyncGenerator<ScanOutput> {
  return runSteps(stepsOfMany(replica, request, scanTools(limits, pacer)), pacer, request.signal);
}

export function scanTools(limits: ReadLimits, pacer: Pacer): ScanTools {
  return {
    pacer,
    indexBuffer: new ReadBuffer(),
    bodyBuffer: new ReadBuffer(),
    entriesOf: (file, deviceIds) => file.entriesOf(deviceIds, pacer),
    scanAlone: (device, files, request) => scanOneDevice(device, files, request, limits, pacer),
  };
}

function* stepsOfMany(replica: ReadableReplica, request: ScanRequest, tools: ScanTools): Steps {
  const { devices, range, signal, isUnordered } = request;
  signal.throwIfAborted();
  const stored = storedTimesOf(replica) ?? range;
  if (range.from > range.to || range.to < stored.from || range.from > stored.to) return;
  const areLong = hasFewLongDevices(replica, request);
  const left =
    isUnordered === true && !areLong && isFleet(replica, devices.length)
      ? yield* scanFleet(replica, request, tools)
      : undefined;
  if (left?.length === 0) return;
  const memory = new MergeMemory();
  yield* forEachSlice(replica, request, tools, left, areLong ? 1 : SLICE_LOOKUPS, function* (slice, all, own) {
    const files = all.filter((file) => file.mayHaveTimes(range));
    if (areLong) for (const device of slice) yield* stepsOf(tools.scanAlone(device, files, request));
    else yield* scanSlice(slice, files, request, own, memory);
  });
}

/**
 * Captures the devices at these positions of the request, or all, a slice at a time in the order of the files. `read` gets
 * the files of the same moment, and tools that find the slice in them.
 */
export function* forEachSlice(
  replica: ReadableReplica,
  request: DevicesRequest,
  tools: ScanTools,
  positions: Uint32Array | undefined,
  maxLookups: number,
  read: (slice: readonly CapturedDevice[], files: readonly DataFile[], tools: ScanTools) => Steps,
): Steps {
  const queue = yield* waitFor(DeviceQueue.of(replica, request, tools.pacer, positions));
  const locations = new IndexLocations(queue.deviceIds);
  while (!queue.isEmpty) {
    const files = replica.files();
    locations.moveTo(queue.position, files.length);
    const end = Math.min(locations.end, queue.position + SLICE_DEVICES);
    const slice: CapturedDevice[] = [];
    // The rows in memory fit these files only until a flush or a compaction ends.
    for (let lookups = 0, pausedAt = 0; queue.position < end && lookups < maxLookups && replica.files() === files; ) {
      do {
        const device = queue.take();
        slice.push(device);
        lookups += 1 + device.series.length + device.inMemory.length;
      } while (queue.repeatsDevice);
      if (lookups - pausedAt < STEP_LOOKUPS) continue;
      pausedAt = lookups;
      yield;
    }
    const isOnlySlice = slice.length === queue.deviceIds.length;
    yield* read(slice, files, isOnlySlice ? tools : { ...tools, entriesOf: locations.finderFor(slice, tools.pacer) });
  }
}
