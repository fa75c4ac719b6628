import { earlier, later } from "@ringtide/query";
import type { RunRange } from "./schedule.ts";

/** Changes that one task repairs together. */
export interface ChangedRange extends RunRange {
  /** The changed range of each device. Undefined if any device may have changed. */
  readonly devices: ReadonlyMap<string, RunRange> | undefined;
}

/** Beyond these limits, the closest ranges of a device are merged, and then all devices. */
const MAX_RANGES = 8;
const MAX_DEVICES = 200_000;
/** Changes within this many windows share a task, which saves more than the further windows cost. */
const MIN_SHARED_WINDOWS = 4n;

/** The changes that wait for their repair. Its memory is bounded, at the price of repairing more than necessary. */
export class PendingChanges {
  /** The key `undefined` stands for all devices. */
  readonly #ranges = new Map<string | undefined, readonly RunRange[]>();

  add(device: string | undefined, range: RunRange): void {
    const key = this.#ranges.size < MAX_DEVICES || this.#ranges.has(device) ? device : undefined;
    this.#ranges.set(key, withRange(this.#ranges.get(key) ?? [], range));
  }

  /**
   * Removes all changes, and returns them oldest first. Ranges of a similar length and time share a task, so one device
   * that is a year late does not make the others recompute that year. `windowTicks` is the distance between windows.
   */
  take(windowTicks: bigint): ChangedRange[] {
    const buckets = new Map<string, { range: RunRange; readonly devices: Map<string, RunRange> }>();
    const ofAll: ChangedRange[] = [];
    for (const [device, ranges] of this.#ranges)
      for (const range of ranges) {
        if (device === undefined) {
          ofAll.push({ ...range, devices: undefined });
          continue;
        }
        let length = MIN_SHARED_WINDOWS * windowTicks;
        while (length < range.end - range.start) length *= 2n;
        const key = `${length} ${range.start / length}`;
        const bucket = buckets.get(key) ?? { range, devices: new Map<string, RunRange>() };
        bucket.range = hullOf(bucket.range, range);
        bucket.devices.set(device, hullOf(bucket.devices.get(device), range));
        buckets.set(key, bucket);
      }
    this.#ranges.clear();
    const all = [...ofAll, ...buckets.values().map(({ range, devices }) => ({ ...range, devices }))];
    return all.sort((a, b) => Number(a.start - b.start));
  }
}

export function hullOf(known: RunRange | undefined, { start, end }: RunRange): RunRange {
  return known === undefined ? { start, end } : { start: earlier(known.start, start), end: later(known.end, end) };
}

/** Adds a range to ascending, disjoint ones. */
function withRange(ranges: readonly RunRange[], range: RunRange): readonly RunRange[] {
  const touching = ranges.filter(({ start, end }) => start <= range.end && end >= range.start);
  const all = [
    ...ranges.filter(({ end }) => end < range.start),
    touching.reduce(hullOf, range),
    ...ranges.filter(({ start }) => start > range.end),
  ];
  if (all.length <= MAX_RANGES) return all;
  const gaps = all.slice(1).map(({ start }, at) => start - (all[at] as RunRange).end);
  const at = gaps.indexOf(gaps.reduce(earlier));
  return all.toSpliced(at, 2, hullOf(all[at], all[at + 1] as RunRange));
}
