import { type Pacer, RingtideError } from "@ringtide/common";
import { lowerBound, MAX_TIME, MIN_TIME, rowNumbers, storedType, typeName, widensTo } from "@ringtide/tsfile";
import type { DataFile } from "../files/data-file.ts";
import type { Memtable } from "../memory/memtable.ts";
import type { ReplicaState } from "../memory/state.ts";
import type { TimeRange } from "../reads.ts";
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

/** See `EngineReader.storedTimes`. */
export function storedTimesOf({ state, files, flushing }: ReadableReplica): TimeRange | undefined {
  if (files().some(({ isDamaged }) => isDamaged)) return undefined;
  let from = MAX_TIME;
  let to = MIN_TIME;
  for (const { minTime = MAX_TIME, maxTime = MIN_TIME } of [...files(), ...flushing(), state.memtable]) {
    if (minTime < from) from = minTime;
    if (maxTime > to) to = maxTime;
  }
  return { from, to };
}

/** No device or series has this id. */
export const NO_ID = 0;
const NO_SOURCES: readonly Source[] = [];
const NO_DELETIONS: readonly Deletion[] = [];
const NO_SERIES: readonly ScannedSeries[] = [];
const ID_SPAN = 2 ** 32;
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
  readonly #ids: ArrayLike<number>;
  #wanted: readonly Wanted[] | undefined;

  /** `ids` has the id of the device and then those of its series. */
  constructor(at: number, series: readonly ScannedSeries[], ids: ArrayLike<number>) {
    this.at = at;
    this.id = ids[0] as number;
    this.series = series;
    this.#ids = ids;
  }

  seriesId(series: number): number {
    return this.#ids[1 + series] as number;
  }

  withoutOptionalSeries(): CapturedDevice {
    return this.#with(requiredOf(this.series));
  }

  withoutSeries(): CapturedDevice {
    return this.#with(NO_SERIES);
  }

  #with(series: readonly ScannedSeries[]): CapturedDevice {
    const device = new CapturedDevice(this.at, series, this.#ids);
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
  const device = replica.state.schema.rowTargets.device(request.devices[at] as string | number);
  const ids = idsAt(device, positionsIn(device, series));
  return captureState(replica, request, new CapturedDevice(at, series, ids), copiesRows);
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

/** The position of each series in the device, or −Infinity if the device lacks it or has it with another type. */
function positionsIn(device: Device | undefined, series: readonly ScannedSeries[]): readonly number[] {
  let position = -1;
  return series.map(({ measurement, type }) => {
    position = device?.positionOf(measurement, position + 1) ?? -1;
    if (device === undefined || position < 0) return Number.NEGATIVE_INFINITY;
    const format = device.formatAt(position);
    if (format.seriesType === type) return position;
    // Unlike a series that was dropped and created again, a widened one was never empty.
    if (format.widenedFrom !== undefined && widensTo(type, format.type))
      throw new RingtideError(
        "TYPE_CHANGED",
        `${device.path}.${measurement} was widened to ${typeName(format.type)} during the query: run it again`,
      );
    return Number.NEGATIVE_INFINITY;
  });
}

/** The id of the device, and then those of the series at these positions. `NO_ID` stands for what is missing. */
function idsAt(device: Device | undefined, positions: readonly number[]): number[] {
  const ids = [device?.id ?? NO_ID];
  for (const position of positions) ids.push(seriesIdAt(device, position));
  return ids;
}

export function seriesIdAt(device: Device | undefined, position: number): number {
  return device === undefined || position < 0 ? NO_ID : device.idAt(position);
}

/** Looks up a list of series once for each kind of device. */
export class SeriesFinder {
  readonly #table: Schema["table"];
  readonly #known = new Map<readonly ScannedSeries[], Map<number, readonly number[]>>();
  #kind = -1;
  #series: readonly ScannedSeries[] | undefined;
  #positions: readonly number[] = [];

  constructor({ table }: Schema) {
    this.#table = table;
  }

  /** See `positionsIn`. Devices of one kind get the same array. */
  positionsOf(deviceId: number, series: readonly ScannedSeries[]): readonly number[] {
    const kind = this.#table.kindOf(deviceId);
    if (kind === this.#kind && series === this.#series) return this.#positions;
    let positions = this.#known.get(series)?.get(kind);
    if (positions === undefined) {
      positions = positionsIn(this.#table.device(deviceId), series);
      this.#known.set(series, (this.#known.get(series) ?? new Map<number, readonly number[]>()).set(kind, positions));
    }
    this.#kind = kind;
    this.#series = series;
    this.#positions = positions;
    return positions;
  }

  /** See `idsAt`. */
  idsOf(deviceId: number, series: readonly ScannedSeries[]): number[] {
    const positions = this.positionsOf(deviceId, series);
    const firstId = this.#table.firstSeriesIdOf(deviceId);
    if (firstId === NO_ID) return idsAt(this.#table.device(deviceId), positions);
    const ids = [deviceId];
    for (const position of positions) ids.push(position < 0 ? NO_ID : firstId + position);
    return ids;
  }
}

/** Hands out devices of a request in the order of the data files: by slot, then by id. */
export class DeviceQueue {
  /** The ids that the devices had when the queue was created, in its order. */
  readonly deviceIds: Uint32Array;
  readonly #replica: ReadableReplica;
  readonly #request: DevicesRequest;
  readonly #finder: SeriesFinder;
  /** Positions in the request. */
  readonly #order: Uint32Array;
  #next = 0;

  private constructor(replica: ReadableReplica, request: DevicesRequest, order: Uint32Array, deviceIds: Uint32Array) {
    this.#replica = replica;
    this.#request = request;
    this.#finder = new SeriesFinder(replica.state.schema);
    this.#order = order;
    this.deviceIds = deviceIds;
  }

  /** Without `positions`, it has all devices of the request. */
  static async of(
    replica: ReadableReplica,
    request: DevicesRequest,
    pacer: Pacer,
    positions?: Uint32Array,
  ): Promise<DeviceQueue> {
    const { schema } = replica.state;
    const all = schema.idsOf(request.devices);
    const listed = positions ?? rowNumbers(0, all.length);
    // Sorting plain numbers needs no callback.
    const keys = new Float64Array(listed.length);
    for (let i = 0; i < keys.length; i++) {
      const id = all[listed[i] as number] as number;
      keys[i] = id === NO_ID ? -1 - i : schema.table.slotOf(id) * ID_SPAN + id;
    }
    const order = await positionsInOrder(keys, pacer);
    const deviceIds = new Uint32Array(order.length);
    for (let i = 0; i < order.length; i++) {
      order[i] = listed[order[i] as number] as number;
      deviceIds[i] = all[order[i] as number] as number;
    }
    return new DeviceQueue(replica, request, order, deviceIds);
  }

  /** The position in the scan of the next device. */
  get position(): number {
    return this.#next;
  }

  get isEmpty(): boolean {
    return this.#next === this.#order.length;
  }

  /** True if the next device is the previous one again. It must be taken in the same step, to be in the same state. */
  get repeatsDevice(): boolean {
    return isRepeated(this.deviceIds, this.#next);
  }

  /** Captures the next device, like `captureDevice`. */
  take(): CapturedDevice {
    const position = this.#next++;
    const at = this.#order[position] as number;
    const series = this.#request.seriesOf(at);
    const device = new CapturedDevice(at, series, this.#finder.idsOf(this.deviceIds[position] as number, series));
    device.position = position;
    return captureState(this.#replica, this.#request, device, false);
  }
}

/** True if the device at this position exists, and is the same as the one before it. */
export function isRepeated(deviceIds: Uint32Array, position: number): boolean {
  return (
    position < deviceIds.length && deviceIds[position] === deviceIds[position - 1] && deviceIds[position] !== NO_ID
  );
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
