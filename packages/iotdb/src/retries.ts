import { asRingtideError, type Clock, Deadline, sleep } from "@ringtide/common";

const FIRST_PAUSE_MS = 10;
const LONGEST_PAUSE_MS = 500;

/**
 * Asks again while the cluster cannot answer for the moment, because clients of IoTDB do not. Only for what changes
 * nothing. Ends with the last error when the time is over.
 */
export async function untilAnswered<T>(
  { clock, limitMs, gone }: { readonly clock: Clock; readonly limitMs: number; readonly gone: AbortSignal },
  ask: (leftMs: number) => Promise<T>,
): Promise<T> {
  const deadline = new Deadline(clock, limitMs);
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS)) {
    try {
      return await ask(deadline.leftMs);
    } catch (error) {
      const { code, spec, details } = asRingtideError(error);
      const { retryAfterMs } = details;
      const waitMs = typeof retryAfterMs === "number" ? Math.max(pauseMs, retryAfterMs) : pauseMs;
      if (!spec.retryable || code === "SHUTTING_DOWN" || waitMs >= deadline.leftMs || gone.aborted) throw error;
      await sleep(clock, waitMs, gone);
    }
  }
}
