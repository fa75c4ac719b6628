/* Divides a scan into tasks for worker threads: a fleet by device, and long devices by time. */

import { type Clock, Pacer } from "@ringtide/common";
import type { Range } from "@ringtide/tsfile";
import type { TimeRange } from "../../api.ts";
import type { DataFile } from "../../files/data-file.ts";
import { countBlocks } from "../../reads.ts";
import {
  type CapturedDevice,
  captureDevice,
  DeviceQueue,
  type ReadableReplica,
  requiredOf,
} from "../../scanning/device-queue.ts";
import { MAX_INDEX_BYTES } from "../../scanning/file-layer.ts";
import { hasMuchInMemory, isFleet } from "../../scanning/fleet-scan.ts";
import { IndexLocations } from "../../scanning/index-locations.ts";
import { MemoryRows } from "../../scanning/memory-rows.ts";
import type { ScanCosts, ScanPart, ScanRequest } from "../../scans.ts";
import { columnsOfWanted, type Source } from "../../sources/source.ts";
import type { ReadLimits } from "../eras.ts";
import { hasFewLongDevices } from "../scan.ts";
import { type IndexedDevice, isNeeded, SlicedDevices } from "./sliced-read.ts";
import { TaskWriter } from "./task-writer.ts";

interface SplitOptions extends ReadableReplica {
  readonly limits: ReadLimits;
  readonly clock: Clock;
}

/** Planning goes on for as long as the scan does, so it yields often enough for writes not to notice it. */
const STRETCH_MS = 0.2;
const DEVICES_PER_STEP = 32;
/** A task of a fleet ends when its rows from memory have this size. */
const MAX_TASK_BYTES = 2 * 1024 * 1024;
/** The packs and bodies that a task of a fleet decodes at the same time. */
const FLEET_DECODED_BYTES = 2 * 1024 * 1024;
/** The cost of finding a device in a file, in values. */
const LOOKUP_VALUES = 32;
/** The costs of capturing a device, and of following its chain to one buffered row. */
const CAPTURE_VALUES = 1024;
const CHAINED_ROW_VALUES = 32;
/** A device with more values in a file probably has blocks with statistics, of which each replaces many values. */
const PACKED_VALUES = 128;
const VALUES_PER_STATISTICS = 64;
/** A device with less than this part of a task's work costs more to pass to a thread than to read. */
const SMALL_PARTS = 256;
/** Every task has all series that are aligned, so a filter that aligns more of them runs on the event loop. */
const MAX_ALIGNED_SERIES = 1024;
/** If the average device is short, this many devices are examined to see whether the requested ones are long. */
const SAMPLED_DEVICES = 4;
/** The queries of a dashboard usually have no more devices. */
const FEW_DEVICES = 16;
const VALUE_BYTES = 8;

/** Positions in the request that are read from one state: the listings of one device, or all aligned devices. */
type Unit = readonly number[];

/** See `EngineReader.split`. */
export class ScanSplitter {
  readonly #replica: SplitOptions;
  readonly #request: ScanRequest;
  readonly #costs: ScanCosts;
  readonly #pacer: Pacer;

  constructor(replica: SplitOptions, request: ScanRequest, costs: ScanCosts) {
    this.#replica = replica;
    this.#request = request;
    this.#costs = costs.isForced ? { ...costs, resultValues: 0 } : costs;
    this.#pacer = new Pacer(replica.clock, STRETCH_MS);
  }

  split(): Promise<AsyncIterable<ScanPart> | undefined> | undefined {
    const { devices, range } = this.#request;
    return devices.length === 0 || range.from > range.to || this.#isKnownToBeSmall() ? undefined : this.#parts();
  }

  async #parts(): Promise<AsyncIterable<ScanPart> | undefined> {
    const { devices } = this.#request;
    const { taskValues, minValues, resultValues, alignsDevices } = this.#costs;
    if (alignsDevices || devices.length === 1) {
      const unit = Array.from(devices.keys());
      return (await this.#valuesForThreads(unit)) < minValues ? undefined : this.#slicedParts([unit], []);
    }
    if (!hasFewLongDevices(this.#replica, this.#request)) {
      const values = this.#averageValues();
      if (values * devices.length >= minValues && values >= resultValues + this.#describingValues()) {
        const tasks = Math.ceil(((values + resultValues) * devices.length) / taskValues);
        return this.#fleetParts(Math.ceil(devices.length / tasks));
      }
      if ((await this.#sampledValues()) * devices.length < minValues) return undefined;
    }
    const { long, short } = await this.#classify(devices.keys());
    return long.length === 0 ? undefined : this.#slicedParts(long, short);
  }

  /** Spares small queries the promises of an estimate. True only if cached indexes show that it would find no task. */
  #isKnownToBeSmall(): boolean {
    const { devices, range, statistics } = this.#request;
    if (this.#costs.isForced || devices.length > FEW_DEVICES) return false;
    const files = this.#replica.files().filter((file) => file.mayHaveTimes(range));
    let values = 0;
    for (const at of devices.keys()) {
      if (statistics?.isOneWindow === true && this.#takesStatistics(at)) continue;
      const { id, wanted, inMemory } = captureDevice(this.#replica, this.#request, at);
      for (const blocks of [...files.map((file) => file.cachedBlocksOf(id)), { sources: () => inMemory }]) {
        if (blocks === undefined) return false;
        for (const source of blocks.sources(range)) {
          for (const column of columnsOfWanted(source, wanted))
            values += Math.max(source.rows, source.decodedBytes(column) / VALUE_BYTES);
          if (values >= this.#costs.minValues) return false;
        }
      }
    }
    return true;
  }

  #takesStatistics(device: number): boolean {
    const { statistics, seriesOf } = this.#request;
    return statistics !== undefined && seriesOf(device).every((_, series) => statistics.takesSeries(device, series));
  }

  /** Estimates the work for an average device from the totals of the files, without reading an index. */
  #averageValues(): number {
    const { seriesCount, deviceCount } = this.#replica.state.schema;
    const { seriesOf, range, statistics } = this.#request;
    if (seriesCount === 0) return 0;
    const usesStatistics = statistics?.isOneWindow === true && this.#takesStatistics(0);
    const wantedShare = Math.min(1, (requiredOf(seriesOf(0)).length * deviceCount) / seriesCount);
    let total = 0;
    for (const file of this.#replica.files()) {
      // A damaged file may have no totals. It fails the scan later, if the scan needs it.
      if (file.isDamaged || !file.mayHaveTimes(range)) continue;
      const values = (file.record.points / deviceCount) * wantedShare * shareOfTimes(file, range);
      total +=
        LOOKUP_VALUES + (usesStatistics ? Math.min(values, PACKED_VALUES + values / VALUES_PER_STATISTICS) : values);
    }
    return total;
  }

  /** The work of passing an average device to a thread, which the scan of a whole fleet in no order does not have. */
  #describingValues(): number {
    const replica = this.#replica;
    const { devices, isUnordered, seriesOf } = this.#request;
    if (this.#costs.isForced || isUnordered !== true || !isFleet(replica, devices.length)) return 0;
    const rows = replica.state.memtable.buffers.rowsPerBuffer;
    return CAPTURE_VALUES + rows * (CHAINED_ROW_VALUES + requiredOf(seriesOf(0)).length);
  }

  async #sampledValues(): Promise<number> {
    const { length } = this.#request.devices;
    const samples = Math.min(length, SAMPLED_DEVICES);
    let total = 0;
    for (let i = 0; i < samples; i++) total += await this.#valuesForThreads([Math.floor((i * length) / samples)]);
    return total / samples;
  }

  /** Estimates the work that threads would take over. Returns 0 for a unit that is better read on the event loop. */
  async #valuesForThreads(unit: Unit): Promise<number> {
    const { seriesOf, statistics } = this.#request;
    const { taskValues, minValues, resultValues, isForced } = this.#costs;
    if (unit.reduce((count, at) => count + seriesOf(at).length, 0) > MAX_ALIGNED_SERIES) return 0;
    if (isForced) return minValues;
    // One window takes the statistics of whole files, which is faster than looking at their blocks.
    if (statistics?.isOneWindow === true && unit.every((at) => this.#takesStatistics(at))) return 0;
    const least = Math.max(taskValues / SMALL_PARTS, resultValues * unit.length);
    const values = await (await this.#capture(unit)).values(Math.max(least, minValues));
    return values < least ? 0 : values;
  }

  /** Finds the devices that are worth passing to threads. There are none unless they have enough work together. */
  async #classify(positions: Iterable<number>): Promise<{ long: Unit[]; short: number[] }> {
    const { devices, signal } = this.#request;
    const long: Unit[] = [];
    const short: number[] = [];
    let total = 0;
    for (const unit of Map.groupBy(positions, (at) => devices[at]).values()) {
      signal.throwIfAborted();
      const values = await this.#valuesForThreads(unit);
      total += values;
      if (values > 0) long.push(unit);
      else short.push(...unit);
    }
    return total >= this.#costs.minValues ? { long, short } : { long: [], short: short.concat(long.flat()) };
  }

  async #capture(unit: Unit): Promise<SlicedDevices> {
    const request = this.#request;
    const { range, statistics, needsBlock } = request;
    // One step takes files, memory and deletions: a flush moves rows from memory to a file, and drops deletions.
    const files = this.#replica.files().filter((file) => file.mayHaveTimes(range));
    const captured = unit.map((at) => captureDevice(this.#replica, request, at));
    const devices: IndexedDevice[] = [];
    for (const device of captured) {
      const indexes = await Promise.all(files.map((file) => file.blocksOf(device.id)));
      const inFiles = indexes.flatMap((blocks, i) =>
        blocks === undefined ? [] : [{ file: files[i] as DataFile, blocks }],
      );
      devices.push({ device, inFiles });
      if (this.#pacer.isDue) await this.#pacer.pace();
    }
    const takesStatistics = unit.every((at) => this.#takesStatistics(at))
      ? statistics?.takesSpan.bind(statistics)
      : undefined;
    const blockTest = unit.length === 1 ? needsBlock?.bind(request, unit[0] as number) : undefined;
    const onDecoded = this.#countMember.bind(this);
    return new SlicedDevices({ range, takesStatistics, needsBlock: blockTest, onDecoded }, devices, this.#pacer);
  }

  /** Counts as a scan does: once for rows, and once for each series for aggregates. */
  #countMember({ wanted }: CapturedDevice, member: Source, file: DataFile): void {
    const { blocks, statistics } = this.#request;
    if (blocks === undefined) return;
    const count = statistics === undefined ? 1 : columnsOfWanted(member, wanted).length;
    countBlocks(blocks, file, count, member.rows, true);
  }

  /** A task gets one time slice of a long unit, or several shorter units. */
  async *#slicedParts(long: readonly Unit[], short: number[]): AsyncGenerator<ScanPart> {
    const { range, signal, needsDevice } = this.#request;
    const { taskValues, resultValues } = this.#costs;
    let open: { readonly devices: number[]; readonly range: TimeRange; readonly task: TaskWriter } | undefined;
    let openValues = 0;
    for (const unit of long) {
      signal.throwIfAborted();
      if (unit.every((at) => needsDevice?.(at) === false)) continue;
      const read = await this.#capture(unit);
      const slices = await read.slices(taskValues);
      for (const slice of slices) {
        const values = slices.length > 1 ? Number.POSITIVE_INFINITY : slice.values + resultValues * unit.length;
        if (open !== undefined && openValues + values > taskValues) {
          yield open;
          open = undefined;
          openValues = 0;
        }
        open ??= { devices: [], range: slice.range, task: new TaskWriter(this.#replica.limits, slice.range, "device") };
        await read.addTo(open.task, slice.range);
        open.devices.push(...unit);
        open.task.reserveDecoded(slice.decodedBytes);
        openValues += values;
      }
    }
    if (open !== undefined) yield open;
    if (short.length > 0) yield { devices: short.sort((a, b) => a - b), range, task: undefined };
  }

  /** Hands out the devices in the order of the files, so that each task reads its own part of every file. */
  async *#fleetParts(taskDevices: number): AsyncGenerator<ScanPart> {
    const replica = this.#replica;
    const pacer = this.#pacer;
    const { range, signal, needsDevice } = this.#request;
    const queue = await DeviceQueue.of(replica, this.#request, pacer);
    const locations = new IndexLocations(queue.deviceIds);
    const large: number[] = [];
    while (!queue.isEmpty) {
      signal.throwIfAborted();
      const all = replica.files();
      const files = all.filter((file) => file.mayHaveTimes(range));
      locations.moveTo(queue.position, files.length);
      const inFiles: ((position: number) => Range | undefined)[] = [];
      for (const file of files) {
        if (pacer.isDue) await pacer.pace();
        inFiles.push(await locations.in(file));
      }
      const task = new TaskWriter(replica.limits, range, "file");
      for (const file of files) task.numberOf(file);
      const devices: number[] = [];
      const end = Math.min(queue.position + taskDevices, locations.end);
      // The rows in memory fit these files only until a flush or a compaction ends.
      while (queue.position < end && task.sizeBytes < MAX_TASK_BYTES && replica.files() === all) {
        const memory = new MemoryRows();
        const step = takeStep(queue, Math.min(end, queue.position + DEVICES_PER_STEP), memory, range);
        for (const device of step) {
          const ranges = inFiles.map((rangeAt) => rangeAt(device.position));
          if (isLarge(device, ranges)) large.push(device.at);
          else if (needsDevice?.(device.at) !== false) {
            devices.push(device.at);
            addDevice(task, device, ranges, memory, range);
          }
        }
        if (pacer.isDue) await pacer.pace();
      }
      task.reserveDecoded(FLEET_DECODED_BYTES);
      if (devices.length > 0) yield { devices, range, task };
    }
    const { long, short } = await this.#classify(large);
    yield* this.#slicedParts(long, short);
  }
}

/** Captures devices up to the position `end`, or until `memory` is full. They keep only the sources that are needed. */
function takeStep(queue: DeviceQueue, end: number, memory: MemoryRows, range: TimeRange): CapturedDevice[] {
  const devices: CapturedDevice[] = [];
  while ((queue.position < end && !memory.isFull) || queue.repeatsDevice) {
    const device = queue.take();
    devices.push(device);
    if (device.inMemory.length === 0 || hasMuchInMemory(device)) continue;
    device.inMemory = device.inMemory.filter((source) => isNeeded(source, device, range));
    for (const source of device.inMemory) memory.add(device, source);
  }
  return devices;
}

/** The entries of packs in many files may add up to a large index too, so this looks at single files. */
function isLarge(device: CapturedDevice, ranges: readonly (Range | undefined)[]): boolean {
  return hasMuchInMemory(device) || ranges.some((index) => index !== undefined && index.length > MAX_INDEX_BYTES);
}

function addDevice(
  task: TaskWriter,
  device: CapturedDevice,
  ranges: readonly (Range | undefined)[],
  memory: MemoryRows,
  range: TimeRange,
): void {
  task.beginDevice(device, range);
  for (let file = 0; file < ranges.length; file++) {
    const index = ranges[file];
    if (index !== undefined) task.addIndexRange(file, index);
  }
  for (const source of device.inMemory) task.addInMemory(device, source, memory);
  task.endDevice();
}

function shareOfTimes({ minTime, maxTime }: DataFile, { from, to }: TimeRange): number {
  const covered = (to < maxTime ? to : maxTime) - (from > minTime ? from : minTime) + 1n;
  return Number(covered) / Number(maxTime - minTime + 1n);
}
