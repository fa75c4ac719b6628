import { asRingtideError, type Clock, type Counter, type Histogram, type Metrics } from "@ringtide/common";
import type { Activity } from "../monitoring/activity.ts";
import type { PortCounts } from "./protocol-counters.ts";

const SECONDS = [0.001, 0.003, 0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30];

type Kind = "query" | "write";

/** Counts the calls of one listener, for the metrics and the console. It is updated once per call, never per point. */
export class CallMetrics {
  readonly #clock: Clock;
  readonly #activity: Activity;
  readonly #port: PortCounts | undefined;
  readonly #inserts: Histogram;
  readonly #statements: Histogram;
  readonly #rows: Counter;
  readonly #failures: Counter;

  constructor(metrics: Metrics, clock: Clock, activity: Activity, port: PortCounts | undefined) {
    this.#clock = clock;
    this.#activity = activity;
    this.#port = port;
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
    const ms = this.nowMs - sinceMs;
    this.#inserts.observe(ms / 1000);
    this.#rows.add(rows);
    this.#wrote(rows, ms);
  }

  done(kind: Kind, sinceMs: number, insertedRows = 0): void {
    const ms = this.nowMs - sinceMs;
    this.#statements.observe(ms / 1000, { kind });
    if (kind === "query") this.#activity.queried(ms);
    else if (insertedRows > 0) this.#wrote(insertedRows, ms);
  }

  #wrote(rows: number, ms: number): void {
    this.#activity.wrote(rows, ms);
    this.#port?.written(rows);
  }

  /** The label is an error code, which keeps its cardinality low. */
  failed(error: unknown): void {
    const known = asRingtideError(error);
    this.#failures.add(1, { code: known.code });
    this.#port?.refused(known);
  }
}
