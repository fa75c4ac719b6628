/** A map that tracks the size of its values and the order in which they were last used. */
export class RecentlyUsed<T> {
  readonly #entries = new Map<string, { readonly value: T; readonly sizeBytes: number }>();
  #usedBytes = 0;

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get(key: string): T | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    return entry.value;
  }

  put(key: string, value: T, sizeBytes: number): void {
    this.delete(key);
    this.#entries.set(key, { value, sizeBytes });
    this.#usedBytes += sizeBytes;
  }

  delete(key: string): void {
    this.#usedBytes -= this.#entries.get(key)?.sizeBytes ?? 0;
    this.#entries.delete(key);
  }

  /** Evicts the least recently used entries until the rest take at most `maxBytes`. */
  shrinkTo(maxBytes: number): void {
    for (const oldest of this.#entries.keys()) {
      if (this.#usedBytes <= maxBytes) return;
      this.delete(oldest);
    }
  }

  clear(): void {
    this.#entries.clear();
    this.#usedBytes = 0;
  }
}

/** The memory overhead of an entry, excluding its key and value. */
const ENTRY_BYTES = 128;

/** An LRU cache that is bounded by the total size of its entries. */
export class ByteCache<T> extends RecentlyUsed<T> {
  readonly #maxBytes: number;

  constructor(maxBytes: number) {
    super();
    this.#maxBytes = maxBytes;
  }

  /** A value larger than the whole cache is not stored, but still removes the key's previous value. */
  override put(key: string, value: T, valueBytes: number): void {
    const sizeBytes = ENTRY_BYTES + 2 * key.length + valueBytes;
    if (sizeBytes > this.#maxBytes) this.delete(key);
    else super.put(key, value, sizeBytes);
    this.shrinkTo(this.#maxBytes);
  }
}
