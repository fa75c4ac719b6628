import { type Clock, type Disk, Exclusive } from "@ringtide/common";

/** A directory of hard links to the files of a replica. */
export interface LinkDirectory {
  readonly directory: string;
  /** When its reader last used it. */
  touchedMs: number;
}

interface HeldLinksOptions<T> {
  readonly disk: Disk;
  readonly clock: Clock;
  /** Links expire when nobody has used them for this long. */
  readonly keepMs: number;
  readonly onRemovalFailure: (held: T, error: unknown) => void;
}

/** Tracks the directories of hard links that a node holds for readers, and removes them one at a time. */
export class HeldLinks<T extends LinkDirectory> {
  readonly #options: HeldLinksOptions<T>;
  readonly #byDirectory = new Map<string, T>();
  readonly #changes = new Exclusive();

  constructor(options: HeldLinksOptions<T>) {
    this.#options = options;
  }

  get(directory: string): T | undefined {
    return this.#byDirectory.get(directory);
  }

  has(held: T): boolean {
    return this.get(held.directory) === held;
  }

  get all(): readonly T[] {
    return Array.from(this.#byDirectory.values());
  }

  add(held: T): void {
    this.#byDirectory.set(held.directory, held);
  }

  touch(held: T): void {
    held.touchedMs = this.#options.clock.monotonicMs();
  }

  isExpired({ touchedMs }: T): boolean {
    return this.#options.clock.monotonicMs() - touchedMs >= this.#options.keepMs;
  }

  /** Runs work that creates or removes links, after all earlier work and removals. */
  change<R>(work: () => Promise<R>): Promise<R> {
    return this.#changes.run(work);
  }

  /** Removes a directory immediately. Call it inside `change`. */
  async remove(directory: string): Promise<void> {
    this.#byDirectory.delete(directory);
    await this.#options.disk.removeDir(directory);
  }

  /** Forgets the links immediately, and removes their directory in the background. */
  drop(held: T): void {
    const { directory } = held;
    this.#byDirectory.delete(directory);
    // An earlier change may create new links in the same directory before the removal runs.
    const remove = async () => (this.#byDirectory.has(directory) ? undefined : this.remove(directory));
    this.change(remove).catch((error: unknown) => this.#options.onRemovalFailure(held, error));
  }

  /** Resolves when the changes and removals that are queued now have finished. */
  idle(): Promise<void> {
    return this.change(async () => undefined);
  }
}
