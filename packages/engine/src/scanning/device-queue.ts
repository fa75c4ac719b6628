import type { Pacer } from "@ringtide/common";
import { lowerBound, storedType } from "@ringtide/tsfile";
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

/** The state of one device of a request, apart from its files. Later writes do not change it. */
export interface CapturedDevice {
  /** The position in the request. */
  readonly at: number;
  /** The position in the scan. */
  readonly position: number;
  readonly id: number;
  readonly wanted: readonly Wanted[];
  readonly inMemory: readonly Source[];
  readonly deletions: readonly Deletion[];
  /** The start of the request's range, or the later time from which the device's points have not expired. */
  readonly from: bigint;
}

/** No device or series has this id. */
const NO_ID = 0;
const NO_SOURCES: readonly Source[] = [];
const DEVICES_PER_STEP = 1024;

/** The ids of a request's devices and series, in the order of the data files: by slot, then by id. */
interface Ids {
  /** They are valid while the schema has this version. */
  readonly version: symbol;
  /** The position of each device in the request. */
  readonly order: Uint32Array;
  readonly deviceIds: Uint32Array;
  /** For each device, its id and then the ids of its series. Undefined until the list is scanned a second time. */
  ids: Uint32Array | undefined;
}

/**
 * Looking up a large fleet in the schema takes a quarter of a scan. A caller that repeats a query passes the same list
 * again, and an entry lives as long as that list.
 */
const KNOWN_IDS = new WeakMap<readonly string[], Ids>();

/** Hands out the devices of a request in the order of the data files. */
export class DeviceQueue {
  readonly #replica: ReadableReplica;
  readonly #request: DevicesRequest;
  readonly #known: Ids;
  readonly #ids: Uint32Array | undefined;
  #next = 0;
  #nextId = 0;

  private constructor(replica: ReadableReplica, request: DevicesRequest, known: Ids) {
    this.#replica = replica;
    this.#request = request;
    this.#known = known;
    this.#ids = known.ids;
  }

  static async of(replica: ReadableReplica, request: DevicesRequest, pacer: Pacer): Promise<DeviceQueue> {
    const { schema } = replica.state;
    const { version } = schema;
    let known = KNOWN_IDS.get(request.devices);
    if (known?.version === version) known.ids ??= await idsOf(schema, request, known.order, pacer);
    else {
      known = { version, ...(await fileOrder(schema, request.devices, pacer)), ids: undefined };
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

  /**
   * Captures the next device. Call `files()` of the replica in the same synchronous step: a flush moves rows from memory
   * to a file, and drops deletions.
   */
  take(): CapturedDevice {
    const { state, flushing } = this.#replica;
    const { devices, seriesOf, range, floorOf } = this.#request;
    const position = this.#next++;
    const at = this.#known.order[position] as number;
    const ids = this.#known.version === state.schema.version ? this.#ids : undefined;
    const device = ids === undefined ? state.schema.device(devices[at] as string) : undefined;
    const id = ids?.[this.#nextId++] ?? device?.id ?? NO_ID;
    const series = seriesOf(at);
    const wanted = new Array<Wanted>(series.length);
    for (let i = 0; i < series.length; i++) {
      const one = series[i] as ScannedSeries;
      wanted[i] = {
        id: ids === undefined ? idOf(device, one) : (ids[this.#nextId++] as number),
        type: storedType(one.type),
      };
    }
    let inMemory = NO_SOURCES;
    for (const memtable of flushing()) inMemory = inMemory.concat(memtable.sourcesOf(id));
    const newest = state.memtable.sourcesOf(id);
    inMemory = inMemory.length === 0 ? newest : inMemory.concat(newest);
    const floor = floorOf?.(devices[at] as string);
    const from = floor !== undefined && floor > range.from ? floor : range.from;
    return { at, position, id, wanted, inMemory, deletions: state.deletions.of(id), from };
  }
}

/** The id of a series, or 0 if the device lacks it or has it with another type. */
export function idOf(device: Device | undefined, { measurement, type }: ScannedSeries): number {
  if (device === undefined) return NO_ID;
  const position = device.positionOf(measurement, 0);
  return position >= 0 && device.formatAt(position).seriesType === type ? device.idAt(position) : NO_ID;
}

async function idsOf(
  schema: Schema,
  { devices, seriesOf }: DevicesRequest,
  order: Uint32Array,
  pacer: Pacer,
): Promise<Uint32Array> {
  const ids = new Uint32Array(order.reduce((count, at) => count + 1 + seriesOf(at).length, 0));
  let next = 0;
  let pacedAt = 0;
  for (const at of order) {
    if (next - pacedAt >= DEVICES_PER_STEP) {
      pacedAt = next;
      await pacer.pace();
    }
    const device = schema.device(devices[at] as string);
    ids[next++] = device?.id ?? NO_ID;
    for (const series of seriesOf(at)) ids[next++] = idOf(device, series);
  }
  return ids;
}

async function fileOrder(
  schema: Schema,
  devices: readonly string[],
  pacer: Pacer,
): Promise<Pick<Ids, "order" | "deviceIds">> {
  // A key has the slot in its high bits and the id in its low ones. Sorting plain numbers needs no callback.
  const keys = new Float64Array(devices.length);
  for (let at = 0; at < devices.length; at++) {
    if (at % DEVICES_PER_STEP === 0 && pacer.isDue) await pacer.pace();
    const device = schema.device(devices[at] as string);
    keys[at] = device === undefined ? -1 - at : device.slot * 2 ** 32 + device.id;
  }
  const order = await positionsInOrder(keys, pacer);
  return { order, deviceIds: order.map((at) => Math.max(NO_ID, keys[at] as number) % 2 ** 32) };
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
