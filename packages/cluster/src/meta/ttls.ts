import { FOREVER_MS, nearestTtlPath, type Ttl } from "@ringtide/common";
import type { ApplyOutcome } from "@ringtide/engine";
import { PathMap } from "./path-map.ts";

/** The devices that a TTL command applies to: those at and below its path, those below it, or the one at the path. */
export type TtlReach = "all" | "below" | "device";

export const TTL_REACHES: readonly TtlReach[] = ["all", "below", "device"];

/** Limited because a query of `root.**` sends all TTLs to its replicas. TTLs of storage groups do not count. */
const MAX_OF_OTHER_PATHS = 1000;

type PathSet = Pick<ReadonlySet<string>, "has">;

/** The TTLs of a cluster. See `Ttl` for the path notation. */
export class Ttls {
  readonly #byPath = new PathMap<Ttl>();
  readonly #storageGroups: PathSet;
  /** The paths with a TTL that are not storage groups. */
  readonly #otherPaths = new Set<string>();
  #shortestMs = FOREVER_MS;

  constructor(storageGroups: PathSet) {
    this.#storageGroups = storageGroups;
  }

  /** Sorted by path. It stays the same array until something changes, and unchanged TTLs stay the same objects. */
  get list(): readonly Ttl[] {
    return this.#byPath.values;
  }

  /** No TTL is shorter than this. A removed one may still count, so it differs between nodes. */
  get lowerBoundMs(): number {
    return this.#shortestMs;
  }

  /** Returns the TTL of a device, which is undefined if its points never expire. */
  ttlMsOf(device: string): number | undefined {
    const ttlMs = this.#byPath.get(nearestTtlPath(this.#byPath, device) ?? "")?.ttlMs;
    return ttlMs === FOREVER_MS ? undefined : ttlMs;
  }

  /** Returns the TTLs at and below a path, sorted. */
  within(top: string): readonly Ttl[] {
    return [`${top}!`, ...this.#byPath.within(top)].sort().flatMap((path) => this.#byPath.get(path) ?? []);
  }

  add(path: string, ttlMs: number): void {
    this.#byPath.set(path, { path, ttlMs });
    this.#shortestMs = Math.min(this.#shortestMs, ttlMs);
    if (!this.#storageGroups.has(path)) this.#otherPaths.add(path);
  }

  /** Returns false if the path had no TTL. */
  remove(path: string): boolean {
    this.#otherPaths.delete(path);
    return this.#byPath.delete(path);
  }

  /** Replaces all TTLs that were set for exactly this path. Returns how many there were. */
  replace(path: string, ttlMs: number | undefined): number {
    const removed = [path, `${path}.**`, `${path}!`].filter((one) => this.remove(one)).length;
    if (ttlMs !== undefined) this.add(path, ttlMs);
    return removed;
  }

  /** Sets or unsets the TTL of a path that need not be a storage group. */
  set(path: string, reach: TtlReach, ttlMs: number | undefined): ApplyOutcome {
    const marked = { all: path, below: `${path}.**`, device: `${path}!` }[reach];
    // A TTL for everything below a storage group is stored as the group's own, which clients of every release see.
    const key = reach === "below" && this.#storageGroups.has(path) ? path : marked;
    const isFull = this.#otherPaths.size >= MAX_OF_OTHER_PATHS;
    if (ttlMs !== undefined && !this.#byPath.has(key) && !this.#storageGroups.has(key) && isFull)
      return {
        ok: false,
        code: "SQL_SEMANTIC",
        message: `${MAX_OF_OTHER_PATHS} paths other than storage groups have a TTL, which is the limit: set one TTL on a common parent path`,
      };
    let removed = this.remove(marked) ? 1 : 0;
    if (reach === "all") removed += this.replace(path, undefined);
    else if (reach === "below" && ttlMs === undefined && this.remove(path)) removed++;
    if (ttlMs !== undefined) this.add(key, ttlMs);
    return { ok: true, affected: ttlMs === undefined ? Math.min(removed, 1) : 1 };
  }

  groupCreated(storageGroup: string): void {
    this.#otherPaths.delete(storageGroup);
  }

  /** Removes the TTLs at and below a storage group. */
  forget(storageGroup: string): void {
    for (const { path } of this.within(storageGroup)) this.remove(path);
  }

  /** Call it after the storage groups were restored. */
  restore(ttls: readonly Ttl[]): void {
    this.#byPath.clear();
    this.#otherPaths.clear();
    this.#shortestMs = FOREVER_MS;
    for (const { path, ttlMs } of ttls) this.add(path, ttlMs);
  }
}
