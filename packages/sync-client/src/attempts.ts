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

/** What does not get better by trying again: a person has to change something. */
const FOR_PEOPLE: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "UNAUTHENTICATED",
  "NO_PERMISSION",
  "SOURCE_MISMATCH",
  "CLUSTER_MISMATCH",
  "CONFIG_MISMATCH",
  "CONFIG_CONFLICT",
  "CONFIG_INVALID_VALUE",
  "UNSUPPORTED",
  "PATH_INVALID",
  "TLS_FAILED",
  "DISK_DENIED",
]);

export function isForPeople({ code }: RingtideError): boolean {
  return FOR_PEOPLE.has(code);
}

/** True when a later round may succeed although nobody changes anything. A repeat does no harm, whatever the outcome was. */
export function mayPassByItself(error: RingtideError): boolean {
  const { code, spec } = error;
  return !isForPeople(error) && (spec.retryable || !spec.outcomeKnown || code === "HOST_UNRESOLVED");
}

/** Refusals of parts that are about the source or the state of the centre. */
const ABOUT_ALL: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "DISK_FULL",
  "READ_ONLY",
  "SOURCE_MISMATCH",
  "SOURCE_SPLIT",
  "UNAUTHENTICATED",
]);
/** A part that was refused for what it has is sent once more, because it may have changed on the way. */
const ATTEMPTS_OF_REFUSED = 2;

export interface AttemptsOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly maxFailures: number;
  readonly signal: AbortSignal;
  /** Told of each failure after which there is another attempt. */
  readonly onFailure: (error: RingtideError) => void;
}

/** Counts the failures in a row of a round, and waits longer after each. */
export class Attempts {
  readonly #options: AttemptsOptions;
  #failures = 0;
  readonly #refusals = new WeakSet<RingtideError>();

  constructor(options: AttemptsOptions) {
    this.#options = options;
  }

  /** The centre has refused a part of a range with this error. */
  refused(error: RingtideError): void {
    const { code, spec } = error;
    if (!spec.retryable && spec.outcomeKnown && !ABOUT_ALL.has(code)) this.#refusals.add(error);
  }

  /** True when the error is about a part that was sent: the centre may take others. */
  isOfPart(error: RingtideError): boolean {
    return this.#refusals.has(error);
  }

  /** Something was achieved: the next failure is a first one. */
  succeeded(): void {
    this.#failures = 0;
  }

  /** Resolves when it is time for another attempt. Throws the error when there is none. */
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
    // Half of the pause is random: after a restart of the centre, a thousand senders come back.
    const longestMs = Math.min(BACKOFF.firstPauseMs * 2 ** (this.#failures - 1), BACKOFF.longestPauseMs);
    const pauseMs = longestMs / 2 + randomBelow(random, longestMs / 2 + 1);
    onFailure(error);
    return pauseMs;
  }

  /** Repeats the work until it succeeds. */
  run<T>(work: () => Promise<T>): Promise<T> {
    const { clock, signal } = this.#options;
    return retry(work, { clock, signal, ...BACKOFF, onFailure: (error) => this.#pauseAfter(error) });
  }
}
