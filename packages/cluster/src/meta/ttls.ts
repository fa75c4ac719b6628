import { isPrefixPath, type Ttl, ttlTopOf } from "@ringtide/common";
import type { ApplyOutcome } from "@ringtide/engine";

/** The devices that a TTL command applies to: those at and below its path, those below it, or the one at the path. */
export type TtlReach = "all" | "below" | "device";

export const TTL_REACHES: readonly TtlReach[] = ["all", "below", "device"];

/** Limited because every query sends all TTLs to its replicas. TTLs of storage groups do not count. */
const MAX_OF_OTHER_PATHS = 1000;

/** The TTLs of a cluster. See `Ttl` for the path notation. */
export class Ttls {
  readonly #byPath = new Map<string, number>();
  readonly #storageGroups: ReadonlySet<string>;
  #list: readonly Ttl[] | undefined;

  constructor(storageGroups: ReadonlySet<string>) {
    this.#storageGroups = storageGroups;
  }

  /** Sorted by path. Every write reads it, so it stays the same array until something changes. */
  get list(): readonly Ttl[] {
    this.#list ??= Array.from(this.#byPath, ([path, ttlMs]) => ({ path, ttlMs })).sort((a, b) =>
      a.path < b.path ? -1 : 1,
    );
    return this.#list;
  }

  add(path: string, ttlMs: number): void {
    this.#list = undefined;
    this.#byPath.set(path, ttlMs);
  }

  remove(path: string): void {
    this.#list = undefined;
    this.#byPath.delete(path);
  }

  /** Replaces all TTLs that were set for exactly this path. Returns how many there were. */
  replace(path: string, ttlMs: number | undefined): number {
    this.#list = undefined;
    const removed = [path, `${path}.**`, `${path}!`].filter((one) => this.#byPath.delete(one)).length;
    if (ttlMs !== undefined) this.#byPath.set(path, ttlMs);
    return removed;
  }

  /** Sets or unsets the TTL of a path that need not be a storage group. */
  set(path: string, reach: TtlReach, ttlMs: number | undefined): ApplyOutcome {
    const marked = { all: path, below: `${path}.**`, device: `${path}!` }[reach];
    // A TTL for everything below a storage group is stored as the group's own, which clients of every release see.
    const key = reach === "below" && this.#storageGroups.has(path) ? path : marked;
    if (ttlMs !== undefined && !this.#byPath.has(key) && !this.#storageGroups.has(key) && this.#isFull)
      return {
        ok: false,
        code: "SQL_SEMANTIC",
        message: `${MAX_OF_OTHER_PATHS} paths other than storage groups have a TTL, which is the limit: set one TTL on a common parent path`,
      };
    this.#list = undefined;
    let removed = this.#byPath.delete(marked) ? 1 : 0;
    if (reach === "all") removed += this.replace(path, undefined);
    else if (reach === "below" && ttlMs === undefined && this.#byPath.delete(path)) removed++;
    if (ttlMs !== undefined) this.#byPath.set(key, ttlMs);
    return { ok: true, affected: ttlMs === undefined ? Math.min(removed, 1) : 1 };
  }

  get #isFull(): boolean {
    return (
      Array.from(this.#byPath.keys()).filter((path) => !this.#storageGroups.has(path)).length >= MAX_OF_OTHER_PATHS
    );
  }

  /** Removes the TTLs at and below a storage group. */
  forget(storageGroup: string): void {
    this.#list = undefined;
    for (const path of this.#byPath.keys()) if (isPrefixPath(storageGroup, ttlTopOf(path))) this.#byPath.delete(path);
  }

  restore(ttls: readonly Ttl[]): void {
    this.#list = undefined;
    this.#byPath.clear();
    for (const { path, ttlMs } of ttls) this.#byPath.set(path, ttlMs);
  }
}
