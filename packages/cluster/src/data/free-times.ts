import { pathWeight } from "@ringtide/common";
import { type DeviceSpan, later } from "@ringtide/engine";
import { MAX_TIME } from "@ringtide/tsfile";

/** A range [next, end) in which a device has no rows, not even rows that are still on their way to the log. */
interface FreeRange {
  next: bigint;
  end: bigint;
  /** The number of rows that the range was searched for. A smaller remainder is useless. */
  count: bigint;
  /** The current time when the range was last searched or used. */
  usedAt: bigint;
  /** False while the existing rows are being searched. */
  isKnown: boolean;
}

const MAX_DEVICES = 10_000;

/** Tracks time ranges in which devices have no rows. The leader assigns timestamps to new rows from them. */
export class FreeTimes {
  /** By device, least recently used first. */
  readonly #ranges = new Map<string, FreeRange>();

  get isEmpty(): boolean {
    return this.#ranges.size === 0;
  }

  /** Forgets the device's range if it was last used after `limit`, which means that the clocks were ahead. */
  forgetAfter(device: string, limit: bigint): void {
    const range = this.#ranges.get(device);
    if (range?.isKnown === true && range.usedAt > limit) this.#ranges.delete(device);
  }

  /** True if `count` timestamps are free at or after `now`. */
  has(device: string, count: number, now: bigint): boolean {
    const range = this.#ranges.get(device);
    return range?.isKnown === true && range.end - later(range.next, now) >= BigInt(count);
  }

  /** Takes `count` consecutive free timestamps, and returns the first. Call it only after `has` returned true. */
  take(device: string, count: number, now: bigint): bigint {
    const range = this.#ranges.get(device);
    if (range === undefined) return now;
    const first = later(range.next, now);
    range.next = first + BigInt(count);
    range.usedAt = now;
    this.#ranges.delete(device);
    this.#ranges.set(device, range);
    return first;
  }

  /**
   * Shrinks the device's range around timestamped rows that are about to be written. Normally the range then ends
   * before them. If that leaves too little, and the rows are current (before `soon`), it starts after them instead;
   * otherwise a continuously written device would never have free timestamps.
   */
  wrote({ device, from, to }: DeviceSpan, now: bigint, soon: bigint): void {
    const range = this.#ranges.get(device);
    if (range === undefined || to < range.next || from >= range.end) return;
    if (from - later(range.next, now) < range.count && to < soon) range.next = to + 1n;
    else range.end = later(from, range.next);
  }

  /**
   * Searches for `count` free timestamps at or after `now`. `rowTimes` yields the device's timestamps from a given time
   * on, ascending, including everything written before the call.
   */
  async search(
    device: string,
    count: number,
    now: bigint,
    rowTimes: (from: bigint) => AsyncIterable<bigint>,
  ): Promise<void> {
    const from = later(this.#ranges.get(device)?.next ?? now, now);
    // Rows that are written during the search shrink this range.
    const range: FreeRange = { next: from, end: MAX_TIME, count: BigInt(count), usedAt: now, isKnown: false };
    this.#ranges.set(device, range);
    this.#forgetOldest(MAX_DEVICES / pathWeight(device));
    for await (const time of rowTimes(from)) {
      if (time < range.next) continue;
      if (time - range.next >= range.count) {
        if (time < range.end) range.end = time;
        break;
      }
      range.next = time + 1n;
    }
    range.isKnown = true;
  }

  #forgetOldest(maxDevices: number): void {
    for (const device of this.#ranges.keys()) {
      if (this.#ranges.size <= maxDevices) break;
      this.#ranges.delete(device);
    }
  }

  clear(): void {
    this.#ranges.clear();
  }
}
