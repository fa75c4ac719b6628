import {
  asRingtideError,
  type Clock,
  type ErrorCode,
  type Random,
  type RingtideError,
  randomBelow,
  retry,
  sleep,
} from "@ringtide/common";

const BACKOFF = { firstPauseMs: 1000, longestPauseMs: 60_000 };

/** Errors that need operator action, so that retrying does not help. */
const FOR_PEOPLE: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "UNAUTHENTICATED",
  "NO_PERMISSION",
  "SOURCE_MISMATCH",
  "CLUSTER_MISMATCH",
  "CONFIG_MISMATCH",
  "CONFIG_CONFLICT",
  "CONFIG_INVALID_VALUE",
  "UNSUPPORTED",
  "RELEASE_TOO_OLD",
  "PATH_INVALID",
  "TLS_FAILED",
  "PROXY_REFUSED",
  "DISK_DENIED",
]);

export function isForPeople({ code }: RingtideError): boolean {
  return FOR_PEOPLE.has(code);
}

/** Returns true if a later round may succeed without operator action. A retry is safe whatever the outcome was. */
export function mayPassByItself(error: RingtideError): boolean {
  const { code, spec } = error;
  return !isForPeople(error) && (spec.retryable || !spec.outcomeKnown || code === "HOST_UNRESOLVED");
}

/** Errors that concern the entire source or the state of the target, not the part that was sent. */
const ABOUT_ALL: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "DISK_FULL",
  "READ_ONLY",
  "SOURCE_MISMATCH",
  "SOURCE_SPLIT",
  "UNAUTHENTICATED",
]);
/** A part that was rejected for its contents is sent once more, because it may have been corrupted in transit. */
const ATTEMPTS_OF_REFUSED = 2;

export interface AttemptsOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly maxFailures: number;
  readonly signal: AbortSignal;
  /** Called for each failure that will be retried. */
  readonly onFailure: (error: RingtideError) => void;
}

/** Counts the consecutive failures of a round, and backs off after each. */
export class Attempts {
  readonly #options: AttemptsOptions;
  #failures = 0;
  readonly #refusals = new WeakSet<RingtideError>();

  constructor(options: AttemptsOptions) {
    this.#options = options;
  }

  /** Records that the target rejected a part of a range with this error. */
  refused(error: RingtideError): void {
    const { code, spec } = error;
    if (!spec.retryable && spec.outcomeKnown && !ABOUT_ALL.has(code)) this.#refusals.add(error);
  }

  /** Returns true if the error concerns only one part, so that the target may accept others. */
  isOfPart(error: RingtideError): boolean {
    return this.#refusals.has(error);
  }

  /** Resets the failure count after progress. */
  succeeded(): void {
    this.#failures = 0;
  }

  /** Waits until the next attempt is due. Rethrows the error if it is not to be retried. */
  async failed(thrown: unknown): Promise<void> {
    await sleep(this.#options.clock, this.#pauseAfter(thrown), this.#options.signal);
  }

  /** Counts a failure and returns the pause, which grows with the failures of the whole round, not of one call. */
  #pauseAfter(thrown: unknown): number {
    const { random, maxFailures, signal, onFailure } = this.#options;
    signal.throwIfAborted();
    const error = asRingtideError(thrown);
    this.#failures++;
    const most = this.isOfPart(error) ? Math.min(ATTEMPTS_OF_REFUSED, maxFailures) : maxFailures;
    if (isForPeople(error) || this.#failures >= most) throw error;
    // Half of the pause is random, because a thousand clients may reconnect after the target restarts.
    const longestMs = Math.min(BACKOFF.firstPauseMs * 2 ** (this.#failures - 1), BACKOFF.longestPauseMs);
    const pauseMs = longestMs / 2 + randomBelow(random, longestMs / 2 + 1);
    onFailure(error);
    return pauseMs;
  }

  run<T>(work: () => Promise<T>): Promise<T> {
    const { clock, signal } = this.#options;
    return retry(work, { clock, signal, ...BACKOFF, onFailure: (error) => this.#pauseAfter(error) });
  }
}
