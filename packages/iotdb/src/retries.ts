import { asRingtideError, type Clock, Deadline, retry } from "@ringtide/common";

const BACKOFF = { firstPauseMs: 10, longestPauseMs: 500 };

/** Retries a read on transient errors, because IoTDB clients do not. Throws the last error on timeout. */
export function untilAnswered<T>(
  { clock, limitMs, gone }: { readonly clock: Clock; readonly limitMs: number; readonly gone: AbortSignal },
  ask: (leftMs: number) => Promise<T>,
): Promise<T> {
  const deadline = new Deadline(clock, limitMs);
  const onFailure = (error: unknown, pauseMs: number) => {
    const { code, spec, details } = asRingtideError(error);
    const { retryAfterMs } = details;
    const waitMs = typeof retryAfterMs === "number" ? Math.max(pauseMs, retryAfterMs) : pauseMs;
    if (!spec.retryable || code === "SHUTTING_DOWN" || waitMs >= deadline.leftMs || gone.aborted) throw error;
    return waitMs;
  };
  return retry(() => ask(deadline.leftMs), { ...BACKOFF, clock, signal: gone, onFailure });
}
