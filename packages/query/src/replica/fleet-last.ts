import type { ReadMessage } from "@ringtide/common";
import type { LastVisitor } from "@ringtide/engine";
import { MAX_TIME, type Point, type Value } from "@ringtide/tsfile";
import type { DeviceKind } from "./device-kinds.ts";
import { LastRows } from "./last-rows.ts";
import { compileTimeFilter, lastPassing, passes } from "./nearest-point.ts";
import type { ReplicaContext } from "./resolve.ts";
import { type DeviceList, deviceLists, type FoundDevices, partOfList } from "./selection.ts";

/** The points of one scan may take a quarter of the query's memory. Their texts may take as much again. */
const MEMORY_PARTS = 4;
/** A point's value, and its time if that differs from the other times of its device. */
const POINT_BYTES = 32;

/** The tags of cells. */
const NUMBER = 0;
const NULL = 1;
const BOOLEAN = 2;
/** A bigint that a double holds exactly. */
const INTEGER = 3;
/** The cell has a position in the list of strings and other bigints. */
const LISTED = 4;

const PAGE_BITS = 13;
const PAGE_CELLS = 2 ** PAGE_BITS;
const IN_PAGE = PAGE_CELLS - 1;
/** The first page starts with this many cells, because most results are small. */
const FIRST_CELLS = 256;
const NUMBER_BYTES = 8;
const LISTED_BYTES = 32;

/**
 * A growing list of values of any type. Numbers are stored in typed arrays, without an object for each. It grows by pages,
 * so that it never needs its memory twice.
 */
class ValueList {
  length = 0;
  #page = new Float64Array(FIRST_CELLS);
  readonly #pages = [this.#page];
  /** A page of only numbers has no tags. */
  readonly #tags: (Uint8Array | undefined)[] = [undefined];
  #capacity = FIRST_CELLS;
  readonly #listed: Value[] = [];
  #otherBytes = 0;

  get sizeBytes(): number {
    return this.length * NUMBER_BYTES + this.#otherBytes;
  }

  #pushNumber(value: number): void {
    if (this.length === this.#capacity) this.#grow();
    this.#page[this.length++ & IN_PAGE] = value;
  }

  push(value: Value | null | undefined): void {
    if (typeof value === "number") this.#pushNumber(value);
    else this.#pushOther(value);
  }

  #pushOther(value: Exclude<Value, number> | null | undefined): void {
    if (value === null || value === undefined) {
      this.#pushTagged(NULL, 0);
      return;
    }
    const number = typeof value === "string" ? Number.NaN : Number(value);
    if (typeof value === "string" || (typeof value === "bigint" && !Number.isSafeInteger(number))) {
      this.#pushTagged(LISTED, this.#listed.push(value) - 1);
      this.#otherBytes += LISTED_BYTES + (typeof value === "string" ? 2 * value.length : 0);
    } else this.#pushTagged(typeof value === "bigint" ? INTEGER : BOOLEAN, number);
  }

  #pushTagged(tag: number, number: number): void {
    const at = this.length;
    this.#pushNumber(number);
    const page = at >>> PAGE_BITS;
    const tags = this.#tags[page] ?? new Uint8Array(PAGE_CELLS);
    this.#tags[page] = tags;
    tags[at & IN_PAGE] = tag;
    this.#otherBytes++;
  }

  #tagAt(position: number): number {
    return this.#tags[position >>> PAGE_BITS]?.[position & IN_PAGE] ?? NUMBER;
  }

  #numberAt(position: number): number {
    return (this.#pages[position >>> PAGE_BITS] as Float64Array)[position & IN_PAGE] as number;
  }

  at(position: number): Value | undefined {
    const tag = this.#tagAt(position);
    const number = this.#numberAt(position);
    if (tag === NUMBER) return number;
    if (tag === NULL) return undefined;
    if (tag === BOOLEAN) return number === 1;
    return tag === INTEGER ? BigInt(number) : this.#listed[number];
  }

  #grow(): void {
    const page = new Float64Array(PAGE_CELLS);
    if (this.length < PAGE_CELLS) page.set(this.#page);
    else this.#tags.push(undefined);
    this.#page = page;
    this.#pages[this.length >>> PAGE_BITS] = page;
    this.#capacity = this.#pages.length * PAGE_CELLS;
  }
}

/**
 * The last points of consecutive devices. They are appended in the order of the scan, and a device has only one time if
 * all its points do, so that a point touches little memory.
 */
class LastPoints implements LastVisitor {
  /** 1 for a device that must be read by itself. */
  readonly isAlone: Uint8Array;
  /** For each device, the position of its first series in `#values`, and the number of series up to its last point. */
  readonly #spans: Uint32Array;
  /** The time of each device's first point. */
  readonly #times: BigInt64Array;
  readonly #values = new ValueList();
  /** By position in `#values`, the times of devices that have several. Undefined until there is such a device. */
  #otherTimes: BigInt64Array | undefined;
  /** 1 for a device that has all its times in `#otherTimes`. */
  readonly #hasOtherTimes: Uint8Array;
  readonly #series: number;
  readonly #maxBytes: number;
  readonly #passes: ((time: bigint) => boolean) | undefined;
  #device = -1;
  #start = 0;
  #time = 0n;
  /** True once a text did not fit. */
  #isFull = false;

  /** Without `isPassing`, all times pass. */
  constructor({ kinds }: DeviceList, maxBytes: number, isPassing: ((time: bigint) => boolean) | undefined) {
    this.isAlone = new Uint8Array(kinds.length);
    this.#spans = new Uint32Array(2 * kinds.length);
    this.#times = new BigInt64Array(kinds.length);
    this.#hasOtherTimes = new Uint8Array(kinds.length);
    this.#series = kinds.reduce((count, { stored }) => count + stored.length, 0);
    this.#maxBytes = maxBytes;
    this.#passes = isPassing;
  }

  get sizeBytes(): number {
    return this.#series * POINT_BYTES;
  }

  point(device: number, series: number, time: bigint, value: Value): void {
    const values = this.#values;
    const fits = typeof value !== "string" || values.sizeBytes + 2 * value.length <= this.#maxBytes;
    this.#isFull ||= !fits;
    if (!fits || this.#passes?.(time) === false) {
      this.isAlone[device] = 1;
      return;
    }
    if (device !== this.#device) {
      this.#device = device;
      this.#spans[2 * device] = this.#start = values.length;
      this.#times[device] = this.#time = time;
    }
    while (values.length < this.#start + series) values.push(undefined);
    if (time !== this.#time || this.#otherTimes !== undefined) this.#noteTime(device, time);
    values.push(value);
    this.#spans[2 * device + 1] = series + 1;
  }

  skips(device: number): boolean {
    if (this.#isFull) this.isAlone[device] = 1;
    return this.#isFull;
  }

  #noteTime(device: number, time: bigint): void {
    this.#otherTimes ??= new BigInt64Array(this.#series);
    const at = this.#values.length;
    if (time !== this.#time && this.#hasOtherTimes[device] === 0) {
      this.#hasOtherTimes[device] = 1;
      this.#otherTimes.fill(this.#time, this.#start, at);
    }
    this.#otherTimes[at] = time;
  }

  /** Calls `use` with each point of a device. */
  each(device: number, use: (series: number, time: bigint, value: Value) => void): void {
    const start = this.#spans[2 * device] as number;
    const count = this.#spans[2 * device + 1] as number;
    const first = this.#times[device] as bigint;
    const times = this.#hasOtherTimes[device] === 1 ? this.#otherTimes : undefined;
    for (let series = 0; series < count; series++) {
      const value = this.#values.at(start + series);
      if (value !== undefined) use(series, times === undefined ? first : (times[start + series] as bigint), value);
    }
  }
}

/** Runs SELECT LAST over many series. It finds the points in file order, and sends them in path order. */
export async function* fleetLast(context: ReplicaContext, found: FoundDevices): AsyncGenerator<ReadMessage> {
  const { budget, pacer } = context;
  const maxSeries = budget.maxBytes / MEMORY_PARTS / POINT_BYTES;
  const rows = new LastRows(context);
  const filter = compileTimeFilter(context.fragment);
  for await (const all of deviceLists(context, found)) {
    const { paths, kinds } = all;
    for (let from = 0, to = 0; from < paths.length; from = to) {
      for (let series = 0; to < paths.length && (series < maxSeries || to === from); to++)
        series += (kinds[to] as DeviceKind).selected;
      const list = partOfList(all, from, to);
      const points = await pointsOf(context, list);
      const bufferedBytes = points.sizeBytes;
      budget.reserve(bufferedBytes);
      for (let at = 0; at < list.paths.length; at++) {
        const [device, kind] = [list.paths[at] as string, list.kinds[at] as DeviceKind];
        const next = paths[from + at + 1];
        // The series of a device below this one may come between its own. The next list is not known yet.
        const mayInterleave = next === undefined || (next.length > device.length && next.startsWith(`${device}.`));
        rows.begin(device);
        if (points.isAlone[at] === 1)
          rows.addPoints(device, kind, await lastPassing(context, device, kind.stored, filter));
        else if (mayInterleave) rows.addPoints(device, kind, heldPoints(points, at));
        else points.each(at, (series, time, value) => rows.add(device, kind, series, time, value));
        if (!rows.isFull) continue;
        yield* rows.take();
        await pacer.pace();
      }
      budget.release(bufferedBytes);
    }
  }
  yield* rows.finish();
}

async function pointsOf(context: ReplicaContext, list: DeviceList): Promise<LastPoints> {
  const { fragment, reader, budget, signal } = context;
  const { range } = fragment;
  const filter = compileTimeFilter(fragment);
  const passesAll = filter === undefined && range.to === MAX_TIME;
  const points = new LastPoints(
    list,
    budget.maxBytes / MEMORY_PARTS,
    passesAll ? undefined : (time) => passes(time, range, filter),
  );
  const seriesOf = (at: number) => (list.kinds[at] as DeviceKind).stored;
  await reader.last({ devices: list.ids ?? list.paths, seriesOf, range, signal }, points);
  return points;
}

function heldPoints(points: LastPoints, at: number): (Point | undefined)[] {
  const held: (Point | undefined)[] = [];
  points.each(at, (series, time, value) => {
    held[series] = { time, value };
  });
  return held;
}
