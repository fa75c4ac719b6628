import { splitPath } from "@ringtide/common";
import type { DeviceFacts, Series } from "../api.ts";
import type { PropertyHistory } from "../property-history.ts";
import type { SeriesIds } from "../sources/source.ts";
import { seriesIdsOf } from "./series-ids.ts";

/** A device of the group. The group never reuses its id or the ids of its series. */
export interface Device extends DeviceFacts {
  readonly id: number;
  readonly path: string;
  readonly slot: number;
  /** In creation order. */
  readonly byName: Map<string, Series>;
  /** The series by alias. The map is created when the first series gets one. */
  byAlias: Map<string, Series> | undefined;
  isAligned: boolean;
  /** See StoredDevice. */
  alteredAt: number | undefined;
  /** See StoredDevice. */
  history: PropertyHistory | undefined;
  template: string | undefined;
  /** The number of its series that came from the template. */
  templateSeries: number;
  /** The values of `byName`, rebuilt lazily after a change; see `seriesOf`. */
  series: readonly Series[] | undefined;
  /** The ids of all its series, or undefined until `idsOf` rebuilds them. Deletions of the whole device share them. */
  seriesIds: SeriesIds | undefined;
  /** The series of its last unencoded row, and the number of that row's layout; see `RowTargets`. */
  rowSeries: readonly Series[];
  /** The ids of those series in the row's order, or the first one if they are consecutive. A list is never changed. */
  rowIds: number | readonly number[];
  rowLayout: number;
  /** False if none of its series has ever had a tag, an alias or a template. */
  mayHaveExtras: boolean;
  /** The log position of its last deletion since the replica was opened, or 0. */
  deletedAt: number;
  /** True once its last series was removed. */
  isGone: boolean;
}

/** The series of a device in creation order. Later changes do not affect the list. */
export function seriesOf(device: Device): readonly Series[] {
  device.series ??= Array.from(device.byName.values());
  return device.series;
}

export function idsOf(device: Device): SeriesIds {
  device.seriesIds ??= seriesIdsOf(seriesOf(device).map(({ id }) => id));
  return device.seriesIds;
}

/** True if a series of the device has a template, an alias, tags, attributes or settings. */
export function hasProperties(device: Device): boolean {
  return seriesOf(device).some(
    ({ template, alias, tags, attributes, settings }) =>
      (template ?? alias ?? tags ?? attributes ?? settings) !== undefined,
  );
}

/** Splits the path of a device, which is known to be valid. */
export function nodesOf({ path }: Device): string[] {
  return path.includes('"') ? splitPath(path) : path.split(".");
}

/** New devices are sorted in when there are this many, plus a share of the others, so that no reader sorts a fleet. */
const MAX_UNSORTED = 2048;
const UNSORTED_SHARE = 1 / 64;

const DOT = 46;

/** True when all paths below `a` come before all paths below `b`. That is the order of `a.` and `b.` by code units. */
function isBefore(a: string, b: string): boolean {
  // The dot matters only where one path begins with the other.
  if (a.length < b.length && b.charCodeAt(a.length) < DOT && b.startsWith(a)) return false;
  if (b.length < a.length && a.charCodeAt(b.length) < DOT && a.startsWith(b)) return true;
  return a < b;
}

/**
 * Keeps the devices sorted in the order of their series' paths. The first reader after a change builds a new list, so
 * an iteration in progress keeps the old one.
 */
export class DeviceOrder {
  #sorted: readonly Device[] = [];
  #added: Device[] = [];
  #hasGone = false;

  add(device: Device): void {
    if (this.#added.push(device) >= MAX_UNSORTED + this.#sorted.length * UNSORTED_SHARE) this.#current();
  }

  /** Call it after `isGone` was set for a device. */
  removed(): void {
    this.#hasGone = true;
  }

  /** The device with this path and all devices below it. All devices for "". */
  below(path: string): readonly Device[] {
    const list = this.#current();
    if (path === "") return list;
    const start = firstNot(list, 0, list.length, (device) => isBefore(device.path, path));
    const above = `${path}.`;
    const isWithin = (device: Device | undefined) => device?.path === path || device?.path.startsWith(above) === true;
    // Expiry asks for thousands of single devices at once.
    const limit = isWithin(list[start + 1]) ? list.length : Math.min(start + 1, list.length);
    return list.slice(start, firstNot(list, start, limit, isWithin));
  }

  #current(): readonly Device[] {
    if (this.#added.length === 0 && !this.#hasGone) return this.#sorted;
    const isThere = ({ isGone }: Device) => !isGone;
    const kept = this.#hasGone ? this.#sorted.filter(isThere) : this.#sorted;
    this.#sorted = merge(
      kept,
      this.#added.filter(isThere).sort((a, b) => (isBefore(a.path, b.path) ? -1 : 1)),
    );
    this.#added = [];
    this.#hasGone = false;
    return this.#sorted;
  }
}

/** Returns the first position after `at` whose device is not below the same node of the level. */
export function afterNode(sorted: readonly Device[], at: number, level: number): number {
  const nodes = nodesOf(sorted[at] as Device);
  const above = `${nodes.slice(0, level + 1).join(".")}.`;
  if (nodes.length <= level || sorted[at + 1]?.path.startsWith(above) !== true) return at + 1;
  return firstNot(sorted, at + 1, sorted.length, ({ path }) => path.startsWith(above));
}

/** `b` is usually much shorter, so only its devices cause comparisons. */
function merge(a: readonly Device[], b: readonly Device[]): readonly Device[] {
  if (a.length === 0) return b;
  if (b.length === 0) return a;
  const merged = a.concat(b);
  let end = a.length;
  for (let j = b.length - 1; j >= 0; j--) {
    const next = b[j] as Device;
    const place = firstNot(a, 0, end, ({ path }) => isBefore(path, next.path));
    for (; end > place; end--) merged[end + j] = a[end - 1] as Device;
    merged[place + j] = next;
  }
  return merged;
}

/** Returns the first position in [start, end) whose device is not early, or `end`. The early devices come first. */
function firstNot(list: readonly Device[], start: number, end: number, isEarly: (device: Device) => boolean): number {
  let low = start;
  let high = end;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isEarly(list[middle] as Device)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** A device whose series are being listed. Series of devices below it come between its own. */
interface OpenDevice {
  readonly device: Device;
  readonly names: readonly string[];
  at: number;
}

/**
 * Yields the series of sorted devices in full path order, in batches. A device's series are consecutive unless another
 * device is nested below it: that device's series then come in between.
 */
export function* inPathOrder(devices: readonly Device[]): Generator<readonly Series[]> {
  const open: OpenDevice[] = [];
  for (const device of devices) {
    for (let above = open.at(-1); above !== undefined; above = open.at(-1)) {
      const { path } = above.device;
      if (device.path.startsWith(`${path}.`)) {
        yield seriesBefore(above, `${device.path.slice(path.length + 1)}.`);
        break;
      }
      yield seriesBefore(above, undefined);
      open.pop();
    }
    open.push({ device, names: Array.from(device.byName.keys()).sort(), at: 0 });
  }
  for (const one of open.reverse()) yield seriesBefore(one, undefined);
}

/** Returns a device's next series whose names sort before `end`. Skips series that were removed meanwhile. */
function seriesBefore(open: OpenDevice, end: string | undefined): Series[] {
  const found: Series[] = [];
  for (; open.at < open.names.length; open.at++) {
    const name = open.names[open.at] as string;
    if (end !== undefined && name >= end) break;
    const series = open.device.byName.get(name);
    if (series !== undefined) found.push(series);
  }
  return found;
}
