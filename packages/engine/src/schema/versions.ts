/** The most devices that are remembered. The older half is then dropped. */
const MAX_CHANGED = 16_384;

let lastGeneration = 0;

/**
 * The versions of a schema, and the devices that changed between the recent ones. With them, a reader can update what it
 * has derived from the schema instead of starting again.
 */
export class SchemaVersions {
  /** Changes when a series is altered or removed. No two schemas of a process have the same one. */
  generation = ++lastGeneration;
  /** Created lazily, and reset by every change. */
  #current: symbol | undefined;
  #changed: string[] = [];
  /** From this position in `#changed` on, devices only got new series. */
  #grownFrom = 0;
  /** The position in `#changed` at which each version was current. */
  #starts = new Map<symbol, number>();

  get current(): symbol {
    if (this.#current === undefined) {
      this.#current = Symbol();
      this.#starts.set(this.#current, this.#changed.length);
    }
    return this.#current;
  }

  /** Call it when a series is added to the device. */
  grew(device: string): void {
    const isNoted = this.#current === undefined && (this.#starts.size === 0 || this.#changed.at(-1) === device);
    this.#current = undefined;
    if (isNoted || this.#changed.push(device) <= MAX_CHANGED) return;
    const dropped = MAX_CHANGED / 2;
    const kept = Array.from(this.#starts).filter(([, start]) => start >= dropped);
    this.#starts = new Map(kept.map(([version, start]) => [version, start - dropped]));
    this.#changed = this.#changed.slice(dropped);
    this.#grownFrom -= dropped;
  }

  /** Call it when a series of the device is altered or removed. */
  altered(device: string): void {
    this.grew(device);
    this.#grownFrom = this.#changed.length;
    this.generation = ++lastGeneration;
  }

  changedSince(version: symbol): readonly string[] | undefined {
    const start = this.#starts.get(version);
    return start === undefined ? undefined : this.#changed.slice(start);
  }

  grownSince(version: symbol): readonly string[] | undefined {
    return (this.#starts.get(version) ?? 0) < this.#grownFrom ? undefined : this.changedSince(version);
  }
}
