import { hasCode, RingtideError } from "./errors.ts";
import { type Clock, sleep, type Timer, yieldTurn } from "./ports/index.ts";
import type { RetryOptions } from "./retry.ts";

/** The unit of a cluster's timestamps. */
export type Precision = "ms" | "us" | "ns";

export const TICKS_PER_MS: Readonly<Record<Precision, bigint>> = { ms: 1n, us: 1000n, ns: 1_000_000n };

/** Divides and rounds toward negative infinity. `b` must be positive. */
export function floorDivide(a: bigint, b: bigint): bigint {
  const quotient = a / b;
  return a % b < 0n ? quotient - 1n : quotient;
}

/** No release is this old, so a wall clock that shows an earlier time has not been set. */
export const EARLIEST_CLOCK_MS: number = Date.UTC(2025, 0);

/** Converts fractional milliseconds since 1970 to ticks. */
export function ticksOf(wallMs: number, precision: Precision): bigint {
  const wholeMs = Math.floor(wallMs);
  const ticksPerMs = TICKS_PER_MS[precision];
  return BigInt(wholeMs) * ticksPerMs + BigInt(Math.floor((wallMs - wholeMs) * Number(ticksPerMs)));
}

/** Converts ticks to whole milliseconds, rounding toward zero. */
export function msOfTicks(ticks: bigint, precision: Precision): number {
  return Number(ticks / TICKS_PER_MS[precision]);
}

/** A promise that is settled from outside. */
export interface Deferred<T> {
  readonly promise: Promise<T>;
  readonly resolve: (value: T) => void;
  readonly reject: (reason: unknown) => void;
}

/** Like Promise.withResolvers. The client library also runs on Node 20, which does not have that. */
export function deferred<T>(): Deferred<T> {
  let settle: Omit<Deferred<T>, "promise"> | undefined;
  const promise = new Promise<T>((resolve, reject) => {
    settle = { resolve, reject };
  });
  return { promise, ...(settle as unknown as Omit<Deferred<T>, "promise">) };
}

/** How long work runs before it yields to the event loop. Even with one more step, this stays well below 10 ms. */
const STRETCH_MS = 4;

/** Yields to the event loop periodically during long work. The result of the work must not depend on when it yields. */
export class Pacer {
  readonly #clock: Clock;
  readonly #stretchMs: number;
  readonly #giveTurn: (workedMs: number) => Promise<void>;
  #sinceMs: number;

  /** `giveTurn` receives the time worked since the last yield, and resolves when the work may continue. */
  constructor(
    clock: Clock,
    stretchMs = STRETCH_MS,
    giveTurn: (workedMs: number) => Promise<void> = () => yieldTurn(clock),
  ) {
    this.#clock = clock;
    this.#stretchMs = stretchMs;
    this.#giveTurn = giveTurn;
    this.#sinceMs = clock.monotonicMs();
  }

  /** True if the work should yield. Check this in loops where a promise per step would cost more than the step. */
  get isDue(): boolean {
    return this.#clock.monotonicMs() - this.#sinceMs >= this.#stretchMs;
  }

  /** Yields if that is due. Call it between steps. */
  async pace(): Promise<void> {
    if (!this.isDue) return;
    await this.#giveTurn(this.#clock.monotonicMs() - this.#sinceMs);
    this.#sinceMs = this.#clock.monotonicMs();
  }
}

/**
 * Runs all steps and resolves with the result. It yields only when that is due, so short work completes synchronously.
 */
export async function inTurns<T>(clock: Clock, steps: Iterable<void, T>): Promise<T> {
  const pacer = new Pacer(clock);
  const work = steps[Symbol.iterator]();
  let step = work.next();
  for (; !step.done; step = work.next()) if (pacer.isDue) await pacer.pace();
  return step.value;
}

/**
 * Waits for all promises to settle, and only then rethrows the first failure, so that a retry cannot overlap with them.
 */
export async function allEnded(works: readonly Promise<unknown>[]): Promise<void> {
  for (const ended of await Promise.allSettled(works)) if (ended.status === "rejected") throw ended.reason;
}

/** The maximum time lost to a late timer or slow disk that the rate limiter makes up for. */
const SLACK_MS = 100;

/** A rate limiter for bytes. All users of one instance share the rate. */
export class ByteRate {
  readonly #clock: Clock;
  readonly #bytesPerSecond: number;
  /** The time at which the bytes counted so far are within the rate. */
  #dueMs: number;

  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
    this.#dueMs = clock.monotonicMs();
  }

  /** Counts transferred bytes. Resolves when the rate allows more. */
  async passed(bytes: number, signal?: AbortSignal): Promise<void> {
    const nowMs = this.#clock.monotonicMs();
    this.#dueMs = Math.max(this.#dueMs, nowMs - SLACK_MS) + (bytes / this.#bytesPerSecond) * 1000;
    const aheadMs = this.#dueMs - nowMs;
    if (aheadMs > 1) await sleep(this.#clock, aheadMs, signal);
  }
}

/**
 * The time limit of an operation. It is passed down, and every wait within the operation uses the remaining time, so
 * timeouts never add up.
 */
export class Deadline {
  /** The total time allowed. */
  readonly timeoutMs: number;
  readonly clock: Clock;
  #endMs: number;
  #pausedSinceMs: number | undefined;

  constructor(clock: Clock, timeoutMs: number) {
    this.timeoutMs = timeoutMs;
    this.clock = clock;
    this.#endMs = clock.monotonicMs() + timeoutMs;
  }

  /** The remaining time, or 0 once the deadline has passed. */
  get leftMs(): number {
    return Math.max(0, this.#endMs - (this.#pausedSinceMs ?? this.clock.monotonicMs()));
  }

  get isOver(): boolean {
    return this.leftMs === 0;
  }

  /** Pauses the deadline until `resume` is called, for example while the operation waits for its client. */
  pause(): void {
    this.#pausedSinceMs ??= this.clock.monotonicMs();
  }

  resume(): void {
    if (this.#pausedSinceMs === undefined) return;
    this.#endMs += this.clock.monotonicMs() - this.#pausedSinceMs;
    this.#pausedSinceMs = undefined;
  }

  /** A deadline for a part of the work. It ends `timeoutMs` from now, but not after this one. */
  part(timeoutMs: number): Deadline {
    return new Deadline(this.clock, Math.min(timeoutMs, this.leftMs));
  }
}

export interface RoomWaitOptions extends Pick<RetryOptions, "clock" | "firstPauseMs" | "longestPauseMs"> {
  /** Called when work begins to wait while no other work waits. */
  readonly onFull?: (error: RingtideError) => void;
}

/** Retries work that fails with DISK_FULL until space is available. */
export class RoomWait {
  readonly #options: RoomWaitOptions;
  #waiting = 0;

  constructor(options: RoomWaitOptions) {
    this.#options = options;
  }

  /** True while some work waits for disk space. */
  get isFull(): boolean {
    return this.#waiting > 0;
  }

  /**
   * Retries `work` while it fails with DISK_FULL, and returns its result. `work` must redo everything on each attempt.
   * Any other error ends the wait. So does `signal`, with its reason, but it does not interrupt `work`.
   */
  async repeat<T>(work: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    const { clock, firstPauseMs, longestPauseMs, onFull } = this.#options;
    let isWaiting = false;
    try {
      // Every log write passes through here, so this loop avoids the extra promise that `retry` would add.
      for (let pauseMs = firstPauseMs; ; pauseMs = Math.min(pauseMs * 2, longestPauseMs)) {
        try {
          return await work();
        } catch (error) {
          if (!hasCode(error, "DISK_FULL")) throw error;
          signal?.throwIfAborted();
          if (!isWaiting && ++this.#waiting === 1) onFull?.(error);
          isWaiting = true;
        }
        await sleep(clock, pauseMs, signal);
      }
    } finally {
      if (isWaiting) this.#waiting--;
    }
  }
}

/**
 * Settles as `promise` does. Rejects with `late()` when that takes longer than `timeoutMs`; a later result is ignored.
 */
export async function within<T>(
  promise: Promise<T>,
  clock: Clock,
  timeoutMs: number,
  late: () => RingtideError,
): Promise<T> {
  let timer: Timer | undefined;
  const expired = new Promise<never>((_, reject) => {
    timer = clock.setTimer(timeoutMs, () => reject(late()));
  });
  try {
    return await Promise.race([promise, expired]);
  } finally {
    timer?.cancel();
  }
}

/**
 * Aborts the controller when `signal` aborts. Returns a function that removes the link. For short operations this is
 * much cheaper than AbortSignal.any.
 */
export function abortWith(controller: AbortController, signal: AbortSignal): () => void {
  const abort = () => controller.abort(signal.reason);
  if (signal.aborted) abort();
  signal.addEventListener("abort", abort, { once: true });
  return () => signal.removeEventListener("abort", abort);
}

/** Settles like `work`, or rejects when the signal is aborted. Use it for work that cannot be canceled. */
export function unlessAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason);
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort);
    void work.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}

interface EachWithinOptions {
  readonly clock: Clock;
  /** Longest wait for the item at this position. */
  readonly timeoutMs: (position: number) => number;
  /** What did not happen, for the error message. */
  readonly what: string;
  /** The caller's signal. */
  readonly signal: AbortSignal;
}

/** Formats a duration as whole milliseconds, never 0, because some time has passed. */
export function msText(ms: number): string {
  return `${Math.max(1, Math.round(ms))} ms`;
}

/**
 * Yields the source's items, and throws NET_TIMEOUT if one takes too long. It then aborts the source's signal, which is
 * the only way to stop a source that is waiting.
 */
export async function* eachWithin<T>(
  open: (signal: AbortSignal) => AsyncIterable<T>,
  { clock, timeoutMs, what, signal }: EachWithinOptions,
): AsyncGenerator<T> {
  const ending = new AbortController();
  const leave = abortWith(ending, signal);
  const iterator = open(ending.signal)[Symbol.asyncIterator]();
  let isDone = false;
  try {
    for (let position = 0; ; position++) {
      const limitMs = timeoutMs(position);
      const late = () => new RingtideError("NET_TIMEOUT", `${what} within ${msText(limitMs)}`);
      const next = await within(iterator.next(), clock, limitMs, late);
      if (next.done === true) {
        isDone = true;
        return;
      }
      yield next.value;
    }
  } catch (error) {
    ending.abort(error);
    throw error;
  } finally {
    if (!isDone) await iterator.return?.();
    leave();
  }
}

/** Runs tasks one at a time, in call order. Each caller waits for its own task. */
export class Exclusive {
  #last: Promise<unknown> = Promise.resolve();

  run<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#last.then(work);
    const ended = () => undefined;
    this.#last = result.then(ended, ended);
    return result;
  }
}
