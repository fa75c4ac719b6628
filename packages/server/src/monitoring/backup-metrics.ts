import type { Gauge, Metrics } from "@ringtide/common";
import type { Serving } from "../readiness.ts";

const HOUR_SECONDS = 3600;

/** Metrics for the last successful backup. All nodes report the same values. */
export class BackupMetrics {
  readonly #age: Gauge;
  readonly #maxAge: Gauge;
  readonly #size: Gauge;

  constructor(metrics: Metrics) {
    const gauge = (name: string, help: string) => metrics.gauge({ name: `ringtide_backup_${name}`, help });
    this.#age = gauge("age_seconds", "Time since the last successful backup started; 0 before the first one");
    this.#maxAge = gauge("max_age_seconds", "Maximum allowed age of the last backup (backup_max_age_hours)");
    this.#size = gauge("size_bytes", "Total size of the files in the last successful backup; 0 before the first one");
  }

  read({ cluster, config }: Serving): void {
    const { nowMs } = cluster.time;
    const { beganMs = nowMs, sizeBytes = 0 } = cluster.metaState.backups.last ?? {};
    this.#age.set(Math.max(0, Math.round((nowMs - beganMs) / 1000)));
    this.#maxAge.set(config.backupMaxAgeHours * HOUR_SECONDS);
    this.#size.set(sizeBytes);
  }
}
