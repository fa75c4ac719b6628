import type { Pacer } from "@ringtide/common";
import type { ColumnBatch } from "@ringtide/tsfile";
import type { DataFile } from "../files/data-file.ts";
import type { DevicesRequest, DeviceVisitor } from "../scans.ts";
import { DeviceBlocks, type PlannedDevice } from "./device-blocks.ts";
import { DeviceIndexes } from "./device-indexes.ts";
import { type CapturedDevice, DeviceQueue, type ReadableReplica } from "./device-queue.ts";
import { IndexLocations } from "./index-locations.ts";

/** A run is a number of consecutive devices whose indexes are read together. These limit its memory and its pauses. */
const RUN_DEVICES = 512;
/** One for each wanted series and each file, per device. */
const RUN_LOOKUPS = 32_768;
const RUN_INDEX_BYTES = 1024 * 1024;
const RUN_BODY_BYTES = 1024 * 1024;
/** Decoded packs. Each serves many devices. */
const RUN_PACK_BYTES = 8 * 1024 * 1024;

/** A device with more than this is skipped: reading it by itself then adds little, and keeps memory bounded. */
const MAX_INDEX_BYTES = 128 * 1024;
const MAX_ROWS_IN_MEMORY = 2048;

/**
 * A request for a few devices with many points each skips them all. Reads of single devices cache their summaries and
 * decoded columns.
 */
const FEW_DEVICES = 1000;
const MANY_POINTS = 20_000;

/** A device of a run. Its indexes have the numbers [firstIndex, endIndex) in `DeviceIndexes`. */
interface RunDevice {
  readonly device: CapturedDevice;
  readonly firstIndex: number;
  readonly endIndex: number;
}

/**
 * Reads many devices by walking all data files side by side, each once and in its order. It costs a few large reads per
 * run of devices, and no promise per device. See `EngineReader.scanDevices`.
 */
export async function scanDevices(
  replica: ReadableReplica,
  request: DevicesRequest,
  visitor: DeviceVisitor,
  pacer: Pacer,
): Promise<void> {
  if (isForCache(replica, request)) {
    for (const at of request.devices.keys()) visitor.skipped(at);
    return;
  }
  const queue = await DeviceQueue.of(replica, request, pacer);
  const indexes = new DeviceIndexes(request);
  const blocks = new DeviceBlocks(indexes, request, visitor);
  const locations = new IndexLocations(queue.deviceIds);
  while (!queue.isEmpty) {
    if (pacer.isDue) await pacer.pace();
    request.signal.throwIfAborted();
    const files = replica.files().filter((file) => file.mayHaveTimes(request.range));
    locations.moveTo(queue.position, files.length);
    if (!files.every((file) => locations.has(file))) {
      // The list of files may change meanwhile.
      await locations.load(files, pacer);
      continue;
    }
    const run = nextRun(queue, files, locations, indexes, visitor);
    await indexes.load();
    for (let next = 0; next < run.length; ) {
      const planned: PlannedDevice[] = [];
      blocks.clear();
      for (; next < run.length && blocks.bodyBytes < RUN_BODY_BYTES; next++) {
        if (blocks.addedPackBytes >= RUN_PACK_BYTES) break;
        const { device, firstIndex, endIndex } = run[next] as RunDevice;
        const plan = blocks.plan(device, firstIndex, endIndex);
        if (plan === undefined) visitor.skipped(device.at);
        else planned.push(plan);
      }
      await blocks.load();
      if (!(await visitAll(planned, blocks, visitor, pacer))) return;
    }
  }
}

function isForCache(replica: ReadableReplica, { devices, range }: DevicesRequest): boolean {
  if (devices.length > FEW_DEVICES) return false;
  let points = 0;
  for (const file of replica.files()) if (file.mayHaveTimes(range)) points += file.pointsPerDevice;
  return points > MANY_POINTS;
}

function nextRun(
  queue: DeviceQueue,
  files: readonly DataFile[],
  locations: IndexLocations,
  indexes: DeviceIndexes,
  visitor: DeviceVisitor,
): RunDevice[] {
  const run: RunDevice[] = [];
  const rangesIn = files.map((file) => locations.in(file));
  indexes.clear();
  for (let taken = 0, lookups = 0; !queue.isEmpty && taken < RUN_DEVICES; taken++) {
    if (lookups >= RUN_LOOKUPS || indexes.sizeBytes >= RUN_INDEX_BYTES || queue.position === locations.end) break;
    const device = queue.take();
    lookups += device.wanted.length + files.length;
    const ranges = rangesIn.map((rangeOf) => rangeOf(device.position));
    let indexBytes = 0;
    let rows = 0;
    for (const range of ranges) indexBytes += range?.length ?? 0;
    if (indexBytes > MAX_INDEX_BYTES)
      for (const [i, range] of ranges.entries())
        if (range !== undefined && indexes.isShared(files[i] as DataFile, range)) indexBytes -= range.length;
    for (const source of device.inMemory) rows += source.rows;
    if (indexBytes > MAX_INDEX_BYTES || rows > MAX_ROWS_IN_MEMORY || !locations.knows(device)) {
      visitor.skipped(device.at);
      continue;
    }
    const firstIndex = indexes.count;
    for (let i = 0; i < files.length; i++) {
      const range = ranges[i];
      if (range !== undefined) indexes.add(files[i] as DataFile, range);
    }
    run.push({ device, firstIndex, endIndex: indexes.count });
  }
  return run;
}

/** Returns false if the visitor has stopped the scan. */
async function visitAll(
  planned: readonly PlannedDevice[],
  blocks: DeviceBlocks,
  visitor: DeviceVisitor,
  pacer: Pacer,
): Promise<boolean> {
  for (const plan of planned) {
    if (pacer.isDue) await pacer.pace();
    visitor.begin(plan.device.at);
    blocks.open(plan);
    for (let batch: ColumnBatch | undefined = blocks.next(); batch !== undefined; batch = blocks.next()) {
      const working = visitor.rows(batch, blocks.from, blocks.to);
      if (working !== undefined) await working;
    }
    if (!visitor.end(plan.device.at)) return false;
  }
  return true;
}
