import { findPrefix, firstWhere } from "@ringtide/common";

/** A map whose keys are paths. It keeps them sorted by code unit, and so finds those in a subtree without a scan. */
export class PathMap<T> {
  readonly #byPath = new Map<string, T>();
  readonly #paths: string[] = [];
  readonly #values: T[] = [];
  #pathsCopy: readonly string[] | undefined;
  #valuesCopy: readonly T[] | undefined;

  get size(): number {
    return this.#byPath.size;
  }

  /** Sorted. Returns the same array until the map changes, and never changes that array. */
  get paths(): readonly string[] {
    this.#pathsCopy ??= this.#paths.slice();
    return this.#pathsCopy;
  }

  /** Like `paths`, and in their order. */
  get values(): readonly T[] {
    this.#valuesCopy ??= this.#values.slice();
    return this.#valuesCopy;
  }

  has(path: string): boolean {
    return this.#byPath.has(path);
  }

  get(path: string): T | undefined {
    return this.#byPath.get(path);
  }

  set(path: string, value: T): void {
    const replaced = this.#byPath.has(path) ? 1 : 0;
    const index = this.#indexOf(path);
    this.#paths.splice(index, replaced, path);
    this.#values.splice(index, replaced, value);
    this.#byPath.set(path, value);
    this.#changed();
  }

  delete(path: string): boolean {
    if (!this.#byPath.delete(path)) return false;
    const index = this.#indexOf(path);
    this.#paths.splice(index, 1);
    this.#values.splice(index, 1);
    this.#changed();
    return true;
  }

  clear(): void {
    this.#byPath.clear();
    this.#paths.length = 0;
    this.#values.length = 0;
    this.#changed();
  }

  /** Returns the paths at and below `top`, sorted. */
  within(top: string): readonly string[] {
    // "/" follows ".".
    const below = this.#paths.slice(this.#indexOf(`${top}.`), this.#indexOf(`${top}/`));
    return this.has(top) ? [top, ...below] : below;
  }

  /** Returns the paths above, at and below `path`, sorted. */
  near(path: string): readonly string[] {
    const above: string[] = [];
    findPrefix(path, (prefix) => {
      if (prefix !== path && this.has(prefix)) above.push(prefix);
      return false;
    });
    return [...above, ...this.within(path)];
  }

  #indexOf(path: string): number {
    return firstWhere(0, this.#paths.length, (index) => (this.#paths[index] as string) >= path);
  }

  #changed(): void {
    this.#pathsCopy = undefined;
    this.#valuesCopy = undefined;
  }
}
