import { murmur3 } from "@ringtide/common";
import type { Name, NameCache } from "./name-cache.ts";

/** The number of lines that are remembered, which take 8 MiB. A power of two. */
const CAPACITY = 2 ** 17;
/** The most lines and fields that one line is compared with, so that parsing takes linear time. */
const MAX_STEPS = 1024;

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

/** Takes a parsed line. `time` is in the cluster's precision, and `restNanos` is what was truncated. */
export type LineObserver = (key: Name, lastField: Name, time: number, restNanos: number, line: number) => void;

/**
 * Finds collisions among the latest lines of a port, in any order and across batches and requests. The lines are
 * numbered from 1, and kept in a ring buffer with hash chains by device and time. The chains are built only when a line
 * may collide: some timestamps are truncated, and its time is not the latest of its device.
 */
export class RecentLines {
  readonly #cache: NameCache;
  #generation: number;
  readonly #keys = new Array<Name | undefined>(CAPACITY).fill(undefined);
  readonly #lastFields = new Array<Name | undefined>(CAPACITY).fill(undefined);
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
  #oldest = 1;
  #newest = 0;
  #lastChained = 0;
  #lastTruncated = 0;
  #lastRequest = 0;

  constructor(cache: NameCache) {
    this.#cache = cache;
    this.#generation = cache.generation;
  }

  /** Returns the function that takes the lines of one request. */
  observer(report: (collision: Collision) => void): LineObserver {
    const request = ++this.#lastRequest | 0;
    return (key, lastField, time, restNanos, line) => {
      const slot = this.#nextSlot();
      this.#keys[slot] = key;
      this.#lastFields[slot] = lastField;
      this.#times[slot] = time;
      this.#restNanos[slot] = restNanos;
      this.#requests[slot] = request;
      this.#lines[slot] = line;
      if (restNanos !== 0) this.#lastTruncated = this.#newest;
      if (this.#advances(key, time) || this.#lastTruncated < this.#oldest) return;
      this.#extendChains();
      const collision = this.#collisionOf(slot);
      if (collision !== undefined) report(collision);
    };
  }

  #advances(key: Name, time: number): boolean {
    const device = slotOf(hashOf(key));
    if (time <= (this.#latestTimes[device] as number)) return false;
    this.#latestTimes[device] = time;
    return true;
  }

  #nextSlot(): number {
    if (this.#generation !== this.#cache.generation) {
      // Keeping the names that the cache has dropped would defeat its size limit.
      this.#generation = this.#cache.generation;
      this.#keys.fill(undefined);
      this.#lastFields.fill(undefined);
      this.#oldest = this.#newest + 1;
    }
    if (++this.#newest - this.#oldest === CAPACITY) this.#oldest++;
    return slotOf(this.#newest);
  }

  #extendChains(): void {
    for (let number = Math.max(this.#oldest, this.#lastChained + 1); number <= this.#newest; number++) {
      const slot = slotOf(number);
      const key = this.#keys[slot] as Name;
      const hash = slotOf(Math.imul(hashOf(key) ^ (this.#times[slot] as number), 0x9e3779b1) >>> 15);
      this.#previous[slot] = this.#heads[hash] as number;
      this.#heads[hash] = number;
      this.#isMixed[slot] = 0;
    }
    this.#lastChained = this.#newest;
  }

  #collisionOf(slot: number): Collision | undefined {
    const device = (this.#keys[slot] as Name).text;
    const time = this.#times[slot] as number;
    let ownFields: ReadonlySet<string> | undefined;
    for (let other = slot, steps = 0; steps < MAX_STEPS; steps++) {
      const number = this.#previous[other] as number;
      if (number < this.#oldest) break;
      other = slotOf(number);
      if (this.#times[other] !== time || this.#keys[other]?.text !== device) continue;
      const distanceNanos = Math.abs((this.#restNanos[slot] as number) - (this.#restNanos[other] as number));
      // The usual case of one field per line.
      if (distanceNanos === 0 && this.#isMixed[other] === 0) break;
      this.#isMixed[slot] = 1;
      ownFields ??= new Set((this.#lastFields[slot] as Name).fieldsOfLine());
      const fields = (this.#lastFields[other] as Name).fieldsOfLine();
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

function hashOf(key: Name): number {
  key.textHash ??= murmur3(key.text, 0) | 0;
  return key.textHash;
}

function slotOf(number: number): number {
  return number & (CAPACITY - 1);
}
