import { RecentlyUsed } from "@ringtide/common";

/** The part of the cache for one data file or one replica. Keys of an index are devices. */
export interface CachePart<T> {
  get(key: number | string): T | undefined;
  put(key: number | string, value: T, sizeBytes: number): void;
}

/** Columns may take one part in so many of the cache. */
const COLUMN_PART = 4;

/**
 * Caches what the indexes of data files say about the devices that were read last, for all groups of a node. Without
 * it, a read would first have to ask the disk where to look. Room that indexes do not need has columns that were read
 * last.
 */
export class IndexCache {
  readonly #maxBytes: number;
  readonly #indexes = new RecentlyUsed<unknown>();
  readonly #columns = new RecentlyUsed<unknown>();
  #parts = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /**
   * Makes a part for an open file or replica. Entries of a closed one are not removed: unused entries make room by
   * themselves.
   */
  part<T>(): CachePart<T> {
    return this.#part(this.#indexes);
  }

  /** The same for columns. They never take room from indexes. */
  columnPart<T>(): CachePart<T> {
    return this.#part(this.#columns);
  }

  #part<T>(entries: RecentlyUsed<unknown>): CachePart<T> {
    const number = ++this.#parts;
    return {
      get: (key) => entries.get(`${number}/${key}`) as T | undefined,
      put: (key, value, sizeBytes) => {
        entries.put(`${number}/${key}`, value, sizeBytes);
        this.#indexes.shrinkTo(this.#maxBytes);
        this.#columns.shrinkTo(Math.min(this.#maxBytes / COLUMN_PART, this.#maxBytes - this.#indexes.usedBytes));
      },
    };
  }

  clear(): void {
    this.#indexes.clear();
    this.#columns.clear();
  }
}
