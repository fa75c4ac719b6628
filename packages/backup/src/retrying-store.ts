import {
  asRingtideError,
  type Clock,
  durationText,
  equalBytes,
  hasCode,
  type RingtideError,
  retry,
} from "@ringtide/common";
import type { Content, ObjectStore, StoredObject } from "@ringtide/object-store";

export interface StoreRetryOptions {
  readonly clock: Clock;
  /** How long to retry one operation before giving up. */
  readonly retryTimeoutMs: number;
  /** Prints a line for the user. */
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
}

const BACKOFF = { firstPauseMs: 500, longestPauseMs: 15_000 };
/** A suspended process may use up its retry timeout without having retried. */
export const MIN_ATTEMPTS = 3;

/** Retries a call with backoff while `mayPass` considers its error transient, and reports each retry. */
export function withRetries<T>(
  { clock, retryTimeoutMs, say, signal }: StoreRetryOptions,
  mayPass: (error: RingtideError) => boolean,
  call: () => Promise<T>,
): Promise<T> {
  const untilMs = clock.monotonicMs() + retryTimeoutMs;
  const attemptUnlessAborted = () => {
    signal.throwIfAborted();
    return call();
  };
  const onFailure = (thrown: unknown, pauseMs: number, attempt: number) => {
    signal.throwIfAborted();
    const error = asRingtideError(thrown);
    if (!mayPass(error) || (attempt >= MIN_ATTEMPTS && clock.monotonicMs() >= untilMs)) throw error;
    say(`${error.code}: ${error.message}. Retrying in ${durationText(pauseMs)}`);
    return pauseMs;
  };
  return retry(attemptUnlessAborted, { clock, signal, ...BACKOFF, onFailure });
}

const isAwayOrFull = (error: RingtideError) => error.spec.retryable || hasCode(error, "DISK_FULL");

/** Wraps a store, and retries its calls while it is unreachable, slow or full. */
export class RetryingStore implements ObjectStore {
  readonly url: string;
  readonly #store: ObjectStore;
  readonly #retryOptions: StoreRetryOptions;

  constructor(store: ObjectStore, retryOptions: StoreRetryOptions) {
    this.url = store.url;
    this.#store = store;
    this.#retryOptions = retryOptions;
  }

  #call<T>(call: (signal: AbortSignal) => Promise<T>, mayPass = isAwayOrFull): Promise<T> {
    return withRetries(this.#retryOptions, mayPass, () => call(this.#retryOptions.signal));
  }

  read(name: string, offset: number, length: number): Promise<Uint8Array | undefined> {
    return this.#call((signal) => this.#store.read(name, offset, length, signal));
  }

  async create(name: string, bytes: Uint8Array): Promise<boolean> {
    let attempts = 0;
    const isCreated = await this.#write((signal) => {
      attempts++;
      return this.#store.create(name, bytes, signal);
    });
    if (isCreated || attempts === 1) return isCreated;
    // An earlier attempt whose response was lost may have created the object.
    return equalBytes((await this.read(name, 0, bytes.length + 1)) ?? new Uint8Array(0), bytes);
  }

  put(name: string, content: Content): Promise<void> {
    return this.#write((signal) => this.#store.put(name, content, signal));
  }

  /** Retries a write, even after DISK_NOT_FOUND: in a directory, a prune may remove the write's temporary file. */
  #write<T>(call: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return this.#call(call, (error) => isAwayOrFull(error) || hasCode(error, "DISK_NOT_FOUND"));
  }

  async *list(folder: string): AsyncGenerator<StoredObject> {
    yield* await this.#call((signal) => Array.fromAsync(this.#store.list(folder, signal)));
  }

  /** Returns the first matching name without listing the rest: a mistyped directory may hold millions of files. */
  find(test: (name: string) => boolean): Promise<string | undefined> {
    return this.#call(async (signal) => {
      for await (const { name } of this.#store.list("", signal)) if (test(name)) return name;
      return undefined;
    });
  }

  remove(name: string): Promise<void> {
    return this.#call((signal) => this.#store.remove(name, signal));
  }
}
