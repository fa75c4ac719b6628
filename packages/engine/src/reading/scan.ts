/* Chooses between the two access methods of a scan: file after file, or device after device. */

import type { Pacer } from "@ringtide/common";
import type { DataFile } from "../files/data-file.ts";
import { captureDevice, DeviceQueue, type ReadableReplica } from "../scanning/device-queue.ts";
import { FleetScan, STEP_LOOKUPS } from "../scanning/fleet-scan.ts";
import { IndexLocations } from "../scanning/index-locations.ts";
import type { DevicesRequest, ScanOutput, ScanRequest } from "../scans.ts";
import { scanOneDevice } from "./device-scan.ts";
import type { DeviceSnapshot, ReadLimits } from "./eras.ts";

/** A few devices with many points each are read one at a time, because that caches their summaries and decoded columns. */
const FEW_DEVICES = 1000;
const MANY_POINTS = 20_000;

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

async function* scanMany(
  replica: ReadableReplica,
  request: ScanRequest,
  limits: ReadLimits,
  pacer: Pacer,
): AsyncGenerator<ScanOutput> {
  const { range, signal } = request;
  signal.throwIfAborted();
  if (range.from > range.to) return;
  const queue = await DeviceQueue.of(replica, request, pacer);
  if (hasFewLongDevices(replica, request)) {
    while (!queue.isEmpty) {
      const files = replica.files();
      for (const device of queue.takeListings()) yield* scanOneDevice(device, files, request, limits, pacer);
    }
    return;
  }
  const fleet = new FleetScan(request, pacer);
  const locations = new IndexLocations(queue.deviceIds);
  while (!queue.isEmpty) {
    const all = replica.files();
    const files = all.filter((file) => file.mayHaveTimes(range));
    locations.moveTo(queue.position, files.length);
    await locations.load(files, pacer);
    const rangesOf = locations.inAll(files);
    fleet.beginRound(files);
    let pacedAt = 0;
    // The rows in memory fit these files only until a flush or a compaction ends.
    while (queue.position < locations.end && !fleet.isFull && replica.files() === all) {
      do {
        const device = queue.take();
        fleet.add(device, rangesOf(device));
      } while (queue.repeatsDevice);
      if (fleet.lookups - pacedAt < STEP_LOOKUPS) continue;
      pacedAt = fleet.lookups;
      if (pacer.isDue) await pacer.pace();
    }
    yield* fleet.read();
    for (const device of fleet.largeDevices) yield* scanOneDevice(device, files, request, limits, pacer);
  }
}
