import { type Clock, type HttpResponse, sleep } from "@ringtide/common";
import type { Delivery } from "../../receivers.ts";

/** Allows `burst` messages at once, and then one per interval. */
export interface Rate {
  readonly burst: number;
  readonly intervalMs: number;
}

/** When this node may send to one destination. */
export class RateLimit {
  readonly #clock: Clock;
  /** When the whole burst is available again. */
  #refilledAtMs = 0;
  #pausedUntilMs = 0;
  #refusal: Delivery | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The failure with which the destination asked for a pause, while that pause lasts. */
  get refusal(): Delivery | undefined {
    return this.#clock.monotonicMs() < this.#pausedUntilMs ? this.#refusal : undefined;
  }

  /** Reserves the next message, and waits until it may be sent. */
  async wait({ burst, intervalMs }: Rate, signal: AbortSignal): Promise<void> {
    const nowMs = this.#clock.monotonicMs();
    const earliestMs = Math.max(nowMs, this.#pausedUntilMs);
    this.#refilledAtMs = Math.max(this.#refilledAtMs, earliestMs) + intervalMs;
    try {
      await sleep(this.#clock, Math.max(earliestMs, this.#refilledAtMs - burst * intervalMs) - nowMs, signal);
    } catch (error) {
      // Canceled statements must not add up to a long wait for real alerts.
      this.#refilledAtMs -= intervalMs;
      throw error;
    }
  }

  pause(pauseMs: number, refusal: Delivery | undefined): void {
    this.#refusal = refusal ?? this.refusal;
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, this.#clock.monotonicMs() + pauseMs);
  }
}

/** Returns the pause that a response asks for, or 0. */
export function requestedPauseMs({ status, headers, body }: HttpResponse, nowMs: number): number {
  // Discord announces its limit before it refuses a request.
  const seconds = [headers["x-ratelimit-remaining"] === "0" ? Number(headers["x-ratelimit-reset-after"]) : 0];
  if (status === 429 || status === 503) {
    const header = headers["retry-after"] ?? "";
    const serverMs = Date.parse(headers["date"] ?? "") || nowMs;
    seconds.push(/^[\d.]+$/.test(header) ? Number(header) : (Date.parse(header) - serverMs) / 1000);
    // Telegram documents only this field.
    if (header === "") seconds.push(Number(/"retry_after"\s*:\s*([\d.]+)/.exec(body)?.[1]));
  }
  return Math.ceil(1000 * Math.max(0, ...seconds.filter((value) => value > 0)));
}
