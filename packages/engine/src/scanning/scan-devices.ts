import type { Pacer } from "@ringtide/common";
import type { ColumnBatch, Range } from "@ringtide/tsfile";
import type { DevicesRequest, DeviceVisitor } from "../scans.ts";
import { DeviceBlocks, type PlannedDevice } from "./device-blocks.ts";
import { DeviceIndexes } from "./device-indexes.ts";
import { type CapturedDevice, DeviceQueue, type ReadableReplica } from "./device-queue.ts";
import { IndexLocations } from "./index-locations.ts";
import type { ScannedFile } from "./scanned-file.ts";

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
  const run = new DeviceRun(request, visitor, pacer);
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
    const rangesIn = files.map((file) => locations.in(file));
    while (!queue.isEmpty && !run.isFull && queue.position !== locations.end) {
      const device = queue.take();
      const ranges = rangesIn.map((rangeOf) => rangeOf(device.position));
      run.add(device, files, locations.knows(device) ? ranges : undefined);
    }
    if (!(await run.visit())) return;
  }
}

/** True if a scan would skip all devices of the request. */
export function isForCache(replica: ReadableReplica, { devices, range }: DevicesRequest): boolean {
  if (devices.length > FEW_DEVICES) return false;
  let points = 0;
  for (const file of replica.files()) if (file.mayHaveTimes(range)) points += file.pointsPerDevice;
  return points > MANY_POINTS;
}

export function hasManyRowsInMemory({ inMemory }: CapturedDevice): boolean {
  let rows = 0;
  for (const source of inMemory) rows += source.rows;
  return rows > MAX_ROWS_IN_MEMORY;
}

/** Collects consecutive devices, reads them together, and passes them to the visitor. It serves one run after another. */
export class DeviceRun {
  readonly #indexes: DeviceIndexes;
  readonly #blocks: DeviceBlocks;
  readonly #visitor: DeviceVisitor;
  readonly #pacer: Pacer;
  #devices: RunDevice[] = [];
  #taken = 0;
  #lookups = 0;

  constructor(request: DevicesRequest, visitor: DeviceVisitor, pacer: Pacer) {
    this.#indexes = new DeviceIndexes(request);
    this.#blocks = new DeviceBlocks(this.#indexes, request, visitor);
    this.#visitor = visitor;
    this.#pacer = pacer;
  }

  get isFull(): boolean {
    return this.#taken >= RUN_DEVICES || this.#lookups >= RUN_LOOKUPS || this.#indexes.sizeBytes >= RUN_INDEX_BYTES;
  }

  /** `ranges` locates the device's index in each file. Without them, or with too much data, the device is skipped. */
  add(device: CapturedDevice, files: readonly ScannedFile[], ranges: readonly (Range | undefined)[] | undefined): void {
    const indexes = this.#indexes;
    this.#taken++;
    this.#lookups += device.wanted.length + files.length;
    if (ranges === undefined || this.#hasLargeIndex(files, ranges) || hasManyRowsInMemory(device)) {
      this.#visitor.skipped(device.at);
      return;
    }
    const firstIndex = indexes.count;
    for (let i = 0; i < files.length; i++) {
      const range = ranges[i];
      if (range !== undefined) indexes.add(files[i] as ScannedFile, range);
    }
    this.#devices.push({ device, firstIndex, endIndex: indexes.count });
  }

  #hasLargeIndex(files: readonly ScannedFile[], ranges: readonly (Range | undefined)[]): boolean {
    let indexBytes = 0;
    for (const range of ranges) indexBytes += range?.length ?? 0;
    if (indexBytes > MAX_INDEX_BYTES)
      for (const [i, range] of ranges.entries())
        if (range !== undefined && this.#indexes.isShared(files[i] as ScannedFile, range)) indexBytes -= range.length;
    return indexBytes > MAX_INDEX_BYTES;
  }

  /** Visits the devices and begins the next run. Returns false if the visitor has stopped the scan. */
  async visit(): Promise<boolean> {
    const [run, blocks] = [this.#devices, this.#blocks];
    await this.#indexes.load();
    for (let next = 0; next < run.length; ) {
      const planned: PlannedDevice[] = [];
      blocks.clear();
      for (; next < run.length && blocks.bodyBytes < RUN_BODY_BYTES; next++) {
        if (blocks.addedPackBytes >= RUN_PACK_BYTES) break;
        const { device, firstIndex, endIndex } = run[next] as RunDevice;
        const plan = blocks.plan(device, firstIndex, endIndex);
        if (plan === undefined) this.#visitor.skipped(device.at);
        else planned.push(plan);
      }
      await blocks.load();
      if (!(await visitAll(planned, blocks, this.#visitor, this.#pacer))) return false;
    }
    this.#indexes.clear();
    this.#devices = [];
    this.#taken = this.#lookups = 0;
    return true;
  }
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
