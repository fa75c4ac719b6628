import { RingtideError } from "@ringtide/common";
import { onSignals, raiseSignal } from "@ringtide/common/node";

/** The exit code that shells report for a program ended by Ctrl-C. */
export const EXIT_INTERRUPTED = 130;

const STOP_SIGNALS = ["SIGINT", "SIGTERM"] as const;
const GRACE_MS = 5000;
/** A terminal signals the whole process group, and a parent such as npm forwards the same signal again. */
const ECHO_MS = 500;

interface StopOptions {
  readonly signals?: readonly NodeJS.Signals[];
  /** How long a clean stop may take. */
  readonly graceMs?: number;
}

/**
 * Calls `stop` on the first Ctrl-C or SIGTERM. A second signal, or the end of the grace period, kills the process: a
 * clean stop can hang on a pipe, a disk or a peer.
 */
export function onStopSignal(stop: (signal: NodeJS.Signals) => void, options: StopOptions = {}): void {
  const { signals = STOP_SIGNALS, graceMs = GRACE_MS } = options;
  let firstMs: number | undefined;
  onSignals(signals, (signal) => {
    if (firstMs === undefined) {
      firstMs = performance.now();
      setTimeout(() => {
        process.stderr.write(`no clean stop within ${graceMs / 1000} s of ${signal}; terminating\n`);
        dieOf(signal);
      }, graceMs).unref();
      stop(signal);
    } else if (performance.now() - firstMs > ECHO_MS) dieOf(signal);
  });
}

function dieOf(signal: NodeJS.Signals): void {
  // process.exit() alone would wait for threads that are blocked in a system call.
  raiseSignal(signal);
  // The first process of a container is not killed by a signal without a handler.
  process.exit(EXIT_INTERRUPTED);
}

/** Aborts with QUERY_CANCELLED on the next Ctrl-C or SIGTERM. */
export function abortOnInterrupt(abort: AbortController, options?: StopOptions): void {
  onStopSignal(() => abort.abort(new RingtideError("QUERY_CANCELLED", "interrupted")), options);
}
