import type { Layout, ParsedRows } from "../rows/parsed-rows.ts";

/** The number of lines that are remembered, which take 7 MiB. A power of two. */
export const CAPACITY = 2 ** 17;
/** The most lines and fields that one line is compared with, so that parsing takes linear time. */
const MAX_STEPS = 1024;
/** The history restarts when the layouts of its lines take this much memory. */
const MAX_LAYOUT_BYTES = 4 * 1024 * 1024;
/** The record of a line: its row, two hashes of its device, its time, and the nanoseconds that were truncated. */
const RECORD_LENGTH = 5;

/** A line that overwrites values of an earlier one, only because their timestamps were truncated. */
export interface Collision {
  readonly line: number;
  /** Undefined if the earlier line was in another request. */
  readonly earlierLine: number | undefined;
  /** One of the overwritten series. */
  readonly series: string;
  readonly points: number;
  readonly time: number;
  readonly distanceNanos: number;
}

/**
 * Finds collisions among the latest lines of a port, in any order and across batches and requests. The lines are
 * numbered from 1, and kept in a ring buffer with hash chains by device and time. The chains are built only when a line
 * may collide: some timestamps are truncated, and its time is not the latest of its device.
 *
 * Two hashes of 32 bits stand for a device, so that the memory does not depend on the length of paths.
 */
export class RecentLines {
  readonly #slotHashes = new Int32Array(CAPACITY);
  readonly #checkHashes = new Int32Array(CAPACITY);
  readonly #layouts = new Array<Layout | undefined>(CAPACITY).fill(undefined);
  readonly #distinctLayouts = new Set<Layout>();
  #layoutBytes = 0;
  readonly #times = new Float64Array(CAPACITY);
  readonly #restNanos = new Int32Array(CAPACITY);
  readonly #requests = new Int32Array(CAPACITY);
  readonly #lines = new Uint32Array(CAPACITY);
  /** 1 if an earlier line of the same device and time had another timestamp. */
  readonly #isMixed = new Uint8Array(CAPACITY);
  /** The latest line of each hash, and for each line the one before it. */
  readonly #heads = new Float64Array(CAPACITY);
  readonly #previous = new Float64Array(CAPACITY);
  /** The latest time of the devices with each hash. */
  readonly #latestTimes = new Float64Array(CAPACITY);
  /** The latest time of the lines that skipped that table, because no timestamp was truncated when they arrived. */
  #latestUntracked = 0;
  #oldest = 1;
  #newest = 0;
  #lastChained = 0;
  #lastTruncated = 0;
  #lastRequest = 0;

  /** Returns the number of a new request. */
  nextRequest(): number {
    return ++this.#lastRequest | 0;
  }

  /** Returns the collisions of the recorded rows. */
  add(request: number, batch: ParsedRows, records: ArrayLike<number>): Collision[] {
    const collisions: Collision[] = [];
    for (let at = 0; at < records.length; at += RECORD_LENGTH) {
      const row = records[at] as number;
      const slotHash = (records[at + 1] as number) | 0;
      const time = records[at + 3] as number;
      const restNanos = records[at + 4] as number;
      const slot = this.#nextSlot(batch.layouts[row] as Layout);
      this.#slotHashes[slot] = slotHash;
      this.#checkHashes[slot] = records[at + 2] as number;
      this.#times[slot] = time;
      this.#restNanos[slot] = restNanos;
      this.#requests[slot] = request;
      this.#lines[slot] = batch.origins[row] as number;
      if (restNanos !== 0) this.#lastTruncated = this.#newest;
      if (this.#lastTruncated < this.#oldest) {
        this.#latestUntracked = Math.max(this.#latestUntracked, time);
        continue;
      }
      if (this.#advances(slotHash, time)) continue;
      this.#extendChains();
      const collision = this.#collisionOf(slot, batch.devices[row] as string);
      if (collision !== undefined) collisions.push(collision);
    }
    return collisions;
  }

  #advances(slotHash: number, time: number): boolean {
    const device = slotOf(slotHash);
    if (time <= (this.#latestTimes[device] as number)) return false;
    this.#latestTimes[device] = time;
    return time > this.#latestUntracked;
  }

  #nextSlot(layout: Layout): number {
    if (layout !== this.#layouts[slotOf(this.#newest)] && !this.#distinctLayouts.has(layout)) this.#addLayout(layout);
    if (++this.#newest - this.#oldest === CAPACITY) this.#oldest++;
    const slot = slotOf(this.#newest);
    this.#layouts[slot] = layout;
    return slot;
  }

  #addLayout(layout: Layout): void {
    if (this.#layoutBytes > MAX_LAYOUT_BYTES) {
      this.#layouts.fill(undefined);
      this.#distinctLayouts.clear();
      this.#layoutBytes = 0;
      this.#oldest = this.#newest + 1;
    }
    this.#distinctLayouts.add(layout);
    for (const name of layout.measurements) this.#layoutBytes += 48 + name.length;
  }

  #extendChains(): void {
    for (let number = Math.max(this.#oldest, this.#lastChained + 1); number <= this.#newest; number++) {
      const slot = slotOf(number);
      const device = this.#slotHashes[slot] as number;
      const hash = slotOf(Math.imul(device ^ (this.#times[slot] as number), 0x9e3779b1) >>> 15);
      this.#previous[slot] = this.#heads[hash] as number;
      this.#heads[hash] = number;
      this.#isMixed[slot] = 0;
    }
    this.#lastChained = this.#newest;
  }

  #collisionOf(slot: number, device: string): Collision | undefined {
    const time = this.#times[slot] as number;
    let ownFields: ReadonlySet<string> | undefined;
    for (let other = slot, steps = 0; steps < MAX_STEPS; steps++) {
      const number = this.#previous[other] as number;
      if (number < this.#oldest) break;
      other = slotOf(number);
      if (this.#times[other] !== time || this.#slotHashes[other] !== this.#slotHashes[slot]) continue;
      if (this.#checkHashes[other] !== this.#checkHashes[slot]) continue;
      const distanceNanos = Math.abs((this.#restNanos[slot] as number) - (this.#restNanos[other] as number));
      // The usual case of one field per line.
      if (distanceNanos === 0 && this.#isMixed[other] === 0) break;
      this.#isMixed[slot] = 1;
      ownFields ??= new Set((this.#layouts[slot] as Layout).measurements);
      const fields = (this.#layouts[other] as Layout).measurements;
      const shared = ownFields.intersection(new Set(fields));
      steps += fields.length;
      if (shared.size === 0) continue;
      if (distanceNanos === 0) {
        // The sender meant to replace these values.
        ownFields = ownFields.difference(shared);
        if (ownFields.size === 0) break;
        continue;
      }
      const [field] = shared;
      return {
        line: this.#lines[slot] as number,
        earlierLine: this.#requests[other] === this.#requests[slot] ? this.#lines[other] : undefined,
        series: `${device}.${field}`,
        points: shared.size,
        time,
        distanceNanos,
      };
    }
    return undefined;
  }
}

function slotOf(number: number): number {
  return number & (CAPACITY - 1);
}
