import { setFlagsFromString } from "node:v8";
import { type Clock, type Logger, msText, RingtideError } from "@ringtide/common";

/* What belongs to the process of a node alone: garbage collection and signals. */

/** Share of the memory budget up to which collections are postponed. Live memory may take more. */
const GARBAGE_SHARE = 0.75;

/**
 * By default V8 collects its whole heap after every 64 MB of new buffers. A node receives more than that in a second,
 * and would spend a third of its CPU time on collections. With this flag V8 counts buffers like the rest of the heap.
 * The next collection then waits until live memory has grown by a share, which may be several times as much.
 */
export const BUFFERS_COUNT_AS_HEAP = "external-memory-accounted-in-global-limit";

/** Memory is measured at least this often, and no more often than the shorter time. */
const LONGEST_CHECK_MS = 1000;
const SHORTEST_CHECK_MS = 100;
/** Memory does not fill faster than this (1 GB/s). */
const FILLED_BYTES_PER_MS = 1_000_000;

/**
 * Lets V8 postpone collections while live memory and garbage together take less than a share of the budget. V8 reads the
 * flag at each collection.
 */
export function letGarbageWait(memoryBudgetBytes: number): void {
  const limitBytes = memoryBudgetBytes * GARBAGE_SHARE;
  let isWaiting = false;
  const check = (): void => {
    const { arrayBuffers, heapUsed } = process.memoryUsage();
    const leftBytes = limitBytes - arrayBuffers - heapUsed;
    // An idle node is far below the limit. It need not wake up for this ten times a second.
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
  /** Time that running calls get to end, at each of the two doors. */
  readonly graceMs: number;
  /** Ends the process as a crash would. */
  readonly die: (error: Error) => void;
}

/** Time for a clean stop after all calls have ended. */
const REST_MS = 5000;
/** A shell and the npm below it both pass on the same Ctrl-C: a second signal within this time counts as the first. */
const ECHO_MS = 500;

/**
 * Stops cleanly on the first SIGTERM or SIGINT. A second signal ends the process at once. So does a stop that takes too
 * long, as with a disk that hangs. Both are like a crash and lose nothing that was acknowledged. The function that is
 * returned does what a signal does.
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
      clock.setTimer(limitMs, () => die(unclean(`the node did not come to a clean stop within ${msText(limitMs)}`)));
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
  return new RingtideError("SHUTTING_DOWN", `${what}: it ends as in a crash, and its next start recovers`);
}

/** Keeps the process from ending before `work` has. A node that waits for its own name has no open port that would. */
export function stayAliveUntil(work: Promise<unknown>): void {
  const timer = setInterval(() => undefined, 60_000);
  const end = () => clearInterval(timer);
  work.then(end, end);
}
