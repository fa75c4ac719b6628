import { type Clock, type Logger, msText, RingtideError } from "@ringtide/common";
import { onSignals } from "@ringtide/common/node";

/* The lifetime of a node's process. */

interface StopOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** The time that running calls get to finish. It applies twice: to the client ports, then to the internal ports. */
  readonly graceMs: number;
  /** Exits the process immediately, like a crash. */
  readonly die: (error: Error) => void;
}

/** The time allowed for the rest of the shutdown, after all calls have ended. */
const REST_MS = 5000;
/** Both a shell and npm forward the same Ctrl-C, so a second signal within this time counts as the first. */
const ECHO_MS = 500;

/**
 * Stops cleanly on the first SIGTERM or SIGINT. A second signal, or a shutdown that takes too long (as with a hung
 * disk), exits immediately. That is like a crash, and loses no acknowledged write. Calling the returned function has
 * the same effect as a signal.
 */
export function stopBySignal(
  { clock, logger, graceMs, die }: StopOptions,
  stop: (signal: string) => void,
): (signal: string) => void {
  let firstMs: number | undefined;
  const heed = (signal: string) => {
    if (firstMs === undefined) {
      firstMs = clock.monotonicMs();
      const limitMs = 2 * graceMs + REST_MS;
      clock.setTimer(limitMs, () => die(unclean(`the node did not stop cleanly within ${msText(limitMs)}`)));
      logger.info("stopping", { signal });
      stop(signal);
    } else if (clock.monotonicMs() - firstMs > ECHO_MS) {
      die(unclean(`the node was asked to stop a second time, by ${signal}`));
    }
  };
  onSignals(["SIGTERM", "SIGINT"], heed);
  return heed;
}

function unclean(what: string): RingtideError {
  return new RingtideError("SHUTTING_DOWN", `${what}: exiting immediately; the next start recovers as after a crash`);
}

/** Keeps the process alive until `work` settles. A node that is waiting for its host name has no open port to do so. */
export function stayAliveUntil(work: Promise<unknown>): void {
  const timer = setInterval(() => undefined, 60_000);
  const end = () => clearInterval(timer);
  work.then(end, end);
}
