import type { Clock } from "@ringtide/common";

export interface MessageBatch {
  /** When it got its first message, on the monotonic clock. */
  readonly sinceMs: number;
}

/** The batches of MQTT messages that this node has begun and not yet written. Other nodes wait for Sparkplug births in them. */
export class MessageBatches {
  readonly #clock: Clock;
  /** Oldest first. Each queue has at most two. */
  readonly #batches = new Set<MessageBatch>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  begin(): MessageBatch {
    const batch = { sinceMs: this.#clock.monotonicMs() };
    this.#batches.add(batch);
    return batch;
  }

  end(batch: MessageBatch): void {
    this.#batches.delete(batch);
  }

  /** Undefined if there is no batch. */
  get oldestAgeMs(): number | undefined {
    const [oldest] = this.#batches;
    return oldest && Math.floor(this.#clock.monotonicMs() - oldest.sinceMs);
  }
}
