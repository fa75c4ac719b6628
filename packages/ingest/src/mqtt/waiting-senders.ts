import { type Sender, STALL_MS } from "./message.ts";

/** A sender that leaves sooner has no timeout: some devices never wait for a response. */
const MIN_TIMEOUT_MS = 500;
/** Passing over senders for longer would get them disconnected by the node itself. */
const MAX_TIMEOUT_MS = STALL_MS / 3;
/** How long an observed timeout is assumed to apply to other senders. */
const TIMEOUT_APPLIES_MS = 10_000;

/**
 * The senders that wait for room in a write queue, in order of arrival. If the wait is longer than their timeout, that
 * order would serve only senders that leave before their acknowledgment, so those near a timeout go last.
 */
export class WaitingSenders {
  readonly #sinceMs = new Map<Sender, number>();
  /** Those of them that have timed out. Their messages are still written, but nobody waits for that. */
  readonly #timedOut = new Set<Sender>();
  /** How long the last sender that gave up had waited, and when it left. */
  #timeout: { readonly ms: number; readonly seenAtMs: number } | undefined;

  add(sender: Sender, nowMs: number): void {
    if (!this.#sinceMs.has(sender)) this.#sinceMs.set(sender, nowMs);
  }

  remove(sender: Sender): void {
    this.#sinceMs.delete(sender);
    this.#timedOut.delete(sender);
  }

  /** Call it when a sender has closed its connection. */
  noteHangUp(sender: Sender, nowMs: number): void {
    const ms = nowMs - (this.#sinceMs.get(sender) ?? nowMs);
    if (ms < MIN_TIMEOUT_MS || ms > MAX_TIMEOUT_MS || this.#timedOut.has(sender)) return;
    this.#timeout = { ms, seenAtMs: nowMs };
    this.#timedOut.add(sender);
  }

  /** Removes a sender whose connection has ended. */
  leave(sender: Sender, nowMs: number): void {
    this.noteHangUp(sender, nowMs);
    this.remove(sender);
  }

  /** Yields the senders in the order in which they get room. Remove each one before asking for the next. */
  *inTurn(nowMs: number): Generator<Sender> {
    const timeout = this.#timeout;
    if (timeout !== undefined && nowMs - timeout.seenAtMs < TIMEOUT_APPLIES_MS)
      for (const [sender, sinceMs] of this.#sinceMs) {
        if (this.#timedOut.has(sender)) continue;
        const waitedMs = nowMs - sinceMs;
        // A sender that has outlasted the timeout has a longer one, and must not starve.
        if (waitedMs < timeout.ms / 2 || waitedMs > 1.5 * timeout.ms) yield sender;
      }
    yield* this.#sinceMs.keys();
  }
}
