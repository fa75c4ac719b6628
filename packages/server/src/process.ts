import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { type Clock, type Logger, msText, RingtideError } from "@ringtide/common";

/* Process-wide concerns of a node: garbage collection and signals. */

/** Up to this budget, a node spends CPU time to save memory. */
const SMALL_BUDGET_BYTES = 256 * 1024 * 1024;

/** V8's flags for garbage collection. It rereads them, so they can be set while the process runs. */
export function garbageFlags(budgetBytes: number): readonly string[] {
  const isSmall = budgetBytes <= SMALL_BUDGET_BYTES;
  return [
    // By default, V8 runs a full collection after every 64 MB of new buffers. A node receives more than that per second,
    // and would spend a third of its CPU time collecting. With this flag, V8 counts buffers as part of the heap.
    "--external-memory-accounted-in-global-limit",
    // The margin above live memory at which V8 collects. By default it is up to 300%, and malloc keeps that space.
    `--heap-growing-percent=${isSmall ? 50 : 100}`,
    // If a collection finds most objects of one source line alive, V8 allocates all later ones in the old generation.
    // That happens during any query of many series. The garbage of later queries would then wait for a full collection.
    "--no-allocation-site-pretenuring",
    // This affects only threads that start later. They would otherwise inherit the event loop's larger semi-space.
    ...(isSmall ? ["--max-semi-space-size=4"] : []),
  ];
}

export function limitGarbage(budgetBytes: number): void {
  for (const flag of garbageFlags(budgetBytes)) setFlagsFromString(flag);
}

/** Starting leaves tens of megabytes of garbage and of young generation, which V8 keeps while the node has little to do. */
export function releaseStartupMemory(budgetBytes: number): void {
  if (budgetBytes > SMALL_BUDGET_BYTES) return;
  setFlagsFromString("--expose-gc");
  // Only this kind of collection shrinks the heap.
  runInNewContext('gc({ type: "major", flavor: "last-resort" })');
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
