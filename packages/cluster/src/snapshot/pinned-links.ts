import { type Clock, type Disk, Exclusive } from "@ringtide/common";

/** A directory of hard links to the files of a replica. */
export interface LinkDirectory {
  readonly directory: string;
  /** When its reader last used it. */
  touchedMs: number;
}

interface PinnedLinksOptions<T> {
  readonly disk: Disk;
  readonly clock: Clock;
  /** Links expire when nobody has used them for this long. */
  readonly keepMs: number;
  readonly onRemovalFailure: (pinned: T, error: unknown) => void;
}

/** Tracks the directories of hard links that a node keeps for readers, and removes them one at a time. */
export class PinnedLinks<T extends LinkDirectory> {
  readonly #options: PinnedLinksOptions<T>;
  readonly #byDirectory = new Map<string, T>();
  readonly #changes = new Exclusive();

  constructor(options: PinnedLinksOptions<T>) {
    this.#options = options;
  }

  get(directory: string): T | undefined {
    return this.#byDirectory.get(directory);
  }

  has(pinned: T): boolean {
    return this.get(pinned.directory) === pinned;
  }

  get all(): readonly T[] {
    return Array.from(this.#byDirectory.values());
  }

  add(pinned: T): void {
    this.#byDirectory.set(pinned.directory, pinned);
  }

  touch(pinned: T): void {
    pinned.touchedMs = this.#options.clock.monotonicMs();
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
  drop(pinned: T): void {
    const { directory } = pinned;
    this.#byDirectory.delete(directory);
    // An earlier change may create new links in the same directory before the removal runs.
    const remove = async () => (this.#byDirectory.has(directory) ? undefined : this.remove(directory));
    this.change(remove).catch((error: unknown) => this.#options.onRemovalFailure(pinned, error));
  }

  /** Resolves when the changes and removals that are queued now have finished. */
  idle(): Promise<void> {
    return this.change(async () => undefined);
  }
}
