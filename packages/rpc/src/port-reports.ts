import type { Clock, Counter, Gauge, Logger, Metrics } from "@ringtide/common";
import { LogLimit } from "./log-limit.ts";

export interface PortEnvironment {
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly clock: Clock;
  /** Aborts the wait for a port that an outgoing connection holds. */
  readonly signal?: AbortSignal;
}

/** Records the metrics and rate-limited log lines of one port, mostly about misbehaving callers. */
export class PortReports {
  readonly #port: number;
  readonly #logger: Logger;
  readonly #logLimit: LogLimit;
  readonly #counters: Counters;
  readonly #connections: Gauge;

  constructor(port: number, { logger, metrics, clock }: PortEnvironment) {
    this.#port = port;
    this.#logger = logger;
    this.#logLimit = new LogLimit(clock);
    this.#counters = countersIn(metrics);
    this.#connections = metrics.gauge({
      name: "ringtide_net_connections",
      help: "Connections accepted on a port",
      labels: ["port"],
    });
    for (const counter of Object.values(this.#counters)) counter.add(0, this.#label);
  }

  /** Records the number of open connections. */
  connections(count: number): void {
    this.#connections.set(count, this.#label);
  }

  /** Records a connection above a limit. */
  aboveLimit(remote: string | undefined, reason = "the port has reached its connection limit"): void {
    this.#counters.refused.add(1, this.#label);
    this.log("warn", `refused a connection: ${reason}`, remote, {
      code: "TOO_MANY_CONNECTIONS",
    });
  }

  /** Records input that is invalid in the port's protocol. */
  garbage(remote: string | undefined, fields: { readonly code: string; readonly problem: string }): void {
    this.#counters.garbage.add(1, this.#label);
    this.log("warn", "closed a connection: malformed input", remote, fields);
  }

  denied(remote: string | undefined): void {
    this.#counters.denied.add(1, this.#label);
    this.log("warn", "closed a connection: its address is not in the port's allowlist", remote);
  }

  tlsFailed(remote: string | undefined, reason: string): void {
    this.#counters.tlsFailures.add(1, this.#label);
    this.log("warn", "refused a connection", remote, { code: "TLS_FAILED", reason });
  }

  log(level: "info" | "warn" | "error", message: string, remote: string | undefined, fields: object = {}): void {
    if (this.#logLimit.take()) this.#logger[level](message, { remote, port: this.#port, ...fields });
  }

  get #label(): { readonly port: string } {
    return { port: String(this.#port) };
  }
}

type Counters = Readonly<Record<"denied" | "garbage" | "refused" | "tlsFailures", Counter>>;

function countersIn(metrics: Metrics): Counters {
  const counter = (name: string, help: string) =>
    metrics.counter({ name: `ringtide_net_${name}_total`, help, labels: ["port"] });
  return {
    denied: counter("denied", "Connections from addresses that are not in the port's allowlist"),
    garbage: counter("garbage", "Connections closed because of malformed input"),
    refused: counter("refused", "Connections refused because of max_concurrent_client_num or the open file limit"),
    tlsFailures: counter(
      "tls_failures",
      "Connections refused because the TLS handshake failed or the caller did not use TLS",
    ),
  };
}
