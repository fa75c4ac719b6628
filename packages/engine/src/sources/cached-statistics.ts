import { assert } from "@ringtide/common";
import type { ColumnStatistics } from "@ringtide/tsfile";
import type { Deletion, Source, SourcePlace, Wanted } from "./source.ts";

/** The time range [from, to] of an era, and the sources in files that have rows in it, oldest version first. */
interface FileRange {
  readonly base: bigint;
  readonly sources: readonly Source[];
  readonly from: number;
  readonly to: number;
}

/**
 * A cache entry for statistics that had to be computed, because of deletions or late rows. The key has everything that
 * they depend on, so an entry is never invalidated. It is only no longer found.
 */
export class CachedStatistics {
  readonly #place: SourcePlace;
  readonly #key: string;

  /** `deletions` are those that touch the range. The newest identifies them, because none is ever added before it. */
  constructor({ base, sources, from, to }: FileRange, series: readonly Wanted[], deletions: readonly Deletion[]) {
    const place = sources[0]?.place;
    assert(place !== undefined, "only the statistics of files are cached");
    const files = Array.from(new Set(sources.map((source) => source.place?.name))).join();
    const columns = series.map(({ id, type }) => `${id}:${type}`).join();
    const newest = deletions.at(-1);
    this.#place = place;
    this.#key = `${base} ${from} ${to} ${columns} ${newest?.index}:${newest?.nth} ${files}`;
  }

  /** The result has an element for each series. */
  get(): readonly ColumnStatistics[] | undefined {
    return this.#place.cachedStatistics(this.#key);
  }

  put(statistics: readonly ColumnStatistics[]): void {
    this.#place.cacheStatistics(this.#key, statistics);
  }
}
