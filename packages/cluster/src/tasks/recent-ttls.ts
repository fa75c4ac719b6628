import { FOREVER_MS, type Ttl, ttlFinder } from "@ringtide/common";
import { ttlsByDevice } from "../meta/ttl-changes.ts";

/** Lists that are replaced within the same eighth of the period are merged, which bounds their number. */
const STEPS = 8;

/**
 * Keeps the TTLs that were in force during the last `periodMs`. Points are deleted only if they have expired under all
 * of them, so an operator can still undo a TTL that was set too short.
 */
export class RecentTtls {
  readonly #periodMs: number;
  /** Replaced lists, by the time at which they stop counting. */
  readonly #replaced = new Map<number, readonly Ttl[]>();
  #current: readonly Ttl[];

  constructor(ttls: readonly Ttl[], periodMs: number) {
    this.#current = ttls;
    this.#periodMs = periodMs;
  }

  observe(ttls: readonly Ttl[], nowMs: number): void {
    for (const untilMs of this.#replaced.keys()) if (untilMs <= nowMs) this.#replaced.delete(untilMs);
    if (ttls === this.#current) return;
    const stepMs = this.#periodMs / STEPS;
    const untilMs = (Math.ceil(nowMs / stepMs) + STEPS) * stepMs;
    const sameStep = this.#replaced.get(untilMs);
    this.#replaced.set(untilMs, sameStep === undefined ? this.#current : longestOf(sameStep, this.#current));
    this.#current = ttls;
  }

  /** TTLs that give each device the longest one that it had during the period. */
  get longest(): readonly Ttl[] {
    return this.#replaced.values().reduce(longestOf, this.#current);
  }
}

export function longestOf(one: readonly Ttl[], other: readonly Ttl[]): readonly Ttl[] {
  const finders = [ttlFinder(one), ttlFinder(other)];
  const longestMs = (device: string) => Math.max(...finders.map((ttlMsOf) => ttlMsOf(device) ?? FOREVER_MS));
  return ttlsByDevice(
    [...one, ...other].map(({ path }) => path),
    longestMs,
  );
}
