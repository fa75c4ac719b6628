import type { Gauge, Metrics } from "@ringtide/common";
import type { Serving } from "../readiness.ts";

/** Metrics for subscriptions. They come from the meta state, so every node reports all of them. */
export class SubscriptionMetrics {
  readonly #lag: Gauge;
  readonly #lastGap: Gauge;

  constructor(metrics: Metrics) {
    this.#lag = metrics.gauge({
      name: "ringtide_subscription_lag_seconds",
      help: "Age of the subscription's saved position",
      labels: ["subscription"],
    });
    this.#lastGap = metrics.gauge({
      name: "ringtide_subscription_last_gap_timestamp_seconds",
      help: "When its consumer last received a gap, or 0",
      labels: ["subscription"],
    });
  }

  read({ sessions }: Serving): void {
    this.#lag.clear();
    this.#lastGap.clear();
    for (const { name, lagMs, lastGapMs = 0 } of sessions.subscriptions.reports()) {
      this.#lag.set(lagMs / 1000, { subscription: name });
      this.#lastGap.set(lastGapMs / 1000, { subscription: name });
    }
  }
}
