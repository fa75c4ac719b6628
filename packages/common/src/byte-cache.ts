/** An entry of a map, and a link of its `UseOrder`. A new link is a ring of its own. */
class Entry {
  readonly map: Map<unknown, Entry> | undefined;
  readonly key: unknown;
  readonly value: unknown;
  readonly sizeBytes: number;
  older: Entry = this;
  newer: Entry = this;

  constructor(map: Map<unknown, Entry> | undefined, key: unknown, value: unknown, sizeBytes: number) {
    this.map = map;
    this.key = key;
    this.value = value;
    this.sizeBytes = sizeBytes;
  }
}

/** Orders entries by their last use. Maps that share an order share one size limit, and keep their own keys. */
export class UseOrder {
  /** Closes the ring: it comes after the newest entry and before the oldest. */
  readonly #end = new Entry(undefined, undefined, undefined, 0);
  #usedBytes = 0;

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Adds an entry as the newest. */
  link(entry: Entry): void {
    entry.older = this.#end.older;
    entry.newer = this.#end;
    entry.older.newer = entry;
    this.#end.older = entry;
    this.#usedBytes += entry.sizeBytes;
  }

  unlink({ older, newer, sizeBytes }: Entry): void {
    older.newer = newer;
    newer.older = older;
    this.#usedBytes -= sizeBytes;
  }

  /** Evicts the least recently used entries until the rest take at most `maxBytes`. */
  shrinkTo(maxBytes: number): void {
    while (this.#usedBytes > maxBytes && this.#end.newer !== this.#end) {
      const oldest = this.#end.newer;
      oldest.map?.delete(oldest.key);
      this.unlink(oldest);
    }
  }

  clear(): void {
    this.shrinkTo(Number.NEGATIVE_INFINITY);
  }
}

/** A map that tracks the size of its values and the order in which they were last used. */
export class RecentlyUsed<T, K = string> {
  readonly #entries = new Map<unknown, Entry>();
  readonly #order: UseOrder;

  /** `usedBytes` and `shrinkTo` apply to all maps that share `order`. */
  constructor(order = new UseOrder()) {
    this.#order = order;
  }

  get usedBytes(): number {
    return this.#order.usedBytes;
  }

  get(key: K): T | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    this.#order.unlink(entry);
    this.#order.link(entry);
    return entry.value as T;
  }

  /** Sizes are rounded up, so that their sum stays exact. */
  put(key: K, value: T, sizeBytes: number): void {
    const before = this.#entries.get(key);
    if (before !== undefined) this.#order.unlink(before);
    const entry = new Entry(this.#entries, key, value, Math.ceil(sizeBytes));
    this.#entries.set(key, entry);
    this.#order.link(entry);
  }

  delete(key: K): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    this.#entries.delete(key);
    this.#order.unlink(entry);
  }

  /** Evicts the least recently used entries until the rest take at most `maxBytes`. */
  shrinkTo(maxBytes: number): void {
    this.#order.shrinkTo(maxBytes);
  }

  clear(): void {
    for (const entry of this.#entries.values()) this.#order.unlink(entry);
    this.#entries.clear();
  }
}

/** The memory overhead of an entry, excluding its key and value. */
const ENTRY_BYTES = 128;

/** An LRU cache that is bounded by the total size of its entries. */
export class ByteCache<T> extends RecentlyUsed<T> {
  readonly maxBytes: number;

  constructor(maxBytes: number) {
    super();
    this.maxBytes = maxBytes;
  }

  /** A value larger than the whole cache is not stored, but still removes the key's previous value. */
  override put(key: string, value: T, valueBytes: number): void {
    const sizeBytes = ENTRY_BYTES + 2 * key.length + valueBytes;
    if (sizeBytes > this.maxBytes) this.delete(key);
    else super.put(key, value, sizeBytes);
    this.shrinkTo(this.maxBytes);
  }
}
