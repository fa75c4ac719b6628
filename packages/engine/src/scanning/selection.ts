/* The devices of a scan as flat arrays, so that a loop over a pack or over buffered rows touches no object of a device. */

import { withRoom } from "@ringtide/common";
import { type DataType, storedType } from "@ringtide/tsfile";
import type { DevicesRequest, ScannedSeries } from "../scans.ts";
import type { Schema } from "../schema/schema.ts";
import { type CapturedDevice, NO_ID, requiredOf, SeriesFinder, seriesIdAt } from "./device-queue.ts";

/** Devices with the same list of series, whose ids are equally far from each device's first one. */
export interface Shape {
  readonly series: readonly ScannedSeries[];
  /** The number of that list in the selection. */
  readonly list: number;
  /** The stored types of the series that are not optional. */
  readonly types: readonly DataType[];
  /** The distance of each series' id, or −Infinity for one that the devices lack. */
  readonly steps: readonly number[];
}

/** Ids are never reused, so they may be sparse. An array by id may be this many times as long as the selection. */
const MAX_ID_SPREAD = 64;
/** The filter of sparse ids has at least 2 to this power entries for each device. */
const FILTER_BITS = 4;
export const DEVICES_PER_STEP = 4096;
/** A selection is not kept if it lists more ids for each device than this. */
const MAX_KEPT_IDS = 16;
/** What is cached for a list has room for all members of a pack, so many lists would waste memory. */
const MAX_KEYED_LISTS = 16;
const NO_IDS = new Uint32Array(0);

let seriesIds = NO_IDS;

/** A caller that repeats a query passes the same array of ids. An entry lives as long as the caller keeps that. */
const KEPT = new WeakMap<Uint32Array, { readonly selection: Selection; version: symbol }>();

/** The series that some devices have at one moment. Its arrays are indexed by a device's position in it. */
export class Selection {
  readonly deviceIds: Uint32Array;
  /** The position of each device in the request. */
  readonly requested: Uint32Array;
  /** Numbers the distinct lists of series. */
  readonly lists = new Map<Shape["series"], number>();
  /** The position of a device with each list. */
  readonly examples: number[] = [];
  readonly shapes: Shape[] = [];
  readonly shapeOf: Uint32Array;
  /** The id to which the steps of the shape are added, or 0 if they do not give the device's ids. */
  readonly firstIds: Uint32Array;
  /** If a request lists a device again, the next position with the same device, or -1. */
  nextListing: Int32Array | undefined;
  /** By list, a text that is equal in all selections that find the same ids for it. Empty if that is not known. */
  listKeys: readonly string[] = [];
  /** The series ids of the other devices, and where those of each begin. */
  #listedIds: Uint32Array = NO_IDS;
  #listedCount = 0;
  readonly #listStarts: Uint32Array;
  /** The first position of each device, plus 1: by its id minus `#minId`, or in the map if the ids are sparse. */
  readonly #dense: Uint32Array;
  readonly #sparse: Map<number, number> | undefined;
  /** 1 at the low bits of each id in the map. It spares most searches for the other members of a pack. */
  readonly #filter: Uint8Array;
  readonly #minId: number;

  private constructor(deviceIds: Uint32Array) {
    const { length } = deviceIds;
    const numbers = new Uint32Array(4 * length);
    this.deviceIds = deviceIds;
    this.requested = numbers.subarray(0, length);
    this.shapeOf = numbers.subarray(length, 2 * length);
    this.firstIds = numbers.subarray(2 * length, 3 * length);
    this.#listStarts = numbers.subarray(3 * length);
    const { min, max } = rangeOfIds(deviceIds);
    this.#minId = min;
    this.#sparse = max - min < MAX_ID_SPREAD * length ? undefined : new Map();
    this.#dense = new Uint32Array(this.#sparse === undefined ? Math.max(0, max - min + 1) : 0);
    this.#filter = new Uint8Array(this.#sparse === undefined ? 0 : 1 << (32 - Math.clz32(length) + FILTER_BITS));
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
      else {
        this.#sparse.set(id, at + 1);
        this.#filter[id & (this.#filter.length - 1)] = 1;
      }
    }
  }

  /** It may pause. The result is the state at its return. */
  static *of(schema: Schema, ids: Uint32Array, seriesOf: DevicesRequest["seriesOf"]): Generator<undefined, Selection> {
    const kept = KEPT.get(ids);
    const isAlike = kept !== undefined && (yield* kept.selection.#hasSeries(seriesOf));
    if (isAlike && kept.selection.#changedSince(schema, kept.version)?.length === 0) {
      kept.version = schema.version;
      return kept.selection;
    }
    const { version } = schema;
    const selection = new Selection(ids);
    const finder = new SeriesFinder(schema);
    const numbers = new Map<readonly number[], number>();
    const lookUp = (from: number, to: number): void => selection.#lookUp(schema, seriesOf, finder, numbers, from, to);
    for (let from = 0; from < ids.length; from += DEVICES_PER_STEP) {
      if (from > 0) yield;
      lookUp(from, Math.min(ids.length, from + DEVICES_PER_STEP));
    }
    const changed = selection.#changedSince(schema, version);
    if (changed === undefined) lookUp(0, ids.length);
    for (const at of changed ?? []) lookUp(at, at + 1);
    if (selection.lists.size <= MAX_KEYED_LISTS)
      selection.listKeys = Array.from(selection.lists.keys(), (series) => keyOf(schema, series));
    if (selection.#listedCount <= MAX_KEPT_IDS * ids.length) KEPT.set(ids, { selection, version: schema.version });
    return selection;
  }

  *#hasSeries(seriesOf: DevicesRequest["seriesOf"]): Generator<undefined, boolean> {
    const { length } = this.deviceIds;
    for (let from = 0; from < length; from += DEVICES_PER_STEP) {
      if (!this.#hasSeriesIn(seriesOf, from, Math.min(length, from + DEVICES_PER_STEP))) return false;
      yield;
    }
    return true;
  }

  #hasSeriesIn(seriesOf: DevicesRequest["seriesOf"], from: number, to: number): boolean {
    for (let at = from; at < to; at++) if (seriesOf(at) !== this.shapeAt(at).series) return false;
    return true;
  }

  /** The positions of the devices that have changed. Undefined if that is not known, or if a series was dropped or altered. */
  #changedSince(schema: Schema, version: symbol): readonly number[] | undefined {
    const paths = schema.version === version ? [] : schema.grownSince(version);
    return paths && Array.from(schema.idsOf(paths)).flatMap((id) => this.listingsOf(id));
  }

  /** `numbers` has the shape for each result of the finder. */
  #lookUp(
    { table }: Schema,
    seriesOf: DevicesRequest["seriesOf"],
    finder: SeriesFinder,
    numbers: Map<readonly number[], number>,
    from: number,
    to: number,
  ): void {
    let steps: readonly number[] | undefined;
    let shape = 0;
    // The table has the devices in another order. Only in a short loop do the cache misses overlap.
    for (let at = from; at < to; at++) this.firstIds[at] = table.firstSeriesIdOf(this.deviceIds[at] as number);
    for (let at = from; at < to; at++) {
      const id = this.deviceIds[at] as number;
      const series = seriesOf(at);
      const own = finder.positionsOf(id, series);
      if (own !== steps) {
        steps = own;
        shape = numbers.get(own) ?? this.shapes.length;
        if (shape === this.shapes.length) numbers.set(own, this.#addShape(at, series, own));
      }
      this.requested[at] = at;
      this.shapeOf[at] = shape;
      if (this.firstIds[at] !== NO_ID) continue;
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

  #addShape(at: number, series: readonly ScannedSeries[], steps: readonly number[]): number {
    const list = this.lists.get(series) ?? this.lists.size;
    this.lists.set(series, list);
    this.examples[list] ??= at;
    return this.shapes.push({ series, list, types: requiredOf(series).map(({ type }) => storedType(type)), steps }) - 1;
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
        at,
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
  }

  /** The first position of a device, or -1. */
  positionOf(deviceId: number): number {
    if (this.#sparse !== undefined)
      return this.#filter[deviceId & (this.#filter.length - 1)] === 1 ? (this.#sparse.get(deviceId) ?? 0) - 1 : -1;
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
}

/** A series that is added later is in no pack that exists now, so only the generation of the schema matters. */
function keyOf({ generation }: Schema, series: readonly ScannedSeries[]): string {
  return JSON.stringify([generation, series.map(({ measurement }) => measurement), series.map(({ type }) => type)]);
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
