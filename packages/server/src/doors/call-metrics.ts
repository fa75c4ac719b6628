import { asRingtideError, type Clock, type Counter, type Histogram, type Metrics } from "@ringtide/common";

const SECONDS = [0.001, 0.003, 0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30];

type Kind = "query" | "write";

/** Metrics for client calls. They are updated once per call, never per point. */
export class CallMetrics {
  readonly #clock: Clock;
  readonly #inserts: Histogram;
  readonly #statements: Histogram;
  readonly #rows: Counter;
  readonly #failures: Counter;

  constructor(metrics: Metrics, clock: Clock) {
    this.#clock = clock;
    this.#inserts = metrics.histogram({
      name: "ringtide_insert_seconds",
      help: "Latency of inserts, until a majority of the replicas has the rows on disk",
      buckets: SECONDS,
    });
    this.#statements = metrics.histogram({
      name: "ringtide_statement_seconds",
      help: "Latency of statements: until completion (kind write), or until the first rows (kind query)",
      labels: ["kind"],
      buckets: SECONDS,
    });
    this.#rows = metrics.counter({
      name: "ringtide_inserted_rows_total",
      help: "Rows that clients inserted without SQL",
    });
    this.#failures = metrics.counter({
      name: "ringtide_failed_calls_total",
      help: "Inserts and statements that were rejected or failed, by error code",
      labels: ["code"],
    });
    // Alerts watch these codes, and Prometheus sees the first error as an increase only if the counter starts at 0.
    for (const code of ["INTERNAL", "OVERLOADED"]) this.#failures.add(0, { code });
  }

  get nowMs(): number {
    return this.#clock.monotonicMs();
  }

  inserted(sinceMs: number, rows: number): void {
    this.#inserts.observe((this.nowMs - sinceMs) / 1000);
    this.#rows.add(rows);
  }

  done(kind: Kind, sinceMs: number): void {
    this.#statements.observe((this.nowMs - sinceMs) / 1000, { kind });
  }

  /** The label is an error code, which keeps its cardinality low. */
  failed(error: unknown): void {
    this.#failures.add(1, { code: asRingtideError(error).code });
  }
}
