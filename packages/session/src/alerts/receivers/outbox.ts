import { unlessAborted } from "@ringtide/common";
import { type AlertMessage, CONTENT_STATUSES, type Delivery } from "../../receivers.ts";
import type { Digest } from "./digest.ts";

interface OutboxOptions {
  readonly waitForTurn: (signal: AbortSignal) => Promise<void>;
  readonly digestOf: (rules: readonly (readonly AlertMessage[])[]) => Digest;
  readonly send: (digest: Digest, signal: AbortSignal) => Promise<readonly Delivery[]>;
}

interface Entry extends PromiseWithResolvers<readonly Delivery[]> {
  readonly alerts: readonly AlertMessage[];
}

/**
 * The rules that wait for the rate limit of one receiver. They share the next message. Each rule or statement has at
 * most one entry, which bounds the queue.
 */
export class Outbox {
  readonly #options: OutboxOptions;
  readonly #entries = new Set<Entry>();
  #stop = new AbortController();
  /** How many of the next messages have only one rule, so that a text that is always rejected blocks no other rule. */
  #singleMessages = 0;

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  async send(alerts: readonly AlertMessage[], signal: AbortSignal): Promise<readonly Delivery[]> {
    signal.throwIfAborted();
    const entry: Entry = { alerts, ...Promise.withResolvers<readonly Delivery[]>() };
    this.#entries.add(entry);
    if (this.#entries.size === 1) {
      this.#stop = new AbortController();
      void this.#drain(this.#stop.signal);
    }
    try {
      return await unlessAborted(entry.promise, signal);
    } finally {
      this.#remove(entry);
    }
  }

  #remove(entry: Entry): void {
    this.#entries.delete(entry);
    if (this.#entries.size === 0) this.#stop.abort();
  }

  /** Runs until no entry is left, which aborts the signal. Never rejects. */
  async #drain(signal: AbortSignal): Promise<void> {
    try {
      while (!signal.aborted) await this.#sendNext(signal);
    } catch (error) {
      if (signal.aborted) return;
      for (const entry of this.#entries) entry.reject(error);
      this.#entries.clear();
    }
  }

  async #sendNext(signal: AbortSignal): Promise<void> {
    const { waitForTurn, digestOf, send } = this.#options;
    await waitForTurn(signal);
    signal.throwIfAborted();
    const waiting = [...this.#entries].slice(0, this.#singleMessages > 0 ? 1 : undefined);
    const digest = digestOf(waiting.map(({ alerts }) => alerts));
    const included = waiting.slice(0, digest.rules);
    const deliveries = await send(digest, signal);
    if (included.length > 1 && deliveries.every(({ status }) => CONTENT_STATUSES.includes(status))) {
      this.#singleMessages = included.length;
      return;
    }
    this.#singleMessages = Math.max(0, this.#singleMessages - 1);
    for (const entry of included) {
      entry.resolve(deliveries);
      this.#remove(entry);
    }
  }
}
