import { RecentlyUsed, UseOrder } from "@ringtide/common";

/** The cache partition of one data file or one replica. Indexes are keyed by device id. */
export interface CachePart<T, K = number> {
  get(key: K): T | undefined;
  put(key: K, value: T, sizeBytes: number): void;
  clear(): void;
}

/** Columns may use at most a quarter of the cache. */
const COLUMN_PART = 4;
/** Decoded packs may use an eighth, even if indexes have to go: without them, each member would decode its whole pack. */
const PACK_PART = 8;

/**
 * An LRU cache of the devices' data file indexes, shared by all groups of a node. It saves a read the disk access that
 * locates its blocks. Space that the indexes do not need caches recently read columns.
 */
export class IndexCache {
  readonly #maxBytes: number;
  readonly #indexes = new UseOrder();
  readonly #columns = new UseOrder();
  readonly #packs = new UseOrder();

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Creates a partition for an open file or replica. */
  part<T, K = number>(): CachePart<T, K> {
    return this.#part(this.#indexes);
  }

  /** Like `part`, for columns. Columns never evict indexes. */
  columnPart<T, K = number>(): CachePart<T, K> {
    return this.#part(this.#columns);
  }

  /** Like `part`, for the decoded rows of packs. */
  packPart<T>(): CachePart<T> {
    return this.#part(this.#packs);
  }

  #part<T, K>(order: UseOrder): CachePart<T, K> {
    const entries = new RecentlyUsed<T, K>(order);
    return {
      get: (key) => entries.get(key),
      clear: () => entries.clear(),
      put: (key, value, sizeBytes) => {
        entries.put(key, value, sizeBytes);
        this.#packs.shrinkTo(this.#maxBytes / PACK_PART);
        const room = this.#maxBytes - this.#packs.usedBytes;
        this.#indexes.shrinkTo(room);
        this.#columns.shrinkTo(Math.min(this.#maxBytes / COLUMN_PART, room - this.#indexes.usedBytes));
      },
    };
  }

  clear(): void {
    this.#indexes.clear();
    this.#columns.clear();
    this.#packs.clear();
  }
}
