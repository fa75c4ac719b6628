import { nodesOf } from "@ringtide/common";
import type { Series } from "../api.ts";
import type { Device } from "./device.ts";

/** New devices are sorted in when there are this many, plus a share of the others, so that no reader sorts a fleet. */
const MAX_UNSORTED = 2048;
const UNSORTED_SHARE = 1 / 64;

/** Removed devices are taken out of the list, and so freed, when they are this share of it. */
const GONE_SHARE = 1 / 4;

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
  #gone = 0;

  add(device: Device): void {
    if (this.#added.push(device) >= MAX_UNSORTED + this.#sorted.length * UNSORTED_SHARE) this.#current();
  }

  /** Call it after a device has lost its last series. */
  removed(): void {
    if (++this.#gone >= (this.#sorted.length + this.#added.length) * GONE_SHARE) this.#dropGone();
  }

  #dropGone(): void {
    this.#sorted = this.#sorted.filter(({ isGone }) => !isGone);
    this.#added = this.#added.filter(({ isGone }) => !isGone);
    this.#gone = 0;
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
    if (this.#gone > 0) this.#dropGone();
    if (this.#added.length === 0) return this.#sorted;
    this.#sorted = merge(
      this.#sorted,
      this.#added.sort((a, b) => (isBefore(a.path, b.path) ? -1 : 1)),
    );
    this.#added = [];
    return this.#sorted;
  }
}

/** Returns the first position after `at` whose device is not below the same node of the level. */
export function afterNode(sorted: readonly Device[], at: number, level: number): number {
  const nodes = nodesOf((sorted[at] as Device).path);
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
  /** The positions in `names`, sorted by name. */
  readonly sorted: readonly number[];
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
    const { layout, seriesCount } = device;
    open.push({ device, names: layout.names, sorted: layout.sortedPositions(seriesCount), at: 0 });
  }
  for (const one of open.reverse()) yield seriesBefore(one, undefined);
}

/** Returns a device's next series whose names sort before `end`. Skips series that were removed meanwhile. */
function seriesBefore(open: OpenDevice, end: string | undefined): Series[] {
  const found: Series[] = [];
  for (; open.at < open.sorted.length; open.at++) {
    const position = open.sorted[open.at] as number;
    const name = open.names[position] as string;
    if (end !== undefined && name >= end) break;
    const series = open.device.find(name, position);
    if (series !== undefined) found.push(series);
  }
  return found;
}
