import { assert } from "@ringtide/common";
import type { Pairs, Series, TagFilter } from "../api.ts";
import { keyOf, sorted } from "./pairs.ts";

/** Tags, and the series that have exactly these. */
interface TagSet {
  readonly tags: Pairs;
  /** Up to half of the entries may be stale (removed or changed series). A Set would use 3x the memory. */
  series: Series[];
  /** The number of entries in `series` that are not stale. */
  count: number;
}

/** Finds series by tag: key → value → sets of tags → series. Series with equal tags share one set. */
export class TagIndex {
  readonly #isCurrent: (series: Series) => boolean;
  readonly #sets = new Map<string, TagSet>();
  readonly #byKey = new Map<string, Map<string, Set<TagSet>>>();
  /** The set of the series that was removed last. The next series of its device usually has the same tags. */
  #lastRemoved: TagSet | undefined;

  /** `isCurrent` returns true while the schema holds that exact object. */
  constructor(isCurrent: (series: Series) => boolean) {
    this.#isCurrent = isCurrent;
  }

  get isEmpty(): boolean {
    return this.#sets.size === 0;
  }

  /** Adds the series that `make` builds from the interned tags. */
  add(given: Pairs | undefined, make: (tags: Pairs | undefined) => Series): Series {
    const tags = sorted(given);
    if (tags === undefined) return make(undefined);
    const key = keyOf(tags);
    const set = this.#sets.get(key) ?? this.#newSet(key, tags);
    const series = make(set.tags);
    // A first push would allocate capacity for 17 elements.
    if (set.count++ === 0) set.series = [series];
    else set.series.push(series);
    return series;
  }

  #newSet(key: string, tags: Pairs): TagSet {
    const set: TagSet = { tags, series: [], count: 0 };
    this.#sets.set(key, set);
    for (const [tag, value] of tags) {
      const values = this.#byKey.get(tag) ?? new Map<string, Set<TagSet>>();
      this.#byKey.set(tag, values.set(value, (values.get(value) ?? new Set<TagSet>()).add(set)));
    }
    return set;
  }

  /** Call it once the schema no longer has the series. */
  removed({ tags }: Series): void {
    if (tags === undefined) return;
    const set = this.#lastRemoved?.tags === tags ? this.#lastRemoved : this.#sets.get(keyOf(tags));
    assert(set !== undefined, "the tags of a series are in the index");
    if (--set.count > 0) {
      this.#lastRemoved = set;
      if (set.series.length > 2 * set.count) set.series = set.series.filter(this.#isCurrent);
      return;
    }
    this.#lastRemoved = undefined;
    this.#sets.delete(keyOf(tags));
    for (const [tag, value] of tags) {
      const values = this.#byKey.get(tag);
      const sets = values?.get(value);
      sets?.delete(set);
      if (sets?.size === 0) values?.delete(value);
      if (values?.size === 0) this.#byKey.delete(tag);
    }
  }

  /** Returns the series with the tag, unordered, or undefined if there are more than `limit`. */
  find({ key, value, isPart }: TagFilter, limit: number): Series[] | undefined {
    const values = this.#byKey.get(key);
    if (values === undefined) return [];
    const fitting = isPart ? values.keys().filter((one) => one.includes(value)) : [value];
    const found: Series[] = [];
    for (const one of fitting)
      for (const set of values.get(one) ?? []) {
        if (found.length + set.count > limit) return undefined;
        const isClean = set.series.length === set.count;
        for (const series of set.series) if (isClean || this.#isCurrent(series)) found.push(series);
      }
    return found;
  }
}

export function hasTag({ tags }: Series, { key, value, isPart }: TagFilter): boolean {
  const own = tags?.get(key);
  return own !== undefined && (isPart ? own.includes(value) : own === value);
}
