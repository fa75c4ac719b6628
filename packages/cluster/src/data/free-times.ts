import type { DeviceSpan } from "@ringtide/engine";
import { MAX_TIME } from "@ringtide/tsfile";

/**
 * A range of free times: the device has no row from `next` up to, but without, `end`. Rows on their way to the log
 * count.
 */
interface FreeRange {
  next: bigint;
  end: bigint;
  /** The number of rows that the range was searched for. A part with less room is useless. */
  count: bigint;
  /** False while the search among the existing rows is under way. */
  isKnown: boolean;
}

const MAX_DEVICES = 10_000;

/** Ranges of times at which devices have no rows. The leader takes times for new rows from them. */
export class FreeTimes {
  /** The range of each device. The one used last comes last. */
  readonly #ranges = new Map<string, FreeRange>();

  /** True when there is room for `count` rows at or after `now`. */
  has(device: string, count: number, now: bigint): boolean {
    const range = this.#ranges.get(device);
    return range?.isKnown === true && range.end - later(range.next, now) >= BigInt(count);
  }

  /** Takes `count` free times, one tick apart, and returns the first. Call it only after `has` returned true. */
  take(device: string, count: number, now: bigint): bigint {
    const range = this.#ranges.get(device);
    if (range === undefined) return now;
    const first = later(range.next, now);
    range.next = first + BigInt(count);
    this.#ranges.delete(device);
    this.#ranges.set(device, range);
    return first;
  }

  /**
   * Rows that have times are about to be written: shrinks the device's range around them. Normally the range ends
   * before them. When too little room is left there and the rows are of the present (before `soon`), the range begins
   * after them instead. Otherwise a device that is written all the time would never have free times.
   */
  wrote({ device, from, to }: DeviceSpan, now: bigint, soon: bigint): void {
    const range = this.#ranges.get(device);
    if (range === undefined || to < range.next || from >= range.end) return;
    if (from - later(range.next, now) < range.count && to < soon) range.next = to + 1n;
    else range.end = later(from, range.next);
  }

  /**
   * Searches free times for `count` rows at or after `now`. `rowTimes` gives the times of the device's rows from a time
   * on, ascending, with everything that was written before the call.
   */
  async search(
    device: string,
    count: number,
    now: bigint,
    rowTimes: (from: bigint) => AsyncIterable<bigint>,
  ): Promise<void> {
    const from = later(this.#ranges.get(device)?.next ?? now, now);
    // Rows that are written during the search shrink this range.
    const range: FreeRange = { next: from, end: MAX_TIME, count: BigInt(count), isKnown: false };
    this.#ranges.set(device, range);
    this.#forgetOldest();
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

  #forgetOldest(): void {
    for (const device of this.#ranges.keys()) {
      if (this.#ranges.size <= MAX_DEVICES) break;
      this.#ranges.delete(device);
    }
  }

  clear(): void {
    this.#ranges.clear();
  }
}

function later(a: bigint, b: bigint): bigint {
  return a > b ? a : b;
}
