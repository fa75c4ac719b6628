import type { Clock, Timer } from "@ringtide/common";

/** A logout or a dropped token must take effect within 2 s. */
const CHECK_EVERY_MS = 500;

/**
 * Repeats an access check, and aborts with its error once it throws. It is for work that may wait for long, and does not
 * check meanwhile. The checks end with an abort, or when the returned function is called.
 */
export function abortOnFailedCheck(abort: AbortController, clock: Clock, check: () => void): () => void {
  const repeat = (): void => {
    try {
      check();
      timer = clock.setTimer(CHECK_EVERY_MS, repeat);
    } catch (error) {
      abort.abort(error);
    }
  };
  let timer: Timer = clock.setTimer(CHECK_EVERY_MS, repeat);
  const end = (): void => timer.cancel();
  if (abort.signal.aborted) end();
  else abort.signal.addEventListener("abort", end, { once: true });
  return end;
}
