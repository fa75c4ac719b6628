import { isPrefixPath, type Ttl, ttlTopOf } from "@ringtide/common";
import type { ApplyOutcome } from "@ringtide/engine";

/** Which devices a command means: those at and below its path, those below it, or the one with that path. */
export type TtlReach = "all" | "below" | "device";

export const TTL_REACHES: readonly TtlReach[] = ["all", "below", "device"];

/** Each query carries all of them to its replicas. Those of storage groups do not count. */
const MAX_OF_OTHER_PATHS = 1000;

/** The times to live of a cluster. Paths are written as `Ttl` says. */
export class Ttls {
  readonly #byPath = new Map<string, number>();
  readonly #storageGroups: ReadonlySet<string>;
  #list: readonly Ttl[] | undefined;

  constructor(storageGroups: ReadonlySet<string>) {
    this.#storageGroups = storageGroups;
  }

  /** Sorted by path. Every write asks for it, so it stays the same array until something changes. */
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

  /** Takes the place of all that was set for this very path. Returns how many there were. */
  replace(path: string, ttlMs: number | undefined): number {
    this.#list = undefined;
    const removed = [path, `${path}.**`, `${path}!`].filter((one) => this.#byPath.delete(one)).length;
    if (ttlMs !== undefined) this.#byPath.set(path, ttlMs);
    return removed;
  }

  /** For a path that need not be a storage group. */
  set(path: string, reach: TtlReach, ttlMs: number | undefined): ApplyOutcome {
    const marked = { all: path, below: `${path}.**`, device: `${path}!` }[reach];
    // What is below a storage group has the time to live of that group, which clients of every release see.
    const key = reach === "below" && this.#storageGroups.has(path) ? path : marked;
    if (ttlMs !== undefined && !this.#byPath.has(key) && !this.#storageGroups.has(key) && this.#isFull)
      return {
        ok: false,
        code: "SQL_SEMANTIC",
        message: `${MAX_OF_OTHER_PATHS} paths besides storage groups have a time to live: set one for a path above several`,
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

  /** Forgets those at and below a storage group. */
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
