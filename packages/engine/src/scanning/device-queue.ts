import type { Pacer } from "@ringtide/common";
import { lowerBound, seriesTypeOf, storedType } from "@ringtide/tsfile";
import type { DataFile } from "../files/data-file.ts";
import type { Memtable } from "../memory/memtable.ts";
import type { ReplicaState } from "../memory/state.ts";
import type { DevicesRequest } from "../scans.ts";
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

/** Hands out the devices of a request in the order of the data files: by slot, then by id. */
export class DeviceQueue {
  readonly #replica: ReadableReplica;
  readonly #request: DevicesRequest;
  readonly #order: Uint32Array;
  #next = 0;

  private constructor(replica: ReadableReplica, request: DevicesRequest, order: Uint32Array) {
    this.#replica = replica;
    this.#request = request;
    this.#order = order;
  }

  static async of(replica: ReadableReplica, request: DevicesRequest, pacer: Pacer): Promise<DeviceQueue> {
    const { devices } = request;
    // A key has the slot in its high bits and the id in its low ones. Sorting plain numbers needs no callback.
    const keys = new Float64Array(devices.length);
    for (let at = 0; at < devices.length; at++) {
      if (at % DEVICES_PER_STEP === 0 && pacer.isDue) await pacer.pace();
      const device = replica.state.schema.device(devices[at] as string);
      keys[at] = device === undefined ? -1 - at : device.slot * 2 ** 32 + device.id;
    }
    return new DeviceQueue(replica, request, await positionsInOrder(keys, pacer));
  }

  get isEmpty(): boolean {
    return this.#next === this.#order.length;
  }

  /**
   * Captures the next device. Call `files()` of the replica in the same synchronous step: a flush moves rows from memory
   * to a file, and drops deletions.
   */
  take(): CapturedDevice {
    const { state, flushing } = this.#replica;
    const { devices, seriesOf, range, floorOf } = this.#request;
    const at = this.#order[this.#next++] as number;
    const path = devices[at] as string;
    const device = state.schema.device(path);
    const id = device?.id ?? NO_ID;
    const wanted = seriesOf(at).map(({ measurement, type }): Wanted => {
      const series = device?.byName.get(measurement);
      return series !== undefined && seriesTypeOf(series) === type ? series : { id: NO_ID, type: storedType(type) };
    });
    let inMemory = NO_SOURCES;
    for (const memtable of flushing()) inMemory = inMemory.concat(memtable.sourcesOf(id));
    const newest = state.memtable.sourcesOf(id);
    inMemory = inMemory.length === 0 ? newest : inMemory.concat(newest);
    const floor = floorOf?.(path);
    const from = floor !== undefined && floor > range.from ? floor : range.from;
    return { at, id, wanted, inMemory, deletions: state.deletions.of(id), from };
  }
}

/** Returns the positions of the keys in ascending order of the keys. Equal keys keep their order. */
async function positionsInOrder(keys: Float64Array, pacer: Pacer): Promise<Uint32Array> {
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
