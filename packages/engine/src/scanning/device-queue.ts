import { type Pacer, RingtideError } from "@ringtide/common";
import { lowerBound, MIN_TIME, storedType, typeName, widensTo } from "@ringtide/tsfile";
import type { DataFile } from "../files/data-file.ts";
import type { Memtable } from "../memory/memtable.ts";
import type { ReplicaState } from "../memory/state.ts";
import type { DevicesRequest, ScannedSeries } from "../scans.ts";
import type { Device, Schema } from "../schema/schema.ts";
import type { Deletion, Source, Wanted } from "../sources/source.ts";

/** The parts of a replica that reads use. */
export interface ReadableReplica {
  readonly state: ReplicaState;
  /** The data files, oldest first. */
  readonly files: () => readonly DataFile[];
  /** The memtables being flushed, oldest first, without the active memtable. */
  readonly flushing: () => readonly Memtable[];
}

/** No device or series has this id. */
export const NO_ID = 0;
const NO_SOURCES: readonly Source[] = [];
const NO_DELETIONS: readonly Deletion[] = [];
const DEVICES_PER_STEP = 1024;

const REQUIRED = new WeakMap<readonly ScannedSeries[], readonly ScannedSeries[]>();

/** Leaves out the optional series. The result keeps its identity, by which the rows of devices are collected. */
export function requiredOf(series: readonly ScannedSeries[]): readonly ScannedSeries[] {
  if (series.at(-1)?.isOptional !== true) return series;
  const required = REQUIRED.get(series) ?? series.filter((one) => !one.isOptional);
  REQUIRED.set(series, required);
  return required;
}

/** The state of one device of a request, apart from its files. Later writes do not change it. */
export class CapturedDevice {
  /** The position in the request. */
  readonly at: number;
  /** The position in the scan. */
  position = 0;
  readonly id: number;
  readonly series: readonly ScannedSeries[];
  inMemory = NO_SOURCES;
  deletions = NO_DELETIONS;
  /** The start of the request's range, or the later time from which the device's points have not expired. */
  from = MIN_TIME;
  readonly #ids: Uint32Array;
  readonly #start: number;
  #wanted: readonly Wanted[] | undefined;

  /** From `start` on, `ids` has the id of the device and then those of its series. */
  constructor(at: number, series: readonly ScannedSeries[], ids: Uint32Array, start: number) {
    this.at = at;
    this.id = ids[start] as number;
    this.series = series;
    this.#ids = ids;
    this.#start = start;
  }

  seriesId(series: number): number {
    return this.#ids[this.#start + 1 + series] as number;
  }

  withoutOptionalSeries(): CapturedDevice {
    const device = new CapturedDevice(this.at, requiredOf(this.series), this.#ids, this.#start);
    device.inMemory = this.inMemory;
    device.deletions = this.deletions;
    device.from = this.from;
    return device;
  }

  /** Creates an object for each series, so loops over a fleet use `seriesId` instead. */
  get wanted(): readonly Wanted[] {
    this.#wanted ??= this.series.map(({ type }, i) => ({ id: this.seriesId(i), type: storedType(type) }));
    return this.#wanted;
  }
}

/**
 * Captures one device. Call `files()` of the replica in the same synchronous step: a flush moves rows from memory to a
 * file, and drops deletions. A read that lasts as long as its client likes needs `copiesRows`, because the buffered rows of
 * a device keep those of all others in memory.
 */
export function captureDevice(
  replica: ReadableReplica,
  request: DevicesRequest,
  at: number,
  copiesRows = false,
): CapturedDevice {
  const series = request.seriesOf(at);
  const ids = new Uint32Array(1 + series.length);
  const { schema } = replica.state;
  writeIds(schema.rowTargets.device(request.devices[at] as string | number), series, ids, 0);
  return captureState(replica, request, new CapturedDevice(at, series, ids, 0), copiesRows);
}

function captureState(
  { state, flushing }: ReadableReplica,
  { range, floors }: DevicesRequest,
  device: CapturedDevice,
  copiesRows: boolean,
): CapturedDevice {
  for (const memtable of flushing()) addSources(device, memtable, copiesRows);
  addSources(device, state.memtable, copiesRows);
  device.deletions = state.deletions.of(device.id);
  const floor = floors?.[state.schema.table.ttlClasses(floors).of(device.id)]?.from;
  device.from = floor !== undefined && floor > range.from ? floor : range.from;
  return device;
}

function addSources(device: CapturedDevice, memtable: Memtable, copiesRows: boolean): void {
  const sources = copiesRows ? memtable.copiedSourcesOf(device.id) : memtable.sourcesOf(device.id);
  if (sources.length > 0) device.inMemory = device.inMemory.length === 0 ? sources : device.inMemory.concat(sources);
}

/** Leaves `NO_ID` for a missing device, and for a series that the device lacks or has with another type. */
function writeIds(device: Device | undefined, series: readonly ScannedSeries[], ids: Uint32Array, start: number): void {
  if (device === undefined) return;
  ids[start] = device.id;
  for (let i = 0, position = -1; i < series.length; i++) {
    const { measurement, type } = series[i] as ScannedSeries;
    position = device.positionOf(measurement, position + 1);
    if (position < 0) continue;
    const format = device.formatAt(position);
    if (format.seriesType === type) ids[start + 1 + i] = device.idAt(position);
    // Unlike a series that was dropped and created again, a widened one was never empty.
    else if (format.widenedFrom !== undefined && widensTo(type, format.type))
      throw new RingtideError(
        "TYPE_CHANGED",
        `${device.path}.${measurement} was widened to ${typeName(format.type)} during the query: run it again`,
      );
  }
}

/** The ids of a request's devices and series. */
interface RequestIds {
  /** They are valid while the schema has this version. */
  readonly version: symbol;
  /** The positions in the request, and the devices' ids, in the order of the data files: by slot, then by id. */
  readonly order: Uint32Array;
  readonly deviceIds: Uint32Array;
  /** For each device of the request, its id and then the ids of its series, from `starts[device]` on. */
  readonly ids: Uint32Array;
  readonly starts: Uint32Array;
}

/**
 * Looking up a large fleet in the schema takes a quarter of a scan. A caller that repeats a query passes the same list
 * again, and an entry lives as long as that list.
 */
const KNOWN_IDS = new WeakMap<DevicesRequest["devices"], RequestIds>();

/** Hands out the devices of a request in the order of the data files. */
export class DeviceQueue {
  readonly #replica: ReadableReplica;
  readonly #request: DevicesRequest;
  readonly #known: RequestIds;
  #next = 0;

  private constructor(replica: ReadableReplica, request: DevicesRequest, known: RequestIds) {
    this.#replica = replica;
    this.#request = request;
    this.#known = known;
  }

  static async of(replica: ReadableReplica, request: DevicesRequest, pacer: Pacer): Promise<DeviceQueue> {
    const { schema } = replica.state;
    let known = KNOWN_IDS.get(request.devices);
    if (known?.version !== schema.version) {
      known = await lookUpIds(schema, request, pacer);
      KNOWN_IDS.set(request.devices, known);
    }
    return new DeviceQueue(replica, request, known);
  }

  /** The ids that the devices had when the scan began, in its order. */
  get deviceIds(): Uint32Array {
    return this.#known.deviceIds;
  }

  /** The position in the scan of the next device. */
  get position(): number {
    return this.#next;
  }

  get isEmpty(): boolean {
    return this.#next === this.#known.order.length;
  }

  /** True if the next device is the previous one again. It must be taken in the same step, to be in the same state. */
  get repeatsDevice(): boolean {
    return isRepeated(this.#known.deviceIds, this.#next);
  }

  /** Captures the next device, like `captureDevice`. */
  take(): CapturedDevice {
    const { version, order, deviceIds, ids, starts } = this.#known;
    const replica = this.#replica;
    const request = this.#request;
    const position = this.#next++;
    const at = order[position] as number;
    let device =
      version === replica.state.schema.version
        ? captureState(replica, request, new CapturedDevice(at, request.seriesOf(at), ids, starts[at] as number), false)
        : captureDevice(replica, request, at);
    // A device with another id did not exist at some moment of the scan, and is read in that state.
    if (device.id !== deviceIds[position])
      device = new CapturedDevice(at, device.series, new Uint32Array(1 + device.series.length), 0);
    device.position = position;
    return device;
  }

  /** Captures the next device as often as the request lists it. */
  takeListings(): CapturedDevice[] {
    const listings = [this.take()];
    while (this.repeatsDevice) listings.push(this.take());
    return listings;
  }
}

/** True if the device at this position exists, and is the same as the one before it. */
export function isRepeated(deviceIds: Uint32Array, position: number): boolean {
  return (
    position < deviceIds.length && deviceIds[position] === deviceIds[position - 1] && deviceIds[position] !== NO_ID
  );
}

async function lookUpIds(schema: Schema, { devices, seriesOf }: DevicesRequest, pacer: Pacer): Promise<RequestIds> {
  const { version } = schema;
  const starts = new Uint32Array(devices.length);
  let ids = new Uint32Array(2 * devices.length);
  // A key has the slot in its high bits and the id in its low ones. Sorting plain numbers needs no callback.
  const keys = new Float64Array(devices.length);
  let end = 0;
  for (let at = 0, pacedAt = 0; at < devices.length; at++) {
    if (end - pacedAt >= DEVICES_PER_STEP) {
      pacedAt = end;
      if (pacer.isDue) await pacer.pace();
    }
    const device = schema.rowTargets.device(devices[at] as string | number);
    const series = seriesOf(at);
    starts[at] = end;
    end += 1 + series.length;
    if (end > ids.length) {
      const grown = new Uint32Array(2 * end);
      grown.set(ids);
      ids = grown;
    }
    writeIds(device, series, ids, starts[at] as number);
    keys[at] = device === undefined ? -1 - at : device.slot * 2 ** 32 + device.id;
  }
  const order = await positionsInOrder(keys, pacer);
  const deviceIds = order.map((at) => ids[starts[at] as number] as number);
  return { version, order, deviceIds, ids: ids.slice(0, end), starts };
}

/** Returns the positions of the keys in ascending order of the keys. Equal keys keep their order. */
export async function positionsInOrder(keys: Float64Array, pacer: Pacer): Promise<Uint32Array> {
  const sorted = keys.toSorted();
  const order = new Uint32Array(keys.length);
  const taken = new Uint32Array(keys.length);
  for (let at = 0; at < keys.length; at++) {
    if (at % DEVICES_PER_STEP === 0 && pacer.isDue) await pacer.pace();
    const rank = lowerBound(sorted, keys[at] as number);
    order[rank + (taken[rank] as number)] = at;
    taken[rank] = (taken[rank] as number) + 1;
  }
  return order;
}
