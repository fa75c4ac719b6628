/* The devices of a scan as flat arrays, so that a loop over a pack or over buffered rows touches no object of a device. */

import { withRoom } from "@ringtide/common";
import { type DataType, MIN_TIME, storedType } from "@ringtide/tsfile";
import type { DevicesRequest, ScannedSeries } from "../scans.ts";
import type { Deletion } from "../sources/source.ts";
import {
  CapturedDevice,
  NO_ID,
  type ReadableReplica,
  requiredOf,
  SeriesFinder,
  seriesIdAt,
  storedTimesOf,
} from "./device-queue.ts";

/** Devices with the same list of series, whose ids are equally far from each device's first one. */
export interface Shape {
  readonly series: readonly ScannedSeries[];
  /** The stored types of the series that are not optional. */
  readonly types: readonly DataType[];
  /** The distance of each series' id, or −Infinity for one that the devices lack. */
  readonly steps: readonly number[];
}

/** Ids are never reused, so they may be sparse. An array by id may be this many times as long as the selection. */
const MAX_ID_SPREAD = 64;
const DEVICES_PER_STEP = 4096;
const NO_DELETIONS: readonly Deletion[] = [];
const NO_IDS = new Uint32Array(0);

let seriesIds = NO_IDS;

/** The state of some devices at one moment, apart from their rows. Its arrays are indexed by a device's position in it. */
export class Selection {
  readonly deviceIds: Uint32Array;
  /** The position of each device in the request. */
  readonly requested: Uint32Array;
  readonly shapes: Shape[] = [];
  readonly shapeOf: Uint32Array;
  /** The id to which the steps of the shape are added, or 0 if they do not give the device's ids. */
  readonly firstIds: Uint32Array;
  /** The times before which points have expired, and for each device the position of its own. */
  readonly floors: bigint[] = [MIN_TIME];
  readonly floorOf: Uint32Array;
  /** If a request lists a device again, the next position with the same device, or -1. */
  nextListing: Int32Array | undefined;
  /** The series ids of the other devices, and where those of each begin. */
  #listedIds: Uint32Array = NO_IDS;
  #listedCount = 0;
  readonly #listStarts: Uint32Array;
  readonly #deletions = new Map<number, readonly Deletion[]>();
  /** The first position of each device, plus 1: by its id minus `#minId`, or in the map if the ids are sparse. */
  readonly #dense: Uint32Array;
  readonly #sparse: Map<number, number> | undefined;
  readonly #minId: number;

  private constructor(deviceIds: Uint32Array) {
    const { length } = deviceIds;
    const numbers = new Uint32Array(5 * length);
    this.deviceIds = deviceIds;
    this.requested = numbers.subarray(0, length);
    this.shapeOf = numbers.subarray(length, 2 * length);
    this.firstIds = numbers.subarray(2 * length, 3 * length);
    this.floorOf = numbers.subarray(3 * length, 4 * length);
    this.#listStarts = numbers.subarray(4 * length);
    const { min, max } = rangeOfIds(deviceIds);
    this.#minId = min;
    this.#sparse = max - min < MAX_ID_SPREAD * length ? undefined : new Map();
    this.#dense = new Uint32Array(this.#sparse === undefined ? Math.max(0, max - min + 1) : 0);
    this.#index();
  }

  #index(): void {
    const { deviceIds } = this;
    for (let at = deviceIds.length - 1; at >= 0; at--) {
      const id = deviceIds[at] as number;
      if (id === NO_ID) continue;
      const next = this.positionOf(id);
      if (next >= 0) {
        this.nextListing ??= new Int32Array(deviceIds.length).fill(-1);
        this.nextListing[at] = next;
      }
      if (this.#sparse === undefined) this.#dense[id - this.#minId] = at + 1;
      else this.#sparse.set(id, at + 1);
    }
  }

  /**
   * Selects all devices of a request, and may pause meanwhile. The result is the state at its return, so the caller must
   * take the files and memtables in the same step.
   */
  static *ofRequest(replica: ReadableReplica, request: DevicesRequest): Generator<undefined, Selection> {
    const { schema, deletions } = replica.state;
    const { version } = schema;
    const selection = new Selection(schema.idsOf(request.devices));
    const { length } = selection.deviceIds;
    const finder = new SeriesFinder(schema);
    const numbers = new Map<readonly number[], number>();
    const hasFloors = hidesRows(replica, request);
    for (let from = 0; from < length; from += DEVICES_PER_STEP) {
      if (from > 0) yield;
      const to = Math.min(length, from + DEVICES_PER_STEP);
      selection.#lookUp(replica, request, finder, numbers, from, to);
      if (hasFloors) selection.#findFloors(replica, request, from, to);
    }
    // An expired row may have arrived during a pause.
    if (!hasFloors && hidesRows(replica, request)) selection.#findFloors(replica, request, 0, length);
    if (schema.version !== version) {
      const changed = schema.changedSince(version);
      if (changed === undefined) selection.#lookUp(replica, request, finder, numbers, 0, length);
      for (const id of schema.idsOf(changed ?? []))
        for (const at of selection.listingsOf(id)) selection.#lookUp(replica, request, finder, numbers, at, at + 1);
    }
    for (const id of deletions.devices())
      for (const at of selection.listingsOf(id)) selection.#deletions.set(at, deletions.of(id));
    return selection;
  }

  /** `numbers` has the shape for each result of the finder. */
  #lookUp(
    { state }: ReadableReplica,
    { seriesOf }: DevicesRequest,
    finder: SeriesFinder,
    numbers: Map<readonly number[], number>,
    from: number,
    to: number,
  ): void {
    const { table } = state.schema;
    let steps: readonly number[] | undefined;
    let shape = 0;
    for (let at = from; at < to; at++) {
      const id = this.deviceIds[at] as number;
      const series = seriesOf(at);
      const own = finder.positionsOf(id, series);
      if (own !== steps) {
        steps = own;
        shape = numbers.get(own) ?? this.shapes.length;
        if (shape === this.shapes.length) numbers.set(own, this.#addShape(series, own));
      }
      const firstId = table.firstSeriesIdOf(id);
      this.requested[at] = at;
      this.shapeOf[at] = shape;
      this.firstIds[at] = firstId;
      if (firstId !== NO_ID) continue;
      const device = table.device(id);
      const start = this.#addList(at, own.length);
      for (let i = 0; i < own.length; i++) this.#listedIds[start + i] = seriesIdAt(device, own[i] as number);
    }
  }

  /** Makes room for the ids of a device, and returns where they begin. */
  #addList(at: number, length: number): number {
    const start = this.#listedCount;
    this.#listStarts[at] = start;
    this.#listedCount += length;
    this.#listedIds = withRoom(this.#listedIds, this.#listedCount);
    return start;
  }

  #findFloors({ state }: ReadableReplica, { floors = [] }: DevicesRequest, from: number, to: number): void {
    const ttls = state.schema.table.ttlClasses(floors);
    if (from === 0) for (const floor of floors) this.floors.push(floor.from);
    for (let at = from; at < to; at++) this.floorOf[at] = ttls.of(this.deviceIds[at] as number) + 1;
  }

  #addShape(series: readonly ScannedSeries[], steps: readonly number[]): number {
    return this.shapes.push({ series, types: requiredOf(series).map(({ type }) => storedType(type)), steps }) - 1;
  }

  static ofDevices(devices: readonly CapturedDevice[]): Selection {
    const ids = new Uint32Array(devices.length);
    for (let at = 0; at < ids.length; at++) ids[at] = (devices[at] as CapturedDevice).id;
    const selection = new Selection(ids);
    const shapes = new Map<readonly ScannedSeries[], number>();
    for (let at = 0; at < ids.length; at++) selection.#add(at, devices[at] as CapturedDevice, shapes);
    return selection;
  }

  /** The first device with a list of series gives the steps of its shape. */
  #add(at: number, device: CapturedDevice, shapes: Map<readonly ScannedSeries[], number>): void {
    const { series } = device;
    const firstId = series.length === 0 ? NO_ID : device.seriesId(0);
    let shape = shapes.get(series);
    if (shape === undefined) {
      shape = this.#addShape(
        series,
        series.map((_, i) => (device.seriesId(i) || Number.NEGATIVE_INFINITY) - firstId),
      );
      shapes.set(series, shape);
    }
    const { steps } = this.shapes[shape] as Shape;
    let fits = firstId !== NO_ID;
    for (let i = 0; fits && i < steps.length; i++)
      fits = device.seriesId(i) === Math.max(NO_ID, firstId + (steps[i] as number));
    if (fits) this.firstIds[at] = firstId;
    else {
      const start = this.#addList(at, series.length);
      for (let i = 0; i < series.length; i++) this.#listedIds[start + i] = device.seriesId(i);
    }
    this.requested[at] = device.at;
    this.shapeOf[at] = shape;
    const floor = this.floors.lastIndexOf(device.from);
    this.floorOf[at] = floor >= 0 ? floor : this.floors.push(device.from) - 1;
    if (device.deletions.length > 0) this.#deletions.set(at, device.deletions);
  }

  /** The first position of a device, or -1. */
  positionOf(deviceId: number): number {
    if (this.#sparse !== undefined) return (this.#sparse.get(deviceId) ?? 0) - 1;
    const place = deviceId - this.#minId;
    return place >= 0 && place < this.#dense.length ? ((this.#dense[place] as number) | 0) - 1 : -1;
  }

  listingsOf(deviceId: number): number[] {
    const listings: number[] = [];
    for (let at = this.positionOf(deviceId); at >= 0; at = this.nextListing?.[at] ?? -1) listings.push(at);
    return listings;
  }

  shapeAt(at: number): Shape {
    return this.shapes[this.shapeOf[at] as number] as Shape;
  }

  /** `NO_ID` if the device lacks the series. */
  seriesId(at: number, series: number): number {
    const firstId = this.firstIds[at] as number;
    if (firstId === NO_ID) return this.#listedIds[(this.#listStarts[at] as number) + series] as number;
    return Math.max(NO_ID, firstId + (this.shapeAt(at).steps[series] as number));
  }

  /** Like `seriesId`, for all series of a device. The next call for any selection overwrites the result. */
  seriesIdsOf(at: number, count: number): Uint32Array {
    if (seriesIds.length < count) seriesIds = new Uint32Array(count);
    const ids = seriesIds;
    const firstId = this.firstIds[at] as number;
    if (firstId === NO_ID) {
      const start = this.#listStarts[at] as number;
      for (let i = 0; i < count; i++) ids[i] = this.#listedIds[start + i] as number;
    } else {
      const { steps } = this.shapeAt(at);
      for (let i = 0; i < count; i++) ids[i] = Math.max(NO_ID, firstId + (steps[i] as number));
    }
    return ids;
  }

  get hasDeletions(): boolean {
    return this.#deletions.size > 0;
  }

  deletionsOf(at: number): readonly Deletion[] {
    return (this.#deletions.size > 0 && this.#deletions.get(at)) || NO_DELETIONS;
  }

  /** Returns a device as an object, without its rows in memory. `from` is the start of the request's range. */
  capture(at: number, from: bigint): CapturedDevice {
    const { series } = this.shapeAt(at);
    const ids = [this.deviceIds[at] as number, ...series.map((_, i) => this.seriesId(at, i))];
    const device = new CapturedDevice(this.requested[at] as number, series, ids);
    const floor = this.floors[this.floorOf[at] as number] as bigint;
    device.deletions = this.deletionsOf(at);
    device.from = floor > from ? floor : from;
    return device;
  }
}

/** False if no stored row in the range has expired. */
function hidesRows(replica: ReadableReplica, { floors = [], range }: DevicesRequest): boolean {
  const earliest = storedTimesOf(replica)?.from ?? MIN_TIME;
  return floors.some(({ from }) => from > range.from && from > earliest);
}

/** Leaves out missing devices. If all are, `max` is below `min`. */
function rangeOfIds(ids: Uint32Array): { readonly min: number; readonly max: number } {
  let min = 0;
  let max = -1;
  for (let at = 0; at < ids.length; at++) {
    const id = ids[at] as number;
    if (id === NO_ID) continue;
    if (id < min || max < 0) min = id;
    if (id > max) max = id;
  }
  return { min, max };
}
