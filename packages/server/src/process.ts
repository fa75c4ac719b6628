import { setFlagsFromString } from "node:v8";
import { type Clock, type Logger, msText, RingtideError } from "@ringtide/common";

/* Process-wide concerns of a node: garbage collection and signals. */

/** The share of the memory budget up to which garbage collection is postponed. Live memory may exceed it. */
const GARBAGE_SHARE = 0.75;

/**
 * By default, V8 runs a full collection after every 64 MB of new buffers. A node receives more than that per second,
 * and would spend a third of its CPU time collecting. With this flag, V8 counts buffers as part of the heap, and
 * collects when that has grown by a factor of the live memory, which may be several times its size.
 */
export const BUFFERS_COUNT_AS_HEAP = "external-memory-accounted-in-global-limit";

/** The bounds on the interval between memory checks. */
const LONGEST_CHECK_MS = 1000;
const SHORTEST_CHECK_MS = 100;
/** The assumed maximum rate at which memory fills (1 GB/s). */
const FILLED_BYTES_PER_MS = 1_000_000;

/** Lets V8 postpone collections while memory use is below `GARBAGE_SHARE`. V8 rereads the flag each time. */
export function letGarbageWait(memoryBudgetBytes: number): void {
  const limitBytes = memoryBudgetBytes * GARBAGE_SHARE;
  let isWaiting = false;
  const check = (): void => {
    const { arrayBuffers, heapUsed } = process.memoryUsage();
    const leftBytes = limitBytes - arrayBuffers - heapUsed;
    // An idle node is far below the limit, and need not wake up ten times per second to check.
    const fullInMs = leftBytes / FILLED_BYTES_PER_MS;
    setTimeout(check, Math.min(Math.max(fullInMs, SHORTEST_CHECK_MS), LONGEST_CHECK_MS)).unref();
    const mayWait = leftBytes > 0;
    if (mayWait === isWaiting) return;
    isWaiting = mayWait;
    setFlagsFromString(mayWait ? `--${BUFFERS_COUNT_AS_HEAP}` : `--no-${BUFFERS_COUNT_AS_HEAP}`);
  };
  check();
}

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
  for (const signal of ["SIGTERM", "SIGINT"] as const) process.on(signal, () => heed(signal));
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
