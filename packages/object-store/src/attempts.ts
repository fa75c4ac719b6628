import { asRingtideError, type Clock, type Random, randomBelow, retry } from "@ringtide/common";

const ATTEMPTS = 5;
const BACKOFF = { firstPauseMs: 200, longestPauseMs: Number.POSITIVE_INFINITY };

/** Retries transient errors. `isRepeat` tells the call that an earlier attempt may have taken effect. */
export function withAttempts<T>(
  { clock, random }: { readonly clock: Clock; readonly random: Random },
  signal: AbortSignal | undefined,
  call: (isRepeat: boolean) => Promise<T>,
): Promise<T> {
  const onFailure = (thrown: unknown, pauseMs: number, attempt: number) => {
    signal?.throwIfAborted();
    const error = asRingtideError(thrown);
    if (!error.spec.retryable || attempt === ATTEMPTS) throw error;
    // Add jitter, because other clients may have failed at the same moment.
    return pauseMs / 2 + randomBelow(random, pauseMs);
  };
  return retry((attempt) => call(attempt > 1), { clock, signal, ...BACKOFF, onFailure });
}
