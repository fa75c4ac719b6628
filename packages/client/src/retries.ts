import {
  asRingtideError,
  type Clock,
  Deadline,
  hasCode,
  type Random,
  RingtideError,
  randomBelow,
  sleep,
} from "@ringtide/common";
import type { OpenSessionResponse } from "@ringtide/proto";
import type { NodeLink } from "./node-link.ts";
import { Failover } from "./node-monitor.ts";
import type { NodePool } from "./nodes.ts";

/*
 * Connects a session to the nodes of the cluster. From the top down:
 * - `openFirst` opens the session at the first node that responds.
 * - `withRetries` retries a request until it gets a response, on other nodes if necessary.
 * - `NodePool` (`nodes.ts`) chooses the node for each attempt.
 * - `NodeLink` holds the connections to one node, and opens the session there.
 * - `NodeMonitor` pings that node while requests wait for it.
 * - `InsertStream` sends inserts over one of the connections.
 */

export interface RetryPolicy {
  readonly pool: NodePool;
  readonly clock: Clock;
  readonly random: Random;
  readonly retryTimeoutMs: number;
  /** Aborted when the caller stops waiting. */
  readonly signal: AbortSignal | undefined;
  /** True once the session is closed, which stops further attempts. */
  readonly closed: () => boolean;
}

/** A request that was sent to one node. */
export interface Attempt<T> {
  readonly response: Promise<T>;
  /** Rejects a pending `response` and releases its resources. The request may still take effect. */
  readonly cancel: (reason: unknown) => void;
}

export interface Attempts<T> {
  /** Returns the address to try first. Called before each attempt. */
  readonly preferred: () => string | undefined;
  /** Makes one attempt. `retry`: the request may have been sent before. `isOpen`: it may also have taken effect. */
  readonly attempt: (link: NodeLink, retry: boolean, isOpen: boolean) => Attempt<T>;
  readonly failed?: (link: NodeLink) => void;
  /** True if the request may change data, so that a lost response leaves the outcome unknown. */
  readonly hasEffect: boolean;
  /** False if the request must not be sent to a second node while the first may still be running it. */
  readonly mayOverlap: boolean;
}

const FIRST_DELAY_MS = 10;
const MAX_DELAY_MS = 500;

/**
 * Retries a request, on other nodes too, until it succeeds or fails permanently. After `retryTimeoutMs` it fails with
 * OUTCOME_UNKNOWN if an attempt may have taken effect, and otherwise with the last error. If the node has only lost the
 * session, one more attempt reopens it first.
 */
export function withRetries<T>(policy: RetryPolicy, work: Attempts<T>): Promise<T> {
  return new RetriedRequest(policy, work).run(policy.signal);
}

/** An attempt that is still pending at a suspected node. */
interface Stalled<T> {
  readonly link: NodeLink;
  readonly attempt: Attempt<T>;
  readonly failover: Failover<NodeLink>;
}

class RetriedRequest<T> {
  readonly #policy: RetryPolicy;
  readonly #work: Attempts<T>;
  readonly #untilMs: number;
  #failures = 0;
  #failedLast: NodeLink | undefined;
  #latest: Attempt<T> | undefined;
  /** The error of an attempt that may have taken effect. */
  #unknown: RingtideError | undefined;
  /** A request leaves a node early only once. If it is the cause of the stall, it must not stall every node. */
  #hasFailedOver = false;
  /** True once the time is up, during the one further attempt that reopens the session. */
  #isLastAttempt = false;

  constructor(policy: RetryPolicy, work: Attempts<T>) {
    this.#policy = policy;
    this.#work = work;
    this.#untilMs = policy.clock.monotonicMs() + policy.retryTimeoutMs;
  }

  async run(signal: AbortSignal | undefined, first?: NodeLink): Promise<T> {
    const { pool, clock } = this.#policy;
    const work = this.#work;
    let next = first;
    let stalled: Stalled<T> | undefined;
    while (stalled === undefined) {
      signal?.throwIfAborted();
      const link = next ?? pool.pick(work.preferred(), this.#failedLast);
      next = undefined;
      let attempt: Attempt<T> | undefined;
      try {
        if (!link.isOpen) next = await this.#open(link);
        if (next !== undefined) continue;
        signal?.throwIfAborted();
        attempt = work.attempt(link, this.#latest !== undefined, this.#unknown !== undefined);
        this.#latest = attempt;
        const outcome = await this.#wait(link, attempt.response, work.mayOverlap);
        if (!(outcome instanceof Failover)) {
          pool.served(link);
          return outcome;
        }
        stalled = { link, attempt, failover: outcome };
      } catch (thrown) {
        attempt?.cancel(thrown);
        if (signal?.aborted) throw thrown;
        await sleep(clock, this.#retryDelayMs(link, asRingtideError(thrown)), signal);
        if (this.#isLastAttempt) next = link;
      }
    }
    return await this.#overtake(stalled);
  }

  #wait<R>({ monitor }: NodeLink, response: Promise<R>, mayLeave: boolean): Promise<R | Failover<NodeLink>> {
    const mayFailOver = mayLeave && !this.#hasFailedOver && !this.#isLastAttempt;
    return mayFailOver ? monitor.waitOrFailOver(response) : monitor.wait(response);
  }

  /** Opens the session at the node, or returns the node to use instead. */
  async #open(link: NodeLink): Promise<NodeLink | undefined> {
    try {
      const outcome = await this.#wait(link, link.open(), true);
      if (!(outcome instanceof Failover)) return undefined;
      this.#leave(link, outcome.target);
      return outcome.target;
    } catch (thrown) {
      // Opening a session writes nothing, and the request itself was not sent, so the outcome is known.
      const error = asRingtideError(thrown);
      if (!hasCode(error, "NET_TIMEOUT", "NET_CLOSED")) throw error;
      throw new RingtideError("NET_UNREACHABLE", `${link.address}: ${error.message}`);
    }
  }

  #leave(link: NodeLink, target: NodeLink): void {
    this.#hasFailedOver = true;
    this.#policy.pool.failOver(link, target);
    this.#work.failed?.(link);
  }

  /**
   * Retries on other nodes while the stalled attempt continues, and returns the first success. The suspected node may
   * only be busy, and a retry can fail where the first attempt succeeds, for example after `retryTimeoutMs`.
   */
  async #overtake({ link, attempt, failover }: Stalled<T>): Promise<T> {
    const { signal } = this.#policy;
    const reason = new RingtideError("NET_TIMEOUT", failover.reason);
    this.#leave(link, failover.target);
    if (this.#work.hasEffect) this.#unknown = reason;
    const stop = new AbortController();
    const original = link.monitor.wait(attempt.response);
    const retried = this.run(signal ? AbortSignal.any([signal, stop.signal]) : stop.signal, failover.target);
    retried.catch((error: unknown) => {
      // The first node would reject an invalid request too.
      if (asRingtideError(error).spec.judges !== undefined) attempt.cancel(reason);
    });
    const winner = await Promise.any([original.then(() => attempt), retried.then(() => this.#latest)]).catch(
      () => undefined,
    );
    stop.abort(reason);
    for (const other of [attempt, this.#latest]) if (other !== winner) other?.cancel(reason);
    // If both have failed, only the error of the retries accounts for all attempts.
    return await (winner === attempt ? original : retried);
  }

  /** Records a failed attempt, and returns the delay before the next one. Throws if there is to be none. */
  #retryDelayMs(link: NodeLink, error: RingtideError): number {
    const { pool, clock, random, closed } = this.#policy;
    const tries = this.#failures++;
    settle(pool, link, error);
    this.#work.failed?.(link);
    // Waiting does not fix a bad certificate, but another node's certificate may be valid.
    const mayMove = error.code === "TLS_FAILED" && tries < pool.links.length;
    if (!mayRetry(error) && !mayMove) {
      // If the request itself is invalid, it was also invalid in earlier attempts, so none of them took effect.
      if (this.#unknown !== undefined && error.spec.judges === undefined) throw outcomeUnknown(this.#unknown, error);
      throw error;
    }
    this.#failedLast = error.code === "SESSION_UNKNOWN" ? undefined : link;
    if (this.#work.hasEffect && !error.spec.outcomeKnown) this.#unknown = error;
    const delayMs = backOffMs(random, tries) + (tries === 0 ? 0 : retryAfterMs(error));
    const mayContinue = !closed() && !this.#isLastAttempt;
    if (mayContinue && clock.monotonicMs() + delayMs < this.#untilMs) return delayMs;
    // The node works, and has only lost the session. To the caller, this error would mean that it is closed for good.
    if (mayContinue && error.code === "SESSION_UNKNOWN") {
      this.#isLastAttempt = true;
      return 0;
    }
    throw this.#unknown === undefined ? error : outcomeUnknown(this.#unknown, error);
  }
}

function settle(pool: NodePool, link: NodeLink, error: RingtideError): void {
  if (error.code === "SESSION_UNKNOWN") link.forgetSession();
  if (
    hasCode(
      error,
      "NET_UNREACHABLE",
      "NET_CLOSED",
      "NET_TIMEOUT",
      "TOO_MANY_CONNECTIONS",
      "SHUTTING_DOWN",
      "TLS_FAILED",
    )
  )
    pool.down(link);
}

function mayRetry(error: RingtideError): boolean {
  return error.spec.retryable || error.code === "SESSION_UNKNOWN";
}

/** Doubles with each attempt. Half of the delay is random, so that clients do not all retry at the same time. */
function backOffMs(random: Random, tries: number): number {
  const delayMs = Math.min(FIRST_DELAY_MS * 2 ** Math.min(tries, 16), MAX_DELAY_MS);
  return delayMs / 2 + randomBelow(random, delayMs / 2 + 1);
}

/** The delay that an overloaded node requests. The first retry ignores it, because another node may have capacity. */
function retryAfterMs({ details }: RingtideError): number {
  return typeof details["retryAfterMs"] === "number" ? details["retryAfterMs"] : 0;
}

function outcomeUnknown(first: RingtideError, last: RingtideError): RingtideError {
  return new RingtideError(
    "OUTCOME_UNKNOWN",
    `the request may or may not have taken effect: a response was lost (${first.message}), and retrying failed (${last.message})`,
    { details: { lastCode: last.code } },
  );
}

const SILENT_PAUSE_MS = 100;

/**
 * Opens the session at the first node that responds. A silent node may just be busy, so while there is one, all nodes
 * are retried for up to `timeoutMs`. Fails with the last node's error.
 */
export async function openFirst(pool: NodePool, clock: Clock, timeoutMs: number): Promise<OpenSessionResponse> {
  const deadline = new Deadline(clock, timeoutMs);
  let last = new RingtideError("CONFIG_INVALID_VALUE", "no address to connect to");
  for (;;) {
    let hasSilent = false;
    for (const link of pool.links) {
      try {
        const outcome = await link.monitor.waitOrFailOver(link.open());
        if (outcome instanceof Failover)
          throw new RingtideError("NET_UNREACHABLE", outcome.reason, { details: { isSilent: true } });
        pool.served(link);
        return outcome;
      } catch (error) {
        last = asRingtideError(error);
        if (!last.spec.retryable && last.code !== "TLS_FAILED") throw last;
        pool.down(link);
        hasSilent ||= last.details["isSilent"] === true;
      }
    }
    if (!hasSilent || deadline.isOver) throw last;
    await sleep(clock, SILENT_PAUSE_MS);
  }
}
