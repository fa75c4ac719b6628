import { earlier, later } from "@ringtide/query";
import type { RunRange } from "./schedule.ts";

/** `written`: no row was removed. `removed`: some may have been. `unknown`: the data groups have lost track. */
export type ChangeKind = "written" | "removed" | "unknown";

/** Changes that one task repairs together. */
export interface ChangedRange extends RunRange {
  /** The changed range of each device. Undefined if any device may have changed. */
  readonly devices: ReadonlyMap<string, RunRange> | undefined;
  /** Undefined for missed runs, skipped targets and REFRESH. */
  readonly how?: ChangeKind;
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
  #how: ChangeKind = "written";
  #unknown: RunRange | undefined;

  add(device: string | undefined, range: RunRange, how: ChangeKind): void {
    if (how === "unknown") {
      this.#unknown = hullOf(this.#unknown, range);
      return;
    }
    if (how === "removed") this.#how = how;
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
    const all = [...ofAll, ...buckets.values().map(({ range, devices }) => ({ ...range, devices }))];
    const taken = all.sort((a, b) => Number(a.start - b.start)).map((range) => ({ ...range, how: this.#how }));
    // Last, so that the known changes no longer show as differences.
    if (this.#unknown !== undefined) taken.push({ ...this.#unknown, devices: undefined, how: "unknown" });
    this.#ranges.clear();
    this.#how = "written";
    this.#unknown = undefined;
    return taken;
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
