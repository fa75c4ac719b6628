/** The most devices that are remembered. The older half is then dropped. */
const MAX_GROWN = 16_384;

/**
 * The versions of a schema, and the devices that got new series between the recent ones. With them, a reader can update
 * what it has derived from the schema instead of starting again.
 */
export class SchemaVersions {
  /** Created lazily, and reset by every change. */
  #current: symbol | undefined;
  #grown: string[] = [];
  /** The position in `#grown` at which each version was current. */
  #starts = new Map<symbol, number>();

  get current(): symbol {
    if (this.#current === undefined) {
      this.#current = Symbol();
      this.#starts.set(this.#current, this.#grown.length);
    }
    return this.#current;
  }

  /** Call it when a series is added to the device. */
  grew(device: string): void {
    const isNoted = this.#current === undefined && (this.#starts.size === 0 || this.#grown.at(-1) === device);
    this.#current = undefined;
    if (isNoted || this.#grown.push(device) <= MAX_GROWN) return;
    const dropped = MAX_GROWN / 2;
    const kept = Array.from(this.#starts).filter(([, start]) => start >= dropped);
    this.#starts = new Map(kept.map(([version, start]) => [version, start - dropped]));
    this.#grown = this.#grown.slice(dropped);
  }

  /** Call it when a series is altered or removed. */
  changed(): void {
    this.#current = undefined;
    if (this.#starts.size === 0) return;
    this.#starts.clear();
    this.#grown = [];
  }

  grownSince(version: symbol): readonly string[] | undefined {
    const start = this.#starts.get(version);
    return start === undefined ? undefined : this.#grown.slice(start);
  }
}
