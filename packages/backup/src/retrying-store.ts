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
  /** How long the same trouble may last before the program gives up. */
  readonly retryTimeoutMs: number;
  /** Gets a line for a person. */
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
}

const BACKOFF = { firstPauseMs: 500, longestPauseMs: 15_000 };
/** A program that was suspended has used up its time, but has not tried yet. */
export const MIN_ATTEMPTS = 3;

/** Repeats a call with growing pauses while its error may pass, and says why. */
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
    say(`${error.code}: ${error.message}. It is tried again in ${durationText(pauseMs)}`);
    return pauseMs;
  };
  return retry(attemptUnlessAborted, { clock, signal, ...BACKOFF, onFailure });
}

const isAwayOrFull = (error: RingtideError) => error.spec.retryable || hasCode(error, "DISK_FULL");

/** A store that is waited for while it is away, slow or full. */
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
    // An attempt whose answer was lost may have made it.
    return equalBytes((await this.read(name, 0, bytes.length + 1)) ?? new Uint8Array(0), bytes);
  }

  put(name: string, content: Content): Promise<void> {
    return this.#write((signal) => this.#store.put(name, content, signal));
  }

  /** In a folder, a tidying may remove the file that is to become the object. */
  #write<T>(call: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return this.#call(call, (error) => isAwayOrFull(error) || hasCode(error, "DISK_NOT_FOUND"));
  }

  async *list(folder: string): AsyncGenerator<StoredObject> {
    yield* await this.#call((signal) => Array.fromAsync(this.#store.list(folder, signal)));
  }

  /** Stops at the first one: a folder that was named by mistake may have millions. */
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
