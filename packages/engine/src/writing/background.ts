import { asRingtideError, type Logger, RingtideError } from "@ringtide/common";

/** Tracks long-running background operations. `stop` aborts them and waits until they have ended. */
export class Activities {
  readonly #stop = new AbortController();
  readonly #running = new Set<Promise<unknown>>();

  /** Aborts with SHUTTING_DOWN when the engine stops. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  async run<T>(work: () => Promise<T>): Promise<T> {
    this.signal.throwIfAborted();
    const running = work();
    this.#running.add(running);
    try {
      return await running;
    } finally {
      this.#running.delete(running);
    }
  }

  async stop(): Promise<void> {
    this.#stop.abort(new RingtideError("SHUTTING_DOWN", "the storage is being closed"));
    await Promise.allSettled(this.#running);
  }
}

export interface BacklogOptions<T> {
  readonly logger: Logger;
  /** The operation's name in messages, such as "flush". */
  readonly what: string;
  /**
   * Processes the first item, and calls `done` at the moment when it counts as finished. Throws the signal's reason if
   * `stop` aborts the work.
   */
  readonly work: (item: T, signal: AbortSignal) => Promise<void>;
  readonly onFailure: (error: RingtideError) => void;
}

/** Processes items in the background, one at a time, in order of arrival. It stops for good after a failure. */
export class Backlog<T> {
  readonly #options: BacklogOptions<T>;
  readonly #stop = new AbortController();
  #items: readonly T[] = [];
  #running: Promise<void> = Promise.resolve();
  #isRunning = false;
  #failure: RingtideError | undefined;
  /** The number of callers that wait in `settled`. */
  #waiting = 0;

  constructor(options: BacklogOptions<T>) {
    this.#options = options;
  }

  /** The items that have not finished, oldest first. The list is replaced, never changed. */
  get items(): readonly T[] {
    return this.#items;
  }

  /** True while a caller waits for all items. Throttled work should then speed up. */
  get isAwaited(): boolean {
    return this.#waiting > 0;
  }

  add(...items: readonly T[]): void {
    this.#items = [...this.#items, ...items];
    if (this.#isRunning || this.#failure !== undefined || this.#items.length === 0) return;
    this.#isRunning = true;
    this.#running = this.#run();
  }

  /** Removes the first item, because it has finished. */
  done(): void {
    this.#items = this.#items.slice(1);
  }

  /** Resolves when no item is left. Rejects when an item failed, or when `stop` prevents one. */
  async settled(): Promise<void> {
    this.#waiting += 1;
    await this.#running.finally(() => {
      this.#waiting -= 1;
    });
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#items.length > 0) this.#stop.signal.throwIfAborted();
  }

  /** Starts no more items. Resolves when the current one has ended. */
  async stop(): Promise<void> {
    this.#stop.abort(
      new RingtideError("SHUTTING_DOWN", `the storage was closed before the ${this.#options.what} finished`),
    );
    await this.#running;
  }

  async #run(): Promise<void> {
    const { work, what, logger, onFailure } = this.#options;
    const { signal } = this.#stop;
    try {
      for (let next = this.#items[0]; next !== undefined && !signal.aborted; next = this.#items[0])
        await work(next, signal);
    } catch (error) {
      if (signal.aborted && error === signal.reason) return;
      this.#failure = asRingtideError(error);
      logger.error(`${what} failed`, { code: this.#failure.code, reason: this.#failure.message });
      onFailure(this.#failure);
    } finally {
      this.#isRunning = false;
    }
  }
}
