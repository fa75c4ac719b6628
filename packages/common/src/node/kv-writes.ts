/** Changes that are written to the store as one batch. */
export interface Batch<Operation> {
  readonly operations: readonly Operation[];
  readonly sync: boolean;
}

interface Waiting<Operation> extends Batch<Operation> {
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** The maximum number of operations in a combined batch. */
const MAX_JOINED_OPERATIONS = 4096;

/**
 * Passes batches to the store one at a time, in call order, because the store's threads could apply concurrent batches
 * in any order. Queued batches are combined and share one sync.
 */
export class WriteQueue<Operation> {
  readonly #store: (batch: Batch<Operation>) => Promise<void>;
  // The length is limited by the callers: each waits for its own batch.
  readonly #waiting: Waiting<Operation>[] = [];
  #running: Promise<void> | undefined;

  constructor(store: (batch: Batch<Operation>) => Promise<void>) {
    this.#store = store;
  }

  write(batch: Batch<Operation>): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ ...batch, resolve, reject });
      this.#running ??= this.#run();
    });
  }

  /** Resolves when all earlier batches have been written or rejected. */
  async idle(): Promise<void> {
    await this.#running;
  }

  async #run(): Promise<void> {
    while (this.#waiting.length > 0) {
      const joined = this.#takeJoined();
      const operations = ([] as Operation[]).concat(...joined.map((each) => each.operations));
      try {
        await this.#store({ operations, sync: joined.some((each) => each.sync) });
        for (const each of joined) each.resolve();
      } catch (error) {
        for (const each of joined) each.reject(error);
      }
    }
    this.#running = undefined;
  }

  #takeJoined(): Waiting<Operation>[] {
    let operations = 0;
    let count = 0;
    for (const each of this.#waiting) {
      operations += each.operations.length;
      if (count > 0 && operations > MAX_JOINED_OPERATIONS) break;
      count++;
    }
    return this.#waiting.splice(0, count);
  }
}
