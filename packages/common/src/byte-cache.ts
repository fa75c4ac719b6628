/** Values by key in the order of their last use, with their sizes. */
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

  /** Removes the entries that were not used for the longest time, until all take at most `maxBytes`. */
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

/** Memory of an entry besides its key and its value. */
const ENTRY_BYTES = 128;

/** Values by key, bounded by their sizes. Those that were not used for the longest time make room. */
export class ByteCache<T> extends RecentlyUsed<T> {
  readonly #maxBytes: number;

  constructor(maxBytes: number) {
    super();
    this.#maxBytes = maxBytes;
  }

  /** A value that is larger than the whole cache is not kept. It still ends the one before. */
  override put(key: string, value: T, valueBytes: number): void {
    const sizeBytes = ENTRY_BYTES + 2 * key.length + valueBytes;
    if (sizeBytes > this.#maxBytes) this.delete(key);
    else super.put(key, value, sizeBytes);
    this.shrinkTo(this.#maxBytes);
  }
}
