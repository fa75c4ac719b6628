import type { Gauge, Metrics } from "@ringtide/common";
import type { Serving } from "../readiness.ts";

/** Metrics for the alert rules that this node runs. There may be 1,000 rules, so their names are not labels. */
export class AlertMetrics {
  readonly #rules: Gauge;
  readonly #firing: Gauge;
  readonly #blind: Gauge;
  readonly #unmatched: Gauge;
  readonly #undelivered: Gauge;

  constructor(metrics: Metrics) {
    this.#rules = metrics.gauge({
      name: "ringtide_alert_rules",
      help: "Alert rules that this node runs, by their state in SHOW ALERTS",
      labels: ["state"],
    });
    this.#firing = metrics.gauge({
      name: "ringtide_alert_firing_instances",
      help: "Firing instances of this node's rules",
    });
    this.#blind = metrics.gauge({
      name: "ringtide_alert_blind_devices",
      help: "Devices whose future or late points this node's rules miss",
    });
    this.#unmatched = metrics.gauge({
      name: "ringtide_alert_unmatched_rules",
      help: "This node's rules that match nothing",
    });
    this.#undelivered = metrics.gauge({
      name: "ringtide_alert_undelivered_seconds",
      help: "Age of the oldest undelivered message of this node's rules; 0 if there is none",
    });
  }

  read({ cluster, sessions }: Serving): void {
    const own = sessions.alerts.states([cluster.localStatus()]).filter(({ node }) => node === cluster.self);
    for (const state of ["active", "behind", "retrying", "failing", "paused"] as const)
      this.#rules.set(own.filter((rule) => rule.state === state && !rule.isDropped).length, { state });
    this.#firing.set(own.reduce((sum, { firing }) => sum + firing, 0));
    this.#blind.set(own.reduce((sum, { blindSpots }) => sum + (blindSpots?.missed ?? 0), 0));
    this.#unmatched.set(own.filter(({ matched }) => matched === 0).length);
    this.#undelivered.set(Math.round(Math.max(0, ...own.map(({ undeliveredMs }) => undeliveredMs)) / 1000));
  }
}
