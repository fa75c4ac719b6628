import { nearestTtlPath, withRoom } from "@ringtide/common";
import type { Device } from "./device.ts";

/** No device or series has this id, and no device has this kind. */
const NONE = 0;

/** Ids are never reused, so after splits and expiry only some pages have devices. */
const PAGE_BITS = 5;
const PAGE_IDS = 1 << PAGE_BITS;
const IN_PAGE = PAGE_IDS - 1;

/** The numbers of one device. */
const KIND = 0;
const FIRST_SERIES_ID = 1;
const SLOT = 2;
const TTL_CLASS = 3;
const FIELDS = 4;
const PAGE_CELLS = PAGE_IDS * FIELDS;

/** The paths of earlier TTLs are forgotten when there are this many more than a read has. */
const MAX_OTHER_TTLS = 1024;

type Ttls = readonly { readonly path: string }[];

/** Finds the TTLs of devices. */
export interface TtlClasses {
  /** The position of the device's nearest TTL in the read's list, or −1. */
  of(id: number): number;
}

/** The devices that have the same nearest path among all TTLs that reads have named. */
interface TtlPartition {
  readonly paths: ReadonlySet<string>;
  /** Classes are numbered from 1. */
  readonly classOfPath: Map<string | undefined, number>;
  /** A device of each class. */
  readonly examples: string[];
}

/** The devices by id, and what a scan needs of each as numbers. A loop over a fleet then touches no object. */
export class DeviceTable {
  /** Where each page starts in `#cells`. Pages without devices share the first one, which stays empty. */
  #pageStarts: Uint32Array = new Uint32Array(1);
  #cells: Uint32Array = new Uint32Array(PAGE_CELLS);
  /** In the order of `#cells`. */
  readonly #devices: (Device | undefined)[] = Array.from({ length: PAGE_IDS });
  #usedCells = PAGE_CELLS;
  readonly #freeStarts: number[] = [];
  #ttls = partitionBy([]);
  #lastRead: { readonly ttls: Ttls; readonly classes: TtlClasses } | undefined;

  device(id: number): Device | undefined {
    return this.#devices[this.#placeOf(id) / FIELDS];
  }

  /** See `Device.kind`. It is 0 if there is no such device. */
  kindOf(id: number): number {
    return this.#cells[this.#placeOf(id) + KIND] as number;
  }

  /** A series has this id plus its position. It is 0 if the ids of the device's series are not consecutive. */
  firstSeriesIdOf(id: number): number {
    return this.#cells[this.#placeOf(id) + FIRST_SERIES_ID] as number;
  }

  slotOf(id: number): number {
    return this.#cells[this.#placeOf(id) + SLOT] as number;
  }

  #placeOf(id: number): number {
    return (this.#pageStarts[id >>> PAGE_BITS] ?? 0) + (id & IN_PAGE) * FIELDS;
  }

  /** Call it after every change of a device's series. */
  update(device: Device): void {
    const page = device.id >>> PAGE_BITS;
    if (!this.#pageStarts[page]) this.#addPage(page);
    const place = this.#placeOf(device.id);
    this.#devices[place / FIELDS] = device.isGone ? undefined : device;
    if (device.isGone) {
      this.#cells.fill(NONE, place, place + FIELDS);
      this.#freeIfEmpty(page);
      return;
    }
    this.#cells[place + KIND] = device.kind;
    this.#cells[place + FIRST_SERIES_ID] = device.firstSeriesId ?? NONE;
    this.#cells[place + SLOT] = device.slot;
  }

  #addPage(page: number): void {
    this.#pageStarts = withRoom(this.#pageStarts, page + 1);
    const start = this.#freeStarts.pop() ?? this.#usedCells;
    if (start === this.#usedCells) this.#usedCells += PAGE_CELLS;
    this.#cells = withRoom(this.#cells, this.#usedCells);
    while (this.#devices.length < this.#usedCells / FIELDS) this.#devices.push(undefined);
    this.#pageStarts[page] = start;
  }

  #freeIfEmpty(page: number): void {
    const start = this.#pageStarts[page] as number;
    for (let place = start; place < start + PAGE_CELLS; place += FIELDS) if (this.#cells[place + KIND] !== NONE) return;
    this.#pageStarts[page] = 0;
    this.#freeStarts.push(start);
  }

  /** A device's path is compared with those of the TTLs once, and again only after a read has named a new one. */
  ttlClasses(ttls: Ttls): TtlClasses {
    if (ttls.length === 0) return NO_TTLS;
    if (this.#lastRead?.ttls !== ttls) this.#lastRead = { ttls, classes: this.#classesOf(ttls) };
    return this.#lastRead.classes;
  }

  #classesOf(ttls: Ttls): TtlClasses {
    const positions = new Map(ttls.map(({ path }, at) => [path, at]));
    let partition: TtlPartition | undefined;
    let positionOfClass: number[] = [];
    const of = (id: number): number => {
      if (partition !== this.#ttls) {
        partition = this.#partitionWith(Array.from(positions.keys()));
        positionOfClass = [-1];
      }
      const number = this.#cells[this.#placeOf(id) + TTL_CLASS] || this.#classify(id);
      while (positionOfClass.length <= number) {
        const example = partition.examples[positionOfClass.length - 1] as string;
        positionOfClass.push(positions.get(nearestTtlPath(positions, example) ?? "") ?? -1);
      }
      return positionOfClass[number] as number;
    };
    return { of };
  }

  #partitionWith(paths: readonly string[]): TtlPartition {
    const known = this.#ttls.paths;
    if (paths.every((path) => known.has(path))) return this.#ttls;
    this.#ttls = partitionBy(known.size > paths.length + MAX_OTHER_TTLS ? paths : [...known, ...paths]);
    for (let place = TTL_CLASS; place < this.#usedCells; place += FIELDS) this.#cells[place] = NONE;
    return this.#ttls;
  }

  #classify(id: number): number {
    const device = this.device(id);
    if (device === undefined) return NONE;
    const { paths, classOfPath, examples } = this.#ttls;
    const nearest = nearestTtlPath(paths, device.path);
    const number = classOfPath.get(nearest) ?? examples.push(device.path);
    classOfPath.set(nearest, number);
    this.#cells[this.#placeOf(id) + TTL_CLASS] = number;
    return number;
  }
}

const NO_TTLS: TtlClasses = { of: () => -1 };

function partitionBy(paths: readonly string[]): TtlPartition {
  return { paths: new Set(paths), classOfPath: new Map(), examples: [] };
}
