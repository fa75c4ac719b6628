import { FOREVER_MS, findPrefix, type Ttl, ttlFinder, ttlsNear, ttlTopOf } from "@ringtide/common";
import { shorteningChanges, ttlsByDevice } from "../meta/ttl-changes.ts";

/** Lists that are replaced within the same eighth of the period are merged, which bounds their number. */
const STEPS = 8;

/** The lists that were replaced within one step. Merging whole lists would read all TTLs at every change. */
interface Replaced {
  readonly first: readonly Ttl[];
  /** For each path at or below which a later list was longer: the longest TTLs there. */
  readonly later: Map<string, readonly Ttl[]>;
}

/**
 * Keeps the TTLs that were in force during the last `periodMs`. Points are deleted only if they have expired under all
 * of them, so an operator can still undo a TTL that was set too short.
 */
export class RecentTtls {
  readonly #periodMs: number;
  /** By the time at which they stop counting. */
  readonly #replaced = new Map<number, Replaced>();
  #current: readonly Ttl[];
  /** The paths at or below which `#current` may be longer than the list before it. */
  #longerAt: ReadonlySet<string> = new Set();

  constructor(ttls: readonly Ttl[], periodMs: number) {
    this.#current = ttls;
    this.#periodMs = periodMs;
  }

  /** `ttls` is sorted by path. */
  observe(ttls: readonly Ttl[], nowMs: number): void {
    for (const untilMs of this.#replaced.keys()) if (untilMs <= nowMs) this.#replaced.delete(untilMs);
    if (ttls === this.#current) return;
    const stepMs = this.#periodMs / STEPS;
    const untilMs = (Math.ceil(nowMs / stepMs) + STEPS) * stepMs;
    const sameStep = this.#replaced.get(untilMs);
    if (sameStep === undefined) this.#replaced.set(untilMs, { first: this.#current, later: new Map() });
    else
      for (const top of this.#longerAt) {
        const near = ttlsNear(this.#current, top);
        const known = sameStep.later.get(top);
        sameStep.later.set(top, known === undefined ? near : longestOf(known, near));
      }
    this.#longerAt = new Set(shorteningChanges(ttls, this.#current).map(({ path }) => ttlTopOf(path)));
    this.#current = ttls;
  }

  /** TTLs that give each device the longest one that it had during the period. */
  get longest(): readonly Ttl[] {
    return this.#replaced.values().map(merged).reduce(longestOf, this.#current);
  }
}

function merged({ first, later }: Replaced): readonly Ttl[] {
  if (later.size === 0) return first;
  const firstMsOf = ttlFinder(first);
  const finders = new Map(Array.from(later, ([top, ttls]) => [top, ttlFinder(ttls)]));
  const paths = [first, ...later.values()].flat().map(({ path }) => path);
  return ttlsByDevice([...paths, ...later.keys()], (device) => {
    let longestMs = firstMsOf(device) ?? FOREVER_MS;
    findPrefix(device, (top) => {
      const ttlMsOf = finders.get(top);
      if (ttlMsOf !== undefined) longestMs = Math.max(longestMs, ttlMsOf(device) ?? FOREVER_MS);
      return false;
    });
    return longestMs;
  });
}

export function longestOf(one: readonly Ttl[], other: readonly Ttl[]): readonly Ttl[] {
  const finders = [ttlFinder(one), ttlFinder(other)];
  const longestMs = (device: string) => Math.max(...finders.map((ttlMsOf) => ttlMsOf(device) ?? FOREVER_MS));
  return ttlsByDevice(
    [...one, ...other].map(({ path }) => path),
    longestMs,
  );
}
