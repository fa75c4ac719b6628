import {
  asRingtideError,
  type Clock,
  type Counter,
  type Gauge,
  type LogFields,
  type Logger,
  type Metrics,
  RingtideError,
} from "@ringtide/common";

export interface TaskPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

export interface TaskOptions {
  /** The `task` label of the metrics. All data groups use the same names. */
  readonly name: string;
  /** Logged with the error's code and message when a run fails. */
  readonly failureMessage: string;
  /** Returns more fields for that log line. Called before each run. */
  readonly logFields?: () => LogFields;
  /** The time from the task's creation to its first run. */
  readonly firstDelayMs?: number;
  /** The time from the start of a run to the next run. */
  readonly intervalMs?: number;
  /** The time from the end of a run to the next run. It replaces whatever was scheduled during the run. */
  readonly pauseMs?: number;
  /** Like `pauseMs`, but only after a failure. */
  readonly retryMs?: number;
  /** A due task waits until this returns true. `idleMs` counts from the end of the last run, or from the creation. */
  readonly isWanted?: (idleMs: number) => boolean;
  readonly run: () => Promise<void>;
}

/**
 * Runs background work repeatedly, one run at a time, and reports the outcomes. It has no timer: its owner calls `tick`
 * from the node's periodic timer, so that more tasks do not wake an idle node more often.
 */
export class PeriodicTask {
  readonly #ports: TaskPorts;
  readonly #options: TaskOptions;
  readonly #lastSuccess: Gauge;
  readonly #failures: Counter;
  readonly #abort = new AbortController();
  #running: Promise<void> | undefined;
  #idleSinceMs: number;
  #nextMs: number;

  constructor(ports: TaskPorts, options: TaskOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#idleSinceMs = ports.clock.monotonicMs();
    this.#nextMs = this.#idleSinceMs + (options.firstDelayMs ?? 0);
    this.#lastSuccess = ports.metrics.gauge({
      name: "ringtide_task_last_success_timestamp_seconds",
      help: "When a background task last succeeded on this node; many run only on leaders, or on demand",
      labels: ["task"],
    });
    this.#failures = ports.metrics.counter({
      name: "ringtide_task_failures_total",
      help: "Failed runs of background tasks; the log has the errors",
      labels: ["task"],
    });
    // Without an initial sample, increase() would miss the first failure.
    this.#failures.add(0, { task: options.name });
  }

  get isRunning(): boolean {
    return this.#running !== undefined;
  }

  /** Aborted by `close`. */
  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  /** Starts a run if one is due and wanted, without waiting for it. */
  tick(): void {
    const { isWanted, intervalMs = 0 } = this.#options;
    const nowMs = this.#ports.clock.monotonicMs();
    if (this.isRunning || nowMs < this.#nextMs) return;
    if (isWanted?.(nowMs - this.#idleSinceMs) === false || this.signal.aborted) return;
    this.#nextMs = nowMs + intervalMs;
    this.#running = this.#run().finally(() => {
      this.#running = undefined;
    });
  }

  async #run(): Promise<void> {
    const { clock } = this.#ports;
    const { name, logFields, pauseMs, retryMs = pauseMs, run } = this.#options;
    const fields = logFields?.();
    try {
      await run();
      this.#lastSuccess.set(clock.wallMs() / 1000, { task: name });
      if (pauseMs !== undefined) this.reschedule(pauseMs);
    } catch (error) {
      this.#reportFailure(error, fields);
      if (retryMs !== undefined) this.reschedule(retryMs);
    }
    this.#idleSinceMs = clock.monotonicMs();
  }

  #reportFailure(error: unknown, taskFields: LogFields | undefined): void {
    const { logger } = this.#ports;
    const { name: task, failureMessage } = this.#options;
    const { code, message } = asRingtideError(error);
    const fields = { code, ...taskFields, reason: message };
    // Stopping a node or closing a replica interrupts its tasks, which needs no attention.
    if (code === "SHUTTING_DOWN") {
      logger.debug(failureMessage, fields);
      return;
    }
    this.#failures.add(1, { task });
    if (code === "INTERNAL") logger.error(failureMessage, { ...fields, task, error });
    else logger.warn(failureMessage, fields);
  }

  /** Makes the next run due in `delayMs`, unless it is due earlier. */
  runSoon(delayMs = 0): void {
    this.#nextMs = Math.min(this.#nextMs, this.#ports.clock.monotonicMs() + delayMs);
  }

  /** Makes the next run due in `delayMs`, even if that postpones it. */
  reschedule(delayMs: number): void {
    this.#nextMs = this.#ports.clock.monotonicMs() + delayMs;
  }

  /** Prevents further runs, aborts `signal`, and waits for the current run. */
  async close(): Promise<void> {
    this.#abort.abort(new RingtideError("SHUTTING_DOWN", "the node is stopping"));
    await this.#running;
  }
}
