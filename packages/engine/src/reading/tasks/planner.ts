import { type Clock, Pacer } from "@ringtide/common";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { TimeRange } from "../../api.ts";
import type { DataFile } from "../../files/data-file.ts";
import { captureDevice, DeviceQueue, type ReadableReplica } from "../../scanning/device-queue.ts";
import { IndexLocations } from "../../scanning/index-locations.ts";
import { hasManyRowsInMemory, isForCache } from "../../scanning/scan-devices.ts";
import type { DevicesRequest, FleetCosts, FleetTask, ScanPlanner, SlicedRead, SlicedRequest } from "../../scans.ts";
import type { Device } from "../../schema/schema.ts";
import type { DeviceSnapshot, ReadLimits } from "../eras.ts";
import { type IndexedDevice, isNeeded, SlicedDevices } from "./sliced-read.ts";
import { TaskWriter } from "./task-writer.ts";

interface PlannerOptions extends ReadableReplica {
  readonly limits: ReadLimits;
  readonly clock: Clock;
  readonly snapshotOf: (device: Device | undefined) => DeviceSnapshot<DataFile>;
}

/** Planning goes on for as long as the scan does, so it yields often enough for writes not to notice it. */
const STRETCH_MS = 0.2;
const DEVICES_PER_STEP = 32;
/** A task of a fleet ends when its rows from memory have this size. */
const MAX_TASK_BYTES = 2 * 1024 * 1024;
/** The cost of finding a device in a file, in values. */
const LOOKUP_VALUES = 32;
/** A device with more values in a file probably has blocks with statistics, of which each replaces many values. */
const PACKED_VALUES = 128;
const VALUES_PER_STATISTICS = 64;

export function scanPlanner(options: PlannerOptions): ScanPlanner {
  return {
    newTask: () => new TaskWriter(options.limits, { from: MIN_TIME, to: MAX_TIME }, "device"),
    capture: (request) => capture(options, request),
    fleetTasks: (request, costs, skipped) => {
      const devices = request.devices.length;
      const values = valuesPerDevice(options, request, costs);
      if (values * devices < costs.taskValues || values < costs.resultValues || isForCache(options, request))
        return undefined;
      const tasks = Math.ceil(((values + costs.resultValues) * devices) / costs.taskValues);
      return fleetTasks(options, request, Math.ceil(devices / tasks), skipped);
    },
  };
}

async function capture(options: PlannerOptions, request: SlicedRequest): Promise<SlicedRead> {
  const { range } = request;
  const pacer = new Pacer(options.clock, STRETCH_MS);
  const devices: IndexedDevice[] = [];
  for (const at of request.devices.keys()) {
    const device = captureDevice(options, request as DevicesRequest, at);
    const { id } = device;
    const files = options.files();
    const inRange = files.filter((file) => file.mayHaveTimes(range));
    const indexes = await Promise.all(inRange.map((file) => file.blocksOf(id)));
    const inFiles = indexes.flatMap((blocks, i) =>
      blocks === undefined ? [] : [{ file: inRange[i] as DataFile, blocks }],
    );
    devices.push({ device, inFiles });
    if (pacer.isDue) await pacer.pace();
  }
  return new SlicedDevices(request, devices, pacer);
}

/** Estimates the work for an average device from the totals of the files, without reading an index. */
function valuesPerDevice({ state, files }: PlannerOptions, request: DevicesRequest, costs: FleetCosts): number {
  const { seriesCount, deviceCount } = state.schema;
  if (request.devices.length === 0 || seriesCount === 0) return 0;
  const wantedShare = Math.min(1, (request.seriesOf(0).length * deviceCount) / seriesCount);
  let total = 0;
  for (const file of files()) {
    // A damaged file may have no totals. It fails the scan later, if the scan needs it.
    if (file.isDamaged || !file.mayHaveTimes(request.range)) continue;
    const values = (file.record.points / deviceCount) * wantedShare * shareOfTimes(file, request.range);
    total +=
      LOOKUP_VALUES +
      (costs.usesStatistics ? Math.min(values, PACKED_VALUES + values / VALUES_PER_STATISTICS) : values);
  }
  return total;
}

function shareOfTimes({ minTime, maxTime }: DataFile, { from, to }: TimeRange): number {
  const covered = (to < maxTime ? to : maxTime) - (from > minTime ? from : minTime) + 1n;
  return Number(covered) / Number(maxTime - minTime + 1n);
}

/** Hands out the devices in the order of the files, so that each task reads its own part of every file. */
async function* fleetTasks(
  options: PlannerOptions,
  request: DevicesRequest,
  taskDevices: number,
  skipped: (device: number) => void,
): AsyncGenerator<FleetTask> {
  const { range, signal } = request;
  const pacer = new Pacer(options.clock, STRETCH_MS);
  const queue = await DeviceQueue.of(options, request, pacer);
  const locations = new IndexLocations(queue.deviceIds);
  while (!queue.isEmpty) {
    signal.throwIfAborted();
    const all = options.files();
    const files = all.filter((file) => file.mayHaveTimes(range));
    locations.moveTo(queue.position, files.length);
    await locations.load(files, pacer);
    const task = new TaskWriter(options.limits, range, "file");
    const places = files.map((file) => ({ number: task.numberOf(file), rangeOf: locations.in(file) }));
    const devices: number[] = [];
    const end = Math.min(queue.position + taskDevices, locations.end);
    // The rows in memory fit these files only until a flush or a compaction ends.
    while (!queue.isEmpty && queue.position < end && task.sizeBytes < MAX_TASK_BYTES && options.files() === all) {
      const device = queue.take();
      if (!locations.knows(device) || hasManyRowsInMemory(device)) skipped(device.at);
      else {
        devices.push(device.at);
        task.beginDevice(device, range);
        for (const { number, rangeOf } of places) {
          const index = rangeOf(device.position);
          if (index !== undefined) task.addIndexRange(number, index);
        }
        for (const source of device.inMemory) if (isNeeded(source, device, range)) task.addInMemory(device, source);
        task.endDevice();
      }
      if (queue.position % DEVICES_PER_STEP === 0 && pacer.isDue) await pacer.pace();
    }
    if (devices.length > 0) yield { task, devices };
  }
}
