import type { DeviceFacts, Series } from "../api.ts";
import type { PropertyHistory } from "../property-history.ts";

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
  /** The ids of all its series, rebuilt lazily after a change. Deletions of the whole device share this set. */
  seriesIds: ReadonlySet<number> | undefined;
  /** True once its last series was removed. */
  isGone: boolean;
}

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
    this.#added.push(device);
  }

  /** Call it after `isGone` was set for a device. */
  removed(): void {
    this.#hasGone = true;
  }

  /** The device with this path and all devices below it. All devices for "". */
  below(path: string): readonly Device[] {
    const list = this.#current();
    if (path === "") return list;
    return list.slice(firstFrom(list, `${path}.`), firstFrom(list, `${path}/`)); // '/' is the code unit after '.'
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

function merge(a: readonly Device[], b: readonly Device[]): readonly Device[] {
  if (a.length === 0) return b;
  const merged: Device[] = [];
  let i = 0;
  for (const next of b) {
    for (let one = a[i]; one !== undefined && isBefore(one.path, next.path); one = a[++i]) merged.push(one);
    merged.push(next);
  }
  for (let one = a[i]; one !== undefined; one = a[++i]) merged.push(one);
  return merged;
}

/** Returns the position of the first device whose path, with a dot appended, is not less than `key`. */
function firstFrom(list: readonly Device[], key: string): number {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (`${(list[middle] as Device).path}.` < key) low = middle + 1;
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
