import { asRingtideError, type Clock, type Logger, type Timer } from "@ringtide/common";

interface SnapshotHoldOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly everyMs: number;
  /** Tells the sender that its snapshot is still needed. */
  readonly renew: (signal: AbortSignal) => Promise<unknown>;
}

/**
 * Makes the sender keep a snapshot, and the log after it, while the receiver verifies or installs files. That may take
 * longer than the sender keeps an unread snapshot.
 */
export class SnapshotHold {
  readonly #options: SnapshotHoldOptions;
  readonly #ended = new AbortController();
  #timer: Timer;
  #call: Promise<void> = Promise.resolve();

  constructor(options: SnapshotHoldOptions) {
    this.#options = options;
    this.#timer = this.#wait();
  }

  #wait(): Timer {
    return this.#options.clock.setTimer(this.#options.everyMs, () => {
      this.#call = this.#renew();
    });
  }

  async #renew(): Promise<void> {
    const { signal } = this.#ended;
    try {
      await this.#options.renew(signal);
    } catch (error) {
      if (signal.aborted) return;
      // The pull continues: the received files can be reused for the next snapshot, and the sender rejects requests for
      // a snapshot that it no longer has.
      const { code, message } = asRingtideError(error);
      this.#options.logger.warn("failed to renew the hold on a snapshot", { code, reason: message });
    }
    if (!signal.aborted) this.#timer = this.#wait();
  }

  async end(): Promise<void> {
    this.#ended.abort();
    this.#timer.cancel();
    await this.#call;
  }
}
